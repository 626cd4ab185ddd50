//! Simulated clients. Callers make one call after another on any node. An administrator writes,
//! retries uncertain writes under the same command id, and reads back what it wrote.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::command::{Command, Entry, RecordCommand};
use only1mcp_domain::ids::{GrantId, NodeId, TenantId};
use only1mcp_domain::model::{Budget, SealMode, TenantStatus};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::time::sleep;
use turmoil::net::TcpStream;

use crate::fixtures;
use crate::linear::Level;
use crate::models::Revoked;
use crate::node::{Answer, CLIENT_PORT, CallRequest, Request};
use crate::oracle::Granted;
use crate::prices;
use crate::registrar::STALENESS_MS_MAX;
use crate::rng::Rng;
use crate::shared::{Shared, locked};

/// A drawn number that makes the administrator create a grant. `REVOKES` makes it revoke one.
pub const GRANTS: u64 = 0;
pub const REVOKES: u64 = 5;
const LIMITS: u64 = 8;
const ANSWER_WITHIN: Duration = Duration::from_secs(10);

/// Sends one request to one node; `None` if no answer came.
pub(crate) async fn send_request(node: u64, request: &Request) -> Option<Answer> {
    let exchange = async {
        let stream = TcpStream::connect(format!("n{node}:{CLIENT_PORT}")).await.ok()?;
        let (read, mut write) = stream.into_split();
        write.write_all(format!("{request}\n").as_bytes()).await.ok()?;
        let mut line = String::new();
        BufReader::new(read).read_line(&mut line).await.ok()?;
        Answer::parse(&line)
    };
    tokio::time::timeout(ANSWER_WITHIN, exchange).await.ok()?
}

/// What a client does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Job {
    Call,
    /// Calls this node until one call is answered.
    Probe(u64),
    /// Makes calls of the tight tenant, and at the end spends the rest of its budget.
    Spend,
    Administrate,
    CreateExpiringKey,
    /// On a node that lags behind: calls as guests whose rights were revoked, and calls and reads as a permitted
    /// caller.
    Intrude,
    /// Reads untrusted and private content, and then tries to send it out, in a tenant with this seal mode.
    Mislead(SealMode),
    /// Starts nested runs, spends their budgets, and ends them.
    Delegate,
    /// Reads and writes registers, and records the results.
    Register,
    /// Permanently removes one node and adds another.
    Replace {
        replaced_node: u64,
        new: u64,
    },
    /// Adds a learner, and may promote or remove it.
    Change(u64),
    /// Asks random nodes to remove, promote or hand leadership to any voter but this one, which is down.
    Mismanage(u64),
    /// Transfers leadership occasionally.
    Transfer,
    /// Raises the feature level to the highest.
    RaiseLevel {
        after_ms: u64,
    },
    /// Gives the tight tenant models, and this seal mode.
    SetUpModels(SealMode),
    RevokeModels(&'static str, Revoked),
    /// Calls tools of the tight tenant, without overruns.
    SpendWithinBounds,
}

/// A client with its own random numbers.
pub struct Client {
    pub name: String,
    pub shared: Arc<Shared>,
    pub rng: Rng,
}

impl Client {
    pub(crate) fn is_over(&self) -> bool {
        locked(&self.shared.oracle).clients_stop
    }

    pub(crate) fn pick_node(&mut self) -> u64 {
        let members: Vec<u64> = {
            let oracle = locked(&self.shared.oracle);
            let cut_off_node = oracle.cut_off_node.map(|node| node.0);
            oracle.members.iter().copied().filter(|node| Some(*node) != cut_off_node).collect()
        };
        self.rng.pick(&members).copied().unwrap_or(1)
    }

    fn count_served(&self) {
        let mut oracle = locked(&self.shared.oracle);
        oracle.answered_calls = oracle.answered_calls.saturating_add(1);
        if oracle.faults_over {
            let served = oracle.served_after_faults.entry(self.name.clone()).or_default();
            *served = served.saturating_add(1);
        }
    }

    /// Makes calls until clients have to stop.
    pub async fn call(mut self) {
        while !self.is_over() {
            sleep(self.rng.ms(5, 80)).await;
            let node = self.pick_node();
            let guest = self.rng.percent(30);
            let principals = if guest { &fixtures::GUESTS[..] } else { &fixtures::CALLERS[..] };
            let tenant = if guest || self.rng.percent(70) { "acme" } else { "beta" };
            let Some(principal) = self.rng.pick(principals) else { return };
            let call = Request::Call(CallRequest {
                tenant: tenant.to_owned(),
                principal: (*principal).to_owned(),
                work_ms: self.rng.between(0, 40),
                gives_up: self.rng.percent(5),
                used: None,
            });
            let answer = send_request(node, &call).await;
            if answer == Some(Answer::Sealed) {
                self.count_served();
            }
            let answer = answer.map_or("no answer".to_owned(), |answer| answer.to_string());
            self.shared.trace.line(&self.name, format_args!("n{node} {call}: {answer}"));
        }
    }

