//! openraft's `RaftStateMachine`: decodes entries, applies them to the domain's state and hands their rows to the trail.
//!
//! The state in memory is authoritative. The rows are its durable copy at an earlier index (`trail/unstored.rs`); the log is
//! kept from there on, and a restart applies its entries again. Activity is applied in place, but a large batch is decoded
//! and its events are hashed in the background. Any other entry may take long, and is applied in the background.

use std::io;
use std::sync::Arc;

use futures_util::{Stream, TryStreamExt as _};
use only1mcp_apply::{Apply as _, UnlinkedEvent};
use only1mcp_cluster::Background;
use only1mcp_domain::State;
use only1mcp_domain::activity::{PromptSize, Record};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::limits;
use only1mcp_storage::SegmentName;
use openraft::OptionalSend;
use openraft::storage::{ApplyResponder, EntryResponder, RaftSnapshotBuilder, RaftStateMachine};

use super::decode::{Decoded, Payload, decode, is_large};
use super::durable::Durable;
use super::rows;
use super::sole_member::SoleMember;
use crate::compare_states::DigestPoint;
use crate::published::Published;
use crate::snapshot::{SnapshotData, SnapshotPoint};
use crate::trail::{Produced, Trail, enable_compression};
use crate::types::{LogId, RaftSnapshot, Reply, SnapshotMeta, StoredMembership, TypeConfig};
use crate::{AppliedNote, BatchNote};

/// The approximate size of a batch: it ends once its entries are larger than this, and other tasks run.
/// Units: bytes.
const BATCH_BYTES: usize = 128 << 10;
/// The committed entries that are decoded at one time, ahead of their turn.
const DECODED_AHEAD: usize = 4;
/// Fewer events are not worth another thread.
const HASHED_PER_THREAD_MIN: usize = 128;

pub struct StateMachine {
    /// The audit trail, which also gives access to the row store.
    trail: Arc<Trail>,
    state: Arc<State>,
    meta: SnapshotMeta,
    published: Arc<Published>,
    /// `None`: every entry counts as durable, because openraft's test suite has no log beside its state machine.
    durable: Option<Durable>,
    sole_member: Option<SoleMember>,
    /// The newest feature level this binary knows.
    level_max: u32,
    /// The latest snapshot point.
    current: Option<Arc<SnapshotPoint>>,
    /// The states at multiples of this log index are published for comparison with other nodes.
    digest_every: u64,
    background: Background,
}

/// Entries that are applied in memory but not published yet.
struct PendingBatch {
    /// Copied by the first entry that changes it, because readers share it.
    state: Arc<State>,
    meta: SnapshotMeta,
    produced: Produced,
    prompts: Vec<PromptSize>,
    /// Whether one of them is more than activity or a tick.
    is_administered: bool,
    bytes: usize,
    level_max: u32,
    notes: Vec<AppliedNote>,
    replies: Vec<(Option<ApplyResponder<TypeConfig>>, Reply)>,
    digest_every: u64,
    digest_point: Option<DigestPoint>,
}

impl StateMachine {
    pub fn new(
        trail: Arc<Trail>,
        loaded: rows::Loaded,
        published: Arc<Published>,
        durable: Option<Durable>,
    ) -> Self {
        let rows::Loaded { state, meta, .. } = loaded;
        trail.follow_rewinds(&state);
        trail.begin_at(&meta, state.chain.index);
        let (level_max, digest_every) = (limits::FEATURE_LEVEL_MAX, u64::MAX);
        let mut machine = Self {
            trail,
            state: Arc::new(state),
            meta,
            published,
            durable,
            sole_member: None,
            level_max,
            current: None,
            digest_every,
            background: Background::default(),
        };
        machine.take_snapshot_point(machine.trail.names(0, usize::MAX));
        machine.published.publish(&machine.state, machine.index(), Vec::new());
        machine
    }

    pub fn with_background(self, background: Background) -> Self {
        Self { background, ..self }
    }

    pub fn with_sole_member(self, sole_member: SoleMember) -> Self {
        Self { sole_member: Some(sole_member), ..self }
    }

    pub fn with_digests_every(self, every: u64) -> Self {
        Self { digest_every: every.max(1), ..self }
    }

    /// Sets the newest feature level that this binary supports.
    pub fn with_feature_level_max(mut self, level_max: u32) -> Self {
        self.level_max = level_max;
        self
    }

    fn index(&self) -> u64 {
        self.meta.last_log_id.as_ref().map_or(0, |id| id.index)
    }

    /// Takes a snapshot point now, which costs a clone of shared maps. `names` are the trail's: they match this state,
    /// because payloads that a later entry drops are dropped only once it is applied.
    fn take_snapshot_point(&mut self, names: Vec<SegmentName>) -> Arc<SnapshotPoint> {
        let meta = self.meta.clone();
        #[cfg(feature = "mutants")]
        let meta = crate::mutants::snapshot_meta(meta);
        let (state, trail) = (State::clone(&self.state), Arc::clone(&self.trail));
        let point = Arc::new(SnapshotPoint { state, meta, trail, names });
        if point.meta.last_log_id.is_some() {
            self.current = Some(Arc::clone(&point));
        }
        point
    }

