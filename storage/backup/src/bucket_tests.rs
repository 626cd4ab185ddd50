//! Tests against an S3 server, and against stores that differ from AWS.

use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use object_store::RetryConfig;
use object_store::aws::AmazonS3Builder;
use only1mcp_keys::{KeyFile, KeysConfig};
use only1mcp_storage::Segments;
use only1mcp_test_support::peers::peer;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

use crate::bucket::Bucket;
use crate::place::{Part, Place, WriteOutcome};
use crate::protection::{self, OpenKeys, Protection};
use crate::target::image_address;

/// An S3 server in a process of its own, which is killed when dropped.
struct Moto {
    child: Child,
    port: u16,
}

impl Moto {
    async fn start() -> Self {
        // Held until the server has it, so that no other test is given the port meanwhile.
        let held = TcpSocket::new_v4().unwrap();
        held.set_reuseaddr(true).unwrap();
        held.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let port = held.local_addr().unwrap().port();
        let child = Command::new(peer("moto-server"))
            .args(["-H", "127.0.0.1", "-p", &port.to_string()])
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("`cargo xtask test` installs the peers");
        let moto = Self { child, port };
        for _ in 0..600 {
            if TcpStream::connect(("127.0.0.1", port)).await.is_ok() {
                assert!(raw(port, "PUT /backups HTTP/1.1").await.contains(" 200 "));
                return moto;
            }
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
        panic!("moto does not listen");
    }
}

impl Drop for Moto {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Sends a request without a body and returns the whole answer.
async fn raw(port: u16, line: &str) -> String {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    let signed = "AWS4-HMAC-SHA256 Credential=AKIATEST/20260101/us-east-1/s3/aws4_request, SignedHeaders=host, Signature=x";
    let request = format!(
        "{line}\r\nhost: 127.0.0.1\r\nauthorization: {signed}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n"
    );
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await.unwrap();
    String::from_utf8_lossy(&answer).into_owned()
}

/// How a store treats requests.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Behavior {
    Aws,
    /// It accepts every put, whatever its condition.
    IgnoresConditions,
    RefusesConditions,
    /// It refuses the first conditional put, as AWS may refuse both of two writes at the same time.
    RefusesFirst,
    RefusesParts,
    RefusesToComplete,
}

const CONDITION: &str = "if-none-match:";

/// Starts a proxy with the given behavior in front of the server at port `to`. Returns its port, and a log of the first
/// line of each request.
async fn start_proxy(to: u16, behavior: Behavior) -> (u16, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let requests = Arc::new(Mutex::new(Vec::new()));
    let log = requests.clone();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(forward(stream, to, behavior, log.clone()));
        }
    });
    (port, requests)
}

