//! A running member: composes consensus, enforcement, gateway and administration, and stops them in order.

mod stop;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use anyhow::Context as _;
use futures_util::future::BoxFuture;
use only1mcp_admin::ports::Ports;
use only1mcp_cluster::{Background, Tasks};
use only1mcp_consensus::{
    Connector, Consensus, Handle, Handlers, Options, PeerIo, PeerTarget, StartError, Stores, Vitals,
    VitalsSource,
};
use only1mcp_domain::ids::NodeId;
use only1mcp_enforcer::{Enforcer, Parts, Service, SystemZones};
use only1mcp_gateway::Gateway;
use only1mcp_identity::{OwnTokens, Tokens};
use only1mcp_keys::TenantKeys;
use only1mcp_network::Guard;
use only1mcp_node_protocols::encryption::unused_keys::Stored;
use only1mcp_node_protocols::erasure::{self, GenerationService, GenerationStore, PersonalKeys};
use only1mcp_node_protocols::members::feature_level::feature_level_max;
use only1mcp_node_protocols::members::identity::Identity;
use only1mcp_node_protocols::members::join::MembershipService;
use only1mcp_node_protocols::members::recall::RecallService;
use only1mcp_node_protocols::members::{node_record, timing_change};
use only1mcp_node_protocols::proofs::{self, Checkpoints};
use only1mcp_outbound::Outbound;
use only1mcp_ports::{
    ConsensusPort, DeferredRoutes, ForwardService, GatewayPort, JournalFile, LoginCluster, PeerHomes,
    Threads, run_on,
};
use only1mcp_proofs::SigningKey;
use only1mcp_recordings::Recorder;
use only1mcp_storage::stores;
use only1mcp_storage::{DataDirectory, Engine, FileSegments, Journal, Key32, RaftLog, Segments, free_bytes};
use rustls::pki_types::CertificateDer;
use tokio::time::Duration;
use tokio_util::sync::CancellationToken;

use crate::config::{NodeConfig, TlsFiles, TrustConfig, test_setting};
use crate::host::{HostClock, HostEntropy};
use crate::serve::backup::BackupJob;
use crate::serve::http::certificates::Certificates;
use crate::serve::http::readiness::Readiness;
use crate::serve::http::{admin_port, metrics, network};
use crate::serve::peer_port;
use crate::serve::ports::admin::{AdminCluster, AdminHost};
use crate::serve::ports::backup::{LastBackup, NodeBackup};
use crate::serve::ports::issuers::IssuerClient;
use crate::serve::ports::log_damage;
use crate::serve::ports::proofs::{Proofs, witness_client};
use crate::serve::ports::recordings::{self, RecordingService};
use crate::serve::ports::secrets::SecretsNode;
use crate::serve::ports::sinks::SinksNode;
use crate::serve::ports::totals::TotalsBlobs;
use crate::serve::ports::wall_clock::WallClock;
use crate::serve::watch::capacity::{CapacityMonitor, LatestCapacity};
use crate::serve::watch::clock_watch;
use crate::serve::watch::disk_watch;
use crate::serve::watch::follow_directory::{DirectoryStatus, Follower};
use crate::serve::watch::quorum_watch;
use crate::serve::watch::singleton_jobs;
use crate::tls::{self, CertificateStore, ExpectedPeer, NodeConnector};

/// A connection attempt to a peer fails after this, and is repeated later.
const CONNECT_MS_MAX: u64 = 2_000;
/// The timeout for a connection to an identity provider or a witness.
const OUTBOUND_CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Connects to peers under mutual TLS.
pub struct TlsConnector(pub NodeConnector);

impl Connector for TlsConnector {
    fn connect(&self, target: PeerTarget) -> BoxFuture<'static, std::io::Result<Box<dyn PeerIo>>> {
        let connector = self.0.clone();
        Box::pin(async move {
            let expect = if target.name.is_empty() {
                ExpectedPeer::AnyNode
            } else {
                ExpectedPeer::Node(target.name.clone())
            };
            let stream = connector.connect(&target.address, &expect).await.map_err(std::io::Error::other)?;
            let stream: Box<dyn PeerIo> = Box::new(stream);
            Ok(stream)
        })
    }
}

