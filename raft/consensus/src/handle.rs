//! The handle through which the rest of the node uses the cluster. Cloning it is cheap.

use std::mem;
use std::sync::{Arc, Weak};

use only1mcp_cluster::{AppliedNote, Background, Scrub};
use only1mcp_domain::State;
use only1mcp_domain::activity::PromptSize;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::ids::{AuditIndex, NodeId, PromptId};
use only1mcp_proofs::SigningKey;
use only1mcp_proto::peer::peer_client::PeerClient;
use openraft::async_runtime::WatchReceiver as _;
use parking_lot::Mutex;
use tokio::sync::{broadcast, watch};
use tokio::time::{Instant, timeout_at};
use tonic::transport::Channel;

use crate::compare_states::{DigestPoint, Digests};
use crate::disk_stall::StallDetector;
use crate::early_election::LeaderContact;
use crate::log_damage::DamageReports;
use crate::member_stability::MemberStability;
use crate::network::{Directory, Lane, Links, PeerTarget, Promises, UrgentCommits};
use crate::options::{Options, Timing};
use crate::published::Published;
use crate::scrub::ScrubState;
use crate::store::SoleMember;
use crate::suspension::SuspendDetector;
use crate::trail::{IndexState, Trail, TrailError, Tree};
use crate::types::{Member, Raft};
use crate::vote_gate::VoteGate;

/// A handle on a running member. More of its methods are in `proposals.rs`, `reads.rs`, `membership.rs`, `status.rs`
/// and `backup.rs`.
#[derive(Clone)]
pub struct Handle {
    shared: Arc<Shared>,
}

pub(crate) struct Shared {
    pub options: Options,
    pub raft: Raft,
    pub published: Arc<Published>,
    pub directory: Arc<Directory>,
    pub links: Arc<Links>,
    pub gate: Arc<VoteGate>,
    pub leader_contact: Arc<LeaderContact>,
    pub log_was_cut: bool,
    pub damage_reports: DamageReports,
    pub sole_member: SoleMember,
    pub suspend_detector: SuspendDetector,
    pub promises: Arc<Promises>,
    pub stability: MemberStability,
    pub stall_detector: StallDetector,
    pub trail: Arc<Trail>,
    pub tree: Arc<Tree>,
    pub indexes: Arc<IndexState>,
    pub digests: Arc<Digests>,
    pub scrub: Arc<ScrubState>,
    pub tasks: Mutex<only1mcp_cluster::Tasks>,
}

/// A handle for tasks that run alongside Raft and must not keep it alive.
#[derive(Clone)]
pub(crate) struct WeakHandle {
    shared: Weak<Shared>,
}

impl WeakHandle {
    pub fn upgrade(&self) -> Option<Handle> {
        self.shared.upgrade().map(|shared| Handle { shared })
    }
}

impl Handle {
    pub(crate) fn new(shared: Shared) -> Self {
        Self { shared: Arc::new(shared) }
    }

    pub(crate) fn downgrade(&self) -> WeakHandle {
        WeakHandle { shared: Arc::downgrade(&self.shared) }
    }

    pub fn node(&self) -> NodeId {
        self.shared.options.node
    }

    pub fn name(&self) -> &str {
        &self.shared.options.name
    }

    pub fn timing(&self) -> Timing {
        self.shared.options.timing
    }

    pub fn feature_level_max(&self) -> u32 {
        self.shared.options.feature_level_max
    }

    pub(crate) fn stall_detector(&self) -> &StallDetector {
        &self.shared.stall_detector
    }

    pub(crate) fn stability(&self) -> &MemberStability {
        &self.shared.stability
    }

    /// Returns the time on this node's wall clock. Units: milliseconds since the Unix epoch.
    pub fn now_ms(&self) -> u64 {
        self.shared.options.clock.now_ms()
    }

    /// Keeps a jump of this node's clock out of the entry.
    pub(crate) fn guard_time(&self, entry: &mut only1mcp_domain::command::Entry, state: &State) {
        let Options { clock, clock_guard, .. } = &self.shared.options;
        if let Some(guard) = clock_guard {
            entry.observed_at = guard.limit(entry.observed_at, &**clock, state);
        }
    }

    pub(crate) fn member(&self) -> Member {
        Member {
            name: self.shared.options.name.clone(),
            peer_address: self.shared.options.peer_address.clone(),
        }
    }

    pub(crate) fn raft(&self) -> &Raft {
        &self.shared.raft
    }

