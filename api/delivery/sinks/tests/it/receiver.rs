//! A receiver for tests: a real HTTP server that gives scripted or computed answers and keeps the requests.

use std::collections::VecDeque;
use std::sync::Arc;

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::time::{Duration, sleep, timeout};

/// How long a test waits for requests.
const PATIENCE: Duration = Duration::from_secs(40);

/// How the receiver answers a request.
#[derive(Clone, Debug)]
pub enum Answer {
    Status(u16),
    /// A status with additional header lines.
    With(u16, String),
    /// A status with a body, after header lines that each end with CRLF.
    Body(u16, String, String),
    /// A status after a delay. Units: milliseconds.
    Late(u64, u16),
    /// No answer.
    Hang,
    /// The connection closes in the middle of the status line.
    Break,
    /// Status 200 with a body that never ends.
    MissingExpiry,
    Redirect(String),
    /// Status 204 as soon as the gate is open.
    Gated,
}

impl Answer {
    pub fn text(status: u16, body: impl ToString) -> Self {
        Self::Body(status, String::new(), body.to_string())
    }
}

/// A request that was received.
#[derive(Clone, Debug)]
pub struct ReceivedRequest {
    /// The method and the path, such as `GET /bucket?lifecycle`.
    pub route: String,
    pub headers: Vec<(String, String)>,
    pub body: String,
}

impl ReceivedRequest {
    pub fn header(&self, name: &str) -> &str {
        self.headers.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value)
    }

    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap()
    }

    /// A field of a form, or nothing if it is absent.
    pub fn field(&self, name: &str) -> String {
        let mut fields = url::form_urlencoded::parse(self.body.as_bytes());
        fields.find(|(key, _)| key == name).map(|(_, value)| value.into_owned()).unwrap_or_default()
    }

    pub fn id(&self) -> &str {
        self.header("webhook-id")
    }

    /// Returns the audit index of a budget's event.
    pub fn index(&self) -> u64 {
        self.json()["audit_index"].as_u64().unwrap()
    }

    /// Verifies the request as a receiver does, with the secret's text. One of the signatures must match.
    pub fn is_signed_by(&self, secret: &str) -> bool {
        let key = STANDARD.decode(secret.strip_prefix("whsec_").unwrap()).unwrap();
        let signed = format!("{}.{}.{}", self.id(), self.header("webhook-timestamp"), self.body);
        let key = hmac::Key::new(hmac::HMAC_SHA256, &key);
        self.header("webhook-signature").split(' ').any(|given| {
            let given = STANDARD.decode(given.strip_prefix("v1,").unwrap()).unwrap();
            hmac::verify(&key, signed.as_bytes(), &given).is_ok()
        })
    }
}

type Handler = Box<dyn FnMut(&ReceivedRequest) -> Answer + Send>;

pub struct Receiver {
    pub url: String,
    /// The address without a path.
    pub origin: String,
    handler: Mutex<Option<Handler>>,
    /// The next answers. After them every request gets `default_answer`.
    script: Mutex<VecDeque<Answer>>,
    default_answer: Mutex<Answer>,
    received: watch::Sender<Vec<ReceivedRequest>>,
    gate: watch::Sender<bool>,
}

