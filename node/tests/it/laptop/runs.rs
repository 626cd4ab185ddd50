//! A run holds its command, or says that it cannot. `peers/agents/held_agents.mjs` shows it with the real agents.

use std::collections::BTreeMap;
use std::process::Stdio;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Child;

use super::Laptop;
use crate::cluster::{Cluster, eventually};
use crate::http;

async fn is_live(cluster: &Cluster, node: usize, credential: &str) -> bool {
    let status = cluster.get(node, "/t/acme/v1/models", Some(credential)).await.status;
    status != 401
}

/// Starts a run that lasts until its input is closed. Returns the process and the run's credential.
async fn start(laptop: &Laptop, key: &str, address: &str) -> (Child, String) {
    let mut command = laptop.command(Laptop::client());
    command
        .args([
            "run",
            "--url",
            address,
            "--tools",
            "demo__echo",
            "--",
            "sh",
            "-c",
            "echo $ONLY1MCP_KEY; exec cat",
        ])
        .env("ONLY1MCP_KEY", key);
    let mut run =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let credential = BufReader::new(run.stdout.take().unwrap()).lines().next_line().await.unwrap().unwrap();
    (run, credential)
}

fn write(laptop: &Laptop, file: &str, text: &str) {
    let path = laptop.home.path().join(file);
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, text).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_run_holds_or_says_that_it_cannot() {
    let cluster = Cluster::start_at(8_400, &[], &[]).await;
    let (address, key, laptop) =
        (format!("{}/t/acme", cluster.http_url(1)), cluster.key("developer"), Laptop::new());
    laptop.log_in(&address, "Ann").await;
    credentials_are_replaced(&laptop, &address, &key).await;
    a_burst_of_refusals_is_counted(&cluster, &laptop, &address, &key).await;
    nothing_falls_back_to_the_login(&laptop, &address).await;
    visible_bypasses_are_refused(&laptop, &address, &key).await;

    let (mut run, credential) = start(&laptop, &key, &address).await;
    let _input = run.stdin.take();
    assert!(is_live(&cluster, 1, &credential).await);
    run.kill().await.unwrap();
    eventually("the killed client's run ends", async || !is_live(&cluster, 1, &credential).await).await;
    assert_eq!(laptop.run("ls .config/only1mcp | grep -c run- || true").await, "0");
}

async fn a_burst_of_refusals_is_counted(cluster: &Cluster, laptop: &Laptop, address: &str, key: &str) {
    let (run, credential) = start(laptop, key, address).await;
    let mut client = cluster.client(1, &credential).await;
    for _ in 0..30 {
        assert_eq!(client.call("demo__slow", json!({})).await.status, 200);
    }
    let said = String::from_utf8(run.wait_with_output().await.unwrap().stderr).unwrap();
    assert!(said.contains("30 refused"), "{said}");
}

async fn credentials_are_replaced(laptop: &Laptop, address: &str, key: &str) {
    let given = format!(
        "ONLY1MCP_URL={address} ONLY1MCP_KEY={key} ANTHROPIC_API_KEY={key} OPENAI_API_KEY=own GEMINI_API_KEY=own \
         OPENAI_API_BASE=http://own CLAUDE_CODE_USE_ANTHROPIC_AWS=1 CLAUDE_CODE_USE_FUTURE=1 CLAUDE_CODE_USE_POWERSHELL_TOOL=1"
    );
    let printed = laptop.run(&format!("{given} only1 run -- env 2>&1")).await;
    let seen: BTreeMap<_, _> = printed.lines().filter_map(|line| line.split_once('=')).collect();
    assert!(!printed.contains(key) && !seen.values().any(|value| value.ends_with("own")), "{printed}");
    assert_eq!([seen["ANTHROPIC_API_KEY"], seen["OPENAI_API_KEY"]], [seen["ONLY1MCP_KEY"]; 2]);
    assert_eq!(seen["OPENAI_API_BASE"], format!("{address}/v1"));
    let switches: Vec<_> = seen.keys().filter(|name| name.starts_with("CLAUDE_CODE_USE_")).collect();
    assert_eq!(switches, [&"CLAUDE_CODE_USE_POWERSHELL_TOOL"]);
    assert!(printed.contains("warning: GEMINI_API_KEY is not passed on"), "{printed}");
    let line = format!(
        "{given} only1 run --models none -- printenv OPENAI_API_KEY GEMINI_API_KEY CLAUDE_CODE_USE_FUTURE"
    );
    assert_eq!(laptop.run(&line).await, "own\nown\n1");
}

async fn nothing_falls_back_to_the_login(laptop: &Laptop, address: &str) {
    for hide in ["env", "env -u ONLY1MCP_KEY", "env -i HOME=$HOME PATH=$PATH"] {
        for token in ["only1 token", "only1mcp ctl token", &format!("only1 token --url {address}")] {
            let line = format!("only1 run -- sh -c 'echo $ONLY1MCP_KEY; {hide} {token}'");
            let printed = laptop.run(&line).await;
            let (credential, printed) = printed.split_once('\n').unwrap();
            assert_eq!(credential, printed, "{line}");
        }
        let refusal = laptop.try_run(&format!("only1 run -- sh -c '{hide} only1 logout'")).await.unwrap_err();
        assert!(refusal.contains("IN_RUN"), "{refusal}");
    }
    // A process can outlive its run.
    let refusal = laptop.try_run("PATH=$(only1 run -- printenv PATH) only1 token").await.unwrap_err();
    assert!(refusal.contains("RUN_CREDENTIAL_MISSING"), "{refusal}");
}

