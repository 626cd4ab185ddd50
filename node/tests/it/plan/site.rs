//! A planned cluster behind a real HAProxy. Addresses, paths and the user of the plan's files are changed to this
//! machine's, and nothing else.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::sync::Arc;

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};
use tokio::process::{Child, Command};

use super::Planned;
use crate::cluster::{BINARY, eventually, run_in};
use crate::http;
use crate::mcp::Client;
use crate::peers::peer;

/// Node N has its ports from `base + 10 N` on. These follow them.
pub const HAPROXY_TLS: usize = 160;
const HAPROXY_PLAIN: usize = 161;
const NAME_SERVER: usize = 162;
const UPSTREAM: usize = 163;

pub struct Site {
    running: BTreeMap<String, Child>,
    pub plan: Planned,
    /// In the plan's order.
    pub names: Vec<String>,
    pub base: usize,
}

impl Site {
    /// Starts the plan's nodes, and waits for their cluster.
    pub async fn form(plan: Planned, base: usize) -> Self {
        let names: Vec<String> = plan.names("nodes", |_| true).into_iter().map(str::to_owned).collect();
        let mut site = Self { running: BTreeMap::new(), plan, names: names.clone(), base };
        let secret = Command::new(BINARY).args(["pki", "secret"]).output().await.unwrap().stdout;
        site.plan.write("join.secret", &String::from_utf8(secret).unwrap());
        for name in &names {
            site.install(name).await;
            site.serve(name);
        }
        site.wait_for_members(&site.plan.voters()).await;
        site
    }

    /// Follows the plan's steps, and starts the HAProxy of its primary region.
    pub async fn start(deployment: &str, base: usize) -> Self {
        let mut site = Self::form(Planned::new(deployment, &["--domain", "test"]).unwrap(), base).await;
        site.spawn("demo", BINARY, &["demo", "--port", &(base + UPSTREAM).to_string()]);
        let demo = format!("127.0.0.1:{}", base + UPSTREAM);
        eventually("the upstream listens", async || TcpStream::connect(&demo).await.is_ok()).await;
        let settings = site.plan.report["steps"][3]["command"].as_str().unwrap();
        site.run(settings.strip_prefix("only1mcp ").unwrap()).await.unwrap();
        let upstream = format!(
            "ctl upstream add demo --tenant system --url http://127.0.0.1:{}/mcp --wait",
            base + UPSTREAM
        );
        site.run(&upstream).await.unwrap();
        site.start_haproxy().await;
        site
    }

    fn port(&self, name: &str) -> usize {
        self.base + 10 * self.names.iter().position(|one| one == name).unwrap()
    }

    pub fn endpoint(&self, name: &str) -> String {
        format!("https://127.0.0.1:{}", self.port(name) + 2)
    }

    /// The path of a file of the node that forms the cluster.
    pub fn first(&self, file: &str) -> String {
        self.plan.path(&format!("{}/{file}", self.names[0]))
    }

    pub async fn install(&self, name: &str) {
        let home = self.plan.path(name);
        std::fs::create_dir(&home).unwrap();
        let mut text = self.plan.read(&format!("nodes/{name}.yaml"));
        text = text.replace("/etc/only1mcp/", &self.plan.path(""));
        for directory in ["/var/lib/only1mcp-keys", "/var/lib/only1mcp", "/run/only1mcp"] {
            text = text.replace(directory, &home);
        }
        text = text.replace("0.0.0.0:740", &format!("127.0.0.1:{}", self.port(name) / 10));
        // Only the port for MCP keeps its name, which HAProxy looks up and expects in the certificate.
        for (other, offset) in self.names.iter().flat_map(|other| [(other, 1), (other, 2)]) {
            let here = format!("127.0.0.1:{}", self.port(other) + offset);
            text = text.replace(&format!("{other}.test:740{offset}"), &here);
        }
        // On loopback a node has TLS only when configured.
        text = text.replace("\nhttp:", "\nhttp:\n  tls: {cert: pki/node.pem, key: pki/node-key.pem}");
        self.plan.write(&format!("{name}/node.yaml"), &text);
        self.run(&format!("keys init --file {home}/node.keys --if-missing")).await.unwrap();
    }

