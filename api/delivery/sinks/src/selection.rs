//! The events that a sink or an alert selects. INVARIANT: P7

use std::borrow::Cow;
use std::collections::BTreeMap;

use only1mcp_domain::State;
use only1mcp_domain::agent::AGENT_DETAIL;
use only1mcp_domain::audit::{AuditEvent, CALLER_FIELDS, FieldFilter, OUTCOME_FIELDS};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{Alert, AlertSource, TenantStatus};
use only1mcp_index::Selector;

use crate::batch::{Batch, Item};
use crate::runner::Shared;

/// The records of a closed tenant cannot be changed, so its sinks and alerts pause automatically.
pub(crate) fn is_closed(state: &State, tenant: &TenantId) -> bool {
    state.tenants.get(tenant).is_none_or(|record| record.value.status == TenantStatus::Closed)
}

fn asks_for_outcomes(filter: &BTreeMap<String, String>) -> bool {
    OUTCOME_FIELDS.iter().any(|field| filter.contains_key(*field))
}

pub(crate) struct Selection {
    tenants: Vec<String>,
    /// `None` if it cannot be read. Then nothing is selected.
    filter: Option<FieldFilter>,
    /// The conditions that the admission of an event's call can meet. They are not among `filter`.
    on_caller: Option<FieldFilter>,
    /// Whether the later events of calls get their admission's actor and item.
    names_caller: bool,
    selector: Selector,
}

impl Selection {
    pub(crate) fn new(owner: &TenantId, tenants: &[String], filter: &BTreeMap<String, String>) -> Self {
        let tenants = if tenants.is_empty() { vec![owner.to_string()] } else { tenants.to_vec() };
        let (on_caller, own): (BTreeMap<_, _>, BTreeMap<_, _>) = filter
            .clone()
            .into_iter()
            .partition(|(field, _)| asks_for_outcomes(filter) && CALLER_FIELDS.contains(&field.as_str()));
        let selector = Selector::tenants(&tenants).fields(&own).fields_or_admission(&on_caller);
        // Field names were validated when the record was written.
        let parse = |conditions| FieldFilter::parse(conditions, &AlertSource::APPROVAL_FIELDS).ok();
        Self {
            tenants,
            filter: parse(filter).and(parse(&own)),
            on_caller: parse(&on_caller).filter(|_| !on_caller.is_empty()),
            names_caller: false,
            selector,
        }
    }

    /// An alert on outcomes that groups by the caller, or names it, means that of the call.
    pub(crate) fn of_alert(alert: &Alert) -> Self {
        let is_used = |field: &&str| {
            let placeholder = format!("{{{field}}}");
            alert.group_by.iter().any(|name| name == field)
                || alert.title.contains(&placeholder)
                || alert.text.contains(&placeholder)
        };
        let names_caller = asks_for_outcomes(&alert.filter) && CALLER_FIELDS.iter().any(is_used);
        Self { names_caller, ..Self::new(&alert.tenant, &alert.tenants, &alert.filter) }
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
        self.holds_without_caller(&field) && self.on_caller.iter().all(|filter| filter.holds(&field))
    }

    fn holds_without_caller<'v>(&self, field: impl Fn(&str) -> Cow<'v, str>) -> bool {
        self.has_tenant(&field("tenant")) && self.filter.as_ref().is_some_and(|filter| filter.holds(field))
    }

    /// Works as [`Self::holds`], but leaves the caller of a call's later event to [`Self::narrow`].
    pub(crate) fn may_hold(&self, event: &AuditEvent) -> bool {
        let field = |name: &str| event.field(name);
        if event.follows_admission() { self.holds_without_caller(field) } else { self.holds(field) }
    }

    /// Removes the later events of calls whose callers it does not select, unless `keeps` wants them anyway.
    pub(crate) async fn narrow(
        &self,
        shared: &Shared,
        batch: &mut Batch,
        keeps: impl Fn(&AuditEvent) -> bool,
    ) -> Result<(), String> {
        if self.on_caller.is_none() && !self.names_caller {
            return Ok(());
        }
        let admissions = batch.admissions(&*shared.port).await?;
        batch.items.retain_mut(|Item { event, .. }| {
            let admission =
                event.call.filter(|_| event.follows_admission()).and_then(|call| admissions.get(&call));
            let is_selected = self.on_caller.iter().all(|filter| {
                let both = [&*event, admission.unwrap_or(event)].map(|event| shared.decrypted(event));
                filter.holds_for_either(|name| both.each_ref().map(|event| event.field(name)))
            });
            if let Some(admission) = admission.filter(|_| self.names_caller) {
                (event.actor, event.resource) = (admission.actor.clone(), admission.resource.clone());
                event
                    .details
                    .extend(admission.details.iter().filter(|(name, _)| name == AGENT_DETAIL).cloned());
            }
            is_selected || keeps(event)
        });
        Ok(())
    }
}
