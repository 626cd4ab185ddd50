//! A user's OAuth tokens for one upstream. A refresh token may be single-use, so a node claims the record first.

use crate::ids::{PrincipalId, RecordId, TenantId, UpstreamId};
use crate::limits;
use crate::lookup::{Lookup, set_member};
use crate::model::{Confidential, KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};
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

impl Record for UpstreamLogin {
    const INFO: KindInfo = KindInfo::new("upstream_login", "upstream login")
        .summary("The accounts that people have connected to upstreams.")
        .listed(KindGroup::Upstreams, 50)
        .columns("upstream")
        .read_only("People connect their own accounts. Deleting a record disconnects one.")
        .impact(ReplayImpact::Everything)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (
        |level| {
            limits::principals_per_tenant_max(level).saturating_mul(limits::upstreams_per_tenant_max(level))
        },
        "logins at upstreams in one tenant",
    );

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.principal.as_str(), self.upstream.as_str()]),
            self.secrets.size_bytes(),
        ])
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (login, is_stored) in [(old, false), (new, true)] {
            let Some(login) = login else { continue };
            let member = (login.tenant.clone(), login.principal.clone(), login.id.clone());
            set_member(&mut lookup.upstream_logins_of, member, is_stored);
        }
    }
}