    async fn write(&mut self, pending: PendingBatch) -> Result<(), io::Error> {
        let PendingBatch {
            state,
            meta,
            produced,
            prompts,
            is_administered,
            notes,
            replies,
            digest_point,
            ..
        } = pending;
        self.published.call_sizes.record(&produced.rows, &prompts);
        let Some(last) = meta.last_log_id else {
            return Ok(());
        };
        // INVARIANT: P6 (an index is applied only when it is durable in this node's own log)
        if let Some(durable) = &self.durable
            && let Err(error) = durable.wait(last.index).await
        {
            return Err(io::Error::other(format!("the log failed before the entry was on disk: {error}")));
        }
        if let Some(sole_member) = &self.sole_member {
            sole_member.applied(&meta);
        }
        self.trail.follow_rewinds(&state);
        let is_full = self.trail.push(produced, meta.clone(), state.chain.index).map_err(io::Error::other)?;
        // Other nodes enforce a change, and return or receive allowances, only once they have applied it.
        if is_administered || [&self.state, &state].iter().any(|state| !state.ledger.waiters.is_empty()) {
            self.published.urgent_commits.for_all(last.index);
        }
        self.state = state;
        self.meta = meta;
        self.published.publish(&self.state, last.index, notes);
        if is_administered {
            self.published.publish_administered(last.index);
        }
        if let Some(digest_point) = digest_point {
            self.published.publish_digest_point(digest_point);
        }
        for (responder, reply) in replies {
            if let Some(responder) = responder {
                responder.send(reply);
            }
        }
        if is_full {
            let trail = Arc::clone(&self.trail);
            self.background.run(move || trail.store()).await.map_err(io::Error::other)?;
        }
        Ok(())
    }

    async fn apply_all<S>(&mut self, entries: S) -> Result<(), io::Error>
    where
        S: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        let background = self.background.clone();
        let decoded = entries.map_ok(|committed| decode(committed, &background));
        let mut entries = decoded.try_buffered(DECODED_AHEAD);
        loop {
            let mut pending = PendingBatch::after(&self.state, &self.meta, self.digest_every);
            pending.level_max = self.level_max;
            while !pending.is_full() {
                match entries.try_next().await? {
                    Some(decoded) => pending.take(decoded, &background).await?,
                    None => return self.write_if_any(pending).await,
                }
            }
            self.write(pending).await?;
            tokio::task::yield_now().await;
        }
    }

    async fn write_if_any(&mut self, pending: PendingBatch) -> Result<(), io::Error> {
        if pending.replies.is_empty() { Ok(()) } else { self.write(pending).await }
    }

    async fn install(&mut self, meta: &SnapshotMeta, data: SnapshotData) -> Result<(), io::Error> {
        let verified = data.verify(meta).map_err(io::Error::other)?;
        let level = verified.state.feature_level();
        if level > self.level_max {
            return Err(io::Error::other(unsupported_level(level, self.level_max)));
        }
        // Before the snapshot's segments are fetched.
        enable_compression(&self.trail, &verified.state);
        let (trail, at) = (Arc::clone(&self.trail), meta.clone());
        let install = move || {
            trail.follow_rewinds(&verified.state);
            trail.install(&at, &verified).map(|()| (verified.state.clone(), trail.names(0, usize::MAX)))
        };
        let (state, names) = self.background.run(install).await.map_err(io::Error::other)?;
        self.state = Arc::new(state);
        self.meta = meta.clone();
        self.take_snapshot_point(names);
        let index = self.index();
        if let Some(durable) = &self.durable {
            durable.covered(index);
        }
        let note = AppliedNote { log_index: index, effects: Vec::new(), batch: None, resync: true };
        self.published.publish(&self.state, index, vec![note]);
        self.published.publish_administered(index);
        Ok(())
    }

    /// Stops the node if `result` is an error, because an entry must never be skipped.
    fn stop_on_error<T>(&self, during: &str, result: Result<T, io::Error>) -> Result<T, io::Error> {
        result.inspect_err(|error| self.published.fail(format!("{during}: {error}")))
    }
}

impl PendingBatch {
    fn after(state: &Arc<State>, meta: &SnapshotMeta, digest_every: u64) -> Self {
        Self {
            state: Arc::clone(state),
            meta: meta.clone(),
            produced: Produced::default(),
            prompts: Vec::new(),
            is_administered: false,
            bytes: 0,
            level_max: limits::FEATURE_LEVEL_MAX,
            notes: Vec::new(),
            replies: Vec::new(),
            digest_every,
            digest_point: None,
        }
    }

    fn is_full(&self) -> bool {
        self.replies.len() >= limits::APPLY_ENTRIES_MAX || self.bytes >= BATCH_BYTES
    }

