//! P3, P6: under load the leader is killed ten times in a row, and then leadership is transferred a few times. No call
//! may be refused. The times are printed, not asserted. `cargo xtask soak --faults` kills far more leaders and stores
//! the times.

use std::fmt::Write as _;

use tokio::time::{Duration, Instant, sleep};

use crate::cluster::eventually;
use crate::faults::load::{Load, Reply, locally, refusals};
use crate::faults::oracle::assert_consistent;
use crate::faults::world::{NODES, TENANT, World, run_scenario};

/// Set by a soak: the number of kills, or for how many minutes to kill, and the file for the measured times.
const KILLS: &str = "ONLY1MCP_SOAK_KILLS";
const MINUTES: &str = "ONLY1MCP_SOAK_MINUTES";
const REPORT: &str = "ONLY1MCP_SOAK_REPORT";
const KILLS_SHORT: usize = 10;
const TRANSFERS_SHORT: usize = 3;
/// How long after a transfer its calls are still measured.
const MEASURED_AFTER: Duration = Duration::from_millis(1_000);

/// The number in an environment variable, if it is set.
pub fn number_from(name: &str) -> Option<u64> {
    std::env::var(name)
        .ok()
        .map(|text| text.parse().unwrap_or_else(|_| panic!("{name} is no number: {text}")))
}

/// How long one failover took.
pub struct Failover {
    /// From the kill to the first sealed answer of a survivor to a call sent after it.
    pub first: Duration,
    /// From the kill until both survivors had given such an answer.
    pub both: Duration,
}

/// Kills the leader. Returns its number and how long the failover took. The node is not started again.
pub async fn kill_leader(world: &mut World, load: &Load, round: usize) -> (usize, Failover) {
    let leader = world.leader().await;
    let killed_at = Instant::now();
    world.kill(leader);
    let mut firsts = Vec::new();
    for other in world.others(leader) {
        firsts.push(load.sealed(other, killed_at, 5).await);
    }
    let first = *firsts.iter().min().unwrap() - killed_at;
    let both = *firsts.iter().max().unwrap() - killed_at;
    eprintln!(
        "failover {round}: node {leader} was killed, a survivor's next sealed answer came after {first:?}"
    );
    (leader, Failover { first, both })
}

/// Transfers leadership to another node. Returns how long the command took, and the start and end of the measured time.
pub async fn transfer_leadership(world: &World, load: &Load) -> (Duration, Instant, Instant) {
    let leader = world.leader().await;
    let next = leader % NODES + 1;
    let began = Instant::now();
    world.ctl(leader, &["cluster", "transfer", &next.to_string()]).await;
    let command_took = began.elapsed();
    eventually("the successor leads", async || world.leader().await == next).await;
    for number in 1..=NODES {
        load.sealed(number, began, 5).await;
    }
    sleep(MEASURED_AFTER).await;
    (command_took, began, Instant::now())
}

/// The duration of the slowest answered call that was under way between the two times.
pub fn slowest(replies: &[Reply], from: Instant, to: Instant) -> Duration {
    let under_way =
        replies.iter().filter(|reply| reply.answered >= from && reply.sent <= to && reply.result.is_ok());
    under_way.map(|reply| reply.answered - reply.sent).max().unwrap_or_default()
}

/// The percentile of the times by the nearest-rank method.
fn percentile(times: &[Duration], percent: usize) -> Duration {
    let mut sorted = times.to_vec();
    sorted.sort();
    sorted[(sorted.len() * percent).div_ceil(100).max(1) - 1]
}

/// A row of the table of times.
pub fn row(what: &str, times: &[Duration]) -> String {
    let ms = |time: Duration| time.as_millis();
    format!(
        "| {what} | {} | {} | {} | {} |",
        times.len(),
        ms(percentile(times, 50)),
        ms(percentile(times, 99)),
        ms(percentile(times, 100))
    )
}

/// Writes the table to the file that a soak asked for. Call it after all assertions.
pub fn report(table: &str) {
    if let Ok(path) = std::env::var(REPORT) {
        std::fs::write(path, table).unwrap();
    }
}

/// The highest Raft term among the nodes that answer.
async fn newest_term(world: &World) -> usize {
    let mut newest = None;
    for number in 1..=NODES {
        newest = newest.max(world.metric(number, "only1mcp_raft_term").await);
    }
    newest.unwrap()
}

async fn kill_and_transfer_leaders(world: &mut World) {
    let key = world.developer(TENANT, "worker").await;
    let load = Load::start(world, &key, 2).await;
    let minutes = number_from(MINUTES).map(|minutes| Instant::now() + Duration::from_secs(60 * minutes));
    let kills = number_from(KILLS).map_or(KILLS_SHORT, |kills| usize::try_from(kills).unwrap());
    let (mut failovers, mut spurious_elections, mut watched) = (Vec::new(), 0, Duration::ZERO);
    while minutes.map_or(failovers.len() < kills, |until| Instant::now() < until) {
        let (leader, failover) = kill_leader(world, &load, failovers.len() + 1).await;
        failovers.push(failover);
        let restarted_at = Instant::now();
        let term = newest_term(world).await;
        world.spawn(leader);
        world.wait_ready(leader).await;
        // Its callers must be served again before the next kill.
        load.sealed(leader, restarted_at, 5).await;
        spurious_elections += newest_term(world).await.saturating_sub(term);
        watched += restarted_at.elapsed();
    }
    let mut transfers = Vec::new();
    for _ in 0..TRANSFERS_SHORT.max(failovers.len() / 5) {
        transfers.push(transfer_leadership(world, &load).await);
    }
    let replies = load.end().await;
    let all: Vec<usize> = (1..=NODES).collect();
    let first: Vec<Duration> = failovers.iter().map(|failover| failover.first).collect();
    let both: Vec<Duration> = failovers.iter().map(|failover| failover.both).collect();
    let asked_for: Vec<Duration> = transfers.iter().map(|(command_took, _, _)| *command_took).collect();
    let stalls: Vec<Duration> = transfers.iter().map(|(_, from, to)| slowest(&replies, *from, *to)).collect();
    let sealed = replies.iter().filter(|reply| reply.result.is_ok()).count();
    let refused = refusals(&replies, &all);
    let mut table = String::from("| times in ms | count | p50 | p99 | max |\n|---|---|---|---|---|\n");
    for row in [
        row("kill -9 of the leader to the next sealed answer of a survivor", &first),
        row("the same, until both survivors answered", &both),
        row("planned transfer: the command, its process included", &asked_for),
        row("planned transfer: the slowest call under way", &stalls),
    ] {
        table += &row;
        table.push('\n');
    }
    writeln!(table, "\n{sealed} sealed answers; refused: {}.", replies.len() - sealed).unwrap();
    writeln!(table, "{spurious_elections} elections in the {watched:.0?} between failovers.").unwrap();
    eprintln!("{table}");
    assert_eq!(refused, Vec::<String>::new(), "a failover delays, it does not refuse");
    assert_consistent(world, &replies).await;
    report(&table);
}

#[test]
#[ignore = "needs root: cargo xtask test --faults"]
fn faults_repeated_leader_kills_refuse_no_call() {
    run_scenario(4, async |world| locally(kill_and_transfer_leaders(world)).await);
}
