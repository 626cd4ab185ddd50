//! Starts a member: opens its stores, starts Raft over them, and keeps the node out of elections while it must not
//! vote.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use only1mcp_cluster::Tasks;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits;
use only1mcp_proto::peer;
use only1mcp_proto::peer::peer_server::PeerServer;
use openraft::{Config, SnapshotPolicy, StepDownPolicy};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use crate::compare_states;
use crate::discovery;
use crate::disk_stall::{self, StallDetector};
use crate::early_election;
use crate::finish_removals;
use crate::handle::{Handle, Shared};
use crate::leader_preference;
use crate::log_damage::{DamageReports, evidence, overwritten, recovery};
use crate::member_stability::MemberStability;
use crate::network::{AckedLogs, Connector, Directory, Lane, Links, NetworkFactory, PeerTarget, Promises};
use crate::options::{Options, Stores, Timing};
use crate::published::Published;
use crate::received_snapshot::VerifiedSnapshot;
use crate::scrub;
use crate::service::{self, Handlers, PeerService};
use crate::store::{self, LogStore, OpenError, PurgeGuard, StateMachine};
use crate::suspension::SuspendDetector;
use crate::trail::{self, Trail, Tree};
use crate::types::Raft;

/// The longest time in which a snapshot may be fetched or sent.
const SNAPSHOT_MS_MAX: u64 = 600_000;

/// Why consensus did not start.
#[derive(Debug, Clone, thiserror::Error)]
pub enum StartError {
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error(
        "the timing {configured:?} is not the cluster's {replicated:?}: a voter with different timing would break leases"
    )]
    Timing { configured: Timing, replicated: Timing },
    #[error("the timing {configured:?} is invalid: {problem}")]
    BadTiming { configured: Timing, problem: String },
    #[error(
        "the cluster is at feature level {cluster}, and this version knows levels up to {known}: start a newer one"
    )]
    FeatureLevel { cluster: u32, known: u32 },
    #[error(
        "this node's rows are lost, its log begins only after entry {purged}, and no member gave it a snapshot: {detail}"
    )]
    NoSnapshot { purged: u64, detail: String },
    #[error("a segment cannot hold {configured} audit events: choose 1 to {}", limits::SEGMENT_EVENTS_MAX)]
    SegmentEvents { configured: usize },
    #[error("{detail}")]
    Overwritten { detail: String },
    #[error("raft did not start: {detail}")]
    Raft { detail: String },
}

/// A running member of the cluster.
pub struct Consensus {
    handle: Handle,
}

