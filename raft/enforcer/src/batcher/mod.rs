//! Commits the node's activity to the audit chain. Records are collected into batches. A batch is written to the
//! journal with one fdatasync, then proposed until it is applied. Its records are encoded once, for both journal and
//! log.
//!
//! Urgent records, such as admissions, are sent at once. Others wait a moment so that more can join them. One batch is
//! sent at a time, more if the cluster is far. The log takes them in order: when one fails, it and all later ones are
//! sent again (`deliver.rs`).
//!
//! `intake.rs` accepts the records and `batches.rs` decides what happens to them and when. This file does the I/O: it
//! writes, proposes and handles applied entries.

mod batches;
mod intake;
mod progress;
mod record_size;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use only1mcp_cluster::{AppliedNote, BatchNote, OnSync};
use only1mcp_domain::State;
use only1mcp_domain::activity::{Batch, Record, keeps_open_calls};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::ledger::Limit;
use only1mcp_domain::model::ClockAdjustment;
use only1mcp_domain::outcome::Outcome;
use only1mcp_domain::time::TimestampMs;
use tokio::sync::{broadcast, mpsc, watch};
use tokio::time::Instant;
use tracing::warn;

use self::batches::Batches;
pub use self::intake::ActivityError;
use self::intake::Item;
pub(crate) use self::intake::{Intake, Submitted};
pub(crate) use self::progress::{Progress, ProgressReceiver};
pub(crate) use self::record_size::approximate_bytes;
use crate::checkpoints::Checkpoints;
use crate::deliver::deliver;
use crate::journal_record::JournalRecord;
use crate::local_allowances::{LocalAllowances, Posting};
use crate::metrics::Metrics;
use crate::ports::Parts;
use crate::recover::Recovered;

/// How often a node without activity reports its clock to the cluster.
const TICK: Duration = Duration::from_secs(1);
/// How often the node reports up to when all its calls are settled.
const SETTLED_INTERVAL: Duration = Duration::from_secs(10);
/// A jump of log time after which that is reported at once, because accounts are forgotten only when it is.
const SETTLED_JUMP_MS: u64 = 3_600_000;

/// How long a stopping node tries to return its allowances. Without a quorum, its next start returns them.
const RETURN_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) struct Batcher {
    parts: Parts,
    metrics: Arc<Metrics>,
    local_allowances: Arc<LocalAllowances>,
    checkpoints: Arc<Checkpoints>,
    submitted: Submitted,
    /// An empty buffer for them.
    taken: Vec<Item>,
    batches: Batches,
    /// Whether the write to the journal that is in progress succeeded.
    flushed: (mpsc::Sender<bool>, mpsc::Receiver<bool>),
    /// Polled here, because a task of its own for each would wake another thread twice for every batch.
    deliveries: FuturesUnordered<BoxFuture<'static, Result<(), String>>>,
    last_reported: Instant,
    ticking: bool,
    /// When the node last reported up to when its calls are settled.
    settled_reported_at: Instant,
    /// The log time of that report.
    settled_log_time: TimestampMs,
    looked_ahead_at: Instant,
}

/// Brings the submitted records into the chain until `stop` is true and everything is applied. Then returns the allowances.
/// Errors: a failure that stops the node.
pub(crate) async fn run(
    parts: Parts,
    metrics: Arc<Metrics>,
    local_allowances: Arc<LocalAllowances>,
    checkpoints: Arc<Checkpoints>,
    (submitted, recovered): (Submitted, Recovered),
    stop: watch::Receiver<bool>,
) -> Result<(), String> {
    let now = Instant::now();
    let batcher = Batcher {
        settled_log_time: parts.cluster.state().log_time,
        parts,
        metrics,
        local_allowances,
        checkpoints,
        submitted,
        taken: Vec::new(),
        batches: Batches::new(recovered, now),
        flushed: mpsc::channel(1),
        deliveries: FuturesUnordered::new(),
        last_reported: now,
        ticking: false,
        settled_reported_at: now,
        looked_ahead_at: now,
    };
    batcher.run(stop).await
}

