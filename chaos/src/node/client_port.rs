//! The port for simulated clients, with one line for each request and answer. What a client is promised is reported to
//! the oracle here, when the answer may leave the node.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_cluster::{CallFacts, CallerInfo, Identity};
use only1mcp_consensus::MembershipError;
use only1mcp_consensus::{Handle, ProposeError};
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{ApiKeyId, Digest, GrantId, NodeId, PrincipalId, TenantId};
use only1mcp_domain::model::NodeRole;
use only1mcp_enforcer::{Clock as _, Enforcer};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::time::{Instant, sleep, timeout_at};
use turmoil::net::{TcpListener, TcpStream};

use super::{Answer, CallRequest, Request, SimHost, agent_call};
use crate::agent;
use crate::coincidences;
use crate::fixtures;
use crate::invariants::admin::has_grant;
use crate::linear::Level;
use crate::oracle::{Life, RefusedCall};
use crate::prices;
use crate::registrar::STALENESS_MS_MAX;
use crate::shared::locked;

pub(super) const ADMIT_WITHIN: Duration = Duration::from_secs(8);
const PAUSE_LOOK: Duration = Duration::from_millis(5);
const WRITE_WITHIN: Duration = Duration::from_secs(3);

/// Returns the command id of one step of an operation on a node, the same at every attempt.
fn operation(step: u8, node: NodeId) -> [u8; 16] {
    let mut id = [step; 16];
    id.iter_mut().zip(node.0.to_be_bytes()).for_each(|(byte, of_node)| *byte = of_node);
    id
}

struct ClientPort {
    host: Arc<SimHost>,
    life: Life,
    handle: Handle,
    enforcer: Arc<Enforcer>,
}

pub async fn serve(
    host: Arc<SimHost>,
    life: Life,
    listener: TcpListener,
    handle: Handle,
    enforcer: Arc<Enforcer>,
) {
    let port = Arc::new(ClientPort { host, life, handle, enforcer });
    while let Ok((stream, _)) = listener.accept().await {
        let port = port.clone();
        tokio::spawn(async move { port.answer(stream).await });
    }
}

impl ClientPort {
    async fn answer(&self, stream: TcpStream) {
        let (read, mut write) = stream.into_split();
        let mut line = String::new();
        let read = BufReader::new(read).read_line(&mut line).await;
        let Some(request) = read.ok().and_then(|_| Request::parse(&line)) else { return };
        let answer = match request {
            Request::Call(request) => self.call(&request, None).await,
            Request::RunCall(run, request) => self.call(&request, ApiKeyId::new(run).ok()).await,
            Request::AgentCall(item) => match Self::facts(agent::TENANT, agent::PRINCIPAL, None) {
                Some(facts) => {
                    agent_call::serve(&self.host.shared, self.life, &self.enforcer, &facts, &item).await
                }
                None => None,
            },
            Request::Write(number) => self.write(number).await,
            Request::ReadGrant(grant) => self.read_grant(&grant).await,
            Request::ReadRegister { register, level, revision_min } => {
                self.read_register(register, level, revision_min).await
            }
            Request::Remove(node) => self.remove(NodeId(node)).await,
            Request::Admit(node) => self.admit(NodeId(node)).await,
            Request::Promote(node) => self.promote(NodeId(node)).await,
            Request::Transfer(node) => {
                let moved = self.handle.transfer_leader(NodeId(node), Instant::now() + WRITE_WITHIN).await;
                Some(if moved.is_ok() { Answer::Done } else { Answer::Unknown })
            }
        };
        if let Some(answer) = answer {
            // The client may have disconnected, but the promise still holds.
            let _ = write.write_all(format!("{answer}\n").as_bytes()).await;
        }
    }

