//! Budget definitions: put, get, list, delete.

use std::collections::BTreeMap;

use only1mcp_domain::command::RecordCommand;
use only1mcp_domain::ledger::EarlierUsage;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Budget, Dimension, Measure, PeriodKind};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_domain::time::Zones;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use super::amount;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::records::{delete_handler, get_handler, list_handler};
use crate::wire;

/// Builds the budget that a request describes.
pub(crate) fn from_wire(call: &AdminCall, message: Option<pb::Budget>) -> Result<Budget, AdminError> {
    let message = message.ok_or_else(|| AdminError::invalid("budget", "is missing"))?;
    let measure = match message.measure() {
        m::Measure::Cost => Measure::Cost,
        m::Measure::Tokens => Measure::Tokens,
        m::Measure::Calls => Measure::Calls,
        m::Measure::Unspecified => return Err(AdminError::invalid("budget.measure", "is missing")),
    };
    let amount = amount::parse(measure, &message.amount);
    let amount = amount.map_err(|problem| AdminError::invalid("budget.amount", problem))?;
    let wire = m::Budget {
        tenant: if message.tenant.is_empty() { call.identity.tenant.to_string() } else { message.tenant },
        id: message.id,
        scope: Some(message.scope.unwrap_or_default()),
        per: message.per,
        measure: message.measure,
        period: message.period,
        zone: message.zone,
        amount: amount.to_be_bytes().to_vec().into(),
        hard: !message.soft,
        description: message.description,
        created_at_ms: 0,
        created_by: String::new(),
        earlier: message.count_earlier.then(m::EarlierUsage::default),
        is_tier: false,
    };
    wire::record("budget", Some(wire))
}

/// Sets the zone, the earlier usage and the tier. An edit keeps those of `stored` that it does not name.
pub(crate) fn complete(
    budget: &mut Budget,
    stored: Option<&Budget>,
    view: &View,
    zones: &dyn Zones,
) -> Result<(), AdminError> {
    let state = &view.state;
    if budget.zone.is_empty() && has_calendar(budget.period) {
        let of_tenant = || state.tenants.get(&budget.tenant)?.value.reporting_zone.clone();
        budget.zone =
            stored.map(|old| old.zone.clone()).or_else(of_tenant).unwrap_or_else(|| "UTC".to_owned());
    }
    // Checked here, because `apply` has no time zone tables.
    let is_known = budget.zone.is_empty() || zones.local(&budget.zone, view.now).is_some();
    let period =
        zones.period(&budget.zone, budget.period, view.now).filter(|_| is_known).ok_or_else(|| {
            AdminError::invalid("budget.zone", format!("{:?} is not a known time zone", budget.zone))
        })?;
    let is_new = stored.is_none() && state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS;
    // Free calls leave no cost record. The accounts of a deleted budget with another period simply continue.
    let counts = is_new
        && budget.measure != Measure::Calls
        && budget.period != PeriodKind::Total
        && state.can_open_period(budget, period);
    let requested = (counts || budget.earlier.is_some()).then(|| EarlierUsage::requested(period));
    budget.earlier = stored.and_then(|old| old.earlier).or(requested);
    budget.is_tier = budget.per == Some(Dimension::Principal) && stored.map_or(is_new, |old| old.is_tier);
    Ok(())
}

/// Gives a new budget the zone that the same request gives its tenant.
pub(crate) fn follow_tenant_zone(
    record: &mut pb::Record,
    zones: &BTreeMap<&str, &str>,
    call: &AdminCall,
    state: &State,
) {
    let Some(pb::record::Kind::Budget(budget)) = &mut record.kind else { return };
    let Ok(new) = from_wire(call, Some(budget.clone())) else { return };
    if let Some(zone) = zones.get(new.tenant.as_str())
        && new.zone.is_empty()
        && has_calendar(new.period)
        && !state.budgets.contains_key(&(new.tenant.clone(), new.id))
    {
        (*zone).clone_into(&mut budget.zone);
    }
}

/// Returns the reporting zones that a request sets, by tenant.
pub(crate) fn tenant_zones<'r>(records: &'r [pb::WantedRecord], state: &State) -> BTreeMap<&'r str, &'r str> {
    let zone = |wanted: &'r pb::WantedRecord| {
        let Some(pb::record::Kind::Tenant(tenant)) = &wanted.record.as_ref()?.kind else { return None };
        let stays = wanted.only_if_missing && state.tenants.contains_key(tenant.id.as_str());
        let zone = tenant.reporting_zone.as_deref().filter(|_| !stays)?;
        Some((tenant.id.as_str(), if zone.is_empty() { "UTC" } else { zone }))
    };
    records.iter().filter_map(zone).collect()
}

fn has_calendar(period: PeriodKind) -> bool {
    !matches!(period, PeriodKind::Minute | PeriodKind::Hour | PeriodKind::Total)
}

pub(crate) async fn put(
    core: &Core,
    call: &AdminCall,
    message: pb::PutBudgetRequest,
) -> Result<pb::PutBudgetResponse, AdminError> {
    let command = |budget, if_revision| RecordCommand::PutBudget { budget: Box::new(budget), if_revision };
    let write = core.put_record(call, &message, message.budget.clone(), from_wire, command);
    Ok(pb::PutBudgetResponse { result: write.await? })
}

pub(crate) fn to_wire(record: &Versioned<Budget>) -> pb::BudgetRecord {
    let wire = m::Budget::from(&record.value);
    let budget = pb::Budget {
        tenant: wire.tenant,
        id: wire.id,
        scope: wire.scope,
        per: wire.per,
        measure: wire.measure,
        period: wire.period,
        zone: wire.zone,
        amount: amount::text(record.value.measure, record.value.amount),
        soft: !wire.hard,
        count_earlier: wire.earlier.is_some(),
        status: if record.value.is_counting() { "counting" } else { "" }.to_owned(),
        description: wire.description,
        created_at_ms: wire.created_at_ms,
        created_by: wire.created_by,
    };
    pb::BudgetRecord { budget: Some(budget), revision: record.revision }
}

get_handler! { get(GetBudgetRequest) -> GetBudgetResponse, budget in budgets, |_, record| to_wire(record) }

list_handler! { list(ListBudgetsRequest) -> ListBudgetsResponse, budgets, |_, record| to_wire(record) }

delete_handler! { delete(DeleteBudgetRequest) -> DeleteBudgetResponse, DeleteBudget { budget } }