impl Batcher {
    async fn run(mut self, mut stop: watch::Receiver<bool>) -> Result<(), String> {
        let mut notes = self.parts.cluster.notes();
        self.send();
        self.discard();
        let mut stopping = false;
        // Set once all activity is applied, and only the return of the allowances remains.
        let mut returned_by: Option<Instant> = None;
        let mut timer = pin!(tokio::time::sleep(Duration::ZERO));
        loop {
            self.take_submitted();
            self.write_next()?;
            let is_done = stopping && self.batches.is_idle() && self.submitted.is_empty();
            match returned_by {
                Some(deadline) if is_done || Instant::now() >= deadline => return Ok(()),
                None if is_done => {
                    self.update_allowances(LocalAllowances::return_all);
                    returned_by = Some(Instant::now() + RETURN_TIMEOUT);
                    continue;
                }
                _ => {}
            }
            let (wake_by, due) = self.batches.rest(Instant::now());
            let until = due.into_iter().chain(returned_by).fold(self.next_tick(stopping), Instant::min);
            // Moving a timer earlier can cost a system call, so it is never postponed to the next tick. Firing early is
            // harmless.
            if due.is_some() || timer.is_elapsed() || until < timer.deadline() {
                timer.as_mut().reset(until);
            }
            tokio::select! {
                () = self.submitted.wait(wake_by) => {}
                Some(done) = self.flushed.1.recv() => self.on_flushed(done)?,
                note = notes.recv() => match note {
                    Ok(note) if note.resync => self.on_lagged(),
                    Ok(note) => self.on_note(&note),
                    Err(broadcast::error::RecvError::Lagged(missed)) => {
                        warn!(missed, "fell behind the state machine: in-flight responses are withheld");
                        self.on_lagged();
                    }
                    Err(broadcast::error::RecvError::Closed) => return Err("the state machine ended".to_owned()),
                },
                Some(done) = self.deliveries.next() => {
                    done?;
                    self.ticking = false;
                }
                () = &mut timer => {}
                changed = stop.changed(), if !stopping => stopping = changed.is_err() || *stop.borrow(),
            }
            self.tick(stopping);
        }
    }

    fn take_submitted(&mut self) {
        if self.batches.has_capacity() {
            let now = Instant::now();
            self.submitted.take(&mut self.taken);
            self.taken.drain(..).for_each(|item| self.batches.queue(item, now));
        }
    }

    fn queue(&mut self, item: Item) {
        self.batches.queue(item, Instant::now());
    }

    fn next_tick(&self, stopping: bool) -> Instant {
        // No wake-up is needed while a tick is being sent, or when none will follow.
        if self.ticking || stopping { Instant::now() + TICK } else { self.last_reported + TICK }
    }

    /// Starts writing the next batch to the journal or the log, if one is due.
    fn write_next(&mut self) -> Result<(), String> {
        let cluster = &self.parts.cluster;
        let is_alone = || is_only_member(&cluster.state(), cluster.node()) && cluster.is_alone();
        let Some(formed) = self.batches.form(Instant::now(), is_alone) else { return Ok(()) };
        self.metrics.batch(formed.records.len() - usize::from(keeps_open_calls(&formed.records)));
        if !formed.needs_journal() {
            // Its calls are sent when the log has it on disk. INVARIANT: P2
            self.batches.keep(formed, None);
            self.send();
            return Ok(());
        }
        let (done, followers) = (self.flushed.0.clone(), formed.followers.clone());
        let flushed = Box::new(move |ok| {
            // The journal thread notifies the calls directly, so that they do not also wait for this task.
            if ok {
                followers.synced();
            }
            // Only one flush runs at a time, so the channel has capacity.
            let _ = done.try_send(ok);
        });
        let journaled = JournalRecord::Batch(formed.batch.clone()).encode();
        let position = self.parts.journal.append(journaled, flushed);
        self.batches.keep(formed, Some(position.ok_or("the journal takes no more records")?));
        Ok(())
    }

    fn on_flushed(&mut self, ok: bool) -> Result<(), String> {
        if !ok {
            return Err("the journal could not be written".to_owned());
        }
        self.batches.journaled();
        self.send();
        Ok(())
    }

    /// Sends the batches that may be sent now.
    fn send(&mut self) {
        while let Some(sending) = self.batches.next_to_send(Instant::now()) {
            self.last_reported = Instant::now();
            let entry = self.entry(Command::Activity(Batch {
                node: self.parts.cluster.node(),
                incarnation: sending.batch.incarnation,
                sequence: sending.batch.sequence,
                digest: sending.batch.digest(),
                records: Vec::new(),
            }));
            let delivery = deliver(
                self.parts.clone(),
                (Box::new(entry), sending.batch.records),
                sending.unsynced.map(|followers| -> OnSync { Box::new(move || followers.synced()) }),
                sending.delivery,
                sending.before,
            );
            self.deliveries.push(Box::pin(delivery));
        }
    }

    fn on_note(&mut self, note: &AppliedNote) {
        self.on_batch(note);
        self.update_allowances(|local_allowances, state| local_allowances.state_changed(state));
    }

    /// Updates the local allowances for what is applied here. The records that it returns go into the next batch.
    fn update_allowances(&mut self, act: impl FnOnce(&LocalAllowances, &State) -> Vec<Record>) {
        let state = self.parts.cluster.state();
        for record in act(&self.local_allowances, &state) {
            // A waiting call was just served and the next slice is being requested. The call's admission follows
            // shortly; if the request were sent first, the admission would wait a full round behind it.
            let urgent = !matches!(&record, Record::Ask(ask) if !ask.direct);
            self.queue(Item { record, urgent, progress: None });
        }
    }