/// Loads the certificates of a port, and reloads them when their files change.
pub async fn cert_store(
    port: &'static str,
    files: &TlsFiles,
    certificates: &Certificates,
    stop: &CancellationToken,
    tasks: &mut Tasks,
) -> anyhow::Result<Arc<CertificateStore>> {
    let cert_store = CertificateStore::load(tls::TlsFiles {
        certificate: files.cert.clone(),
        key: files.key.clone(),
        ca: files.ca.clone(),
    })?;
    tasks.until_done("reload_certificates", (cert_store.clone(), stop.clone()), |(store, stop)| {
        store.watch(stop)
    });
    certificates.add(port, cert_store.clone());
    Ok(cert_store)
}

/// Provides the node's own figures for its status.
struct NodeVitals {
    enforcer: Arc<OnceLock<Arc<Enforcer>>>,
    engine: Arc<dyn Engine>,
    directory: std::path::PathBuf,
    certificates: Certificates,
    capacity: LatestCapacity,
}

impl VitalsSource for NodeVitals {
    fn vitals(&self) -> Vitals {
        let age = self.enforcer.get().and_then(|enforcer| enforcer.freshness().age());
        Vitals {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            fresh_age_ms: age.map(|age| u64::try_from(age.as_millis()).unwrap_or(u64::MAX)),
            disk_used_bytes: self.engine.size_bytes(),
            disk_free_bytes: free_bytes(&self.directory).unwrap_or(0),
            decides_at: self.enforcer.get().map_or(0, |enforcer| *enforcer.applied().borrow()),
            certificate_days_left: self.certificates.days_left(),
            capacity: self.capacity.for_peers(),
        }
    }
}

/// The certificate authorities trusted in addition to the system's.
#[derive(Default)]
pub struct Authorities {
    pub upstreams: Vec<CertificateDer<'static>>,
    pub webhooks: Vec<CertificateDer<'static>>,
}

impl Authorities {
    pub fn read(config: &NodeConfig) -> anyhow::Result<Self> {
        let read = |trusted: &Option<TrustConfig>| {
            trusted
                .as_ref()
                .map(|trusted| tls::authorities(&trusted.ca))
                .transpose()
                .map(Option::unwrap_or_default)
        };
        Ok(Self {
            upstreams: read(&config.upstreams).context("upstreams.ca")?,
            webhooks: read(&config.webhooks).context("webhooks.ca")?,
        })
    }
}

/// A running member.
pub struct Member {
    pub handle: Handle,
    pub personal: Arc<PersonalKeys>,
    engine: Arc<dyn Engine>,
    segments: Arc<dyn Segments>,
    log: Arc<dyn RaftLog>,
    journal: Arc<dyn Journal>,
    pub enforcer: Arc<Enforcer>,
    service: Service,
    gateway: Gateway,
    recorder: Arc<Recorder>,
    tasks: Tasks,
    ports_stop: CancellationToken,
}

/// A node whose consensus runs and whose peer port is open. That is enough to form a cluster, or to catch up with one.
pub struct Joined {
    pub handle: Handle,
    pub personal: Arc<PersonalKeys>,
    engine: Arc<dyn Engine>,
    segments: Arc<dyn Segments>,
    log: Arc<dyn RaftLog>,
    journal: Arc<dyn Journal>,
    forwarded: ForwardService,
    recorder: Arc<Recorder>,
    threads: Threads,
    checkpoints: Arc<Checkpoints>,
    vitals: Arc<OnceLock<Arc<Enforcer>>>,
    capacity: LatestCapacity,
    metrics: metrics::MetricsService,
    tasks: Tasks,
    ports_stop: CancellationToken,
}

