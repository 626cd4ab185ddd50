//! Holds back what differs from the pins of an upstream. Each session is judged by its own list, so what one meets holds
//! nothing back for another. INVARIANT: P7

use std::sync::Arc;

use only1mcp_domain::model::{PinKind, Upstream};
use only1mcp_mcp_protocol::{ListKind, Method};

use super::definition::{approved_instructions, as_pinned, seen_instructions};
use super::fair_share::{LENGTH_MAX, start_of};
use super::unpinned::unpinned_instructions;
use crate::catalog::Catalog;
use crate::request::GatewayCall;

impl Catalog {
    /// Returns the list in which the item of a call has a pin; `None` if no pin concerns the call.
    pub(crate) fn pinned_list(&self, method: Method, upstream: &Upstream) -> Option<ListKind> {
        let kind = match method {
            Method::CallTool => ListKind::Tools,
            Method::GetPrompt => ListKind::Prompts,
            Method::ReadResource
            | Method::Subscribe
            | Method::Unsubscribe
            | Method::Complete
            | Method::GetSkill
            | Method::ReadDirectory => return None,
        };
        self.cluster.state().pins_kind(upstream, kind.pin_kind()?).then_some(kind)
    }

    /// Whether the called tool or prompt waits for approval. Who may not call it learns that instead.
    pub(crate) async fn awaits_pin_approval(
        self: &Arc<Self>,
        call: &GatewayCall,
        upstream: &Arc<Upstream>,
        kind: ListKind,
    ) -> bool {
        let Some(pin_kind) = kind.pin_kind() else { return false };
        let (item, name) = (call.target.item.as_str(), &call.target.own_name);
        let list = self.list_for_call(&call.caller, call.session.as_ref(), upstream, (kind, item)).await;
        list.iter().for_each(|list| self.review(upstream, kind, list));
        let state = self.cluster.state();
        let pin = |name: &str| state.pin(&upstream.tenant, &upstream.id, pin_kind, name);
        let waits = match list.iter().flat_map(|list| &list.items).find(|listed| listed.own_name == *name) {
            Some(listed) => as_pinned(&state, upstream, pin_kind, listed).is_none(),
            None => match pin(name) {
                Some(pin) => !pin.seen.is_empty(),
                // An unlisted item has no definition to approve, and without a list that is unknown. INVARIANT: P5
                None => list.is_none() && pin("").is_some(),
            },
        };
        waits && self.policy.may_call(&call.caller, item)
    }

    /// Returns what clients get of the instructions that an upstream gave; `None` if nothing.
    pub(super) fn pinned_instructions(
        self: &Arc<Self>,
        upstream: &Arc<Upstream>,
        text: &str,
    ) -> Option<String> {
        let (state, text) = (self.cluster.state(), usable(text));
        if !state.pins_kind(upstream, PinKind::Instructions) {
            return text.map(unpinned_instructions);
        }
        let seen = text.map(seen_instructions);
        self.review_instructions(upstream, seen.as_ref());
        approved_instructions(&state, upstream, &seen?, text?)
    }
}

/// Returns as much of the instructions as a client could get; `None` if there are none.
pub(super) fn usable(instructions: &str) -> Option<&str> {
    Some(start_of(instructions, LENGTH_MAX)).filter(|text| !text.is_empty())
}
