//! Connects to a sink's receiver over HTTP or a socket, trusting the sink's CA in addition to the node's.

use std::io;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use only1mcp_outbound::{Outbound, OutboundError, Requester, parse_certificates};
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use super::Connector;
use crate::attempt::{AttemptResult, CONNECT_TIMEOUT, Failure, Outgoing};
use crate::form::{or, parsed};

/// Sized for search responses, which are the largest.
const ANSWER_BYTES_MAX: usize = 16 << 20;

pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

pub(super) fn broken(error: io::Error) -> Failure {
    not_connected(OutboundError::of(&error))
}

pub(super) fn not_connected(error: OutboundError) -> Failure {
    format!("the connection fails ({error})").into()
}

/// An error code or name from a response, if the value is a plain identifier.
pub(super) fn word(text: &str) -> &str {
    if text.len() <= 64 && text.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c)) {
        text
    } else {
        ""
    }
}

pub(super) fn query(pairs: &[(&str, &str)]) -> String {
    url::form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish()
}

impl Connector {
    pub(super) fn client(&self) -> AttemptResult<&Outbound> {
        let client = self.client.get_or_init(|| {
            let (mut authorities, pem) =
                (self.shared.node.authorities().to_vec(), &self.sink.certificate_authority);
            if !pem.is_empty() {
                authorities.extend(parse_certificates(pem.as_bytes()).ok()?);
            }
            Some(Outbound::new(CONNECT_TIMEOUT, &authorities).on_behalf_of(self.requester()))
        });
        client.as_ref().ok_or_else(|| "certificate_authority holds no certificate in PEM".into())
    }

    pub(super) fn requester(&self) -> Requester {
        Requester::tenant(self.sink.tenant.as_str())
    }

    /// The sink's URL with a path, which users often include already.
    pub(super) fn url(&self, default: &str, path: &str) -> String {
        let base = or(self.sink.url.trim_end_matches('/'), default);
        format!("{}{path}", base.strip_suffix(path).unwrap_or(base))
    }

    /// Adds the secret: as the password if there is a user, otherwise after `scheme`.
    pub(super) fn authorized(&self, request: Outgoing, scheme: &str) -> Outgoing {
        match (self.sink.header.as_str(), self.sink.user.as_str(), self.sink.secret.as_str()) {
            (_, _, "") => request,
            ("", "", secret) => request.header("authorization", format!("{scheme} {secret}")),
            ("", user, secret) => request.header(
                "authorization",
                format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{secret}"))),
            ),
            (header, _, secret) => request.header(header, secret),
        }
    }

    pub(super) async fn fetch(&self, request: Outgoing) -> AttemptResult<Bytes> {
        Ok(self.fetch_with_headers(request).await?.1)
    }

    pub(super) async fn fetch_with_headers(
        &self,
        request: Outgoing,
    ) -> AttemptResult<(http::HeaderMap, Bytes)> {
        let answer = request.send(self.client()?, self.now_ms(), ANSWER_BYTES_MAX).await;
        answer.map_err(|failure| match failure.status {
            401 | 403 => failure.advise("check the secret and its rights"),
            404 => failure.advise("check the address"),
            _ => failure,
        })
    }

    pub(super) async fn ask(&self, request: Outgoing) -> AttemptResult<Value> {
        self.fetch(request.header("accept", "application/json")).await.map(parsed)
    }

    /// Only the address of a database may lack its port.
    pub(super) fn host(&self) -> AttemptResult<(String, u16)> {
        let url = url::Url::parse(&self.sink.url).map_err(|_| "has an address that cannot be read")?;
        Ok((
            url.host_str().unwrap_or_default().trim_matches(['[', ']']).to_owned(),
            url.port().unwrap_or(5432),
        ))
    }

    pub(super) async fn tcp(&self) -> AttemptResult<TcpStream> {
        let ((host, port), connector) = (self.host()?, self.client()?.connector());
        Box::pin(connector.tcp(&host, port)).await.map_err(not_connected)
    }

    pub(super) async fn secure(&self, stream: impl Stream + 'static) -> AttemptResult<Box<dyn Stream>> {
        let ((host, port), connector) = (self.host()?, self.client()?.connector());
        let secured = Box::pin(connector.secure(&host, port, stream)).await;
        Ok(Box::new(
            secured
                .map_err(|error| not_connected(error).advise("check host, port and certificate_authority"))?,
        ))
    }

    pub(super) async fn socket(&self) -> AttemptResult<Box<dyn Stream>> {
        let stream = self.tcp().await?;
        if self.sink.url.starts_with("tcp:") { Ok(Box::new(stream)) } else { self.secure(stream).await }
    }
}
