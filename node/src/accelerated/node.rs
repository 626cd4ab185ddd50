//! One node, composed of the parts of `only1mcp serve` that write state. It runs no periodic jobs.

use std::sync::{Arc, OnceLock};

use anyhow::{Context as _, Result, anyhow, ensure};
use only1mcp_cluster::Background;
use only1mcp_consensus::{ArchiveOptions, Consensus, Handle, Handlers, Options, ProposeError, Seed, Stores};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::{Parts, Service, SystemZones};
use only1mcp_keys::TenantKeys;
use only1mcp_node_protocols::encryption::reencrypt::Reencryptor;
use only1mcp_node_protocols::encryption::rotate::Rotation;
use only1mcp_node_protocols::encryption::unseal::Unsealed;
use only1mcp_node_protocols::encryption::unused_keys::Stored;
use only1mcp_node_protocols::erasure::{self, GenerationService, GenerationStore, PersonalKeys};
use only1mcp_node_protocols::proofs;
use only1mcp_ports::{ConsensusPort, JournalFile};
use only1mcp_storage::{DataDirectory, FileSegments, Journal, stores};
use tokio::time::{Duration, Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::accelerated::clock::Clock;
use crate::accelerated::network::Network;
use crate::config::NodeConfig;
use crate::host::HostEntropy;
use crate::serve;

/// The first administrator.
pub(super) const OPERATOR: &str = "root";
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
    pub archive: Option<ArchiveOptions>,
}

pub struct Node {
    pub config: NodeConfig,
    pub directory: Arc<DataDirectory>,
    pub handle: Handle,
    pub personal: Arc<PersonalKeys>,
    /// `None` if nothing is encrypted.
    pub rotation: Option<Arc<Rotation>>,
    environment: Environment,
    journal: Arc<dyn Journal>,
    stop: CancellationToken,
}

impl Node {
    /// Starts the first node and forms a cluster, as `only1mcp init` does. Also returns the operator's API key.
    pub async fn form(config: NodeConfig, environment: Environment) -> Result<(Self, String)> {
        let mut identity = serve::first_identity(&config);
        let node = Box::pin(Self::start(config, NodeId(identity.node), Vec::new(), environment)).await?;
        let (operator_key, _) = serve::form(&node.config, &node.handle, OPERATOR).await?;
        identity.belong_to(&node.config.name, &node.directory)?;
        identity.took_part = true;
        identity.write(&node.directory)?;
        Ok((node, operator_key))
    }

    /// Opens the stores and starts consensus. `seeds` is empty for the first node.
    pub async fn start(
        config: NodeConfig,
        id: NodeId,
        seeds: Vec<Seed>,
        environment: Environment,
    ) -> Result<Self> {
        let directory = Arc::new(DataDirectory::open(&config.data_dir)?);
        let unsealed = Unsealed::open(&config, &directory).await?;
        let (rotation, data_keys) = (unsealed.rotation(&directory, &config), unsealed.keys());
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
        options.archive = environment.archive.clone();
        (options.snapshot_every_entries, options.keep_entries) = (SNAPSHOT_EVERY_ENTRIES, KEEP_ENTRIES);
        let consensus =
            Consensus::start(options, stores, environment.network.connector(&config.name)).await?;
        let handle = consensus.handle();

        let store = match &rotation {
            Some(rotation) => GenerationStore::Ring(rotation.clone()),
            None => GenerationStore::Plain(directory.clone()),
        };
        let generations = (store, unsealed.generations(&directory)?);
        let tenants = (TenantKeys::of(&config.keys).await?, config.region.clone());
        let personal = PersonalKeys::new(handle.clone(), generations, tenants);
        let generations = GenerationService(Arc::new(OnceLock::from(personal.clone())));
        let handlers = Handlers { generations: Some(Arc::new(generations)), ..Handlers::default() };
        environment.network.attach(&config.name, consensus.peer_service(handlers));

        let (stop, bytes_per_second) = (CancellationToken::new(), config.keys.reseal_bytes_per_second);
        if let Some(rotation) = rotation.clone() {
            tokio::spawn(Reencryptor { stored, rotation, bytes_per_second }.run(stop.clone()));
        }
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
        Service::start(parts, tokio::runtime::Handle::current()).await.map_err(|why| anyhow!(why))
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

    pub async fn maintain_personal_keys(&self) -> Result<()> {
        while erasure::next_step(&self.handle, &self.personal).await? {}
        Ok(())
    }

    /// Moves the clock and log time, and waits until the enforcer decides at the new time.
    pub async fn advance_to(&self, service: &Service, time: TimestampMs) -> Result<()> {
        self.environment.clock.advance_to(time);
        self.propose_own(Command::Tick { node: self.handle.node() }).await?;
        let applied = *self.handle.applied().borrow();
        let enforcer = service.enforcer();
        tokio::time::timeout_at(deadline(), enforcer.wait_view(applied)).await.context("the enforcer stopped")
    }

    /// Waits until all calls are settled. Otherwise their costs would be posted after the clock's next jump.
    pub async fn wait_for_calls(&self, service: &Service) -> Result<()> {
        let enforcer = service.enforcer();
        self.wait_until("all calls are settled", |handle| {
            enforcer.held().is_empty() && handle.state().open_calls.is_empty()
        })
        .await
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

    /// Stops the node once all its activity is applied and stored.
    pub async fn finish(self, service: Service) -> Result<()> {
        service.stop(deadline()).await.map_err(|why| anyhow!(why))?;
        self.wait_for_trail().await?;
        self.stop().await
    }

    pub async fn stop(self) -> Result<()> {
        self.stop.cancel();
        self.environment.network.detach(&self.config.name);
        Ok(self.handle.shutdown().await?)
    }
}