impl Receiver {
    pub async fn start(script: &[Answer]) -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let receiver = Arc::new(Self {
            url: format!("http://{}/hook", listener.local_addr().unwrap()),
            origin: format!("http://{}", listener.local_addr().unwrap()),
            handler: Mutex::default(),
            script: Mutex::new(script.iter().cloned().collect()),
            default_answer: Mutex::new(Answer::Status(204)),
            received: watch::Sender::new(Vec::new()),
            gate: watch::Sender::new(false),
        });
        let own = receiver.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(own.clone().serve(stream));
            }
        });
        receiver
    }

    /// Starts a receiver that computes each answer from its request.
    pub async fn with(handler: impl FnMut(&ReceivedRequest) -> Answer + Send + 'static) -> Arc<Self> {
        let receiver = Self::start(&[]).await;
        *receiver.handler.lock() = Some(Box::new(handler));
        receiver
    }

    pub fn set_default_answer(&self, answer: Answer) {
        *self.default_answer.lock() = answer;
    }

    pub fn open_gate(&self) {
        self.gate.send_replace(true);
    }

    pub fn received(&self) -> Vec<ReceivedRequest> {
        self.received.borrow().clone()
    }

    /// Waits until `count` requests have arrived, and returns all.
    pub async fn wait(&self, count: usize) -> Vec<ReceivedRequest> {
        let mut received = self.received.subscribe();
        let reached = timeout(PATIENCE, received.wait_for(|received| received.len() >= count)).await;
        match reached {
            Ok(received) => received.unwrap().clone(),
            Err(_) => panic!("expected {count} requests, received {:?}", self.received()),
        }
    }

    async fn serve(self: Arc<Self>, mut stream: TcpStream) {
        while let Some(received) = read(&mut stream).await {
            let answer = self.script.lock().pop_front();
            let answer = answer.or_else(|| self.handler.lock().as_mut().map(|handler| handler(&received)));
            let answer = answer.unwrap_or_else(|| self.default_answer.lock().clone());
            self.received.send_modify(|all| all.push(received));
            let (mut more, mut body) = (String::new(), String::new());
            let status = match answer {
                Answer::Status(status) => status,
                Answer::With(status, lines) => {
                    more = lines + "\r\n";
                    status
                }
                Answer::Body(status, lines, text) => {
                    (more, body) = (lines, text);
                    status
                }
                Answer::Late(ms, status) => {
                    sleep(Duration::from_millis(ms)).await;
                    status
                }
                Answer::Hang => return std::future::pending().await,
                Answer::Break => return drop(stream.write_all(b"HTTP/1.1 20").await),
                Answer::MissingExpiry => {
                    let head = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n";
                    let _ = stream.write_all(head.as_bytes()).await;
                    let chunk = format!("1000\r\n{}\r\n", "x".repeat(0x1000));
                    while stream.write_all(chunk.as_bytes()).await.is_ok() {}
                    return;
                }
                Answer::Redirect(to) => {
                    let head =
                        format!("HTTP/1.1 307 Elsewhere\r\nlocation: {to}\r\ncontent-length: 0\r\n\r\n");
                    let _ = stream.write_all(head.as_bytes()).await;
                    continue;
                }
                Answer::Gated => {
                    let _ = self.gate.subscribe().wait_for(|open| *open).await;
                    204
                }
            };
            let response =
                format!("HTTP/1.1 {status} Scripted\r\n{more}content-length: {}\r\n\r\n{body}", body.len());
            if stream.write_all(response.as_bytes()).await.is_err() {
                return;
            }
        }
    }
}

async fn read(stream: &mut TcpStream) -> Option<ReceivedRequest> {
    let mut bytes = Vec::new();
    loop {
        if let Some(end) = bytes.windows(4).position(|window| window == b"\r\n\r\n") {
            let head = String::from_utf8(bytes[..end].to_vec()).unwrap();
            let mut lines = head.lines();
            let route = lines.next()?.rsplit_once(' ')?.0.to_owned();
            let headers: Vec<(String, String)> = lines
                .filter_map(|line| line.split_once(": "))
                .map(|(name, value)| (name.to_ascii_lowercase(), value.to_owned()))
                .collect();
            let length = headers.iter().find(|(name, _)| name == "content-length");
            let length: usize = length.map_or(0, |(_, value)| value.parse().unwrap());
            while bytes.len() < end + 4 + length {
                more(stream, &mut bytes).await?;
            }
            let body = String::from_utf8_lossy(&bytes[end + 4..end + 4 + length]).into_owned();
            return Some(ReceivedRequest { route, headers, body });
        }
        more(stream, &mut bytes).await?;
    }
}

async fn more(stream: &mut TcpStream, bytes: &mut Vec<u8>) -> Option<()> {
    let mut part = [0; 4096];
    let count = stream.read(&mut part).await.ok().filter(|count| *count > 0)?;
    bytes.extend_from_slice(&part[..count]);
    Some(())
}
