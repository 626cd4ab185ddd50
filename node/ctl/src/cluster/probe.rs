//! Reads what a node says of itself. Credentials go to its admin port alone.

use std::time::Duration;

use anyhow::{anyhow, ensure};
use http_body_util::{BodyExt as _, Limited};
use only1mcp_client::doctor::Metrics;
use serde_json::Value;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;
use tower::ServiceExt as _;

use crate::client::session::Connection;

const METRICS_BYTES_MAX: usize = 32 << 20;
const HEALTH_BYTES_MAX: u64 = 16 << 10;
const HEALTH_WITHIN: Duration = Duration::from_secs(2);

pub(super) async fn read_metrics(connection: &Connection) -> anyhow::Result<Metrics> {
    let request = http::Request::get("/metrics").body(tonic::body::Body::empty())?;
    let answer =
        connection.api().await?.oneshot(request).await.map_err(|status| anyhow!("{}", status.message()))?;
    ensure!(answer.status().is_success(), "it answers {}", answer.status());
    let body = Limited::new(answer.into_body(), METRICS_BYTES_MAX).collect().await;
    let metrics = Metrics(String::from_utf8(body.map_err(|error| anyhow!(error))?.to_bytes().into())?);
    ensure!(metrics.value("ready").is_some(), "its version has no metrics on the admin port");
    Ok(metrics)
}

/// Asks an HTTP port, with TLS and then without, because members do not record their scheme. `None` if the node is ready,
/// or does not say.
pub(super) async fn why_not_ready(connection: &Connection, endpoint: &str) -> Option<String> {
    for secure in [true, false] {
        if let Ok(Some(health)) = timeout(HEALTH_WITHIN, health(connection, endpoint, secure)).await {
            return health.get("why_not")?.as_str().map(str::to_owned);
        }
    }
    None
}

async fn health(connection: &Connection, endpoint: &str, secure: bool) -> Option<Value> {
    let mut stream = connection.stream(endpoint, secure).await.ok()?;
    stream.write_all(b"GET /health HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n").await.ok()?;
    stream.flush().await.ok()?;
    let mut answer = Vec::new();
    // It is irrelevant how the connection closes: a truncated response is not valid JSON.
    let _ = stream.take(HEALTH_BYTES_MAX).read_to_end(&mut answer).await;
    serde_json::from_str(str::from_utf8(&answer).ok()?.split_once("\r\n\r\n")?.1).ok()
}
