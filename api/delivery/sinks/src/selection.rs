//! The events that a sink or an alert selects. INVARIANT: P7

use std::borrow::Cow;
use std::collections::BTreeMap;

use only1mcp_domain::State;
use only1mcp_domain::audit::FieldFilter;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{AlertSource, TenantStatus};
use only1mcp_index::Selector;

/// The records of a closed tenant cannot be changed, so its sinks and alerts pause automatically.
pub(crate) fn is_closed(state: &State, tenant: &TenantId) -> bool {
    state.tenants.get(tenant).is_none_or(|record| record.value.status == TenantStatus::Closed)
}

pub(crate) struct Selection {
    tenants: Vec<String>,
    /// `None` if it cannot be read. Then nothing is selected.
    filter: Option<FieldFilter>,
    selector: Selector,
}

impl Selection {
    pub(crate) fn new(owner: &TenantId, tenants: &[String], filter: &BTreeMap<String, String>) -> Self {
        let tenants = if tenants.is_empty() { vec![owner.to_string()] } else { tenants.to_vec() };
        let selector = Selector::tenants(&tenants).fields(filter);
        // Field names were validated when the record was written.
        Self { tenants, filter: FieldFilter::parse(filter, &AlertSource::APPROVAL_FIELDS).ok(), selector }
    }

    pub(crate) fn has_tenant(&self, tenant: &str) -> bool {
        self.tenants.iter().any(|named| named == "*" || named == tenant)
    }

    /// Covers the events for which [`Selection::holds`] is true.
    pub(crate) fn selector(&self) -> Selector {
        self.selector.clone()
    }

    /// Covers all events of the selected tenants.
    pub(crate) fn tenant_selector(&self) -> Selector {
        Selector::tenants(&self.tenants)
    }

    pub(crate) fn holds<'v>(&self, field: impl Fn(&str) -> Cow<'v, str>) -> bool {
        self.has_tenant(&field("tenant")) && self.filter.as_ref().is_some_and(|filter| filter.holds(field))
    }
}
