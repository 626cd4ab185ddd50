//! Tokens of a real OpenID provider prove API keys, on every node.

use std::process::Stdio;

use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};

use crate::cluster::{Cluster, PATIENCE, eventually};
use crate::http;
use crate::logins::people_log_in_with_the_official_client;
use crate::mcp::Client;
use crate::peers::{peer, run, succeed};
use crate::steps::{Steps, step};

const AUDIENCE: &str = "https://mcp.example.com";

/// Lets the official client log somebody in.
pub const LOGIN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/login.py");

pub struct Provider {
    port: u16,
    _process: Child,
}

impl Provider {
    /// `back` is where people who log in for the gateway are sent back to.
    pub async fn start(port: u16, back: &str) -> Self {
        let node = peer("node");
        let directory = node.parent().unwrap().parent().unwrap().join("oidc-provider");
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/provider.mjs");
        let mut process = Command::new(node)
            .arg(script)
            .arg(directory)
            .arg(port.to_string())
            .arg(back)
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let ready =
            async { while lines.next_line().await.unwrap().expect("the provider ended") != "ready" {} };
        tokio::time::timeout(PATIENCE, ready).await.expect("the provider does not start");
        // It would end if nobody read what it prints.
        tokio::spawn(async move { while let Ok(Some(_)) = lines.next_line().await {} });
        Self { port, _process: process }
    }

    pub fn issuer(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// Gets a token for a client, as a workload does.
    pub async fn token(&self, client: &str, audience: &str) -> String {
        let form = format!(
            "grant_type=client_credentials&client_id={client}&client_secret=secret&scope=call&resource={audience}"
        );
        let headers = [("content-type", "application/x-www-form-urlencoded")];
        let url = format!("{}/token", self.issuer());
        let answer = http::send(hyper::Method::POST, &url, &headers, form).await.unwrap();
        assert_eq!(answer.status, 200, "{}", answer.text());
        answer.json()["access_token"].as_str().unwrap().to_owned()
    }
}

/// One cluster serves both, because starting one takes longer than either does.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_tokens_of_a_provider_prove_keys() {
    let cluster = Cluster::start(125).await;
    let back = format!("{}/t/acme/login/company", cluster.http_url(1));
    let provider = Provider::start(32_590, &back).await;
    let mut steps = Steps::default();
    step!(steps, workloads_call_tools_with_tokens_of_their_provider(&cluster, &provider));
    step!(steps, person_logs_in_with_the_official_client(&cluster, &provider));
    step!(steps, people_log_in_with_the_official_client(&cluster, &provider));
}

async fn workloads_call_tools_with_tokens_of_their_provider(cluster: &Cluster, provider: &Provider) {
    let issuer = provider.issuer();
    let create = ["key", "create", "--tenant", "acme", "--principal", "developer", "--wait"];
    let rule = ["--token-issuer", &issuer, "--token-audience", AUDIENCE, "--token-claim", "client_id=builds"];
    let made = cluster.ctl(1, &[&create[..], &rule].concat()).await;
    assert_eq!(made["key"], "", "there is no secret to show: {made}");
    let id = made["id"].as_str().unwrap();

    // The session goes on with the next token, and on another node.
    let url = |node| format!("{}/t/acme/mcp", cluster.http_url(node));
    let mut client = Client::new(&url(1), &provider.token("builds", AUDIENCE).await);
    assert_eq!(client.initialize().await.status, 200);
    for node in 1..=3 {
        let mut next = client.at(&url(node));
        next.key = provider.token("builds", AUDIENCE).await;
        next.next_id += node as u64;
        let exchange = next.call("demo__echo", json!({"text": "built"})).await;
        assert_eq!(exchange.text(), Some("built"), "node {node}: {}", exchange.answer);
    }
    let used = ["audit", "query", "--tenant", "acme", "--principal", "developer"];
    eventually("the calls are on record with the key", async || {
        cluster.ctl(2, &used).await.to_string().contains(id)
    })
    .await;

    let refused = async |url: &str, token: String| {
        let answer = Client::new(url, &token).initialize().await;
        assert_eq!(answer.status, 401);
        answer.json()["error"]["message"].as_str().unwrap().to_owned()
    };
    let good = provider.token("builds", AUDIENCE).await;
    for (url, token, why) in [
        (url(2), provider.token("others", AUDIENCE).await, "its claim \"client_id\" is not as expected"),
        (url(2), provider.token("builds", "https://other.example.com").await, "its audience is another one"),
        (url(2), good.replace('.', ".e"), "this tenant takes no tokens of that issuer"),
        (format!("{}/t/system/mcp", cluster.http_url(2)), good.clone(), "takes no tokens of that issuer"),
        (cluster.mcp_url(2), good.clone(), "send it to the address of its tenant"),
    ] {
        let output = refused(&url, token).await;
        assert!(output.contains(why), "{output}");
    }

    // INVARIANT: P4
    cluster.ctl(3, &["key", "revoke", "--tenant", "acme", id, "--wait"]).await;
    for node in 1..=3 {
        let output = refused(&url(node), good.clone()).await;
        assert!(output.contains("takes no tokens of that issuer"), "{output}");
    }
}

async fn person_logs_in_with_the_official_client(cluster: &Cluster, provider: &Provider) {
    let (issuer, url) = (provider.issuer(), format!("{}/t/globex/mcp", cluster.http_url(1)));
    let tenant = ["--tenant", "globex"];
    let own = async |args: &[&str]| cluster.ctl(1, &[args, &tenant, &["--wait"]].concat()).await;
    own(&["principal", "create", "ann", "--display-name", "Ann"]).await;
    own(&["grant", "create", "--principal", "ann", "--role", "developer"]).await;
    let rule = ["--token-issuer", &issuer, "--token-audience", &url, "--token-claim", "sub=ann"];
    own(&[&["key", "create", "--principal", "ann"][..], &rule].concat()).await;

    let output = succeed("mcp-python", &[LOGIN, &url, "ann"]).await;
    let output: serde_json::Value = serde_json::from_str(&output).unwrap();
    let token = output["access"].as_str().unwrap();
    // Whoever else logs in there gets a token, and no access.
    let refused = run("mcp-python", &[LOGIN, &url, "bob"]).await.unwrap_err();
    assert!(refused.contains("the token is not valid"), "{refused}");

    let mut client = Client::new(&format!("{}/t/globex/mcp", cluster.http_url(2)), token);
    assert_eq!(client.initialize().await.status, 200);
    // INVARIANT: P4
    own(&["principal", "disable", "ann"]).await;
    for node in 1..=3 {
        let mut later = Client::new(&format!("{}/t/globex/mcp", cluster.http_url(node)), token);
        assert_ne!(later.initialize().await.status, 200, "node {node}");
    }
}
