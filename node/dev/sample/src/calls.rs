//! Draws single calls: who calls which tool, what it uses, and how it ends.

use std::net::IpAddr;
use std::time::Duration;

use anyhow::{Result, bail};
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::{Reason, split_item};
use only1mcp_domain::ids::{ApiKeyId, CommandId, Digest, PrincipalId, ProjectId, UpstreamId};
use only1mcp_domain::price::{Amounts, Counted, Meter};
use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;

use crate::people::{AGENT, Member};
use crate::tools::{Billing, SPIKE_TOOL, TOOLS, Tool};

/// One call in this many asks for a tool that the caller's roles do not allow.
const REFUSED_ONE_IN: u32 = 80;

/// Why the gateway ends a call before it asks for an admission.
#[derive(PartialEq, Debug)]
pub enum EarlyRefusal {
    /// The caller presents this text instead of its key.
    Key(String),
    Tool(Reason),
}

#[derive(PartialEq, Debug)]
pub struct SampleCall {
    pub principal: PrincipalId,
    pub key: ApiKeyId,
    pub project: Option<ProjectId>,
    pub ip: IpAddr,
    pub user_agent: &'static str,
    pub request_id: String,
    pub upstream: UpstreamId,
    /// The exposed name.
    pub tool: &'static str,
    /// Whether the caller's roles allow it.
    pub is_allowed: bool,
    pub early_refusal: Option<EarlyRefusal>,
    pub input_bytes: u64,
    pub argument_digest: Digest,
    pub result_bytes: u64,
    pub result_digest: Digest,
    pub outcome: CallOutcome,
    pub used: Amounts,
    pub(crate) cost_micro_usd: u64,
}

impl SampleCall {
    pub(crate) fn ordinary(members: &[Member], random: &mut StdRng) -> Result<Self> {
        let member = pick(members, random, |member| member.weight)?;
        let is_allowed = !random.random_ratio(1, REFUSED_ONE_IN);
        let fits = |tool: &Tool| member.roles.contains(&tool.role) == is_allowed;
        let tool = pick(&TOOLS, random, |tool| if fits(tool) { tool.weight } else { 0 })?;
        let project = member.principal.projects.choose(random).filter(|_| random.random_ratio(4, 5));
        let outcome = match random.random_range(0..200_u32) {
            0..4 => CallOutcome::ToolError,
            4 => CallOutcome::TimedOut,
            5 => CallOutcome::UpstreamFailed,
            _ => CallOutcome::Success,
        };
        Self::new(member, tool, project, outcome, random)
    }

    /// Returns a call of the agent that is stuck in a loop.
    pub(crate) fn of_spike(members: &[Member], random: &mut StdRng) -> Result<Self> {
        let agent = pick(members, random, |member| u32::from(member.principal.id.as_str() == AGENT))?;
        let tool = pick(&TOOLS, random, |tool| u32::from(tool.name == SPIKE_TOOL))?;
        Self::new(agent, tool, agent.principal.projects.first(), CallOutcome::Success, random)
    }

    /// Returns a successful or refused call of a tool that need not exist.
    pub(crate) fn of_tool(
        member: &Member,
        name: &'static str,
        result_bytes: u64,
        random: &mut StdRng,
    ) -> Result<Self> {
        let known = TOOLS.iter().find(|tool| tool.name == name);
        let [any, ..] = &TOOLS;
        let tool = known.unwrap_or(any);
        let call = Self::new(member, tool, None, CallOutcome::Success, random)?;
        Ok(Self {
            upstream: UpstreamId::new(split_item(name).map_or(name, |(upstream, _)| upstream))?,
            tool: name,
            is_allowed: call.is_allowed && known.is_some(),
            result_bytes,
            used: usage(tool, result_bytes, random),
            ..call
        })
    }

    fn new(
        member: &Member,
        tool: &Tool,
        project: Option<&ProjectId>,
        outcome: CallOutcome,
        random: &mut StdRng,
    ) -> Result<Self> {
        let is_allowed = member.roles.contains(&tool.role);
        let is_answered = matches!(outcome, CallOutcome::Success | CallOutcome::ToolError);
        let result_bytes = if is_answered { random.random_range(200..20_000) } else { 0 };
        let used = if outcome == CallOutcome::UpstreamFailed {
            Meter::ALL.into_iter().fold(Amounts::default(), |all, meter| all.with(meter, 0))
        } else {
            usage(tool, result_bytes, random)
        };
        Ok(Self {
            principal: member.principal.id.clone(),
            key: member.key.id.clone(),
            project: project.cloned(),
            ip: member.ip,
            user_agent: member.user_agent,
            request_id: CommandId(random.random()).to_string(),
            upstream: UpstreamId::new(tool.upstream())?,
            tool: tool.name,
            is_allowed,
            early_refusal: None,
            input_bytes: random.random_range(40..4_000),
            argument_digest: Digest(random.random()),
            result_bytes,
            result_digest: Digest(random.random()),
            outcome,
            used,
            cost_micro_usd: if is_allowed { tool.estimate(&used) } else { 0 },
        })
    }
}

fn usage(tool: &Tool, result_bytes: u64, random: &mut StdRng) -> Amounts {
    let duration = Duration::from_millis(random.random_range(20..2_000));
    let counted = Counted { duration, result_bytes }.amounts();
    let Billing::Tokens(model) = &tool.billing else { return counted };
    let input = random.random_range(model.input_tokens / 5..model.input_tokens * 9 / 5);
    let cached = input * random.random_range(0..50_u64) / 100;
    let output = input * random.random_range(3..15_u64) / 100;
    counted
        .with(Meter::UncachedInput, input - cached)
        .with(Meter::CacheRead, cached)
        .with(Meter::Output, output)
}

/// Chooses an item with a probability in proportion to its weight.
pub(crate) fn pick<'a, T>(items: &'a [T], random: &mut StdRng, weight: impl Fn(&T) -> u32) -> Result<&'a T> {
    let total: u32 = items.iter().map(&weight).sum();
    let mut rest = random.random_range(0..total.max(1));
    for item in items {
        match rest.checked_sub(weight(item)) {
            Some(less) => rest = less,
            None => return Ok(item),
        }
    }
    bail!("there is nothing to choose from")
}
