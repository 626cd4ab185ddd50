//! Validation and event descriptions of virtual servers.

use only1mcp_domain::decide::Matching;
use only1mcp_domain::ids::UpstreamId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Permission, VirtualServer};
use only1mcp_domain::state::State;

use crate::describe::texts_by_name;
use crate::json::Object;
use crate::kinds::catalog::check_search;
use crate::records::Kind;
use crate::validate::{Check, description, distinct, ensure, filled, invalid, list, long_list, text};

impl Kind for VirtualServer {
    const PERMISSION: Permission = Permission::ServerModify;
    const SINCE_LEVEL: u32 = limits::release_17::CATALOG;

    type Options = ();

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
