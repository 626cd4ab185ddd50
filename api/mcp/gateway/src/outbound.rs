//! The HTTP client for the node's other outgoing requests, with the same TLS settings and authorities as for upstreams.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use rustls::pki_types::CertificateDer;

use crate::reach::Reach;
use crate::upstream::HttpClient;

/// An HTTP client that follows no redirects. Cheap to clone.
#[derive(Clone)]
pub struct Outbound(HttpClient, Reach);

impl Outbound {
    /// Creates a client that trusts the system's certificate authorities and `authorities`.
    pub fn new(connect: Duration, authorities: &[CertificateDer<'static>]) -> Self {
        Self(HttpClient::new(connect, authorities), Reach::Anywhere)
    }

    /// Creates a client for untrusted URLs. It connects to public hosts only.
    pub fn public(connect: Duration) -> Self {
        Self(HttpClient::reaching(Reach::Public, connect, &[]), Reach::Public)
    }

    /// The same trust, for protocols other than HTTP.
    pub fn tls(authorities: &[CertificateDer<'static>]) -> Option<rustls::ClientConfig> {
        crate::upstream::tls(authorities)
    }

    /// Sends `request` and returns the response, whose body is still to be read.
    /// Errors: what failed, without address or headers.
    pub async fn send(&self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>, String> {
        if !self.1.may_try(request.uri()) {
            return Err("it is not a public address".to_owned());
        }
        let (head, body) = request.into_parts();
        let Ok(body) = body.collect().await;
        self.0
            .send(Request::from_parts(head, body.to_bytes().into()))
            .await
            .map_err(|error| error.to_string())
    }
}

impl fmt::Debug for Outbound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Outbound").finish_non_exhaustive()
    }
}
