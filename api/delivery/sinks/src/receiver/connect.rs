//! Connects to a sink's receiver over HTTP or a socket, trusting the sink's CA in addition to the node's.

use std::io;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::Connector;
use crate::attempt::{AttemptResult, Failure, Outgoing};
use crate::form::{or, parsed};
use crate::ports::HttpPort;

/// Sized for search responses, which are the largest.
const ANSWER_BYTES_MAX: usize = 16 << 20;

pub(super) struct Clients(Arc<dyn HttpPort>, TlsConnector);

pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

pub(super) fn broken(error: io::Error) -> Failure {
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
    async fn clients(&self) -> AttemptResult<&Clients> {
        let make = || async {
            let (node, pem) = (self.shared.node.clone(), self.sink.certificate_authority.as_bytes());
            let authorities: Vec<_> = CertificateDer::pem_slice_iter(pem).map_while(Result::ok).collect();
            if authorities.is_empty() && !pem.is_empty() {
                return Err(Failure::from("certificate_authority holds no certificate in PEM"));
            }
            let made = tokio::task::spawn_blocking(move || node.trusting(authorities)).await;
            let (http, tls) = made.ok().flatten().ok_or("TLS is not available")?;
            Ok(Clients(http, Arc::new(tls).into()))
        };
        self.clients.get_or_try_init(make).await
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
        let answer = request.send(&*self.clients().await?.0, self.now_ms(), ANSWER_BYTES_MAX).await;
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
        let stream = TcpStream::connect(self.host()?).await.map_err(broken)?;
        stream.set_nodelay(true).map_err(broken)?;
        Ok(stream)
    }

    pub(super) async fn secure(&self, stream: TcpStream) -> AttemptResult<Box<dyn Stream>> {
        let name =
            ServerName::try_from(self.host()?.0).map_err(|_| "has a host that no certificate can name")?;
        let secured = self.clients().await?.1.connect(name, stream).await;
        Ok(Box::new(
            secured.map_err(|error| broken(error).advise("check host, port and certificate_authority"))?,
        ))
    }

    pub(super) async fn socket(&self) -> AttemptResult<Box<dyn Stream>> {
        let stream = self.tcp().await?;
        if self.sink.url.starts_with("tcp:") { Ok(Box::new(stream)) } else { self.secure(stream).await }
    }
}