impl Joined {
    /// Opens the stores, starts consensus and serves the peer port.
    pub async fn start(
        config: &NodeConfig,
        directory: &Arc<DataDirectory>,
        keys: stores::Keys<'_>,
        (store, generations): (GenerationStore, BTreeMap<u32, Key32>),
        identity: &mut Identity,
        (peer_keeper, readiness): (&Arc<CertificateStore>, &Readiness),
        (threads, stop): (&Threads, &CancellationToken),
    ) -> anyhow::Result<Self> {
        readiness.starting("opens its rows");
        let engine = stores::engine(directory, keys)?;
        readiness.starting("reads its Raft log");
        let log = stores::log(directory.log(), keys)?;
        readiness.starting("reads its journal");
        let journal = stores::journal(directory.journal(), keys)?;
        for cut in
            [RaftLog::truncated_at_open(&*log), Journal::truncated_at_open(&*journal)].into_iter().flatten()
        {
            tracing::warn!(%cut, "truncated a torn write at startup");
        }
        refuse_lost_log(identity, &*log)?;
        let journal_end =
            only1mcp_enforcer::journal_end(&JournalFile(journal.clone())).map_err(anyhow::Error::msg)?;
        let connector = Arc::new(TlsConnector(NodeConnector::new(peer_keeper.clone(), CONNECT_MS_MAX)));
        readiness.starting("opens its audit segments and signing key");
        let segments = stores::segments(FileSegments::open(directory.segments())?, keys);
        let stores = Stores { log: log.clone(), engine: engine.clone(), segments: segments.clone() };
        let key = proofs::signing_key(directory, keys)?;
        let record = proofs::Record::open(directory.clone())?;
        let signer = key.clone();
        readiness.starting("loads its state, from another member if its rows are lost");
        let consensus =
            start_consensus(config, directory, identity, (stores, journal_end), (connector, signer), threads)
                .await?;
        let handle = consensus.handle();
        let checkpoints = Arc::new(Checkpoints::open(handle.clone(), key, record));
        readiness.starting("waits for the key service of tenants' keys");
        let tenants = (TenantKeys::of(&config.keys).await?, config.region.clone());
        let personal = PersonalKeys::new(handle.clone(), (store, generations), tenants);
        let doorkeeper = Arc::new(MembershipService { handle: OnceLock::from(handle.clone()) });
        let forwarded = ForwardService::default();
        let (vitals, capacity) = (Arc::new(OnceLock::new()), LatestCapacity::default());
        let metrics = metrics::MetricsService::default();
        readiness.starting("opens its recordings and its peer port");
        let recorder = recordings::recorder(config, (&handle, &personal), segments.clone(), vitals.clone());
        let handlers = Handlers {
            metrics: Some(Arc::new(metrics.clone())),
            membership: Some(doorkeeper),
            forward: Some(Arc::new(forwarded.clone())),
            checkpoints: Some(checkpoints.clone()),
            recall: Some(Arc::new(RecallService(vitals.clone()))),
            recordings: Some(Arc::new(RecordingService(recorder.clone()))),
            generations: Some(Arc::new(GenerationService(Arc::new(OnceLock::from(personal.clone()))))),
            vitals: Some(Arc::new(NodeVitals {
                enforcer: vitals.clone(),
                capacity: capacity.clone(),
                engine: engine.clone(),
                directory: directory.root().to_owned(),
                certificates: readiness.certificates().clone(),
            })),
        };
        let mut tasks = Tasks::new(&threads.supervisor);
        let (stalled, damaged) = (handle.clone(), handle.clone());
        readiness.add_check(move || stalled.disk_stall().map(|stall| stall.to_string()));
        readiness.add_check(move || damaged.log_problem());
        quorum_watch::start(&handle, readiness, &mut tasks);
        let ports_stop = stop.child_token();
        peer_port::serve(config, &consensus, handlers, peer_keeper, threads, &ports_stop, &mut tasks).await?;
        Ok(Self {
            handle,
            personal,
            engine,
            segments,
            log,
            journal,
            forwarded,
            recorder,
            threads: threads.clone(),
            checkpoints,
            vitals,
            capacity,
            metrics,
            tasks,
            ports_stop,
        })
    }

