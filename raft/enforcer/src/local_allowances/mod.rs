//! Local allowances: what this node may still spend, and the calls waiting for it. INVARIANT: P1
//!
//! The state shows what is lent to this node. This module tracks how much of that is *committed*: held for open calls,
//! or charged but not yet posted in the locally applied state. The rest can be held for the next call without I/O or a
//! proposal. A commitment ends only after the state that posts it is visible here, so the free amount may briefly be
//! underestimated but never overestimated. This requires a state at least as new as the last batch reported as applied,
//! so callers pass a function that returns the newest state, and it is called under the lock.
//!
//! A call that finds too little is queued. The node requests slices first, then the call's exact needs if slices were
//! not enough (`only1mcp_domain::ledger`, "lend"). It returns allowances that calls on other nodes wait for and no
//! local call needs.
//!
//! Permits (standing accounts) are free again as soon as their call ends, because nothing is posted for them. If calls
//! on another node wait for one, it goes back to the cluster and not to the next call here. The cluster's queue gives
//! every node its turn.
//!
//! `table.rs` decides who holds what, `asking.rs` what to request from the cluster, and `next_period.rs` does so before
//! a period starts. `unneeded.rs` returns what is left over. They take the state and the time as arguments. This file runs them under one lock and delivers
//! their results. Requests to models wait in `requests.rs`.

mod asking;
mod next_period;
mod overdrawn;
mod requests;
mod table;
mod unneeded;

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::activity::{Hold, Record, Return};
use only1mcp_domain::ids::{CallId, NodeId};
use only1mcp_domain::ledger::{AccountKey, Limit, Period};
use only1mcp_domain::time::TimestampMs;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;

use self::table::{AllowanceTable, Decisions, StateAt, Waiting};
pub(crate) use self::table::{Need, Posting, Shortage, permanent_shortage, returns};
use crate::metrics::Metrics;

/// Resolves once the call holds everything it needs, or never can.
pub(crate) type Answer = oneshot::Receiver<Result<Vec<Hold>, Shortage>>;

pub(crate) struct LocalAllowances {
    table: Mutex<AllowanceTable>,
}

impl LocalAllowances {
    pub(crate) fn new(node: NodeId, metrics: Arc<Metrics>) -> Self {
        Self { table: Mutex::new(AllowanceTable::new(node, metrics)) }
    }

