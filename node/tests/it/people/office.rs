//! A cluster, and the desk of a person in front of it.

use std::process::Stdio;

use hyper::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

use crate::cluster::{Cluster, PATIENCE, eventually};
use crate::http;
use crate::mcp::Client;
use crate::peers::peer;

/// A script that a peer runs, and that says `ready` first.
pub struct Script {
    process: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Script {
    /// `path` begins at the top of the workspace.
    pub async fn start(program: &str, path: &str, args: &[&str]) -> Self {
        let mut command = Command::new(peer(program));
        command.arg(format!("{}/../{path}", env!("CARGO_MANIFEST_DIR"))).args(args);
        let mut process =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
        let mut script = Self { lines: BufReader::new(process.stdout.take().unwrap()).lines(), process };
        assert_eq!(script.line().await, "ready");
        script
    }

    pub async fn line(&mut self) -> String {
        tokio::time::timeout(PATIENCE, self.lines.next_line())
            .await
            .expect("the script hangs")
            .unwrap()
            .expect("the script ended")
    }
}

pub struct Office {
    pub cluster: Cluster,
    /// The balancer's. Those after it are free.
    pub port: u16,
    pub address: String,
    desk: Script,
}

#[track_caller]
pub fn has(text: impl ToString, parts: &[&str]) {
    let text = text.to_string();
    assert!(parts.iter().all(|part| text.contains(part)), "not all of {parts:?} in:\n{text}");
}

impl Office {
    pub async fn start(number: u16) -> Self {
        Self::start_at(20_000 + 100 * number).await
    }

    pub async fn start_at(base_port: u16) -> Self {
        let (cluster, port) = (Cluster::start_at(base_port, &[], &[]).await, base_port + 80);
        let kit = peer("node").ancestors().nth(2).unwrap().display().to_string();
        let [one, two, three] = [1, 2, 3].map(|node| cluster.http_port(node).to_string());
        let desk = Script::start(
            "node",
            "node/tests/it/peers/desk.mjs",
            &[&kit, &port.to_string(), &one, &two, &three],
        )
        .await;
        let mut office = Self { cluster, port, address: format!("http://localhost:{port}"), desk };
        office.order(&["fresh"]).await;
        office
    }

    /// See `orders` in `desk.mjs`.
    pub async fn order(&mut self, order: &[&str]) -> String {
        self.desk
            .process
            .stdin
            .as_mut()
            .unwrap()
            .write_all(format!("{}\n", json!(order)).as_bytes())
            .await
            .unwrap();
        let output: Value = serde_json::from_str(&self.desk.line().await).unwrap();
        output["text"]
            .as_str()
            .unwrap_or_else(|| panic!("{order:?}: {}", output["error"].as_str().unwrap()))
            .to_owned()
    }

    /// Types into fields and presses a button. Returns the next page.
    pub async fn press(&mut self, button: &str, typed: &[(&str, &str)]) -> String {
        for (name, text) in typed {
            self.order(&["fill", name, text]).await;
        }
        self.order(&["press", button]).await
    }

    /// A new client sends the person here, who agrees and chooses a provider.
    pub async fn connect(&mut self, provider: &str) -> String {
        has(self.order(&["connect"]).await, &["Editor wants to use the tools and models"]);
        self.press(provider, &[]).await
    }

    pub async fn open_account(&mut self, provider: &str) -> String {
        self.order(&["open", &format!("{}/t/acme/account", self.address)]).await;
        self.press(provider, &[]).await
    }

    /// The client gets its tokens, and calls a tool.
    pub async fn finish(&mut self) -> Value {
        serde_json::from_str(&self.order(&["finish"]).await).unwrap()
    }

    /// Runs `ctl` as the operator, in acme.
    pub async fn ctl(&self, words: &str) -> Value {
        self.cluster.ctl(1, &words.split(' ').chain(["--tenant", "acme"]).collect::<Vec<_>>()).await
    }

    pub async fn apply(&self, records: Value) {
        let file = self.cluster.path("records.json");
        std::fs::write(&file, records.to_string()).unwrap();
        self.cluster.ctl(1, &["apply", "-f", file.to_str().unwrap(), "--tenant", "acme", "--wait"]).await;
    }

    /// Adds a provider at which engineers are developers, unless it says otherwise. Returns what its test says.
    pub async fn add_provider(&self, mut provider: Value) -> Result<Value, String> {
        provider.as_object_mut().unwrap().entry("roles").or_insert(json!({"engineering": "developer"}));
        self.apply(json!({"authentication": {"address": self.address, "providers": [provider]}})).await;
        let test = ["provider", "test", provider["id"].as_str().unwrap(), "--tenant", "acme"];
        self.cluster.try_ctl(2, &self.cluster.root_key(), &test).await
    }

    pub async fn renew(&self, tokens: &mut Value) -> bool {
        let [refresh, client] = ["refresh_token", "client_id"].map(|name| tokens[name].as_str().unwrap());
        let form = format!("grant_type=refresh_token&refresh_token={refresh}&client_id={client}");
        let answer =
            http::send(Method::POST, &format!("{}/t/acme/token", self.address), &[], form).await.unwrap();
        tokens.as_object_mut().unwrap().extend(answer.json().as_object().unwrap().clone());
        answer.status == 200
    }

    pub fn client(&self, node: usize, token: &Value) -> Client {
        Client::new(&format!("{}/t/acme/mcp", self.cluster.http_url(node)), token.as_str().unwrap())
    }

    /// Waits until a call with the token or key comes out so on every node: `hello`, a reason, or a status.
    pub async fn gets(&self, token: &Value, expected: &str) {
        for node in 1..=3 {
            eventually(&format!("node {node} answers {expected}"), async || {
                let mut client = self.client(node, token);
                let status = client.initialize().await.status;
                if status != 200 {
                    return status.to_string() == expected;
                }
                let called = client.try_call("demo__echo", json!({"text": "hello"})).await;
                client.delete().await;
                called.is_ok_and(|called| called.refusal().or(called.text()) == Some(expected))
            })
            .await;
        }
    }

    /// Waits for an event of that kind which holds all these texts.
    pub async fn recorded(&self, kind: &str, parts: &[&str]) {
        eventually(&format!("an event {kind} has {parts:?}"), async || {
            let events = self.ctl(&format!("audit query --kind {kind}")).await;
            events
                .as_array()
                .unwrap()
                .iter()
                .map(Value::to_string)
                .any(|event| parts.iter().all(|part| event.contains(part)))
        })
        .await;
    }
}
