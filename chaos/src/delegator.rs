//! A simulated agent with subagents. In each round it starts a tree of runs, ends one branch, and spends the rest of the
//! top run's budget from all leaves on all nodes at once. It judges by the answers alone.

use only1mcp_domain::command::{Actor, Command, RecordCommand};
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, RoleId, TenantId};
use only1mcp_domain::model::{ApiKey, Grant, Measure, Run, SealMode, SelfService};
use only1mcp_domain::time::TimestampMs;
use tokio::time::{Duration, sleep, timeout};

use crate::agent::Built;
use crate::client::{Client, send_request};
use crate::node::{Answer, CallRequest, Request};
use crate::shared::locked;
use crate::{fixtures, prices};

const TENANT: &str = "runs";
const PRINCIPAL: &str = "agent";
/// Paths in the tree, each after its parent, with budgets in calls at their maximum cost. The children's add up to more
/// than the top's.
const TREE: [(&str, Option<i128>); 6] =
    [("t", Some(8)), ("ta", Some(3)), ("tax", None), ("tb", Some(20)), ("tc", None), ("tcx", Some(20))];
const ENDED_BRANCH: (&str, &str) = ("tc", "tcx");
const SPENDERS: [&str; 2] = ["tax", "tb"];
const WAVES_MAX: usize = 6;
/// It does not wait for a node that has failed, so that it makes several rounds while faults strike.
const ANSWER_WITHIN: Duration = Duration::from_millis(1_500);

struct Answered {
    path: &'static str,
    used: u64,
    answer: Answer,
}

fn run_id(round: u64, path: &str) -> Built<ApiKeyId> {
    Ok(ApiKeyId::new(format!("run-{round}-{path}"))?)
}

fn in_money(calls: i128) -> i128 {
    calls.saturating_mul(prices::declared(Measure::Cost))
}

fn setup_commands(tenant: &TenantId) -> Built<Vec<Command>> {
    let record = fixtures::without_quotas(fixtures::tenant(tenant, SealMode::Sealed));
    let records = [
        RecordCommand::CreateTenant(Box::new(record)),
        RecordCommand::PutUpstream { upstream: Box::new(fixtures::upstream(tenant)?), if_revision: None },
        RecordCommand::CreatePrincipal(fixtures::principal(tenant, PRINCIPAL)?),
        RecordCommand::CreateApiKey(fixtures::key(tenant, PRINCIPAL)?),
    ];
    let grant = Grant { role: RoleId::new("admin")?, ..fixtures::grant(tenant, "always", PRINCIPAL)? };
    let commands = records.into_iter().map(Command::Record).chain(prices::put(TENANT, fixtures::TOOL)?);
    Ok(commands.chain([Command::Record(RecordCommand::CreateGrant(grant))]).collect())
}

impl Client {
    /// Makes rounds until clients have to stop.
    pub async fn delegate(mut self) {
        if let Err(error) = self.make_rounds().await {
            self.shared
                .violated("the harness", format_args!("the records of runs could not be made: {error}"));
        }
    }

    async fn make_rounds(&mut self) -> Built<()> {
        let tenant = TenantId::new(TENANT)?;
        for command in setup_commands(&tenant)? {
            self.write(command, |_| {}).await;
        }
        for round in 0_u64.. {
            if self.is_over() {
                break;
            }
            for (path, calls) in TREE {
                self.start_run(&tenant, round, path, calls.map(in_money)).await?;
            }
            let mut answered = self.call_on_all_nodes(round, &[ENDED_BRANCH.1]).await?;
            self.end_run(&tenant, round, ENDED_BRANCH).await?;
            let is_exhausted = self.exhaust(round, &mut answered).await?;
            self.check_budgets(round, &answered);
            self.end_run(&tenant, round, ("t", "tax")).await?;
            let mut oracle = locked(&self.shared.oracle);
            oracle.agent.rounds = oracle.agent.rounds.saturating_add(is_exhausted.into());
        }
        Ok(())
    }

