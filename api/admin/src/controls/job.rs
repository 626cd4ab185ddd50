//! The singleton job that checks the controls of all tenants with a framework. Its cursor is the last audit event that it
//! has verified, and its error is the fault that it found in the chain.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_controls::{Directory, Nodes, check_report};
use only1mcp_domain::State;
use only1mcp_domain::command::{Command, Entry, JobProgress};
use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_domain::model::{JobId, SingletonJob};
use only1mcp_domain::time::TimestampMs;
use tokio::time::{Duration, Instant, sleep};

use super::nodes;
use crate::audit::verify::verify_range;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::{Consistency, Ports};

/// How often a node looks whether a round is due.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The time between two rounds that read the members and verify the chain.
const FULL_INTERVAL: Duration = Duration::from_secs(60);
/// The same after a failure, or while a member does not answer.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// The events that one round verifies. The first round starts this far before the head.
const VERIFY_EVENTS: u64 = 1 << 20;
/// After a round, the job rests this many times as long as the round took.
const REST_FACTOR: u32 = 4;

/// What the holder remembers of its last round.
struct Round {
    fence: u64,
    /// The policy revision and the number of frameworks. When they change, the tenants are checked again at once.
    configuration: (u64, usize),
    nodes: Arc<Nodes>,
    next_full: Instant,
}

/// Runs as long as the node, and works while the node holds the job.
pub async fn check_controls(ports: Ports) {
    let core = Core::new(ports);
    let mut last: Option<Round> = None;
    loop {
        sleep(POLL_INTERVAL).await;
        let state = core.ports.cluster.view().state;
        let has_work = !state.plain.frameworks.is_empty() || !state.plain.check_results.is_empty();
        let Some(fence) = held_job(&core, &state).filter(|_| has_work).map(|job| job.assigned_at) else {
            continue;
        };
        let (began, configuration) =
            (Instant::now(), (state.policy_revision.0, state.plain.frameworks.len()));
        drop(state);
        last = last.filter(|round| round.fence == fence && began < round.next_full);
        if last.as_ref().is_some_and(|round| round.configuration == configuration) {
            continue;
        }
        match Box::pin(run_round(&core, last.take(), fence, configuration)).await {
            Ok(round) => last = Some(round),
            Err(error) => {
                tracing::warn!(
                    code = "CONTROLS_NOT_CHECKED",
                    error,
                    "the results of control checks were not recorded"
                );
                sleep(RETRY_INTERVAL).await;
            }
        }
        sleep((began.elapsed() * REST_FACTOR).min(FULL_INTERVAL)).await;
    }
}

fn held_job<'s>(core: &Core, state: &'s State) -> Option<&'s SingletonJob> {
    state.singleton_jobs.get(&JobId::Controls).filter(|job| job.node == Some(core.ports.cluster.node()))
}

/// Checks all tenants. Without a `recent` round, it first verifies the chain and reads the members.
async fn run_round(
    core: &Core,
    recent: Option<Round>,
    fence: u64,
    configuration: (u64, usize),
) -> Result<Round, String> {
    let round = match recent {
        Some(recent) => Round { configuration, ..recent },
        None => {
            let state = current_state(core).await?;
            let is_verified = verify_chain(core, &state, fence).await?;
            let nodes = Arc::new(nodes::read(core).await);
            let is_known = is_verified && nodes.is_complete && nodes.directory != Directory::Unknown;
            let interval = if is_known { FULL_INTERVAL } else { RETRY_INTERVAL };
            Round { fence, configuration, nodes, next_full: Instant::now() + interval }
        }
    };
    // A node that lags must not record a status that has already changed again, or miss the verification above.
    let state = current_state(core).await?;
    let keys = state.plain.frameworks.keys().chain(state.plain.check_results.keys());
    let tenants: BTreeSet<TenantId> = keys.map(|(tenant, _)| tenant.clone()).collect();
    for tenant in tenants {
        let (state, nodes) = (core.ports.cluster.view().state, round.nodes.clone());
        let checked = tokio::task::spawn_blocking(move || check_report(&state, &tenant, &nodes, fence));
        if let Some(report) = checked.await.map_err(|error| error.to_string())? {
            propose(core, Command::RecordChecks(Box::new(report))).await?;
        }
    }
    Ok(round)
}

async fn current_state(core: &Core) -> Result<Arc<State>, String> {
    let read = core.ports.cluster.consistent(Consistency::Linearizable, Instant::now() + PROPOSE_TIMEOUT);
    Ok(read.await.map_err(|error| error.to_string())?.state)
}

/// Verifies the next events after the cursor, and reports the result. Returns whether it has reached the head.
async fn verify_chain(core: &Core, state: &State, fence: u64) -> Result<bool, String> {
    let Some(job) = held_job(core, state) else { return Ok(false) };
    let head = state.chain.index.0;
    let after = if job.cursor.0 == 0 { head.saturating_sub(VERIFY_EVENTS) } else { job.cursor.0 };
    let to = head.min(after.saturating_add(VERIFY_EVENTS));
    let (cursor, last_error) = match verify_range(core, state.chain, after + 1, to).await {
        Ok((_, None)) => (to, String::new()),
        Ok((_, Some((index, fault)))) => {
            tracing::error!(code = "CHAIN_NOT_VERIFIED", index, %fault, "the audit chain does not verify on this node");
            (index.saturating_sub(1).max(after), format!("event {index} does not verify"))
        }
        Err(AdminError::AuditUnreadable) => (after, "the next events cannot be read".to_owned()),
        // A segment that is still being fetched is no fault. The check fails if that lasts.
        Err(error) => {
            tracing::warn!(code = "CONTROLS_NOT_CHECKED", %error, "new audit events were not verified");
            return Ok(false);
        }
    };
    let attempts = if last_error.is_empty() { 0 } else { job.attempts.saturating_add(1) };
    let progress =
        JobProgress { job: JobId::Controls, fence, cursor: AuditIndex(cursor), attempts, last_error };
    propose(core, Command::AdvanceJob(progress)).await?;
    Ok(cursor == head)
}

pub(crate) async fn propose(core: &Core, command: Command) -> Result<(), String> {
    let Ports { cluster, host, .. } = &core.ports;
    let entry = Entry::of_node(cluster.node(), TimestampMs(host.now_ms()), command);
    let committed =
        cluster.propose(entry, Instant::now() + PROPOSE_TIMEOUT).await.map_err(|error| error.to_string())?;
    committed.outcome.map(drop).map_err(|rejection| rejection.to_string())
}
