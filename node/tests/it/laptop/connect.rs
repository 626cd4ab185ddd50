//! `only1 connect` and `only1 mcp` with only a key and the public address. Real agents are in `coding_agents.rs`.

use std::process::Stdio;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};

use super::Laptop;
use crate::cluster::Cluster;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_a_pipeline_connects_its_agents() {
    let mut cluster = Cluster::start_at(8_100, &["--nodes", "1"], &[]).await;
    let (laptop, address) = (Laptop::new(), format!("{}/t/acme", cluster.http_url(1)));
    let job = |role: &str| format!("export ONLY1MCP_URL={address} ONLY1MCP_KEY={};", cluster.key(role));
    let (developer, viewer) = (job("developer"), job("viewer"));

    for (arguments, expected) in [
        ("claude-code", format!("'{}/mcp'", cluster.http_url(1))),
        ("openai-sdk --model demo-model__echo", "model=\"echo\"".to_owned()),
        ("claude-code --token", format!("only1mcp ctl token --url {address} --headers")),
        ("codex --token --models", format!("[\"ctl\", \"token\", \"--url\", \"{address}\"]")),
    ] {
        let printed = laptop.run(&format!("{developer} only1mcp ctl connect {arguments}")).await;
        assert!(printed.contains(&expected), "{printed}");
    }

    for (arguments, code) in [("", "NO_AGENT"), ("codex --model absent", "MODEL_UNKNOWN")] {
        let error = laptop.try_run(&format!("{developer} only1 connect {arguments}")).await.unwrap_err();
        assert!(error.contains(code), "{error}");
    }
    let managed = laptop.json(&format!("{developer} only1 connect --managed -o json")).await;
    let has = |path: &str| managed["files"].as_array().unwrap().iter().any(|file| file["path"] == path);
    assert!(
        has("/etc/codex/config.toml") && has("C:/Program Files/ClaudeCode/managed-mcp.json"),
        "{managed}"
    );
    let shown = laptop.run(&format!("{viewer} only1 connect codex --dry-run")).await;
    assert!(shown.contains("+ mcp_servers.only1mcp.url") && shown.contains("Only its tools"), "{shown}");
    assert_eq!(laptop.run("ls -A").await, "");

    let line = format!("{developer} only1 connect codex cursor --dry-run --url {address}/s/desk/mcp");
    let shown = laptop.run(&line).await;
    assert!(
        shown.contains(&format!("\"{address}/s/desk/mcp\""))
            && shown.contains(&format!("\"{address}/s/desk\"")),
        "{shown}"
    );
    let request = r#"{"jsonrpc":"2.0","id":1,"method":"initialize","params":{}}"#;
    let answer =
        laptop.run(&format!("{developer} echo '{request}' | only1 mcp --url {address}/s/desk")).await;
    assert!(answer.contains("404"), "{answer}");

    // One damaged file stops no other agent, and each agent's variable moves its files.
    laptop.run("mkdir .cursor .codex moved; echo '{' > .cursor/mcp.json").await;
    laptop.run("echo 'mcp_servers.only1mcp.url = \"other\"' > .codex/config.toml").await;
    let error = laptop.try_run(&format!("{developer} CODEX_HOME=moved only1 connect")).await.unwrap_err();
    assert!(
        error.contains("mcp.json is not valid JSON") && error.contains("SETTINGS_NOT_CHANGED"),
        "{error}"
    );
    assert!(error.contains(".codex/config.toml overrides mcp_servers.only1mcp.url"), "{error}");
    assert!(laptop.run("cat moved/config.toml").await.contains("bearer_token_env_var = \"ONLY1MCP_KEY\""));
    laptop.run("only1 connect --undo").await;
    assert_eq!(laptop.run("ls -A moved").await, "");

    let mut command = laptop.command("sh");
    command.args(["-c", &format!("{developer} only1 mcp")]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut relay = command.spawn().unwrap();
    let (mut input, mut output) =
        (relay.stdin.take().unwrap(), BufReader::new(relay.stdout.take().unwrap()).lines());
    let mut ask = async |method: &str, params: Value| {
        let request = json!({"jsonrpc": "2.0", "id": method, "method": method, "params": params});
        input.write_all(format!("{request}\n").as_bytes()).await.unwrap();
        let answer: Value = serde_json::from_str(&output.next_line().await.unwrap().unwrap()).unwrap();
        assert_eq!(answer["id"], method);
        answer.to_string()
    };
    assert!(ask("server/discover", json!({})).await.contains("-32601"));
    let client = json!({"name": "test", "version": "1"});
    ask("initialize", json!({"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": client}))
        .await;
    let echo = json!({"name": "demo__echo", "arguments": {"text": "hello"}});
    // These requests have one id.
    for _ in 0..20 {
        assert!(ask("tools/call", echo.clone()).await.contains("hello"));
    }
    cluster.kill(1);
    cluster.wait_ended(1).await;
    assert!(ask("tools/call", echo.clone()).await.contains("UNREACHABLE"));
    cluster.spawn(1);
    cluster.wait_ready(1).await;
    let listed = ask("tools/list", json!({})).await;
    assert!(listed.contains(r#""tools":["#), "{listed}");
    drop(input);
    assert!(relay.wait().await.unwrap().success());
}
