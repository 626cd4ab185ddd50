//! Benchmark of the cost of limits: CPU time of a call with all kinds of limits and with none, log entries with limits
//! for each of thousands of users, and, for comparison in the same run, the cost of reserving and settling in Redis.
//!
//! `cargo xtask bench budgets [-- --seconds N | --quick]`. Everything shares the cores of this machine, so the ratios
//! mean more than the absolute numbers. `bench allowances` measures local allowances alone, and how many calls one allowance
//! serves.

mod paced_load;
pub mod paired;
mod redis;
mod users;

use std::path::Path;
use std::time::Duration;

use paired::{PAIRS, Paired};
use redis::Redis;

use crate::common::cluster::{Cluster, Encryption};
use crate::common::{Args, Table, binary, echo, memory_mib, temp_dir};

const CLIENTS: usize = 32;
const LIMITED: &str = "acme";
const FREE: &str = "globex";
/// The number of accounts that one call uses under all the limits below.
const ACCOUNTS: usize = 8;
const USERS: usize = 5_000;
const USERS_QUICK: usize = 100;
/// The rate of calls of all users together.
const CALLS_PER_SECOND: u32 = 200;
const FLAGS: [(&str, &str, &str); 3] = [
    ("--only", "PART", "calls or users (both)"),
    ("--users", "N", "the users who each make one call a row (5000, or 100 with --quick)"),
    ("--program", "FILE", "measure this build of only1mcp"),
];

#[tokio::main]
pub async fn main() {
    let args = Args::parse("bench budgets: what limits cost a call and the log, beside Redis", &FLAGS);
    let directory = temp_dir();
    tokio::select! {
        () = measure(&args, directory.path()) => {}
        () = only1mcp_node::serve::signals::ended() => eprintln!("ended early"),
    }
}

async fn measure(args: &Args, directory: &Path) {
    let only = args.own.get("--only").map(String::as_str);
    assert!(matches!(only, None | Some("calls" | "users")), "--only takes calls or users");
    let program = args.own.get("--program").map_or(binary(), String::as_str);
    let cluster =
        Cluster::start_with(program, directory, 3, echo::start().await, CLIENTS, Encryption::On).await;
    for quota in ["max_requests_per_minute", "max_concurrent_requests"] {
        cluster.ctl(&["tenant", "update", FREE, "--quota", &format!("{quota}=unlimited"), "--wait"]);
    }
    let extra_us = if only == Some("users") { None } else { Some(calls(&cluster, args).await) };
    if only != Some("calls") {
        entries(&cluster, args).await;
    }
    drop(cluster);
    if let Some(extra_us) = extra_us {
        beside_redis(directory, args, extra_us).await;
    }
}

/// Measures the CPU time of a call on all nodes together. Returns how much the limits add. Units: microseconds.
async fn calls(cluster: &Cluster, args: &Args) -> f64 {
    limit_everything(cluster);
    let (limited, free) = (cluster.targets.clone(), cluster.sessions_of(1, CLIENTS).await);
    let (with, without) = ((cluster, &limited[..]), (cluster, &free[..]));
    let paired = Paired::measure("calls with limits and without", with, without, args).await;
    println!(
        "\nprocessor time of a call, three nodes together, {CLIENTS} clients, {PAIRS} pairs of {:?}",
        args.measured
    );
    println!("  no limits                 {:.0} µs", paired.without);
    println!("  {ACCOUNTS} accounts to hold on     {:.0} µs", paired.with);
    println!("  ratio                     {paired}");
    paired.with - paired.without
}

/// Sets every kind of limit that counts calls, each high enough for all calls of the run.
fn limit_everything(cluster: &Cluster) {
    let room = "100000000";
    let calls = format!("{room}calls");
    for quota in ["max_requests_per_minute", "max_concurrent_requests"] {
        cluster.ctl(&["tenant", "update", LIMITED, "--quota", &format!("{quota}={room}")]);
    }
    let rate = format!("{room}/hour");
    let rule = ["restriction", "put", "rate", "--tenant", LIMITED, "--tools", "bench__*", "--role", "admin"];
    cluster.ctl(&[&rule[..], &["--rate", &rate]].concat());
    let budgets: [(&str, &str, &[&str]); ACCOUNTS - 3] = [
        ("a-minute", "minute", &["--each", "principal"]),
        ("a-day", "day", &["--each", "principal"]),
        ("of-a-tool", "hour", &["--tools", "bench__*", "--each", "tool"]),
        ("of-the-upstream", "month", &["--upstream", "bench"]),
        ("of-all", "total", &["--wait"]),
    ];
    for (id, period, more) in budgets {
        let set = ["budget", "set", id, "--tenant", LIMITED, "--amount", &calls, "--per-period", period];
        cluster.ctl(&[&set[..], more].concat());
    }
}

