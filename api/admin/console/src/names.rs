//! Shows people and self-registered agents by name, where the caller may see names.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use only1mcp_client::AdminClient;
use only1mcp_proto::admin as pb;

use crate::context::Context;
use crate::params::segment;

const NAMES_PER_REQUEST: usize = 1_000;

/// The names of some principals of the visited tenant, by id.
#[derive(Default)]
pub(crate) struct Names(BTreeMap<String, String>);

impl Names {
    /// Looks up `ids`. A name that cannot be read is left out, and the id is shown instead.
    pub(crate) async fn load(ctx: &Context, ids: BTreeSet<String>) -> Self {
        let mut names = Self::fetch(&ctx.admin, &ctx.tenant, ids).await;
        if ctx.caller.tenant == ctx.tenant && !ctx.caller.display_name.is_empty() {
            names.0.insert(ctx.caller.principal.clone(), ctx.caller.display_name.clone());
        }
        names
    }

    /// Like [`Names::load`], for a stream that outlives its request.
    pub(crate) async fn fetch(admin: &AdminClient, tenant: &str, ids: BTreeSet<String>) -> Self {
        let (ids, mut names) = (Vec::from_iter(ids), BTreeMap::new());
        for batch in ids.chunks(NAMES_PER_REQUEST) {
            let request = pb::GetNamesRequest { tenant: tenant.to_owned(), principals: batch.to_vec() };
            let Ok(response) = admin.call_once(request).await else { break };
            for name in response.names {
                let text = [name.display_name, name.email].into_iter().find(|text| !text.is_empty());
                names.extend(text.map(|text| (name.asked, text)));
            }
        }
        Self(names)
    }

    pub(crate) fn text<'a>(&'a self, id: &'a str) -> &'a str {
        self.0.get(id).map_or(id, String::as_str)
    }

    /// The name, linked to the person's page. People choose their names, so the id is in the tooltip.
    pub(crate) fn link(&self, ctx: &Context, id: &str) -> Markup {
        ctx.anchor(
            &format!("people/{}", segment(id)),
            html! { bdi title=(id) { (only1mcp_text::visible(self.text(id))) } },
        )
    }
}

/// Names an actor of another tenant, which is given as `tenant/id`.
pub(crate) fn foreign_actor(actor: &str) -> String {
    actor.strip_prefix("system/").map_or_else(|| actor.to_owned(), |id| format!("Operator {id}"))
}
