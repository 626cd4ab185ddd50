//! One node, composed of the parts of `only1mcp serve` that write state. Its periodic jobs run when the workload asks,
//! because their timers would miss months of simulated time.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use anyhow::{Context as _, Result, anyhow, ensure};
use only1mcp_cluster::Background;
use only1mcp_consensus::{Consensus, Handle, Handlers, Options, ProposeError, Seed, Stores};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::{Parts, Service, SystemZones};
use only1mcp_keys::TenantKeys;
use only1mcp_node::config::NodeConfig;
use only1mcp_node::host::{HostClock, HostEntropy};
use only1mcp_node::keys;
use only1mcp_node::serve::encryption::reencrypt::Reencryptor;
use only1mcp_node::serve::encryption::rotate::Rotation;
use only1mcp_node::serve::encryption::unused_keys::Stored;
use only1mcp_node::serve::erasure::{self, GenerationService, GenerationStore, PersonalKeys};
use only1mcp_node::serve::{proofs, retention};
use only1mcp_ports::{ConsensusPort, JournalFile};
use only1mcp_storage::archive::MemArchive;
use only1mcp_storage::{DataDirectory, FileSegments, Journal, stores};
use tokio::time::{Duration, Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::archive;
use crate::clock::Clock;
use crate::network::Network;

/// The longest that any step may take. It only ends a run that hangs.
const STEP_TIMEOUT: Duration = Duration::from_secs(600);
const POLL: Duration = Duration::from_millis(2);
/// The log is kept short, because its entries are much larger than in a real cluster. So every join needs a snapshot.
const SNAPSHOT_EVERY_ENTRIES: u64 = 512;
const KEEP_ENTRIES: u64 = 16;

pub fn deadline() -> Instant {
    Instant::now() + STEP_TIMEOUT
}

/// What all nodes of a cluster share.
#[derive(Clone)]
pub struct Environment {
    pub clock: Clock,
    pub network: Network,
    pub segment_events: usize,
    pub archive: Option<Arc<MemArchive>>,
}

pub struct Node {
    pub config: NodeConfig,
    pub directory: Arc<DataDirectory>,
    pub handle: Handle,
    pub personal: Arc<PersonalKeys>,
    pub rotation: Arc<Rotation>,
    environment: Environment,
    journal: Arc<dyn Journal>,
    stop: CancellationToken,
}

impl Node {
    /// Opens the encrypted stores and starts consensus. `seeds` is empty for the first node.
    pub async fn start(
        config: NodeConfig,
        id: NodeId,
        seeds: Vec<Seed>,
        environment: Environment,
    ) -> Result<Self> {
        let directory = Arc::new(DataDirectory::open(&config.data_dir)?);
        let source = keys::source(&config.keys).await?.context("the node has no key source")?;
        let opened = keys::open(&directory, &source, &keys::owner(&config), HostClock.now_ms()).await?;
        let rotation = Arc::new(Rotation::new(directory.clone(), &opened, &source, &config.keys));
        let data_keys = Some(&opened.encryptor);
        let journal = stores::journal(directory.journal(), data_keys)?;
        let stores = Stores {
            log: stores::log(directory.log(), data_keys)?,
            engine: stores::engine(&directory, data_keys)?,
            segments: stores::segments(FileSegments::open(directory.segments())?, data_keys),
        };
        let stored = Stored {
            engine: stores.engine.clone(),
            segments: stores.segments.clone(),
            log: Arc::downgrade(&stores.log),
            journal: Arc::downgrade(&journal),
            directory: directory.clone(),
        };

        let mut options =
            Options::new(id, &config.name, config.peer_address(), Arc::new(environment.clock.clone()));
        options.seeds = seeds;
        options.signer = Some(proofs::signing_key(&directory, data_keys)?);
        options.background = Background::on(tokio::runtime::Handle::current());
        options.segment_events = environment.segment_events;
        options.archive = environment.archive.clone().map(archive::options);
        (options.snapshot_every_entries, options.keep_entries) = (SNAPSHOT_EVERY_ENTRIES, KEEP_ENTRIES);
        let consensus =
            Consensus::start(options, stores, environment.network.connector(&config.name)).await?;
        let handle = consensus.handle();

        let generations = (GenerationStore::Ring(rotation.clone()), opened.generations.clone());
        let tenants = (TenantKeys::of(&config.keys).await?, config.region.clone());
        let personal = PersonalKeys::new(handle.clone(), generations, tenants);
        let generations = GenerationService(Arc::new(OnceLock::from(personal.clone())));
        let handlers = Handlers { generations: Some(Arc::new(generations)), ..Handlers::default() };
        environment.network.attach(&config.name, consensus.peer_service(handlers));

        let (stop, bytes_per_second) = (CancellationToken::new(), config.keys.reseal_bytes_per_second);
        tokio::spawn(Reencryptor { stored, rotation: rotation.clone(), bytes_per_second }.run(stop.clone()));
        Ok(Self { config, directory, handle, personal, rotation, environment, journal, stop })
    }

    /// Publishes the signing key, obtains the personal keys and starts enforcement. The node must be a member.
    pub async fn serve(&self) -> Result<Service> {
        let signer = self.handle.signer().context("the node has no signing key")?;
        let published = proofs::publish_key(self.handle.clone(), signer);
        tokio::time::timeout_at(deadline(), published).await.context("the signing key is not published")?;
        let until = deadline();
        while !self.handle.state().erasure.held.contains_key(&self.handle.node()) {
            ensure!(Instant::now() < until, "{} did not obtain the personal keys", self.config.name);
            self.maintain_personal_keys().await?;
            sleep(POLL).await;
        }
        let parts = Parts {
            cluster: ConsensusPort::new(self.handle.clone()),
            journal: Arc::new(JournalFile(self.journal.clone())),
            clock: Arc::new(self.environment.clock.clone()),
            entropy: Arc::new(HostEntropy),
            zones: Arc::new(SystemZones),
            personal: self.personal.clone(),
        };
        Service::start(parts).await.map_err(|why| anyhow!(why))
    }

    /// Proposes an entry until its outcome is known, and waits until it is applied here.
    pub async fn propose(&self, entry: Entry) -> Result<Result<Outcome, Rejection>> {
        let until = deadline();
        loop {
            match self.handle.propose(entry.clone(), until).await {
                Err(ProposeError::Unknown { .. }) if Instant::now() < until => sleep(POLL).await,
                answer => {
                    let committed = answer?;
                    self.handle.wait_applied(committed.log_index, until).await?;
                    return Ok(committed.outcome);
                }
            }
        }
    }

    /// Proposes a command of the node itself. Errors: also a rejection.
    pub async fn propose_own(&self, command: Command) -> Result<Outcome> {
        let entry = Entry::of_node(self.handle.node(), TimestampMs(self.handle.now_ms()), command);
        Ok(self.propose(entry).await??)
    }

    async fn maintain_personal_keys(&self) -> Result<()> {
        while erasure::next_step(&self.handle, &self.personal).await? {}
        Ok(())
    }

    /// Runs the jobs that are due: key generations and retention. The node must be the only voter.
    pub async fn run_jobs(&self) -> Result<()> {
        self.maintain_personal_keys().await.context("personal keys")?;
        let alive = BTreeSet::from([self.handle.node()]);
        for only1mcp_sinks::Assignment { job, node, after } in
            only1mcp_sinks::plan(&self.handle.state(), &alive)
        {
            self.propose_own(Command::AssignJob { job, node, after }).await?;
        }
        retention::run_if_due(&self.handle).await;
        Ok(())
    }

    /// Waits until `done` is true. Errors: the node stopped, or the step timed out.
    pub async fn wait_until(&self, what: &str, done: impl Fn(&Handle) -> bool) -> Result<()> {
        let until = deadline();
        while !done(&self.handle) {
            ensure!(Instant::now() < until, "timed out waiting until {what}");
            tokio::select! {
                why = self.handle.stopped() => anyhow::bail!("{} stopped: {why}", self.config.name),
                () = sleep(POLL) => {}
            }
        }
        Ok(())
    }

    /// Waits for the background work on the audit trail, which an accelerated workload outruns.
    pub async fn wait_for_trail(&self) -> Result<()> {
        let events = self.handle.state().chain.index.0;
        let full = usize::try_from(events)? / self.environment.segment_events;
        self.wait_until("all segments are closed, present and in the Merkle tree", |handle| {
            let (closed, lacking) = handle.audit_segments();
            closed >= full && lacking == 0 && *handle.tree().size().borrow() >= events
        })
        .await
    }

    pub async fn stop(self) -> Result<()> {
        self.stop.cancel();
        self.environment.network.detach(&self.config.name);
        Ok(self.handle.shutdown().await?)
    }
}
