//! Sets up, starts, kills and stops the processes of a development cluster.

use std::ffi::OsStr;
use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use tokio::net::UnixStream;
use tokio::time::{Instant, sleep};

use crate::dev::child::Process;
use crate::dev::login_links::LoginLinks;
use crate::dev::plan::{self, Plan};
use crate::dev::ports::Ports;
use crate::dev::summary::{self, DevFile, DevNode, SavedKeys};
use crate::dev::{DevArgs, demo_model, files, sample, seed};
use crate::serve::control::{self, ControlAnswer, ControlRequest};
use crate::{pki, print};

/// How long a node may take to come up.
const READY: Duration = Duration::from_secs(30);
/// The same with sample data, which a debug build on a busy machine copies slowly.
const READY_WITH_SAMPLE_DATA: Duration = Duration::from_secs(300);
/// Longer than a node's `shutdown_ms` and the time that its stdio servers get to save.
const PATIENCE: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(20);

/// One node's process and addresses.
pub struct NodeProcess {
    pub file: DevNode,
    config_path: PathBuf,
    /// `None` after the process was killed.
    process: Option<Process>,
}

pub struct Cluster {
    pub dir: PathBuf,
    pub ca: PathBuf,
    pub nodes: Vec<NodeProcess>,
    /// The keys of people and services, as saved in the directory.
    pub saved_keys: SavedKeys,
    pub ready_after_ms: u128,
    pub(super) login_links: LoginLinks,
    pub(super) has_demo_model: bool,
    ports: Ports,
    demo: Process,
    /// The lock on `dir`, because two clusters in one directory would undo each other's work.
    _directory_lock: File,
}

impl Cluster {
    /// Starts all processes, and writes `dev.json` last, when all nodes are ready. Keys are saved as soon as they are
    /// made, so that an interrupted start can be continued by the next one.
    pub(super) async fn start(args: &DevArgs) -> anyhow::Result<Self> {
        let began = Instant::now();
        std::fs::create_dir_all(&args.dir).with_context(|| format!("cannot make {}", args.dir.display()))?;
        let dir = args.dir.canonicalize()?;
        let upstreams = seed::parse_upstreams(&args.upstream)?;
        let directory_lock = File::open(&dir)?;
        let shown = dir.display();
        ensure!(
            !matches!(directory_lock.try_lock(), Err(TryLockError::WouldBlock)),
            "another `only1mcp dev` runs in {shown}: stop it, or use another --dir"
        );
        let plan = Plan::of(args, &dir)?;
        let mut saved_keys =
            if plan.members.is_empty() { SavedKeys::default() } else { SavedKeys::read(&dir)? };
        ensure!(
            !args.sample_data || plan.members.is_empty() || saved_keys.has_sample_data,
            "{shown} holds a cluster without sample data, which only a new cluster can get: use another --dir, or omit \
             --sample-data to restart this one"
        );
        plan.ports.wait_free(&dir, plan.nodes, !plan.members.is_empty()).await?;
        saved_keys.write(&dir)?;
        // Scripts wait for this file, so it must not exist before the nodes are ready.
        summary::remove(&dir)?;
        let demo = demo(&dir, plan.ports.demo())?;
        if plan.members.is_empty() {
            files::make(&dir, &plan)?;
            sample::remove_partial(&dir)?;
            if args.sample_data {
                saved_keys = sample::create(&dir, plan.ports.demo()).await?;
            }
        }
        files::add_console(&dir, &plan)?;
        let ca = dir.join("pki").join(pki::CA_BUNDLE_FILE);
        let mut cluster = Self {
            nodes: Vec::new(),
            saved_keys,
            ca,
            ready_after_ms: 0,
            has_demo_model: false,
            login_links: LoginLinks::default(),
            demo,
            dir,
            ports: plan.ports,
            _directory_lock: directory_lock,
        };
        if let Err(error) = cluster.bring_up(&plan, &upstreams, args.demo_model).await {
            cluster.stop().await;
            return Err(error);
        }
        cluster.ready_after_ms = began.elapsed().as_millis();
        summary::write(&cluster.dir, &cluster.file())?;
        Ok(cluster)
    }

