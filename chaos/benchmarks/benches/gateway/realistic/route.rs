//! nginx or a node in front of the upstream, its load, and the checks that it did its work. Nodes may be older builds, so
//! only long-standing commands set them up.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio_rustls::TlsConnector;

use super::upstream::{Document, Documents, PASSWORD, TOOL};
use crate::common::cluster::{Cluster, Encryption};
use crate::common::load::{Client, Target};
use crate::common::nginx::Nginx;
use crate::common::{Args, Latencies, cpu, echo};

/// Each round logs in again, because tokens expire, and opens new sessions.
const SESSIONS_MAX: usize = 100_000;
/// With its default buffers of 4 KiB, nginx would be an easier baseline.
const NGINX_BUFFERS: &str = "proxy_buffer_size 64k; proxy_buffers 8 64k;";

/// What the routes of a row share.
pub struct Setup<'a> {
    /// Holds `cert.pem` and `key.pem`.
    pub directory: &'a Path,
    pub tls: TlsConnector,
    pub upstream: SocketAddr,
    pub documents: Arc<Documents>,
    pub is_inspected: bool,
    /// Rules besides the recommended ones.
    pub more_rules: usize,
}

enum Server {
    Nginx(Nginx),
    Node(Box<Cluster>),
}

pub struct Route<'a> {
    pub name: &'a str,
    setup: &'a Setup<'a>,
    server: Server,
    target: Target,
    calls: usize,
}

/// One round of one route, from its first call until its last answer.
pub struct Round {
    pub latencies: Latencies,
    pub lasted: Duration,
    pub cpu: Duration,
}

impl<'a> Route<'a> {
    pub async fn nginx(setup: &'a Setup<'a>) -> Self {
        let nginx = Nginx::start_with_tls(setup.directory, setup.upstream, NGINX_BUFFERS).await;
        let target = Target { tls: Some(setup.tls.clone()), ..Target::new(nginx.address, TOOL) };
        Self { name: "nginx", setup, server: Server::Nginx(nginx), target, calls: 0 }
    }

    pub async fn node(setup: &'a Setup<'a>, name: &'a str, program: &str, directory: &Path) -> Self {
        std::fs::create_dir(directory).unwrap();
        let mut cluster =
            Cluster::start_with(program, directory, 1, echo::start().await, 1, Encryption::On).await;
        let target = Target {
            path: "/t/acme/mcp",
            tls: Some(setup.tls.clone()),
            session: None,
            ..cluster.targets[0].clone()
        };
        cluster.targets = vec![Target { is_sessionless: true, ..target.clone() }];
        cluster.ctl(&["upstream", "remove", "demo"]);
        let files = json!({"cert": setup.directory.join("cert.pem"), "key": setup.directory.join("key.pem")});
        let settings = [
            ("upstreams", "ca", files["cert"].clone()),
            ("http", "tls", files),
            ("http", "sessions_max", SESSIONS_MAX.into()),
            ("http", "sessions_per_principal_max", SESSIONS_MAX.into()),
        ];
        let cluster = cluster.restart_with(&settings).await;
        cluster.add_upstream("docs", &format!("https://localhost:{}/mcp", setup.upstream.port()));
        for command in [
            "tenant update acme --seal-mode sealed --quota max_tokens_per_day=unlimited --quota max_connections=unlimited \
             --quota max_requests_per_minute=100000000 --quota max_concurrent_requests=100000",
            "price set docs --tenant acme --tools docs__* --line call=1",
            "budget set bench --tenant acme --amount 100000000USD --per-period month --wait",
            "inspection put input-schema --input-schema --action observe --tenant acme --wait",
        ] {
            ctl(&cluster, command);
        }
        if setup.is_inspected {
            cluster.apply_recommended_rules(directory);
        } else {
            ctl(&cluster, "inspection delete input-schema --tenant acme --wait");
        }
        for number in 0..setup.more_rules {
            let patterns =
                format!("--pattern (?i)project.n{number}x[0-9]+ --pattern [A-Z]{{3}}-{number}-[0-9]{{6}}");
            let rule = format!(
                "inspection put more-{number} {patterns} --detector secrets,payment_card --action observe"
            );
            ctl(&cluster, &format!("{rule} --tenant acme --wait"));
        }
        let target = Target { tool: "docs__read", ..target };
        Self { name, setup, server: Server::Node(Box::new(cluster)), target, calls: 0 }
    }

    pub fn pid(&self) -> u32 {
        match &self.server {
            Server::Nginx(nginx) => nginx.pid(),
            Server::Node(cluster) => cluster.pids()[0],
        }
    }