    async fn start_run(
        &mut self,
        tenant: &TenantId,
        round: u64,
        path: &str,
        budget: Option<i128>,
    ) -> Built<()> {
        let parent = match path.split_at(path.len().saturating_sub(1)).0 {
            "" => fixtures::key_of(tenant, PRINCIPAL)?,
            parent => run_id(round, parent)?,
        };
        let run = Some(Box::new(Run { budget_pico_usd: budget, ..Run::default() }));
        let key = ApiKey {
            id: run_id(round, path)?,
            expires_at: Some(TimestampMs(fixtures::BEGIN_MS).plus_ms(24 * 3_600_000)),
            self_service: Some(Box::new(SelfService { run, ..SelfService::default() })),
            ..fixtures::key(tenant, PRINCIPAL)?
        };
        let mut entry = fixtures::write(self.rng.bytes(), Command::Record(RecordCommand::CreateApiKey(key)))?;
        let principal = PrincipalId::new(PRINCIPAL)?;
        entry.actor = Actor { tenant: tenant.clone(), principal, key: Some(parent), ..entry.actor };
        self.write_entry(entry, |_| {}).await;
        Ok(())
    }

    /// INVARIANT: P4: once the end of a run is acknowledged, no call of a descendant is answered.
    async fn end_run(
        &mut self,
        tenant: &TenantId,
        round: u64,
        (path, descendant): (&str, &'static str),
    ) -> Built<()> {
        self.write(Command::RevokeApiKey { tenant: tenant.clone(), key: run_id(round, path)? }, |_| {}).await;
        if self
            .call_on_all_nodes(round, &[descendant])
            .await?
            .iter()
            .any(|call| call.answer == Answer::Sealed)
        {
            self.shared.violated(
                "P4 runs",
                format_args!("run-{round}-{descendant} was served after {path} had ended"),
            );
        }
        Ok(())
    }

    /// Returns whether the spenders were served, and then all refused for lack of money.
    async fn exhaust(&mut self, round: u64, answered: &mut Vec<Answered>) -> Built<bool> {
        for _ in 0..WAVES_MAX {
            let wave = self.call_on_all_nodes(round, &SPENDERS).await?;
            let is_exhausted = !wave.is_empty() && wave.iter().all(|call| call.answer == Answer::Exceeded);
            answered.extend(wave);
            if is_exhausted {
                return Ok(answered.iter().any(|call| call.answer == Answer::Sealed));
            }
            sleep(self.rng.ms(20, 200)).await;
        }
        Ok(false)
    }

    /// INVARIANT: P1: no call here uses more than it declared, so no overrun is allowed.
    fn check_budgets(&self, round: u64, answered: &[Answered]) {
        for (path, budget) in TREE.into_iter().filter_map(|(path, calls)| Some((path, in_money(calls?)))) {
            let served =
                answered.iter().filter(|call| call.answer == Answer::Sealed && call.path.starts_with(path));
            let spent = served.fold(0_i128, |sum, call| sum.saturating_add(prices::cost(call.used)));
            if spent > budget {
                self.shared.violated("P1 runs", format_args!("run-{round}-{path} spent {spent} of {budget}"));
            }
        }
    }

    async fn call_on_all_nodes(&mut self, round: u64, paths: &[&'static str]) -> Built<Vec<Answered>> {
        let members = locked(&self.shared.oracle).members.clone();
        let mut calls = Vec::new();
        for (node, path) in members.iter().flat_map(|node| paths.iter().map(|path| (*node, *path))) {
            if self.is_over() {
                break;
            }
            let used = self.rng.between(prices::BOUND / 2, prices::BOUND);
            let (tenant, principal) = (TENANT.to_owned(), PRINCIPAL.to_owned());
            let call = CallRequest {
                tenant,
                principal,
                work_ms: self.rng.between(0, 40),
                gives_up: false,
                used: Some(used),
            };
            let request = Request::RunCall(run_id(round, path)?.to_string(), call);
            let sent =
                tokio::spawn(async move { timeout(ANSWER_WITHIN, send_request(node, &request)).await });
            calls.push((node, path, used, sent));
        }
        let mut answered = Vec::new();
        for (node, path, used, sent) in calls {
            let Ok(Ok(Some(answer))) = sent.await else { continue };
            self.shared
                .trace
                .line(&self.name, format_args!("n{node} run-{round}-{path} uses {used}: {answer}"));
            answered.push(Answered { path, used, answer });
        }
        Ok(answered)
    }
}