    async fn start_haproxy(&mut self) {
        let (plan, at) = (&self.plan, |port| format!("127.0.0.1:{}", self.base + port));
        tokio::spawn(answer_names(UdpSocket::bind(at(NAME_SERVER)).await.unwrap()));
        let pki = |file| std::fs::read_to_string(self.first(&format!("pki/{file}.pem"))).unwrap();
        std::fs::create_dir(plan.path("sites")).unwrap();
        plan.write("sites/localhost.pem", &(pki("node") + &pki("node-key")));
        plan.write("ca.pem", &pki("ca"));
        let binds = format!("stats uri /stats\n    bind {}\n    bind {}", at(HAPROXY_PLAIN), at(HAPROXY_TLS));
        let mut text = plan
            .read(&format!("haproxy/{}.cfg", plan.report["nodes"][0]["region"].as_str().unwrap()))
            .replace("/etc/haproxy/only1mcp/", &plan.path(""))
            .replace("user haproxy\n    group haproxy", "maxconn 100")
            .replace("parse-resolv-conf", &format!("nameserver own {}", at(NAME_SERVER)))
            .replace("bind :443", &binds);
        for name in &self.names {
            text = text.replace(&format!("{name}.test:7400"), &format!("{name}.test:{}", self.port(name)));
        }
        let file = plan.write("haproxy.cfg", &text);
        self.spawn("haproxy", peer("haproxy").to_str().unwrap(), &["-db", "-f", file.to_str().unwrap()]);
        self.wait_for_haproxy().await;
    }

    fn spawn(&mut self, name: &str, program: &str, args: &[&str]) {
        let log = std::fs::File::create(self.plan.path(&format!("{name}.log"))).unwrap();
        let mut command = Command::new(program);
        command.args(args).env("AWS_EC2_METADATA_DISABLED", "true");
        command.env("AWS_ACCESS_KEY_ID", "AKIATEST").env("AWS_SECRET_ACCESS_KEY", "the-secret-of-the-test");
        command.stdin(Stdio::piped()).stdout(log.try_clone().unwrap()).stderr(log);
        self.running.insert(name.to_owned(), command.kill_on_drop(true).spawn().unwrap());
    }

    pub fn serve(&mut self, name: &str) {
        let configuration = self.plan.path(&format!("{name}/node.yaml"));
        self.spawn(name, BINARY, &["serve", "--until-stdin-closes", "--config", &configuration]);
    }

    pub async fn kill(&mut self, names: &[String]) {
        for name in names {
            self.running.get_mut(name).unwrap().start_kill().unwrap();
        }
        self.stop(names).await;
    }

    /// Waiting for a process closes its standard input, which ends a node.
    pub async fn stop(&mut self, names: &[String]) {
        for name in names {
            self.running.remove(name).unwrap().wait().await.unwrap();
        }
    }

    /// Asks for `/health` over TLS.
    pub async fn is_healthy(&self, port: usize) -> anyhow::Result<bool> {
        let config = only1mcp_node::tls::client_config(self.first("pki/ca.pem").as_ref(), None, &[])?;
        let socket = TcpStream::connect(format!("127.0.0.1:{port}")).await?;
        let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
        let mut stream = connector.connect("localhost".try_into()?, socket).await?;
        stream.write_all(b"GET /health HTTP/1.1\r\nhost: localhost\r\n\r\n").await?;
        let mut status = [0; 12];
        stream.read_exact(&mut status).await?;
        Ok(&status == b"HTTP/1.1 200")
    }

    fn key(&self) -> String {
        std::fs::read_to_string(self.first("administrator.key")).unwrap_or_default().trim().to_owned()
    }

    /// Runs `only1mcp LINE`, as the first administrator.
    pub async fn run(&self, line: &str) -> Result<String, String> {
        let endpoints = self.names.iter().map(|name| self.endpoint(name)).collect::<Vec<_>>().join(",");
        let (authority, key) = (self.first("pki/ca.pem"), self.key());
        let variables = [
            ("ONLY1MCP_ENDPOINT", endpoints.as_str()),
            ("ONLY1MCP_CA", authority.as_str()),
            ("ONLY1MCP_KEY", key.as_str()),
            ("ARCHIVE_BUCKET", "trail"),
            ("ARCHIVE_KEY", "alias/trail"),
        ];
        let (done, said) = run_in(&line.split(' ').collect::<Vec<_>>(), &variables).await;
        if done { Ok(said) } else { Err(said) }
    }

