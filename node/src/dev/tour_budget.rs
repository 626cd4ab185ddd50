//! The tour's step on budgets: an agent in a run calls the demo model in a loop, on every node, until its money is spent.

use anyhow::{Context as _, bail, ensure};
use hyper::Request;
use serde_json::{Value, json};

use crate::dev::demo_model::{INPUT_PRICE, MODEL, OUTPUT_PRICE, PROVIDER};
use crate::dev::summary::DevTenant;
use crate::dev::tour_flow::ctl;
use crate::dev::{Cluster, mcp_client};

const LIMIT_MICRO_USD: u64 = 10_000;
/// Far more than the budget pays for.
const TURNS: usize = 50;

pub(super) async fn play(cluster: &Cluster, tenant: &DevTenant) -> anyhow::Result<()> {
    if !cluster.has_demo_model {
        println!("  Skipped: this cluster has no demo model. --demo-model adds it.");
        return Ok(());
    }
    let limit = usd(LIMIT_MICRO_USD);
    println!(
        "  The developer starts a run, as `only1mcp ctl run --budget {limit}USD --models '{PROVIDER}/*' -- COMMAND` does."
    );
    let exchange = [
        ("grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"),
        ("subject_token", &tenant.keys.developer),
        ("scope", &format!("models:{PROVIDER}/*")),
        ("budget_usd", &limit),
        ("name", "tour"),
    ];
    let run = post_form(cluster, tenant, "token", &exchange).await?;
    let credential = run.get("access_token").and_then(Value::as_str).context("the run has no credential")?;
    println!(
        "  The agent is a script that sends each answer back. {PROVIDER}__{MODEL} is not a language model:"
    );
    println!("  it repeats its input, at a made-up price.");
    let spent = run_agent(cluster, credential).await;
    post_form(cluster, tenant, "revoke", &[("token", credential)]).await?;
    ctl(cluster, tenant, "runs list").await?;
    let spent = spent?;
    ensure!((1..=LIMIT_MICRO_USD).contains(&spent), "the agent spent {} of {limit} USD", usd(spent));
    println!(
        "  The agent was stopped at {} of {limit} USD, before a call that could have exceeded it.",
        usd(spent)
    );
    Ok(())
}

/// Posts to an endpoint of the tenant's authorization server.
async fn post_form(
    cluster: &Cluster,
    tenant: &DevTenant,
    path: &str,
    form: &[(&str, &str)],
) -> anyhow::Result<Value> {
    let url = format!("{}/t/{}/{path}", cluster.node(0)?.file.http_url, tenant.id);
    let request =
        Request::builder().method("POST").header("content-type", "application/x-www-form-urlencoded");
    // No value here contains a character that a form escapes.
    let form: Vec<String> = form.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let response = mcp_client::send(&url, request, form.join("&")).await?;
    ensure!(response.status().is_success(), "{url} answers {}: {}", response.status(), response.body());
    Ok(serde_json::from_str(response.body())?)
}

/// Returns what the answered calls cost by the usage that they report. Units: micro-USD.
async fn run_agent(cluster: &Cluster, key: &str) -> anyhow::Result<u64> {
    let (mut prompt, mut spent) = (json!("Try again."), 0);
    for (turn, node) in (1..=TURNS).zip(cluster.nodes.iter().map(|node| &node.file).cycle()) {
        let request = Request::builder()
            .method("POST")
            .header("authorization", format!("Bearer {key}"))
            .header("content-type", "application/json");
        let messages = json!([{"role": "user", "content": prompt}]);
        let body = json!({"model": format!("{PROVIDER}__{MODEL}"), "max_tokens": 64, "messages": messages});
        let url = format!("{}/v1/chat/completions", node.http_url);
        let response = mcp_client::send(&url, request, body.to_string()).await?;
        let answer: Value = serde_json::from_str(response.body()).context("the answer is not JSON")?;
        if !response.status().is_success() {
            println!("  call {turn} on node {}: {} {answer}", node.id, response.status().as_u16());
            let is_budget = answer.pointer("/error/type") == Some(&json!("insufficient_quota"));
            ensure!(is_budget, "expected a refusal by the budget, got {answer}");
            return Ok(spent);
        }
        let count = |pointer: &str| {
            answer.pointer(pointer).and_then(Value::as_u64).context("the answer has no usage")
        };
        let (input, output) = (count("/usage/prompt_tokens")?, count("/usage/completion_tokens")?);
        spent += input * INPUT_PRICE + output * OUTPUT_PRICE;
        println!(
            "  call {turn} on node {}: {input} tokens in, {output} out; {} USD so far",
            node.id,
            usd(spent)
        );
        prompt = answer.pointer("/choices/0/message/content").cloned().context("the answer has no text")?;
    }
    bail!("the budget did not stop the agent within {TURNS} calls")
}

fn usd(micro: u64) -> String {
    let text = format!("{}.{:06}", micro / 1_000_000, micro % 1_000_000);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}
