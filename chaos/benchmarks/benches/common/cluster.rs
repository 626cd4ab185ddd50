//! A development cluster (`only1mcp dev`) with the echo server as its upstream.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::Value;

use super::load::{Client, Target};
use super::{Guard, binary, pick_ports};

const READY: Duration = Duration::from_secs(60);

pub struct Cluster {
    /// The content of `dev.json`, which describes the cluster.
    pub about: Value,
    pub addresses: Vec<SocketAddr>,
    /// Clients with an MCP session each, spread over the nodes. They are reused, because a principal may have few
    /// sessions.
    pub targets: Vec<Target>,
    program: String,
    process: Guard,
}

/// Whether nodes encrypt what they store. Signatures and proofs cannot be turned off.
#[derive(Clone, Copy, Debug)]
pub enum Encryption {
    On,
    Off,
}

impl Cluster {
    pub async fn start(directory: &Path, nodes: u16, upstream: SocketAddr, clients: usize) -> Self {
        Self::start_with(binary(), directory, nodes, upstream, clients, Encryption::On).await
    }

    pub async fn start_with(
        program: &str,
        directory: &Path,
        nodes: u16,
        upstream: SocketAddr,
        clients: usize,
        encryption: Encryption,
    ) -> Self {
        let dir: PathBuf = directory.join(format!("cluster-{nodes}-{encryption:?}"));
        let log = dir.with_extension("log");
        let file = std::fs::File::create(&log).unwrap();
        let process = Guard::start(
            Command::new(program)
                .args(["dev", "--nodes", &nodes.to_string(), "--base-port", &pick_ports(41).to_string()])
                .args(matches!(encryption, Encryption::Off).then_some("--plaintext"))
                .arg("--dir")
                .arg(&dir)
                .stdin(Stdio::null())
                .stdout(file.try_clone().unwrap())
                .stderr(file),
        );
        let program = program.to_owned();
        let mut cluster =
            Self { about: Value::Null, addresses: Vec::new(), targets: Vec::new(), program, process };
        let until = tokio::time::Instant::now() + READY;
        while cluster.about.is_null() {
            let output = || std::fs::read_to_string(&log).unwrap_or_default();
            assert!(!cluster.process.ended(), "only1mcp dev ended: {}", output());
            assert!(tokio::time::Instant::now() < until, "only1mcp dev is not ready: {}", output());
            tokio::time::sleep(Duration::from_millis(20)).await;
            if let Ok(bytes) = std::fs::read(dir.join("dev.json")) {
                cluster.about = serde_json::from_slice(&bytes).unwrap();
            }
        }
        let nodes = cluster.about["nodes"].as_array().unwrap();
        let address = |node: &Value| {
            let url = node["http_url"].as_str().unwrap();
            url.trim_start_matches("http://").parse().unwrap()
        };
        cluster.addresses = nodes.iter().map(address).collect();
        cluster.add_upstream("bench", &format!("http://{upstream}/mcp"));
        cluster.targets = cluster.sessions(clients).await;
        cluster
    }

    pub fn add_upstream(&self, id: &str, url: &str) {
        let shared = ["--tenant", "system", "--shared-stateless", "--concurrency", "1000"];
        self.ctl(&[&["upstream", "add", id, "--url", url], shared.as_slice()].concat());
    }

