//! `ctl model`, the model settings of `ctl connect`, and the demo model of `dev`.

use hyper::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;

use crate::cluster::{Cluster, eventually, run};
use crate::http;

/// Also the port of the demo server.
const BASE_PORT: u16 = 19_780;
const KEYS: [(&str, &str); 3] = [("GOOD", "hush-good-key"), ("WRONG", "hush-wrong-key"), ("BLANK", " ")];

/// Starts a provider that lists two models, and repeats a wrong key in its error. Returns its URL.
async fn provider() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (mut stream, mut head) = (BufReader::new(stream), String::new());
            while stream.read_line(&mut head).await.unwrap() > 2 {}
            let is_valid =
                head.starts_with("GET /v1/models?limit=1000 ") && head.contains("x-api-key: hush-good-key\r");
            let (status, body) = match is_valid {
                true => (200, json!({"data": [{"id": "big-20260101"}, {"id": "small:1b"}]})),
                false => (401, json!({"error": {"message": "bad key hush-wrong-key"}})),
            };
            let answer = format!("HTTP/1.1 {status} X\r\nconnection: close\r\n\r\n{body}");
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    });
    url
}

/// Runs `ctl` as the tenant's administrator, who cannot list shared prices. No output may show a key.
async fn ctl(cluster: &Cluster, line: &str) -> Result<Value, String> {
    let words: Vec<&str> = line.split(' ').collect();
    let result = cluster.try_ctl_in(1, &cluster.key("admin"), &words, &KEYS).await;
    assert!(!format!("{result:?}").contains("hush"), "{result:?}");
    result
}

