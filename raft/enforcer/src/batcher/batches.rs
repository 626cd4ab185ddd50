//! Decides which records form the next batch, when it is formed and sent, and how long the journal keeps it.
//!
//! A batch is gathered, written to the journal, waits until it may be sent, and is in flight until this node's own state
//! machine has applied it. The batches' only clock is the time they are given.
//!
//! A single-node cluster skips the journal: its log is equally local, and the state tracks its open calls. Such a batch
//! is the only one in flight, so a crash never leaves a gap in the sequence.

use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use only1mcp_domain::activity::{Record, RecordApplied, keeps_open_calls};
use only1mcp_domain::ids::{CallId, Incarnation};
use only1mcp_domain::limits;
use only1mcp_proto::codec::encode_records;
use tokio::sync::watch;
use tokio::time::Instant;

use super::intake::{Item, WakeBy};
use super::progress::{Progress, ProgressSender};
use super::record_size::approximate_bytes;
use crate::deliver::Delivery;
use crate::journal_record::NumberedBatch;
use crate::local_allowances::Posting;
use crate::recover::Recovered;

/// Maximum number of batches sent and not applied yet. With several, some reach the log too early and are sent again
/// after a pause, and each is smaller. Measured with four on three nodes: a third to a half of the log's entries were
/// such repeats.
const IN_FLIGHT_MAX: usize = 1;
/// The same while several journaled batches wait. Journaled batches are never merged: if a round takes long and only
/// one went each round, every response would wait for all batches before it.
const IN_FLIGHT_FAR_MAX: usize = 32;
/// The number of batches behind the first one in flight from which [`IN_FLIGHT_FAR_MAX`] applies.
const FAR_FROM: usize = 2;

/// Returns how many batches may be sent at a time. `waiting` is the number of batches behind the first one in flight.
fn in_flight_max(waiting: usize) -> usize {
    let max = if waiting >= FAR_FROM { IN_FLIGHT_FAR_MAX } else { IN_FLIGHT_MAX };
    #[cfg(feature = "mutants")]
    let max = crate::mutants::in_flight(max);
    max
}

/// How long records gather while a batch is being sent, before they are journaled. So a slow quorum, or none, delays only
/// callers that need one. A round of a busy cluster fits into it; otherwise its calls would be split over two batches.
const GATHER_TIME: Duration = Duration::from_millis(10);
/// Behind several batches that are not applied yet, the next one gathers this long for each but the first, up to
/// [`LARGER_MAX`] times. Otherwise a cluster that is short of CPU would get ever more small batches, and fall further behind.
const GATHER_STEP: Duration = Duration::from_millis(5);
const LARGER_MAX: u32 = 10;
/// Maximum number of journaled batches waiting to be sent. When there are more, records queue up, and then callers are
/// refused.
const READY_MAX: usize = 256;
/// Maximum number of records waiting to be journaled.
pub(super) const QUEUE_MAX: usize = 16 * 1_024;
/// How long a record that is not urgent waits for others to join it.
const LINGER: Duration = Duration::from_millis(10);
/// A batch costs as much as several calls. If the number of urgent records in the last round reached this range, the
/// next batch waits for as many again, up to the end of the range. It waits no longer than that round took, and at
/// most [`BATCH_TARGET_WAIT`].
const BATCH_TARGET: RangeInclusive<usize> = 4..=16;
const BATCH_TARGET_WAIT: Duration = Duration::from_millis(5);
/// How often a single node journals a batch anyway, to free old journal files and their data keys.
const JOURNAL_INTERVAL: Duration = Duration::from_secs(60);

/// The progress subscribers of a batch's records, in record order.
#[derive(Clone, Default)]
pub(super) struct Followers(Arc<[Option<ProgressSender>]>);

impl Followers {
    /// The batch is on this node's disk. INVARIANT: P2 (only then is the call of an admission sent)
    pub(super) fn synced(&self) {
        for sender in self.0.iter().flatten() {
            sender.send(Progress::Synced);
        }
    }

    fn applied(&self, results: &[RecordApplied]) {
        for (sender, applied) in self.0.iter().zip(results) {
            if let Some(sender) = sender {
                sender.send(Progress::Applied(*applied));
            }
        }
    }

    fn failed(&self) {
        for sender in self.0.iter().flatten() {
            sender.send(Progress::Failed);
        }
    }
}

/// The records of one batch.
pub(super) struct FormedBatch {
    pub(super) batch: NumberedBatch,
    pub(super) records: Vec<Record>,
    pub(super) followers: Followers,
}