    fn facts(tenant: &str, principal: &str, run: Option<ApiKeyId>) -> Option<CallFacts<'static>> {
        let tenant = TenantId::new(tenant).ok()?;
        let key = run.or_else(|| fixtures::key_of(&tenant, principal).ok())?;
        let identity = Identity::of_key(tenant, PrincipalId::new(principal).ok()?, key);
        Some(CallFacts::owning(CallerInfo { user_agent: "sim".to_owned(), ..CallerInfo::new(identity) }))
    }

    /// Makes a call as the gateway does.
    async fn call(&self, request: &CallRequest, run: Option<ApiKeyId>) -> Option<Answer> {
        let CallRequest { tenant, principal, .. } = request;
        let facts = Self::facts(tenant, principal, run)?;
        let upstream = fixtures::upstream_id().ok()?;
        let shared = &self.host.shared;
        let barred = locked(&shared.oracle).barred(&facts.caller.tenant, principal);
        let asked_ms = shared.time.ms();
        let deadline = Instant::now() + ADMIT_WITHIN;
        let admitted = self
            .enforcer
            .admit(&facts, ItemKind::Tool, fixtures::TOOL, &upstream, Digest([5; 32]), deadline)
            .await;
        let admitted = match admitted {
            Ok(admitted) => admitted,
            Err(refused) => {
                let mut oracle = locked(&shared.oracle);
                oracle.refused.push(RefusedCall {
                    life: self.life,
                    decision: refused.decision,
                    tenant: tenant.clone(),
                    principal: principal.clone(),
                    reason: refused.reason.code(),
                });
                let (answer, count) = match refused.reason {
                    Reason::BudgetExceeded => (Answer::Exceeded, Some(&mut oracle.exceeded)),
                    Reason::BudgetUnavailable => (Answer::Unavailable, Some(&mut oracle.unavailable)),
                    _ => (Answer::Refused, None),
                };
                if let Some(count) = count {
                    *count = count.saturating_add(1);
                }
                return Some(answer);
            }
        };
        // INVARIANT: P4: the decision was made after the request, and on state no newer than this.
        let applied = self.enforcer.view().applied;
        let fresh = locked(&shared.watch).committed.check(asked_ms, STALENESS_MS_MAX, applied);
        shared.check("P4 freshness", fresh);
        let call = admitted.call();
        let admitted_once = locked(&shared.oracle).admitted(self.life, call, asked_ms);
        shared.check("each call is admitted once", admitted_once);
        // After a pause between check and dispatch, everything may have changed.
        self.host.admitted();
        if self.host.is_paused() {
            while self.host.is_paused() {
                sleep(PAUSE_LOOK).await;
            }
            locked(&shared.oracle).count_coincidence(coincidences::PAUSED);
        }
        sleep(Duration::from_millis(request.work_ms)).await;
        if request.gives_up {
            return None;
        }
        let Ok(receipt) = admitted.sealed().await else {
            locked(&shared.oracle).withheld(call);
            // The receipt has the reason. That the end is recorded is checked in the chain.
            let _ = admitted.complete(CallOutcome::Withheld, Digest::default(), 0).await;
            return Some(Answer::Withheld);
        };
        locked(&shared.oracle).used(call, request.used);
        let used = prices::reported_usage(request.used);
        if admitted.settle(CallOutcome::Success, Digest([6; 32]), prices::RESULT_BYTES, &used).await.is_err()
        {
            return Some(Answer::Withheld);
        }
        // INVARIANT: P2: from here on the answer may have left the node.
        let promised = locked(&shared.oracle).sealed(call, receipt.audit);
        shared.check("P2", promised);
        // INVARIANT: P4: a right that was revoked before the call is noticed when the admission is applied, at the
        // latest.
        if barred.is_some() && barred == locked(&shared.oracle).barred(&facts.caller.tenant, principal) {
            shared.violated(
                "P4",
                format_args!(
                    "call {call} of {tenant}/{principal} was answered, though the right was revoked before"
                ),
            );
        }
        Some(Answer::Sealed)
    }

    async fn write(&self, number: usize) -> Option<Answer> {
        let entry = locked(&self.host.shared.writes).get(number).cloned()?;
        Some(self.propose(entry).await)
    }

    async fn propose(&self, mut entry: Entry) -> Answer {
        entry.observed_at.0 = self.host.clock.now_ms();
        match self.handle.propose(entry, Instant::now() + WRITE_WITHIN).await {
            Ok(committed) => match committed.outcome {
                Ok(_) => Answer::Done,
                Err(rejection) => {
                    self.host.shared.trace.line(&self.host.name, format_args!("rejects: {rejection}"));
                    Answer::Rejected
                }
            },
            Err(ProposeError::NotReady) => Answer::NotReady,
            Err(_) => Answer::Unknown,
        }
    }

    async fn remove(&self, node: NodeId) -> Option<Answer> {
        let command = Command::RemoveNode { node, lose_journal: true, voters: 0 };
        let mut entry = fixtures::write(operation(1, node), command).ok()?;
        entry.observed_at.0 = self.host.clock.now_ms();
        Some(match self.handle.remove_member(entry, Instant::now() + WRITE_WITHIN).await {
            Ok(committed) if committed.outcome.is_ok() => Answer::Done,
            Ok(_) | Err(MembershipError::Refused { .. }) => Answer::Rejected,
            Err(_) => Answer::Unknown,
        })
    }

    async fn admit(&self, node: NodeId) -> Option<Answer> {
        let [token, register] = fixtures::admit_node(node).ok()?;
        let rejected = locked(&self.host.shared.oracle).rejected_joins;
        let id = |step| (u128::from_be_bytes(operation(step, node)) ^ u128::from(rejected)).to_be_bytes();
        let answer = self.propose(fixtures::write(id(2), token).ok()?).await;
        // A token from an earlier attempt is rejected, which does no harm: nobody here needs its secret.
        if !matches!(answer, Answer::Done | Answer::Rejected) {
            return Some(answer);
        }
        let answer = self.propose(fixtures::local(id(3), register).ok()?).await;
        let state = self.handle.state();
        // A token does not survive a jump of log time.
        if answer == Answer::Rejected && self.host.shared.shape.is_severe {
            if !state.is_member(node) {
                locked(&self.host.shared.oracle).rejected_joins = rejected.saturating_add(1);
                return Some(Answer::Unknown);
            }
        } else if answer != Answer::Done {
            return Some(answer);
        }
        let added = self.handle.add_learner(node, Instant::now() + WRITE_WITHIN).await;
        Some(if added.is_ok() { Answer::Done } else { Answer::Unknown })
    }

    async fn promote(&self, node: NodeId) -> Option<Answer> {
        if self.handle.promote(node, Instant::now() + WRITE_WITHIN).await.is_err() {
            return Some(Answer::Unknown);
        }
        let command = Command::SetNodeRole { node, role: NodeRole::Voter };
        Some(self.propose(fixtures::write(operation(4, node), command).ok()?).await)
    }

    async fn read_grant(&self, grant: &str) -> Option<Answer> {
        let grant = GrantId::new(grant).ok()?;
        let deadline = Instant::now() + WRITE_WITHIN;
        let Ok(index) = self.handle.read_index(deadline).await else { return Some(Answer::NotReady) };
        let Ok(state) = self.handle.wait_applied(index, deadline).await else {
            return Some(Answer::NotReady);
        };
        Some(if has_grant(&state, &grant) { Answer::There } else { Answer::Gone })
    }

    /// Reads as the admin port does, from the state that calls are decided on.
    async fn read_register(&self, register: u64, level: Level, revision_min: u64) -> Option<Answer> {
        let deadline = Instant::now() + WRITE_WITHIN;
        let index = match level {
            Level::Linearizable => self.handle.read_index(deadline).await,
            Level::Lease => self.handle.read_lease(deadline).await,
            Level::Local { .. } => Ok(revision_min),
        };
        let Ok(index) = index else { return Some(Answer::NotReady) };
        if timeout_at(deadline, self.enforcer.wait_view(index)).await.is_err() {
            return Some(Answer::NotReady);
        }
        let view = match level {
            Level::Local { staleness_ms_max } => self.enforcer.view_within(staleness_ms_max),
            Level::Linearizable | Level::Lease => Some(self.enforcer.view()),
        };
        let Some(view) = view else { return Some(Answer::NotReady) };
        if let Level::Local { staleness_ms_max } = level {
            let shared = &self.host.shared;
            let now_ms = shared.time.ms();
            let fresh = locked(&shared.watch).committed.check(now_ms, staleness_ms_max, view.applied);
            shared.check("P8 local reads", fresh);
        }
        let (value, revision) = fixtures::register_in(&view.state, register).unwrap_or_default();
        Some(Answer::Holds { index: view.state.last_applied, value, revision })
    }
}
