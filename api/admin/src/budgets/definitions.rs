//! Budget definitions: put, get, list, delete.

use only1mcp_domain::command::RecordCommand;
use only1mcp_domain::model::{Budget, Measure, PeriodKind};
use only1mcp_domain::state::Versioned;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use super::amount;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::records::{delete_handler, get_handler, list_handler};
use crate::wire;

/// The time zone of a budget whose request names none.
const ZONE_DEFAULT: &str = "UTC";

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
    };
    let mut budget: Budget = wire::record("budget", Some(wire))?;
    if has_calendar(budget.period) && budget.zone.is_empty() {
        ZONE_DEFAULT.clone_into(&mut budget.zone);
    }
    Ok(budget)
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