impl FormedBatch {
    pub(super) fn needs_journal(&self) -> bool {
        !matches!(self.records.first(), Some(Record::Alone { journaled: false }))
    }
}

/// A batch that is to be sent.
pub(super) struct OutgoingBatch {
    pub(super) batch: NumberedBatch,
    /// Its followers, if it is not in the journal and they wait for the log instead.
    pub(super) unsynced: Option<Followers>,
    pub(super) delivery: watch::Sender<Delivery>,
    /// The delivery of the batch before it, if that one is not applied yet.
    pub(super) before: Option<watch::Receiver<Delivery>>,
}

/// A batch that is not sent yet.
struct UnsentBatch {
    batch: NumberedBatch,
    rest: InFlight,
}

/// What is remembered of a batch until it is applied.
struct InFlight {
    /// Its place in the journal, if it has one.
    position: Option<u64>,
    /// The calls that only the journal will record as open.
    calls_opened: Vec<CallId>,
    calls_closed: Vec<CallId>,
    followers: Followers,
    /// What it changes in the local allowances once it is applied.
    posting: Posting,
    applied: bool,
    delivery: watch::Sender<Delivery>,
}

pub(super) struct Batches {
    incarnation: Incarnation,
    /// Number of batches recovered from earlier incarnations that are still to be applied.
    recovered: u64,
    next_sequence: u64,
    pending: VecDeque<Item>,
    /// Number of urgent records in `pending`.
    urgent: usize,
    pending_since: Option<Instant>,
    /// Number of urgent records in the latest batch, and of those that the next one waits for.
    last_urgent: usize,
    batch_target: usize,
    /// Until when it waits for them.
    target_until: Instant,
    /// The place of the latest batch in the journal, and when it was made.
    last_journaled: (u64, Instant),
    /// The batch being flushed to disk.
    flushing: Option<UnsentBatch>,
    /// Journaled batches waiting to be sent.
    ready: VecDeque<UnsentBatch>,
    in_flight: BTreeMap<u64, InFlight>,
    /// When the latest batch was sent.
    sent_at: Instant,
    /// When the latest batch was made.
    formed_at: Instant,
    /// Admitted calls without an applied completion, by the journal position of their admission. A restart must still
    /// be able to read these admissions.
    open_calls: BTreeMap<CallId, u64>,
}

impl Batches {
    /// Begins with the batches that recovery journaled.
    pub(super) fn new(recovered: Recovered, now: Instant) -> Self {
        let mut batches = Self {
            incarnation: recovered.incarnation,
            recovered: recovered.batches.len() as u64,
            next_sequence: 1,
            pending: VecDeque::new(),
            urgent: 0,
            pending_since: None,
            last_urgent: 0,
            batch_target: 1,
            target_until: now,
            last_journaled: (recovered.position, now),
            flushing: None,
            ready: VecDeque::new(),
            in_flight: BTreeMap::new(),
            sent_at: now,
            formed_at: now,
            open_calls: BTreeMap::new(),
        };
        for (bytes, records) in recovered.batches {
            let batch = batches.number(bytes);
            // Holds of earlier incarnations are not in these local allowances.
            let rest =
                InFlight::new(&records, Followers::default(), Posting::default(), Some(recovered.position));
            batches.make_ready(UnsentBatch { batch, rest });
        }
        batches
    }

    pub(super) fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    /// Whether more records can be accepted.
    pub(super) fn has_capacity(&self) -> bool {
        self.pending.len() < QUEUE_MAX
    }

    pub(super) fn is_idle(&self) -> bool {
        self.pending.is_empty()
            && self.flushing.is_none()
            && self.ready.is_empty()
            && self.in_flight.is_empty()
    }

    pub(super) fn queue(&mut self, item: Item, now: Instant) {
        self.pending_since.get_or_insert(now);
        self.urgent += usize::from(item.urgent);
        self.pending.push_back(item);
    }

    fn number(&mut self, records: Bytes) -> NumberedBatch {
        let sequence = self.next_sequence;
        self.next_sequence = sequence.saturating_add(1);
        NumberedBatch { incarnation: self.incarnation, sequence, records }
    }

    fn is_pipeline_idle(&self) -> bool {
        self.ready.is_empty() && self.in_flight.len() < in_flight_max(0)
    }

