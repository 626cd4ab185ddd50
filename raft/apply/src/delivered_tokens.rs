//! Applies the tokens that a client received outside a call.

use only1mcp_domain::audit::{AuditEvent, EventResource};
use only1mcp_domain::ids::{AuditIndex, NodeId};
use only1mcp_domain::limits;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::tokens::{DELIVERED_ACTION, DeliveredTokens, ITEM_DETAIL_PREFIX};

use crate::activity::check_item;
use crate::activity_event::{
    agent_detail, agent_session_detail, amount, detail, event_by_caller, run_detail,
};
use crate::audit::cut;
use crate::change::Change;
use crate::validate::{Check, ensure, list_of};
use crate::{cost, ledger};

pub(super) fn check(delivered: &DeliveredTokens, level: u32, now: TimestampMs) -> Check {
    ensure(level >= limits::release_35::COST_BASIS, "batch", "needs a higher feature level")?;
    list_of("items", delivered.items.len(), DeliveredTokens::ITEMS_MAX)?;
    delivered.items.iter().try_for_each(|(item, _)| check_item(item))?;
    list_of("charges", delivered.settlement.charges.len(), limits::CALL_ACCOUNTS_MAX)?;
    cost::check(&delivered.settlement, now)
}

pub(super) fn apply(change: &mut Change<'_>, node: NodeId, delivered: &DeliveredTokens) -> AuditIndex {
    let DeliveredTokens { caller, kind, items, settlement } = delivered;
    let posted = ledger::charge(change, node, settlement);
    cost::count_usage(change, settlement);
    let charged = settlement.charges.iter().map(|charge| amount("charged", &charge.account, charge.amount));
    let project = caller.project.as_ref().map(|project| detail("project", project.as_str()));
    let items =
        items.iter().map(|(item, tokens)| (cut(&format!("{ITEM_DETAIL_PREFIX}{item}")), tokens.to_string()));
    let event = AuditEvent {
        action: DELIVERED_ACTION.to_owned(),
        resource: EventResource { kind: "tokens".to_owned(), id: kind.name().to_owned() },
        details: charged
            .chain(project)
            .chain(agent_detail(change, caller))
            .chain(agent_session_detail(change, caller))
            .chain(run_detail(change, caller.key.as_ref()))
            .chain(items)
            .collect(),
        ..event_by_caller(change, node, (caller, &settlement.tenant), settlement.observed_at)
    };
    let index = change.seal(&event);
    let mut marked = settlement.clone();
    if let Some(cost) = &mut marked.cost {
        cost.delivered = true;
    }
    crate::people::run::count_completion(change, &marked);
    cost::record_call(change, node, &marked, &posted, index);
    ledger::report_postings(change, node, settlement, &posted);
    index
}
