//! The node's lifecycle: data directory, control socket, HTTP port, membership, serving, shutdown.

use std::path::Path;
use std::sync::Arc;

use only1mcp_cluster::{Tasks, Watchdog};
use only1mcp_consensus::Handle;
use only1mcp_node_protocols::encryption::archive_key;
use only1mcp_node_protocols::encryption::reencrypt::Reencryptor;
use only1mcp_node_protocols::encryption::rotate::Rotation;
use only1mcp_node_protocols::encryption::unseal::{self, Unsealed};
use only1mcp_node_protocols::erasure::GenerationStore;
use only1mcp_node_protocols::listed::{certificate, seek};
use only1mcp_node_protocols::listener::listen;
use only1mcp_node_protocols::members::feature_level::StoredLevel;
use only1mcp_node_protocols::members::identity::Identity;
use only1mcp_node_protocols::members::{first_entry, form, join, leave, raise, timing_change};
use only1mcp_node_protocols::phase::Phase;
use only1mcp_ports::{DeferredRoutes, Threads};
use only1mcp_storage::{DataDirectory, StorageError};
use tokio::sync::mpsc;
use tokio::time::{Duration, Instant};
use tokio_util::sync::CancellationToken;

use crate::config::{NodeConfig, test_setting};
use crate::offline;
use crate::serve::control::{
    ControlAnswer, ControlRequest, ControlSocket, DataKeyInfo, PendingRequest, failed,
};
use crate::serve::first_key;
use crate::serve::http::certificates::Certificates;
use crate::serve::http::front::Front;
use crate::serve::http::readiness::Readiness;
use crate::serve::member::{Authorities, Joined, Member, TlsConnector, cert_store};
use crate::serve::next_start;
use crate::serve::ports::log_damage;
use crate::serve::signals;
use crate::serve::watch::{disk_reserve, disk_watch};
use crate::telemetry;
use crate::tls::{CertificateStore, NodeConnector};

mod founding;

const CONNECT_MS_MAX: u64 = 2_000;
const ASKED_MAX: usize = 16;
const LEVEL_CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// A stalled disk must not delay the exit.
const LAST_REPAIR_TIMEOUT: Duration = Duration::from_secs(2);
const SEEKS: &str = "forms its cluster with the listed peers, and needs no `init`: see /health";

/// What to do after the node has ended without an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    End,
    /// Re-execute the binary in place of this process: [`restart`](super::restart).
    Restart,
}

/// Runs one node until it is asked to stop, has to restart, or fails.
pub async fn run(config: NodeConfig, until_stdin_closes: bool) -> anyhow::Result<Next> {
    let _flush = telemetry::start(&config.log)?;
    only1mcp_outbound::Settings::current().log();
    crate::confine::warnings().for_each(|warning| tracing::warn!("{warning}"));
    let (directory, disk_low_bytes) = (config.data_dir.clone(), config.disk_low_bytes);
    let (threads, runtimes) = Threads::start()?;
    telemetry::log_panics(threads.supervisor.clone());
    if let Some(tasks) = test_setting::<String>("ONLY1MCP_TEST_PANIC_TASKS") {
        tasks.split(',').for_each(|task| threads.supervisor.inject_panic(task));
    }
    let ended = Box::pin(run_node(config, threads, until_stdin_closes)).await;
    runtimes.end().await;
    ended.map_err(|error| add_disk_hint(add_doctor_hint(error, &directory), &directory, disk_low_bytes))
}

/// Says what a full disk lacks, because the operating system reports missing inodes as missing space.
fn add_disk_hint(error: anyhow::Error, directory: &Path, low_bytes: u64) -> anyhow::Error {
    match disk_watch::shortage(directory, low_bytes) {
        Some(shortage) if format!("{error:#}").contains("No space left") => {
            error.context(format!("the volume of data_dir is full ({shortage}): enlarge it"))
        }
        _ => error,
    }
}