    /// Waits until every node is ready, and a member: these as voters, the others as learners.
    pub async fn wait_for_members(&self, voters: &str) {
        for name in &self.names {
            eventually("a node is ready", async || self.is_healthy(self.port(name)).await.unwrap_or(false))
                .await;
        }
        eventually("each node has its role", async || {
            let said = self.run("ctl cluster status --output json").await.unwrap_or_default();
            let status: Value = serde_json::from_str(&said).unwrap_or_default();
            let members = status["members"].as_array().cloned().unwrap_or_default();
            self.names.iter().all(|name| {
                let role = if voters.split(' ').any(|voter| voter == name) { "voter" } else { "learner" };
                members
                    .iter()
                    .any(|one| one["name"] == *name && one["role"] == role && one["reachable"] == true)
            })
        })
        .await;
    }

    pub async fn wait_for_haproxy(&self) {
        eventually("HAProxy has all nodes", async || {
            self.nodes_with("status", |status| status.starts_with("UP")).await == self.names
                && self.nodes_with("check_code", |code| code == "200").await == self.names
        })
        .await;
    }

    fn url(&self, path: &str) -> String {
        format!("http://127.0.0.1:{}{path}", self.base + HAPROXY_PLAIN)
    }

    /// One of HAProxy's statistics, by node.
    async fn column(&self, name: &str) -> BTreeMap<String, String> {
        let Ok(answer) = http::get(&self.url("/stats;csv"), None).await else { return BTreeMap::new() };
        let text = answer.text();
        let at = text.split(',').position(|head| head == name).unwrap();
        let rows = text.lines().map(|line| line.split(',').collect::<Vec<_>>());
        rows.filter(|row| row.len() > at).map(|row| (row[1].to_owned(), row[at].to_owned())).collect()
    }

    pub async fn nodes_with(&self, column: &str, holds: impl Fn(&str) -> bool) -> Vec<String> {
        let values = self.column(column).await;
        self.names
            .iter()
            .filter(|name| values.get(*name).is_some_and(|value| holds(value)))
            .cloned()
            .collect()
    }

    /// Makes some calls, and returns the nodes to which HAProxy gave them.
    pub async fn answering(&self, client: &mut Client) -> Vec<String> {
        let before = self.column("hrsp_2xx").await;
        for _ in 0..4 {
            let exchange = client.call_until_sealed("demo__echo", json!({ "text": "hi" })).await;
            assert_eq!(exchange.text(), Some("hi"));
        }
        let after = self.column("hrsp_2xx").await;
        self.names.iter().filter(|name| before[*name] != after[*name]).cloned().collect()
    }

    pub async fn client(&self) -> Client {
        let mut client = Client::new(&self.url("/mcp"), &self.key());
        eventually("a session opens", async || client.initialize().await.status == 200).await;
        client
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        for name in self.running.keys().filter(|_| std::thread::panicking()) {
            let log = std::fs::read_to_string(self.plan.path(&format!("{name}.log"))).unwrap_or_default();
            let lines = log.lines().rev().filter(|line| !line.contains("STATS"));
            lines.take(15).for_each(|line| eprintln!("{name}: {line}"));
        }
    }
}

/// A name server for which every name is 127.0.0.1. Source: RFC 1035, 4.1.
async fn answer_names(socket: UdpSocket) {
    let mut query = [0; 512];
    while let Ok((_, from)) = socket.recv_from(&mut query).await {
        let name_end = 12 + query[12..].iter().position(|byte| *byte == 0).unwrap();
        let is_ipv4 = query[name_end + 2] == 1;
        let head = [query[0], query[1], 0x81, 0x80, 0, 1, 0, is_ipv4.into(), 0, 0, 0, 0];
        let record: &[u8] =
            if is_ipv4 { &[0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 127, 0, 0, 1] } else { &[] };
        socket.send_to(&[&head, &query[12..name_end + 5], record].concat(), from).await.unwrap();
    }
}
