//! The local control socket. A user who can open it counts as this host's administrator. One JSON line in, one JSON
//! line out.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::serve::encryption::progress::ReencryptionStatus;

/// Requests are short; a longer line is refused.
const LINE_BYTES_MAX: u64 = 64 << 10;
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// Forming a cluster or leaving one takes a while.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case")]
pub enum ControlRequest {
    /// Forms the cluster with this node as its first member.
    Init { administrator: String },
    /// Replaces a lost administrator key.
    RecoverAdmin { administrator: String },
    /// Returns the node's phase and readiness.
    Status,
    /// Creates and activates a new data key.
    RotateKeys,
    /// Wraps every key under the newest key-encryption key.
    RewrapKeys,
    /// Returns the data keys and the re-encryption progress.
    ShowKeys,
    /// Flushes the journal and permanently leaves the cluster.
    Leave,
}

/// A description of a data key, without the key itself.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DataKeyInfo {
    pub id: u32,
    pub seals: bool,
    pub wrapped_by: String,
    pub made_ms: u64,
    /// The places that still used the key at the last check.
    pub named_by: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ControlAnswer {
    /// Shown once; never kept.
    AdministratorKey {
        key: String,
        cluster_id: String,
        node: u64,
    },
    Status {
        phase: String,
        node: Option<u64>,
        ready: bool,
        why_not: Option<String>,
    },
    KeysRotated {
        data_key: u32,
    },
    KeysRewrapped,
    Keys {
        keys: Vec<DataKeyInfo>,
        /// What each key-encryption key wraps, by the key's name.
        wraps: BTreeMap<String, Vec<String>>,
        resealing: ReencryptionStatus,
    },
    Left,
    Failed {
        code: String,
        message: String,
    },
}

/// A request, and the channel for its answer.
pub type PendingRequest = (ControlRequest, oneshot::Sender<ControlAnswer>);

/// The open control socket. It listens until dropped. Only this user can read and write it.
pub struct ControlSocket {
    path: PathBuf,
    task: tokio::task::JoinHandle<()>,
}

impl ControlSocket {
    pub fn open(path: &Path, asked: mpsc::Sender<PendingRequest>) -> anyhow::Result<Self> {
        use std::os::unix::fs::PermissionsExt as _;
        // This process holds the data directory's lock, so an existing socket was left by a process that has ended.
        if path.exists() {
            std::fs::remove_file(path)
                .with_context(|| format!("cannot remove the stale socket {}", path.display()))?;
        }
        let listener = UnixListener::bind(path)
            .with_context(|| format!("cannot listen on {} (control_socket)", path.display()))?;
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600))?;
        let task = tokio::spawn(async move {
            loop {
                match listener.accept().await {
                    Ok((stream, _)) => drop(tokio::spawn(serve(stream, asked.clone()))),
                    Err(error) => {
                        tracing::warn!(%error, "the control socket could not accept");
                        tokio::time::sleep(Duration::from_millis(100)).await;
                    }
                }
            }
        });
        Ok(Self { path: path.to_owned(), task })
    }
}

impl Drop for ControlSocket {
    fn drop(&mut self) {
        self.task.abort();
        let _ = std::fs::remove_file(&self.path);
    }
}

async fn serve(stream: UnixStream, asked: mpsc::Sender<PendingRequest>) {
    let (read, mut write) = stream.into_split();
    let mut line = String::new();
    let mut reader = BufReader::new(read.take(LINE_BYTES_MAX));
    let read = timeout(READ_TIMEOUT, reader.read_line(&mut line)).await;
    let answer = match read {
        Ok(Ok(_)) => match serde_json::from_str::<ControlRequest>(&line) {
            Ok(request) => ask(request, &asked).await,
            Err(error) => failed("BAD_REQUEST", error.to_string()),
        },
        _ => failed("BAD_REQUEST", "no request arrived".to_owned()),
    };
    if let Ok(mut text) = serde_json::to_vec(&answer) {
        text.push(b'\n');
        let _ = timeout(READ_TIMEOUT, write.write_all(&text)).await;
    }
}

async fn ask(request: ControlRequest, asked: &mpsc::Sender<PendingRequest>) -> ControlAnswer {
    let (sender, receiver) = oneshot::channel();
    if asked.send((request, sender)).await.is_err() {
        return failed("STOPPING", "the node is shutting down".to_owned());
    }
    match timeout(ANSWER_TIMEOUT, receiver).await {
        Ok(Ok(answer)) => answer,
        Ok(Err(_)) => failed("STOPPING", "the node is shutting down".to_owned()),
        Err(_) => failed("UNKNOWN", "no answer in time: ask `status` before trying again".to_owned()),
    }
}

pub fn failed(code: &str, message: String) -> ControlAnswer {
    ControlAnswer::Failed { code: code.to_owned(), message }
}

/// Sends a request to the node that listens on `path`, and returns its answer.
pub async fn request(path: &Path, request: &ControlRequest) -> anyhow::Result<ControlAnswer> {
    let stream = UnixStream::connect(path).await.with_context(|| {
        format!("cannot reach a node on {}: is `only1mcp serve` running?", path.display())
    })?;
    let (read, mut write) = stream.into_split();
    let mut text = serde_json::to_vec(request)?;
    text.push(b'\n');
    write.write_all(&text).await?;
    let mut line = String::new();
    let mut reader = BufReader::new(read.take(LINE_BYTES_MAX));
    timeout(ANSWER_TIMEOUT + READ_TIMEOUT, reader.read_line(&mut line))
        .await
        .context("the node does not answer")??;
    serde_json::from_str(&line).context("the node's answer is not readable")
}
