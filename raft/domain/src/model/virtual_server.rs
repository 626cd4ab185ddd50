//! Virtual servers: a selection of items served at its own URL. Policy refers to the items by their real names.

use std::collections::BTreeMap;

use crate::decide::Matching;
use crate::ids::{RecordId, TenantId, UpstreamId};
use crate::limits;
use crate::model::{Glob, KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VirtualServer {
    pub tenant: TenantId,
    pub id: RecordId,
    pub title: String,
    pub description: String,
    /// The only upstream, whose items then have no prefix; may be empty.
    pub upstream: String,
    /// Patterns of real names. Empty: all items of `upstream`.
    pub items: Vec<String>,
    /// What clients see instead, by real name.
    pub names: BTreeMap<String, String>,
    pub descriptions: BTreeMap<String, String>,
    /// As in [`super::Catalog`]; a `tools_max` of 0 takes both from there.
    pub tools_max: u32,
    pub most_used: u32,
}

impl VirtualServer {
    /// A virtual server that exposes one upstream unchanged.
    pub fn of_upstream(tenant: TenantId, id: RecordId) -> Self {
        let (title, description, items, names, descriptions) = Default::default();
        Self {
            tenant,
            upstream: id.to_string(),
            id,
            title,
            description,
            items,
            names,
            descriptions,
            tools_max: 0,
            most_used: 0,
        }
    }

    pub fn draws_on(&self, upstream: &UpstreamId) -> bool {
        if !self.upstream.is_empty() {
            return self.upstream == upstream.as_str();
        }
        let prefix = format!("{upstream}__");
        let may_match =
            |item: &String| item.split_once('*').is_some_and(|(start, _)| prefix.starts_with(start));
        self.items.iter().any(|item| item.starts_with(&prefix) || may_match(item))
    }

    pub fn offers(&self, item: &str) -> bool {
        self.offers_by(Matching::Uris, item)
    }

    pub fn offers_by(&self, matching: Matching, item: &str) -> bool {
        let is_of_upstream =
            self.upstream.is_empty() || item.split_once("__").is_some_and(|(id, _)| id == self.upstream);
        let matches = |pattern| Glob::new(pattern).is_ok_and(|glob| matching.allows(&glob, item));
        is_of_upstream && (self.items.is_empty() || self.items.iter().any(matches))
    }

    /// Returns the real name of the tool or prompt that clients know as `shown`.
    pub fn real_name(&self, shown: &str) -> String {
        match self.names.iter().find(|(_, name)| *name == shown) {
            Some((real, _)) => real.clone(),
            None if self.upstream.is_empty() => shown.to_owned(),
            None => format!("{}__{shown}", self.upstream),
        }
    }
}

impl Record for VirtualServer {
    const INFO: KindInfo = KindInfo::new("virtual_server", "virtual server")
        .summary("A selection of tools, served at its own URL.")
        .listed(KindGroup::Upstreams, 20)
        .columns("upstream items description")
        .main("id title description upstream items")
        .impact(ReplayImpact::None)
        .not_replayed(
            "The audit trail does not record which virtual server a call came through, so this change \
             cannot be replayed.",
        );
    const BOUND: CountBound = (limits::virtual_servers_per_tenant_max, "virtual servers in one tenant");

    fn size_bytes(&self) -> usize {
        let changed = self.names.iter().chain(&self.descriptions).flat_map(|(real, text)| [real, text]);
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.title, &self.description, &self.upstream]),
            texts(&self.items),
            texts(changed),
        ])
    }
}