/// Measures a fixed rate of calls: with a limit per minute and one per day for each user, and without limits.
async fn entries(cluster: &Cluster, args: &Args) {
    let default = if args.measured < Duration::from_secs(1) { USERS_QUICK } else { USERS };
    let count = args
        .own
        .get("--users")
        .map_or(default, |count| count.parse().unwrap_or_else(|_| panic!("--users takes a number")));
    eprintln!("making {count} users …");
    let users = users::make(cluster, FREE, count).await;
    let head = ["", "calls/s", "p50 ms", "p99 ms", "slowest ms", "entries/call", "MiB/node", "failed"];
    let mut table = Table::new(&head);
    for (what, limited) in
        [("first allowances", Some(true)), ("second calls", None), ("no limits", Some(false))]
    {
        eprintln!("{count} users, {what} …");
        limited.into_iter().for_each(|limited| limit_users(cluster, limited));
        let before = cluster.metric("only1mcp_raft_last_log_index").await;
        let mut sample = paced_load::run(&users, CALLS_PER_SECOND).await;
        let entries = cluster.metric("only1mcp_raft_last_log_index").await - before;
        let answered = sample.latencies.count() as f64;
        let largest = cluster.pids().iter().filter_map(|pid| memory_mib(*pid)).fold(0.0, f64::max);
        let mut row = vec![what.to_owned(), format!("{:.0}", answered / sample.lasted.as_secs_f64())];
        row.extend(
            [500, 990, 1_000].map(|thousandths| format!("{:.1}", sample.latencies.at_ms(thousandths))),
        );
        row.extend([
            format!("{:.2}", entries / answered),
            format!("{largest:.0}"),
            sample.failed.to_string(),
        ]);
        table.row(row);
    }
    println!("\n{count} users, {CALLS_PER_SECOND} calls a second asked for\n");
    table.print();
}

fn limit_users(cluster: &Cluster, limited: bool) {
    for (id, period) in [("user-minute", "minute"), ("user-day", "day")] {
        if limited {
            let set = ["budget", "set", id, "--tenant", FREE, "--amount", "1000000calls"];
            cluster.ctl(&[&set[..], &["--per-period", period, "--each", "principal", "--wait"]].concat());
        } else {
            cluster.ctl(&["budget", "delete", id, "--tenant", FREE, "--wait"]);
        }
    }
}

async fn beside_redis(directory: &Path, args: &Args, extra_us: f64) {
    let mut table =
        Table::new(&["redis", "clients", "pairs/s", "p50 ms", "p99 ms", "CPU µs/pair", "ours / its CPU"]);
    for appendfsync in ["no", "always"] {
        let redis = Redis::start(directory, appendfsync).await;
        for clients in [1, CLIENTS] {
            eprintln!("redis, appendfsync {appendfsync}, {clients} clients …");
            let mut sample = redis.run(clients, ACCOUNTS, args).await;
            let pairs = sample.latencies.count() as f64;
            let cpu_us = sample.cpu.as_secs_f64() * 1e6 / pairs;
            table.row(vec![
                format!("appendfsync {appendfsync}"),
                clients.to_string(),
                format!("{:.0}", pairs / sample.lasted.as_secs_f64()),
                format!("{:.3}", sample.latencies.at_ms(500)),
                format!("{:.3}", sample.latencies.at_ms(990)),
                format!("{cpu_us:.1}"),
                format!("{:.2}", extra_us / cpu_us),
            ]);
        }
    }
    println!("\nreserve and settle by Lua, {ACCOUNTS} accounts, one of them everybody's\n");
    table.print();
    println!(
        "\nOurs is what limits add to a call, all nodes together: {extra_us:.1} µs. They add no round trip while a"
    );
    println!("slice is in hand; a gateway that asks Redis makes two for every call.");
}
