//! Starts a member: opens its stores, starts Raft over them, and keeps the node out of elections while it must not
//! vote.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits;
use only1mcp_proto::peer;
use only1mcp_proto::peer::peer_server::PeerServer;
use openraft::{Config, SnapshotPolicy, StepDownPolicy};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::compare_states;
use crate::early_election;
use crate::finish_removals;
use crate::handle::{Handle, Shared};
use crate::leader_preference;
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
            promises: Arc::clone(&promises),
            urgent_commits: published.urgent_commits.clone(),
        };
        let raft = Box::pin(Raft::build(options.node.0, config, network, log, machine))
            .await
            .map_err(|fatal| StartError::Raft { detail: fatal.to_string() })?;
        directory.watch(raft.metrics());
        let gate = Arc::new(opened.gate);
        if !gate.is_open(Instant::now()) {
            raft.runtime_config().elect(false);
            let (raft, gate) = (raft.clone(), Arc::clone(&gate));
            tokio::spawn(async move {
                while let Some(at) = gate.waits_until(Instant::now()) {
                    // Checked again every 100 ms, because catching up with a leader may open the gate earlier.
                    tokio::time::sleep_until(at.min(Instant::now() + Duration::from_millis(100))).await;
                }
                raft.runtime_config().elect(true);
            });
        }
        raft.run();
        let suspend_detector = SuspendDetector::new(Arc::clone(&options.clock));
        let scrub_rate = options.scrub_bytes_per_second;
        let shared = Shared {
            options,
            raft,
            published,
            sole_member,
            directory,
            links,
            gate,
            leader_contact: Arc::default(),
            log_was_cut: stores.log.truncated_at_open().is_some(),
            suspend_detector,
            promises,
            stability: MemberStability::default(),
            trail,
            tree,
            indexes: Arc::default(),
            digests: Arc::default(),
            scrub: Arc::default(),
            tasks: Mutex::default(),
        };
        let handle = Handle::new(shared);
        let mut tasks = JoinSet::new();
        tasks.spawn(early_election::run(handle.downgrade(), handle.leader_contact(), handle.timing()));
        let background = handle.background().runtime();
        let _in_background = background.enter();
        tasks.spawn(finish_removals::run(handle.downgrade()));
        tasks.spawn(compare_states::run(handle.downgrade()));
        tasks.spawn(leader_preference::run(handle.downgrade()));
        tasks.spawn(scrub::run(handle.downgrade(), stores.log, scrub_rate));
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
    for seed in options.seeds.iter().filter(|seed| seed.node != options.node) {
        let target =
            PeerTarget { node: Some(seed.node), name: seed.name.clone(), address: seed.peer_address.clone() };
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
