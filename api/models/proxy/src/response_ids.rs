//! Binds the id of a stored response to its principal and deployment. The caller gets the provider's id with a MAC, which
//! any node can check. INVARIANT: P7

use only1mcp_domain::model::Upstream;
use only1mcp_gateway::GatewayHandle;
use only1mcp_pipeline::ports::{CallerInfo, Identity};
use subtle::ConstantTimeEq as _;

/// Clients keep ids, so neither this nor the signed text may change.
const PURPOSE: &str = "only1mcp response id 1";

pub(crate) struct ResponseIds<'a> {
    gateway: &'a GatewayHandle,
    binding: String,
}

impl<'a> ResponseIds<'a> {
    /// `provider`: the stored record, so that a rotated secret changes nothing.
    pub(crate) fn new(gateway: &'a GatewayHandle, caller: &CallerInfo, provider: &Upstream) -> Self {
        let Identity { tenant, principal, .. } = &caller.identity;
        // A later holder of the principal's id inherits nothing.
        let vacated_at = gateway.cluster().state().vacated_at(tenant, principal).map_or(0, |at| at.0);
        let url = provider.urls().next().unwrap_or_default();
        let deployment = format!("{}\n{}\n{url}", provider.tenant, provider.id);
        Self {
            gateway,
            binding: format!("{}\n{tenant}\n{principal}\n{vacated_at}\n{deployment}", caller.tenant),
        }
    }

    pub(crate) fn issue(&self, id: &str) -> String {
        format!("{id}_{}", self.tag(id).unwrap_or_default())
    }

    /// Returns the provider's id, if `issued` is from this deployment and for this principal.
    pub(crate) fn verify<'i>(&self, issued: &'i str) -> Option<&'i str> {
        let (id, tag) = issued.rsplit_once('_')?;
        bool::from(self.tag(id)?.as_bytes().ct_eq(tag.as_bytes())).then_some(id)
    }

    fn tag(&self, id: &str) -> Option<String> {
        let tag = self.gateway.mac(PURPOSE, &format!("{}\n{id}", self.binding))?;
        Some(format!("{tag:032x}"))
    }
}
