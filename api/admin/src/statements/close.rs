//! Computes a month's statements and proposes them. Any node can continue a closing that another one began.

use only1mcp_chargeback::{
    ChargebackError, Closing, Month, Progress, Purpose, Statement, Tally, Terms, next_open_month,
};
use only1mcp_domain::command::{Actor, Command, Entry};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::ClosedMonth;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_repair::Counted;
use only1mcp_totals::CostHistory;
use tokio::time::{Duration, Instant};

use super::stored;
use crate::core::Core;
use crate::costs::repair::first_prices;
use crate::costs::source::PortSource;
use crate::error::{self, AdminError};
use crate::ports::{Consistency, View};

/// The time for one step that waits for other nodes. The whole work has no deadline, because it grows with the month.
const STEP_TIME: Duration = Duration::from_secs(30);

pub(crate) fn step_deadline() -> Instant {
    Instant::now() + STEP_TIME
}

pub(crate) async fn newest(core: &Core) -> Result<View, AdminError> {
    Ok(core.ports.cluster.consistent(Consistency::Linearizable, step_deadline()).await?)
}

/// Checks that the tenant can have statements.
pub(super) fn check_available(state: &State, tenant: &TenantId) -> Result<(), AdminError> {
    if state.tenants.contains_key(tenant) { Ok(()) } else { Err(AdminError::not_found("tenant", tenant)) }
}

pub(super) fn find<'a>(state: &'a State, tenant: &'a TenantId, month: Month) -> Option<&'a ClosedMonth> {
    let id = month.to_string();
    state.closed_months(tenant).find(|closed| closed.id.as_str() == id)
}

/// Returns the month if no more of its statements will be issued.
pub(super) fn closed(state: &State, tenant: &TenantId, month: Month) -> Result<ClosedMonth, ChargebackError> {
    find(state, tenant, month)
        .filter(|closed| !state.is_closing(closed))
        .cloned()
        .ok_or(ChargebackError::Open { month })
}

pub(super) fn policy_template(state: &State, tenant: &TenantId) -> String {
    state.statement_policy(tenant).map(|policy| policy.template.clone()).unwrap_or_default()
}

pub(super) async fn compute(
    core: &Core,
    state: &State,
    tenant: &TenantId,
    terms: Terms,
    purpose: Purpose,
    progress: Progress<'_>,
) -> Result<Closing, AdminError> {
    let earlier = state.closed_months(tenant).filter(|month| month.id.as_str() < terms.month.as_str());
    let earlier: Vec<ClosedMonth> = earlier.cloned().collect();
    let source = PortSource { ports: &core.ports, deadline: None };
    let history = CostHistory::new(&source, state, tenant);
    let audit = stored::Trail(core);
    let is_preview = matches!(purpose, Purpose::Preview);
    let history = if is_preview { history.with_cache(&core.cost_reports) } else { history };
    let mut tally = match purpose {
        Purpose::Close => Box::pin(Tally::read(&history, &audit, &terms, &earlier, progress)).await?,
        Purpose::Preview => {
            Box::pin(Tally::preview(&history, &audit, &terms, &earlier, progress, &core.statement_previews))
                .await?
        }
    };
    Box::pin(Tally::add_groups(&mut tally, &history, (state, tenant), &terms)).await?;
    let closing = tokio::task::spawn_blocking(move || Closing::new(&tally, &terms, &earlier));
    Ok(closing.await.map_err(|_| AdminError::Stopped)??)
}

/// Closes the month unless it is closed. Without an actor the node acts for itself.
pub(super) async fn close(
    core: &Core,
    actor: Option<&Actor>,
    tenant: &TenantId,
    month: Month,
    progress: Progress<'_>,
) -> Result<ClosedMonth, AdminError> {
    let mut has_first_prices = false;
    // Each round counts first prices, issues statements, or finds that another node has.
    loop {
        let state = newest(core).await?.state;
        check_available(&state, tenant)?;
        if let Ok(closed) = closed(&state, tenant, month) {
            return Ok(closed);
        }
        let (terms, issued) = match find(&state, tenant, month) {
            // The policy may have changed since the first statement.
            Some(begun) => {
                (Statement::parse(&stored::one(core, begun, 1).await?.text)?.terms, begun.issued())
            }
            None => (Terms::new(&state, tenant, month, Purpose::Close)?, 0),
        };
        if !has_first_prices {
            // A price that was just set would otherwise miss the month for good.
            has_first_prices =
                match Box::pin(first_prices::count(core, &state, tenant, Counted::default())).await {
                    Err(AdminError::PreviewOutdated) => false,
                    counted => counted.map(|_| true)?,
                };
            continue;
        }
        let closing = compute(core, &state, tenant, terms, Purpose::Close, progress).await?;
        match issue(core, actor, &closing, issued, &policy_template(&state, tenant)).await {
            Ok(()) | Err(AdminError::Rejected(Rejection::AlreadyExists { .. })) => {}
            Err(AdminError::OutcomeUnknown { .. }) => {
                let detail = format!("closing {month} was interrupted, and repeating it is safe");
                return Err(AdminError::AuditFetching { code: "OUTCOME_UNKNOWN", detail });
            }
            Err(error) => return Err(error),
        }
    }
}

/// Closes the months that keep the tenant's cost records from expiring.
pub(crate) async fn close_overdue(core: &Core, tenant: &TenantId) -> Result<(), AdminError> {
    loop {
        let state = core.ports.cluster.view().state;
        let is_overdue = state.has_unbilled_before(tenant, state.retention.costs_expired_before)
            && !state.tenants_with_legal_holds().contains(tenant);
        let Some(month) = next_open_month(&state, tenant).filter(|_| is_overdue) else { return Ok(()) };
        Box::pin(close(core, None, tenant, month, &|_| ())).await?;
    }
}

async fn issue(
    core: &Core,
    actor: Option<&Actor>,
    closing: &Closing,
    mut issued: u32,
    template: &str,
) -> Result<(), AdminError> {
    let cluster = &core.ports.cluster;
    loop {
        let command = closing.command(issued, template);
        issued = issued.saturating_add(u32::try_from(command.statements.len()).unwrap_or(u32::MAX));
        let now = TimestampMs(core.ports.host.now_ms());
        let mut entry = Entry::of_node(cluster.node(), now, Command::CloseMonth(Box::new(command)));
        if let Some(actor) = actor {
            entry.actor = actor.clone();
        }
        let committed = cluster.propose(entry, step_deadline()).await;
        committed.map_err(|failure| error::proposal(failure, core.random_id()))?.outcome?;
        if issued >= closing.month.statements {
            return Ok(());
        }
    }
}
