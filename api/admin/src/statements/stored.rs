//! Reads the statements and the template of a closed month from the audit trail, and proves statements.

use only1mcp_chargeback::{AuditSource, ChargebackError, Month, Statement, Terms};
use only1mcp_domain::audit::{AuditEvent, ChainedEvent, Expired};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::model::{ClosedMonth, statement_number};
use only1mcp_statements::StatementProof;

use super::close::step_deadline;
use crate::audit::prove::bundle;
use crate::audit::scan;
use crate::audit_event::decode_event;
use crate::core::Core;
use crate::error::AdminError;

pub(super) struct StoredStatement {
    pub(super) event: ChainedEvent,
    /// The chain's hash before the event.
    previous: Digest,
    pub(super) text: String,
}

/// Returns the state after the change of one of the month's events.
fn content(month: &ClosedMonth, event: &ChainedEvent) -> Result<String, AdminError> {
    if Expired::parse(&event.bytes).is_some() {
        return Err(ChargebackError::StatementsExpired { month: Month::parse(month.id.as_str())? }.into());
    }
    decode_event(event).and_then(|event| event.after_state).ok_or(AdminError::AuditUnreadable)
}

/// Returns at least one and at most `limit` statements, from `position` on.
pub(super) async fn page(
    core: &Core,
    month: &ClosedMonth,
    position: u32,
    limit: u32,
) -> Result<Vec<StoredStatement>, AdminError> {
    let number = || statement_number(month.id.as_str(), position);
    let (first, following) = month
        .locate(position)
        .ok_or_else(|| AdminError::not_found_in("statement", (&month.tenant, number())))?;
    let before = first.0.saturating_sub(1);
    let events = scan(core, before, before + u64::from(following.min(limit)), false).await?;
    let stored = |(previous, event): (&ChainedEvent, &ChainedEvent)| {
        Ok(StoredStatement { text: content(month, event)?, event: event.clone(), previous: previous.hash })
    };
    match events.as_slice() {
        [_] => Err(AdminError::AuditUnreadable),
        [head, rest @ ..] if head.index.0 == before => events.iter().zip(rest).map(stored).collect(),
        _ => Err(AdminError::AuditUnreadable),
    }
}

pub(super) async fn one(
    core: &Core,
    month: &ClosedMonth,
    position: u32,
) -> Result<StoredStatement, AdminError> {
    page(core, month, position, 1).await?.pop().ok_or(AdminError::AuditUnreadable)
}

/// Finds the position of a cost center's statement. They are ordered by name, with the unallocated costs last.
pub(super) async fn position_of(
    core: &Core,
    month: &ClosedMonth,
    cost_center: &str,
) -> Result<u32, AdminError> {
    let mut left = 1..month.issued().saturating_add(1);
    while !left.is_empty() {
        let middle = left.start.midpoint(left.end - 1);
        let found = Statement::parse(&one(core, month, middle).await?.text)?.cost_center;
        match (found.is_empty(), found.as_str()).cmp(&(cost_center.is_empty(), cost_center)) {
            std::cmp::Ordering::Equal => return Ok(middle),
            std::cmp::Ordering::Less => left.start = middle + 1,
            std::cmp::Ordering::Greater => left.end = middle,
        }
    }
    Err(AdminError::not_found_in("statement for cost center", (&month.tenant, cost_center)))
}

/// Returns the template with which the month was closed; empty for the built-in one.
pub(super) async fn template(core: &Core, month: &ClosedMonth) -> Result<String, AdminError> {
    let end = month.part_starts.first().copied().unwrap_or_default();
    let mut template = String::new();
    for index in end.saturating_sub(month.template_events.into())..end {
        let event = scan(core, index, index, false).await?.pop().ok_or(AdminError::AuditUnreadable)?;
        let part: serde_json::Value = serde_json::from_str(&content(month, &event)?).unwrap_or_default();
        template
            .push_str(part.get("text").and_then(|text| text.as_str()).ok_or(AdminError::AuditUnreadable)?);
    }
    Ok(template)
}

impl StoredStatement {
    /// Returns the text of the statement's proof, by the newest checkpoint.
    pub(super) async fn prove(&self, core: &Core, template: &str) -> Result<String, AdminError> {
        let event = bundle(core, self.previous, &self.event, step_deadline()).await?;
        Ok(StatementProof { event, template: template.to_owned() }.to_text())
    }
}

/// This node's audit trail, as a closing reads it.
pub(super) struct Trail<'a>(pub(super) &'a Core);

impl Trail<'_> {
    /// Returns `None` if the event's payload has expired.
    async fn event(&self, index: AuditIndex) -> Result<Option<AuditEvent>, AdminError> {
        let event = scan(self.0, index.0, index.0, false).await?.pop().ok_or(AdminError::AuditUnreadable)?;
        if Expired::parse(&event.bytes).is_some() {
            return Ok(None);
        }
        decode_event(&event).map(Some).ok_or(AdminError::AuditUnreadable)
    }
}

impl AuditSource for Trail<'_> {
    type Error = AdminError;

    async fn action(&self, index: AuditIndex) -> Result<Option<String>, AdminError> {
        Ok(self.event(index).await?.map(|event| event.action))
    }

    async fn terms(&self, month: &ClosedMonth) -> Result<Option<Terms>, AdminError> {
        let Some((index, _)) = month.locate(1) else { return Ok(None) };
        let Some(event) = self.event(index).await? else { return Ok(None) };
        let text = Statement::text_in(&event).ok_or(AdminError::AuditUnreadable)?;
        Ok(Some(Statement::parse(text)?.terms))
    }
}
