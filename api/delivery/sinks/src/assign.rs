//! Assigns singleton jobs to nodes. A job goes to the live node with the fewest jobs and stays there while that node is
//! up, so a node that rejoins causes no reassignment. Only a job that reads personal data moves, into its tenant's
//! data region.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use only1mcp_domain::State;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::{JobId, SingletonJob};

use crate::attempt::REQUEST_TIMEOUT;

/// Assignments in one round. The rest follow in the next.
const ROUND_MAX: usize = 64;

/// An assignment of a singleton job to `node`. It takes effect only if the job's fence is still `after`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Assignment {
    pub job: JobId,
    pub node: NodeId,
    pub after: u64,
}

/// Returns how long a node must be unresponsive before its jobs are reassigned. By then it has stopped sending: it
/// starts no request once its state is stale, and every request has a timeout.
pub fn silence(staleness_ms_max: u64) -> Duration {
    const MARGIN: Duration = Duration::from_secs(1);
    REQUEST_TIMEOUT + Duration::from_millis(staleness_ms_max.saturating_mul(11) / 10) + MARGIN
}

/// Plans the assignments for the leader to propose. `alive` lists the responsive nodes.
pub fn plan(state: &State, alive: &BTreeSet<NodeId>) -> Vec<Assignment> {
    let mut load: BTreeMap<NodeId, usize> = alive.iter().map(|node| (*node, 0)).collect();
    let mut unassigned = Vec::new();
    let (retention, controls, new_job) = (JobId::Retention, JobId::Controls, SingletonJob::unassigned());
    // No request creates the retention job.
    if !state.singleton_jobs.contains_key(&retention) {
        unassigned.push((&retention, &new_job));
    }
    if !state.plain.frameworks.is_empty() && !state.singleton_jobs.contains_key(&controls) {
        unassigned.push((&controls, &new_job));
    }
    for (id, job) in &state.singleton_jobs {
        let holder = job.node.filter(|node| may_hold(state, alive, id, *node));
        match holder.and_then(|node| load.get_mut(&node)) {
            Some(count) => *count += 1,
            None => unassigned.push((id, job)),
        }
    }
    let mut assignments = Vec::new();
    for (id, job) in unassigned.into_iter().take(ROUND_MAX) {
        let candidates = load.iter_mut().filter(|(node, _)| may_hold(state, alive, id, **node));
        let Some((node, count)) = candidates.min_by_key(|(_, count)| **count) else { break };
        *count += 1;
        assignments.push(Assignment { job: id.clone(), node: *node, after: job.assigned_at });
    }
    assignments
}

/// Schedules, sinks, alerts and lease checks read personal data, which only nodes in the tenant's data region
/// can decrypt. So they run elsewhere only while none of those is alive.
fn may_hold(state: &State, alive: &BTreeSet<NodeId>, job: &JobId, node: NodeId) -> bool {
    let tenant = match job {
        JobId::Schedule { tenant, .. }
        | JobId::Sink { tenant, .. }
        | JobId::Watch { tenant, .. }
        | JobId::Provider { tenant, .. } => tenant,
        JobId::Webhook { .. } | JobId::Backup | JobId::Controls | JobId::Retention => return true,
    };
    let Some(tenant) = state.tenants.get(tenant).filter(|tenant| tenant.value.key.is_some()) else {
        return true;
    };
    let is_in_region = |node: &NodeId| {
        state.nodes.get(node).is_some_and(|record| record.value.region == tenant.value.data_region)
    };
    is_in_region(&node) || !alive.iter().any(is_in_region)
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::{AuditIndex, TenantId, WebhookId};
    use only1mcp_domain::time::TimestampMs;

    use super::*;

    fn state(holders: &[Option<u64>]) -> State {
        let mut state = State::default();
        for (at, holder) in holders.iter().enumerate() {
            let webhook = WebhookId::new(format!("w{at:04}")).unwrap();
            let job = SingletonJob {
                node: holder.map(NodeId),
                assigned_at: 10 + at as u64,
                cursor: AuditIndex(0),
                attempts: 0,
                last_error: String::new(),
                reported_at: TimestampMs(0),
                backups: None,
            };
            state
                .singleton_jobs
                .insert(JobId::Webhook { tenant: TenantId::new("acme").unwrap(), webhook }, job);
        }
        state
    }

    fn planned(holders: &[Option<u64>], alive: &[u64]) -> Vec<(u64, u64)> {
        let alive = alive.iter().map(|node| NodeId(*node)).collect();
        plan(&state(holders), &alive).into_iter().map(|a| (a.node.0, a.after)).collect()
    }

    #[test]
    fn duty_goes_to_the_least_loaded_node_and_stays() {
        // The retention job, which does not exist yet, comes first.
        assert_eq!(planned(&[None], &[1, 2, 3]), [(1, 0), (2, 10)]);
        assert_eq!(planned(&[Some(1), None, None], &[1, 2, 3]), [(2, 0), (3, 11), (1, 12)]);
        assert_eq!(planned(&[Some(2), Some(2)], &[1, 2, 3]), [(1, 0)]);
        assert_eq!(planned(&[Some(2), Some(2), Some(1)], &[1, 3]), [(3, 0), (1, 10), (3, 11)]);
        assert!(planned(&[None, Some(9)], &[]).is_empty());
    }

    #[test]
    fn round_max() {
        let many = vec![None; ROUND_MAX];
        assert_eq!(planned(&many[1..], &[1]).len(), ROUND_MAX);
        assert_eq!(planned(&many, &[1]).len(), ROUND_MAX);
    }

    #[test]
    fn silence_outlasts_requests_of_a_cut_off_node() {
        assert!(silence(2_000) > REQUEST_TIMEOUT + Duration::from_millis(2_000));
        assert!(silence(u64::MAX) > REQUEST_TIMEOUT);
    }
}