    /// Calls `node` as a permitted caller, until a call is answered or clients have to stop.
    pub async fn probe(mut self, node: u64) {
        while !self.is_over() {
            sleep(self.rng.ms(5, 80)).await;
            let Some(caller) = self.rng.pick(&fixtures::CALLERS) else { return };
            let (tenant, principal) = ("acme".to_owned(), (*caller).to_owned());
            let call =
                Request::Call(CallRequest { tenant, principal, work_ms: 5, gives_up: false, used: None });
            if send_request(node, &call).await == Some(Answer::Sealed) {
                self.shared.trace.line(&self.name, format_args!("n{node} {call}: {}", Answer::Sealed));
                return self.count_served();
            }
        }
    }

    /// Sends calls without waiting for answers, as each guest whose rights are surely revoked. It also sends a call and
    /// a local read as a permitted caller, which show whether the node decides and answers on state that is too old.
    pub async fn intrude(mut self) {
        while !self.is_over() {
            sleep(self.rng.ms(20, 60)).await;
            let Some(node) = locked(&self.shared.oracle).lagging_node else { continue };
            let Ok(tenant) = TenantId::new("acme") else { return };
            for guest in fixtures::GUESTS {
                let barred = locked(&self.shared.oracle).barred(&tenant, guest).is_some();
                if !barred {
                    continue;
                }
                let (tenant, principal) = (tenant.to_string(), guest.to_owned());
                let call =
                    Request::Call(CallRequest { tenant, principal, work_ms: 5, gives_up: false, used: None });
                tokio::spawn(async move { send_request(node, &call).await });
            }
            let Some(caller) = self.rng.pick(&fixtures::CALLERS) else { return };
            let (tenant, principal) = (tenant.to_string(), (*caller).to_owned());
            let call =
                Request::Call(CallRequest { tenant, principal, work_ms: 5, gives_up: false, used: None });
            tokio::spawn(async move { send_request(node, &call).await });
            let whole = self.rng.percent(50);
            let staleness_ms_max = if whole { STALENESS_MS_MAX } else { self.rng.between(50, 1_500) };
            let level = Level::Local { staleness_ms_max };
            let read = Request::ReadRegister { register: 1, level, revision_min: 0 };
            tokio::spawn(async move { send_request(node, &read).await });
        }
    }

    /// Makes calls of the tenant whose limits bind. Later, each time it is requested, it calls until a limit is used
    /// up.
    pub async fn spend(mut self) {
        while !self.is_over() {
            sleep(self.rng.ms(5, 120)).await;
            let node = self.pick_node();
            let Some(principal) = self.rng.pick(&fixtures::CALLERS) else { return };
            let work_ms = self.rng.between(0, 60);
            let gives_up = self.rng.percent(5);
            let used = prices::draw(&mut self.rng);
            self.spend_once(node, principal, work_ms, gives_up, used).await;
        }
        for time in 1.. {
            while locked(&self.shared.oracle).spending < time {
                sleep(self.rng.ms(5, 20)).await;
            }
            self.spend_the_rest().await;
            let mut oracle = locked(&self.shared.oracle);
            oracle.spenders_done = oracle.spenders_done.saturating_add(1);
        }
    }

    async fn spend_the_rest(&mut self) {
        loop {
            let node = self.pick_node();
            // Half of the calls cost as much as they hold, so that the limit is used up sooner.
            let used = prices::draw(&mut self.rng).filter(|_| self.rng.percent(50));
            let spent = locked(&self.shared.oracle).spent;
            match self.spend_once(node, fixtures::SPARING, 1, false, used).await {
                Some(Answer::Exceeded) => break,
                Some(Answer::Unavailable) if !self.is_refusal_acceptable(spent) => {
                    // The remainder may be allocated to the partitioned node. The scenario checks that once all
                    // callers were refused.
                    if locked(&self.shared.oracle).cut_off_node.is_none() {
                        let what = format!("n{node} refused a call though all that is left could be reached");
                        self.shared.violated("P1 liveness", what);
                    }
                    break;
                }
                _ => {}
            }
        }
    }

    /// Whether a call may be refused although money is left. Each call holds more than it spends and returns the rest,
    /// so the last of the money passes from one call to the next. Between distant nodes this can take longer than a
    /// call waits. Meanwhile other calls must succeed. Budgets of calls do not have this effect.
    fn is_refusal_acceptable(&self, spent_before: u64) -> bool {
        let oracle = locked(&self.shared.oracle);
        oracle.binding_budget == fixtures::COST_TOTAL && oracle.spent > spent_before
    }

