//! Chooses the digests that a call leaves in the audit trail.

use only1mcp_domain::audit::{DigestKey, Digested};
use only1mcp_domain::ids::Digest;
use only1mcp_domain::limits;

use crate::call::CallFacts;
use crate::enforcer::Enforcer;

impl Enforcer {
    /// Returns the digest under which the arguments are recorded, given their plain one.
    pub fn recorded_digest(&self, facts: &CallFacts, item: &str, plain: Digest) -> Digest {
        self.keyed_digest(facts, item, plain).0
    }

    /// Also returns the key for the call's result; `None` below the feature level of keyed digests.
    pub(crate) fn keyed_digest(
        &self,
        facts: &CallFacts,
        item: &str,
        plain: Digest,
    ) -> (Digest, Option<DigestKey>) {
        let (view, CallFacts { tenant, caller_tenant, principal, .. }) = (self.view(), facts);
        let state = &view.state;
        if state.feature_level() < limits::FEATURE_LEVEL_INTEROP {
            return (plain, None);
        }
        let key = self.parts.personal.digest_key(state, caller_tenant, principal);
        let key = key.or_else(|| DigestKey::of_cluster(state, caller_tenant, principal));
        // An approval from before the upgrade names its call by the plain digest, which is in the trail already.
        let has_older_approval = state
            .approvals_of_call((tenant, principal), (facts.agent.as_ref(), facts.key.as_ref()), item, plain)
            .next()
            .is_some();
        let keyed =
            key.as_ref().filter(|_| !has_older_approval).map(|key| key.keyed(Digested::Arguments, plain));
        (keyed.unwrap_or(plain), key)
    }
}
