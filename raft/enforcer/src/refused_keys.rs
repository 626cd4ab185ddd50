//! Records that a revoked key or a decoy key was presented. Other failed authentications are only counted.

use std::net::IpAddr;

use only1mcp_domain::activity::{Caller, ItemKind, Refusal};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{ApiKeyId, DecisionId, PrincipalId, TenantId};
use only1mcp_domain::secret;

use crate::enforcer::Enforcer;
use crate::view::View;

impl Enforcer {
    /// Records an event if the text, which failed to authenticate, is a revoked key or a decoy key. Its holder must not
    /// be able to fill the trail, so a node records each key at most once a minute.
    pub fn key_refused(&self, presented: &str, source: Option<IpAddr>) {
        let view = self.view();
        let Some((tenant, principal, key, reason)) = recognize(&view, presented) else { return };
        let now = self.now();
        if !self.refused_keys.first_use(&key, now.0) {
            return;
        }
        self.record_refusal(Refusal {
            decision: DecisionId(self.random()),
            tenant: tenant.clone(),
            kind: ItemKind::ApiKey,
            item: key.to_string(),
            caller: Caller {
                key: Some(key),
                ip: source.map(|ip| ip.to_canonical()),
                ..Caller::new(tenant, principal)
            },
            reason,
            limit: None,
            findings: Vec::new(),
            revision: view.policy.revision(),
            count: 1,
            first_at: now,
            last_at: now,
        });
    }
}

/// A key's id is public, so only the right secret counts.
fn recognize(view: &View, presented: &str) -> Option<(TenantId, PrincipalId, ApiKeyId, Reason)> {
    let (id, secret) = secret::parse_key(presented)?;
    let Some(key) = view.state.api_keys.get(&id).map(|record| &record.value) else {
        let decoy = view.state.decoy_key(presented)?;
        return Some((decoy.tenant.clone(), decoy.actor()?, id, Reason::DecoyKey));
    };
    // An agent that calls after the end of its run is no sign of a leak.
    let is_revoked = key.run().is_none()
        && key.revoked_at.is_some_and(|at| at <= view.now())
        && secret::verify(&view.state.cluster.as_ref()?.key_hash_key, secret, &key.mac);
    is_revoked.then(|| (key.tenant.clone(), key.principal.clone(), id, Reason::KeyRevoked))
}
