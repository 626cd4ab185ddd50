//! The outbound HTTP client with an upstream's TLS settings. It records whether a request may have run.

use std::time::Duration;

use http::{Request, Response};
use hyper::body::Incoming;
use only1mcp_domain::model::{Upstream, UpstreamTls};
use only1mcp_mcp_protocol::json::Line;
use only1mcp_outbound::{
    Attempt, Cause, Connector, Outbound, RequestBody, Requester, SettingsError, TlsOptions,
};
use rustls::pki_types::CertificateDer;

use crate::error::UpstreamError;

/// With unusable TLS settings, every request fails.
#[derive(Clone)]
pub struct HttpClient(Result<Outbound<Line>, SettingsError>);

/// Parses the TLS settings of an upstream whose secrets are resolved.
fn upstream_tls(tls: &UpstreamTls) -> Result<TlsOptions, SettingsError> {
    TlsOptions::from_record(&tls.certificate_authority, &tls.pins, &tls.client_certificate, &tls.client_key)
}

impl HttpClient {
    pub fn new(handshake_timeout: Duration, authorities: &[CertificateDer<'static>]) -> Self {
        // Ends before the MCP handshake does, so that the error names the step that hangs.
        let connector = Connector::new(handshake_timeout - handshake_timeout / 10).allowing_remote_http();
        Self(Ok(Outbound::with(connector.with_tls(TlsOptions::trusting(authorities)))))
    }

    /// An upstream with TLS settings has its own connections, which close when its record changes. INVARIANT: P7
    pub(crate) fn for_upstream(&self, upstream: &Upstream) -> Self {
        let derive = |shared: Outbound<Line>| {
            let shared = shared.on_behalf_of(Requester::tenant(upstream.tenant.as_str()));
            let Some(tls) = &upstream.handling.tls else { return Ok(shared) };
            Ok(Outbound::with(shared.connector().clone().with_tls(upstream_tls(tls)?)))
        };
        Self(self.0.clone().and_then(derive))
    }

    /// Creates a client with the same settings and its own connections, for another type of body.
    pub fn unshared<B: RequestBody>(&self) -> Result<Outbound<B>, SettingsError> {
        Ok(Outbound::with(self.0.clone()?.connector().clone()))
    }

    /// Does the same with an upstream's TLS settings, on behalf of its tenant.
    pub fn unshared_for<B: RequestBody>(&self, upstream: &Upstream) -> Result<Outbound<B>, SettingsError> {
        let connector =
            self.0.clone()?.connector().clone().on_behalf_of(Requester::tenant(upstream.tenant.as_str()));
        Ok(Outbound::with(match &upstream.handling.tls {
            Some(tls) => connector.with_tls(upstream_tls(tls)?),
            None => connector,
        }))
    }

    /// Sends a request with an absolute URI. It is retried only if none of it was written.
    pub async fn send(&self, request: Request<Line>) -> Result<Response<Incoming>, UpstreamError> {
        let client = self
            .0
            .as_ref()
            .map_err(|error| UpstreamError::Transport(Cause::Settings(error.clone()).into()))?;
        let state = request.body().send_state.clone();
        let track = |attempt| match attempt {
            Attempt::Sending => state.sending(),
            Attempt::Unsent => state.not_run(),
            Attempt::Answered(status) => state.responded(status),
        };
        client.send_tracked(request, track).await.map_err(UpstreamError::Transport)
    }
}
