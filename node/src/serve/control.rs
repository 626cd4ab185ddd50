//! The local control socket. One JSON line in, one JSON line out.
//!
//! A user who can open it and read the secret beside it counts as this host's administrator. The secret keeps out the
//! node's sandboxed processes: they have the node's user, and before Linux 7.1 Landlock hides only files, not sockets.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use only1mcp_cluster::{Supervisor, Tasks, idle};
use only1mcp_domain::hex;
use only1mcp_node_protocols::encryption::progress::ReencryptionStatus;
use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq as _;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, timeout};
use zeroize::Zeroizing;

use crate::config::control_secret_path;
use crate::host::HostEntropy;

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
    /// Gives the cluster's archive a new key.
    RotateArchiveKey,
    /// Wraps every key under the newest key-encryption key.
    RewrapKeys,
    /// Returns the data keys and the re-encryption progress.
    ShowKeys,
    /// Flushes the journal and permanently leaves the cluster.
    Leave,
    /// Lets the node vote although it may have lost log entries.
    AcceptLogLoss,
}

/// A request as it is sent. Nodes without a secret ignore that field.
#[derive(Serialize, Deserialize)]
struct Envelope {
    #[serde(flatten)]
    request: ControlRequest,
    #[serde(default)]
    secret: String,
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
    ArchiveKeyRotated {
        number: u32,
    },
    Keys {
        keys: Vec<DataKeyInfo>,
        /// What each key-encryption key wraps, by the key's name.
        wraps: BTreeMap<String, Vec<String>>,
        resealing: ReencryptionStatus,
        /// The number of the archive's newest key and its creation time, if an archive is configured.
        #[serde(default)]
        archive_key: Option<(u32, u64)>,
    },
    Left,
    LogLossAccepted {
        node: u64,
    },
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
    _tasks: Tasks,
}

impl ControlSocket {
    pub fn open(
        path: &Path,
        asked: mpsc::Sender<PendingRequest>,
        supervisor: &Supervisor,
    ) -> anyhow::Result<Self> {
        // This process holds the data directory's lock, so an existing socket was left by a process that has ended.
        if path.exists() {
            std::fs::remove_file(path)
                .with_context(|| format!("cannot remove the stale socket {}", path.display()))?;
        }
        // Written first, so that whoever has connected finds it.
        let secret = Arc::new(write_secret(&control_secret_path(path))?);
        let listener = UnixListener::bind(path)
            .with_context(|| format!("cannot listen on {} (control_socket)", path.display()))?;
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600))?;
        let (mut tasks, input) = (Tasks::new(supervisor), (Arc::new(listener), secret, asked));
        tasks.restarting("control_socket", input, |(listener, secret, asked)| async move {
            loop {
                match idle(listener.accept()).await {
                    Ok((stream, _)) => drop(tokio::spawn(serve(stream, secret.clone(), asked.clone()))),
                    Err(error) => {
                        tracing::warn!(%error, "the control socket could not accept");
                        tokio::time::sleep(Duration::from_millis(100)).await;
                    }
                }
            }
        });
        Ok(Self { path: path.to_owned(), _tasks: tasks })
    }
}

impl Drop for ControlSocket {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.path);
        let _ = std::fs::remove_file(control_secret_path(&self.path));
    }
}

/// Makes a new secret, in a new file that only this user can read.
fn write_secret(path: &Path) -> anyhow::Result<Zeroizing<String>> {
    let secret = Zeroizing::new(hex::encode(&HostEntropy.bytes::<32>()));
    let _ = std::fs::remove_file(path);
    let file = std::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    file.and_then(|mut file| file.write_all(secret.as_bytes()))
        .with_context(|| format!("cannot write {} (control_socket)", path.display()))?;
    Ok(secret)
}

fn read_secret(path: &Path) -> anyhow::Result<String> {
    std::fs::read_to_string(path)
        .with_context(|| format!("cannot read {}: run this as the node's user", path.display()))
}

