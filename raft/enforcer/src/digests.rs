//! Chooses the digests that a call leaves in the audit trail.

use only1mcp_cluster::{CallFacts, Identity};
use only1mcp_domain::audit::{DigestKey, Digested};
use only1mcp_domain::ids::Digest;

use crate::enforcer::Enforcer;

impl Enforcer {
    /// Returns the digest under which the arguments are recorded, given their plain one.
    pub fn recorded_digest(&self, facts: &CallFacts<'_>, item: &str, plain: Digest) -> Digest {
        self.keyed_digest(facts, item, plain).0
    }

    /// Also returns the key for the call's result.
    pub(crate) fn keyed_digest(
        &self,
        facts: &CallFacts<'_>,
        item: &str,
        plain: Digest,
    ) -> (Digest, Option<DigestKey>) {
        let (view, tenant) = (self.view(), &facts.caller.tenant);
        let Identity { tenant: caller_tenant, principal, .. } = &facts.caller.identity;
        let state = &view.state;
        let key = self.parts.personal.digest_key(state, caller_tenant, principal);
        let key = key.or_else(|| DigestKey::of_cluster(state, caller_tenant, principal));
        // An approval from before the upgrade names its call by the plain digest, which is in the trail already.
        let has_older_approval = state
            .approvals_of_call(
                (tenant, principal),
                (facts.caller.identity.agent.as_ref(), facts.caller.identity.key.as_ref()),
                item,
                plain,
            )
            .next()
            .is_some();
        let keyed =
            key.as_ref().filter(|_| !has_older_approval).map(|key| key.keyed(Digested::Arguments, plain));
        (keyed.unwrap_or(plain), key)
    }
}
