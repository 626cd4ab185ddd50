//! Binds the id of a stored response to its principal and deployment. The caller gets the provider's id with a MAC, which
//! any node can check, and with an upper bound of the stored tokens, by which a continuation is held. INVARIANT: P7
//!
//! Shape: `ID_SIZE_MAC`. `SIZE` is a model's mark, the bound if there is one, `-FLAGS`, and `-CALL` if the usage was not known
//! yet. Version 0.32 wrote only the first two.

use only1mcp_domain::decide::ModelTarget;
use only1mcp_domain::ids::CallId;
use only1mcp_model_wire::{ModelRequest, TokenUsage};
use only1mcp_pipeline::ports::{CallerInfo, Identity};
use only1mcp_services::GatewayServices;
use subtle::ConstantTimeEq as _;

use crate::ports::ModelDirectory;

/// Clients keep ids, so neither this nor the signed text may change.
const PURPOSE: &str = "only1mcp response id 1";
const MODEL_PURPOSE: &str = "only1mcp response model 1";
/// Flags: the conversation has only text; its last call had provider tools.
const TEXT_ONLY: &str = "t";
const WITH_TOOLS: &str = "p";
/// For tool results that are stored, but not reported as usage.
const UNREPORTED_TOKENS: u64 = 16_384;
/// Another model's tokenizer may need a token for each byte.
const OTHER_MODEL_FACTOR: u64 = 4;

pub(crate) struct ResponseIds<'a> {
    gateway: &'a dyn GatewayServices,
    binding: String,
    /// Marks a size as this model's, because another may count the same content differently.
    model_mark: String,
}

/// An id that the gateway has issued.
pub(crate) struct StoredResponse {
    issued: String,
    pub(crate) provider_id: String,
    tokens: Option<u64>,
    /// The call whose settlement has a better count than `tokens`.
    call: Option<CallId>,
    is_same_model: bool,
    is_text_only: bool,
    has_tools: bool,
}

impl StoredResponse {
    /// Returns an upper bound of what it adds to a continuation's input, if one is known.
    pub(crate) async fn tokens_max(&self, directory: &dyn ModelDirectory) -> Option<u64> {
        // Models differ too much in how they count images.
        let factor = if self.is_same_model { 1 } else { self.is_text_only.then_some(OTHER_MODEL_FACTOR)? };
        let settled = match self.call {
            Some(call) => directory.call_tokens(call).await,
            None => None,
        };
        let unreported = if self.has_tools { UNREPORTED_TOKENS } else { 0 };
        Some(settled.or(self.tokens)?.saturating_mul(factor).saturating_add(unreported))
    }
}

/// What the ids in a call's answer depend on.
pub(crate) struct Conversation {
    pub(crate) previous: Option<StoredResponse>,
    /// An upper bound of the call's input and output.
    tokens_max: Option<u64>,
    call: CallId,
    is_text_only: bool,
    has_tools: bool,
}

impl Conversation {
    /// `tokens_max`: the bound of the first iteration.
    pub(crate) fn new(
        request: &ModelRequest,
        call: CallId,
        previous: Option<StoredResponse>,
        tokens_max: Option<u64>,
    ) -> Self {
        let has_tools = request.tool_calls.is_some();
        Self {
            is_text_only: !request.may_have_media()
                && previous.as_ref().is_none_or(|previous| previous.is_text_only),
            previous,
            tokens_max: tokens_max.filter(|_| !has_tools && !request.compacts()),
            call,
            has_tools,
        }
    }
}

impl<'a> ResponseIds<'a> {
    pub(crate) fn new(gateway: &'a dyn GatewayServices, caller: &CallerInfo, target: &ModelTarget) -> Self {
        let model_mark = gateway.mac(MODEL_PURPOSE, target.model.provider_id()).unwrap_or_default() >> 96;
        Self { gateway, model_mark: format!("{model_mark:08x}"), binding: binding(gateway, caller, target) }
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
        let reported = usage
            .filter(|usage| !usage.estimated && usage.input_total() > 0)
            .map(|usage| usage.input_total().saturating_add(usage.output_total()));
        let tokens =
            reported.or(conversation.tokens_max).map(|tokens| tokens.to_string()).unwrap_or_default();
        let text = if conversation.is_text_only { TEXT_ONLY } else { "" };
        let tools = if conversation.has_tools { WITH_TOOLS } else { "" };
        let call = u128::from_be_bytes(conversation.call.0);
        let call = if usage.is_none() { format!("-{call:032x}") } else { String::new() };
        let signed = format!("{id}_{}{tokens}-{text}{tools}{call}", self.model_mark);
        format!("{signed}_{}", self.tag(&signed).unwrap_or_default())
    }

    /// `None` unless `issued` is from this deployment and for this principal.
    pub(crate) fn verify(&self, issued: &str) -> Option<StoredResponse> {
        let (signed, tag) = issued.rsplit_once('_')?;
        let (id, size) = signed.rsplit_once('_')?;
        let (mark, rest) = size.split_at_checked(self.model_mark.len()).unwrap_or_default();
        let mut parts = rest.split('-');
        let [tokens, flags, call] = [(); 3].map(|()| parts.next().unwrap_or_default());
        bool::from(self.tag(signed)?.as_bytes().ct_eq(tag.as_bytes())).then(|| StoredResponse {
            issued: issued.to_owned(),
            provider_id: id.to_owned(),
            tokens: tokens.parse().ok(),
            call: u128::from_str_radix(call, 16).ok().map(|call| CallId(call.to_be_bytes())),
            is_same_model: mark == self.model_mark,
            is_text_only: flags.contains(TEXT_ONLY),
            has_tools: flags.contains(WITH_TOOLS),
        })
    }

    fn tag(&self, id: &str) -> Option<String> {
        let tag = self.gateway.mac(PURPOSE, &format!("{}\n{id}", self.binding))?;
        Some(format!("{tag:032x}"))
    }
}

/// Returns the signed text that names the owner of stored data: the principal, at this deployment.
pub(crate) fn binding(gateway: &dyn GatewayServices, caller: &CallerInfo, target: &ModelTarget) -> String {
    // The stored record, so that a rotated secret changes nothing.
    let provider = &target.upstream;
    let Identity { tenant, principal, .. } = &caller.identity;
    // A later holder of the principal's id inherits nothing.
    let vacated_at = gateway.cluster().state().vacated_at(tenant, principal).map_or(0, |at| at.0);
    let url = provider.urls().next().unwrap_or_default();
    let deployment = format!("{}\n{}\n{url}", provider.tenant, provider.id);
    format!("{}\n{tenant}\n{principal}\n{vacated_at}\n{deployment}", caller.tenant)
}