    async fn bring_up(
        &mut self,
        plan: &Plan,
        upstreams: &[seed::NamedUpstream],
        adds_demo_model: bool,
    ) -> anyhow::Result<()> {
        let noun = if plan.nodes == 1 { "node" } else { "nodes" };
        print::progress(format!("starting {} {noun} in {} …", plan.nodes, self.dir.display()));
        // Members are started together, because they wait for each other.
        for number in (1..=plan.nodes).filter(|number| *number == 1 || plan.members.contains(number)) {
            self.start_node(number)?;
        }
        if self.saved_keys.root_key.is_empty() {
            self.saved_keys.root_key = self.administrator_key().await?;
            self.saved_keys.write(&self.dir)?;
        }
        for number in (2..=plan.nodes).filter(|number| !plan.members.contains(number)) {
            let token = seed::join_token(self).await?;
            write_secret(&self.dir.join(format!("join-{number}.token")), &token)?;
            self.start_node(number)?;
            // Ids are given in the order of joining.
            seed::wait_for_member(self, &format!("node-{number}")).await?;
        }
        self.nodes.sort_by_key(|node| node.file.id);
        self.wait_demo(plan.ports.demo()).await?;
        for index in 0..self.nodes.len() {
            self.wait_ready(index).await?;
        }
        seed::upstreams(self, plan.ports.demo(), upstreams).await?;
        let is_new = self.saved_keys.tenants.len() < seed::TENANTS.len();
        for id in seed::TENANTS.iter().skip(self.saved_keys.tenants.len()) {
            let tenant = seed::tenant(self, id).await.with_context(|| format!("tenant {id}"))?;
            self.saved_keys.tenants.push(tenant);
            self.saved_keys.write(&self.dir)?;
        }
        seed::people(self, plan.ports.demo()).await?;
        self.has_demo_model = Box::pin(demo_model::set_up(self, is_new, adds_demo_model)).await?;
        self.login_links = LoginLinks::start(self).await?;
        if is_new { seed::wait_for_voters(self).await } else { Ok(()) }
    }

    fn start_node(&mut self, number: u16) -> anyhow::Result<()> {
        let config_path = plan::config(&self.dir, number);
        let process = start_process(&self.dir, number, &config_path)?;
        let (http, admin) = (self.ports.http(number)?, self.ports.admin(number)?);
        self.nodes.push(NodeProcess {
            file: DevNode {
                id: u64::from(number),
                pid: process.pid,
                mcp_url: format!("http://127.0.0.1:{http}/mcp"),
                http_url: format!("http://127.0.0.1:{http}"),
                admin_url: format!("https://127.0.0.1:{admin}"),
                peer_addr: format!("127.0.0.1:{}", self.ports.peer(number)?),
            },
            config_path,
            process: Some(process),
        });
        Ok(())
    }

    /// Forms the cluster on the first node, as an operator would on its host. If an earlier start did that and the key
    /// was lost, makes another key.
    async fn administrator_key(&mut self) -> anyhow::Result<String> {
        let socket = plan::data(&self.dir, 1).join("control.sock");
        let until = Instant::now() + READY;
        // The socket's file exists a moment before the node listens on it.
        while UnixStream::connect(&socket).await.is_err() {
            self.check_alive(0)?;
            ensure!(Instant::now() < until, "node 1 did not start; see {}", self.log_of(1).display());
            sleep(POLL).await;
        }
        let administrator = "root".to_owned();
        let mut request = ControlRequest::Init { administrator: administrator.clone() };
        loop {
            self.check_alive(0)?;
            // The node first opens its directory, and waits for a quorum if the cluster has other members.
            match control::request_once_started(&socket, &request, READY, |_| ()).await? {
                ControlAnswer::AdministratorKey { key, .. } => return Ok(key),
                ControlAnswer::Failed { code, .. } if code == "CLUSTER_ALREADY_FORMED" => {
                    request = ControlRequest::RecoverAdmin { administrator: administrator.clone() };
                }
                ControlAnswer::Failed { code, message } => anyhow::bail!("init: {message} ({code})"),
                other => anyhow::bail!("init: unexpected answer {other:?}"),
            }
        }
    }

