//! The sessions and priced tool calls of the company's people.

use std::time::Duration;

use anyhow::{Context as _, Result};
use futures_util::future::join_all;
use only1mcp_cluster::ReportedUsage;
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::ids::{CommandId, Digest, McpSessionId, UpstreamId};
use only1mcp_domain::price::{Counted, Meter};
use only1mcp_enforcer::{CallFacts, Enforcer};
use only1mcp_node::accelerated::Call;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use crate::cluster::Cluster;
use crate::records::TOKENS_MAX;
use crate::staff::Person;

const UPSTREAMS_PER_SESSION: usize = 3;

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
            let (enforcer, clock) = (&enforcer, &clock);
            let made = calls.iter().map(|(call, gap_ms)| async move {
                clock.advance(*gap_ms);
                call.make(enforcer).await
            });
            for result in join_all(made).await {
                match result {
                    Ok(()) => self.made += 1,
                    Err(refused) => {
                        cluster.refusals.record("call a tool", refused.reason.code(), &refused.message)
                    }
                }
            }
        }
        cluster.node.wait_for_calls(&cluster.service).await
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
            argument_tokens: None,
            arguments: None,
            hints: None,
            inspected: None,
            purpose: String::new(),
            agent: None,
            agent_session: String::new(),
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

    /// Returns a call, and the time since the call before it in any session.
    fn draw(&mut self, session: &Session, gap_ms_max: u64) -> Result<(Call, u64)> {
        let random = &mut self.random;
        let upstream = session.upstreams.choose(random).context("there is no upstream")?.clone();
        let (verb, noun) = VERBS.choose(random).zip(NOUNS.choose(random)).context("there is no tool")?;
        let result_bytes = random.random_range(100..20_000);
        let duration = Duration::from_millis(random.random_range(20..2_000));
        let amounts = (Counted { duration, result_bytes }.amounts())
            .with(Meter::UncachedInput, random.random_range(50..=TOKENS_MAX))
            .with(Meter::Output, random.random_range(10..=TOKENS_MAX / 4));
        let call = Call {
            facts: CallFacts {
                request_id: CommandId(random.random()).to_string(),
                input_bytes: random.random_range(20..2_000),
                ..session.facts.clone()
            },
            item: format!("{upstream}__{verb}_{noun}"),
            upstream,
            argument_digest: Digest(random.random()),
            result_digest: Digest(random.random()),
            result_bytes,
            outcome: if random.random_ratio(1, 50) { CallOutcome::ToolError } else { CallOutcome::Success },
            used: ReportedUsage { amounts, ..ReportedUsage::default() },
        };
        Ok((call, random.random_range(0..=gap_ms_max)))
    }
}
