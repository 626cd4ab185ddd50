//! The upstream: a Streamable HTTP server with one echo tool, which answers every request with plain JSON.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde::Deserialize;
use serde_json::value::RawValue;
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

#[derive(Deserialize)]
struct Call<'a> {
    method: &'a str,
    #[serde(borrow)]
    id: Option<&'a RawValue>,
    #[serde(borrow)]
    params: Option<Params<'a>>,
}

#[derive(Deserialize)]
struct Params<'a> {
    #[serde(borrow)]
    arguments: Option<Arguments<'a>>,
}

#[derive(Deserialize)]
struct Arguments<'a> {
    #[serde(borrow)]
    text: Option<&'a RawValue>,
}

/// Starts the server, which runs until the runtime ends. Returns its address.
pub async fn start() -> SocketAddr {
    start_with(None, Duration::ZERO).await
}

/// Starts a server that may use TLS, and that answers each request after `delay`.
pub async fn start_with(tls: Option<TlsAcceptor>, delay: Duration) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let service = hyper::service::service_fn(move |request| async move {
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
        answer(request).await
    });
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            stream.set_nodelay(true).unwrap();
            let (tls, http) = (tls.clone(), hyper::server::conn::http1::Builder::new());
            tokio::spawn(async move {
                match tls {
                    Some(tls) => http
                        .serve_connection(TokioIo::new(tls.accept(stream).await.ok()?), service)
                        .await
                        .ok(),
                    None => http.serve_connection(TokioIo::new(stream), service).await.ok(),
                }
            });
        }
    });
    address
}

async fn answer(request: Request<Incoming>) -> Result<Response<Full<Bytes>>, Infallible> {
    let empty = |status| Ok(Response::builder().status(status).body(Full::default()).unwrap());
    match *request.method() {
        Method::POST => {}
        Method::DELETE => return empty(StatusCode::OK),
        _ => return empty(StatusCode::METHOD_NOT_ALLOWED),
    }
    let Ok(body) = request.into_body().collect().await else { return empty(StatusCode::BAD_REQUEST) };
    let body = body.to_bytes();
    let Ok(call) = serde_json::from_slice::<Call<'_>>(&body) else { return empty(StatusCode::BAD_REQUEST) };
    let Some(id) = call.id else { return empty(StatusCode::ACCEPTED) };
    let text = call.params.and_then(|p| p.arguments).and_then(|a| a.text).map_or("\"\"", RawValue::get);
    if call.method == "tools/call" && body.windows(7).any(|bytes| bytes == b"\"large\"") {
        let more = "0123456789".repeat(LARGE_BYTES / 10);
        let content = format!(r#"[{{"type":"text","text":{text}}},{{"type":"text","text":"{more}"}}]"#);
        let event =
            format!("data: {{\"jsonrpc\":\"2.0\",\"id\":{id},\"result\":{{\"content\":{content}}}}}\n\n");
        return Ok(Response::builder()
            .header("content-type", "text/event-stream")
            .body(Full::from(event))
            .unwrap());
    }
    let result = match call.method {
        "tools/call" => format!(r#"{{"content":[{{"type":"text","text":{text}}}],"isError":false}}"#),
        "tools/list" => TOOLS.to_owned(),
        "initialize" => HELLO.to_owned(),
        _ => "{}".to_owned(),
    };
    let answer = format!(r#"{{"jsonrpc":"2.0","id":{id},"result":{result}}}"#);
    let response = Response::builder().header("content-type", "application/json");
    Ok(response.body(Full::new(Bytes::from(answer))).unwrap())
}

/// What the tool `large` adds to its answer, which comes as an event stream.
const LARGE_BYTES: usize = 10_000_000;
const TOOLS: &str = r#"{"tools":[{"name":"echo","description":"Says it again","inputSchema":{"type":"object","properties":{"text":{"type":"string"}}}}]}"#;
pub const HELLO: &str = r#"{"protocolVersion":"2025-11-25","capabilities":{"tools":{}},"serverInfo":{"name":"echo","version":"1"}}"#;