    pub(crate) async fn spend_once(
        &self,
        node: u64,
        principal: &str,
        work_ms: u64,
        gives_up: bool,
        used: Option<u64>,
    ) -> Option<Answer> {
        let (tenant, principal) = (fixtures::TIGHT.to_owned(), principal.to_owned());
        let call = Request::Call(CallRequest { tenant, principal, work_ms, gives_up, used });
        let answer = send_request(node, &call).await;
        if answer == Some(Answer::Sealed) {
            let mut oracle = locked(&self.shared.oracle);
            oracle.spent = oracle.spent.saturating_add(1);
        }
        let text = answer.map_or("no answer".to_owned(), |answer| answer.to_string());
        self.shared.trace.line(&self.name, format_args!("n{node} {call}: {text}"));
        answer
    }

    /// Makes administrative writes and reads until clients have to stop. Then it lifts the limits.
    pub async fn administrate(mut self) {
        let mut number: u64 = 0;
        let mut grants: Vec<GrantId> = Vec::new();
        let mut budgets = self.shared.budgets.clone();
        while !self.is_over() {
            sleep(self.rng.ms(20, 300)).await;
            number = number.saturating_add(1);
            let drawn = self.rng.between(0, 13);
            let requested = locked(&self.shared.oracle).administrator_does;
            // Limits are mostly lowered while a node is partitioned.
            let is_partitioned = !locked(&self.shared.oracle).partitions.at(self.shared.time.ms()).is_empty();
            let drawn = if is_partitioned && self.rng.percent(80) { LIMITS } else { drawn };
            let step = match requested.unwrap_or(drawn) {
                0..=4 => self.create_grant(number, &mut grants).await,
                5..=7 if !grants.is_empty() => self.revoke_grant(&mut grants).await,
                8..=10 => self.change_limit(&mut budgets, if is_partitioned { 90 } else { 170 }).await,
                11 => self.recreate_minute_budget(&budgets).await,
                12 if self.rng.percent(40) => self.force_close().await,
                _ => self.change_tenant_status().await,
            };
            if step.is_none() {
                self.shared.violated("the harness", "a record could not be made");
                return;
            }
        }
        if self.lift_limits(&mut budgets).await.is_none() {
            self.shared.violated("the harness", "the limits could not be lifted");
        }
        locked(&self.shared.oracle).administrator_is_done = true;
    }

    pub async fn create_expiring_key(mut self) {
        if let Ok(key) = fixtures::expiring_key() {
            self.write(Command::Record(RecordCommand::CreateApiKey(key)), |_| {}).await;
        }
    }

    /// Changes one limit, down or up.
    async fn change_limit(&mut self, budgets: &mut [Budget], percent_max: u64) -> Option<()> {
        let last = u64::try_from(budgets.len()).ok()?.checked_sub(1)?;
        let at = usize::try_from(self.rng.between(0, last)).ok()?;
        let budget = budgets.get_mut(at)?;
        // The new limit is close to the old one. So a lowered limit is soon below what is lent, and a raised one is
        // soon used up.
        let percent = self.rng.between(40, percent_max);
        let amount = budget.amount.checked_mul(percent.into())?.checked_div(100)?;
        let call = prices::declared(budget.measure);
        budget.amount = amount.clamp(call.saturating_mul(5), call.saturating_mul(400));
        self.put_budget(budget.clone()).await
    }

    async fn put_budget(&mut self, budget: Budget) -> Option<()> {
        let command =
            Command::Record(RecordCommand::PutBudget { budget: Box::new(budget), if_revision: None });
        self.write(command, |_| {}).await.map(drop)
    }

    /// Deletes the budget of the minute for a moment.
    async fn recreate_minute_budget(&mut self, budgets: &[Budget]) -> Option<()> {
        let minute = budgets.last()?.clone();
        let delete = Command::Record(RecordCommand::DeleteBudget {
            tenant: minute.tenant.clone(),
            budget: minute.id.clone(),
        });
        self.write(delete, |_| {}).await?;
        sleep(self.rng.ms(0, 500)).await;
        self.put_budget(minute).await
    }

    /// Force-closes a node as if it were lost, which it may not be.
    async fn force_close(&mut self) -> Option<()> {
        let node = NodeId(self.pick_node());
        self.write(Command::ForceClose { node, account: None }, |_| {}).await.map(drop)
    }

    /// Leaves one binding limit, of calls or of money, that never restarts, and raises it a little. All others become
    /// very large.
    async fn lift_limits(&mut self, budgets: &mut [Budget]) -> Option<()> {
        let binding_budget = if self.rng.percent(50) { fixtures::TOTAL } else { fixtures::COST_TOTAL };
        locked(&self.shared.oracle).binding_budget = binding_budget.to_owned();
        for budget in budgets {
            let call = prices::declared(budget.measure);
            let more = i128::from(self.rng.between(5, 25)).checked_mul(call)?;
            let is_binding = budget.id.as_str() == binding_budget;
            let plenty = fixtures::PLENTY.checked_mul(call)?;
            budget.amount = if is_binding { budget.amount.checked_add(more)? } else { plenty };
            self.put_budget(budget.clone()).await?;
        }
        Some(())
    }