impl Consensus {
    /// Opens the stores, rebuilds the rows if they cannot be trusted, and starts Raft. Does not wait for a leader.
    /// Serve [`Consensus::peer_service`] on the peer port.
    pub fn start(
        options: Options,
        stores: Stores,
        connector: Arc<dyn Connector>,
    ) -> BoxFuture<'static, Result<Self, StartError>> {
        // Boxed, so that all of Raft is compiled in this crate and not again in every crate that starts a member.
        Box::pin(Self::start_inner(options, stores, connector))
    }

    async fn start_inner(
        options: Options,
        stores: Stores,
        connector: Arc<dyn Connector>,
    ) -> Result<Self, StartError> {
        let config = Arc::new(config(&options)?);
        if options.segment_events == 0 || options.segment_events > limits::SEGMENT_EVENTS_MAX {
            return Err(StartError::SegmentEvents { configured: options.segment_events });
        }
        // The promises this node made before its restart were made with the times it ran with then.
        let promised_ms = options.timing.election_ms_max.max(options.promised_ms_max);
        let mut opened = store::open(&stores, promised_ms, Instant::now())?;
        let links = Arc::new(Links::new(connector, options.timing, &options.background));
        if let Some(purged) = opened.needs_snapshot {
            restore_rows(&options, &stores, &links, purged).await?;
            opened = store::open(&stores, promised_ms, Instant::now())?;
        }
        check_feature_level(&options, &opened.loaded.state)?;
        check_timing(&options, &opened.loaded.state)?;

        let published = Arc::new(Published::new());
        let directory = Arc::new(Directory::new(Arc::clone(&published), options.seeds.clone()));
        let trail = Arc::new(
            Trail::new(
                Arc::clone(&stores.engine),
                Arc::clone(&stores.segments),
                options.segment_events,
                opened.loaded.segments.clone(),
            )
            .with_archive(options.archive.clone()),
        );
        let tree = Arc::new(Tree::load(Arc::clone(&trail)).map_err(OpenError::from)?);
        let guard = PurgeGuard { trail: Arc::clone(&trail) };
        let sole_member = store::SoleMember::new(options.node.0);
        let log = LogStore::new(Arc::clone(&stores.log), opened.durable.clone(), Some(guard))
            .with_sole_member(sole_member.clone())
            .with_background(options.background.clone());
        let machine = StateMachine::new(
            Arc::clone(&trail),
            opened.loaded,
            Arc::clone(&published),
            Some(opened.durable),
        )
        .with_background(options.background.clone())
        .with_sole_member(sole_member.clone())
        .with_digests_every(options.digest_every_entries)
        .with_feature_level_max(options.feature_level_max);
        let promises = Arc::new(Promises::default());
        let network = NetworkFactory {
            node: options.node,
            timing: options.timing,
            links: Arc::clone(&links),
            directory: Arc::clone(&directory),
            acked: Arc::new(AckedLogs::default()),
            published: Arc::clone(&published),
            promises: Arc::clone(&promises),
            urgent_commits: published.urgent_commits.clone(),
        };
        let raft = Box::pin(Raft::build(options.node.0, config, network, log, machine))
            .await
            .map_err(|fatal| StartError::Raft { detail: fatal.to_string() })?;
        directory.watch(raft.metrics());
        let gate = Arc::new(opened.gate);
        raft.runtime_config().elect(gate.is_open(Instant::now()));
        let log_was_cut = gate.knows_of_loss();
        raft.run();
        let suspend_detector = SuspendDetector::new(Arc::clone(&options.clock));
        let scrub_rate = options.scrub_bytes_per_second;
        let (writes, contacts) = (options.pending_writes.clone(), options.contacts.clone());
        let shared = Shared {
            options,
            raft,
            published,
            sole_member,
            directory,
            links,
            gate,
            leader_contact: Arc::default(),
            log_was_cut,
            damage_reports: DamageReports::default(),
            suspend_detector,
            promises,
            stability: MemberStability::default(),
            stall_detector: StallDetector::default(),
            trail,
            tree,
            indexes: Arc::default(),
            digests: Arc::default(),
            scrub: Arc::default(),
            tasks: Mutex::default(),
        };
        let handle = Handle::new(shared);
        Box::pin(check_log(&handle, &stores)).await?;
        let mut tasks = Tasks::new(handle.background().supervisor());
        let (contact, timing) = (handle.leader_contact(), handle.timing());
        tasks.restarting("early_election", handle.downgrade(), move |weak| {
            early_election::run(weak, contact.clone(), timing)
        });
        tasks.restarting("unreachable_leader", handle.downgrade(), crate::unreachable_leader::run);
        tasks.until_done("vote_gate", handle.downgrade(), recovery::run);
        tasks.restarting("disk_stall", handle.downgrade(), move |weak| disk_stall::run(weak, writes.clone()));
        tasks.restarting("discovery", handle.downgrade(), move |weak| discovery::run(weak, contacts.clone()));
        let background = handle.background().runtime();
        let _in_background = background.enter();
        tasks.restarting("finish_removals", handle.downgrade(), finish_removals::run);
        tasks.restarting("compare_states", handle.downgrade(), compare_states::run);
        tasks.restarting("leader_preference", handle.downgrade(), leader_preference::run);
        tasks.until_done("scrub", (handle.downgrade(), stores.log), move |(weak, log)| {
            scrub::run(weak, log, scrub_rate)
        });
        trail::spawn_tasks(&mut tasks, &handle);
        handle.keep_tasks(tasks);
        Ok(Self { handle })
    }

    pub fn handle(&self) -> Handle {
        self.handle.clone()
    }

    /// Returns the service for the tonic server of the peer port. The connections of that server must put a
    /// [`service::PeerIdentity`] into each request's extensions.
    pub fn peer_service(&self, handlers: Handlers) -> PeerServer<PeerService> {
        service::server(self.handle(), handlers)
    }
}

/// Reports damage to the log, before any task can change the stores.
async fn check_log(handle: &Handle, stores: &Stores) -> Result<(), StartError> {
    if let Some(detail) = overwritten::report(handle).await {
        handle.shutdown().await.map_err(OpenError::from)?;
        return Err(StartError::Overwritten { detail });
    }
    evidence::check_journal(handle, &*stores.log).await.map_err(OpenError::from)?;
    if let Some(problem) = handle.log_problem() {
        tracing::warn!(code = "LOG_INCOMPLETE", "this node {problem}");
    }
    Ok(())
}

