//! What nodes remember of tasks whose approval is used or withdrawn. Results never enter the log: they stay in the memory of
//! the node that ran the call and of the others in its region, and a node that has none asks around.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use futures_util::future::join_all;
use only1mcp_domain::State;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_mcp_protocol::json::Message;
use only1mcp_mcp_runtime::peer_rpc;
use only1mcp_mcp_sessions::Session;
use only1mcp_pipeline::Checks;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::{Duration, Instant};
use tokio_util::sync::CancellationToken;

use crate::tasks::state::TaskHandler;
use crate::waiting::KEPT;

/// The method of these requests between nodes.
pub(crate) const RESULTS: &str = "parked-task";
/// Of one tenant on one node. Beyond them the oldest that have ended are forgotten.
const TASKS_MAX: usize = 1_024;
const BYTES_MAX: usize = 32 << 20;
/// A task whose node does not answer counts as lost, so this is generous.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);

/// Ordered so that the one that knows most is the greatest. Nodes of different versions read it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) enum Stage {
    Running,
    Cancelled,
    /// The call's answer, as JSON-RPC.
    Answered {
        at_ms: u64,
        answer: String,
        passed: Checks,
        /// The call was not admitted, so the answer has nothing of the upstream.
        is_refusal: bool,
    },
}

#[derive(Serialize, Deserialize)]
struct StageMessage {
    tenant: String,
    approval: String,
    /// `None` only asks.
    stage: Option<Stage>,
}

/// An upstream's request to the client of a running task, and the checks that it has passed.
pub(super) type Question = (Arc<Session>, Arc<Message>, Checks);

struct TaskEntry {
    approval: RecordId,
    stage: Stage,
    since: Instant,
    cancelled: CancellationToken,
    question: Option<Question>,
}

impl TaskEntry {
    fn bytes(&self) -> usize {
        let Stage::Answered { answer, passed, .. } = &self.stage else { return 0 };
        answer.len() + passed.input.text().map_or(0, str::len)
    }
}

#[derive(Default)]
pub(crate) struct Results(Mutex<HashMap<TenantId, VecDeque<TaskEntry>>>);

impl Results {
    fn with<T>(&self, tenant: &TenantId, id: &RecordId, work: impl FnOnce(&mut TaskEntry) -> T) -> Option<T> {
        self.0.lock().get_mut(tenant)?.iter_mut().find(|entry| entry.approval == *id).map(work)
    }

    pub(super) fn stage(&self, tenant: &TenantId, id: &RecordId) -> Option<Stage> {
        self.with(tenant, id, |entry| entry.stage.clone())
    }

    pub(super) fn question(&self, tenant: &TenantId, id: &RecordId) -> Option<Question> {
        self.with(tenant, id, |entry| entry.question.clone()).flatten()
    }

    pub(super) fn ask(&self, tenant: &TenantId, id: &RecordId, question: Question) {
        self.with(tenant, id, |entry| entry.question = Some(question));
    }

    /// Sets the stage of a task, unless it has ended. Returns what cancels it, if it was not known before.
    pub(super) fn set(&self, tenant: &TenantId, id: &RecordId, stage: Stage) -> Option<CancellationToken> {
        let mut all = self.0.lock();
        let entries = all.entry(tenant.clone()).or_default();
        let made = match entries.iter_mut().find(|entry| entry.approval == *id) {
            Some(entry) => {
                if entry.stage == Stage::Running && stage != Stage::Running {
                    entry.cancelled.cancel();
                    (entry.stage, entry.since, entry.question) = (stage, Instant::now(), None);
                }
                None
            }
            None => {
                let (approval, since, cancelled) = (id.clone(), Instant::now(), CancellationToken::new());
                entries.push_back(TaskEntry {
                    approval,
                    stage,
                    since,
                    cancelled: cancelled.clone(),
                    question: None,
                });
                Some(cancelled)
            }
        };
        let (mut count, mut bytes) = (entries.len(), entries.iter().map(TaskEntry::bytes).sum::<usize>());
        entries.retain(|entry| {
            let goes = (count > TASKS_MAX || bytes > BYTES_MAX)
                && entry.stage != Stage::Running
                && entry.approval != *id;
            if goes {
                (count, bytes) = (count - 1, bytes - entry.bytes());
            }
            !goes
        });
        made
    }

    /// Forgets a task whose call was not sent, so that the approvals say again how it stands.
    pub(super) fn forget_unsent(&self, tenant: &TenantId, id: &RecordId) {
        if let Some(entries) = self.0.lock().get_mut(tenant) {
            entries.retain(|entry| entry.approval != *id || entry.stage != Stage::Running);
        }
    }

    /// A task that has ended before its approval is remembered as long as that lasts, or it would run again.
    pub(crate) fn remove_old(&self, state: &State) {
        self.0.lock().retain(|tenant, entries| {
            entries.retain(|TaskEntry { stage, since, approval, .. }| {
                *stage == Stage::Running
                    || since.elapsed() < KEPT
                    || state.approval(tenant, approval).is_some()
            });
            !entries.is_empty()
        });
    }

    /// Answers another node.
    pub(crate) fn answer(&self, request: &[u8]) -> Option<Vec<u8>> {
        let StageMessage { tenant, approval, stage } = serde_json::from_slice(request).ok()?;
        let (tenant, id) = (TenantId::new(&tenant).ok()?, RecordId::new(&approval).ok()?);
        let known = match stage {
            None => self.stage(&tenant, &id),
            Some(stage) => {
                self.set(&tenant, &id, stage);
                None
            }
        };
        serde_json::to_vec(&known).ok()
    }
}

impl TaskHandler {
    /// Reports a task's result to the tenant's other nodes, or queries them if `stage` is `None`. INVARIANT: P7
    pub(super) async fn exchange_stage(
        &self,
        tenant: &TenantId,
        id: &RecordId,
        stage: Option<Stage>,
    ) -> Option<Stage> {
        let own = self.cluster.node();
        let nodes = match stage {
            Some(Stage::Answered { .. }) => self.homes.in_region_of(own),
            Some(Stage::Running | Stage::Cancelled) | None => self.homes.others(),
        };
        let request = StageMessage { tenant: tenant.to_string(), approval: id.to_string(), stage };
        let nodes = nodes.into_iter().filter(|node| *node != own && self.placement.runs_on(tenant, *node));
        let asked = nodes
            .map(|node| peer_rpc::ask::<Option<Stage>>(&*self.homes, ANSWER_WITHIN, node, RESULTS, &request));
        join_all(asked).await.into_iter().flatten().flatten().max()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(number: usize) -> (TenantId, RecordId) {
        (TenantId::new("acme").unwrap(), RecordId::new(format!("a{number}")).unwrap())
    }

    #[test]
    fn beyond_the_bounds_the_oldest_that_have_ended_are_forgotten() {
        for (count, bytes) in [(TASKS_MAX - 1, 0), (4, BYTES_MAX / 4)] {
            let results = Results::default();
            let set = |number, stage| results.set(&names(number).0, &names(number).1, stage);
            let has = |number| results.stage(&names(number).0, &names(number).1).is_some();
            let answered = || Stage::Answered {
                at_ms: 0,
                answer: "x".repeat(bytes),
                passed: Checks::default(),
                is_refusal: false,
            };
            set(0, Stage::Running);
            (1..=count).for_each(|number| drop(set(number, answered())));
            assert!(has(1));
            set(count + 1, answered());
            assert!(has(0) && !has(1) && has(2) && has(count + 1));
        }
    }
}