    /// Returns the earliest time for the next batch; `None` if that depends on another event.
    fn not_before(&self) -> Option<Instant> {
        let is_unjournaled = self.in_flight.values().any(|in_flight| in_flight.position.is_none());
        if is_unjournaled || self.flushing.is_some() || self.ready.len() >= READY_MAX {
            return None;
        }
        if self.is_pipeline_idle() {
            return Some(self.formed_at);
        }
        let behind = (self.ready.len() + self.in_flight.len()).saturating_sub(1);
        let behind = u32::try_from(behind).map_or(LARGER_MAX, |behind| behind.min(LARGER_MAX));
        Some((self.sent_at + GATHER_TIME).max(self.formed_at + GATHER_STEP * behind))
    }

    /// Returns when the next batch is to be formed; `None` if that depends on another event.
    fn due_at(&self) -> Option<Instant> {
        let since = self.pending_since?;
        let is_enough = self.urgent >= self.batch_target || self.pending.len() >= limits::BATCH_RECORDS_MAX;
        let wanted = match self.urgent {
            _ if is_enough => since,
            0 => since + LINGER,
            _ => self.target_until,
        };
        Some(wanted.max(self.not_before()?))
    }

    /// Returns which further records should wake the batcher, and when to wake regardless.
    pub(super) fn rest(&self, now: Instant) -> (WakeBy, Option<Instant>) {
        let not_before = self.not_before();
        if not_before.is_none_or(|at| at > now) {
            return (WakeBy::Nothing, not_before);
        }
        let lacking = if self.urgent == 0 { 1 } else { self.batch_target.saturating_sub(self.urgent) };
        // Completions follow their admissions closely and do not justify a wake-up.
        let until = self.due_at().or(Some(self.formed_at + LINGER).filter(|until| *until > now));
        (until.map_or(WakeBy::Any, |_| WakeBy::Urgent(lacking)), until)
    }

    /// Forms the next batch if one is due and there is capacity. The caller journals it if required, then passes it to
    /// [`Batches::keep`].
    pub(super) fn form(&mut self, now: Instant, is_alone: impl FnOnce() -> bool) -> Option<FormedBatch> {
        if self.due_at().is_none_or(|due| due > now) {
            return None;
        }
        (self.formed_at, self.last_urgent) = (now, self.urgent);
        let room = self.pending.len().min(limits::BATCH_RECORDS_MAX) + 1;
        let (mut records, mut progress) = (Vec::with_capacity(room), Vec::with_capacity(room));
        // Space is reserved for this record.
        let mut bytes = approximate_bytes(&Record::Alone { journaled: false });
        while let Some(item) = self.pending.front() {
            bytes += approximate_bytes(&item.record);
            let full = records.len() + 1 >= limits::BATCH_RECORDS_MAX || bytes > limits::BATCH_BYTES_MAX;
            if full && !records.is_empty() {
                break;
            }
            if let Some(item) = self.pending.pop_front() {
                self.urgent -= usize::from(item.urgent);
                records.push(item.record);
                progress.push(item.progress);
            }
        }
        if self.pending.is_empty() {
            self.pending_since = None;
        }
        // An open call is a row of the state.
        if is_alone() && records.iter().all(|record| approximate_bytes(record) <= limits::ROW_BYTES_MAX) {
            records.insert(0, Record::Alone { journaled: self.must_journal(&records, now) });
            progress.insert(0, None);
        }
        let batch = self.number(encode_records(&records).into());
        Some(FormedBatch { batch, records, followers: Followers(progress.into()) })
    }

    /// Whether a single node must journal these records. Otherwise a restart would find an admission in the journal
    /// without its completion, and complete the call twice. INVARIANT: P1, P3
    fn must_journal(&self, records: &[Record], now: Instant) -> bool {
        let ends_journaled_call = |record: &Record| matches!(record, Record::Completion(end) if self.open_calls.contains_key(&end.call));
        !(self.ready.is_empty() && self.in_flight.is_empty())
            || records.iter().any(ends_journaled_call)
            || now >= self.last_journaled.1 + JOURNAL_INTERVAL
    }

    /// Remembers a batch that is being written to the journal at `position`. Without one it may be sent at once.
    pub(super) fn keep(&mut self, formed: FormedBatch, position: Option<u64>) {
        let FormedBatch { batch, records, followers } = formed;
        let unsent =
            UnsentBatch { batch, rest: InFlight::new(&records, followers, Posting::of(&records), position) };
        if position.is_some() { self.flushing = Some(unsent) } else { self.make_ready(unsent) }
    }

