//! Ties a person's tokens or key to the destination that they were given for, so that no change of the upstream's
//! record diverts them.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use only1mcp_domain::model::{OAuth, Upstream};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// A digest for each URL of an upstream, with its secrets decrypted. Its fields are stored with the secrets of a login.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UpstreamBinding {
    binding: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    replicas: Vec<String>,
}

fn digest(parts: &[&str]) -> String {
    URL_SAFE_NO_PAD.encode(Sha256::digest(parts.join("\n")))
}

fn digests(upstream: &Upstream) -> impl Iterator<Item = String> {
    upstream.urls().filter_map(|url| {
        let OAuth { flow, client_id, issuer, token_url, audience, .. } =
            upstream.handling.oauth.as_deref()?;
        let (tenant, id) = (upstream.tenant.as_str(), upstream.id.as_str());
        let mut parts = vec![tenant, id, url, flow.name(), client_id, issuer, token_url, audience];
        parts.extend(upstream.virtual_host());
        Some(digest(&parts))
    })
}

impl UpstreamBinding {
    pub fn of(upstream: &Upstream) -> Self {
        let mut all = digests(upstream);
        Self { binding: all.next().unwrap_or_default(), replicas: all.collect() }
    }

    /// Whether the secrets may go to every URL that the upstream has now.
    pub fn covers(&self, upstream: &Upstream) -> bool {
        let mut all = digests(upstream).peekable();
        all.peek().is_some() && all.all(|one| one == self.binding || self.replicas.contains(&one))
    }

    /// One digest over all URLs.
    pub fn fingerprint(self) -> String {
        self.replicas.iter().fold(self.binding, |all, one| digest(&[&all, one]))
    }
}
