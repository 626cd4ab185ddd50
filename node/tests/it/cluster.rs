//! A cluster of real processes in a temporary directory. `only1mcp dev` starts it, `ctl` administers it, and signals break
//! it. All processes end with the test, even a failed one.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use serde_json::Value;
use tempfile::TempDir;
use tokio::time::{Duration, Instant, sleep};

use crate::http::{self, Answer};
use crate::mcp::Client;

pub const BINARY: &str = env!("CARGO_BIN_EXE_only1mcp");
/// A deadline that ends a test that hangs. It does not measure speed.
pub const PATIENCE: Duration = Duration::from_secs(90);
/// Keeps a node's child processes at its own priority. At the lowest one, the tests that run beside it starve them.
pub const KEEP_PRIORITY: &str = "ONLY1MCP_TEST_KEEP_PRIORITY";
const POLL: Duration = Duration::from_millis(30);

/// Nodes are numbered from 1, as in their names.
pub struct Cluster {
    directory: TempDir,
    base_port: u16,
    /// The content of `dev.json` when the cluster was ready.
    pub file: Value,
    dev: Option<Child>,
    nodes: Vec<Node>,
    demo: Option<Child>,
}

struct Node {
    pid: u32,
    runs: bool,
    /// The process, if this test started it. `None` if `dev` did.
    child: Option<Child>,
}

impl Cluster {
    /// Starts three nodes on ports from `20000 + 100 x number`. Each test has a number of its own.
    pub async fn start(number: u16) -> Self {
        Self::start_with(number, &[]).await
    }

    pub async fn start_with(number: u16, args: &[&str]) -> Self {
        Self::start_in(number, args, &[]).await
    }

    /// Starts a cluster whose nodes inherit these environment variables.
    pub async fn start_in(number: u16, args: &[&str], variables: &[(&str, &str)]) -> Self {
        Self::start_at(20_000 + 100 * number, args, variables).await
    }

    /// Starts a cluster on the hundred ports from `base_port` on.
    pub async fn start_at(base_port: u16, args: &[&str], variables: &[(&str, &str)]) -> Self {
        Self::start_program(BINARY, base_port, args, variables).await
    }

    /// Starts a cluster of another version. Restarted nodes and `ctl` are of this version.
    pub async fn start_release(number: u16, program: &str) -> Self {
        Self::start_program(program, 20_000 + 100 * number, &[], &[]).await
    }

    pub async fn start_program(
        program: &str,
        base_port: u16,
        args: &[&str],
        variables: &[(&str, &str)],
    ) -> Self {
        Self::start_on(tempfile::tempdir().unwrap(), program, base_port, args, variables).await
    }

    /// Resumes the cluster of the fixture `name`, which was started with that `number`.
    pub async fn resume(number: u16, name: &str) -> Self {
        Self::start_on(unpack(name), BINARY, 20_000 + 100 * number, &[], &[]).await
    }

    /// Prepares the single node of the fixture `name` for the ports of `number`, and starts nothing.
    pub async fn unpack(number: u16, name: &str) -> Self {
        let (directory, base_port) = (unpack(name), 20_000 + 100 * number);
        let mut cluster =
            Self { directory, base_port, file: Value::Null, dev: None, nodes: Vec::new(), demo: None };
        cluster.file = serde_json::from_str(&cluster.log("dev.json")).unwrap();
        // The ports of a cluster differ only in their last two digits.
        let address = cluster.file["nodes"][0]["peer_addr"].as_str().unwrap();
        let config = cluster
            .log("node-1.yaml")
            .replace(&address[..address.len() - 2], &format!("127.0.0.1:{}", base_port / 100));
        std::fs::write(cluster.path("node-1.yaml"), config).unwrap();
        // The fixture's certificates expire.
        let pki = cluster.path("pki").display().to_string();
        std::fs::remove_dir_all(&pki).unwrap();
        for args in [&["ca"][..], &["node", "node-1", "--ip", "127.0.0.1", "--out", &pki]] {
            let (made, output) = run(&[&["pki"], args, &["--dir", &pki]].concat()).await;
            assert!(made, "{output}");
        }
        cluster
    }

    async fn start_on(
        directory: tempfile::TempDir,
        program: &str,
        base_port: u16,
        args: &[&str],
        variables: &[(&str, &str)],
    ) -> Self {
        let log = std::fs::File::create(directory.path().join("dev.log")).unwrap();
        let dev = Command::new(program)
            .args(["dev", "--base-port", &base_port.to_string(), "--dir"])
            .arg(directory.path())
            .args(args)
            .env(KEEP_PRIORITY, "true")
            .envs(variables.iter().copied())
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap();
        let mut cluster =
            Self { directory, base_port, file: Value::Null, dev: Some(dev), nodes: Vec::new(), demo: None };
        cluster.wait_for_file().await;
        cluster
    }

