//! Closes months: appends their statements to the audit chain, and records where they are.
//! INVARIANT: P1 (a tenant's closed months follow one another, and their statements add up to their cost)

use only1mcp_domain::audit::{AuditEvent, EventKind, EventResource, RetentionClass};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    CloseMonth, ClosedMonth, Permission, STATEMENT_ACTION, TEMPLATE_ACTION, statement_number,
};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::{Keyed, Record as _};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use super::statement_policy::lines;
use crate::activity_event::event_by_node;
use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::tenant::{already_exists, not_found};
use crate::records::{Kind, check_capacity};
use crate::validate::{Check, at_most, ensure, filled, invalid};

/// The bytes of a template in one event. As JSON they take twice as many at most.
const TEMPLATE_PART_BYTES: usize = 8_000;

/// Checks everything before the first event is appended, because events cannot be rolled back.
pub(crate) fn close(change: &mut Change<'_>, command: &CloseMonth) -> Result<Report, Rejection> {
    let CloseMonth { month, issued_before, template, statements } = command;
    let is_supported = change.state.feature_level() >= limits::release_24::ANALYTICS;
    ensure(is_supported, ClosedMonth::NAME, "needs feature level 21")?;
    let mut record = match change.state.plain.closed_months.get(&month.key()) {
        Some(stored) => continued(&stored.value, command)?,
        None => begun(change, command)?,
    };
    let size = u32::try_from(statements.len()).unwrap_or(u32::MAX);
    let issued = issued_before.saturating_add(size);
    let is_last = issued == month.statements;
    ensure(is_last || (size > 0 && issued < month.statements), "statements", "are none, or too many")?;
    at_most(record.part_starts.len() + 1, limits::STATEMENT_PARTS_MAX, "entries that close one month")?;
    let mut cost = amount("issued_usd", &record.issued_usd)?;
    for statement in statements {
        filled("statement", &statement.content, limits::EVENT_STATE_BYTES_MAX)?;
        cost = cost.checked_add(PicoUsd(statement.cost)).map_err(|_| invalid("cost", "is too large"))?;
    }
    let adds_up = !is_last || cost == amount("cost_usd", &month.cost_usd)?;
    ensure(adds_up, "statements", "do not add up to the month's cost")?;

    let mut rest = template.as_str();
    while let Some((part, later)) = rest.split_at_checked(rest.floor_char_boundary(TEMPLATE_PART_BYTES))
        && !part.is_empty()
    {
        append(
            change,
            month,
            TEMPLATE_ACTION,
            month.id.to_string(),
            Object::new().text("text", part).finish(),
        );
        record.template_events += 1;
        rest = later;
    }
    record.part_starts.push(change.next_audit_index().0);
    record.part_sizes.push(size);
    record.issued_usd = cost.to_string();
    for (position, statement) in (issued_before.saturating_add(1)..).zip(statements) {
        let number = statement_number(month.id.as_str(), position);
        append(change, month, STATEMENT_ACTION, number, statement.content.clone());
    }
    let report = Report::changed(None, Some(record.describe(change.state.feature_level())));
    change.put(record);
    if is_last {
        sweep_expired(change, month);
    }
    Ok(report)
}

fn amount(field: &str, text: &str) -> Result<PicoUsd, Rejection> {
    PicoUsd::parse(text).map_err(|error| invalid(field, error.to_string()))
}

