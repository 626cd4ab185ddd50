//! Validation and event descriptions of virtual servers.

use crate::apply::describe::texts_by_name;
use crate::apply::json::Object;
use crate::apply::kinds::catalog::check_search;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, description, distinct, ensure, filled, invalid, list, long_list, text};
use crate::decide::Matching;
use crate::ids::{RecordId, TenantId, UpstreamId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, Permission, ReplayImpact, VirtualServer};
use crate::state::State;

impl Kind for VirtualServer {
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
    const PERMISSION: Permission = Permission::ServerModify;
    const BOUND: CountBound = (limits::virtual_servers_per_tenant_max, "virtual servers in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_CATALOG;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        let changed = self.names.iter().chain(&self.descriptions).flat_map(|(real, text)| [real, text]);
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.title, &self.description, &self.upstream]),
            texts(&self.items),
            texts(changed),
        ])
    }

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .text("title", &self.title)
            .text("description", &self.description)
            .text("upstream", &self.upstream)
            .texts("items", &self.items)
            .object("names", texts_by_name(&self.names))
            .object("descriptions", texts_by_name(&self.descriptions))
            .number("tools_max", self.tools_max)
            .number("most_used", self.most_used)
            .bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        UpstreamId::new(&self.id)
            .map_err(|_| invalid("id", "is part of an address: use lower-case letters, digits and '-'"))?;
        text("title", &self.title, limits::LABEL_BYTES_MAX)?;
        description(&self.description)?;
        ensure(
            self.upstream.is_empty() || UpstreamId::new(&self.upstream).is_ok(),
            "upstream",
            "is no id of an upstream",
        )?;
        ensure(
            !self.upstream.is_empty() || !self.items.is_empty(),
            "items",
            "is empty: name items, or an upstream",
        )?;
        long_list(state, "items", self.items.len())?;
        for item in &self.items {
            filled("items", item, limits::TOOL_NAME_BYTES_MAX)?;
            ensure(
                item.contains("__") || item.contains('*'),
                "items",
                "has a name without its upstream: write UPSTREAM__NAME",
            )?;
        }
        for (field, changed) in [("names", &self.names), ("descriptions", &self.descriptions)] {
            list(field, changed.len())?;
            ensure(
                changed.keys().all(|real| self.offers_by(Matching::Literal, real)),
                field,
                "has a key that is not UPSTREAM__NAME of one of the items",
            )?;
        }
        for name in self.names.values() {
            filled("names", name, limits::NAME_BYTES_MAX)?;
            let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
            ensure(
                is_plain,
                "names",
                "has a name with other characters than letters, digits, '_', '-' and '.'",
            )?;
        }
        distinct("names", &self.names.values().collect::<Vec<_>>())?;
        check_search(self.tools_max, self.most_used)
    }
}
