//! Runs a simulated node from each start to the next crash, with the same parts as `only1mcp serve`.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use only1mcp_consensus::{ArchiveOptions, Consensus, Handlers, Options, Seed, StartError, Stores};
use only1mcp_domain::ids::NodeId;
use only1mcp_enforcer::{Parts, Service, SystemZones};
use only1mcp_ports::{ConsensusPort, JournalFile};
use only1mcp_storage::{
    EncryptedEngine, EncryptedJournal, EncryptedLog, Encryptor, Engine as _, Journal as _, JournalPosition,
    MemEngine, PendingWrites, RaftLog, StorageError, stores,
};
use parking_lot::Mutex;
use turmoil::net::TcpListener;

use super::disk::{WatchedJournal, WatchedLog};
use super::network::{SimConnector, peers};
use super::repeats::RepeatingPort;
use super::watched_stores::{WatchedArchive, WatchedFiles, WatchedRows};
use super::{
    CLIENT_PORT, PEER_PORT, RunningNode, SEGMENT_EVENTS, SimHost, client_port, encryption, observer, setup,
};
use crate::faults::{Part, ROW_ROT};
use crate::fixtures;
use crate::models::start_agents;
use crate::oracle::Life;
use crate::shared::locked;
use crate::world::Mutant;

/// How often a spare node checks whether it has to join.
const LOOK: Duration = Duration::from_millis(20);
/// The delay before a process that ended by itself is started again.
const STARTED_AGAIN: Duration = Duration::from_millis(300);
/// A key after all rows.
const END_OF_ROWS: &[u8] = &[0xff];
/// The name for counting logs whose end was cut off at opening.
const CUT: &str = "torn log";

/// Runs the node once. If it ends by itself, an invariant is violated, unless it was removed or its disk has
/// failed or lost power.
pub async fn software(host: Arc<SimHost>) -> turmoil::Result {
    while !host.is_enabled() {
        tokio::time::sleep(LOOK).await;
    }
    let life = host.begin_life();
    host.shared.trace.line(&host.name, format_args!("starts as {life}"));
    if let Err(why) = run_node(&host, life).await {
        if host.is_dismissed() || host.has_crashed() {
            host.shared.trace.line(&host.name, format_args!("{life} ends: {why}"));
            return std::future::pending().await;
        }
        if host.is_failing() {
            host.shared.trace.line(&host.name, format_args!("{life} stops: {why}"));
            host.exit();
            return std::future::pending().await;
        }
        host.shared.violated("no node stops by itself", format_args!("{life}: {why}"));
    }
    std::future::pending().await
}

/// Returns the founders of the cluster and this node.
fn seeds(own: NodeId, founders: u64) -> Vec<Seed> {
    (1..=founders)
        .chain((own.0 > founders).then_some(own.0))
        .map(|id| {
            let node = NodeId(id);
            let name = fixtures::node_name(node);
            Seed { node, peer_address: format!("{name}:{PEER_PORT}"), name }
        })
        .collect()
}

/// Ends the node before it takes part if a part of its disk is damaged.
fn check_readable<T>(host: &SimHost, part: Part, read: Result<T, StorageError>) -> Result<T, String> {
    read.map_err(|error| {
        if matches!(error, StorageError::Corrupt { .. }) {
            host.report_damage(part.rot());
        }
        error.to_string()
    })
}

/// Opens the rows as `only1mcp serve` does, and reads all of them. If one is damaged, all are discarded and rebuilt.
fn open_rows(host: &SimHost, encryptor: &Arc<Encryptor>) -> Result<EncryptedEngine<MemEngine>, StorageError> {
    let open = || EncryptedEngine::new(host.disk.engine(), encryptor.clone());
    let engine = open();
    match engine.scan(&[], END_OF_ROWS, usize::MAX) {
        Ok(_) => Ok(engine),
        Err(StorageError::Corrupt { .. }) => {
            host.report_damage(ROW_ROT);
            locked(&host.shared.oracle).rotten_rows.retain(|node| *node != host.node);
            host.disk.engine().discard()?;
            Ok(open())
        }
        Err(error) => Err(error),
    }
}