    /// Starts the only node again, without `dev`, and with more settings: each a section, a name and a value.
    pub async fn restart_with(mut self, more: &[(&str, &str, Value)]) -> Self {
        let config = self.first_config();
        drop(self.process);
        let mut settings: Value = serde_norway::from_slice(&std::fs::read(&config).unwrap()).unwrap();
        for (section, name, value) in more {
            settings[section][name] = value.clone();
        }
        std::fs::write(&config, settings.to_string()).unwrap();
        self.process = Guard::start(
            Command::new(&self.program)
                .args(["serve", "--config"])
                .arg(config)
                .stdout(Stdio::null())
                .stderr(Stdio::null()),
        );
        self.about["nodes"][0]["pid"] = self.process.pid().into();
        while tokio::net::TcpStream::connect(self.addresses[0]).await.is_err()
            || Client::connect(self.targets[0].clone()).await.call().await.is_err()
        {
            assert!(!self.process.ended(), "the node does not start again");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        self
    }

    /// Returns the path of the first node's configuration.
    pub fn first_config(&self) -> PathBuf {
        Path::new(self.about["ca"].as_str().unwrap()).parent().unwrap().with_file_name("node-1.yaml")
    }

    pub fn ctl(&self, args: &[&str]) {
        self.ctl_output(args);
    }

    pub fn ctl_output(&self, args: &[&str]) -> String {
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let output = Command::new(&self.program)
            .arg("ctl")
            .args(args)
            .env("ONLY1MCP_ENDPOINT", text(&self.about["nodes"][0]["admin_url"]))
            .env("ONLY1MCP_CA", text(&self.about["ca"]))
            .env("ONLY1MCP_KEY", text(&self.about["root_key"]))
            .stdin(Stdio::null())
            .output()
            .unwrap();
        assert!(output.status.success(), "ctl {args:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Runs a command of the product other than `ctl`.
    pub fn run_command(&self, args: &[&str]) {
        let output = Command::new(&self.program).args(args).stdin(Stdio::null()).output().unwrap();
        assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
    }

    pub fn pids(&self) -> Vec<u32> {
        let nodes = self.about["nodes"].as_array().unwrap();
        nodes.iter().map(|node| u32::try_from(node["pid"].as_u64().unwrap()).unwrap()).collect()
    }

    /// Makes each call hold on three accounts that have room for the whole run: calls a minute, calls at once, and a
    /// budget a day for each principal.
    pub fn set_limits(&self) {
        let tenant = self.about["tenants"][0]["id"].as_str().unwrap();
        for quota in ["max_requests_per_minute=100000000", "max_concurrent_requests=100000"] {
            self.ctl(&["tenant", "update", tenant, "--quota", quota]);
        }
        let amount = ["--amount", "100000000calls", "--per-period", "day", "--each", "principal", "--wait"];
        self.ctl(&[&["budget", "set", "a-day", "--tenant", tenant], amount.as_slice()].concat());
    }

    /// Each build gets its own recommendation: an older one cannot read that of a newer one.
    pub fn apply_recommended_rules(&self, directory: &Path) {
        let file = directory.join("rules.yaml");
        std::fs::write(&file, self.ctl_output(&["inspection", "recommended"])).unwrap();
        self.ctl(&["apply", "--yes", "-f", file.to_str().unwrap(), "--tenant", "acme", "--wait"]);
    }

    /// Switches the tenant's seal mode, and returns once receipts of every node name it.
    pub async fn seal_mode(&self, mode: &str) {
        let tenant = self.about["tenants"][0]["id"].as_str().unwrap();
        self.ctl(&["tenant", "update", tenant, "--seal-mode", mode]);
        for target in self.targets.iter().take(self.addresses.len()) {
            let mut client = Client::connect(target.clone()).await;
            let until = tokio::time::Instant::now() + READY;
            loop {
                let answer = client.call_and_parse().await.unwrap();
                let meta = answer["result"]["_meta"].as_object();
                let mut modes =
                    meta.into_iter().flat_map(|meta| meta.values()).filter_map(|value| value.get("mode"));
                if modes.any(|value| value == mode) {
                    break;
                }
                assert!(tokio::time::Instant::now() < until, "no answer says {mode}: {answer}");
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        }
    }

    async fn sessions(&self, count: usize) -> Vec<Target> {
        self.sessions_of(0, count).await
    }

    /// Opens MCP sessions for a tenant's administrator, spread evenly over the nodes.
    pub async fn sessions_of(&self, tenant: usize, count: usize) -> Vec<Target> {
        let key = self.about["tenants"][tenant]["keys"]["admin"].as_str().unwrap();
        let mut targets = Vec::new();
        for address in self.addresses.iter().cycle().take(count) {
            let key = Some(key.to_owned());
            let mut target = Target { key, ..Target::new(*address, "bench__echo") };
            target.session = Client::connect(target.clone()).await.initialize().await.unwrap();
            targets.push(target);
        }
        targets
    }

    /// Returns the value of a metric without labels on the first node.
    pub async fn metric(&self, name: &str) -> f64 {
        let text = metrics(self.addresses[0], self.about["root_key"].as_str().unwrap()).await;
        let line = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        line.unwrap_or_else(|| panic!("no metric {name}")).parse().unwrap()
    }

    /// Returns the position of the leader among the nodes.
    pub async fn leader(&self) -> Option<usize> {
        for (position, address) in self.addresses.iter().enumerate() {
            let text = metrics(*address, self.about["root_key"].as_str().unwrap()).await;
            if text.lines().any(|line| matches!(line, "only1mcp_raft_leader 1" | "only1mcp_raft_leader 1.0"))
            {
                return Some(position);
            }
        }
        None
    }

    /// Returns how many admissions were committed so far and their total time in seconds, from the nodes' own metrics.
    pub async fn commits(&self) -> (f64, f64) {
        let mut total = (0.0, 0.0);
        for address in &self.addresses {
            let text = metrics(*address, self.about["root_key"].as_str().unwrap()).await;
            let value = |name: &str| {
                let line = text.lines().find(|line| line.contains(name)).unwrap_or_default();
                line.rsplit(' ').next().and_then(|number| number.parse::<f64>().ok()).unwrap_or(0.0)
            };
            total.0 += value("commit_seconds_count");
            total.1 += value("commit_seconds_sum");
        }
        total
    }
}

async fn metrics(address: SocketAddr, key: &str) -> String {
    use http_body_util::{BodyExt as _, Empty};
    let stream = tokio::net::TcpStream::connect(address).await.unwrap();
    let io = hyper_util::rt::TokioIo::new(stream);
    let (mut sender, connection) = hyper::client::conn::http1::handshake(io).await.unwrap();
    tokio::spawn(connection);
    let request = hyper::Request::get("/metrics").header("host", address.to_string());
    let request = request.header("authorization", format!("Bearer {key}"));
    let response = sender.send_request(request.body(Empty::<bytes::Bytes>::new()).unwrap()).await.unwrap();
    String::from_utf8(response.into_body().collect().await.unwrap().to_bytes().to_vec()).unwrap()
}
