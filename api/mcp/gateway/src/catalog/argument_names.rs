//! Some arguments of OpenAPI tools have a second, unlisted name. They are renamed before the decision, so that rules see
//! what the API gets.

use std::sync::Arc;

use only1mcp_domain::hash::Sha3;
use only1mcp_domain::model::Upstream;
use only1mcp_mcp_protocol::Target;

use super::Catalog;
use crate::request::Sender;

impl Catalog {
    pub(super) async fn resolve_arguments(self: &Arc<Self>, sender: &Sender, target: &mut Target) {
        let upstream =
            target.upstream.as_ref().and_then(|id| self.directory.upstream(&sender.caller.tenant, id));
        let Some(upstream) = upstream.filter(|upstream| is_api(upstream)) else { return };
        let state = self.pool.upstream_state(&upstream);
        if state.api().is_none() {
            self.tools_for_call(&sender.caller, sender.session.as_ref(), &upstream, &target.item).await;
        }
        let Some(api) = state.api() else { return };
        let names: Vec<_> = api.unlisted_names(&target.own_name).collect();
        let Some(mut arguments) = names.first().and_then(|_| target.params.object("arguments")) else {
            return;
        };
        let mut is_changed = false;
        for (unlisted, listed) in names {
            // A call with both names is refused when its request is built.
            if let (Some(value), None) = (arguments.shared(unlisted), arguments.source(listed)) {
                arguments.remove(unlisted);
                arguments.set_json(listed, value);
                is_changed = true;
            }
        }
        if is_changed {
            target.params.set("arguments", arguments.to_raw());
            target.arguments = target.params.shared("arguments").unwrap_or_default();
            target.argument_digest = Sha3::digest(target.arguments.as_bytes());
        }
    }
}

pub(super) fn is_api(upstream: &Upstream) -> bool {
    !upstream.handling.openapi.is_empty()
}