    /// Waits for the cluster, then starts enforcement, the gateway and administration.
    pub async fn enter(
        mut self,
        config: &NodeConfig,
        readiness: &Readiness,
        (later, guard): (&DeferredRoutes, &Arc<Guard>),
        admin_keeper: &Arc<CertificateStore>,
        authorities: Authorities,
    ) -> anyhow::Result<Member> {
        let cluster = ConsensusPort::new(self.handle.clone());
        let parts = Parts {
            cluster: cluster.clone(),
            journal: Arc::new(JournalFile(self.journal.clone())),
            clock: Arc::new(HostClock),
            entropy: Arc::new(HostEntropy),
            zones: Arc::new(SystemZones),
            personal: self.personal.clone(),
        };
        readiness.starting("waits for a quorum of its cluster");
        let service =
            run_on(self.threads.consensus.clone(), Service::start(parts, self.threads.calls.clone()))
                .await
                .map_err(|why| anyhow::anyhow!(why))?;
        readiness.starting("opens its gateway and its admin port");
        let enforcer = service.enforcer();
        let _ = self.vitals.set(enforcer.clone());
        if let Some(rotation) = self.personal.rotation() {
            let enforcer = Arc::downgrade(&enforcer);
            let source = enforcer.clone();
            rotation.follow_horizon(move || Some(source.upgrade()?.view().state.horizon().0));
            rotation.on_change(move |what| {
                if let Some(enforcer) = enforcer.upgrade() {
                    enforcer.notice(only1mcp_domain::activity::NoticeKind::Keys, what);
                }
            });
        }
        let trail = Arc::downgrade(&enforcer);
        self.threads.supervisor.on_restart(move |what| {
            if let Some(enforcer) = trail.upgrade() {
                enforcer.notice(only1mcp_domain::activity::NoticeKind::Alarm, what);
            }
        });
        let secrets = SecretsNode {
            handle: self.handle.clone(),
            enforcer: enforcer.clone(),
            personal: self.personal.clone(),
        };
        let secrets = Box::pin(secrets.start(config, &mut self.tasks)).await;
        readiness.watch(enforcer.clone());
        let low_disk = disk_watch::start(config, self.handle.clone(), enforcer.clone(), &mut self.tasks);
        network::enforce(guard, &enforcer, &mut self.tasks);
        let locator = guard.clone();
        self.personal.locate_with(move |ip| locator.country_code(ip));

        let outside = Outbound::new(OUTBOUND_CONNECT_TIMEOUT, &authorities.webhooks);
        let (issuers, own) = (Arc::new(IssuerClient(outside.clone())), Arc::new(OwnTokens::default()));
        let login = LoginCluster {
            secrets: secrets.clone(),
            enforcer: enforcer.clone(),
            cluster: cluster.clone(),
            personal: self.personal.clone(),
        };
        let tokens = Arc::new(Tokens::new(issuers.clone()));
        let strangers = Arc::new(IssuerClient(Outbound::public(OUTBOUND_CONNECT_TIMEOUT)));
        let upstreams =
            Arc::new(IssuerClient(Outbound::new(OUTBOUND_CONNECT_TIMEOUT, &authorities.upstreams)));
        let ways =
            only1mcp_login::HttpClients { providers: issuers.clone(), upstreams, untrusted: strangers };
        let logins = only1mcp_login::Logins::new(Arc::new(login), ways, (own.clone(), tokens.clone()))
            .with_console(super::ports::console::site(config));
        let (login, console_logins, leases) = (logins.router(), logins.console(), logins.leases());
        let login = login.merge(logins.start_router(super::ports::start_page::options(config)));
        let processes = super::ports::processes::start(config)?;
        let gateway_port = Arc::new(GatewayPort::new(
            enforcer.clone(),
            cluster,
            (self.personal.clone(), secrets.clone()),
            (tokens, own),
            logins,
            self.recorder.clone(),
            processes.clone(),
        ));
        let limits = only1mcp_gateway::Config {
            body_bytes_max: config.http.body_bytes_max,
            sessions_max: config.http.sessions_max,
            sessions_per_principal_max: config.http.sessions_per_principal_max,
            collector: config.traces.as_ref().map(crate::telemetry::collector).transpose()?,
            upstream_authorities: authorities.upstreams,
            checker_authorities: authorities.webhooks.clone(),
            supervisor: self.threads.supervisor.clone(),
            ..only1mcp_gateway::Config::default()
        };
        let homes = Arc::new(PeerHomes::new(self.handle.clone()));
        let gateway = Gateway::new(gateway_port.clone(), homes, limits);
        self.tasks.restarting(
            "sandbox_homes",
            (gateway.clone(), processes.clone()),
            |(gateway, processes)| super::watch::sandbox_homes::run(gateway, processes),
        );
        let models = only1mcp_models::ModelProxy::new(Arc::new(gateway.handle()), gateway_port.clone());
        let _ = self.forwarded.models.set(models.clone());
        let _ = self.forwarded.gateway.set(gateway.clone());

        let alarm = enforcer.clone();
        let alarm = Box::new(move |what| alarm.notice(only1mcp_domain::activity::NoticeKind::Alarm, what));
        let witnesses = Arc::new(proofs::Witnesses::new(witness_client(&outside), &config.witnesses, alarm)?);
        self.tasks.restarting(
            "signing",
            (self.checkpoints.clone(), witnesses),
            |(checkpoints, witnesses)| proofs::run(checkpoints, witnesses),
        );
        self.tasks.until_done(
            "publish_key",
            (self.handle.clone(), self.checkpoints.key.clone()),
            |(handle, key)| proofs::publish_key(handle, key),
        );
        let cluster = Arc::new(AdminCluster {
            handle: self.handle.clone(),
            enforcer: enforcer.clone(),
            personal: self.personal.clone(),
            directory: config.data_dir.clone(),
            certificates: readiness.certificates().clone(),
            capacity: self.capacity.clone(),
            metrics: self.metrics.clone(),
        });
        let proofs = Arc::new(Proofs(self.checkpoints.clone()));
        let totals = Arc::new(TotalsBlobs::new(self.segments.clone(), self.handle.derived().clone()));
        let node = SinksNode {
            totals: totals.clone(),
            cluster: cluster.clone(),
            proofs: proofs.clone(),
            personal: self.personal.clone(),
            authorities: authorities.webhooks,
            aws: Default::default(),
            capacity: self.capacity.clone(),
        };
        let runner =
            singleton_jobs::start(&self.handle, &enforcer, &secrets, node, &self.threads, &mut self.tasks);
        let followed = Arc::new(DirectoryStatus::new(config.apply.is_some()));
        let sources = metrics::Sources {
            secrets: secrets.clone(),
            enforcer: enforcer.clone(),
            gateway: gateway.clone(),
            handle: self.handle.clone(),
            readiness: readiness.clone(),
            personal: self.personal.clone(),
            runner: runner.clone(),
            checkpoints: self.checkpoints.clone(),
            directory: config.data_dir.clone(),
            followed: followed.clone(),
            capacity: self.capacity.clone(),
            backup: LastBackup::read(&config.data_dir),
            backup_interval_minutes: config.backup.as_ref().map_or(0, |backup| backup.interval_minutes),
            network: guard.clone(),
            recorder: self.recorder.clone(),
        };
        self.tasks.essential("peer_metrics", self.metrics.serve(sources.clone()));
        let scraped = metrics::router(sources.clone());
        let (last, recorder) = (sources.backup.clone(), self.recorder.clone());
        let backup = NodeBackup { handle: self.handle.clone(), last, recorder };
        let personal = self.personal.clone();
        let job = BackupJob { config: config.backup.clone(), node: backup.clone(), personal };
        self.tasks.restarting("backups", job, BackupJob::run);
        let ports = Ports {
            secrets: secrets.clone(),
            cluster,
            sinks: Arc::new(runner.clone()),
            recordings: Arc::new(RecordingService(self.recorder.clone())),
            backup: Arc::new(backup),
            host: Arc::new(AdminHost {
                enforcer: enforcer.clone(),
                gateway: gateway.clone(),
                readiness: readiness.clone(),
                issuers,
            }),
            proofs,
            totals,
            zones: Arc::new(SystemZones),
            personal: self.personal.clone(),
            sql: super::ports::sql::engine(processes, &mut self.tasks),
            trail_columns: Arc::default(),
            sql_slots: Arc::default(),
            gateway: Arc::new(super::ports::gateway::AdminGateway(gateway.clone(), gateway_port)),
            traffic: Arc::default(),
            derived: self.handle.derived().clone(),
        };
        if let Some(archive) = config.archive.as_ref().filter(|archive| archive.rotate_days > 0) {
            let input = (self.handle.clone(), archive.rotate_days);
            self.tasks.restarting(
                "archive_key",
                input,
                only1mcp_node_protocols::encryption::archive_key::run,
            );
        }
        self.tasks.restarting("erasure", self.personal.clone(), erasure::run);
        self.tasks.restarting("recordings", self.recorder.clone(), Recorder::run);
        let reports = Arc::new(only1mcp_admin::ScheduledReports::new(ports.clone()));
        self.tasks.restarting("run_jobs", runner.with_reports(reports), only1mcp_sinks::Runner::run);
        self.tasks.restarting("cost_totals", ports.clone(), only1mcp_admin::maintain_cost_totals);
        self.tasks.restarting("cost_columns", ports.clone(), only1mcp_admin::maintain_cost_columns);
        self.tasks.restarting("audit_columns", ports.clone(), only1mcp_admin::maintain_audit_columns);
        self.tasks.restarting("earlier_usage", ports.clone(), only1mcp_admin::count_earlier_usage);
        self.tasks.restarting("cost_upkeep", ports.clone(), only1mcp_admin::keep_costs_current);
        self.tasks.restarting("call_summaries", ports.clone(), only1mcp_admin::maintain_call_summaries);
        self.tasks.restarting("check_controls", ports.clone(), only1mcp_admin::check_controls);
        self.tasks.restarting("check_leases", (leases, ports.clone()), super::ports::leases::run);
        let routes = only1mcp_admin::routes(ports)?;
        let console =
            super::ports::console::routes(config, self.handle.clone(), routes.clone(), console_logins);
        let router = gateway.router().merge(login).merge(scraped).merge(console.http);
        let router = router.merge(only1mcp_admin::public_routes(routes.clone()));
        tracing::debug!(?router, "serving the HTTP routes");
        let _ = later.set((gateway.clone(), models, router));
        if let Some(config) = config.apply.clone() {
            let (handle, routes) = (self.handle.clone(), routes.clone());
            let follower = Follower { config, handle, routes, status: followed };
            self.tasks.restarting("follow_directory", follower, Follower::run);
        }
        let routes = metrics::beside_administration(routes, sources);
        admin_port::serve(
            config,
            (routes, console.admin),
            (admin_keeper, guard),
            &self.ports_stop,
            &mut self.tasks,
        )
        .await?;
        // Only now: a low disk does not delay the start, and its remedies need the admin port.
        readiness.add_check(low_disk);
        let monitor = CapacityMonitor {
            handle: self.handle.clone(),
            enforcer: enforcer.clone(),
            gateway: gateway.clone(),
            engine: self.engine.clone(),
            directory: config.data_dir.clone(),
            disk_low_bytes: config.disk_low_bytes,
            sessions_max: config.http.sessions_max,
            sessions_per_principal_max: config.http.sessions_per_principal_max,
            recorder: self.recorder.clone(),
            recordings: config.recordings.unwrap_or_default(),
            latest: self.capacity,
        };
        self.tasks.restarting("capacity", monitor, CapacityMonitor::run);
        self.tasks.restarting(
            "clock_watch",
            (self.handle.clone(), enforcer.clone()),
            |(handle, enforcer)| clock_watch::run(handle, enforcer),
        );
        self.tasks.until_done("node_record", (config.clone(), self.handle.clone()), |(config, handle)| {
            node_record::reconcile(config, handle)
        });
        let alarms = (self.handle.clone(), enforcer.clone());
        self.tasks.restarting("log_alarms", alarms, log_damage::record_alarms);
        if config.wants_to_vote() {
            self.tasks.until_done("become_voter", self.handle.clone(), node_record::become_voter);
        }
        Ok(Member {
            handle: self.handle,
            personal: self.personal,
            engine: self.engine,
            segments: self.segments,
            log: self.log,
            journal: self.journal,
            enforcer,
            service,
            gateway,
            recorder: self.recorder,
            tasks: self.tasks,
            ports_stop: self.ports_stop,
        })
    }
}