    /// Returns when to stop waiting for a node that starts or joins now.
    pub(super) fn ready_deadline(&self) -> Instant {
        Instant::now() + if self.saved_keys.has_sample_data { READY_WITH_SAMPLE_DATA } else { READY }
    }

    async fn wait_ready(&mut self, index: usize) -> anyhow::Result<()> {
        let until = self.ready_deadline();
        let url = self.node(index)?.file.http_url.clone();
        let mut last = String::new();
        while Instant::now() < until {
            self.check_alive(index)?;
            match crate::dev::mcp_client::get(&format!("{url}/health/ready")).await {
                Ok((200, _)) => return Ok(()),
                Ok((_, text)) => last = text,
                Err(_) => {}
            }
            sleep(POLL).await;
        }
        anyhow::bail!("node {} is {}; see {}", index + 1, last.trim(), self.log_of(index + 1).display())
    }

    async fn wait_demo(&mut self, port: u16) -> anyhow::Result<()> {
        let until = Instant::now() + READY;
        while tokio::net::TcpStream::connect(("127.0.0.1", port)).await.is_err() {
            let log = plan::demo_log(&self.dir);
            if let Some(how) = self.demo.ended() {
                anyhow::bail!(
                    "the demo server exited ({how}); last lines of {}:\n{}",
                    log.display(),
                    tail(&log)
                );
            }
            ensure!(Instant::now() < until, "the demo server did not start; see {}", log.display());
            sleep(POLL).await;
        }
        Ok(())
    }

    fn check_alive(&mut self, index: usize) -> anyhow::Result<()> {
        let log = self.log_of(index + 1);
        let node = self.nodes.get_mut(index).context("no such node")?;
        if let Some(how) = node.process.as_mut().and_then(Process::ended) {
            let tail = tail(&log);
            anyhow::bail!("node {} exited ({how}); last lines of {}:\n{tail}", index + 1, log.display());
        }
        Ok(())
    }

    fn log_of(&self, number: usize) -> PathBuf {
        self.dir.join(format!("node-{number}.log"))
    }

    pub(super) fn node(&self, index: usize) -> anyhow::Result<&NodeProcess> {
        self.nodes.get(index).with_context(|| format!("there is no node {}", index + 1))
    }

    pub(super) fn mcp_url(&self, index: usize) -> anyhow::Result<String> {
        Ok(self.node(index.min(self.nodes.len().saturating_sub(1)))?.file.mcp_url.clone())
    }

    pub(super) fn pid(&self, index: usize) -> anyhow::Result<u32> {
        Ok(self.node(index)?.file.pid)
    }

    /// Returns the index of the first node that runs.
    pub(super) fn running_node(&self) -> Option<usize> {
        self.nodes.iter().position(|node| node.process.is_some())
    }

    /// Returns the index of a running node other than `index`.
    pub(super) fn running_node_except(&self, index: usize) -> Option<usize> {
        (0..self.nodes.len()).find(|i| *i != index && self.nodes.get(*i).is_some_and(|n| n.process.is_some()))
    }

    pub(super) async fn kill(&mut self, index: usize) -> anyhow::Result<()> {
        let node = self.nodes.get_mut(index).context("no such node")?;
        match node.process.take() {
            Some(mut process) => process.kill().await,
            None => Ok(()),
        }
    }

    pub(super) async fn restart(&mut self, index: usize) -> anyhow::Result<()> {
        let dir = self.dir.clone();
        let node = self.nodes.get_mut(index).context("no such node")?;
        let number = u16::try_from(index + 1)?;
        let process = start_process(&dir, number, &node.config_path)?;
        node.file.pid = process.pid;
        node.process = Some(process);
        self.wait_ready(index).await?;
        summary::write(&self.dir, &self.file())
    }

