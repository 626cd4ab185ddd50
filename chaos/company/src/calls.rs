//! The sessions and priced tool calls of the company's people.

use std::time::Duration;

use anyhow::{Context as _, Result};
use futures_util::future::join_all;
use only1mcp_cluster::{CallFacts, CallerInfo, Identity, ReportedUsage};
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::ids::{CommandId, Digest, McpSessionId, UpstreamId};
use only1mcp_domain::price::{Counted, Meter};
use only1mcp_enforcer::Enforcer;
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
    caller: CallerInfo,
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
        let identity =
            Identity::of_key(account.tenant.clone(), account.principal.clone(), account.key.clone());
        let caller = CallerInfo {
            session: Some(McpSessionId(self.random.random())),
            ip: Some([10, 20, high, low].into()),
            user_agent: format!("{client}/{version} (Linux; x86_64)"),
            ..CallerInfo::new(identity)
        };
        enforcer.session_opened(&CallFacts::of(&caller), client, version, "2025-11-25");
        let upstreams = (0..UPSTREAMS_PER_SESSION).filter_map(|_| {
            // The lower of two draws, so that some upstreams are more popular than others.
            let mut draw = || self.random.random_range(0..self.upstreams.len());
            let index = draw().min(draw());
            self.upstreams.get(index).cloned()
        });
        Ok(Session { caller, upstreams: upstreams.collect() })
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
        let caller =
            CallerInfo { request_id: CommandId(random.random()).to_string(), ..session.caller.clone() };
        let call = Call {
            facts: CallFacts { input_bytes: random.random_range(20..2_000), ..CallFacts::owning(caller) },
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