    async fn take(&mut self, decoded: Decoded, background: &Background) -> Result<(), io::Error> {
        let Decoded { id, payload, responder } = decoded;
        let outcome = match payload {
            Payload::Blank => None,
            Payload::Membership(membership) => {
                self.meta.last_membership = StoredMembership::new(Some(id), membership);
                None
            }
            Payload::Normal { entry, bytes } => {
                // Checked before anything of the entry is applied, so that a newer version finds rows that this one
                // could read.
                if let Command::SetSettings { settings, .. } = &entry.command
                    && settings.feature_level > self.level_max
                {
                    let why = unsupported_level(settings.feature_level, self.level_max);
                    return Err(io::Error::other(format!("log entry {}: {why}", id.index)));
                }
                Some(self.apply(id.index, entry, bytes, background).await)
            }
        };
        self.meta.last_log_id = Some(id);
        if id.index > 0 && id.index.is_multiple_of(self.digest_every) {
            self.digest_point = Some(DigestPoint { index: id.index, state: Arc::clone(&self.state) });
        }
        self.replies.push((responder, Reply { outcome }));
        Ok(())
    }

    async fn apply(
        &mut self,
        index: u64,
        entry: Box<Entry>,
        bytes: usize,
        background: &Background,
    ) -> Result<only1mcp_domain::Outcome, only1mcp_domain::Rejection> {
        let batch = match &entry.command {
            Command::Activity(batch) => {
                self.prompts.extend(batch.records.iter().filter_map(|record| match record {
                    Record::Completion(completion) => completion.model.as_ref()?.prompt,
                    _ => None,
                }));
                Some((batch.node, batch.incarnation, batch.sequence))
            }
            _ => None,
        };
        let applied = if batch.is_some() && is_large(bytes) {
            let state = Arc::make_mut(&mut self.state);
            let (unlinked, events) = state.apply_unlinked(index, &entry);
            background.start(move || drop(entry));
            unlinked.link(state, background.map(events, HASHED_PER_THREAD_MIN, UnlinkedEvent::hash).await)
        } else if matches!(entry.command, Command::Activity(_) | Command::Tick { .. }) {
            Arc::make_mut(&mut self.state).apply(index, &entry)
        } else {
            let mut state = Arc::clone(&self.state);
            let (applied, state) =
                Box::pin(background.run(move || (Arc::make_mut(&mut state).apply(index, &entry), state)))
                    .await;
            (self.state, self.is_administered) = (state, true);
            self.produced.bytes += bytes;
            applied
        };
        self.bytes += bytes;
        append(&mut self.produced.rows, applied.rows);
        append(&mut self.produced.events, applied.audit);
        let note = |(node, incarnation, sequence)| BatchNote {
            node,
            incarnation,
            sequence,
            outcome: applied.outcome.clone(),
        };
        let batch = batch.map(note);
        self.notes.push(AppliedNote { log_index: index, effects: applied.effects, batch, resync: false });
        applied.outcome
    }
}

/// Most batches have one entry, whose results are moved and not copied.
fn append<T>(all: &mut Vec<T>, more: Vec<T>) {
    if all.is_empty() { *all = more } else { all.extend(more) }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotData;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        Ok((self.meta.last_log_id, self.meta.last_membership.clone()))
    }

    async fn apply<Strm>(&mut self, entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        let result = self.apply_all(entries).await;
        self.stop_on_error("applying the log", result)
    }

    async fn try_create_snapshot_builder(&mut self, _force: bool) -> Option<Builder> {
        Some(self.get_snapshot_builder().await)
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        let before = self.current.as_ref().and_then(|point| point.meta.last_log_id);
        let trail = Arc::clone(&self.trail);
        let names = self.background.run(move || trail.names(0, usize::MAX)).await;
        Builder { point: self.take_snapshot_point(names), before, background: self.background.clone() }
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: SnapshotData,
    ) -> Result<(), io::Error> {
        let result = self.install(meta, snapshot).await;
        self.stop_on_error("installing a snapshot", result)
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<RaftSnapshot>, io::Error> {
        Ok(self.current.as_ref().map(snapshot_of))
    }
}

fn unsupported_level(level: u32, known: u32) -> String {
    format!(
        "the cluster is at feature level {level}, and this version knows levels up to {known}: start a newer one"
    )
}

fn snapshot_of(point: &Arc<SnapshotPoint>) -> RaftSnapshot {
    RaftSnapshot { meta: point.meta.clone(), snapshot: SnapshotData::Live(Arc::clone(point)) }
}

/// Returns the snapshot point that was taken when the builder was made.
pub struct Builder {
    /// The position of the snapshot point before.
    before: Option<LogId>,
    background: Background,
    point: Arc<SnapshotPoint>,
}

impl RaftSnapshotBuilder<TypeConfig> for Builder {
    type SnapshotData = SnapshotData;

    async fn build_snapshot(&mut self) -> Result<RaftSnapshot, io::Error> {
        // The log is purged only as far as rows are stored. A quiet cluster fills no segment that would store them.
        let trail = Arc::clone(&self.point.trail);
        if trail.stored() <= self.before {
            self.background.run(move || trail.store()).await.map_err(io::Error::other)?;
        }
        Ok(snapshot_of(&self.point))
    }
}