    /// Runs the table on the newest state and delivers its results. Returns the records to send.
    fn decide<S: Deref<Target = State>>(
        &self,
        newest: impl FnOnce() -> S,
        decision: impl FnOnce(&mut AllowanceTable, StateAt<'_>, &mut Decisions),
    ) -> Vec<Record> {
        let mut table = self.table.lock();
        // INVARIANT: P1 (a state read earlier could still show an amount as lent that a newly applied batch has posted)
        let state = newest();
        let now = StateAt { state: &state, at: Instant::now() };
        let mut turn = Decisions::default();
        decision(&mut table, now, &mut turn);
        while send_answers(&mut table, &mut turn) {
            table.serve_queue(now, &mut turn);
        }
        turn.records
    }

    /// Allows spending what the state shows as lent to this node.
    pub(crate) fn open(&self) {
        self.table.lock().open();
    }

    /// Admits a call, before its periods are chosen. Returns its time, which is never earlier than what was reported as
    /// settled. Units: log time.
    pub(crate) fn enter(&self, call: CallId, now: TimestampMs) -> TimestampMs {
        self.table.lock().enter(call, now)
    }

    /// Returns a time before which no open call was admitted, and none will be.
    pub(crate) fn settled_through(&self, log_time: TimestampMs) -> TimestampMs {
        self.table.lock().settled_through(log_time)
    }

    /// Holds all of `needs`, now or when it is the call's turn. Returns the records to send for that.
    pub(crate) fn hold<S: Deref<Target = State>>(
        &self,
        newest: impl FnOnce() -> S,
        call: CallId,
        needs: Vec<Need>,
        (until, until_log): (Instant, TimestampMs),
    ) -> (Answer, Vec<Record>) {
        let (answer, receiver) = oneshot::channel();
        let waiting = Waiting {
            call,
            until,
            until_log,
            needs,
            answer,
            sliced: false,
            attempts: 0,
            claimed: Vec::new(),
        };
        let records = self.decide(newest, |table, now, turn| table.hold(now, waiting, turn));
        (receiver, records)
    }

    /// Holds all of `needs` for a request to a model if it is its turn, and queues it otherwise. Also returns the records
    /// to send.
    pub(crate) fn hold_request<S: Deref<Target = State>>(
        &self,
        newest: impl FnOnce() -> S,
        planned: (CallId, TimestampMs),
        needs: Vec<Need>,
    ) -> (Result<Vec<Hold>, Shortage>, Vec<Record>) {
        let mut held = Err(Shortage::Overloaded);
        let records =
            self.decide(newest, |table, now, turn| held = table.hold_request(now, planned, needs, turn));
        (held, records)
    }

    /// Returns what wakes the request when it is its turn; `None` unless it is queued.
    pub(crate) fn queued(&self, call: CallId) -> Option<Arc<tokio::sync::Notify>> {
        self.table.lock().queued(call)
    }

    /// Removes a request from the queue, if it is there. Returns the records to send.
    pub(crate) fn remove_request(&self, newest: impl FnOnce() -> Arc<State>, call: CallId) -> Vec<Record> {
        self.decide(newest, |table, now, turn| table.remove_request(now, call, turn))
    }

    /// Removes a call that no longer waits. What still arrives for it is free for others.
    pub(crate) fn withdraw(&self, call: CallId) {
        self.table.lock().withdraw(call);
    }

    /// Releases what a call holds that was not made.
    pub(crate) fn release(&self, call: CallId, permits: &[Hold]) {
        self.table.lock().release(call, permits);
    }

    /// Returns what is held for open calls, or returned and not applied yet.
    pub(crate) fn committed(&self) -> BTreeMap<AccountKey, i128> {
        self.table.lock().committed.clone()
    }

    /// Frees the permits of a call that ended. Returns the records to send for that.
    pub(crate) fn return_permits<S: Deref<Target = State>>(
        &self,
        newest: impl FnOnce() -> S,
        permits: &[Hold],
    ) -> Vec<Record> {
        self.decide(newest, |table, now, turn| table.return_permits(now, permits, turn))
    }

    /// Takes back the uncommitted allowance of `accounts` for an operator, even if local calls wait for it. Returns the
    /// records to send (a bounded number of parts), and whether more remain.
    pub(crate) fn recall<S: Deref<Target = State>>(
        &self,
        newest: impl FnOnce() -> S,
        accounts: &[AccountKey],
    ) -> (Vec<Return>, bool) {
        let mut recalled = (Vec::new(), false);
        self.decide(newest, |table, now, _| recalled = table.recall(now.state, accounts));
        recalled
    }

    /// Returns what a waiting call lacks; `None` if it no longer waits because it has a result.
    fn shortage_of(&self, state: &State, call: CallId) -> Option<Shortage> {
        self.table.lock().shortage_of(state, call)
    }

    /// Updates the local allowances after a batch was applied here, which `state` shows. Returns the records to send.
    pub(crate) fn applied(&self, state: &State, posting: &Posting) -> Vec<Record> {
        self.decide(|| state, |table, now, turn| table.applied(now, posting, turn))
    }

    /// Serves the queue after the state changed. Returns the records to send.
    pub(crate) fn state_changed(&self, state: &State) -> Vec<Record> {
        self.decide(|| state, AllowanceTable::state_changed)
    }

    /// Gives back all that no call holds, because the node stops. Returns the records to send.
    pub(crate) fn return_all(&self, state: &State) -> Vec<Record> {
        let mut table = self.table.lock();
        let accounts = state.lent_to(table.node);
        table.return_all(state, &accounts)
    }

    /// Asks for the next period's slices of the accounts that calls here use, and gives back what they do not need.
    /// `calendar` returns the period of a limit that contains a given time. Returns the records to send.
    pub(crate) fn look_ahead(
        &self,
        state: &State,
        calendar: impl Fn(&Limit, TimestampMs) -> Option<Period>,
    ) -> Vec<Record> {
        self.decide(
            || state,
            |table, now, turn| {
                table.look_ahead(now, calendar, turn);
                table.return_unneeded(now.state, turn);
            },
        )
    }
}

/// Delivers the results. Returns whether a caller was gone, in which case its holds are available to others.
fn send_answers(table: &mut AllowanceTable, turn: &mut Decisions) -> bool {
    let mut freed = false;
    for (call, answer, result) in turn.answers.drain(..) {
        if let Err(Ok(holds)) = answer.send(result) {
            table.release(call, &permits_of(holds));
            freed = true;
        }
    }
    freed
}

fn permits_of(holds: Vec<Hold>) -> Vec<Hold> {
    holds.into_iter().filter(|hold| hold.account.limit.counts_permits()).collect()
}

/// A call's position in the queue. Dropping it releases everything the call holds.
pub(crate) struct QueueGuard {
    local_allowances: Arc<LocalAllowances>,
    call: CallId,
    answer: Option<Answer>,
}

impl QueueGuard {
    pub(crate) fn new(local_allowances: Arc<LocalAllowances>, call: CallId, answer: Answer) -> Self {
        Self { local_allowances, call, answer: Some(answer) }
    }

    /// Waits for the result until `until`. `state` returns the newest state, from which a shortage is determined.
    pub(crate) async fn wait(
        mut self,
        until: Instant,
        state: impl FnOnce() -> Arc<State>,
    ) -> Result<Vec<Hold>, Shortage> {
        let Some(answer) = self.answer.as_mut() else { return Err(Shortage::Overloaded) };
        match tokio::time::timeout_at(until, answer).await {
            Ok(Ok(answered)) => {
                self.answer = None;
                answered
            }
            Ok(Err(_)) => Err(Shortage::Overloaded),
            Err(_) => match self.local_allowances.shortage_of(&state(), self.call) {
                Some(shortage) => Err(shortage),
                // The call was served at this very moment, so it has a result.
                None => match self.answer.take().map(|mut answer| answer.try_recv()) {
                    Some(Ok(answered)) => answered,
                    _ => Err(Shortage::Overloaded),
                },
            },
        }
    }
}

impl Drop for QueueGuard {
    fn drop(&mut self) {
        let Some(mut answer) = self.answer.take() else { return };
        answer.close();
        match answer.try_recv() {
            Ok(Ok(holds)) => self.local_allowances.release(self.call, &permits_of(holds)),
            _ => self.local_allowances.withdraw(self.call),
        }
    }
}

#[cfg(test)]
mod tests;
