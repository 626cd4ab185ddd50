//! Three nodes with one list of peers and a join secret, which a test starts, kills and gives empty disks.

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use serde_json::Value;
use tempfile::TempDir;
use tokio::time::{Duration, Instant, sleep};

use crate::cluster::{BINARY, PATIENCE, run, run_in};
use crate::http;
use crate::runbooks::Terminal;

/// Nodes are numbered from 1.
pub struct Site {
    pub program: String,
    directory: TempDir,
    base_port: usize,
    nodes: [Option<Child>; 3],
    /// Whether nodes are `node-N.test`, by a file `hosts` that they alone see. That needs root.
    has_hosts: bool,
}

impl Site {
    pub async fn new(base_port: usize, has_hosts: bool) -> Self {
        let site = Self {
            program: BINARY.to_owned(),
            directory: tempfile::tempdir().unwrap(),
            base_port,
            nodes: [None, None, None],
            has_hosts,
        };
        std::fs::write(site.path("join.secret"), run(&["pki", "secret"]).await.1).unwrap();
        for node in 1..=3 {
            site.configure(node, "127.0.0.1", "");
            site.empty_disk(node).await;
        }
        site
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub fn file(&self, name: &str) -> String {
        self.path(name).display().to_string()
    }

    pub fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    fn port(&self, node: usize) -> usize {
        self.base_port + 10 * node
    }

    pub fn peer(&self, node: usize) -> String {
        let host = if self.has_hosts { format!("node-{node}.test") } else { "localhost".to_owned() };
        format!("{host}:{}", self.port(node) + 1)
    }

    /// `more` are further fields of `cluster`.
    pub fn configure(&self, node: usize, peer_ip: &str, more: &str) {
        let (http, own, peers) = (self.port(node), self.peer(node), [1, 2, 3].map(|node| self.peer(node)));
        let (peer, admin) = (http + 1, http + 2);
        let config = format!(
            "name: node-{node}\ndata_dir: disk-{node}/data\nkeys: {{ file: disk-{node}/keys }}\n\
             peer: {{ listen: '{peer_ip}:{peer}', advertise: '{own}' }}\n\
             admin: {{ listen: '127.0.0.1:{admin}' }}\nhttp: {{ listen: '127.0.0.1:{http}' }}\n\
             cluster: {{ peers: {peers:?}, secret_file: join.secret, certificate_dir: pki-{node}, \
             administrator_key_file: root.key, {more} }}\n"
        );
        std::fs::write(self.path(&format!("node-{node}.yaml")), config).unwrap();
    }

    /// The key file goes with the disk.
    pub async fn empty_disk(&self, node: usize) {
        let disk = self.path(&format!("disk-{node}"));
        let _ = std::fs::remove_dir_all(&disk);
        std::fs::create_dir_all(disk.join("data/lost+found")).unwrap();
        assert!(run(&["keys", "init", "--file", &self.file(&format!("disk-{node}/keys"))]).await.0);
    }

    pub fn start(&mut self, node: usize) {
        let mut command = Command::new(if self.has_hosts { "unshare" } else { &self.program });
        if self.has_hosts {
            command.args([
                "--mount",
                "sh",
                "-c",
                "mount --bind hosts /etc/hosts && exec \"$@\"",
                "sh",
                BINARY,
            ]);
        }
        let log =
            std::fs::File::options().append(true).create(true).open(self.path(&format!("node-{node}.log")));
        command.args(["serve", "--until-stdin-closes", "--config", &self.file(&format!("node-{node}.yaml"))]);
        command.current_dir(&self.directory).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(log.unwrap());
        self.kill(node);
        self.nodes[node - 1] = Some(command.spawn().unwrap());
    }

    pub fn kill(&mut self, node: usize) {
        if let Some(mut child) = self.nodes[node - 1].take() {
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }

    async fn until(&self, what: &str, holds: impl AsyncFn() -> bool) {
        let until = Instant::now() + PATIENCE;
        while !holds().await {
            let logs = || [1, 2, 3].map(|node| self.read(&format!("node-{node}.log"))).join("\n");
            assert!(Instant::now() < until, "never: {what}\n{}", logs());
            sleep(Duration::from_millis(100)).await;
        }
    }

    /// Returns once the node is not ready, for this reason.
    pub async fn waits(&self, node: usize, why: &str) {
        let url = format!("http://127.0.0.1:{}/health/ready", self.port(node));
        let says =
            async || http::get(&url, None).await.is_ok_and(|it| it.status == 503 && it.text().contains(why));
        self.until(&format!("node {node} waits with `{why}`"), says).await;
    }

    pub fn terminal(&self) -> Terminal {
        Terminal {
            directory: self.path(""),
            endpoint: format!("https://127.0.0.1:{}", self.port(1) + 2),
            ca: "pki-1/ca.pem",
            key: self.read("root.key").trim().to_owned(),
        }
    }

    pub async fn ctl(&self, node: usize, args: &[&str]) -> Result<Value, String> {
        let endpoint = format!("https://127.0.0.1:{}", self.port(node) + 2);
        let (ca, key) = (self.file(&format!("pki-{node}/ca.pem")), self.read("root.key"));
        let variables =
            [("ONLY1MCP_ENDPOINT", &*endpoint), ("ONLY1MCP_CA", &ca), ("ONLY1MCP_KEY", key.trim())];
        let (done, output) = run_in(&[&["ctl", "--output", "json"], args].concat(), &variables).await;
        let first = serde_json::Deserializer::from_str(&output).into_iter().next();
        if done { Ok(first.and_then(Result::ok).unwrap_or_default()) } else { Err(output) }
    }

    /// Waits until all three are ready, and vote in one cluster. Returns their ids.
    pub async fn whole(&self) -> [u64; 3] {
        let members = async |node| {
            let url = format!("http://127.0.0.1:{}/health/ready", self.port(node));
            http::get(&url, None).await.ok().filter(|answer| answer.status == 200)?;
            let status = self.ctl(node, &["cluster", "status"]).await.ok()?;
            let mut voters = status["members"].as_array()?.clone();
            voters.retain(|member| member["role"] == "voter" && member["reachable"] == true);
            voters.sort_by_key(|member| member["name"].to_string());
            <[u64; 3]>::try_from(
                voters.iter().map(|member| member["id"].as_u64().unwrap()).collect::<Vec<_>>(),
            )
            .ok()
        };
        let ids = std::cell::Cell::new([0; 3]);
        // One administrator's key opens all three, so they are one cluster.
        let agree = async || match members(1).await {
            Some(first) if members(2).await == Some(first) && members(3).await == Some(first) => {
                ids.set(first);
                true
            }
            _ => false,
        };
        self.until("three voters", agree).await;
        ids.get()
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        (1..=3).for_each(|node| self.kill(node));
    }
}