fn config(options: &Options) -> Result<Config, StartError> {
    let Timing { heartbeat_ms, election_ms_min, election_ms_max } = options.timing;
    let config = Config {
        cluster_name: options.cluster_name.clone(),
        heartbeat_interval: heartbeat_ms,
        election_timeout_min: election_ms_min,
        election_timeout_max: election_ms_max,
        install_snapshot_timeout: SNAPSHOT_MS_MAX,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(options.snapshot_every_entries),
        max_in_snapshot_log_to_keep: options.keep_entries,
        max_payload_entries: 256,
        enable_pre_vote: Some(true),
        enable_leader_restore: Some(false),
        // `network/raft_network.rs` decides which node's log may revert. openraft would otherwise terminate the
        // leader when a follower's log reverts.
        allow_log_reversion: Some(true),
        quorum_loss_probe_interval: Some(election_ms_max.saturating_mul(2)),
        removed_leader_step_down: StepDownPolicy::After(heartbeat_ms.saturating_mul(2)),
        backoff: "50ms 100ms 200ms ...1s".into(),
        ..Config::default()
    };
    config
        .validate()
        .map_err(|error| StartError::BadTiming { configured: options.timing, problem: error.to_string() })
}

fn check_feature_level(options: &Options, state: &only1mcp_domain::State) -> Result<(), StartError> {
    let cluster = state.feature_level();
    let known = options.feature_level_max;
    if cluster <= known { Ok(()) } else { Err(StartError::FeatureLevel { cluster, known }) }
}

fn check_timing(options: &Options, state: &only1mcp_domain::State) -> Result<(), StartError> {
    let Some(cluster) = &state.cluster else { return Ok(()) };
    let replicated = Timing::of_settings(&cluster.settings.value);
    if replicated == options.timing {
        Ok(())
    } else {
        Err(StartError::Timing { configured: options.timing, replicated })
    }
}

/// Asks one member after another for its applied state and installs the first that reaches `purged`.
async fn restore_rows(
    options: &Options,
    stores: &Stores,
    links: &Links,
    purged: u64,
) -> Result<(), StartError> {
    let mut detail = String::from("no other member is configured");
    let seeds: Vec<_> = options.seeds.iter().filter(|seed| seed.node != options.node).collect();
    let mut sources: Vec<_> = seeds.iter().map(|seed| (*seed, &seed.peer_address)).collect();
    // The members may have moved since this node joined.
    for address in options.contacts.iter().filter(|address| **address != options.peer_address) {
        sources.extend(seeds.iter().map(|seed| (*seed, address)));
    }
    for (seed, address) in sources {
        let target = PeerTarget { node: Some(seed.node), name: seed.name.clone(), address: address.clone() };
        match timeout(
            Duration::from_millis(SNAPSHOT_MS_MAX),
            fetch_snapshot(options.node, links, &target, stores),
        )
        .await
        {
            Ok(Ok(verified)) => {
                let index = verified.meta.last_log_id.as_ref().map(|id| id.index);
                if index >= Some(purged) {
                    store::install_rows(&*stores.engine, &*stores.segments, &verified.meta, &verified)
                        .map_err(OpenError::from)?;
                    return Ok(());
                }
                detail = format!("node {} has only applied {index:?}", seed.node);
            }
            Ok(Err(error)) => detail = format!("node {}: {error}", seed.node),
            Err(_) => detail = format!("node {} did not finish in time", seed.node),
        }
    }
    Err(StartError::NoSnapshot { purged, detail })
}

async fn fetch_snapshot(
    node: NodeId,
    links: &Links,
    target: &PeerTarget,
    stores: &Stores,
) -> Result<VerifiedSnapshot, tonic::Status> {
    let mut client = links.client(target, Lane::Snapshot);
    let parts = client.fetch_snapshot(peer::FetchSnapshotRequest { from: node.0 }).await?.into_inner();
    let mut frames = parts.map(|part| part.map(|part| part.frame));
    let first = frames.next().await.ok_or_else(|| tonic::Status::data_loss("an empty snapshot"))??;
    service::receive_snapshot(Arc::clone(&stores.segments), first, frames).await
}