/// Adds to an error about damaged files that `only1mcp doctor` explains what the damage means.
fn add_doctor_hint(error: anyhow::Error, directory: &Path) -> anyhow::Error {
    let damage =
        |cause: &StorageError| matches!(cause, StorageError::Corrupt { .. } | StorageError::Version { .. });
    // Some crates pass errors on as text, so the text is checked too.
    let damaged = error.chain().any(|cause| {
        cause.downcast_ref::<StorageError>().is_some_and(damage) || cause.to_string().contains("is corrupt: ")
    });
    if !damaged {
        return error;
    }
    let directory = directory.display();
    error.context(format!(
        "files of this node are damaged: `only1mcp doctor {directory}` explains the damage and the remedy"
    ))
}

async fn run_node(config: NodeConfig, threads: Threads, until_stdin_closes: bool) -> anyhow::Result<Next> {
    disk_reserve::release_if_needed(&config.data_dir);
    let directory = DataDirectory::open(&config.data_dir)?;
    offline::refuse_unfinished(&directory)?;
    certificate::make(&config)?;
    first_entry::check_certificate(&config)?;
    // These ports open only once the node is a member. Trying them now reports a taken one before `init` runs.
    for (address, port) in [(config.peer.listen, "peer"), (config.admin.listen, "admin")] {
        drop(listen(address, port).await?);
        only1mcp_outbound::close_to_tenants(address);
    }
    let stop = CancellationToken::new();
    let ended = async move {
        if until_stdin_closes { signals::ended_or_stdin_closed().await } else { signals::ended().await }
    };
    let mut ended = Box::pin(ended);
    let supervisor = threads.supervisor.clone();
    let mut node = Node::open(config, directory, threads, stop.clone()).await?;
    let (directory, readiness) = (node.directory.clone(), node.readiness.clone());
    let watch = next_start::Watch::new(&node.config, directory.clone(), readiness.clone());
    node.tasks.restarting("next_start", watch, next_start::Watch::run);
    let joined_member = tokio::select! {
        biased;
        joined = node.become_member() => Some(joined?),
        why = supervisor.failed() => anyhow::bail!("the node failed: {why}"),
        () = &mut ended => None,
    };
    let rotation = node.rotation.clone();
    let result = match joined_member {
        Some(Some(member)) => Box::pin(node.run_member(member, ended)).await,
        Some(None) | None => Ok(Next::End),
    };
    if let Some(rotation) = rotation
        && let Err(error) = rotation.note_sealed().await
    {
        tracing::warn!(code = "SEALED_BYTES_UNKNOWN", %error, "the number of bytes encrypted under the data key could not be stored");
    }
    let _ = tokio::time::timeout(LAST_REPAIR_TIMEOUT, readiness.next_start().repair(directory)).await;
    stop.cancel();
    result
}

async fn check_leave(handle: &Handle) -> Result<(), String> {
    match handle.check_removal(handle.node()).await? {
        1 => Err("this node is the only voter: add another one first".to_owned()),
        _ => Ok(()),
    }
}

fn start_watchdog(threads: &Threads, tasks: &mut Tasks) {
    let period =
        test_setting("ONLY1MCP_TEST_WATCHDOG_MS").map_or(Watchdog::SAMPLE_PERIOD, Duration::from_millis);
    // Any other thread may be blocked by the task that hangs.
    let _consensus = threads.consensus.enter();
    tasks.restarting("watchdog", threads.supervisor.watchdog().clone(), move |watchdog| watchdog.run(period));
}

struct Node {
    config: NodeConfig,
    directory: Arc<DataDirectory>,
    /// Set once the directory is open, if it is encrypted.
    rotation: Option<Arc<Rotation>>,
    stop: CancellationToken,
    readiness: Readiness,
    later: DeferredRoutes,
    front: Front,
    threads: Threads,
    peer_keeper: Arc<CertificateStore>,
    admin_keeper: Arc<CertificateStore>,
    authorities: Authorities,
    asked: mpsc::Receiver<PendingRequest>,
    tasks: Tasks,
    _socket: ControlSocket,
}

