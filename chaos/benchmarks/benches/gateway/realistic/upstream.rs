//! The upstream: one tool that returns prepared documents, alternately as JSON and as an event stream.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::{Method, Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use super::content::Generator;
use crate::common::echo::HELLO;

pub const TOOL: &str = "read";
pub const PASSWORD: &str = "Vq7mK2xR9tLw4Zp8";
/// Enough documents that a CPU does not learn their branches, in an even number for the two kinds of response.
const DOCUMENTS: usize = 16;
const ARGUMENT_TEXT_BYTES: usize = 900;

pub struct Document {
    /// The arguments that ask for it, as JSON.
    pub arguments: String,
    pub text: String,
    pub result: Bytes,
}

/// The documents of one size.
pub struct Documents {
    pub harmless: Vec<Document>,
    /// Ends with [`PASSWORD`].
    pub with_secret: Document,
}

impl Documents {
    pub fn new(bytes: usize) -> Self {
        let mut generator = Generator::new();
        let mut document = |number: usize, ending: &str| {
            let arguments =
                json!({"document": number, "format": "text", "query": generator.text(ARGUMENT_TEXT_BYTES)});
            let text = generator.text(bytes) + ending;
            let result = json!({"content": [{"type": "text", "text": text}], "isError": false});
            Document { arguments: arguments.to_string(), text, result: result.to_string().into() }
        };
        Self {
            harmless: (0..DOCUMENTS).map(|number| document(number, "")).collect(),
            with_secret: document(DOCUMENTS, &format!("\npostgres://app:{PASSWORD}@db.internal/orders\n")),
        }
    }
}

/// Starts the server, which runs until the runtime ends.
pub async fn start(tls: TlsAcceptor, documents: Arc<Documents>) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let service = hyper::service::service_fn(move |request| answer(request, documents.clone()));
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            stream.set_nodelay(true).unwrap();
            let (handshake, service) = (tls.accept(stream), service.clone());
            tokio::spawn(async move {
                let stream = TokioIo::new(handshake.await.ok()?);
                hyper::server::conn::http1::Builder::new().serve_connection(stream, service).await.ok()
            });
        }
    });
    address
}

async fn answer(request: Request<Incoming>, documents: Arc<Documents>) -> hyper::Result<Response<Body>> {
    let empty = |status: u16| Ok(Response::builder().status(status).body(Body::empty()).unwrap());
    if request.method() != Method::POST {
        return empty(405);
    }
    let call: Value = serde_json::from_slice(&request.into_body().collect().await?.to_bytes()).unwrap();
    let Some(id) = call.get("id") else { return empty(202) };
    let number = usize::try_from(call["params"]["arguments"]["document"].as_u64().unwrap_or(0)).unwrap();
    let result: Bytes = match call["method"].as_str().unwrap() {
        "tools/call" => documents.harmless.get(number).unwrap_or(&documents.with_secret).result.clone(),
        "tools/list" => tools().to_string().into(),
        "initialize" => HELLO.into(),
        _ => "{}".into(),
    };
    let (start, response) = (format!(r#"{{"jsonrpc":"2.0","id":{id},"result":"#), Response::builder());
    let (response, start, end) = if number.is_multiple_of(2) {
        let length = start.len() + result.len() + 1;
        (response.header("content-type", "application/json").header("content-length", length), start, "}")
    } else {
        (
            response.header("content-type", "text/event-stream"),
            format!("event: message\ndata: {start}"),
            "}\n\n",
        )
    };
    let pieces = [Bytes::from(start), result, Bytes::from(end)].map(Ok::<_, Infallible>);
    Ok(response.body(Body::from_stream(futures_util::stream::iter(pieces))).unwrap())
}

fn tools() -> Value {
    let properties = json!({
        "document": {"type": "integer", "minimum": 0},
        "format": {"enum": ["text", "html"]},
        "query": {"type": "string"},
    });
    let schema = json!({"type": "object", "properties": properties, "required": ["document"]});
    json!({"tools": [{"name": TOOL, "description": "Reads a document", "inputSchema": schema}]})
}