impl Member {
    /// Returns everything that this node stores under its data keys.
    pub fn stored(&self, directory: Arc<DataDirectory>) -> Stored {
        Stored {
            engine: self.engine.clone(),
            segments: self.segments.clone(),
            log: Arc::downgrade(&self.log),
            journal: Arc::downgrade(&self.journal),
            directory,
        }
    }

    /// Resolves with the reason when the node fails.
    pub async fn failed(&self) -> String {
        tokio::select! {
            biased;
            // First, because other tasks end when consensus does.
            why = self.handle.stopped() => why,
            why = self.handle.background().supervisor().failed() => why,
        }
    }
}

/// Starts consensus with the cluster's replicated timing, even if this node remembers an older one.
async fn start_consensus(
    config: &NodeConfig,
    directory: &DataDirectory,
    identity: &mut Identity,
    (stores, journal_end): (Stores, Option<(u64, u64)>),
    (connector, signer): (Arc<dyn Connector>, Arc<SigningKey>),
    threads: &Threads,
) -> anyhow::Result<Consensus> {
    let mut options =
        Options::new(NodeId(identity.node), config.name.clone(), config.peer_address(), Arc::new(WallClock));
    options.cluster_name = identity.cluster_name.clone();
    if !identity.took_part {
        // A new member knows the cluster's timing only from the answer to its join request.
        timing_change::refuse_different_timing(config, identity.timing())?;
    }
    options.timing = timing_change::configured(config).unwrap_or(identity.timing());
    identity.runs_with(options.timing, directory)?;
    options.background =
        Background::on(threads.background.clone()).with_supervisor(threads.supervisor.clone());
    options.derived = super::ports::derived::scheduler(config, threads);
    options.seeds = identity.seeds();
    options.contacts = config.listed_peers();
    options.pending_writes = only1mcp_storage::PendingWrites::of_files().clone();
    options.signer = Some(signer);
    options.journal_end = journal_end;
    options.clock_guard = Some(Arc::default());
    options.scrub_bytes_per_second = config.scrub_bytes_per_second;
    options.promised_ms_max = identity.promised_ms_max;
    options.feature_level_max = feature_level_max();
    if let Some(archive) = &config.archive {
        options.archive = Some(crate::serve::ports::archive::open(archive).await?);
    }
    if let Some(events) = test_setting("ONLY1MCP_TEST_SEGMENT_EVENTS") {
        options.segment_events = events;
    }
    if let Some(entries) = test_setting("ONLY1MCP_TEST_SNAPSHOT_ENTRIES") {
        (options.snapshot_every_entries, options.keep_entries) = (entries, entries);
    }
    let start = |options| {
        run_on(threads.consensus.clone(), Consensus::start(options, stores.clone(), connector.clone()))
    };
    match start(options.clone()).await {
        Err(StartError::Timing { replicated, .. }) => {
            timing_change::refuse_different_timing(config, replicated)?;
            tracing::info!(?replicated, "adopting the cluster's Raft timing");
            identity.runs_with(replicated, directory)?;
            options.promised_ms_max = identity.promised_ms_max;
            options.timing = replicated;
            Ok(start(options).await?)
        }
        started => Ok(started?),
    }
}

/// Refuses to start a node that lost its log. It lost its votes and acknowledged entries with it, and must never vote
/// under its id again.
// INVARIANT: P6
fn refuse_lost_log(identity: &Identity, log: &dyn RaftLog) -> anyhow::Result<()> {
    let state = log.state()?;
    let empty = state.vote.is_none() && state.last.is_none() && state.purged.is_none();
    anyhow::ensure!(
        !(identity.took_part && empty),
        "the Raft log of node {0} is lost, and its id is not to be used again: `ctl cluster remove {0} --lose-journal` \
         on another node, then rejoin this host with an empty data directory, a certificate with a new name, \
         and a token",
        identity.node
    );
    Ok(())
}