impl Node {
    async fn open(
        config: NodeConfig,
        directory: DataDirectory,
        threads: Threads,
        stop: CancellationToken,
    ) -> anyhow::Result<Self> {
        let authorities = Authorities::read(&config)?;
        let certificates = Certificates::default();
        let mut tasks = Tasks::new(&threads.supervisor);
        start_watchdog(&threads, &mut tasks);
        let peer_keeper = cert_store("peer", &config.peer.tls, &certificates, &stop, &mut tasks).await?;
        let admin_keeper = cert_store("admin", &config.admin.tls, &certificates, &stop, &mut tasks).await?;
        let (sender, asked) = mpsc::channel(ASKED_MAX);
        let socket = ControlSocket::open(&config.control_socket(), sender, &threads.supervisor)?;
        let readiness =
            Readiness::new(Phase::Starting("waits for its key service".to_owned()), certificates.clone());
        let later = DeferredRoutes::default();
        let front = Front::open(&config, &readiness, &later, &threads, &stop, &mut tasks).await?;
        tasks.restarting("certificate_expiry", certificates, Certificates::watch);
        tasks.restarting("renew_certificate", config.clone(), certificate::renew);
        Ok(Self {
            config,
            directory: Arc::new(directory),
            rotation: None,
            stop,
            readiness,
            later,
            front,
            threads,
            peer_keeper,
            admin_keeper,
            authorities,
            asked,
            tasks,
            _socket: socket,
        })
    }

    /// Makes the node a member: as stored in its directory, by joining, or by forming a cluster. `None` if the control
    /// socket closed before.
    async fn become_member(&mut self) -> anyhow::Result<Option<Member>> {
        let Some(unsealed) = self.unseal().await? else { return Ok(None) };
        self.readiness.starting("reads its identity");
        self.rotation = unsealed.rotation(&self.directory, &self.config);
        let mut forming = None;
        let mut identity = match self.identity(&unsealed)? {
            Some(identity) => identity,
            None => {
                let mut identity = match self.config.join.clone() {
                    Some(join) => self.join(&join).await?,
                    None if let Some(cluster) = &self.config.cluster => {
                        first_entry::check(&self.config, form::ADMINISTRATOR)?;
                        self.readiness.starting("contacts the listed peers");
                        let seeking = Box::pin(seek::seek(
                            &self.config,
                            &cluster.peers,
                            &self.peer_keeper,
                            self.readiness.shared_phase(),
                        ));
                        tokio::select! {
                            found = seeking => found?,
                            () = answer_while_waiting(&mut self.asked, "waiting", || Some(SEEKS.to_owned())) => return Ok(None),
                        }
                    }
                    None => {
                        forming = Some(self.wait_for_init().await?);
                        form::first_identity(&self.config)
                    }
                };
                identity.belong_to(&self.config.name, &self.directory)?;
                identity.write(&self.directory)?;
                identity
            }
        };
        let store = match &self.rotation {
            Some(rotation) => GenerationStore::Ring(rotation.clone()),
            None => GenerationStore::Plain(self.directory.clone()),
        };
        let generations = unsealed.generations(&self.directory)?;
        let joined = Joined::start(
            &self.config,
            &self.directory,
            unsealed.keys(),
            (store, generations),
            &mut identity,
            (&self.peer_keeper, &self.readiness),
            (&self.threads, &self.stop),
        )
        .await?;
        if identity.is_founder() && self.config.join.is_none() {
            self.readiness.starting("forms its cluster");
            match &self.config.cluster {
                Some(cluster) => {
                    Box::pin(first_key::found(&self.config, cluster, &joined, &self.readiness)).await
                }
                None => self.form(&joined, forming).await?,
            }
        }
        // Older directories have no name in their identity. The cluster's records show which node they belong to.
        if let Some(known) = joined.handle.state().nodes.get(&joined.handle.node()) {
            identity.name.clone_from(&known.value.name);
            identity.belong_to(&self.config.name, &self.directory)?;
        }
        let authorities = std::mem::take(&mut self.authorities);
        let (handle, personal) = (joined.handle.clone(), joined.personal.clone());
        self.readiness.starting("waits for a quorum of its cluster");
        let entering = async {
            raise::reach_serving_level(&handle, self.readiness.shared_phase()).await;
            StoredLevel::default().update(&handle, &self.directory);
            let routes = (&self.later, &self.front.guard);
            joined.enter(&self.config, &self.readiness, routes, &self.admin_keeper, authorities).await
        };
        let member = tokio::select! {
            entered = Box::pin(entering) => entered?,
            () = answer_while_starting(&mut self.asked, &handle, &self.readiness) => return Ok(None),
            why = handle.stopped() => anyhow::bail!("the node failed: {why}"),
            () = leave::wait_until_removed(&handle) => {
                leave::destroy_keys(&handle, &personal).await;
                anyhow::bail!("this node was removed from its cluster permanently: nothing in its data directory is needed any more");
            }
        };
        if !identity.took_part {
            identity.took_part = true;
            identity.write(&self.directory)?;
        }
        Ok(Some(member))
    }