async fn serve(stream: UnixStream, secret: Arc<Zeroizing<String>>, asked: mpsc::Sender<PendingRequest>) {
    let (read, mut write) = stream.into_split();
    let mut line = String::new();
    let mut reader = BufReader::new(read.take(LINE_BYTES_MAX));
    let read = timeout(READ_TIMEOUT, reader.read_line(&mut line)).await;
    let answer = match read {
        Ok(Ok(_)) => match serde_json::from_str::<Envelope>(&line) {
            Ok(sent) if bool::from(sent.secret.as_bytes().ct_eq(secret.as_bytes())) => {
                ask(sent.request, &asked).await
            }
            Ok(_) => {
                let why = "the request lacks the control socket's secret: use the same version as the node";
                failed("CONTROL_SECRET_WRONG", why.to_owned())
            }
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
    let secret = read_secret(&control_secret_path(path))?;
    let mut text = serde_json::to_vec(&Envelope { request: request.clone(), secret })?;
    text.push(b'\n');
    write.write_all(&text).await?;
    let mut line = String::new();
    let mut reader = BufReader::new(read.take(LINE_BYTES_MAX));
    timeout(ANSWER_TIMEOUT + READ_TIMEOUT, reader.read_line(&mut line))
        .await
        .context("the node does not answer")??;
    serde_json::from_str(&line).context("the node's answer is not readable")
}

/// How long a node may take to open its socket. After that it probably does not run.
const SOCKET_WAIT_MAX: Duration = Duration::from_secs(10);

/// Like [`request`], but repeats the request for up to `patience` while the node is starting. `on_wait` gets the first reason.
pub async fn request_once_started(
    path: &Path,
    sent: &ControlRequest,
    patience: Duration,
    on_wait: impl FnOnce(&str),
) -> anyhow::Result<ControlAnswer> {
    let (deadline, mut on_wait) = (Instant::now() + patience, Some(on_wait));
    let socket_deadline = Instant::now() + patience.min(SOCKET_WAIT_MAX);
    loop {
        let reason = match request(path, sent).await {
            Ok(ControlAnswer::Failed { code, message })
                if code == "NOT_READY" && Instant::now() < deadline =>
            {
                message
            }
            Err(error) if is_not_listening(&error) && Instant::now() < socket_deadline => {
                "the node has not started".to_owned()
            }
            answer => return answer,
        };
        if let Some(report) = on_wait.take() {
            report(&reason);
        }
        sleep(Duration::from_millis(50)).await;
    }
}

fn is_not_listening(error: &anyhow::Error) -> bool {
    let kind = error.downcast_ref::<std::io::Error>().map(std::io::Error::kind);
    matches!(kind, Some(std::io::ErrorKind::NotFound | std::io::ErrorKind::ConnectionRefused))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_request_waits_for_a_starting_node() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("control.sock");
        let (sender, mut asked) = mpsc::channel::<PendingRequest>(1);
        tokio::spawn(async move {
            let starting =
                || ControlAnswer::Failed { code: "NOT_READY".to_owned(), message: "starting".to_owned() };
            for answer in [starting(), starting(), starting(), ControlAnswer::Left] {
                asked.recv().await.unwrap().1.send(answer).unwrap();
            }
        });
        let _socket = ControlSocket::open(&path, sender, &Supervisor::default()).unwrap();
        let answer = request_once_started(&path, &ControlRequest::Leave, Duration::ZERO, |_| ()).await;
        assert!(matches!(answer, Ok(ControlAnswer::Failed { .. })));
        let mut reason = String::new();
        let answer =
            request_once_started(&path, &ControlRequest::Leave, ANSWER_TIMEOUT, |why| reason.push_str(why))
                .await;
        assert!(matches!(answer, Ok(ControlAnswer::Left)) && reason == "starting");
    }

    #[tokio::test]
    async fn a_request_waits_for_the_socket() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("control.sock");
        let ((sender, mut asked), mut socket) = (mpsc::channel::<PendingRequest>(1), None);
        tokio::spawn(async move { asked.recv().await.unwrap().1.send(ControlAnswer::Left).unwrap() });
        let open =
            |_: &str| socket = Some(ControlSocket::open(&path, sender, &Supervisor::default()).unwrap());
        let answer = request_once_started(&path, &ControlRequest::Leave, ANSWER_TIMEOUT, open).await;
        assert!(matches!(answer, Ok(ControlAnswer::Left)));
    }

    #[tokio::test]
    async fn only_requests_with_the_secret_reach_the_node() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("control.sock");
        let (sender, mut asked) = mpsc::channel::<PendingRequest>(1);
        tokio::spawn(async move {
            while let Some((_, answer)) = asked.recv().await {
                answer.send(ControlAnswer::Left).unwrap();
            }
        });
        let socket = ControlSocket::open(&path, sender, &Supervisor::default()).unwrap();
        let file = control_secret_path(&path);
        assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        assert!(matches!(request(&path, &ControlRequest::Leave).await.unwrap(), ControlAnswer::Left));
        let is_refused = async || {
            let answer = request(&path, &ControlRequest::Leave).await.unwrap();
            matches!(answer, ControlAnswer::Failed { code, .. } if code == "CONTROL_SECRET_WRONG")
        };
        std::fs::remove_file(&file).unwrap();
        assert!(request(&path, &ControlRequest::Leave).await.is_err());
        std::fs::write(&file, "0".repeat(64)).unwrap();
        assert!(is_refused().await);
        drop(socket);
        assert!(!file.exists());
    }
}
