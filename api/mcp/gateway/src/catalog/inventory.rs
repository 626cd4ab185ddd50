//! A caller's tools for the admin API: all at once, under their real names, and with what the caller may do with each.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use only1mcp_mcp_protocol::ListKind;
use only1mcp_mcp_protocol::json::{RawObject, raw};
use only1mcp_mcp_sessions::Session;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::catalog::Catalog;

#[derive(Serialize)]
struct Entry<'a> {
    name: &'a str,
    definition: Cow<'a, RawValue>,
    callable: bool,
    hidden: bool,
}

impl Catalog {
    /// Returns `tools` and `unavailable`. `only` is the id of an upstream. With `include_hidden`, which the caller of this
    /// function must have authorized, the tools that the session does not get are added.
    pub(crate) async fn inventory(
        self: &Arc<Self>,
        session: &Arc<Session>,
        only: Option<&str>,
        include_hidden: bool,
    ) -> Box<RawValue> {
        let caller = &session.caller;
        let mut upstreams = match include_hidden {
            true => self.directory.upstreams(&caller.tenant),
            false => self.directory.offered_to(caller),
        };
        upstreams.retain(|upstream| only.is_none_or(|id| upstream.id.as_str() == id));
        let gathered =
            self.gather_from(&caller.tenant, upstreams, Some(session), ListKind::Tools, Duration::ZERO).await;
        let shown = self.shown(caller, ListKind::Tools, &gathered).filter_map(|tool| {
            let name = tool.item?;
            Some(Entry {
                name,
                definition: tool.raw,
                callable: self.policy.may_call(caller, name),
                hidden: false,
            })
        });
        let mut tools: Vec<Entry<'_>> = shown.collect();
        if include_hidden {
            let shown: BTreeSet<&str> = tools.iter().map(|tool| tool.name).collect();
            let all = gathered.lists.iter().flat_map(|(_, list)| list).flat_map(|list| &list.items);
            tools.extend(all.filter(|tool| !shown.contains(tool.item.as_str())).map(|tool| Entry {
                name: &tool.item,
                definition: Cow::Borrowed(&*tool.raw),
                callable: false,
                hidden: true,
            }));
        }
        let mut unavailable = gathered.unavailable.clone();
        for report in unavailable.iter_mut().filter_map(|report| report.as_object_mut()) {
            let id = report.get("upstream").and_then(|id| id.as_str());
            let login_required = gathered
                .lists
                .iter()
                .any(|(upstream, list)| list.is_none() && id == Some(upstream.id.as_str()));
            report.insert("login_required".to_owned(), login_required.into());
        }
        RawObject::default().with("tools", raw(&tools)).with("unavailable", raw(&unavailable)).to_raw()
    }
}