    /// Opens the data directory; `None` if the control socket closed before.
    async fn unseal(&mut self) -> anyhow::Result<Option<Unsealed>> {
        tokio::select! {
            unsealed = unseal::unseal(&self.config, &self.directory, self.readiness.shared_phase()) => Ok(Some(unsealed?)),
            () = answer_while_waiting(&mut self.asked, "sealed", || self.readiness.why_not()) => Ok(None),
        }
    }

    async fn join(&mut self, configured: &crate::config::JoinConfig) -> anyhow::Result<Identity> {
        self.readiness.set(Phase::Waiting { until: "a member of the cluster admits it".to_owned() });
        let connector = Arc::new(TlsConnector(NodeConnector::new(self.peer_keeper.clone(), CONNECT_MS_MAX)));
        tokio::select! {
            joined = join::join(&self.config, configured, connector, self.readiness.shared_phase()) => joined,
            () = answer_while_waiting(&mut self.asked, "waiting", || self.readiness.why_not()) => anyhow::bail!("the control socket closed"),
        }
    }

    async fn run_member(mut self, member: Member, ended: impl Future<Output = ()>) -> anyhow::Result<Next> {
        self.readiness.next_start().lock().personal = Arc::downgrade(&member.personal);
        let mut stored_level = StoredLevel::default();
        self.readiness.set(Phase::Serving);
        tracing::info!(node = %member.handle.node(), "serving");
        let patience = Duration::from_millis(self.config.shutdown_ms);
        if let Some(rotation) = &self.rotation {
            self.tasks.until_done(
                "key_rotation",
                (rotation.clone(), self.stop.clone()),
                |(rotation, stop)| rotation.watch(stop),
            );
            let reencryptor = Reencryptor {
                stored: member.stored(self.directory.clone()),
                rotation: rotation.clone(),
                bytes_per_second: self.config.keys.reseal_bytes_per_second,
            };
            self.tasks.until_done("reencryption", (reencryptor, self.stop.clone()), |(reencryptor, stop)| {
                reencryptor.run(stop)
            });
        }
        let mut ended = std::pin::pin!(ended);
        let mut restart_turn = std::pin::pin!(timing_change::wait_for_turn(
            self.config.clone(),
            self.directory.clone(),
            member.handle.clone()
        ));
        loop {
            tokio::select! {
                () = tokio::time::sleep(LEVEL_CHECK_INTERVAL) => stored_level.update(&member.handle, &self.directory),
                () = &mut ended => {
                    tracing::info!("shutting down");
                    stored_level.update(&member.handle, &self.directory);
                    self.readiness.set(Phase::Draining);
                    return member.stop(Instant::now() + patience, &self.front).await.map(|()| Next::End);
                }
                () = &mut restart_turn => {
                    tracing::info!("the cluster's Raft timing changed: restarting to apply it");
                    self.readiness.set(Phase::Draining);
                    let stopping = member.stop(Instant::now() + patience, &self.front);
                    // A shutdown request that arrives now must also cancel the restart.
                    let (stopped, end_requested) = timing_change::stop_watching(stopping, ended.as_mut()).await;
                    stopped?;
                    if end_requested {
                        tracing::info!("shutdown requested: not restarting");
                        return Ok(Next::End);
                    }
                    return Ok(Next::Restart);
                }
                why = member.failed() => {
                    self.readiness.set(Phase::Failed(why.clone()));
                    tracing::error!(%why, "the node failed and is exiting");
                    let _ = member.stop(Instant::now() + Duration::from_secs(1), &self.front).await;
                    anyhow::bail!("the node failed: {why}");
                }
                asked = self.asked.recv() => match asked {
                    Some((ControlRequest::Leave, answer)) => {
                        if let Err(why) = check_leave(&member.handle).await {
                            drop(answer.send(failed("MEMBERSHIP_REFUSED", why)));
                            continue;
                        }
                        self.readiness.set(Phase::Draining);
                        let left = member.leave(Instant::now() + patience, &self.front).await;
                        drop(answer.send(match &left {
                            Ok(()) => ControlAnswer::Left,
                            Err(error) => failed("LEAVE_FAILED", format!("{error:#}; the node is still a member, and restarts")),
                        }));
                        // Gives the answer time to reach the client.
                        tokio::time::sleep(Duration::from_millis(100)).await;
                        // A voter that stayed down could cost the cluster its quorum.
                        return Ok(if left.is_ok() { Next::End } else { Next::Restart });
                    }
                    Some((ControlRequest::RotateKeys, answer)) => {
                        // Runs as its own task, because a key provider may be slow.
                        tokio::spawn(rotate_keys(self.rotation.clone(), answer));
                    }
                    Some((ControlRequest::RewrapKeys, answer)) => {
                        tokio::spawn(rewrap_keys(self.rotation.clone(), answer));
                    }
                    Some((request, answer)) => drop(answer.send(self.answer(&member, &request).await)),
                    None => {
                        let _ = member.stop(Instant::now() + patience, &self.front).await;
                        anyhow::bail!("the control socket closed");
                    }
                }
            }
        }
    }