async fn run_node(host: &Arc<SimHost>, life: Life) -> Result<(), String> {
    let text = |error: &dyn std::fmt::Display| error.to_string();
    let encryptor = encryption::encryptor(life).map_err(|error| text(&error))?;
    let writes = PendingWrites::default();
    let log = WatchedLog {
        writes: writes.clone(),
        node: host.node,
        inner: EncryptedLog::new(host.disk.log(), encryptor.clone()),
        shared: host.shared.clone(),
        mutant: host.mutant,
    };
    let journal = WatchedJournal {
        writes: writes.clone(),
        inner: EncryptedJournal::new(host.disk.journal(), encryptor.clone()),
        mutant: host.mutant,
        appended: AtomicU64::new(0),
        late: Mutex::new(None),
    };
    // Everything is read, as when opening the stores in files.
    let vote = check_readable(host, Part::Vote, log.state())?.vote;
    check_readable(host, Part::Log, log.read(0, u64::MAX))?;
    check_readable(host, Part::Journal, journal.read_after(JournalPosition(0)))?;
    let engine = open_rows(host, &encryptor).map_err(|error| text(&error))?;
    if log.truncated_at_open().is_some() {
        host.report_damage(CUT);
    }
    log.opened();
    let same_vote = locked(&host.shared.watch).votes.check_stored(host.node, vote);
    host.shared.check("votes", same_vote);
    tokio::spawn(sync_disk(host.clone()));
    host.monotonic_skew.begin(host);

    let address = format!("{}:{PEER_PORT}", host.name);
    let mut options = Options::new(host.node, host.name.clone(), address, host.clock.clone());
    options.seeds = seeds(host.node, host.shared.shape.founders);
    options.timing = host.timing;
    options.clock_guard = Some(Arc::default());
    let journal = Arc::new(JournalFile(Arc::new(journal)));
    options.journal_end = only1mcp_enforcer::journal_end(&*journal)?;
    if host.mutant != Mutant::StallUnnoticed {
        options.pending_writes = writes;
    }
    options.snapshot_every_entries = 80;
    options.keep_entries = 20;
    options.segment_events = SEGMENT_EVENTS;
    options.archive = host.shared.shape.archives.then(|| ArchiveOptions {
        store: Arc::new(WatchedArchive(host.clone())),
        after_ms: 2_000,
        keep_replaced_ms: 0,
        cache_bytes: 0,
        interval: Duration::from_millis(200),
    });
    let rows = Arc::new(WatchedRows { host: host.clone(), inner: engine });
    let files = WatchedFiles { rows: rows.clone(), inner: host.disk.segments() };
    let stores =
        Stores { log: Arc::new(log), engine: rows, segments: stores::segments(files, Some(&encryptor)) };
    let connector = Arc::new(SimConnector { name: host.name.clone() });
    let consensus = loop {
        match Consensus::start(options.clone(), stores.clone(), connector.clone()).await {
            // The node's rows are lost, and no node that has them can be reached.
            Err(StartError::NoSnapshot { .. }) => {
                host.shared.trace.line(&host.name, format_args!("{life} has no rows, and is started again"));
                tokio::time::sleep(STARTED_AGAIN).await;
            }
            started => break started.map_err(|error| text(&error))?,
        }
    };
    let handle = consensus.handle();
    host.set_running(Some(RunningNode { life, handle: handle.clone(), enforcer: None }));
    let listener = TcpListener::bind(("0.0.0.0", PEER_PORT)).await.map_err(|error| text(&error))?;
    let server = tonic::transport::Server::builder()
        .add_service(consensus.peer_service(Handlers::default()))
        .serve_with_incoming(peers(listener, host.is_unreachable.clone()));
    tokio::spawn(server);
    tokio::spawn(observer::observe(host.clone(), life, handle.clone()));
    tokio::spawn(observer::read_lease(host.clone(), handle.clone()));
    setup::join_cluster(host, &handle).await?;

    let parts = Parts {
        cluster: Arc::new(RepeatingPort { inner: ConsensusPort::new(handle.clone()), host: host.clone() }),
        journal,
        clock: host.clock.clone(),
        entropy: host.entropy.clone(),
        zones: Arc::new(SystemZones),
        personal: Arc::new(only1mcp_cluster::NoEncryption),
    };
    let mut service = Service::start(parts, tokio::runtime::Handle::current()).await?;
    let enforcer = service.enforcer();
    host.shared.trace.line(&host.name, format_args!("{life} admits calls"));
    host.set_running(Some(RunningNode { life, handle: handle.clone(), enforcer: Some(enforcer.clone()) }));
    let listener = TcpListener::bind(("0.0.0.0", CLIENT_PORT)).await.map_err(|error| text(&error))?;
    if host.shared.shape.has_models {
        start_agents(host, &handle, &enforcer);
    }
    tokio::spawn(client_port::serve(host.clone(), life, listener, handle.clone(), enforcer));
    tokio::select! {
        why = service.failed() => Err(why),
        why = handle.stopped() => Err(why),
    }
}

/// The longest time that a disk without faults takes for a sync.
pub(crate) const SYNC_MS_MAX: u64 = 250;

/// Syncs pending writes, mostly quickly, and sometimes only after a while.
async fn sync_disk(host: Arc<SimHost>) {
    loop {
        let pause = {
            let mut times = locked(&host.disk_times);
            if times.percent(1) { times.ms(20, SYNC_MS_MAX) } else { times.ms(1, 5) }
        };
        tokio::time::sleep(pause).await;
        if !host.is_paused() && !host.is_stalled.load(Ordering::Relaxed) {
            host.disk.pump();
        }
    }
}
