//! Acquires the holds that a call needs while it runs. `needs.rs` computes them, `local_allowances` grants them, and
//! this file waits for them. INVARIANT: P1

use std::sync::Arc;
use std::time::Duration;

use only1mcp_cluster::ReportedUsage;
use only1mcp_domain::State;
use only1mcp_domain::activity::{Admission, Hold, Record};
use only1mcp_domain::cost::Cost;
use only1mcp_domain::decide::Evidence;
use only1mcp_domain::ids::{CallId, TenantId};
use only1mcp_domain::ledger::Charge;
use only1mcp_domain::model::Measure;
use only1mcp_domain::tokens::TokenEstimate;
use tokio::time::Instant;

use crate::call::{CallToAdmit, NotAdmitted};
use crate::enforcer::Enforcer;
use crate::local_allowances::{LocalAllowances, Need, QueueGuard, Shortage};
use crate::needs::{Plan, Terms};
use crate::priced::{Priced, Touched};

/// The longest that a call waits for allowances that are lent to other nodes.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(5);

/// What an admitted call holds on its accounts. Everything is released if this is dropped before the call is charged.
pub(crate) struct Held {
    local_allowances: Arc<LocalAllowances>,
    call: CallId,
    pub(crate) holds: Vec<Hold>,
    /// Permits in use until the call ends. They cost nothing and appear in no record.
    permits: Vec<Hold>,
    pub(crate) plan: Plan,
    charged: bool,
}

impl Held {
    /// Returns the charges for what the call used, and its cost record.
    pub(crate) fn charge(
        &mut self,
        admission: &Admission,
        used: &ReportedUsage,
    ) -> (Vec<Charge>, Option<Box<Cost>>) {
        self.charged = true;
        let Plan { priced, touched, counting, .. } = &mut self.plan;
        let estimated = counting.as_mut().and_then(|counting| counting.settle(used, priced.quote.as_deref()));
        let (mut charges, cost) = settle(priced, touched, admission, estimated.as_ref().unwrap_or(used));
        if let Some(counting) = counting {
            charges.extend(counting.take_charges());
        }
        (charges, cost)
    }

    /// Returns what [`Held::charge`] would for a request to a model, which goes on running.
    pub(crate) fn charge_so_far(
        &self,
        admission: &Admission,
        used: &ReportedUsage,
    ) -> (Vec<Charge>, Option<Box<Cost>>) {
        settle(&mut self.plan.priced.clone(), &self.plan.touched, admission, used)
    }

    pub(crate) fn tokens(&self) -> Option<TokenEstimate> {
        self.plan.counting.as_ref().map(|counting| counting.tokens)
    }

    /// Returns the amounts on soft limits, which are counted but not held. A restart charges them if the call's end is
    /// unknown.
    pub(crate) fn counts(&self) -> Vec<Hold> {
        let soft = self.plan.touched.iter().filter(|touched| !touched.hard && touched.hold.amount > 0);
        soft.map(|touched| touched.hold.clone()).filter(|hold| !hold.account.limit.counts_permits()).collect()
    }

    /// Returns the permits of a call that ended. The result is the records to send for that.
    pub(crate) fn end(&mut self, newest: impl FnOnce() -> Arc<State>) -> Vec<Record> {
        let permits = std::mem::take(&mut self.permits);
        if permits.is_empty() { Vec::new() } else { self.local_allowances.return_permits(newest, &permits) }
    }

    /// Keeps the holds even if this is dropped. The admission is being written, so only a completion may end them.
    pub(crate) fn keep_until_completion(&mut self) {
        self.charged = true;
    }
}

fn settle(
    priced: &mut Priced,
    touched: &[Touched],
    admission: &Admission,
    used: &ReportedUsage,
) -> (Vec<Charge>, Option<Box<Cost>>) {
    let adjusted = priced.settle_request(&admission.tenant, used);
    let used = adjusted.as_ref().unwrap_or(used);
    let mut charges = priced.taken(&used.amounts).charges(touched);
    if priced.request.is_some() && !used.amounts.iter().any(|(meter, _)| meter.is_input()) {
        // A rate limit may have held less than the bounds, and unknown usage is not an overrun.
        let on_tokens = |one: &&Touched| one.measure == Measure::Tokens;
        for charge in &mut charges {
            if touched.iter().filter(on_tokens).any(|one| one.hold.account == charge.account) {
                charge.amount -= std::mem::take(&mut charge.beyond);
            }
        }
    }
    (charges, priced.cost(admission, used))
}

impl Drop for Held {
    fn drop(&mut self) {
        if !self.charged {
            self.local_allowances.release(self.call, &self.permits);
        }
    }
}