    async fn wait_for_file(&mut self) {
        let path = self.path("dev.json");
        // Creating sample data takes minutes on a busy machine.
        let until = Instant::now() + PATIENCE * 3;
        while !path.exists() {
            if let Some(how) = self.dev.as_mut().unwrap().try_wait().unwrap() {
                panic!("dev ended ({how}):\n{}", self.log("dev.log"));
            }
            assert!(Instant::now() < until, "dev is not ready:\n{}", self.log("dev.log"));
            sleep(POLL).await;
        }
        self.file = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
        for node in self.file["nodes"].as_array().unwrap() {
            self.nodes.push(Node { pid: node["pid"].as_u64().unwrap() as u32, runs: true, child: None });
        }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub fn log(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    pub fn pid(&self, number: usize) -> u32 {
        self.nodes[number - 1].pid
    }

    /// The node's HTTP port. The next port is for peers, the one after for administration.
    pub fn http_port(&self, number: usize) -> usize {
        self.base_port as usize + 10 * number
    }

    pub fn http_url(&self, number: usize) -> String {
        format!("http://127.0.0.1:{}", self.http_port(number))
    }

    pub fn mcp_url(&self, number: usize) -> String {
        format!("{}/mcp", self.http_url(number))
    }

    pub fn root_key(&self) -> String {
        self.file["root_key"].as_str().unwrap().to_owned()
    }

    /// A key of the first tenant, `acme`.
    pub fn key(&self, role: &str) -> String {
        self.file["tenants"][0]["keys"][role].as_str().unwrap().to_owned()
    }

    /// A client with an open MCP session.
    pub async fn client(&self, number: usize, key: &str) -> Client {
        let mut client = Client::new(&self.mcp_url(number), key);
        let answer = client.initialize().await;
        assert_eq!(answer.status, 200, "initialize on node {number}: {}", answer.text());
        client
    }

    /// Runs `only1mcp ctl ARGS… --output json` against a node. Returns its output, or its error output when it fails.
    pub async fn try_ctl(&self, number: usize, key: &str, args: &[&str]) -> Result<Value, String> {
        self.try_ctl_in(number, key, args, &[]).await
    }

    /// Like [`Self::try_ctl`], with additional environment variables.
    pub async fn try_ctl_in(
        &self,
        number: usize,
        key: &str,
        args: &[&str],
        environment: &[(&str, &str)],
    ) -> Result<Value, String> {
        let output = tokio::process::Command::new(BINARY)
            .args(["ctl", "--output", "json"])
            .args(args)
            .envs(environment.iter().copied())
            .env("ONLY1MCP_ENDPOINT", format!("https://127.0.0.1:{}", self.http_port(number) + 2))
            .env("ONLY1MCP_CA", self.path("pki/ca.pem"))
            .env("ONLY1MCP_KEY", key)
            .kill_on_drop(true)
            .output()
            .await
            .unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        if output.status.success() {
            return Ok(serde_json::from_str(&text).unwrap_or(Value::String(text)));
        }
        Err(format!("{}{text}", String::from_utf8_lossy(&output.stderr)))
    }

    /// Runs `ctl` as the operator. Panics when it fails.
    pub async fn ctl(&self, number: usize, args: &[&str]) -> Value {
        match self.try_ctl(number, &self.root_key(), args).await {
            Ok(value) => value,
            Err(error) => panic!("ctl {args:?} on node {number}: {error}"),
        }
    }

    /// Runs `ctl` as the operator on node 1, and returns the text that a person sees. `line` is split at spaces.
    pub async fn ctl_text(&self, line: &str) -> String {
        let (endpoint, key) = (format!("https://127.0.0.1:{}", self.http_port(1) + 2), self.root_key());
        let ca = self.path("pki/ca.pem").display().to_string();
        let variables = [("ONLY1MCP_ENDPOINT", &*endpoint), ("ONLY1MCP_CA", &ca), ("ONLY1MCP_KEY", &key)];
        let args: Vec<&str> = ["ctl"].into_iter().chain(line.split(' ')).collect();
        let (succeeded, output) = run_in(&args, &variables).await;
        assert!(succeeded, "ctl {line}: {output}");
        output
    }

    /// Runs `only1mcp ARGS…`. Returns whether it succeeded, and the output of both streams.
    pub async fn run(&self, args: &[&str]) -> (bool, String) {
        run(args).await
    }

    pub async fn get(&self, number: usize, path: &str, key: Option<&str>) -> Answer {
        http::get(&format!("{}{path}", self.http_url(number)), key).await.unwrap()
    }

    pub async fn is_ready(&self, number: usize) -> bool {
        let answer = http::get(&format!("{}/health/ready", self.http_url(number)), None).await;
        answer.is_ok_and(|answer| answer.status == 200)
    }

    pub async fn wait_ready(&self, number: usize) {
        let until = Instant::now() + PATIENCE;
        while !self.is_ready(number).await {
            let log = self.log(&format!("node-{number}.log"));
            assert!(Instant::now() < until, "node {number} does not become ready:\n{log}");
            sleep(POLL).await;
        }
    }

    /// The value of a metric without labels.
    pub async fn metric(&self, number: usize, name: &str) -> f64 {
        let text = self.get(number, "/metrics", Some(&self.root_key())).await.text();
        let line = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        line.unwrap_or_else(|| panic!("no metric {name} in:\n{text}")).parse().unwrap()
    }

    /// The number of the node that leads, as a running node reports it.
    pub async fn leader(&self) -> usize {
        let until = Instant::now() + PATIENCE;
        loop {
            for number in (1..=self.nodes.len()).filter(|number| self.nodes[number - 1].runs) {
                let status = self.try_ctl(number, &self.root_key(), &["cluster", "status"]).await;
                let leader = status.ok().and_then(|status| status["leader"].as_u64());
                // Ids follow the order of joining, so an id is the node's number here.
                if let Some(leader) = leader.filter(|leader| self.nodes[*leader as usize - 1].runs) {
                    return leader as usize;
                }
            }
            assert!(Instant::now() < until, "no leader was elected");
            sleep(POLL).await;
        }
    }

    /// Kills a node with SIGKILL and waits until its process has ended.
    pub fn kill(&mut self, number: usize) {
        self.signal(number, "KILL");
        let node = &mut self.nodes[number - 1];
        node.runs = false;
        if let Some(mut child) = node.child.take() {
            child.wait().unwrap();
        }
        // Its files stay locked until the process has ended.
        while is_alive(node.pid) {
            std::thread::sleep(POLL);
        }
    }

    pub fn signal(&self, number: usize, name: &str) {
        signal(self.pid(number), name);
    }

    /// Waits until a node that got a signal has ended.
    pub async fn wait_ended(&mut self, number: usize) {
        let until = Instant::now() + PATIENCE;
        while is_alive(self.pid(number)) {
            assert!(
                Instant::now() < until,
                "node {number} does not end:\n{}",
                self.log(&format!("node-{number}.log"))
            );
            sleep(POLL).await;
        }
        self.nodes[number - 1].runs = false;
    }

    /// Stops a node that this test started, and returns its exit code.
    pub async fn end(&mut self, number: usize) -> Option<i32> {
        self.signal(number, "TERM");
        self.exit_code(number).await
    }

    /// Waits until a node that this test started has ended, and returns its exit code.
    pub async fn exit_code(&mut self, number: usize) -> Option<i32> {
        let until = Instant::now() + PATIENCE;
        let mut child = self.nodes[number - 1].child.take().expect("a child of this test");
        self.nodes[number - 1].runs = false;
        loop {
            if let Some(status) = child.try_wait().unwrap() {
                return status.code();
            }
            if Instant::now() >= until {
                let _ = child.kill();
                let _ = child.wait();
                panic!("node {number} does not end:\n{}", self.log(&format!("node-{number}.log")));
            }
            sleep(POLL).await;
        }
    }

    /// Starts a node with its configuration, as an operator would. The next free number adds a node.
    pub fn spawn(&mut self, number: usize) {
        self.spawn_in(number, &[]);
    }

    /// Like [`Self::spawn`], with additional environment variables.
    pub fn spawn_in(&mut self, number: usize, environment: &[(&str, &str)]) {
        self.spawn_program(BINARY, number, environment);
    }

    pub fn spawn_program(&mut self, program: &str, number: usize, environment: &[(&str, &str)]) {
        let log = std::fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.path(&format!("node-{number}.log")))
            .unwrap();
        let child = Command::new(program)
            .args(["serve", "--until-stdin-closes", "--config"])
            .arg(self.path(&format!("node-{number}.yaml")))
            .env(KEEP_PRIORITY, "true")
            .envs(environment.iter().copied())
            .stdin(Stdio::piped())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap();
        let node = Node { pid: child.id(), runs: true, child: Some(child) };
        if number > self.nodes.len() {
            assert_eq!(number, self.nodes.len() + 1);
            self.nodes.push(node);
        } else {
            assert!(!self.nodes[number - 1].runs, "node {number} runs");
            self.nodes[number - 1] = node;
        }
    }

    pub async fn restart(&mut self, number: usize) {
        self.spawn(number);
        self.wait_ready(number).await;
    }

    /// Restarts all nodes with more time for running calls at a stop. `dev` gives them one second, which is too little
    /// on a busy machine.
    pub async fn restart_with_long_drain(&mut self) {
        self.keep_demo();
        for number in 1..=3 {
            self.restart_with_edit(number, "shutdown_ms: 3000", "shutdown_ms: 20000").await;
        }
    }

    /// Replaces `old` with `new` in the configuration of a running node, and restarts it.
    pub async fn restart_with_edit(&mut self, number: usize, old: &str, new: &str) {
        let file = self.path(&format!("node-{number}.yaml"));
        let config = std::fs::read_to_string(&file).unwrap();
        assert!(config.contains(old), "{config}");
        std::fs::write(&file, config.replace(old, new)).unwrap();
        self.signal(number, "TERM");
        self.wait_ended(number).await;
        self.restart(number).await;
    }

    /// Pauses `dev`. Otherwise it would end with the last node that it started, and the demo server with it.
    pub fn keep_demo(&self) {
        signal(self.dev.as_ref().unwrap().id(), "STOP");
    }

    /// Starts the demo server again, which has ended with `dev`.
    pub async fn restart_demo(&mut self) {
        let until = Instant::now() + PATIENCE;
        if let Some(mut dev) = self.dev.take() {
            while dev.try_wait().unwrap().is_none() {
                assert!(Instant::now() < until, "dev does not end though no node is left");
                sleep(POLL).await;
            }
        }
        let child = Command::new(BINARY)
            .args(["demo", "--until-stdin-closes", "--port", &self.base_port.to_string()])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        self.demo = Some(child);
        while tokio::net::TcpStream::connect(("127.0.0.1", self.base_port)).await.is_err() {
            assert!(Instant::now() < until, "the demo server does not start");
            sleep(POLL).await;
        }
    }

    /// Prints the end of every node's log, so that a failed test can be understood.
    fn show_logs(&self) {
        for number in 1..=self.nodes.len() {
            let log = self.log(&format!("node-{number}.log"));
            let lines: Vec<&str> = log.lines().collect();
            let start = lines.iter().position(|line| line.contains("panicked at")).unwrap_or(lines.len());
            let start = start.min(lines.len().saturating_sub(25));
            eprintln!("--- node {number} ---\n{}", lines[start..].join("\n"));
        }
        eprintln!("--- dev ---\n{}", self.log("dev.log"));
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.show_logs();
        }
        for node in &mut self.nodes {
            // `dev` reaps its children. The pid of an ended one may belong to another process, so it gets no signal.
            match &mut node.child {
                Some(child) => {
                    let _ = child.kill();
                    let _ = child.wait();
                }
                None if node.runs && is_alive(node.pid) => signal(node.pid, "KILL"),
                None => {}
            }
        }
        for child in [&mut self.dev, &mut self.demo].into_iter().flatten() {
            signal(child.id(), "TERM");
            signal(child.id(), "CONT");
            let _ = child.wait();
        }
    }
}

