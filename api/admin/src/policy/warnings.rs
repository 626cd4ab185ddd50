//! Runs the review of a configuration write, within the write's deadline and the caller's permissions.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_analysis::warnings::{
    Author, ChangeWarnings, EarlierSpend, NOT_CHECKED, Review, starts_counting,
};
use only1mcp_apply::{Apply as _, dry_run};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::state::State;
use tokio::task::spawn_blocking;
use tokio::time::{Duration, Instant, timeout_at};

use crate::budgets::earlier::add_up;
use crate::call::AdminCall;
use crate::core::Core;
use crate::ports::{Ports, View};
use crate::records::needed_to_read;

/// How long calls are tried for one write.
const TRIAL_TIME_MAX: Duration = Duration::from_secs(3);

/// Returns the warnings about a typed write that was built from `before`. `sealed` is `None` if its entry could not be
/// encrypted.
pub(crate) async fn of_entry(
    core: &Core,
    call: &AdminCall,
    before: View,
    sealed: Option<Entry>,
) -> Vec<String> {
    let state = before.state.clone();
    let dry_run = spawn_blocking(move || sealed.and_then(|entry| applied_to(&state, &entry))).await;
    match (core.shared.upgrade(), dry_run) {
        (Some(core), Ok(Some(after))) => of_change(core, call.clone(), before, Arc::new(after)).await.texts,
        _ => vec![NOT_CHECKED.to_owned()],
    }
}

fn applied_to(state: &State, entry: &Entry) -> Option<State> {
    if matches!(entry.command, Command::Record(_) | Command::Change(_)) {
        let (after, outcome) = dry_run(state, entry, false);
        return outcome.is_ok().then_some(after);
    }
    let mut after = state.clone();
    after.apply(state.last_applied.saturating_add(1), entry).outcome.is_ok().then_some(after)
}

/// Returns well before the call's deadline, so that a write is never reported as unknown because of its warnings.
pub(crate) fn of_change(
    core: Arc<Core>,
    call: AdminCall,
    before: View,
    after: Arc<State>,
) -> BoxFuture<'static, ChangeWarnings> {
    Box::pin(async move {
        let start = Instant::now();
        let quarter = call.deadline.saturating_duration_since(start) / 4;
        let earlier =
            earlier_spend(&core.ports, &before.state, &after, start + quarter.min(TRIAL_TIME_MAX)).await;
        let work = spawn_blocking(move || {
            let deadline = Instant::now() + quarter.min(TRIAL_TIME_MAX);
            let author = author(core.clone(), call, before.clone());
            Review::new(core, author, before, after, earlier, deadline).run(start + quarter * 3)
        });
        match timeout_at(start + quarter * 3, work).await {
            Ok(Ok(found)) => found,
            Ok(Err(_)) | Err(_) => {
                ChangeWarnings { texts: vec![NOT_CHECKED.to_owned()], outages: Vec::new() }
            }
        }
    })
}

fn author(core: Arc<Core>, call: AdminCall, view: View) -> Author {
    Author {
        tenant: call.identity.tenant.clone(),
        may_read: Box::new(move |tenant, kind| core.may(&call, &view, tenant, &needed_to_read(kind))),
    }
}

/// Leaves out the budgets whose usage cannot be added up by the deadline.
async fn earlier_spend(ports: &Ports, before: &State, after: &State, deadline: Instant) -> EarlierSpend {
    let tenants: BTreeSet<TenantId> = after
        .counting_budgets()
        .filter(|budget| starts_counting(before, budget))
        .map(|budget| budget.tenant.clone())
        .collect();
    let mut all = EarlierSpend::new();
    for tenant in tenants {
        if let Ok(Ok(sums)) = timeout_at(deadline, Box::pin(add_up(ports, before, after, &tenant))).await {
            for (id, (_, balances)) in sums {
                all.insert((tenant.clone(), id), balances.by_subject);
            }
        }
    }
    all
}