    /// The batch is on this node's disk, so it may be sent.
    pub(super) fn journaled(&mut self) {
        if let Some(journaled) = self.flushing.take() {
            self.make_ready(journaled);
        }
    }

    fn make_ready(&mut self, unsent: UnsentBatch) {
        if let Some(position) = unsent.rest.position {
            self.last_journaled = (position, self.formed_at);
            self.open_calls.extend(unsent.rest.calls_opened.iter().map(|call| (*call, position)));
        }
        self.ready.push_back(unsent);
    }

    /// Returns the next batch that may be sent now.
    pub(super) fn next_to_send(&mut self, now: Instant) -> Option<OutgoingBatch> {
        if self.in_flight.len() >= in_flight_max(self.ready.len() + self.in_flight.len().saturating_sub(1)) {
            return None;
        }
        let UnsentBatch { batch, rest } = self.ready.pop_front()?;
        self.sent_at = now;
        let before = self.in_flight.last_key_value().map(|(_, before)| before.delivery.subscribe());
        let delivery = rest.delivery.clone();
        let unsynced = rest.position.is_none().then(|| rest.followers.clone());
        self.in_flight.insert(batch.sequence, rest);
        Some(OutgoingBatch { batch, unsynced, delivery, before })
    }

    /// The batch is applied here, each record with this result. Returns what that changes in the local allowances.
    pub(super) fn applied(
        &mut self,
        sequence: u64,
        results: &[RecordApplied],
        now: Instant,
    ) -> Option<Posting> {
        self.in_flight.get(&sequence)?.followers.applied(results);
        self.target_until = now + now.saturating_duration_since(self.formed_at).min(BATCH_TARGET_WAIT);
        let round = self.last_urgent + self.urgent;
        self.batch_target = if round < *BATCH_TARGET.start() { 1 } else { round.min(*BATCH_TARGET.end()) };
        Some(self.end(sequence))
    }

    /// All batches up to `last` are applied here, but the results of their records are lost. Returns what each changes
    /// in the local allowances.
    pub(super) fn applied_unseen(&mut self, last: u64) -> Vec<(u64, Posting)> {
        let sequences: Vec<u64> = self.in_flight.range(..=last).map(|(sequence, _)| *sequence).collect();
        let mut postings = Vec::with_capacity(sequences.len());
        for sequence in sequences {
            if let Some(in_flight) = self.in_flight.get(&sequence) {
                in_flight.followers.failed();
            }
            postings.push((sequence, self.end(sequence)));
        }
        postings
    }

    fn end(&mut self, sequence: u64) -> Posting {
        let Some(in_flight) = self.in_flight.get_mut(&sequence) else { return Posting::default() };
        in_flight.applied = true;
        in_flight.delivery.send_replace(Delivery::Applied);
        for call in std::mem::take(&mut in_flight.calls_closed) {
            self.open_calls.remove(&call);
        }
        std::mem::take(&mut in_flight.posting)
    }

    /// Whether this batch, once applied, completes the report on all earlier incarnations.
    pub(super) fn ends_recovery(&self, sequence: u64) -> bool {
        sequence >= self.recovered
    }

    /// Forgets applied batches, in their order.
    pub(super) fn forget_applied(&mut self) {
        while self.in_flight.first_key_value().is_some_and(|(_, in_flight)| in_flight.applied) {
            self.in_flight.pop_first();
        }
    }

    /// Returns the oldest position in the journal that a restart would need. The latest batch there shows that the journal
    /// is no older copy.
    pub(super) fn needed_from(&self) -> u64 {
        let unapplied = self.in_flight.values().chain(self.ready.front().map(|unsent| &unsent.rest));
        let needed = unapplied.filter_map(|batch| batch.position).chain(self.open_calls.values().copied());
        needed.fold(self.last_journaled.0, u64::min)
    }
}

impl InFlight {
    fn new(records: &[Record], followers: Followers, posting: Posting, position: Option<u64>) -> Self {
        let (mut calls_opened, mut calls_closed) = (Vec::new(), Vec::new());
        for record in records {
            match record {
                Record::Admission(admission) if !keeps_open_calls(records) && !admission.is_delivery() => {
                    calls_opened.push(admission.call)
                }
                Record::Completion(completion) => calls_closed.push(completion.call),
                _ => {}
            }
        }
        let delivery = watch::Sender::default();
        Self { position, calls_opened, calls_closed, followers, posting, applied: false, delivery }
    }
}

#[cfg(test)]
mod tests;