async fn forward(
    mut stream: TcpStream,
    to: u16,
    behavior: Behavior,
    requests: Arc<Mutex<Vec<String>>>,
) -> Option<()> {
    let mut bytes = Vec::new();
    let mut buffer = vec![0; 64 << 10];
    let at = loop {
        if let Some(at) = bytes.windows(4).position(|window| window == b"\r\n\r\n") {
            break at;
        }
        let read = stream.read(&mut buffer).await.ok().filter(|read| *read > 0)?;
        bytes.extend_from_slice(&buffer[..read]);
    };
    let head = String::from_utf8_lossy(&bytes[..at]).to_lowercase();
    let length = head.lines().find_map(|line| line.strip_prefix("content-length:"));
    let length: usize = length.map_or(0, |length| length.trim().parse().unwrap());
    while bytes.len() < at + 4 + length {
        let read = stream.read(&mut buffer).await.ok().filter(|read| *read > 0)?;
        bytes.extend_from_slice(&buffer[..read]);
    }
    let line = head.lines().next().unwrap_or_default().to_owned();
    let conditional = head.contains(CONDITION);
    let is_first = {
        let mut requests = requests.lock();
        requests.push(line.clone());
        requests.iter().filter(|line| line.starts_with("put")).count() == 1
    };
    let refusal = match behavior {
        Behavior::RefusesConditions if conditional => Some("501 Not Implemented"),
        Behavior::RefusesFirst if conditional && is_first => Some("409 Conflict"),
        Behavior::RefusesParts if line.contains("partnumber=") => Some("403 Forbidden"),
        Behavior::RefusesToComplete if line.starts_with("post") && line.contains("uploadid=") => {
            Some("403 Forbidden")
        }
        _ => None,
    };
    if let Some(refusal) = refusal {
        let body = "<Error><Code>NotTaken</Code><Message>as asked</Message></Error>";
        let answer = format!(
            "HTTP/1.1 {refusal}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        stream.write_all(answer.as_bytes()).await.ok()?;
        return stream.shutdown().await.ok();
    }
    let mut request = String::new();
    for line in String::from_utf8_lossy(&bytes[..at]).lines() {
        let lower = line.to_lowercase();
        let dropped = lower.starts_with("connection:")
            || behavior == Behavior::IgnoresConditions && lower.starts_with(CONDITION);
        if !dropped {
            request.push_str(line);
            request.push_str("\r\n");
        }
    }
    let mut upstream = TcpStream::connect(("127.0.0.1", to)).await.ok()?;
    upstream.write_all(format!("{request}connection: close\r\n\r\n").as_bytes()).await.ok()?;
    upstream.write_all(&bytes[at + 4..]).await.ok()?;
    tokio::io::copy(&mut upstream, &mut stream).await.ok()?;
    stream.shutdown().await.ok()
}

fn bucket(port: u16) -> Bucket {
    let store = AmazonS3Builder::new()
        .with_access_key_id("AKIATEST")
        .with_secret_access_key("the-secret-of-the-test")
        .with_region("us-east-1")
        .with_endpoint(format!("http://127.0.0.1:{port}"))
        .with_allow_http(true)
        .with_retry(RetryConfig { max_retries: 1, ..RetryConfig::default() });
    Bucket::over(store, "s3://backups/daily").unwrap()
}

fn keys(directory: &std::path::Path) -> Protection {
    let file = directory.join("keys.json");
    if !file.exists() {
        KeyFile::create(&file).unwrap();
    }
    Protection::from(KeysConfig { file: Some(file), ..KeysConfig::default() })
}

/// Returns whether one can open what the other sealed.
fn have_same_keys(one: &OpenKeys, other: &OpenKeys) -> bool {
    let sealed = one.encryptor.encrypt_file("name", b"content").unwrap();
    other.encryptor.open_file("name", &sealed).is_ok_and(|opened| opened == b"content")
}

/// A place whose first read finds nothing, as if another first backup wrote its keys right after it.
#[derive(Debug)]
struct LateRing<'a> {
    place: &'a dyn Place,
    was_read: AtomicBool,
}

impl Place for LateRing<'_> {
    fn location(&self) -> &str {
        self.place.location()
    }

    fn files(&self, part: Part) -> Arc<dyn Segments> {
        self.place.files(part)
    }

    fn names(&self, part: Part) -> anyhow::Result<Vec<String>> {
        self.place.names(part)
    }

    fn read(&self, name: &str, max: u64) -> anyhow::Result<Option<Vec<u8>>> {
        if self.was_read.swap(true, Ordering::Relaxed) { self.place.read(name, max) } else { Ok(None) }
    }

    fn write(&self, name: &str, content: &[u8]) -> anyhow::Result<()> {
        self.place.write(name, content)
    }

    fn write_new(&self, name: &str, content: &[u8]) -> anyhow::Result<WriteOutcome> {
        self.place.write_new(name, content)
    }

    fn remove(&self, name: &str) -> anyhow::Result<()> {
        self.place.remove(name)
    }

    fn sweep(&self, names: &[String]) -> anyhow::Result<()> {
        self.place.sweep(names)
    }

    fn free_bytes(&self) -> anyhow::Result<Option<u64>> {
        self.place.free_bytes()
    }
}