    /// Index of the leader's node, as a running node sees it.
    pub(super) async fn leader(&self) -> anyhow::Result<usize> {
        let until = Instant::now() + READY;
        loop {
            let index = self.running_node().context("no node is running")?;
            if let Ok(Some(leader)) = seed::leader(self, index).await {
                let leader = usize::try_from(leader.saturating_sub(1))?;
                if self.nodes.get(leader).is_some_and(|node| node.process.is_some()) {
                    return Ok(leader);
                }
            }
            ensure!(Instant::now() < until, "no leader was elected");
            sleep(POLL).await;
        }
    }

    /// Runs `only1mcp ctl ARGS…` against a node, as the operator.
    pub(super) async fn ctl(&self, index: usize, args: &[&str]) -> anyhow::Result<String> {
        let index = index.min(self.nodes.len().saturating_sub(1));
        println!("  $ only1mcp ctl {}   (on node {})", args.join(" "), index + 1);
        let output = tokio::process::Command::new(std::env::current_exe()?)
            .arg("ctl")
            .args(args)
            .env("ONLY1MCP_ENDPOINT", &self.node(index)?.file.admin_url)
            .env_remove("ONLY1MCP_TENANT")
            .env("ONLY1MCP_CA", &self.ca)
            .env("ONLY1MCP_KEY", &self.saved_keys.root_key)
            .output()
            .await?;
        let text = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
        ensure!(output.status.success(), "it failed: {text}");
        Ok(text)
    }

    pub(super) fn demo_port(&self) -> u16 {
        self.ports.demo()
    }

    fn file(&self) -> DevFile {
        DevFile {
            ca: self.ca.display().to_string(),
            root_key: self.saved_keys.root_key.clone(),
            nodes: self.nodes.iter().map(|node| node.file.clone()).collect(),
            tenants: self.saved_keys.tenants.clone(),
            console: self.login_links.console.clone(),
        }
    }

    /// Resolves once all nodes, or the demo server, have exited. A single node's exit is only reported.
    pub(super) async fn all_ended(&mut self) -> String {
        loop {
            for (index, node) in self.nodes.iter_mut().enumerate() {
                if let Some(how) = node.process.as_mut().and_then(Process::ended) {
                    node.process = None;
                    let config = node.config_path.display();
                    print::progress(format!(
                        "node {} exited ({how}); start it again with `only1mcp serve --config {config}`",
                        index + 1
                    ));
                }
            }
            if self.running_node().is_none() {
                return "every node exited".to_owned();
            }
            if let Some(how) = self.demo.ended() {
                return format!("the demo server exited ({how})");
            }
            sleep(Duration::from_millis(200)).await;
        }
    }

    /// Stops all processes gracefully, as SIGTERM would.
    pub(super) async fn stop(self) {
        let mut stopping = tokio::task::JoinSet::new();
        for process in self.nodes.into_iter().filter_map(|node| node.process) {
            stopping.spawn(process.stop(PATIENCE));
        }
        stopping.join_all().await;
        self.demo.stop(PATIENCE).await;
    }
}

fn start_process(dir: &Path, number: u16, config: &Path) -> anyhow::Result<Process> {
    let args =
        [OsStr::new("serve"), OsStr::new("--until-stdin-closes"), OsStr::new("--config"), config.as_os_str()];
    Process::start(&format!("node {number}"), &args, &dir.join(format!("node-{number}.log")))
}

fn demo(dir: &Path, port: u16) -> anyhow::Result<Process> {
    let port = port.to_string();
    let args =
        [OsStr::new("demo"), OsStr::new("--until-stdin-closes"), OsStr::new("--port"), OsStr::new(&port)];
    Process::start("the demo server", &args, &plan::demo_log(dir))
}

fn write_secret(path: &Path, text: &str) -> anyhow::Result<()> {
    use std::io::Write as _;
    use std::os::unix::fs::OpenOptionsExt as _;
    let mut file =
        std::fs::OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path)?;
    file.write_all(text.as_bytes())?;
    Ok(())
}

/// The last lines of a log, for an error message.
fn tail(path: &Path) -> String {
    let text = std::fs::read_to_string(path).unwrap_or_default();
    let lines: Vec<&str> = text.lines().rev().take(8).collect();
    lines.into_iter().rev().collect::<Vec<_>>().join("\n")
}
