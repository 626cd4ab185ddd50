//! Validation and event descriptions of catalogs.

use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Catalog, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::tool_pin;
use crate::records::Kind;
use crate::validate::{Check, distinct, domain, ensure, gateway_address, list};

pub(super) fn check_search(tools_max: u32, most_used: u32) -> Check {
    ensure(most_used <= tools_max, "most_used", "is more than tools_max")?;
    list("most_used", most_used as usize)
}

impl Kind for Catalog {
    /// A catalog publishes to unauthenticated clients, and can turn pinning off.
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::release_17::CATALOG;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("address", &self.address)
            .text("namespace", &self.namespace)
            .texts("published", &self.published)
            .number("tools_max", self.tools_max)
            .number("most_used", self.most_used)
            .flag("pin_tools", self.pin_tools.unwrap_or(self.tenant.is_system()))
            .texts("unpinned", &self.unpinned)
            .flag("sessions_only", self.sessions_only)
            .bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        if !(self.published.is_empty() && self.address.is_empty()) {
            gateway_address("address", &self.address)?;
        }
        if !(self.published.is_empty() && self.namespace.is_empty()) {
            domain("namespace", &self.namespace)?;
        }
        for (field, ids) in [("published", &self.published), ("unpinned", &self.unpinned)] {
            list(field, ids.len())?;
            distinct(field, ids)?;
            ensure(
                ids.iter().all(|id| UpstreamId::new(id).is_ok()),
                field,
                "has an entry that is no id of a server",
            )?;
        }
        check_search(self.tools_max, self.most_used)
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        _old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        Ok(self.after_delete(change, report))
    }

    /// If pinning is enabled again, it starts from the tools present at that time.
    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        let unpinned =
            of_tenant(&change.state.upstreams, &self.tenant).filter(|one| !change.state.is_pinned(one));
        for id in unpinned.map(|one| one.id.clone()).collect::<Vec<_>>() {
            tool_pin::forget(change, &self.tenant, &id);
        }
        report
    }

    fn announce(change: &mut Change<'_>, tenant: &TenantId) {
        change.shared_policy_changed(tenant);
    }
}