async fn visible_bypasses_are_refused(laptop: &Laptop, address: &str, key: &str) {
    laptop
        .run("mkdir bin work; for name in claude codex gemini opencode; do ln -s /bin/true bin/$name; done")
        .await;
    let attempt = async |line: &str| {
        laptop.try_run(&format!("cd work; PATH=$HOME/bin:$PATH only1 run {line} 2>&1")).await
    };
    let refused = async |line: &str, why: &str| {
        let refusal = attempt(line).await.unwrap_err();
        assert!(
            refusal.contains("RUN_BYPASSED") && refusal.contains(why) && !refusal.contains("started;"),
            "{refusal}"
        );
    };
    refused("claude -p task --bg", "`--bg`").await;
    refused("sh -c 'claude daemon run'", "`daemon`").await;
    refused("codex exec -c model_provider=openai task", "`model_provider`").await;
    refused("codex app-server daemon start", "`daemon`").await;
    refused("gemini -p task", "--models none").await;
    for line in ["claude -p agents", "codex exec -c model=other queue", "--models none gemini -p task"] {
        assert!(!attempt(line).await.unwrap().contains("warning"), "{line}");
    }
    let url = format!("{address}/mcp");
    let servers = |server: Value| json!({"mcpServers": {"company": server}}).to_string();
    for file in [".claude.json", "work/.mcp.json"] {
        for own in
            [json!({"url": url}), json!({"url": url, "headers": {"Authorization": format!("Bearer {key}")}})]
        {
            write(laptop, file, &servers(own));
            refused("claude", "\"company\"").await;
            assert!(attempt("true").await.unwrap().contains("warning: if the command starts Claude Code"));
        }
        for held in [
            json!({"url": url, "headersHelper": "only1 token --headers"}),
            json!({"url": url, "headers": {"Authorization": "Bearer ${ONLY1MCP_KEY}"}}),
            json!({"url": "https://wiki.example.com/mcp"}),
        ] {
            write(laptop, file, &servers(held));
            attempt("claude").await.unwrap();
        }
    }
    let other_name = url.replace("127.0.0.1", "localhost");
    let own = servers(json!({"url": other_name, "headers": {"X-API-Key": key}}));
    write(laptop, "work/own", &own);
    for line in [
        "claude --mcp-config own".to_owned(),
        format!("claude '--mcp-config={own}'"),
        format!(r#"codex -c 'mcp_servers.company={{url="{url}", bearer_token_env_var="OWN"}}'"#),
    ] {
        refused(&line, "\"company\"").await;
    }
    refused(r#"claude --settings '{"env": {"ONLY1MCP_KEY": "own"}}'"#, "sets ONLY1MCP_KEY").await;
    let provider = json!({"provider": {"anthropic": {"options": {"headers": {"x-api-key": key}}}}});
    write(laptop, "work/opencode.json", &provider.to_string());
    refused("opencode run task", "header with its own key").await;
    write(laptop, "work/opencode.json", "{}");
    let connected = "[mcp_servers.only1mcp]\nurl = 'http://127.0.0.1:1/t/trial/mcp'\n\
                     http_headers_helper = 'only1 token --url http://127.0.0.1:1/t/trial --headers'\n\
                     env_http_headers = { Authorization = 'ONLY1MCP_RUN_AUTHORIZATION' }";
    write(laptop, ".codex/config.toml", connected);
    refused("codex", "another gateway").await;
    let copy = attempt("sh -c 'grep -A3 mcp_servers.only1mcp $CODEX_HOME/config.toml'").await.unwrap();
    assert!(copy.contains("env_http_headers") && !copy.contains("RUN_AUTHORIZATION"), "{copy}");
    write(laptop, ".codex/config.toml", "");
    write(laptop, "work/.codex/config.toml", "mcp_servers.only1mcp.url = 'http://127.0.0.1:1'");
    refused("codex", "another server").await;
    write(laptop, "work/.codex/config.toml", "");
    write(laptop, ".codex/config.toml", "model = ");
    refused("codex", "config.toml").await;
    write(laptop, ".codex/config.toml", "");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_a_run_ends_without_the_node_that_started_it() {
    let (mut cluster, laptop) = (Cluster::start_at(8_500, &[], &[]).await, Laptop::new());
    let (address, key) = (format!("{}/t/acme", cluster.http_url(1)), cluster.key("developer"));
    let (first, second) = (start(&laptop, &key, &address).await, start(&laptop, &key, &address).await);
    for (is_dead, (run, credential)) in [(false, first), (true, second)] {
        if is_dead {
            cluster.kill(1)
        } else {
            cluster.signal(1, "STOP")
        }
        let said = String::from_utf8(run.wait_with_output().await.unwrap().stderr).unwrap();
        assert!(said.contains(": 0.00 USD, 0 model calls"), "{said}");
        eventually("the run ends", async || !is_live(&cluster, 2, &credential).await).await;
    }

    // Alone, a node cannot tell whether a run that it does not know exists.
    cluster.kill(2);
    let form = format!("token=o1_k{}_{}", "0".repeat(16), "A".repeat(43));
    let url = format!("{}/t/acme/revoke", cluster.http_url(3));
    let is_refused =
        async || http::send(hyper::Method::POST, &url, &[], form.clone()).await.unwrap().status == 503;
    eventually("the node says that it is behind", is_refused).await;
}
