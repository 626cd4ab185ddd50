//! The clients in a directory of the node. Each version of a file is opened and hashed once.

use std::fmt::Write as _;
use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::PathBuf;
use std::sync::Arc;

use axum::body::Body;
use axum::response::IntoResponse as _;
use futures_util::stream::try_unfold;
use http::header::{CACHE_CONTROL, CONTENT_LENGTH, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS};
use only1mcp_domain::hex;
use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};
use tokio::task::spawn_blocking;
use tokio::time::{Duration, sleep};

use crate::answer::Answer;

/// The license notices of the clients.
pub(super) const NOTICES: &str = "THIRD-PARTY";
const NAMES: [&str; 6] = [
    NOTICES,
    "only1-linux-aarch64",
    "only1-linux-x86_64",
    "only1-macos-aarch64",
    "only1-macos-x86_64",
    "only1-windows-x86_64.exe",
];
/// Anybody may download, on the port and the threads of calls. All downloads together get about 16 MB a second.
const CHUNK_BYTES: usize = 64 << 10;
const CHUNK_TIME: Duration = Duration::from_millis(4);

pub(super) struct Clients {
    directory: Option<PathBuf>,
    known: Mutex<Vec<Arc<Client>>>,
    /// Cloned by each download that waits for its next chunk. One whose receiver stalls does not, so it delays nobody.
    waiting: Arc<()>,
}

/// The file stays open, so a download ends with the version that it began with, and needs no descriptor of its own.
pub(super) struct Client {
    pub(super) name: &'static str,
    file: File,
    metadata: Metadata,
    sha256: String,
}

impl Clients {
    pub(super) fn new(directory: Option<PathBuf>) -> Arc<Self> {
        Arc::new(Self { directory, known: Mutex::default(), waiting: Arc::default() })
    }

    /// Returns the clients that the directory holds now.
    pub(super) async fn list(self: &Arc<Self>) -> Vec<Arc<Client>> {
        let clients = self.clone();
        let list = move || {
            let mut known = clients.known.lock();
            *known = NAMES.into_iter().filter_map(|name| clients.current(name, &known)).collect();
            known.clone()
        };
        spawn_blocking(list).await.unwrap_or_default()
    }

    fn current(&self, name: &'static str, known: &[Arc<Client>]) -> Option<Arc<Client>> {
        let version = |file: &Metadata| (file.ino(), file.len(), file.ctime(), file.ctime_nsec());
        let path = self.directory.as_ref()?.join(name);
        let found = version(&path.metadata().ok().filter(Metadata::is_file)?);
        let same = known.iter().find(|client| client.name == name && version(&client.metadata) == found);
        same.cloned().or_else(|| File::open(path).and_then(|file| Client::hash(name, file)).ok())
    }

    pub(super) fn send(self: &Arc<Self>, client: Arc<Client>) -> Answer {
        let is_text = client.name == NOTICES;
        let headers = [
            (CONTENT_TYPE, if is_text { "text/plain; charset=utf-8" } else { "application/octet-stream" }),
            (CONTENT_LENGTH, &client.metadata.len().to_string()),
            (CACHE_CONTROL, "no-store"),
            (X_CONTENT_TYPE_OPTIONS, "nosniff"),
        ];
        let chunks = try_unfold((self.clone(), client, 0), |(clients, client, offset)| async move {
            let waiting = clients.waiting.clone();
            sleep(CHUNK_TIME * u32::try_from(Arc::strong_count(&waiting) - 1).unwrap_or(u32::MAX)).await;
            let source = client.clone();
            let chunk = spawn_blocking(move || read_chunk(&source.file, offset)).await??;
            let end = offset + chunk.len() as u64;
            io::Result::Ok((end > offset).then_some((chunk, (clients, client, end))))
        });
        (headers, Body::from_stream(chunks)).into_response()
    }
}

impl Client {
    fn hash(name: &'static str, file: File) -> io::Result<Arc<Self>> {
        let (metadata, mut digest, mut offset) = (file.metadata()?, Sha256::new(), 0);
        while let chunk = read_chunk(&file, offset)?
            && !chunk.is_empty()
        {
            digest.update(&chunk);
            offset += chunk.len() as u64;
        }
        Ok(Arc::new(Self { name, file, metadata, sha256: hex::encode(&digest.finalize()) }))
    }
}

/// Empty at the end of the file.
fn read_chunk(file: &File, offset: u64) -> io::Result<Vec<u8>> {
    let mut chunk = vec![0; CHUNK_BYTES];
    let length = file.read_at(&mut chunk, offset)?;
    chunk.truncate(length);
    Ok(chunk)
}

/// Returns the lines that `sha256sum` would print.
pub(super) fn checksums(clients: &[Arc<Client>]) -> String {
    clients.iter().fold(String::new(), |mut lines, client| {
        let _ = writeln!(lines, "{}  {}", client.sha256, client.name);
        lines
    })
}