    async fn answer(&self, member: &Member, request: &ControlRequest) -> ControlAnswer {
        match request {
            ControlRequest::Status => {
                let why_not = self.readiness.why_not();
                ControlAnswer::Status {
                    phase: self.readiness.phase().name().to_owned(),
                    node: Some(member.handle.node().0),
                    ready: why_not.is_none(),
                    why_not,
                }
            }
            ControlRequest::ShowKeys => match &self.rotation {
                Some(rotation) => {
                    let ring = rotation.ring().await;
                    let keys = ring.data_keys().into_iter().map(|(id, wrapped_by, made_ms)| DataKeyInfo {
                        id,
                        seals: id == ring.current(),
                        wrapped_by,
                        made_ms,
                        named_by: rotation.progress().named(id),
                    });
                    let keys = keys.collect();
                    let mut wraps = ring.uses();
                    for (key, uses) in member.personal.tenant_wraps() {
                        wraps.entry(key).or_default().extend(uses);
                    }
                    let newest = self
                        .config
                        .archive
                        .as_ref()
                        .and_then(|_| archive_key::newest(&member.handle.state()));
                    let archive_key = newest.map(|(number, created_at)| (number, created_at.0));
                    ControlAnswer::Keys { keys, wraps, resealing: rotation.progress().status(), archive_key }
                }
                None => failed("PLAINTEXT", "the data directory is not encrypted".to_owned()),
            },
            ControlRequest::RotateArchiveKey => match Box::pin(archive_key::rotate(&member.handle)).await {
                Ok(number) => ControlAnswer::ArchiveKeyRotated { number },
                Err(error) => failed("KEYS_NOT_ROTATED", format!("{error:#}")),
            },
            ControlRequest::RecoverAdmin { administrator } => {
                recover_admin(&member.handle, administrator).await
            }
            ControlRequest::AcceptLogLoss => log_damage::accept_loss(&member.handle).await,
            ControlRequest::Init { .. } => {
                let message = "this node is already a member of a cluster; if the administrator's key is lost, \
                               `only1mcp recover-admin` creates a new one";
                failed("CLUSTER_ALREADY_FORMED", message.to_owned())
            }
            ControlRequest::Leave | ControlRequest::RotateKeys | ControlRequest::RewrapKeys => {
                failed("BUSY", "the node is leaving".to_owned())
            }
        }
    }
}