/// Checks the first entry of a month, and returns its record without statements.
fn begun(change: &Change<'_>, command: &CloseMonth) -> Result<ClosedMonth, Rejection> {
    let state: &State = change.state;
    let CloseMonth { month, issued_before, template, .. } = command;
    // A tenant that is closed still gets its last statements.
    if !state.tenants.contains_key(&month.tenant) {
        return Err(not_found("tenant", month.tenant.as_str()));
    }
    ensure(*issued_before == 0, "issued_before", "is not 0, and the month is open")?;
    let has_ended = month.starts_at_ms < month.ends_at_ms && month.ends_at_ms <= state.log_time.0;
    ensure(has_ended, "month", "has not ended")?;
    let is_automatic = matches!(change.actor().via, only1mcp_domain::command::Via::Node(_));
    ensure(
        !is_automatic || month.ends_at_ms <= state.horizon().0,
        "month",
        "has ended only by an unconfirmed jump of the clocks: run `ctl cluster clock confirm`",
    )?;
    if let Some(last) = state.closed_months(&month.tenant).last() {
        // Months whose cost records expired before they were closed are left out.
        let is_gap_expired = last.ends_at_ms < month.starts_at_ms
            && last.ends_at_ms < state.costs_expired_before(&month.tenant).0;
        let is_next = last.ends_at_ms == month.starts_at_ms || is_gap_expired;
        let follows = last.id < month.id && is_next && !state.is_closing(last);
        ensure(follows, "month", "does not follow the last closed one")?;
    }
    let ClosedMonth { currency, usd_per_unit, markup_percent, cost_usd, total, .. } = month;
    for term in [currency, usd_per_unit, markup_percent, cost_usd, total] {
        filled("month", term, limits::NAME_BYTES_MAX)?;
    }
    at_most(month.statements as usize, limits::STATEMENTS_PER_MONTH_MAX, "statements in one month")?;
    lines("template", template, limits::STATEMENT_TEMPLATE_BYTES_MAX)?;
    check_capacity::<ClosedMonth>(state, &month.tenant)?;
    let (part_starts, part_sizes, template_events) = Default::default();
    Ok(ClosedMonth { issued_usd: "0".to_owned(), part_starts, part_sizes, template_events, ..month.clone() })
}

/// Checks that a further entry continues where the month stands. So of two nodes that close it at once, one is refused.
fn continued(stored: &ClosedMonth, command: &CloseMonth) -> Result<ClosedMonth, Rejection> {
    if stored.is_complete() || stored.issued() != command.issued_before {
        return Err(already_exists(ClosedMonth::TITLE, stored.id.as_str()));
    }
    let is_same = stored.has_terms_of(&command.month) && command.template.is_empty();
    ensure(is_same, "month", "has other terms than its first statements")?;
    Ok(stored.clone())
}

/// The event names no person, because its bytes are handed to whoever gets the statement. The command's own event says
/// who closed the month.
fn append(change: &mut Change<'_>, month: &ClosedMonth, action: &str, id: String, content: String) {
    let event = AuditEvent {
        kind: EventKind::ComplianceCheck,
        tenant: month.tenant.clone(),
        action: action.to_owned(),
        resource: EventResource { kind: "statement".to_owned(), id },
        after_state: Some(content),
        ..event_by_node(change, change.node(), change.now())
    };
    change.seal(&event);
}

/// Removes the earlier months whose statements are past their retention.
fn sweep_expired(change: &mut Change<'_>, newest: &ClosedMonth) {
    let (days, now) = (change.state.retention.days, change.state.horizon());
    let is_expired = |month: &&ClosedMonth| {
        month.id != newest.id
            && days.is_past(RetentionClass::Compliance, TimestampMs(month.closed_at_ms), now)
    };
    let keys: Vec<_> =
        change.state.closed_months(&newest.tenant).filter(is_expired).map(Keyed::key).collect();
    keys.iter().for_each(|key| change.remove::<ClosedMonth>(key));
}

impl Kind for ClosedMonth {
    const TITLE: &'static str = "closed month";
    const PERMISSION: Permission = Permission::CostBudgetSet;
    const SINCE_LEVEL: u32 = limits::release_24::ANALYTICS;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("month", &self.id)
            .number("starts_at_ms", self.starts_at_ms)
            .number("ends_at_ms", self.ends_at_ms)
            .text("cost_usd", &self.cost_usd)
            .text("currency", &self.currency)
            .text("usd_per_unit", &self.usd_per_unit)
            .text("markup_percent", &self.markup_percent)
            .text("total", &self.total)
            .number("statements", self.statements)
            .number("issued", self.issued())
            .bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is made by `ctl statement close`, and never changes"))
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(Self::NAME, "cannot be reopened; it ends with the retention of compliance events"))
    }
}
