//! Binds the ids of stored items and containers to their principal and deployment, so that a caller can refer to its own
//! and to no others. Any node checks them without state. INVARIANT: P7

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};

use only1mcp_domain::decide::ModelTarget;
use only1mcp_model_wire::{ItemOrigin, ModelRequest, SentItemId};
use only1mcp_pipeline::ports::CallerInfo;
use only1mcp_services::GatewayServices;
use subtle::ConstantTimeEq as _;

use crate::response_ids::binding;

/// Clients keep ids, so neither this nor the signed text may change.
const PURPOSE: &str = "only1mcp item id 1";

/// The tags of one principal at one deployment.
pub(crate) struct ItemIds<'a> {
    gateway: &'a dyn GatewayServices,
    binding: String,
}

/// Tags the ids in the answer to one request.
pub(crate) struct AnswerTags<'a> {
    ids: ItemIds<'a>,
    /// Whether each id of the request is the caller's own. By hash, because a call keeps nothing of its body.
    sent: HashMap<u64, bool>,
    hasher: RandomState,
}

impl<'a> ItemIds<'a> {
    pub(crate) fn new(gateway: &'a dyn GatewayServices, caller: &CallerInfo, target: &ModelTarget) -> Self {
        Self { gateway, binding: binding(gateway, caller, target) }
    }

    /// Whether every item that the provider would load was issued to this principal by this deployment.
    pub(crate) fn allow_references(&self, request: &ModelRequest) -> bool {
        request.item_ids.iter().filter(|id| id.is_reference).all(|id| self.is_own(id))
    }

    pub(crate) fn for_answer(self, request: &ModelRequest) -> AnswerTags<'a> {
        let (mut sent, hasher) = (HashMap::new(), RandomState::new());
        for id in &request.item_ids {
            *sent.entry(hasher.hash_one(id.provider_id.as_str())).or_default() |= self.is_own(id);
        }
        AnswerTags { ids: self, sent, hasher }
    }

    fn is_own(&self, id: &SentItemId) -> bool {
        id.tag.is_some_and(|sent| self.tag(&id.provider_id).is_some_and(|tag| tag.ct_eq(&sent).into()))
    }

    fn tag(&self, id: &str) -> Option<u128> {
        self.gateway.mac(PURPOSE, &format!("{}\n{id}", self.binding))
    }
}

impl AnswerTags<'_> {
    /// An id that the provider only repeats gets no new tag. Otherwise a caller could obtain one for anybody's item.
    pub(crate) fn tag(&self, origin: ItemOrigin, id: &str) -> Option<u128> {
        let sent = self.sent.get(&self.hasher.hash_one(id)).copied();
        if sent.unwrap_or(origin == ItemOrigin::Output) { self.ids.tag(id) } else { None }
    }
}