    /// Returns clients with a login token, and a connection and a session each.
    async fn connect(&self, count: usize) -> Vec<Client> {
        let (mut target, mut clients) = (self.target.clone(), Vec::new());
        if target.key.is_some() {
            target.key = Some(target.login_token().await);
        }
        for _ in 0..count {
            let mut client = Client::connect(target.clone()).await;
            client.initialize().await.unwrap();
            // An observing rule checks only the schemas that the node has listed.
            client
                .post(json!({"jsonrpc": "2.0", "id": 0, "method": "tools/list"}).to_string())
                .await
                .unwrap();
            clients.push(client);
        }
        clients
    }

    pub async fn round(&mut self, clients: usize, args: &Args) -> Round {
        let mut clients = self.connect(clients).await;
        self.load(&mut clients, args.warm_up).await;
        self.load(&mut clients, args.measured).await
    }

    async fn load(&mut self, clients: &mut Vec<Client>, duration: Duration) -> Round {
        let (started, cpu_before, mut tasks) = (Instant::now(), cpu(&[self.pid()]), JoinSet::new());
        for (position, mut client) in clients.drain(..).enumerate() {
            let (documents, tool, first) =
                (self.setup.documents.clone(), self.target.tool, self.calls + position);
            tasks.spawn(async move {
                let mut latencies = Latencies::default();
                while latencies.count() == 0 || started.elapsed() < duration {
                    let (id, began) = (first + latencies.count(), Instant::now());
                    call(&mut client, tool, id, &documents.harmless[id % documents.harmless.len()]).await;
                    latencies.add(began.elapsed());
                }
                (client, latencies)
            });
        }
        let mut latencies = Latencies::default();
        for (client, own) in tasks.join_all().await {
            clients.push(client);
            latencies.join(own);
        }
        self.calls += latencies.count();
        Round { latencies, lasted: started.elapsed(), cpu: cpu(&[self.pid()]).saturating_sub(cpu_before) }
    }

    /// Checks that harmless results arrive unchanged and sealed, and that only rules mask a secret at a result's end.
    pub async fn verify_answers(&mut self) {
        let (name, setup, tool) = (self.name, self.setup, self.target.tool);
        let is_node = matches!(self.server, Server::Node(_));
        let mut client = self.connect(1).await.remove(0);
        for document in setup.documents.harmless.iter().chain([&setup.documents.with_secret]) {
            self.calls += 1;
            let body = call(&mut client, tool, self.calls, document).await;
            let line = std::str::from_utf8(&body).unwrap().trim_end().lines().next_back().unwrap();
            let result =
                serde_json::from_str::<Value>(line.trim_start_matches("data: ")).unwrap()["result"].take();
            let shown = if is_node && setup.is_inspected { "[masked:url_password]" } else { PASSWORD };
            let (text, expected) =
                (result["content"][0]["text"].as_str().unwrap(), document.text.replace(PASSWORD, shown));
            let difference =
                || text.lines().zip(expected.lines()).find(|(found, expected)| found != expected);
            assert!(text == expected, "{name} returned a wrong text: {:?}", difference());
            let receipt = &result["_meta"]["only1mcp/receipt"];
            assert!(!is_node || receipt["state"] == "sealed", "{name} did not seal a call: {receipt}");
        }
    }

    /// Checks that a node has charged each call once, and has skipped no rule under load.
    pub async fn verify_records(&self) {
        let Server::Node(cluster) = &self.server else { return };
        let (name, expected) = (self.name, self.calls.to_string());
        for attempt in 1.. {
            let shown = ctl(cluster, "budget show bench --tenant acme --output json");
            if serde_json::from_str::<Value>(&shown).unwrap()[0]["posted"] == expected.as_str() {
                break;
            }
            assert!(attempt < 50, "{name} has not charged {expected} USD: {shown}");
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        let findings =
            ctl(cluster, "inspection findings --tenant acme --kind not_checked --limit 1 --output json");
        assert!(!findings.contains("not_checked"), "{name} has skipped a check: {findings}");
    }
}

fn ctl(cluster: &Cluster, command: &str) -> String {
    cluster.ctl_output(&command.split(' ').collect::<Vec<_>>())
}

/// Makes a call. It checks only the answer's length and end, because clients share the cores with the gateway.
async fn call(client: &mut Client, tool: &str, id: usize, document: &Document) -> Bytes {
    let params = format!(r#"{{"name":"{tool}","arguments":{}}}"#, document.arguments);
    let request = format!(r#"{{"jsonrpc":"2.0","id":{id},"method":"tools/call","params":{params}}}"#);
    let (status, _, body) = client.post(request).await.unwrap();
    let end = &body[body.len().saturating_sub(600)..];
    let is_complete =
        body.len() > document.result.len() && memchr::memmem::find(end, br#""isError":false"#).is_some();
    assert!(status == 200 && is_complete, "a call failed with {status}: {}", String::from_utf8_lossy(end));
    body
}
