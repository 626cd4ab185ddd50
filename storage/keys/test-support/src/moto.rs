//! A simulated KMS endpoint (moto), and a proxy in front of it that simulates failures of KMS.

use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use aws_sdk_kms::Client;
use aws_sdk_kms::config::{BehaviorVersion, Credentials, Region};
use only1mcp_keys::{AwsKms, AwsKmsOptions, KmsRegion};
use only1mcp_test_support::peers::peer;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::time::sleep;

pub const REGION: &str = "eu-central-1";

/// A running moto server, which is killed when this is dropped.
pub struct Moto {
    child: Child,
    pub port: u16,
}

impl Moto {
    pub async fn start() -> Self {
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
            .unwrap();
        let moto = Self { child, port };
        for _ in 0..600 {
            if TcpStream::connect(("127.0.0.1", port)).await.is_ok() {
                return moto;
            }
            sleep(Duration::from_millis(50)).await;
        }
        panic!("moto does not listen");
    }

    pub fn client(&self, region: &'static str) -> Client {
        let http = only1mcp_keys::aws_http_client();
        let config = aws_sdk_kms::Config::builder()
            .behavior_version(BehaviorVersion::latest())
            .http_client(http)
            .region(Region::new(region))
            .endpoint_url(format!("http://127.0.0.1:{}", self.port))
            .credentials_provider(credentials());
        Client::from_conf(config.build())
    }

    /// Creates a key and returns its ARN.
    pub async fn key(&self, region: &'static str) -> String {
        let made = self.client(region).create_key().send().await.unwrap();
        made.key_metadata.unwrap().arn.unwrap()
    }
}

impl Drop for Moto {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

pub fn credentials() -> Credentials {
    Credentials::new("AKIATESTTESTTEST", "the-secret-of-the-test", None, None, "test")
}

/// What the proxy does with the next requests.
#[derive(Clone, Debug)]
pub enum Fault {
    None,
    /// An error answer of KMS, with this status and code.
    Answers(u16, &'static str),
    /// No answer ever comes.
    Hangs,
    /// The connection is closed.
    Drops,
    /// The complete answer to another request.
    Swaps(Vec<u8>),
    /// Not JSON.
    Garbage,
    /// This many requests are throttled, then all pass.
    Throttles(usize),
    /// The request is carried out, but its answer is lost.
    LosesAnswer,
    /// The fault affects one operation only, such as `CreateKey`.
    For(&'static str, Box<Fault>),
    /// The fault begins after this many requests.
    After(usize, Box<Fault>),
}

impl Fault {
    /// Returns the fault for one request, which is never a counting or selecting one.
    fn next(&mut self, operation: &str) -> Self {
        match self {
            Self::Throttles(0) => Self::None,
            Self::Throttles(left) => {
                *left -= 1;
                Self::Answers(400, "ThrottlingException")
            }
            Self::After(0, fault) => fault.next(operation),
            Self::After(left, _) => {
                *left -= 1;
                Self::None
            }
            Self::For(wanted, fault) if *wanted == operation => fault.next(operation),
            Self::For(..) => Self::None,
            other => other.clone(),
        }
    }

    pub fn at(self, operation: &'static str) -> Self {
        Self::For(operation, Box::new(self))
    }

    /// Returns the answer for a new key that KMS does not know yet.
    pub fn unknown_key() -> Self {
        Self::Answers(400, "NotFoundException")
    }
}

/// Returns the operation of a request, such as `CreateKey`.
fn operation(request: &[u8]) -> String {
    let text = String::from_utf8_lossy(request);
    let named = text.lines().find_map(|line| line.split_once("TrentService."));
    named.map(|(_, name)| name.trim().to_owned()).unwrap_or_default()
}

/// Whether the request names a key by its ARN in another region than it was signed for.
fn is_elsewhere(request: &[u8]) -> bool {
    let text = String::from_utf8_lossy(request);
    let region = text.split("Credential=").nth(1).and_then(|text| text.split('/').nth(2));
    let arn = text.split("\"arn:aws:kms:").nth(1).and_then(|text| text.split(':').next());
    arn.is_some_and(|arn| region != Some(arn))
}

/// A proxy with its own port.
#[derive(Clone)]
pub struct Proxy {
    pub port: u16,
    fault: Arc<Mutex<Fault>>,
    /// The bodies of the answers that were passed on.
    pub passed: Arc<Mutex<Vec<Vec<u8>>>>,
    pub asked: Arc<Mutex<usize>>,
    /// The requested operations, in order.
    pub operations: Arc<Mutex<Vec<String>>>,
}

impl Proxy {
    pub async fn start(moto: &Moto) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let proxy = Self {
            port: listener.local_addr().unwrap().port(),
            fault: Arc::new(Mutex::new(Fault::None)),
            passed: Arc::default(),
            asked: Arc::default(),
            operations: Arc::default(),
        };
        let (own, to) = (proxy.clone(), moto.port);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let own = own.clone();
                tokio::spawn(async move { own.serve(stream, to).await });
            }
        });
        proxy
    }

    pub fn set(&self, fault: Fault) {
        *self.fault.lock() = fault;
    }

    /// Returns how often an operation was requested.
    pub fn count(&self, operation: &str) -> usize {
        self.operations.lock().iter().filter(|asked| *asked == operation).count()
    }

    pub fn place(&self, region: &str, key: &str) -> KmsRegion {
        KmsRegion {
            region: region.to_owned(),
            key_id: key.to_owned(),
            endpoint: Some(format!("http://127.0.0.1:{}", self.port)),
        }
    }

    /// Answers one request. The answer closes the connection.
    async fn serve(&self, mut stream: TcpStream, to: u16) -> Option<()> {
        let request = read_message(&mut stream).await?;
        *self.asked.lock() += 1;
        let operation = operation(&request);
        self.operations.lock().push(operation.clone());
        if is_elsewhere(&request) {
            return answer(&mut stream, 400, br#"{"__type":"NotFoundException","message":"Invalid arn"}"#)
                .await;
        }
        let fault = self.fault.lock().next(&operation);
        let keeps_silent = matches!(fault, Fault::LosesAnswer);
        let body = match fault {
            Fault::Drops => return None,
            Fault::Hangs => std::future::pending().await,
            Fault::Answers(status, code) => {
                let body = format!("{{\"__type\":\"{code}\",\"message\":\"as asked\"}}");
                return answer(&mut stream, status, body.as_bytes()).await;
            }
            Fault::Garbage => b"<html>".to_vec(),
            Fault::Swaps(body) => body,
            _ => {
                let mut upstream = TcpStream::connect(("127.0.0.1", to)).await.ok()?;
                upstream.write_all(&request).await.ok()?;
                let response = read_message(&mut upstream).await?;
                let status = std::str::from_utf8(response.get(9..12)?).ok()?.parse().ok()?;
                let at = response.windows(4).position(|window| window == b"\r\n\r\n")? + 4;
                let body = response[at..].to_vec();
                if status != 200 {
                    return answer(&mut stream, status, &body).await;
                }
                if keeps_silent {
                    return None;
                }
                self.passed.lock().push(body.clone());
                body
            }
        };
        answer(&mut stream, 200, &body).await
    }
}