    fn on_batch(&mut self, note: &AppliedNote) {
        let Some(BatchNote { node, incarnation, sequence, outcome }) = &note.batch else { return };
        if *node != self.parts.cluster.node() || *incarnation != self.batches.incarnation() {
            return;
        }
        let Ok(Outcome::BatchApplied { records }) = outcome else { return };
        // Those that came meanwhile show how busy the node is.
        self.take_submitted();
        let Some(posting) = self.batches.applied(*sequence, records, Instant::now()) else { return };
        self.posted(*sequence, &posting);
        self.forget_applied();
    }

    fn posted(&mut self, sequence: u64, posting: &Posting) {
        if self.batches.ends_recovery(sequence) {
            self.local_allowances.open();
        }
        self.update_allowances(|local_allowances, state| local_allowances.applied(state, posting));
    }

    /// Handles missed notifications. The state shows which batches are applied, but the results of their records are
    /// lost.
    fn on_lagged(&mut self) {
        let state = self.parts.cluster.state();
        let Some(activity) = state.activity.get(&self.parts.cluster.node()) else { return };
        if activity.incarnation != self.batches.incarnation() {
            return;
        }
        for (sequence, posting) in self.batches.applied_unseen(activity.last_sequence) {
            self.posted(sequence, &posting);
        }
        self.forget_applied();
    }

    /// Forgets applied batches, which lets the next ones proceed, and discards the journal records that no restart will
    /// need.
    fn forget_applied(&mut self) {
        self.batches.forget_applied();
        self.send();
        self.discard();
    }

    fn discard(&self) {
        let needed_from = self.batches.needed_from().min(self.checkpoints.needed_from());
        self.parts.journal.discard(needed_from.saturating_sub(1));
    }

    /// Reports up to when all calls are settled, if there are limits that count them.
    fn report_settled(&mut self) {
        let state = self.parts.cluster.state();
        let has_jumped = state.log_time.since_ms(self.settled_log_time) >= SETTLED_JUMP_MS;
        if self.settled_reported_at.elapsed() < SETTLED_INTERVAL && !has_jumped {
            return;
        }
        (self.settled_reported_at, self.settled_log_time) = (Instant::now(), state.log_time);
        if !state.ledger.accounts.is_empty() {
            self.queue(Item::unhurried(Record::SettledThrough(
                self.local_allowances.settled_through(state.log_time),
            )));
        }
    }

    /// Asks for log time to be set back if most clocks have returned from an unconfirmed jump.
    fn follow_clocks(&mut self) {
        if self.parts.cluster.state().return_time(TimestampMs(self.parts.clock.now_ms())).is_some() {
            self.propose_once(Command::AdjustClock(ClockAdjustment::Return));
        }
    }

    /// Asks for the slices that calls will need in the next period.
    fn look_ahead(&mut self) {
        let state = self.parts.cluster.state();
        let next = |limit: &Limit, at| self.parts.zones.period(&limit.zone, limit.period, at);
        for record in self.local_allowances.look_ahead(&state, next) {
            self.queue(Item::unhurried(record));
        }
    }

    /// Does the periodic work, and reports this node's clock if nothing else was sent lately.
    fn tick(&mut self, stopping: bool) {
        if !stopping {
            self.report_settled();
            if self.looked_ahead_at.elapsed() >= TICK {
                self.looked_ahead_at = Instant::now();
                self.look_ahead();
                self.follow_clocks();
            }
        }
        if stopping || self.ticking || self.last_reported.elapsed() < TICK {
            return;
        }
        self.last_reported = Instant::now();
        self.ticking = true;
        self.propose_once(Command::Tick { node: self.parts.cluster.node() });
    }

    /// Proposes a periodic command. One that is lost is replaced by the next.
    fn propose_once(&mut self, command: Command) {
        let entry = self.entry(command);
        let cluster = self.parts.cluster.clone();
        self.deliveries.push(Box::pin(async move {
            let _ = cluster.propose(entry, Instant::now() + TICK).await;
            Ok(())
        }));
    }

    fn entry(&self, command: Command) -> Entry {
        node_entry(&self.parts, command)
    }
}

/// Whether `node` may skip its journal. This ends when another node is registered, long before that node votes.
pub(crate) fn is_only_member(state: &State, node: NodeId) -> bool {
    let is_other_member = |other: &NodeId| *other != node && state.is_member(*other);
    !state.nodes.keys().any(is_other_member)
}

/// Returns an entry that this node proposes for itself.
pub(crate) fn node_entry(parts: &Parts, command: Command) -> Entry {
    Entry::of_node(parts.cluster.node(), TimestampMs(parts.clock.now_ms()), command)
}