async fn chat(cluster: &Cluster, role: &str, model: &str) -> http::Answer {
    let bearer = format!("Bearer {}", cluster.key(role));
    let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
    let body = json!({"model": model, "messages": [{"role": "user", "content": "Hello"}]}).to_string();
    http::send(Method::POST, &format!("{}/v1/chat/completions", cluster.http_url(1)), &headers, body)
        .await
        .unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_provider_is_added_tested_priced_and_used() {
    let cluster = Cluster::start_at(BASE_PORT, &["--nodes", "1"], &[]).await;
    assert_eq!(ctl(&cluster, "model list").await.unwrap()[0]["price"], "demo-model");
    let answer = chat(&cluster, "developer", "demo-model__echo").await.text();
    assert!(answer.contains("not a language model"), "{answer}");
    assert_eq!(chat(&cluster, "viewer", "demo-model__echo").await.status, 403);
    discovery_finds_prices_and_limits(&cluster).await;
    printed_steps_allow_a_call(&cluster).await;
    member_finds_the_address_without_a_refused_request(&cluster).await;
}

async fn member_finds_the_address_without_a_refused_request(cluster: &Cluster) {
    let key = cluster.key("developer");
    for line in ["connect codex --model demo-model__echo", "connect cursor --login", "run -- true"] {
        cluster.try_ctl(1, &key, &line.split(' ').collect::<Vec<_>>()).await.unwrap();
    }
    // This refusal is recorded after any of theirs.
    cluster.try_ctl(1, &key, &["cluster", "status"]).await.unwrap_err();
    let query = "audit query --where actor=developer --where kind=AccessDenied";
    let refused = async || {
        let events = ctl(cluster, query).await.unwrap();
        let actions = events.as_array().unwrap().iter().filter_map(|event| event["action"].as_str());
        actions.filter(|action| action.starts_with("admin.")).map(str::to_owned).collect::<Vec<_>>()
    };
    eventually("the refusal is recorded", async || !refused().await.is_empty()).await;
    assert_eq!(refused().await, ["admin.Cluster/Status"]);
}

async fn discovery_finds_prices_and_limits(cluster: &Cluster) {
    let prices = json!({"big": {
        "litellm_provider": "anthropic", "input_cost_per_token": 0.001, "output_cost_per_token": 0.002,
        "max_input_tokens": 9000, "max_output_tokens": 900,
    }});
    let file = cluster.path("prices.json");
    std::fs::write(&file, prices.to_string()).unwrap();
    cluster.ctl(1, &["price", "import", file.to_str().unwrap(), "--tenant", "system"]).await;

    let add = format!("model provider add maker --preset anthropic --url {}", provider().await);
    let failed = ctl(cluster, &format!("{add} --api-key-env WRONG")).await.unwrap_err();
    assert!(failed.contains("failed its test: answered HTTP 401 (bad key [redacted])"), "{failed}");
    for (line, problem) in [
        (format!("{add} --api-key-env GOOD"), "already exists"),
        (format!("{add} --replace"), "would remove the stored key"),
        (format!("{add} --replace --no-api-key --no-test --api-key-env GOOD"), "cannot be used with"),
        (format!("{add} --api-key-env BLANK"), "is empty"),
        (format!("{add} --api-key-env hush-pasted"), "is not set"),
        (format!("{add} --api-key-ref hush-pasted"), "takes a reference"),
        (format!("{add} --api-key-file hush-pasted"), "does not exist"),
        ("model provider test maker".to_owned(), "failed its test"),
        ("model provider delete demo".to_owned(), "is an MCP server"),
    ] {
        let error = ctl(cluster, &line).await.unwrap_err();
        assert!(error.contains(problem), "{line}: {error}");
    }
    let added = ctl(cluster, &format!("{add} --api-key-env GOOD --replace")).await.unwrap();
    let big =
        ["model", "price", "context_tokens_max", "output_tokens_max"].map(|field| &added["models"][0][field]);
    assert_eq!(json!(big), json!(["maker__big-20260101", "anthropic/big", 9000, 900]));
    assert_eq!(added["without_price"], json!(["maker__small-1b"]));

    let synced = ctl(cluster, "model provider sync maker --model old,price=anthropic/big").await.unwrap();
    assert_eq!(
        json!([synced["not_listed"], synced["models"][2]["output_tokens_max"]]),
        json!([["old"], 900])
    );
    assert_eq!(ctl(cluster, "model provider sync maker --prune").await.unwrap()["models"], added["models"]);
    let listed = ctl(cluster, "model provider list").await.unwrap();
    assert_eq!(json!([listed[1]["call_timeout"], listed[1]["concurrency_max"]]), json!(["1h", 4096]));
    for flags in ["--no-api-key --no-test", "--no-test"] {
        ctl(cluster, &format!("{add} --replace {flags}")).await.unwrap();
    }
    ctl(cluster, "model provider delete maker").await.unwrap();
    let created = ctl(cluster, &format!("{add} --api-key-env GOOD --replace")).await.unwrap();
    assert_eq!(created["models"], added["models"]);
    ctl(cluster, "model provider delete maker").await.unwrap();
}

async fn printed_steps_allow_a_call(cluster: &Cluster) {
    let add = format!("model provider add local --preset compatible --url http://127.0.0.1:{BASE_PORT}");
    let added = ctl(cluster, &add).await.unwrap();
    let alias = ctl(cluster, "model alias set smart maker__big local/demo-model --wait").await.unwrap();
    assert!(
        alias["warnings"][0].as_str().unwrap().contains("no model provider declares the model maker__big")
    );
    let aliases = ctl(cluster, "model alias list").await.unwrap();
    assert_eq!(aliases[0]["targets"], json!(["maker__big", "local__demo-model"]));
    assert_eq!(chat(cluster, "developer", "smart").await.status, 403);
    for step in added["next"].as_array().unwrap() {
        let step = step.as_str().unwrap().strip_prefix("only1mcp ctl ").unwrap();
        let step = step.replace('\'', "").replace("GROUP", "engineering --add-member developer --wait");
        ctl(cluster, &step).await.unwrap();
    }
    assert_eq!(chat(cluster, "developer", "smart").await.status, 200);
    ctl(cluster, "model alias delete smart").await.unwrap();
    assert_eq!(ctl(cluster, "model alias list").await.unwrap(), json!([]));
    cluster.ctl(1, &["model", "alias", "set", "common", "demo-model__echo", "--tenant", "system"]).await;
    let shared =
        json!([{"id": "common", "targets": ["demo-model__echo"], "description": "", "tenant": "system"}]);
    let mut listed = ctl(cluster, "model alias list").await.unwrap();
    let pool = listed[0].as_object_mut().unwrap().remove("pool").unwrap();
    assert_eq!((&listed, &pool[0]["target"]), (&shared, &json!("demo-model__echo")));
}

#[tokio::test]
async fn extended_connect_prints_model_settings_only_on_request() {
    for (args, succeeds, text) in [
        ("claude-code", true, "claude mcp add"),
        ("vs-code", true, ".vscode/mcp.json"),
        ("claude-code --models", true, "ANTHROPIC_BASE_URL='https://a.test'\nexport ANTHROPIC_AUTH_TOKEN="),
        ("codex --model smart", true, "model = \"smart\"\nmodel_provider = \"only1mcp\""),
        ("codex --model smart", true, "\nweb_search = \"disabled\"\n"),
        ("codex --model openai__gpt-5", true, "model = \"openai/gpt-5\"\n"),
        ("openai-sdk --model openai__gpt-5", true, "If possible, use gpt-5."),
        ("openai-sdk", true, "OPENAI_BASE_URL='https://a.test/v1'\nexport OPENAI_API_KEY=\"$ONLY1MCP_KEY\""),
        ("anthropic-sdk", true, "ANTHROPIC_BASE_URL='https://a.test'\nexport ANTHROPIC_API_KEY="),
        ("cursor --models", false, "model settings exist for"),
        ("openai-sdk --server desk", false, "only to MCP"),
        ("codex --model a'b", false, "invalid value"),
    ] {
        let line = format!("ctl connect {args} --address https://a.test");
        let (succeeded, output) = run(&line.split(' ').collect::<Vec<_>>()).await;
        assert!(succeeded == succeeds && output.contains(text), "{args}: {output}");
    }
}