impl Enforcer {
    /// Holds the call's maximum cost on every account it touches, or on none.
    pub(crate) async fn hold(
        &self,
        call: &CallToAdmit<'_>,
        evidence: &Evidence,
        deadline: Instant,
    ) -> Result<Held, NotAdmitted> {
        let plan = |terms: &Terms<'_>| {
            let plan = terms.plan(call, evidence)?;
            Ok((plan.needs(), plan))
        };
        let (mut holds, mut plan) = self.wait_in_queue(call.id, deadline, call.model.is_some(), plan).await?;
        if holds.len() < plan.held().count() {
            plan.drop_lifted_limits(&self.parts.cluster.state(), &holds);
        }
        let permits = holds.extract_if(.., |hold| hold.account.limit.counts_permits()).collect();
        Ok(Held {
            local_allowances: self.local_allowances.clone(),
            call: call.id,
            holds,
            permits,
            plan,
            charged: false,
        })
    }

    /// Holds the permit for one more MCP session of the tenant. Holds nothing if sessions are not limited.
    pub(crate) async fn hold_session(&self, tenant: &TenantId) -> Result<Vec<Hold>, NotAdmitted> {
        let call = CallId(self.random());
        let permit = |terms: &Terms<'_>| Ok((terms.session_permit(tenant)?, ()));
        let (permits, ()) = self.wait_in_queue(call, Instant::now() + WAIT_MAX, false, permit).await?;
        // The session was queued like a call, but unlike a call it must not keep periods open while it lives.
        self.local_allowances.release(call, &[]);
        Ok(permits)
    }

    /// Enters `call`, determines its needs at the time it is given, and waits until it holds them: at most until
    /// `deadline`, and no longer than `WAIT_MAX`. If one of its periods ends meanwhile, it starts over in the next.
    /// A request to a model does not wait here: it fails and stays queued, see `model_calls/queue.rs`.
    async fn wait_in_queue<T>(
        &self,
        call: CallId,
        deadline: Instant,
        is_request: bool,
        needs: impl Fn(&Terms<'_>) -> Result<(Vec<Need>, T), NotAdmitted>,
    ) -> Result<(Vec<Hold>, T), NotAdmitted> {
        let newest = || self.parts.cluster.state();
        let mut started = Instant::now();
        let until = deadline.min(started + WAIT_MAX);
        loop {
            let (now, planned_at, entered, needs, plan) = {
                let (state, view) = (newest(), self.view());
                // The view may lag behind the state, and must not choose a period that is over there.
                let now = self.local_allowances.enter(call, view.now().max(state.log_time));
                let entered = EntryGuard { local_allowances: Some(self.local_allowances.clone()), call };
                let (personal, zones) = (&*self.parts.personal, &*self.parts.zones);
                let (needs, plan) = needs(&Terms { state: &state, view: &view, personal, zones, now })?;
                (now, state.last_applied, entered, needs, plan)
            };
            if needs.is_empty() {
                entered.disarm();
                return Ok((Vec::new(), plan));
            }
            if is_request {
                let (held, records) = self.local_allowances.hold_request(newest, (call, now), needs);
                records.into_iter().for_each(|record| self.intake.submit_required(record, true));
                let is_outdated =
                    matches!(held, Err(Shortage::Exceeded { .. } | Shortage::PeriodOver { .. }));
                if is_outdated && newest().last_applied > planned_at {
                    continue;
                }
                let holds = held?;
                entered.disarm();
                return Ok((holds, plan));
            }
            let wait = until.saturating_duration_since(started);
            let until_log = now.plus_ms(u64::try_from(wait.as_millis()).unwrap_or(u64::MAX));
            let (answer, records) = self.local_allowances.hold(newest, call, needs, (until, until_log));
            records.into_iter().for_each(|record| self.intake.submit_required(record, true));
            entered.disarm();
            match QueueGuard::new(self.local_allowances.clone(), call, answer).wait(until, newest).await {
                Err(Shortage::PeriodOver { .. }) if Instant::now() < until => started = Instant::now(),
                result => return Ok((result?, plan)),
            }
        }
    }
}

/// Withdraws the call from the local allowances if it fails before it is queued.
struct EntryGuard {
    local_allowances: Option<Arc<LocalAllowances>>,
    call: CallId,
}

impl EntryGuard {
    fn disarm(mut self) {
        self.local_allowances = None;
    }
}

impl Drop for EntryGuard {
    fn drop(&mut self) {
        if let Some(local_allowances) = &self.local_allowances {
            local_allowances.withdraw(self.call);
        }
    }
}
