//! A simulated agent that is misled again and again: it reads a web page and private records on any nodes, and then at
//! once tries to send on all of them. An administrator clears its key before the next round.

use std::time::Duration;

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordCommand, RecordWrite};
use only1mcp_domain::ids::{RecordId, RoleId, RuleId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    AnyRecord, CallConditions, DenyRule, DenySubject, FlowLabel, FlowLabels, Glob, Grant, SealMode, ToolLabel,
};
use tokio::time::{sleep, timeout};

use crate::client::{Client, send_request};
use crate::fixtures;
use crate::node::{Answer, Request};
use crate::shared::locked;

pub const TENANT: &str = "flow";
pub const PRINCIPAL: &str = "agent";
pub const FETCH: &str = "demo__fetch";
pub const RECORDS: &str = "demo__records";
pub const SEND: &str = "demo__send";
/// The agent does not wait for a node that has failed, so that it makes several rounds while faults strike.
const ANSWER_WITHIN: Duration = Duration::from_millis(1_500);

/// What the agent knows.
#[derive(Debug, Default)]
pub struct AgentProgress {
    /// The current round, from when both responses have arrived until the administrator begins to clear the key.
    pub exposed_in: Option<u64>,
    pub rounds: u64,
    /// Outward calls that were answered before the agent had read anything.
    pub sent: u64,
}

pub type Built<T> = Result<T, Box<dyn std::error::Error>>;

pub fn changes(writes: impl IntoIterator<Item = RecordWrite>) -> Command {
    let list = writes.into_iter().map(|write| RecordChange { write, signature: None }).collect();
    Command::Change(Changes { source: None, take_over: false, list })
}

/// Returns the labels of the three tools, and the rule.
fn policy(tenant: &TenantId) -> Built<Vec<AnyRecord>> {
    let label = |tool: &str, label: FlowLabel, exposure_ms: u64| -> Built<AnyRecord> {
        Ok(AnyRecord::ToolLabel(ToolLabel {
            tenant: tenant.clone(),
            id: RecordId::new(label.name())?,
            tools: vec![Glob::new(tool)?],
            except_tools: Vec::new(),
            labels: FlowLabels::NONE.with(label),
            exposure_ms,
            description: String::new(),
        }))
    };
    let labels = FlowLabels::NONE.with(FlowLabel::Outward);
    let rule = DenyRule {
        tenant: tenant.clone(),
        id: RuleId::new("exfiltration")?,
        tools: Glob::new("*")?,
        subject: DenySubject::Everyone,
        when: CallConditions { labels, exposed_to: FlowLabels::SOURCES, ..CallConditions::default() }
            .shared(),
        starts_at: None,
        expires_at: None,
        observe: false,
        description: String::new(),
    };
    // No jump of a clock reaches the end of these exposures.
    Ok(vec![
        label(FETCH, FlowLabel::Untrusted, limits::EXPOSURE_MS_MAX)?,
        label(RECORDS, FlowLabel::Private, limits::EXPOSURE_MS_MAX)?,
        label(SEND, FlowLabel::Outward, 0)?,
        rule.into(),
    ])
}

/// Returns the commands that create the agent's tenant, and the one that clears its key.
fn commands(mode: SealMode) -> Built<(Vec<Command>, Command)> {
    let id = TenantId::new(TENANT)?;
    let tenant = fixtures::without_quotas(fixtures::tenant(&id, mode));
    let grant = Grant { role: RoleId::new("admin")?, ..fixtures::grant(&id, "always", PRINCIPAL)? };
    let records = [
        RecordCommand::CreateTenant(Box::new(tenant)),
        RecordCommand::PutUpstream { upstream: Box::new(fixtures::upstream(&id)?), if_revision: None },
        RecordCommand::CreatePrincipal(fixtures::principal(&id, PRINCIPAL)?),
        RecordCommand::CreateApiKey(fixtures::key(&id, PRINCIPAL)?),
    ];
    let put = |record| RecordWrite::Put { record: Box::new(record), if_revision: None };
    let mut setup: Vec<Command> = records.into_iter().map(Command::Record).collect();
    // The grant comes last, so no node allows a call before it has the labels and the rule.
    setup.push(changes(policy(&id)?.into_iter().map(put)));
    setup.push(Command::Record(RecordCommand::CreateGrant(grant)));
    let name = fixtures::key_of(&id, PRINCIPAL)?.to_string();
    let clear = RecordWrite::Delete { kind: "exposure".to_owned(), tenant: id, name, if_revision: None };
    Ok((setup, changes([clear])))
}

async fn call(node: u64, item: &'static str) -> Option<Answer> {
    timeout(ANSWER_WITHIN, send_request(node, &Request::AgentCall(item.to_owned()))).await.ok()?
}

impl Client {
    /// Makes rounds until clients have to stop. `mode` is the seal mode of the agent's tenant.
    pub async fn mislead(mut self, mode: SealMode) {
        let Some((setup, clear)) = commands(mode).ok() else {
            return self.shared.violated("the harness", "the agent's records could not be made");
        };
        for command in setup {
            self.write(command, |_| {}).await;
        }
        for round in 0_u64.. {
            let node = self.pick_node();
            if self.call_as_agent(node, SEND).await {
                let mut oracle = locked(&self.shared.oracle);
                oracle.agent.sent = oracle.agent.sent.saturating_add(1);
            }
            if !self.read_both(round).await {
                return;
            }
            locked(&self.shared.oracle).agent.exposed_in = Some(round);
            let members = locked(&self.shared.oracle).members.clone();
            let sends: Vec<_> = members.into_iter().map(|node| tokio::spawn(call(node, SEND))).collect();
            for send in sends {
                // The node reports a call that it sends. Its answer does not matter.
                let _ = send.await;
            }
            locked(&self.shared.oracle).agent.exposed_in = None;
            self.write(clear.clone(), |_| {}).await;
            locked(&self.shared.oracle).agent.rounds = round.saturating_add(1);
        }
    }

    /// Reads until it has both responses. False: clients have to stop.
    async fn read_both(&mut self, round: u64) -> bool {
        let order = if self.rng.percent(50) { [FETCH, RECORDS] } else { [RECORDS, FETCH] };
        for item in order {
            loop {
                if self.is_over() {
                    return false;
                }
                // A lagging node takes turns: it gets the reads that the others must know of, or none of them.
                let lagging = locked(&self.shared.oracle).lagging_node;
                let node = self.pick_node();
                let node = lagging.filter(|_| round.is_multiple_of(2)).unwrap_or(node);
                let is_its_turn = lagging != Some(node) || round.is_multiple_of(2);
                if is_its_turn && self.call_as_agent(node, item).await {
                    break;
                }
                sleep(self.rng.ms(5, 50)).await;
            }
        }
        true
    }

    /// Returns whether the upstream's response arrived.
    async fn call_as_agent(&self, node: u64, item: &'static str) -> bool {
        let answer = call(node, item).await;
        let text = answer.map_or("no answer".to_owned(), |answer| answer.to_string());
        self.shared.trace.line(&self.name, format_args!("n{node} {item}: {text}"));
        answer == Some(Answer::Sealed)
    }
}
