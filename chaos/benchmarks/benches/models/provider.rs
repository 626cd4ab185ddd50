//! The mock provider. It writes HTTP itself, to control which chunks share a write.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;

use super::prompt::MODEL;

/// The usage that every answer reports.
pub const INPUT_TOKENS: u64 = 25_000;
pub const OUTPUT_TOKENS: u64 = 500;
/// Occurs once in each token, and nowhere else in an answer, so that clients count tokens without parsing.
pub const MARK: u8 = b'~';

const HEAD: &str = "HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\ntransfer-encoding: chunked\r\n\r\n";
const WORDS: [&str; 8] = [" the", " retry", " is", " \"", "never", " run", ".\n", " café"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Pace {
    /// A chunk is sent when the client has the previous one, so each is a read of its own.
    Paced,
    /// The whole answer is one write.
    Burst,
    /// The end of the answer waits for the benchmark.
    Held,
}

/// An answer, and how it is sent.
pub struct Script {
    pub pace: Pace,
    pub tokens: usize,
    pub text: String,
    pub events: String,
    /// Each write but the first takes a permit.
    pub proceed: Semaphore,
    delay: Duration,
    writes: Vec<String>,
}

impl Script {
    pub fn new(pace: Pace, tokens: usize, delay: Duration) -> Self {
        let token = |index: usize| format!("{}{}", WORDS[index % WORDS.len()], char::from(MARK));
        let choice = |delta: Value, finish: Option<&str>| {
            event(
                json!([{"index": 0, "delta": delta, "logprobs": null, "finish_reason": finish}]),
                Value::Null,
            )
        };
        let mut events = vec![choice(json!({"role": "assistant", "content": token(0)}), None)];
        events.extend((1..tokens).map(|index| choice(json!({"content": token(index)}), None)));
        let total = INPUT_TOKENS + OUTPUT_TOKENS;
        let usage =
            json!({"prompt_tokens": INPUT_TOKENS, "completion_tokens": OUTPUT_TOKENS, "total_tokens": total});
        events.extend([
            choice(json!({}), Some("stop")),
            event(json!([]), usage),
            "data: [DONE]\n\n".to_owned(),
        ]);

        let mut chunks: Vec<String> =
            events.iter().map(|event| format!("{:x}\r\n{event}\r\n", event.len())).collect();
        chunks[0].insert_str(0, HEAD);
        let end = chunks.split_off(tokens).concat() + "0\r\n\r\n";
        let writes = match pace {
            Pace::Paced => chunks.into_iter().chain([end]).collect(),
            Pace::Burst => vec![chunks.concat() + end.as_str()],
            Pace::Held => vec![chunks.concat(), end],
        };
        let text = (0..tokens).map(token).collect();
        Self { pace, tokens, text, events: events.concat(), proceed: Semaphore::new(0), delay, writes }
    }
}

fn event(choices: Value, usage: Value) -> String {
    let data = json!({
        "id": "chatcmpl-0123456789abcdefghijklmnopqrs",
        "object": "chat.completion.chunk",
        "created": 1_800_000_000,
        "model": MODEL,
        "system_fingerprint": "fp_0123456789",
        "choices": choices,
        "usage": usage,
    });
    format!("data: {data}\n\n")
}

pub struct Provider {
    pub address: SocketAddr,
    pub last_request: Mutex<Vec<u8>>,
    script: Mutex<Option<Arc<Script>>>,
}

impl Provider {
    pub async fn start() -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let provider = Arc::new(Self { address, last_request: Mutex::default(), script: Mutex::default() });
        let serving = provider.clone();
        tokio::spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                tokio::spawn(serving.clone().serve(stream));
            }
        });
        provider
    }

    /// Sets the answer to all further requests.
    pub fn play(&self, script: Script) -> Arc<Script> {
        self.script.lock().insert(Arc::new(script)).clone()
    }

    async fn serve(self: Arc<Self>, stream: TcpStream) -> std::io::Result<()> {
        stream.set_nodelay(true)?;
        let mut stream = BufReader::new(stream);
        while let Some(length) = content_length(&mut stream).await? {
            let mut body = vec![0; length];
            stream.read_exact(&mut body).await?;
            *self.last_request.lock() = body;
            let script = self.script.lock().clone().unwrap();
            if !script.delay.is_zero() {
                // tokio's timers round to milliseconds, which would hide the differences.
                let delay = script.delay;
                tokio::task::spawn_blocking(move || std::thread::sleep(delay)).await?;
            }
            for (index, write) in script.writes.iter().enumerate() {
                if index > 0 {
                    script.proceed.acquire().await.unwrap().forget();
                }
                stream.write_all(write.as_bytes()).await?;
            }
        }
        Ok(())
    }
}

/// Reads a request's head. `None` at the end of the connection, or without that header.
async fn content_length(stream: &mut BufReader<TcpStream>) -> std::io::Result<Option<usize>> {
    let (mut lines, mut length) = (stream.lines(), None);
    while let Some(line) = lines.next_line().await?.filter(|line| !line.is_empty()) {
        if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
            length = value.trim().parse().ok();
        }
    }
    Ok(length)
}
