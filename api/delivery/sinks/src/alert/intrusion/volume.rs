//! Finds principals whose calls return far more on one day (UTC) than on any of the days before.

use std::collections::BTreeMap;

use only1mcp_domain::State;
use only1mcp_domain::audit::{AuditEvent, EventActor, EventKind, EventOutcome};
use only1mcp_domain::ids::{CallId, PrincipalId, TenantId};
use only1mcp_domain::limits::BASELINE_DAYS;
use only1mcp_domain::model::{Alert, Baseline};
use only1mcp_domain::time::DAY_MS;

use super::baselines::Baselines;
use super::signal::{Signal, number, quantity, size, with_key};
use crate::batch::Item;

pub(super) const COMPLETION_ACTION: &str = "call.complete";
/// Admitted calls without a completion. Further ones replace one of them.
const OPEN_CALLS_MAX: usize = 100_000;
/// A principal that was idle for this long is learned anew.
const IDLE_MS_MAX: u64 = 365 * DAY_MS;

/// A completion has the size of the result, and only its admission has the caller and the item.
#[derive(Default)]
pub(super) struct OpenCalls(BTreeMap<CallId, (EventActor, String)>);

impl OpenCalls {
    /// Returns a signal when today's total reaches the limit, and again at each multiple of it.
    pub(super) fn observe(
        &mut self,
        alert: &Alert,
        baselines: &mut Baselines,
        item: &Item,
    ) -> Option<Signal> {
        let (event, at_ms) = (&item.event, item.event.log_time.0);
        let (actor, called, bytes) = self.completed(event)?;
        let subject = Baselines::subject(&actor.tenant, &actor.id);
        let baseline = baselines.change(alert, &subject, item.sealed.index.0, at_ms)?;
        // Judged at midnight, so that a total cannot pass its limit unnoticed while learning ends.
        let is_learned = baseline.first_at_ms.saturating_add(alert.learning_ms) <= at_ms - at_ms % DAY_MS;
        move_to_day(baseline, at_ms);
        let (today, earlier) = baseline.values.split_last_mut()?;
        let before = *today;
        *today = before.saturating_add(bytes);
        let busiest = earlier.iter().copied().max().unwrap_or(0);
        let limit = (busiest.saturating_mul(alert.threshold.into()) / 100).max(alert.bytes_min).max(1);
        if !is_learned || *today / limit == before / limit {
            return None;
        }
        let evidence = format!(
            "{} received {} of results in one day, most recently from {called}{}; the busiest of the {} before had {}.",
            actor.id,
            size(*today),
            with_key(&actor),
            quantity(earlier.len() as u64, "day"),
            size(busiest),
        );
        Some(Signal::new(&actor, &called, &evidence))
    }

    /// Returns caller, item and size if the event completes a call whose result was delivered.
    fn completed(&mut self, event: &AuditEvent) -> Option<(EventActor, String, u64)> {
        let call = event.call?;
        if event.kind == EventKind::AccessGranted {
            if self.0.len() >= OPEN_CALLS_MAX {
                self.0.pop_first();
            }
            self.0.insert(call, (event.actor.clone(), event.resource.id.clone()));
            return None;
        }
        let (actor, item) = self.0.remove(&call)?;
        let is_withheld = event.outcome == EventOutcome::Denied;
        let bytes = number(event, "result_bytes").filter(|bytes| *bytes > 0 && !is_withheld)?;
        Some((actor, item, bytes))
    }
}

/// Makes the day of `at_ms` the last of the baseline's days, and drops those that are too old.
fn move_to_day(baseline: &mut Baseline, at_ms: u64) {
    let days_max = BASELINE_DAYS + 1;
    let passed = (at_ms / DAY_MS).saturating_sub(baseline.last_at_ms / DAY_MS);
    let new_days = if baseline.values.is_empty() { 1 } else { passed.min(days_max) };
    for _ in 0..new_days {
        if baseline.values.len() as u64 >= days_max {
            baseline.values.remove(0);
        }
        baseline.values.push(0);
    }
    baseline.last_at_ms = at_ms;
}

/// Whether the principal still exists and calls, so that its baseline is needed. A new holder of the id starts anew.
pub(super) fn is_live(state: &State, tenant: &str, principal: &str, baseline: &Baseline) -> bool {
    let id = TenantId::new(tenant).ok().zip(PrincipalId::new(principal).ok());
    id.is_some_and(|id| {
        state.principals.contains_key(&id) && state.held_since(&id.0, &id.1).0 <= baseline.first_at_ms
    }) && state.log_time.0.saturating_sub(baseline.last_at_ms) < IDLE_MS_MAX
}
