//! Binds the id of a stored response to its principal and deployment. The caller gets the provider's id with a MAC, which
//! any node can check, and with an upper bound of the stored tokens, by which a continuation is held. INVARIANT: P7

use only1mcp_domain::decide::ModelTarget;
use only1mcp_gateway::GatewayHandle;
use only1mcp_model_wire::TokenUsage;
use only1mcp_pipeline::ports::{CallerInfo, Identity};
use subtle::ConstantTimeEq as _;

/// Clients keep ids, so neither this nor the signed text may change.
const PURPOSE: &str = "only1mcp response id 1";
const MODEL_PURPOSE: &str = "only1mcp response model 1";

pub(crate) struct ResponseIds<'a> {
    gateway: &'a GatewayHandle,
    binding: String,
    /// Marks a size as this model's, because another may count the same content differently.
    model_mark: String,
}

/// An id that the gateway has issued.
pub(crate) struct StoredResponse {
    issued: String,
    pub(crate) provider_id: String,
    pub(crate) tokens_max: Option<u64>,
}

/// What the ids in a call's answer depend on.
pub(crate) struct Conversation {
    pub(crate) previous: Option<StoredResponse>,
    /// An upper bound of the call's input and output.
    pub(crate) tokens_max: Option<u64>,
}

impl<'a> ResponseIds<'a> {
    pub(crate) fn new(gateway: &'a GatewayHandle, caller: &CallerInfo, target: &ModelTarget) -> Self {
        // The stored record, so that a rotated secret changes nothing.
        let provider = &target.upstream;
        let model_mark = gateway.mac(MODEL_PURPOSE, target.model.provider_id()).unwrap_or_default() >> 96;
        let Identity { tenant, principal, .. } = &caller.identity;
        // A later holder of the principal's id inherits nothing.
        let vacated_at = gateway.cluster().state().vacated_at(tenant, principal).map_or(0, |at| at.0);
        let url = provider.urls().next().unwrap_or_default();
        let deployment = format!("{}\n{}\n{url}", provider.tenant, provider.id);
        Self {
            gateway,
            model_mark: format!("{model_mark:08x}"),
            binding: format!("{}\n{tenant}\n{principal}\n{vacated_at}\n{deployment}", caller.tenant),
        }
    }

    /// Returns the caller's form of an id in an answer. A stream has no `usage` yet when its id first appears.
    pub(crate) fn replace(
        &self,
        id: &str,
        conversation: &Conversation,
        usage: Option<&TokenUsage>,
    ) -> String {
        if let Some(previous) = conversation.previous.as_ref().filter(|previous| previous.provider_id == id) {
            return previous.issued.clone();
        }
        let tokens = usage
            .filter(|usage| !usage.estimated && usage.input_total() > 0)
            .map(|usage| usage.input_total().saturating_add(usage.output_total()))
            .or(conversation.tokens_max);
        let size = tokens.map(|tokens| format!("{}{tokens}", self.model_mark)).unwrap_or_default();
        let signed = format!("{id}_{size}");
        format!("{signed}_{}", self.tag(&signed).unwrap_or_default())
    }

    /// `None` unless `issued` is from this deployment and for this principal.
    pub(crate) fn verify(&self, issued: &str) -> Option<StoredResponse> {
        let (signed, tag) = issued.rsplit_once('_')?;
        let (id, size) = signed.rsplit_once('_')?;
        bool::from(self.tag(signed)?.as_bytes().ct_eq(tag.as_bytes())).then(|| StoredResponse {
            issued: issued.to_owned(),
            provider_id: id.to_owned(),
            tokens_max: size.strip_prefix(self.model_mark.as_str()).and_then(|tokens| tokens.parse().ok()),
        })
    }

    fn tag(&self, id: &str) -> Option<String> {
        let tag = self.gateway.mac(PURPOSE, &format!("{}\n{id}", self.binding))?;
        Some(format!("{tag:032x}"))
    }
}
