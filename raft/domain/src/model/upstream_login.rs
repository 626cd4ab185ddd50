//! A user's OAuth tokens for one upstream. A refresh token may be single-use, so a node claims the record first.

use crate::ids::{PrincipalId, RecordId, TenantId, UpstreamId};
use crate::limits;
use crate::model::Confidential;
use crate::state::{State, Versioned};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpstreamLogin {
    pub tenant: TenantId,
    pub id: RecordId,
    pub principal: PrincipalId,
    pub upstream: UpstreamId,
    pub secrets: Confidential,
    /// The log time at which a node began to refresh them; 0 if none does. Units: milliseconds.
    pub claimed_at_ms: u64,
}

impl UpstreamLogin {
    pub fn is_claimed(&self, now_ms: u64) -> bool {
        now_ms < self.claimed_at_ms.saturating_add(limits::REFRESH_CLAIM_MS)
    }
}

impl State {
    pub fn upstream_login(
        &self,
        tenant: &TenantId,
        principal: &PrincipalId,
        upstream: &UpstreamId,
    ) -> Option<&Versioned<UpstreamLogin>> {
        self.plain.upstream_logins.get(&(tenant.clone(), RecordId::under(upstream, principal.as_str())))
    }
}
