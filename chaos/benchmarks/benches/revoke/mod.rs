//! Benchmark of P4: how long a revocation takes until all three nodes act on it, beside the same write without waiting.
//!
//! `cargo xtask bench revoke [-- --rounds N]`. The nodes serve calls meanwhile, and take turns in getting the write.

mod operator;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::future::join_all;
use operator::Operator;
use tokio::task::JoinSet;
use tokio::time::{Duration, Instant, sleep};

use crate::common::cluster::{Cluster, Encryption};
use crate::common::load::{Client, Target};
use crate::common::{Args, Latencies, Table, binary, echo, temp_dir};

const ROUNDS: usize = 600;
const QUICK_ROUNDS: usize = 12;
const LOAD_CLIENTS: usize = 3;
const LOAD_PAUSE: Duration = Duration::from_millis(10);
/// A principal of `dev` who may call nothing.
const PRINCIPAL: &str = "viewer";
const ROLE: &str = "caller";

#[tokio::main]
pub async fn main() {
    let args = Args::parse(
        "bench revoke: how long `revoke --wait` takes on three nodes",
        &[
            ("--program", "FILE", "measure this build of only1mcp"),
            ("--rounds", "N", "revocations for each row (600), in place of --seconds"),
        ],
    );
    let directory = temp_dir();
    tokio::select! {
        () = measure(&args, directory.path()) => {}
        () = only1mcp_node::serve::signals::ended() => eprintln!("ended early"),
    }
}

async fn measure(args: &Args, directory: &std::path::Path) {
    let program = args.own.get("--program").map_or(binary(), String::as_str);
    let by_default = if args.measured < Duration::from_secs(1) { QUICK_ROUNDS } else { ROUNDS };
    let rounds = args.own.get("--rounds").map_or(by_default, |rounds| rounds.parse().unwrap());
    let echo = echo::start().await;
    let cluster = Cluster::start_with(program, directory, 3, echo, LOAD_CLIENTS, Encryption::On).await;
    cluster.set_limits();
    let tenant = cluster.about["tenants"][0]["id"].as_str().unwrap();
    let permission = ["--permission", "ToolExecute(bench__echo)", "--wait"];
    cluster.ctl(&[&["role", "put", ROLE, "--tenant", tenant], permission.as_slice()].concat());
    let mut operators = join_all((0..3).map(|node| Operator::connect(&cluster.about, node))).await;
    let mut callers = callers(&cluster).await;
    let (served, began) = (Arc::new(AtomicU64::new(0)), Instant::now());
    let mut load = load(&cluster.targets, &served);

    // Without and with waiting: the latencies, and the rounds in which some node still admitted the next call.
    let mut rows = [(Latencies::default(), 0), (Latencies::default(), 0)];
    for round in 0..rounds * 2 {
        let (waits, operator) = (round % 2 == 1, &mut operators[round % 3]);
        let grant = operator.grant(tenant, PRINCIPAL, ROLE).await;
        for called in join_all(callers.iter_mut().map(Client::call)).await {
            called.unwrap();
        }
        let asked = Instant::now();
        operator.revoke(tenant, grant, waits).await;
        let (latencies, late) = &mut rows[usize::from(waits)];
        latencies.add(asked.elapsed());
        let answers = join_all(callers.iter_mut().map(Client::call_and_parse)).await;
        let refused =
            answers.iter().flatten().filter(|answer| answer["error"]["data"]["code"] == "no_permission");
        let is_everywhere = refused.count() == callers.len();
        assert!(is_everywhere || !waits, "a node did not refuse after the wait: {answers:?}");
        *late += usize::from(!is_everywhere);
        if round % 200 == 199 {
            eprintln!("{} of {rounds} rounds …", round / 2 + 1);
        }
    }
    assert!(load.try_join_next().is_none(), "a call of the load failed");

    let mut table = Table::new(&["", "rounds", "p50, ms", "p99, ms", "max, ms", "next call still admitted"]);
    for (name, (latencies, late)) in ["revoke", "revoke --wait"].into_iter().zip(&mut rows) {
        let figures = [500, 990, 1_000].map(|thousandths| format!("{:.1}", latencies.at_ms(thousandths)));
        table.row([&[name.to_owned(), rounds.to_string()], &figures[..], &[late.to_string()]].concat());
    }
    table.print();
    let rate = served.load(Ordering::Relaxed) as f64 / began.elapsed().as_secs_f64();
    println!("beside {rate:.0} calls a second of another principal");
}

/// One client of `PRINCIPAL` at each node.
async fn callers(cluster: &Cluster) -> Vec<Client> {
    let key = cluster.about["tenants"][0]["keys"][PRINCIPAL].as_str().unwrap();
    let mut callers = Vec::new();
    for address in cluster.addresses.iter().copied() {
        let target = Target { key: Some(key.to_owned()), ..Target::new(address, "bench__echo") };
        let mut client = Client::connect(target).await;
        client.initialize().await.unwrap();
        callers.push(client);
    }
    callers
}

/// Calls until it is dropped. Each call has to succeed.
fn load(targets: &[Target], served: &Arc<AtomicU64>) -> JoinSet<()> {
    let mut clients = JoinSet::new();
    for target in targets.iter().cloned() {
        let served = served.clone();
        clients.spawn(async move {
            let mut client = Client::connect(target).await;
            loop {
                client.call().await.unwrap();
                served.fetch_add(1, Ordering::Relaxed);
                sleep(LOAD_PAUSE).await;
            }
        });
    }
    clients
}
