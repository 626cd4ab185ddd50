//! Runs singleton jobs: the leader assigns each to one node, which executes it.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_cluster::{SecretsPort as _, Tasks};
use only1mcp_consensus::{AppliedNote, Handle, ProposeError, Role};
use only1mcp_domain::State;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{AuditIndex, NodeId};
use only1mcp_domain::limits;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_enforcer::Enforcer;
use only1mcp_index::{Probe, Span, Step};
use only1mcp_node_protocols::members::own::node_entry;
use only1mcp_node_protocols::members::own::propose_own;
use only1mcp_node_protocols::retention;
use only1mcp_secrets::Resolver;
use only1mcp_sinks::ports::JobPort;
use only1mcp_sinks::{Runner, plan, silence};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::watch;
use tokio::time::{Duration, Instant, sleep};

use crate::host::{HostClock, HostEntropy};
use crate::serve::ports::sinks::SinksNode;

/// How often the leader checks that each job is assigned to a live node.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// How long notifications are batched before they are forwarded to the runner.
const GATHER_PAUSE: Duration = Duration::from_millis(50);
/// The timeout for a proposal.
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);

struct Port {
    secrets: Arc<Resolver>,
    handle: Handle,
    enforcer: Arc<Enforcer>,
}

impl JobPort for Port {
    fn node(&self) -> NodeId {
        self.handle.node()
    }

    fn state(&self) -> Arc<State> {
        self.secrets.with_values(&self.handle.state())
    }

    fn applied(&self) -> watch::Receiver<u64> {
        self.secrets.applied()
    }

    fn is_fresh(&self) -> bool {
        self.enforcer.freshness().is_fresh(staleness_ms_max(&self.handle.state()))
    }

    fn events(&self, from: AuditIndex, limit: usize) -> Result<Vec<ChainedEvent>, String> {
        self.handle.audit_events(from, limit).map_err(|error| error.to_string())
    }

    fn seek(&self, probe: &Probe, left: Span, reverse: bool) -> Step {
        self.handle.audit_seek(probe, left, reverse)
    }

    fn propose(&self, command: Command) -> BoxFuture<'_, Result<Result<Outcome, Rejection>, String>> {
        Box::pin(async move {
            let entry = node_entry(self.handle.node(), command);
            let proposed = self.handle.propose(entry, Instant::now() + PROPOSE_TIMEOUT).await;
            proposed.map(|committed| committed.outcome).map_err(|error: ProposeError| error.to_string())
        })
    }

    fn now_ms(&self) -> u64 {
        HostClock.now_ms()
    }

    fn random(&self) -> u64 {
        u64::from_be_bytes(HostEntropy.bytes())
    }
}

fn staleness_ms_max(state: &State) -> u64 {
    let settings = state.cluster.as_ref().map(|cluster| cluster.settings.value.staleness_ms_max);
    settings.unwrap_or(limits::STALENESS_MS_DEFAULT)
}

/// Starts the tasks that assign singleton jobs and run retention. The caller starts the returned runner of the other jobs.
pub fn start(
    handle: &Handle,
    enforcer: &Arc<Enforcer>,
    secrets: &Arc<Resolver>,
    node: SinksNode,
    threads: &only1mcp_ports::Threads,
    tasks: &mut Tasks,
) -> Runner {
    let notes = handle.notes();
    let port =
        Arc::new(Port { secrets: secrets.clone(), handle: handle.clone(), enforcer: enforcer.clone() });
    let runner = Runner::new(port, Arc::new(node));
    tasks.restarting("assign_jobs", handle.clone(), assign_jobs);
    tasks.restarting("retention", handle.clone(), retention::run);
    // It is notified of every entry, so it runs on the thread that applies them.
    let _with_consensus = threads.consensus.enter();
    tasks.essential("job_notifications", forward_notes(notes, runner.clone()));
    runner.with_supervisor(threads.supervisor.clone())
}

async fn forward_notes(mut notes: Receiver<Arc<AppliedNote>>, runner: Runner) {
    loop {
        match notes.recv().await {
            Ok(note) if note.resync => runner.handle_missed_notes(),
            Ok(note) => {
                runner.note(note.log_index, &note.effects);
                // Forward everything queued at once, to avoid one wakeup per entry on a busy node.
                if notes.is_empty() {
                    sleep(GATHER_PAUSE).await;
                }
            }
            Err(RecvError::Lagged(_)) => runner.handle_missed_notes(),
            Err(RecvError::Closed) => return,
        }
    }
}

/// Assigns jobs while this node leads. A job is reassigned if its owner was unresponsive for too long. For nodes that
/// have not responded to this leader yet, the time counts from its election.
async fn assign_jobs(handle: Handle) {
    let mut leads_since = None;
    loop {
        sleep(CHECK_INTERVAL).await;
        let status = handle.status();
        if status.role != Role::Leader {
            leads_since = None;
            continue;
        }
        let since = *leads_since.get_or_insert_with(Instant::now);
        let state = handle.state();
        let bound = silence(staleness_ms_max(&state));
        let heard = |ms: Option<u64>| ms.map_or(since.elapsed(), Duration::from_millis) < bound;
        let alive: BTreeSet<NodeId> = status
            .members
            .iter()
            .filter(|member| member.voter && (member.node == status.node || heard(member.last_heard_ms)))
            .map(|member| member.node)
            .filter(|node| state.is_member(*node))
            .collect();
        for only1mcp_sinks::Assignment { job, node, after } in plan(&state, &alive) {
            let job_text = job.to_string();
            let proposed =
                propose_own(&handle, Command::AssignJob { job, node, after }, PROPOSE_TIMEOUT).await;
            match proposed.map(|committed| committed.outcome) {
                Ok(Ok(_)) => tracing::info!(job = job_text, %node, "a singleton job was assigned"),
                Ok(Err(reason)) => tracing::info!(job = job_text, %reason, "a job assignment was rejected"),
                Err(error) => {
                    tracing::info!(job = job_text, %error, "a singleton job could not be assigned yet");
                    break;
                }
            }
        }
    }
}
