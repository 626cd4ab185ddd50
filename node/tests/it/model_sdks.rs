//! The official OpenAI and Anthropic SDKs call llama.cpp and the demo model through three nodes.

use std::process::Stdio;

use serde_json::Value;
use tokio::process::{Child, Command};

use crate::cluster::{Cluster, eventually};
use crate::http;
use crate::ledger::lift_quotas;
use crate::peers::{self, peer};
use crate::steps::{Steps, step};

const BASE_PORT: u16 = 19_520;
const LLAMA_PORT: u16 = 19_575;
const LLAMA_KEY: &str = "key-of-the-provider";
const MODEL: &str = "llama__smol";

/// Input, cached input and output tokens.
type Counts = [u64; 3];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_official_sdks_are_metered_as_llama_cpp_counts() {
    let (_llama, cluster) = (start_llama().await, Cluster::start_at(BASE_PORT, &["--demo-model"], &[]).await);
    let key = add_provider_and_caller(&cluster).await;
    let mut steps = Steps::default();
    step!(steps, each_record_equals_the_usage_in_its_answer(&cluster, &key, MODEL));
    step!(steps, totals_equal_the_servers_own_counters(&cluster, &key));
    step!(steps, each_record_equals_the_usage_in_its_answer(&cluster, &key, "demo-model__echo"));
    step!(steps, refusals_are_understood_and_not_retried(&cluster, &key));
}

async fn start_llama() -> Child {
    let options = format!(
        "--host 127.0.0.1 --port {LLAMA_PORT} --offline --api-key {LLAMA_KEY} --alias smollm2:135m --ctx-size 2048 \
         --parallel 1 --threads 1 --temp 0 --metrics --embeddings --pooling mean --model"
    );
    let mut command = Command::new(peer("llama-server"));
    command.args(options.split(' ')).arg(peers::kit().join("smollm/model.gguf"));
    let mut child = command.stdin(Stdio::null()).kill_on_drop(true).spawn().unwrap();
    eventually("llama.cpp has loaded the model", async || {
        assert_eq!(child.try_wait().unwrap(), None, "llama.cpp has exited");
        http::get(&llama_url("/health"), None).await.is_ok_and(|answer| answer.status == 200)
    })
    .await;
    child
}

fn llama_url(path: &str) -> String {
    format!("http://127.0.0.1:{LLAMA_PORT}{path}")
}

async fn ctl(cluster: &Cluster, line: &str) -> Value {
    cluster.ctl(1, &line.split(' ').chain(["--tenant", "acme"]).collect::<Vec<_>>()).await
}

/// Returns the key of a caller under a hard budget.
async fn add_provider_and_caller(cluster: &Cluster) -> String {
    lift_quotas(cluster).await;
    let (url, key_file) = (llama_url("/v1"), cluster.path("llama.key"));
    std::fs::write(&key_file, LLAMA_KEY).unwrap();
    for line in [
        "price set smol --model llama/smollm2:135m --line uncached_input=10/1M --line cache_read=1/1M --line output=50/1M",
        &format!(
            "model provider add llama --preset llama.cpp --url {url} --model smol=smollm2:135m --api-key-file {}",
            key_file.display()
        ),
        "budget set models --amount 25USD --per-period month",
        "role set sdk --permission ModelUse(*)",
        "principal create ann",
        "grant create --principal ann --role sdk",
    ] {
        ctl(cluster, line).await;
    }
    let created = ctl(cluster, "key create --principal ann --wait").await;
    created["key"].as_str().or(created["secret"].as_str()).unwrap().to_owned()
}

async fn run_sdks(cluster: &Cluster, scenario: &str, model: &str, key: &str) -> Vec<Counts> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/model_sdks.py");
    let [first, second, third] = [1, 2, 3].map(|node| cluster.http_url(node));
    let output =
        peers::succeed("models-python", &[script, scenario, model, key, &first, &second, &third]).await;
    serde_json::from_str(&output).unwrap()
}

/// Waits for a model's cost records. Returns their sorted counts, and their total cost in millionths of a dollar.
async fn recorded(cluster: &Cluster, model: &str, calls: usize) -> (Vec<Counts>, u64) {
    let query = format!(
        "SELECT input_tokens, cached_tokens, output_tokens, cost_basis, CAST(total_cost * 1000000 AS BIGINT) AS cost \
         FROM cost_records WHERE tool_name = '{model}' AND total_tokens > 0 ORDER BY 1, 2, 3"
    );
    let mut rows = Vec::new();
    eventually("every call has a cost record", async || {
        let answer = cluster.try_ctl(1, &cluster.key("admin"), &["sql", &query]).await.unwrap();
        rows = answer.as_array().unwrap().clone();
        rows.len() >= calls
    })
    .await;
    assert!(rows.iter().all(|row| row["cost_basis"] == "reported"), "{rows:?}");
    let counts = |row: &Value| {
        ["input_tokens", "cached_tokens", "output_tokens"].map(|name| row[name].as_u64().unwrap())
    };
    (rows.iter().map(counts).collect(), rows.iter().map(|row| row["cost"].as_u64().unwrap()).sum())
}

async fn each_record_equals_the_usage_in_its_answer(cluster: &Cluster, key: &str, model: &str) {
    let mut answered = run_sdks(cluster, "every_endpoint", model, key).await;
    answered.sort_unstable();
    assert_eq!(recorded(cluster, model, 7).await.0, answered);
}

/// The totals include a stream whose client did not ask for usage.
async fn totals_equal_the_servers_own_counters(cluster: &Cluster, key: &str) {
    run_sdks(cluster, "without_usage", MODEL, key).await;
    let (records, cost) = recorded(cluster, MODEL, 8).await;
    let [input, cached, output] = [0, 1, 2].map(|at| records.iter().map(|counts| counts[at]).sum::<u64>());
    assert!(cached > 0, "{records:?}");
    assert_eq!(cost, (input - cached) * 10 + cached + output * 50);

    let metrics = http::get(&llama_url("/metrics"), Some(LLAMA_KEY)).await.unwrap().text();
    let counters = ["llamacpp:prompt_tokens_total ", "llamacpp:tokens_predicted_total "]
        .map(|name| metrics.lines().find_map(|line| line.strip_prefix(name)?.parse::<u64>().ok()).unwrap());
    // The server's counter leaves out embeddings and cached tokens.
    let embedded: u64 = records.iter().filter(|counts| counts[2] == 0).map(|counts| counts[0]).sum();
    assert_eq!([input - cached - embedded, output], counters);
}

async fn refusals_are_understood_and_not_retried(cluster: &Cluster, key: &str) {
    ctl(cluster, "budget set tiny --amount 0.0001USD --per-period month --wait").await;
    run_sdks(cluster, "refusals", MODEL, key).await;
}
