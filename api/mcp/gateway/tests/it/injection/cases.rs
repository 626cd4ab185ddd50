//! The matrix of clients, upstreams, points and faults. A run without a fault finds the points.

use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use only1mcp_gateway::Config;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

use super::faults::{Dialect, Fault, Point, Transport};
use super::login;
use super::server::{SESSIONLESS, SESSIONS};
use super::session::{CALL_TIMEOUT_MS, Session};
use super::upstream::{TRACE, Upstream};
use crate::world::World;

/// A prime above the number of faults, so that the sample has each of them at many different points.
const SAMPLE_ONE_IN: usize = 53;

/// Two sessions need about 100, and ten minutes of retries should not need many more.
const MESSAGES_MAX: usize = 500;

const NETWORKED: [Dialect; 7] = [
    Dialect { transport: Transport::Http, version: SESSIONS },
    Dialect { transport: Transport::Http, version: SESSIONLESS },
    Dialect { transport: Transport::Sse, version: SESSIONS },
    Dialect { transport: Transport::Stateless, version: SESSIONS },
    Dialect { transport: Transport::Stateless, version: SESSIONLESS },
    Dialect { transport: Transport::Login, version: SESSIONS },
    Dialect { transport: Transport::Login, version: SESSIONLESS },
];
const PROCESSES: [Dialect; 2] = [
    Dialect { transport: Transport::Stdio, version: SESSIONS },
    Dialect { transport: Transport::Stdio, version: SESSIONLESS },
];

#[test]
fn clients_recover_from_a_sample_of_faults() {
    check(matrix(&NETWORKED).into_iter().step_by(SAMPLE_ONE_IN).collect(), 2);
}

#[test]
fn extended_clients_recover_from_every_fault_over_http() {
    check(selected(matrix(&NETWORKED)), 2);
}

/// These run in real time, and mostly wait.
#[test]
fn extended_clients_recover_from_every_fault_of_a_process() {
    check(selected(matrix(&PROCESSES)), 16);
}

struct Case {
    client: &'static str,
    upstream: Dialect,
    plan: Option<(Point, Fault)>,
}

struct Outcome {
    problems: Vec<String>,
    received: Vec<Point>,
}

fn matrix(upstreams: &[Dialect]) -> Vec<Case> {
    let mut cases = Vec::new();
    for client in [SESSIONS, SESSIONLESS] {
        for &upstream in upstreams {
            let faultless = Case { client, upstream, plan: None };
            let Outcome { problems, mut received, .. } = faultless.run();
            assert!(problems.is_empty(), "{faultless}: {problems:?}");
            // Concurrent messages may arrive in any order.
            received.sort();
            for point in received {
                let faults = Fault::ALL.into_iter().filter(|fault| fault.can_happen(upstream, &point));
                cases.extend(faults.map(|fault| Case {
                    client,
                    upstream,
                    plan: Some((point.clone(), fault)),
                }));
            }
        }
    }
    cases
}

fn selected(mut cases: Vec<Case>) -> Vec<Case> {
    let texts = std::env::var("ONLY1MCP_TEST_CASES").unwrap_or_default();
    cases.retain(|case| texts.split(',').all(|text| case.to_string().contains(text)));
    cases
}

fn check(cases: Vec<Case>, threads: usize) {
    let (next, missed, failures) = (AtomicUsize::new(0), AtomicUsize::new(0), Mutex::new(Vec::new()));
    let work = || {
        while let Some(case) = cases.get(next.fetch_add(1, Ordering::Relaxed)) {
            let Outcome { problems, received } = case.run();
            if !problems.is_empty() {
                failures.lock().push(format!("{case}: {}", problems.join("; ")));
            }
            if case.plan.as_ref().is_some_and(|(point, _)| !received.contains(point)) {
                missed.fetch_add(1, Ordering::Relaxed);
            }
        }
    };
    std::thread::scope(|scope| (0..threads).for_each(|_| drop(scope.spawn(work))));
    let (mut failures, missed) = (failures.into_inner(), missed.into_inner());
    failures.sort();
    println!("{} cases, of which {missed} did not reach their point", cases.len());
    assert!(failures.is_empty(), "{} cases failed:\n{}", failures.len(), failures.join("\n"));
    // In real time, the number of lists that the gateway asks for can differ between runs.
    assert!(missed <= cases.len().div_ceil(10));
}

impl Case {
    /// Without a process, everything runs on this thread in simulated time. So the gateway keeps its default timeouts and
    /// delays, and a busy machine changes nothing.
    fn run(&self) -> Outcome {
        let is_simulated = self.upstream.transport != Transport::Stdio;
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_all().start_paused(is_simulated).build();
        runtime.unwrap().block_on(Box::pin(async {
            if std::env::var_os(TRACE).is_some() {
                println!("{self}");
            }
            let upstream = Upstream::start(self.upstream, self.plan.clone());
            if is_simulated {
                tokio::spawn(tick(upstream.clone()));
            }
            let mut record = upstream.record();
            record.call_timeout_ms = CALL_TIMEOUT_MS;
            let world = World::with(1, vec![record], |config| *config = Config::default()).await;
            login::log_in(0);
            let can_refresh = !matches!(self.plan, Some((_, Fault::LoginExpired)));
            *world.fake.tokens.lock() =
                Some(if can_refresh { login::token } else { login::token_without_refresh });
            let mut session =
                Session::new(world.gateway.router(), self.client, upstream.clone(), self.upstream.transport);
            let mut problems = session.run(self.plan.as_ref()).await;
            let received = {
                let mut state = upstream.state();
                problems.append(&mut state.server.violations);

                state.received.clone()
            };
            let count = received.iter().filter(|point| !point.may_be_health_check()).count();
            if count > MESSAGES_MAX {
                problems.push(format!("{count} messages: the gateway does not back off"));
            }
            world.shutdown().await;
            Outcome { problems, received }
        }))
    }
}

/// A paused clock jumps to the next timer when all tasks wait. This timer keeps the jump short if they wait for a socket.
async fn tick(upstream: Upstream) {
    loop {
        let recovers_at = upstream.state().recovers_at;
        sleep_until(recovers_at.max(Instant::now() + Duration::from_millis(25))).await;
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Dialect { transport, version } = self.upstream;
        write!(f, "client {} | upstream {version} {transport:?}", self.client)?;
        self.plan
            .iter()
            .try_for_each(|(point, fault)| write!(f, " | {} #{} | {fault:?}", point.label, point.occurrence))
    }
}