/// Runs `only1mcp ARGS…`. Returns whether it succeeded, and the output of both streams.
pub async fn run(args: &[&str]) -> (bool, String) {
    run_in(args, &[]).await
}

/// Like [`run`], with additional environment variables.
pub async fn run_in(args: &[&str], environment: &[(&str, &str)]) -> (bool, String) {
    let mut command = tokio::process::Command::new(BINARY);
    command.args(args).envs(environment.iter().copied());
    let output = command.kill_on_drop(true).output().await.unwrap();
    let text = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&text).into_owned())
}

fn unpack(fixture: &str) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    let archive = format!("{}/tests/fixtures/{fixture}.tar.gz", env!("CARGO_MANIFEST_DIR"));
    let unpacked = Command::new("tar").args(["-xzf", &archive, "-C"]).arg(directory.path()).status();
    assert!(unpacked.unwrap().success(), "{archive}");
    directory
}

fn signal(pid: u32, name: &str) {
    let done = Command::new("kill").args([format!("-{name}"), pid.to_string()]).status().unwrap();
    assert!(done.success() || name == "KILL", "kill -{name} {pid}");
}

/// Whether the process still runs. A process whose first thread is a zombie runs on, with its files, while other
/// threads do.
pub fn is_alive(pid: u32) -> bool {
    let process = Path::new("/proc").join(pid.to_string());
    let Ok(stat) = std::fs::read_to_string(process.join("stat")) else { return false };
    let threads = std::fs::read_dir(process.join("task")).map_or(0, Iterator::count);
    threads > 1 || stat.rsplit(") ").next().is_some_and(|rest| !rest.starts_with('Z'))
}

/// Waits until `holds` returns true. `what` describes the condition in the panic after the deadline.
pub async fn eventually(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let until = Instant::now() + PATIENCE;
    while !holds().await {
        assert!(Instant::now() < until, "timed out waiting until {what}");
        sleep(POLL).await;
    }
}
