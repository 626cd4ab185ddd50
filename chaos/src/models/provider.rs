//! A provider that every node can always reach. It generates at its own pace until the connection closes, and bills
//! what it generated, whether or not the node has read it.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::body::Body;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use futures_util::future::BoxFuture;
use only1mcp_domain::model::Upstream;
use only1mcp_models::ports::{ProviderRequest, SendError, Transport};
use only1mcp_outbound::Cause;
use only1mcp_pipeline::SendPermit;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::mpsc;
use tokio::time::sleep;
use tokio_stream::wrappers::UnboundedReceiverStream;

use super::answers::{Api, TOKEN};
use super::log::{Bill, Moment, Tokens};
use super::records::PRIMARY;
use crate::node::SimHost;
use crate::shared::{Shared, locked};

/// An answer that is not streamed is generated no faster than the gateway assumes.
const TOKEN_MS: u64 = 10;

/// How a request is to be answered. The agent sends it in a field that the gateway does not know.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Script {
    pub request: String,
    /// The output, unless the request's limit is lower.
    pub tokens: u64,
    pub chunks: u64,
    pub chunk_ms: u64,
    /// Affects only the primary provider.
    pub failure: Option<Failure>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Failure {
    Unreachable,
    Overloaded,
    /// A stream breaks before its usage.
    BreaksOff,
}

pub struct SimProvider(pub Arc<SimHost>);

struct Generation {
    api: Api,
    script: Script,
    tokens: Tokens,
    is_stream: bool,
    includes_usage: bool,
}

impl Transport for SimProvider {
    fn send<'a>(
        &'a self,
        _permit: SendPermit<'a>,
        provider: &'a Arc<Upstream>,
        request: ProviderRequest,
        is_sent: &'a AtomicBool,
    ) -> BoxFuture<'a, Result<Response, SendError>> {
        Box::pin(async move {
            let Some(mut generation) = Generation::parse(&request) else {
                self.0.shared.violated("forwarding", "the provider cannot read a request");
                return Err(SendError::Outbound(Cause::Refused.into()));
            };
            if provider.id.as_str() != PRIMARY {
                generation.script.failure = None;
            }
            if generation.script.failure == Some(Failure::Unreachable) {
                return Err(SendError::Outbound(Cause::Refused.into()));
            }
            is_sent.store(true, Ordering::Relaxed);
            Ok(generation.answer(&self.0, provider.id.to_string()).await)
        })
    }
}

impl Generation {
    fn parse(request: &ProviderRequest) -> Option<Self> {
        let api = Api::ALL.into_iter().find(|api| api.path() == request.uri().path())?;
        let body: Value = serde_json::from_slice(&request.body().concat()).ok()?;
        let script = Script::deserialize(body.get("script")?).ok()?;
        let (input, limit) = api.fields();
        let input = (body.get(input)?.pointer("/0/content")?.as_str()?.len() / TOKEN.len()) as u64;
        let output = script.tokens.min(body.get(limit).and_then(Value::as_u64).unwrap_or(u64::MAX));
        let is_set = |pointer: &str| body.pointer(pointer) == Some(&Value::Bool(true));
        Some(Self {
            api,
            script,
            tokens: Tokens { uncached: input - input / 3, cached: input / 3, output },
            is_stream: is_set("/stream"),
            includes_usage: is_set("/stream_options/include_usage"),
        })
    }

    async fn answer(self, host: &SimHost, provider: String) -> Response {
        let is_overloaded = self.script.failure == Some(Failure::Overloaded);
        let mut tokens = if is_overloaded { Tokens::default() } else { Tokens { output: 0, ..self.tokens } };
        let bill =
            Bill { request: self.script.request.clone(), provider, arrived: Moment::now(host), tokens };
        let number = locked(&host.shared.models).bills.len();
        locked(&host.shared.models).bills.push(bill);
        let json = [("content-type", "application/json")];
        if is_overloaded {
            return (StatusCode::SERVICE_UNAVAILABLE, json, r#"{"error":{"message":"overloaded"}}"#)
                .into_response();
        }
        if !self.is_stream {
            while tokens.output < self.tokens.output.min(self.script.chunks * self.script.chunk_ms / TOKEN_MS)
            {
                sleep(Duration::from_millis(TOKEN_MS)).await;
                tokens.output += 1;
                if let Some(bill) = locked(&host.shared.models).bills.get_mut(number) {
                    bill.tokens = tokens;
                }
            }
            return (json, self.api.whole(tokens)).into_response();
        }
        // Unbounded, since socket buffers hold more than any of these answers.
        let (connection, received) = mpsc::unbounded_channel();
        tokio::spawn(self.stream(host.shared.clone(), number, connection));
        let body = Body::from_stream(UnboundedReceiverStream::new(received));
        ([("content-type", "text/event-stream")], body).into_response()
    }

    async fn stream(
        self,
        shared: Arc<Shared>,
        bill: usize,
        connection: mpsc::UnboundedSender<io::Result<String>>,
    ) -> Option<()> {
        let Self { api, script, tokens, includes_usage, .. } = self;
        connection.send(Ok(api.start(tokens))).ok()?;
        let mut generated = 0;
        while generated < tokens.output {
            sleep(Duration::from_millis(script.chunk_ms)).await;
            let more = script.tokens.div_ceil(script.chunks).min(tokens.output - generated);
            connection.send(Ok(api.delta(more))).ok()?;
            generated += more;
            locked(&shared.models).bills.get_mut(bill)?.tokens.output = generated;
        }
        let end = match script.failure {
            Some(Failure::BreaksOff) => Err(io::ErrorKind::ConnectionReset.into()),
            _ => Ok(api.end(tokens, includes_usage)),
        };
        connection.send(end).ok()
    }
}
