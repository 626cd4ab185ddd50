//! Three members of this product in one process: the real consensus and enforcement, with stores in files and plain TCP
//! between the members.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use only1mcp_cluster::Background;
use only1mcp_consensus::{Consensus, Handle, Handlers, Options, ProposeError, Seed, Stores};
use only1mcp_domain::command::{Command, RecordCommand, Via};
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::model::{NodeRole, Quota};
use only1mcp_enforcer::{Enforcer, Parts, Service, SystemZones};
use only1mcp_node::host::{HostClock, HostEntropy};
use only1mcp_node::serve::ports::wall_clock::WallClock;
use only1mcp_ports::{ConsensusPort, JournalFile, Threads, run_on};
use only1mcp_storage::{FileJournal, FileRaftLog, FileSegments, JournalOptions, RaftLogOptions, SledEngine};
use tokio::net::TcpListener;
use tokio::time::Instant;

use super::plain_tcp::{self, PlainTcp, name};
use super::records::{entry, form, registration, token, upstream};

pub struct Members {
    handles: Vec<Handle>,
    services: Vec<Service>,
}

fn deadline() -> Instant {
    Instant::now() + Duration::from_secs(30)
}

impl Members {
    pub async fn start(directory: &Path) -> Self {
        let mut listeners = Vec::new();
        for number in 1..=3 {
            listeners.push((number, TcpListener::bind("127.0.0.1:0").await.unwrap()));
        }
        let seeds: Vec<Seed> = listeners
            .iter()
            .map(|(number, listener)| Seed {
                node: NodeId(u64::from(*number)),
                name: name(*number),
                peer_address: listener.local_addr().unwrap().to_string(),
            })
            .collect();
        let mut members = Self { handles: Vec::new(), services: Vec::new() };
        let mut journals = Vec::new();
        for (number, listener) in listeners {
            let address = listener.local_addr().unwrap();
            if number > 1 {
                members.register(number, address).await;
            }
            let dir = directory.join(name(number));
            // Each member has the threads of a node, until the process ends.
            let (threads, runtimes) = Threads::start().unwrap();
            std::mem::forget(runtimes);
            let member = start_member(
                number,
                listener,
                seeds.clone(),
                dir.clone(),
                Background::on(threads.background),
            );
            let handle = run_on(threads.consensus.clone(), member).await;
            let journal = FileJournal::open(dir.join("journal"), JournalOptions::default()).unwrap();
            journals.push((handle.clone(), journal, threads.consensus, threads.calls));
            members.handles.push(handle.clone());
            if number == 1 {
                let command = Command::FormCluster(form(address));
                handle.form(entry(command, Via::LocalSocket), deadline()).await.unwrap().outcome.unwrap();
            } else {
                let node = NodeId(u64::from(number));
                members.first().add_learner(node, deadline()).await.unwrap();
                members.first().promote(node, deadline()).await.unwrap();
                let command = Command::SetNodeRole { node, role: NodeRole::Voter };
                members.propose(command, Via::Node(NodeId(1))).await;
            }
        }
        let record =
            Command::Record(RecordCommand::PutUpstream { upstream: Box::new(upstream()), if_revision: None });
        members.propose(record, Via::ApiKey).await;
        // The usual quota would be used up within seconds.
        let mut tenant = Box::new(members.first().state().tenants[&TenantId::system()].value.clone());
        tenant.quotas.max_requests_per_minute = Quota::AtMost(100_000_000);
        let update = RecordCommand::UpdateTenant { tenant, if_revision: None };
        members.propose(Command::Record(update), Via::ApiKey).await;
        for (handle, journal, consensus, calls) in journals {
            let parts = Parts {
                cluster: ConsensusPort::new(handle),
                journal: Arc::new(JournalFile(Arc::new(journal))),
                clock: Arc::new(HostClock),
                entropy: Arc::new(HostEntropy),
                zones: Arc::new(SystemZones),
                personal: Arc::new(only1mcp_cluster::NoEncryption),
            };
            members.services.push(run_on(consensus, Service::start(parts, calls)).await.unwrap());
        }
        members
    }

    fn first(&self) -> &Handle {
        &self.handles[0]
    }

    /// Returns the enforcer of the leader.
    pub fn leader(&self) -> Arc<Enforcer> {
        let leader = self.handles.iter().position(|handle| handle.leader() == Some(handle.node()));
        self.services[leader.unwrap()].enforcer()
    }

    async fn register(&self, number: u8, address: SocketAddr) {
        let token = token(number);
        let node = registration(number, address, Some(token.id.clone()));
        self.propose(Command::CreateJoinToken(token), Via::ApiKey).await;
        self.propose(Command::RegisterNode(node), Via::Node(NodeId(1))).await;
    }

    async fn propose(&self, command: Command, via: Via) {
        let entry = entry(command, via);
        loop {
            match self.first().propose(entry.clone(), deadline()).await {
                Err(ProposeError::Unknown { .. } | ProposeError::NotReady) => {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
                answer => {
                    answer.unwrap().outcome.unwrap();
                    return;
                }
            }
        }
    }
}

async fn start_member(
    number: u8,
    listener: TcpListener,
    seeds: Vec<Seed>,
    dir: PathBuf,
    background: Background,
) -> Handle {
    let address = listener.local_addr().unwrap().to_string();
    let mut options = Options::new(NodeId(u64::from(number)), name(number), address, Arc::new(WallClock));
    options.background = background;
    // A joining member gets the addresses of the members before it.
    options.seeds = seeds.iter().take(usize::from(number) - 1).cloned().collect();
    let stores = Stores {
        log: Arc::new(FileRaftLog::open(dir.join("log"), RaftLogOptions::default()).unwrap()),
        engine: Arc::new(SledEngine::open(dir.join("state")).unwrap()),
        segments: Arc::new(FileSegments::open(dir.join("segments")).unwrap()),
    };
    let consensus = Consensus::start(options, stores, Arc::new(PlainTcp(number))).await.unwrap();
    let handle = consensus.handle();
    let incoming = futures_util::stream::unfold(listener, |listener| async move {
        let accepted = plain_tcp::accept(&listener).await;
        Some((accepted, listener))
    });
    tokio::spawn(
        tonic::transport::Server::builder()
            .add_service(consensus.peer_service(Handlers::default()))
            .serve_with_incoming(Box::pin(incoming)),
    );
    handle
}
