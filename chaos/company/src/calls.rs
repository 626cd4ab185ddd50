//! Priced tool calls. They pass the real enforcer, which decides, holds allowances, encrypts and batches them.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use futures_util::future::join_all;
use only1mcp_cluster::{Refused, ReportedUsage};
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{CommandId, Digest, McpSessionId, UpstreamId};
use only1mcp_domain::price::{Counted, Meter};
use only1mcp_enforcer::{CallFacts, Enforcer};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use crate::clock::Clock;
use crate::cluster::Cluster;
use crate::node::deadline;
use crate::records::TOKENS_MAX;
use crate::staff::Person;

/// Sessions that call at the same time. Their calls fit into the enforcer's queue for one tenant.
pub const SESSIONS_AT_ONCE: usize = 500;
const UPSTREAMS_PER_SESSION: usize = 3;
/// Attempts of a call that is refused because the machine was too slow, in real time.
const ATTEMPTS_MAX: usize = 5;

const VERBS: [&str; 5] = ["get", "list", "search", "create", "update"];
const NOUNS: [&str; 4] = ["item", "document", "comment", "report"];
const CLIENTS: [(&str, &str); 3] =
    [("desktop-assistant", "2.14.1"), ("code-editor", "1.108.0"), ("agent-sdk", "0.9.3")];

pub struct Calls {
    upstreams: Vec<UpstreamId>,
    random: StdRng,
    /// The number of calls that were admitted.
    pub made: u64,
}

struct Session {
    facts: CallFacts,
    upstreams: Vec<UpstreamId>,
}

struct Call {
    facts: CallFacts,
    upstream: UpstreamId,
    item: String,
    /// The time since the call before it, in any session.
    gap_ms: u64,
    argument_digest: Digest,
    result_digest: Digest,
    result_bytes: u64,
    outcome: CallOutcome,
    used: ReportedUsage,
}

impl Calls {
    pub fn new(upstreams: Vec<UpstreamId>) -> Self {
        Self { upstreams, random: StdRng::seed_from_u64(1), made: 0 }
    }

    /// Opens a session for each person and makes `count` calls in each, within `span_ms` of simulated time.
    pub async fn run(
        &mut self,
        cluster: &mut Cluster,
        people: &[&Person],
        count: usize,
        span_ms: u64,
    ) -> Result<()> {
        let (enforcer, clock) = (cluster.service.enforcer(), cluster.environment.clock.clone());
        let sessions =
            people.iter().map(|person| self.open(&enforcer, person)).collect::<Result<Vec<_>>>()?;
        let gap_ms_max = span_ms / (sessions.len() * count).max(1) as u64;
        for _ in 0..count {
            let calls = sessions.iter().map(|session| self.draw(session, gap_ms_max));
            let calls = calls.collect::<Result<Vec<_>>>()?;
            for result in join_all(calls.iter().map(|call| call.make(&enforcer, &clock))).await {
                match result {
                    Ok(()) => self.made += 1,
                    Err(refused) => {
                        cluster.refusals.record("call a tool", refused.reason.code(), &refused.message)
                    }
                }
            }
        }
        // Otherwise the last costs would be posted after the clock's next jump.
        cluster.node.wait_until("all calls are settled", |_| enforcer.held().is_empty()).await
    }

    fn open(&mut self, enforcer: &Enforcer, Person { account, number, .. }: &Person) -> Result<Session> {
        let [.., high, low] = number.to_be_bytes();
        let (client, version) = CLIENTS.choose(&mut self.random).context("there is no client")?;
        let facts = CallFacts {
            tenant: account.tenant.clone(),
            caller_tenant: account.tenant.clone(),
            principal: account.principal.clone(),
            key: Some(account.key.clone()),
            session: Some(McpSessionId(self.random.random())),
            project: None,
            server: None,
            ip: Some([10, 20, high, low].into()),
            mfa: false,
            user_agent: format!("{client}/{version} (Linux; x86_64)"),
            request_id: String::new(),
            tags: Default::default(),
            input_bytes: 0,
            arguments: None,
            hints: None,
        };
        enforcer.session_opened(&facts, client, version, "2025-11-25");
        let upstreams = (0..UPSTREAMS_PER_SESSION).filter_map(|_| {
            // The lower of two draws, so that some upstreams are more popular than others.
            let mut draw = || self.random.random_range(0..self.upstreams.len());
            let index = draw().min(draw());
            self.upstreams.get(index).cloned()
        });
        Ok(Session { facts, upstreams: upstreams.collect() })
    }

    fn draw(&mut self, session: &Session, gap_ms_max: u64) -> Result<Call> {
        let random = &mut self.random;
        let upstream = session.upstreams.choose(random).context("there is no upstream")?.clone();
        let (verb, noun) = VERBS.choose(random).zip(NOUNS.choose(random)).context("there is no tool")?;
        let result_bytes = random.random_range(100..20_000);
        let duration = Duration::from_millis(random.random_range(20..2_000));
        let amounts = (Counted { duration, result_bytes }.amounts())
            .with(Meter::UncachedInput, random.random_range(50..=TOKENS_MAX))
            .with(Meter::Output, random.random_range(10..=TOKENS_MAX / 4));
        Ok(Call {
            facts: CallFacts {
                request_id: CommandId(random.random()).to_string(),
                input_bytes: random.random_range(20..2_000),
                ..session.facts.clone()
            },
            item: format!("{upstream}__{verb}_{noun}"),
            upstream,
            gap_ms: random.random_range(0..=gap_ms_max),
            argument_digest: Digest(random.random()),
            result_digest: Digest(random.random()),
            result_bytes,
            outcome: if random.random_ratio(1, 50) { CallOutcome::ToolError } else { CallOutcome::Success },
            used: ReportedUsage { amounts, model: None },
        })
    }
}

impl Call {
    async fn make(&self, enforcer: &Arc<Enforcer>, clock: &Clock) -> Result<(), Refused> {
        clock.advance(self.gap_ms);
        let mut attempt = 1;
        let admitted = loop {
            let Self { facts, item, upstream, argument_digest, .. } = self;
            match enforcer.admit(facts, ItemKind::Tool, item, upstream, *argument_digest, deadline()).await {
                Err(Refused { reason: Reason::Stale | Reason::BudgetUnavailable, .. })
                    if attempt < ATTEMPTS_MAX =>
                {
                    attempt += 1;
                }
                answer => break answer?,
            }
        };
        admitted.sealed().await?;
        admitted.settle(self.outcome, self.result_digest, self.result_bytes, &self.used).await
    }
}