async fn recover_admin(handle: &Handle, administrator: &str) -> ControlAnswer {
    let made = form::recover_administrator(handle, administrator).await;
    let made = made.map_err(|error| founding::name_operators(error, &handle.state(), administrator));
    key_answer(made, handle.node().0)
}

fn key_answer(made: anyhow::Result<(String, only1mcp_domain::ids::Digest)>, node: u64) -> ControlAnswer {
    match made {
        Ok((key, cluster_id)) => {
            ControlAnswer::AdministratorKey { key, cluster_id: cluster_id.to_string(), node }
        }
        Err(error) => failed("FAILED", format!("{error:#}")),
    }
}

async fn rotate_keys(rotation: Option<Arc<Rotation>>, answer: tokio::sync::oneshot::Sender<ControlAnswer>) {
    let made = match rotation {
        Some(rotation) => match rotation.rotate().await {
            Ok(data_key) => ControlAnswer::KeysRotated { data_key },
            Err(error) => failed("KEYS_NOT_ROTATED", error.to_string()),
        },
        None => failed("PLAINTEXT", "the data directory is not encrypted".to_owned()),
    };
    drop(answer.send(made));
}

async fn rewrap_keys(rotation: Option<Arc<Rotation>>, answer: tokio::sync::oneshot::Sender<ControlAnswer>) {
    let made = match rotation {
        Some(rotation) => match rotation.rewrap(false).await {
            Ok(()) => ControlAnswer::KeysRewrapped,
            Err(error) => failed("KEYS_NOT_RENEWED", error.to_string()),
        },
        None => failed("PLAINTEXT", "the data directory is not encrypted".to_owned()),
    };
    drop(answer.send(made));
}

fn not_ready(request: &ControlRequest, phase: &str, why: &str) -> ControlAnswer {
    match request {
        ControlRequest::Status => ControlAnswer::Status {
            phase: phase.to_owned(),
            node: None,
            ready: false,
            why_not: Some(format!("the node {why}")),
        },
        _ => failed("NOT_READY", format!("the node {why}")),
    }
}

/// Works as [`answer_while_waiting`], for a node whose consensus runs.
async fn answer_while_starting(
    asked: &mut mpsc::Receiver<PendingRequest>,
    handle: &only1mcp_consensus::Handle,
    readiness: &Readiness,
) {
    while let Some((request, answer)) = asked.recv().await {
        let response = match request {
            ControlRequest::AcceptLogLoss => log_damage::accept_loss(handle).await,
            // An old cluster needs an operator to raise its level.
            ControlRequest::RecoverAdmin { administrator } if raise::is_old(&handle.state()) => {
                recover_admin(handle, &administrator).await
            }
            _ => not_ready(&request, "starting", &readiness.why_not().unwrap_or_default()),
        };
        drop(answer.send(response));
    }
}

/// Answers requests while the node waits. Returns only when the control socket closes.
async fn answer_while_waiting(
    asked: &mut mpsc::Receiver<PendingRequest>,
    phase: &str,
    why: impl Fn() -> Option<String>,
) {
    while let Some((request, answer)) = asked.recv().await {
        drop(answer.send(not_ready(&request, phase, &why().unwrap_or_default())));
    }
}
