//! An HTTP API that looks like an MCP server: the operations of its OpenAPI document are its tools.

use std::sync::Arc;

use bytes::Bytes;
use http::header::USER_AGENT;
use http::{HeaderMap, HeaderValue, Request, StatusCode, Uri};
use only1mcp_inspection::Redactor;
use only1mcp_mcp_protocol::json::{Line, Message, RawObject, SendState, raw, tool_text};
use only1mcp_openapi::{Api, DOCUMENT_BYTES_MAX, Response};
use serde_json::json;
use serde_json::value::RawValue;
use tokio::time::{Duration, Instant};

use crate::error::UpstreamError;
use crate::exchange::{Exchange, LinkContext};
use crate::handshake::Offers;
use crate::http::wire::{Wire, status_error, take_redactor, whole_body};

const READ_AGAIN_AFTER: Duration = Duration::from_secs(300);

#[derive(Clone)]
pub(crate) struct ApiLink(pub(crate) Arc<Wire>, pub(crate) LinkContext);

impl ApiLink {
    pub(crate) async fn offers(&self) -> Result<Offers, UpstreamError> {
        let mut offers = Offers::default();
        (offers.tools, offers.announces_tools) = (true, true);
        offers.instructions = self.0.profile.redactor.text(self.current().await?.instructions().to_owned());
        Ok(offers)
    }

    pub(crate) fn known(&self) -> Option<(Instant, Arc<Api>)> {
        self.0.profile.document.lock().clone()
    }

    fn keep(&self, api: Arc<Api>) -> Arc<Api> {
        *self.0.profile.document.lock() = Some((Instant::now(), api.clone()));
        api
    }

    /// Only the first reading is waited for. A document that cannot be read again stays as it was.
    async fn current(&self) -> Result<Arc<Api>, UpstreamError> {
        match self.known() {
            None => {
                self.read().await.map(|api| self.keep(api)).map_err(|why| UpstreamError::Document { why })
            }
            Some((at, api)) if at.elapsed() < READ_AGAIN_AFTER => Ok(api),
            Some((_, api)) => {
                let (api, link) = (self.keep(api), self.clone());
                self.1.spawn(tokio::time::timeout(READ_AGAIN_AFTER, async move {
                    link.read().await.map(|api| link.keep(api))
                }));
                Ok(api)
            }
        }
    }

    async fn read(&self) -> Result<Arc<Api>, String> {
        let handling = &self.0.profile.upstream.handling;
        let text = match handling.openapi_url() {
            Some(url) => self.fetch(url).await.map_err(|error| format!("its address {error}"))?,
            None => handling.openapi.clone().into(),
        };
        let read =
            tokio::task::spawn_blocking(move || Api::read(&text)).await.map_err(|error| error.to_string())?;
        read.map(Arc::new).map_err(|error| error.to_string())
    }

    /// Only the API's own origins get its headers. A document at one replica is read from this link's.
    async fn fetch(&self, url: &str) -> Result<Bytes, UpstreamError> {
        let request = Request::get(url).header(USER_AGENT, "only1mcp").body(Line::default());
        let mut request = request.map_err(|_| UpstreamError::Connect { why: "its URL is not valid" })?;
        let has_origin =
            |own: Uri| (own.scheme(), own.authority()) == (request.uri().scheme(), request.uri().authority());
        if self.0.profile.upstream.urls().any(|own| own.parse().is_ok_and(has_origin)) {
            let mut parts = self.0.uri.clone().into_parts();
            parts.path_and_query = request.uri().path_and_query().cloned();
            if let Ok(uri) = Uri::from_parts(parts) {
                *request.uri_mut() = uri;
            }
            request.headers_mut().extend(self.0.secrets.clone());
        } else {
            // Another origin keeps the upstream's CAs, but neither its pins nor its client certificate.
            request.extensions_mut().insert(only1mcp_outbound::TlsOptions::default());
        }
        let response = self.0.client.send(request).await?;
        if response.status().is_success() {
            whole_body(response, DOCUMENT_BYTES_MAX).await
        } else {
            Err(status_error(&response))
        }
    }

    pub(crate) fn exchange(&self, line: Line, headers: HeaderMap) -> Exchange {
        let link = self.clone();
        let answer = self.1.closed.clone().run_until_cancelled_owned(async move {
            let send_state = line.send_state.clone();
            let asked = Message::of_line(line).ok_or(UpstreamError::Closed)?;
            match (asked.method(), link.known()) {
                ("tools/call", Some((_, api))) => {
                    link.call(&api, &asked.params().unwrap_or_default(), headers, send_state).await
                }
                _ => {
                    redacted(&link.0.profile.redactor, raw(&json!({"tools": link.current().await?.tools()})))
                }
            }
        });
        Exchange::of(|_| async { answer.await.unwrap_or(Err(UpstreamError::Closed)) })
    }

    async fn call(
        &self,
        api: &Api,
        params: &RawObject,
        headers: HeaderMap,
        send_state: SendState,
    ) -> Result<Message, UpstreamError> {
        let (wire, tool) = (&self.0, params.text("name").unwrap_or_default());
        let built = api.request(&wire.uri.to_string(), &tool, params.source("arguments").unwrap_or("{}"));
        let mut request = match built {
            Ok(request) => request.map(|body| Line::from(body).tracked_by(send_state.clone())),
            Err(why) => return Ok(Message::with_result(tool_text(&why.to_string(), true))),
        };
        request.headers_mut().insert(USER_AGENT, HeaderValue::from_static("only1mcp"));
        // No argument may pass for a header of the caller, also where the caller sent none.
        for name in &wire.profile.upstream.handling.forward_headers {
            request.headers_mut().remove(name.as_str());
        }
        request.headers_mut().extend(headers);
        // They replace what an argument has set.
        request.headers_mut().extend(HeaderMap::from_iter(wire.secrets.clone()));
        let mut response = wire.send_once(request, true).await?;
        let status = response.status();
        if status == StatusCode::UNAUTHORIZED {
            return Err(status_error(&response));
        }
        let (headers, body_bytes_max) = (response.headers().clone(), wire.message_bytes_max);
        // The body is redacted after it is decoded, not as it is read.
        let sent = take_redactor(&mut response);
        let body = whole_body(response, body_bytes_max).await?;
        send_state.explained(status, &body);
        let response = Response { status, headers: &headers, body: &body, body_bytes_max };
        let is_confidential = !sent.is_empty();
        redacted(&sent, api.result(&tool, response, &wire.secrets, is_confidential))
    }
}

fn redacted(sent: &Redactor, result: Box<RawValue>) -> Result<Message, UpstreamError> {
    let Some(json) = sent.redact(result.get().as_bytes()) else { return Ok(Message::with_result(result)) };
    serde_json::from_slice(&json)
        .map(Message::with_result)
        .map_err(|_| UpstreamError::Protocol { why: "not JSON" })
}