    async fn create_grant(&mut self, number: u64, grants: &mut Vec<GrantId>) -> Option<()> {
        let acme = TenantId::new("acme").ok()?;
        let guest = self.rng.pick(&fixtures::GUESTS)?;
        let grant = fixtures::grant(&acme, &format!("grant-{number}"), guest).ok()?;
        let id = grant.id.clone();
        locked(&self.shared.oracle).grants.insert(id.clone(), Granted::new(guest));
        let record_attempt = |shared: &Shared| {
            locked(&shared.oracle).grant_tried(&id, true);
        };
        if self.write(Command::Record(RecordCommand::CreateGrant(grant)), record_attempt).await? {
            locked(&self.shared.oracle).grants.get_mut(&id)?.register.settled(true);
            grants.push(id.clone());
            self.read_back(&id, Answer::There).await;
        }
        Some(())
    }

    async fn revoke_grant(&mut self, grants: &mut Vec<GrantId>) -> Option<()> {
        let last = u64::try_from(grants.len()).ok()?.checked_sub(1)?;
        let id = grants.remove(usize::try_from(self.rng.between(0, last)).ok()?);
        let command = Command::Record(RecordCommand::RevokeGrant {
            tenant: TenantId::new("acme").ok()?,
            grant: id.clone(),
        });
        let record_attempt = |shared: &Shared| {
            locked(&shared.oracle).grant_tried(&id, false);
        };
        if self.write(command, record_attempt).await? {
            locked(&self.shared.oracle).grants.get_mut(&id)?.register.settled(false);
            self.read_back(&id, Answer::Gone).await;
        }
        Some(())
    }

    /// Suspends or reactivates the tenant `beta`.
    async fn change_tenant_status(&mut self) -> Option<()> {
        let tenant = TenantId::new("beta").ok()?;
        let status = if self.rng.percent(25) { TenantStatus::Suspended } else { TenantStatus::Active };
        let command = Command::SetTenantStatus { tenant: tenant.clone(), status, if_revision: None };
        let record_attempt = |shared: &Shared| {
            locked(&shared.oracle).tenant_tried(&tenant, status);
        };
        if self.write(command, record_attempt).await? {
            locked(&self.shared.oracle).tenants.get_mut(&tenant)?.settled(status);
        }
        Some(())
    }

    /// Retries one write on any node until its result is known. Returns whether it was accepted.
    pub(crate) async fn write(&mut self, command: Command, record_attempt: impl Fn(&Shared)) -> Option<bool> {
        let entry = fixtures::write(self.rng.bytes(), command).ok()?;
        self.write_entry(entry, record_attempt).await
    }

    pub(crate) async fn write_entry(
        &mut self,
        entry: Entry,
        record_attempt: impl Fn(&Shared),
    ) -> Option<bool> {
        let words = format!("{:?}", entry.command);
        let number = {
            let mut writes = locked(&self.shared.writes);
            writes.push(entry);
            writes.len().checked_sub(1)?
        };
        self.shared.trace.line(&self.name, format_args!("write {number} is {words}"));
        loop {
            let node = self.pick_node();
            record_attempt(&self.shared);
            let answer = send_request(node, &Request::Write(number)).await;
            let text = answer.map_or("no answer".to_owned(), |answer| answer.to_string());
            self.shared.trace.line(&self.name, format_args!("n{node} write {number}: {text}"));
            match answer {
                Some(Answer::Done) => {
                    locked(&self.shared.oracle).write_ended(true);
                    return Some(true);
                }
                Some(Answer::Rejected) => {
                    self.shared.violated("P8", format_args!("write {number} was rejected: {words}"));
                    return Some(false);
                }
                _ => locked(&self.shared.oracle).write_ended(false),
            }
            sleep(self.rng.ms(10, 200)).await;
        }
    }

    /// INVARIANT: P8: a read that begins after the write was acknowledged sees it, on any node.
    async fn read_back(&mut self, grant: &GrantId, expected: Answer) {
        let node = self.pick_node();
        match send_request(node, &Request::ReadGrant(grant.to_string())).await {
            None | Some(Answer::NotReady) => {}
            Some(answer) if answer == expected => {
                let mut oracle = locked(&self.shared.oracle);
                oracle.reads_done = oracle.reads_done.saturating_add(1);
            }
            Some(answer) => {
                let what = format!("n{node} answered {answer} for {grant}, not {expected}");
                self.shared.violated("P8", what);
            }
        }
    }
}