    /// Reads Raft's state; `None` if Raft has stopped. Unlike `with_raft_state`, it logs no error if the caller is cancelled.
    pub(crate) async fn read_raft<T: Send + 'static>(
        &self,
        read: impl FnOnce(&openraft::RaftState<crate::types::TypeConfig>) -> T + Send + 'static,
    ) -> Option<T> {
        let (sender, receiver) = tokio::sync::oneshot::channel();
        self.raft().external_request(move |state| drop(sender.send(read(state)))).await.ok()?;
        receiver.await.ok()
    }

    pub(crate) fn gate(&self) -> Arc<VoteGate> {
        Arc::clone(&self.shared.gate)
    }

    pub(crate) fn damage_reports(&self) -> &DamageReports {
        &self.shared.damage_reports
    }

    pub(crate) fn journal_end(&self) -> Option<(u64, u64)> {
        self.shared.options.journal_end
    }

    pub(crate) fn promises(&self) -> &Promises {
        &self.shared.promises
    }

    pub(crate) fn leader_contact(&self) -> Arc<LeaderContact> {
        Arc::clone(&self.shared.leader_contact)
    }

    pub(crate) fn suspend_detector(&self) -> &SuspendDetector {
        &self.shared.suspend_detector
    }

    /// The shortest time for which the voters of a quorum promised not to vote for another leader. Units: milliseconds.
    pub(crate) fn promise_ms(&self) -> u64 {
        let metrics = self.raft().metrics();
        let membership = Arc::clone(&metrics.borrow_watched().membership_config);
        let own_ms = self.timing().election_ms_max;
        self.shared.promises.shortest_ms(own_ms, membership.membership().voter_ids())
    }

    pub(crate) fn directory(&self) -> Arc<Directory> {
        Arc::clone(&self.shared.directory)
    }

    pub(crate) fn links(&self) -> Arc<Links> {
        Arc::clone(&self.shared.links)
    }

    /// Returns the state last applied here.
    pub fn state(&self) -> Arc<State> {
        self.shared.published.state()
    }

    /// Watches the log index last applied here. [`Handle::state`] returns at least the state at an index that was seen
    /// here.
    pub fn applied(&self) -> watch::Receiver<u64> {
        self.shared.published.applied()
    }

    /// Watches as [`Handle::applied`] does, but is not woken by activity and ticks.
    pub fn administered(&self) -> watch::Receiver<u64> {
        self.shared.published.administered()
    }

    pub fn background(&self) -> &Background {
        &self.shared.options.background
    }

    pub fn derived(&self) -> &only1mcp_cluster::derived::Scheduler {
        &self.shared.options.derived
    }

    /// Whether this node leads, and Raft knows no other member.
    pub fn is_alone(&self) -> bool {
        let (metrics, node) = (self.raft().server_metrics(), self.node().0);
        let metrics = metrics.borrow_watched();
        metrics.current_leader == Some(node) && metrics.membership_config.nodes().all(|(id, _)| *id == node)
    }

    /// Whether the end of this node's log was truncated when it started.
    pub fn log_was_cut(&self) -> bool {
        self.shared.log_was_cut
    }

    /// Subscribes to one note per applied entry, in order. A receiver that falls more than `limits::APPLIED_NOTES_MAX`
    /// behind gets a `Lagged` error, and a note may ask for a resync. In both cases it must read the state instead.
    pub fn notes(&self) -> broadcast::Receiver<Arc<AppliedNote>> {
        self.shared.published.notes()
    }

    /// Subscribes as [`Handle::notes`] does, but only to notes with effects, or that ask for a resync.
    pub fn changes(&self) -> broadcast::Receiver<Arc<AppliedNote>> {
        self.shared.published.changes()
    }

    /// Returns the tokens of a model call that was settled recently; 0 if they were not reported.
    pub fn call_tokens(&self, call: only1mcp_domain::ids::CallId) -> Option<u64> {
        self.shared.published.call_sizes.calls.get(&call)
    }

    /// Returns the input that a provider has recently counted for a prompt.
    pub fn prompt_size(&self, prompt: PromptId) -> Option<PromptSize> {
        self.shared.published.call_sizes.prompts.get(&prompt)
    }

    /// Returns audit events from `from` on, as stored here, in segments or rows: at most `limit` of them.
    pub fn audit_events(&self, from: AuditIndex, limit: usize) -> Result<Vec<ChainedEvent>, TrailError> {
        self.shared.trail.events(from, limit)
    }

    /// Returns the number of segments in the audit trail, and how many of them this node lacks.
    pub fn audit_segments(&self) -> (usize, usize) {
        self.shared.trail.counts()
    }

    /// The number of audit event payloads dropped here since the node started.
    pub fn payloads_dropped(&self) -> u64 {
        self.shared.trail.dropped()
    }

    /// The last index at which a majority of the voters had this node's state; 0 before the first.
    pub fn agreed_index(&self) -> u64 {
        self.shared.digests.agreed()
    }

    /// The progress of the scrubber, which reads this node's disk for damage.
    pub fn scrubbed(&self) -> Scrub {
        self.shared.scrub.now()
    }

    pub(crate) fn digests(&self) -> &Digests {
        &self.shared.digests
    }

    pub(crate) fn indexes(&self) -> Arc<IndexState> {
        Arc::clone(&self.shared.indexes)
    }

    pub(crate) fn scrub_state(&self) -> &ScrubState {
        &self.shared.scrub
    }

    pub(crate) fn digest_points(&self) -> watch::Receiver<Option<DigestPoint>> {
        self.shared.published.digest_points()
    }

    /// Stops this node permanently, for the reason `why`.
    pub(crate) fn fail(&self, why: String) {
        self.shared.published.fail(why);
    }

    /// Returns the Merkle tree over the audit trail, as far as this node has built it.
    pub fn tree(&self) -> Arc<Tree> {
        Arc::clone(&self.shared.tree)
    }

    /// The key this node signs with.
    pub fn signer(&self) -> Option<Arc<SigningKey>> {
        self.shared.options.signer.clone()
    }

    pub(crate) fn trail(&self) -> Arc<Trail> {
        Arc::clone(&self.shared.trail)
    }

    /// Returns the leader, as far as this node knows.
    pub fn leader(&self) -> Option<NodeId> {
        self.raft().metrics().borrow_watched().current_leader.map(NodeId)
    }

    /// Returns a client for calls to another member (status, MCP forwarding). The caller must set a deadline on every
    /// call. `None` when the node is unknown or was removed.
    pub fn peer(&self, node: NodeId) -> Option<PeerClient<Channel>> {
        let target = self.target(node)?;
        Some(self.shared.links.client(&target, Lane::Calls))
    }

    /// Sends a request on the connection for snapshots and segments, so that a large answer delays no proposal. `None`
    /// if it fails, or is not answered `within` that time.
    pub async fn ask_in_bulk<T, F>(
        &self,
        node: NodeId,
        within: std::time::Duration,
        ask: impl FnOnce(PeerClient<Channel>) -> F,
    ) -> Option<T>
    where
        F: Future<Output = Result<tonic::Response<T>, tonic::Status>>,
    {
        let target = self.target(node)?;
        let answer =
            tokio::time::timeout(within, ask(self.shared.links.client(&target, Lane::Snapshot))).await;
        self.shared.links.report(&target, Lane::Snapshot, answer.is_err());
        Some(answer.ok()?.ok()?.into_inner())
    }

    pub(crate) fn target(&self, node: NodeId) -> Option<PeerTarget> {
        let metrics = self.raft().metrics();
        let membership = Arc::clone(&metrics.borrow_watched().membership_config);
        self.shared.directory.target(node, membership.membership().get_node(&node.0))
    }

    /// Waits until the leader changes, but not past `until`.
    pub(crate) async fn leader_may_have_changed(&self, until: Instant) {
        let mut metrics = self.raft().server_metrics();
        let before = metrics.borrow_watched().current_leader;
        let changed = async {
            while metrics.changed().await.is_ok() {
                if metrics.borrow_watched().current_leader != before {
                    return;
                }
            }
            std::future::pending().await
        };
        let _ = timeout_at(until, changed).await;
    }

    pub(crate) fn sole_member(&self) -> &SoleMember {
        &self.shared.sole_member
    }

    pub(crate) fn urgent_commits(&self) -> &UrgentCommits {
        &self.shared.published.urgent_commits
    }

    pub(crate) fn stopped_because(&self) -> Option<String> {
        if let Some(fault) = self.shared.published.fault() {
            return Some(fault.to_owned());
        }
        self.raft().metrics().borrow_watched().running_state.as_ref().err().map(ToString::to_string)
    }

    /// Waits until this node has stopped permanently, and returns the reason: an I/O error, an entry that cannot be
    /// applied, or [`Handle::shutdown`].
    pub async fn stopped(&self) -> String {
        // These metrics end with Raft, and unlike the others do not change with each entry.
        let mut metrics = self.raft().server_metrics();
        loop {
            if let Some(why) = self.stopped_because() {
                return why;
            }
            let has_ended = tokio::select! {
                biased;
                () = self.shared.published.failed() => true,
                changed = metrics.changed() => changed.is_err(),
            };
            if has_ended {
                return self.stopped_because().unwrap_or_else(|| "raft has ended".into());
            }
        }
    }

    /// Keeps the tasks that run alongside Raft, so that [`Handle::shutdown`] can end them.
    pub(crate) fn keep_tasks(&self, tasks: only1mcp_cluster::Tasks) {
        *self.shared.tasks.lock() = tasks;
    }

    /// Stops Raft and makes the rows durable. Hand leadership over first. After it returns, this node writes nothing
    /// more, so its directory can be opened again.
    pub async fn shutdown(&self) -> Result<(), only1mcp_storage::StorageError> {
        if let Err(error) = self.raft().shutdown().await {
            tracing::warn!(%error, "raft did not shut down cleanly");
        }
        let mut tasks = mem::take(&mut *self.shared.tasks.lock());
        tasks.shutdown().await;
        self.shared.trail.store()
    }

    /// Takes a snapshot point now. The log entries before it are purged, except the newest ones
    /// (`Options::keep_entries`).
    pub async fn snapshot_now(&self) -> Result<(), String> {
        let trail = self.trail();
        self.background().run(move || trail.store()).await.map_err(|error| error.to_string())?;
        self.raft().trigger().snapshot().await.map_err(|fatal| fatal.to_string())
    }
}
