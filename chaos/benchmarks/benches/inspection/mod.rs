//! Benchmark of inspection rules: a node's CPU time for a call with 1 KB of arguments and 1 KB of result.
//!
//! `cargo xtask bench inspection [-- --before FILE | --calls FILE | --files DIR | --seconds N | --quick]`.

mod files;

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::common::cluster::{Cluster, Encryption};
use crate::common::load::{Client, Target};
use crate::common::{Args, Table, binary, cpu, echo, temp_dir};

const RECOMMENDED: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../api/admin/client/recommended-rules.yaml");
const CLIENTS: usize = 16;
/// The rows take turns, so that all see the same background load. The median round counts.
const ROUNDS: usize = 5;
const TEXT_BYTES: usize = 1_000;
/// Harmless, but with the digits, labels and URLs at which detectors look more closely.
const SENTENCES: &str = "Order 48213 of 2024-05-17 has 3 items for 1,249.50 EUR; see \
    https://shop.example.com/orders/48213?page=2 for its status. The key account manager will call about the contract. ";

#[derive(Clone, Copy)]
enum Rules {
    /// The build has no inspection.
    Unsupported,
    None,
    InputSchema,
    Detectors,
    Recommended,
}

#[tokio::main]
pub async fn main() {
    let args = Args::parse(
        "bench inspection: what inspection rules add to the CPU time of a 1 KB call",
        &[
            ("--before", "FILE", "also measure this build, which has no inspection (an absolute path)"),
            (
                "--calls",
                "FILE",
                "check that the recommended rules stop none of these calls (an absolute path)",
            ),
            (
                "--files",
                "DIR",
                "only count the files that the recommended rules mask or refuse (an absolute path)",
            ),
        ],
    );
    if let Some(calls) = args.own.get("--calls") {
        check_recommended(calls);
    }
    let directory = temp_dir();
    let run = async {
        match args.own.get("--files") {
            Some(root) => files::measure(Path::new(root), directory.path()).await,
            None => measure(&args, directory.path()).await,
        }
    };
    tokio::select! {
        () = run => {}
        () = only1mcp_node::serve::signals::ended() => eprintln!("ended early"),
    }
}

/// `calls` has one JSON object per line, with the member `arguments`.
fn check_recommended(calls: &str) {
    let words = ["ctl", "inspection", "try", "-f", RECOMMENDED, "--calls", calls, "--output", "json"];
    let output = Command::new(binary()).args(words).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    println!("outcomes under the recommended rules: {}\n", report["outcomes"]);
    let is_harmless = |call: &Value| call["outcome"] == "observed";
    assert!(report["calls"].as_array().unwrap().iter().all(is_harmless), "{:#}", report["calls"]);
}

async fn measure(args: &Args, directory: &Path) {
    let mut rows = vec![
        ("no rules", binary(), Rules::None),
        ("input schema, observed", binary(), Rules::InputSchema),
        ("every detector, masking", binary(), Rules::Detectors),
        ("recommended rules", binary(), Rules::Recommended),
    ];
    rows.extend(args.own.get("--before").map(|program| ("--before", program.as_str(), Rules::Unsupported)));
    let (upstream, mut clusters) = (echo::start().await, Vec::new());
    for (number, (_, program, rules)) in rows.iter().enumerate() {
        let directory = directory.join(number.to_string());
        std::fs::create_dir(&directory).unwrap();
        let cluster = Cluster::start_with(program, &directory, 1, upstream, CLIENTS, Encryption::On).await;
        cluster.set_limits();
        set_rules(&cluster, *rules);
        clusters.push((cluster, Vec::new()));
    }
    for round in 1..=ROUNDS {
        eprintln!("round {round} of {ROUNDS} …");
        for (cluster, rounds) in &mut clusters {
            load_for(cluster, args.warm_up).await;
            let before = cpu(&cluster.pids());
            let calls = load_for(cluster, args.measured).await;
            let used = cpu(&cluster.pids()).saturating_sub(before);
            rounds.push(used.as_secs_f64() * 1e6 / calls as f64);
            rounds.sort_by(f64::total_cmp);
        }
    }
    let mut table = Table::new(&["", "CPU µs per call", "lowest", "highest", "change, %"]);
    let baseline = clusters[0].1[ROUNDS / 2];
    for ((name, ..), (_, rounds)) in rows.iter().zip(&clusters) {
        let median = rounds[ROUNDS / 2];
        let mut cells = vec![(*name).to_owned()];
        cells.extend([median, rounds[0], rounds[ROUNDS - 1]].map(|figure| format!("{figure:.1}")));
        cells.push(format!("{:+.1}", (median / baseline - 1.0) * 100.0));
        table.row(cells);
    }
    table.print();
}

fn set_rules(cluster: &Cluster, rules: Rules) {
    if matches!(rules, Rules::Unsupported) {
        return;
    }
    let tenant = cluster.about["tenants"][0]["id"].as_str().unwrap();
    let ctl = |words: &[&str]| cluster.ctl(&[words, &["--tenant", tenant, "--wait"]].concat());
    ctl(&["inspection", "put", "input-schema", "--input-schema", "--action", "observe"]);
    if !matches!(rules, Rules::InputSchema) {
        ctl(&["inspection", "delete", "input-schema"]);
    }
    match rules {
        Rules::Detectors => {
            ctl(&["inspection", "put", "all", "--detector", "secrets,personal_data", "--action", "mask"])
        }
        Rules::Recommended => ctl(&["apply", "--yes", "-f", RECOMMENDED]),
        Rules::Unsupported | Rules::None | Rules::InputSchema => {}
    }
}

/// Returns the number of calls.
async fn load_for(cluster: &Cluster, duration: Duration) -> u64 {
    let until = Instant::now() + duration;
    let mut clients = tokio::task::JoinSet::new();
    for target in &cluster.targets {
        clients.spawn(call_until(target.clone(), until));
    }
    clients.join_all().await.into_iter().sum()
}

async fn call_until(target: Target, until: Instant) -> u64 {
    let text: String = SENTENCES.chars().cycle().take(TEXT_BYTES).collect();
    let params = json!({"name": target.tool, "arguments": {"text": text}}).to_string();
    let (mut client, mut calls) = (Client::connect(target).await, 0);
    // An observing rule checks only the schemas that the node has listed.
    client.post(json!({"jsonrpc": "2.0", "id": 0, "method": "tools/list"}).to_string()).await.unwrap();
    while Instant::now() < until {
        calls += 1;
        let request = format!(r#"{{"jsonrpc":"2.0","id":{calls},"method":"tools/call","params":{params}}}"#);
        let (_, _, body) = client.post(request).await.unwrap();
        let body = String::from_utf8_lossy(&body);
        assert!(body.contains(&text), "{body}");
    }
    calls
}