/// This must hold in a directory as well, because its lock may not reach every machine that has it mounted.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_first_backups_use_the_same_keys() {
    let moto = Moto::start().await;
    let directory = tempfile::tempdir().unwrap();
    let protection = keys(directory.path());
    let local = crate::place::create(directory.path().join("backups").to_str().unwrap()).unwrap();
    let remote = bucket(moto.port);
    let places: [&dyn Place; 2] = [&*local, &remote];
    for place in places {
        let first = protection::begin(place, &protection).await.unwrap().unwrap();
        let ring = place.read("key-ring", 1 << 20).unwrap();
        let late = LateRing { place, was_read: AtomicBool::default() };
        let second = protection::begin(&late, &protection).await.unwrap().unwrap();
        assert!(have_same_keys(&first, &second) && have_same_keys(&second, &first));
        assert_eq!(place.read("key-ring", 1 << 20).unwrap(), ring);
        assert_eq!(place.write_new("name", b"first").unwrap(), WriteOutcome::New);
        assert_eq!(place.write_new("name", b"second").unwrap(), WriteOutcome::AlreadyExists);
        assert_eq!(place.read("name", 100).unwrap().unwrap(), b"first");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn store_without_conditional_puts_is_detected() {
    let moto = Moto::start().await;
    let directory = tempfile::tempdir().unwrap();
    for behavior in [Behavior::IgnoresConditions, Behavior::RefusesConditions] {
        let (port, _) = start_proxy(moto.port, behavior).await;
        let bucket = bucket(port);
        let name = if behavior == Behavior::IgnoresConditions { "ignored" } else { "refused" };
        assert_eq!(bucket.write_new(name, b"content").unwrap(), WriteOutcome::Unguarded);
        assert_eq!(bucket.read(name, 100).unwrap().unwrap(), b"content");
    }
    // A backup fails if its key ring was replaced while it was under way.
    let (port, _) = start_proxy(moto.port, Behavior::IgnoresConditions).await;
    let bucket = bucket(port);
    let (_, ring) = OpenKeys::split(protection::begin(&bucket, &keys(directory.path())).await.unwrap());
    protection::ensure_unchanged(&bucket, ring.as_ref()).unwrap();
    let elsewhere = tempfile::tempdir().unwrap();
    let place = crate::place::create(elsewhere.path().to_str().unwrap()).unwrap();
    protection::begin(&*place, &keys(directory.path())).await.unwrap();
    bucket.write("key-ring", &place.read("key-ring", 1 << 20).unwrap().unwrap()).unwrap();
    let replaced = protection::ensure_unchanged(&bucket, ring.as_ref()).unwrap_err();
    assert!(replaced.to_string().contains("KEY_RING_REPLACED"), "{replaced}");
    assert!(
        protection::ensure_unchanged(&bucket, None).is_err(),
        "a backup that is not encrypted cannot end in an encrypted place"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_first_write_is_repeated() {
    let moto = Moto::start().await;
    let directory = tempfile::tempdir().unwrap();
    let (port, _) = start_proxy(moto.port, Behavior::RefusesFirst).await;
    let (bucket, protection) = (bucket(port), keys(directory.path()));
    let begun = protection::begin(&bucket, &protection).await.unwrap().unwrap();
    assert!(have_same_keys(&begun, &protection::open(&bucket, &protection).await.unwrap().unwrap()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_failed_upload_leaves_no_parts() {
    let moto = Moto::start().await;
    for behavior in [Behavior::Aws, Behavior::RefusesParts, Behavior::RefusesToComplete] {
        let (port, requests) = start_proxy(moto.port, behavior).await;
        let files = bucket(port).files(Part::Images);
        let address = image_address("a backup");
        // Together more than the parts that may be under way at once.
        let piece = vec![7; 8 << 20];
        for number in 0..12 {
            files.append(&address, number * piece.len() as u64, &piece).unwrap();
        }
        assert_eq!(files.finish(&address).is_ok(), behavior == Behavior::Aws);
        let aborted = requests.lock().iter().filter(|line| line.starts_with("delete")).count();
        assert_eq!(aborted, usize::from(behavior != Behavior::Aws));
        let left = raw(moto.port, "GET /backups?uploads HTTP/1.1").await;
        assert!(left.contains(" 200 ") && !left.contains("<Upload>"), "{left}");
    }
}

#[tokio::test]
async fn location_needs_previous_keys_until_it_is_rewrapped() {
    let root = tempfile::tempdir().unwrap();
    let [at, old, new, previous] =
        ["backups", "keys.json", "new.json", "previous.yaml"].map(|name| root.path().join(name));
    let at = at.to_str().unwrap();
    assert!(!crate::Target::create(at, &keys(root.path())).await.unwrap().needs_previous_keys());
    KeyFile::create(&new).unwrap();
    std::fs::write(&previous, serde_json::json!({"keys": {"file": old}}).to_string()).unwrap();
    let during =
        Protection::from(KeysConfig { file: Some(new), previous: Some(previous), ..KeysConfig::default() });
    assert!(crate::Target::create(at, &during).await.unwrap().needs_previous_keys());
    protection::rewrap(at, &during).await.unwrap();
    assert!(!crate::Target::create(at, &during).await.unwrap().needs_previous_keys());
}