async fn answer(stream: &mut TcpStream, status: u16, body: &[u8]) -> Option<()> {
    let head = format!(
        "HTTP/1.1 {status} X\r\ncontent-type: application/x-amz-json-1.1\r\nconnection: close\r\n\
         content-length: {}\r\n\r\n",
        body.len()
    );
    stream.write_all(head.as_bytes()).await.ok()?;
    stream.write_all(body).await.ok()?;
    stream.shutdown().await.ok()
}

/// Reads a request or an answer with a `content-length`.
async fn read_message(stream: &mut TcpStream) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut buffer = [0; 4_096];
    loop {
        if let Some(at) = bytes.windows(4).position(|window| window == b"\r\n\r\n") {
            let head = String::from_utf8_lossy(&bytes[..at]).to_lowercase();
            let length = head.lines().find_map(|line| line.strip_prefix("content-length:"));
            let length: usize = length.map_or(0, |length| length.trim().parse().unwrap());
            if bytes.len() >= at + 4 + length {
                return Some(bytes);
            }
        }
        match stream.read(&mut buffer).await {
            Ok(0) | Err(_) => return None,
            Ok(read) => bytes.extend_from_slice(&buffer[..read]),
        }
    }
}

/// The default of the provider. The tests pass the current time to the ring.
pub const SETTLES_IN: Duration = Duration::from_secs(300);

/// Returns a provider with short timeouts, because the tests wait for answers that never come.
pub async fn provider(places: Vec<KmsRegion>) -> AwsKms {
    let options = AwsKmsOptions {
        connect: Duration::from_secs(2),
        attempt: Duration::from_secs(2),
        operation: Duration::from_secs(5),
        attempts_max: 2,
        settles_in: SETTLES_IN,
        dedicated_keys: true,
        credentials: Some(credentials()),
    };
    AwsKms::new(places, options).await.unwrap()
}
