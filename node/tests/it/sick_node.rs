//! A node with dead tasks, a broken log or a low disk keeps working or says why it does not.

use std::fs::File;
use std::io::Write as _;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;

use crate::cluster::{eventually, run_in};
use crate::first_steps::Host;
use crate::http::get;

const PANIC_TASKS: &str = "ONLY1MCP_TEST_PANIC_TASKS";

/// A cluster of one node.
pub struct Single {
    pub host: Host,
    key: String,
}

impl Single {
    pub async fn form(mut host: Host) -> Self {
        host.start();
        host.waits_for_init().await;
        let printed = host.with_config(&["init"]).await.unwrap();
        let key = printed.lines().find(|line| !line.is_empty() && !line.contains(' ')).unwrap().to_owned();
        host.is_ready().await;
        Self { host, key }
    }

    pub async fn ctl(&self, line: &str) -> String {
        let (succeeded, output) = self.run(&format!("ctl {line}")).await;
        assert!(succeeded, "ctl {line}: {output}");
        output
    }

    async fn run(&self, line: &str) -> (bool, String) {
        let (endpoint, ca) =
            (format!("https://127.0.0.1:{}", self.host.port + 2), self.host.text("pki/ca.pem"));
        let variables =
            [("ONLY1MCP_ENDPOINT", &*endpoint), ("ONLY1MCP_CA", &ca), ("ONLY1MCP_KEY", &self.key)];
        run_in(&line.split(' ').collect::<Vec<_>>(), &variables).await
    }

    async fn get(&self, path: &str) -> String {
        let answer = get(&format!("http://127.0.0.1:{}{path}", self.host.port), Some(&self.key)).await;
        answer.map(|answer| answer.text()).unwrap_or_default()
    }

    pub async fn shows(&self, path: &str, text: &str) {
        eventually(&format!("{path} shows {text}"), async || self.get(path).await.contains(text)).await;
    }

    fn restart_with_panics(&mut self, tasks: &str) {
        self.host.kill();
        let log = File::create(self.host.path("node.log")).unwrap();
        self.host.start_with(log.into(), &[(PANIC_TASKS, tasks)]);
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.host.path("node.log")).unwrap()
    }

    async fn exit_code(&mut self) -> Option<i32> {
        let node = self.host.node.as_mut().unwrap();
        eventually("the node exits", async || node.try_wait().unwrap().is_some()).await;
        node.wait().unwrap().code()
    }
}

#[tokio::test]
async fn extended_dead_task_is_restarted_or_fails_the_node() {
    let mut node = Single::form(Host::new(27_750).await).await;
    node.shows("/metrics", "only1mcp_tasks_failing 0").await;
    let tasks = "signing,erasure,close_segments,flush_refusals,reap_sessions,control_socket,key_rotation";
    node.restart_with_panics(tasks);
    for task in tasks.split(',') {
        node.shows("/metrics", &format!("only1mcp_task_restarts_total{{task=\"{task}\"}} 1")).await;
    }
    node.host.is_ready().await;
    let refused = node.host.with_config(&["init"]).await.unwrap_err();
    assert!(refused.contains("CLUSTER_ALREADY_FORMED"), "the control socket answers again: {refused}");
    eventually("the alarm is in the audit trail", async || {
        node.ctl("audit query --output json").await.contains("the background task signing died")
    })
    .await;
    node.shows("/metrics", "only1mcp_tasks_failing 7").await;

    for task in ["http_port", "peer_port", "admin_port", "batcher", "revoke_sessions"] {
        node.restart_with_panics(task);
        assert_eq!(node.exit_code().await, Some(1));
        let log = node.log();
        assert!(log.lines().last().unwrap().contains(&format!("the task {task} ended")), "{log}");
    }
}

#[tokio::test]
async fn extended_hung_task_is_named_and_waiting_tasks_are_not() {
    // These pause for longer than the 18 seconds that this test allows.
    const SLOW: [&str; 2] = ["capacity", "scrub"];
    let mut node = Single::form(Host::new(27_775).await).await;
    node.host.kill();
    let log = File::create(node.host.path("node.log")).unwrap();
    node.host.start_with(log.into(), &[("ONLY1MCP_TEST_WATCHDOG_MS", "200")]);
    node.host.is_ready().await;
    // Reading a pipe without a writer hangs, as on a dead network mount.
    let config = node.host.path("node.yaml");
    std::fs::remove_file(&config).unwrap();
    assert!(std::process::Command::new("mkfifo").arg(&config).status().unwrap().success());
    node.shows("/metrics", "only1mcp_task_hung{task=\"next_start\"} 1").await;
    let metrics = node.get("/metrics").await;
    let hung = metrics.lines().filter_map(|line| line.strip_prefix("only1mcp_task_hung{")?.split('"').nth(1));
    assert_eq!(hung.filter(|task| !SLOW.contains(task)).collect::<Vec<_>>(), ["next_start"]);
    let (is_healthy, report) = node.run("doctor").await;
    assert!(!is_healthy && report.contains("task next_start makes no progress"), "{report}");
    eventually("the hang is logged", async || node.log().contains("TASK_HUNG")).await;
}

#[tokio::test]
async fn extended_log_that_is_full_closed_or_unread_does_not_stop_a_node() {
    let mut node = Single::form(Host::new(27_760).await).await;
    let full = File::options().write(true).open("/dev/full").unwrap();
    let (_, closed) = std::io::pipe().unwrap();
    let (mut unread, _reader) = UnixStream::pair().unwrap();
    unread.set_nonblocking(true).unwrap();
    while unread.write(b".").is_ok() {}
    unread.set_nonblocking(false).unwrap();
    for (log, drops) in [(OwnedFd::from(full), true), (closed.into(), true), (unread.into(), false)] {
        node.host.kill();
        node.host.start_with(log.try_clone().unwrap().into(), &[]);
        node.host.is_ready().await;
        node.ctl("cluster join-token").await;
        assert_eq!(node.get("/metrics").await.contains("only1mcp_log_lines_dropped_total 0"), !drops);
        drop(node.host.node.as_mut().unwrap().stdin.take());
        assert_eq!(node.exit_code().await, Some(0));
        node.host.start_with(log.into(), &[(PANIC_TASKS, "http_port")]);
        assert_eq!(node.exit_code().await, Some(1));
    }
}

#[tokio::test]
async fn extended_low_disk_does_not_block_its_remedies() {
    let mut node = Single::form(Host::new(27_770).await).await;
    node.host.kill();
    node.host.configure("node-1", "disk_low_bytes: 1000000000000000000\n");
    assert!(node.host.with_config(&["serve", "--check"]).await.unwrap().contains("calls are refused"));
    node.host.start();
    node.shows("/health", "\"serving\"").await;
    node.shows("/health/ready", "is low on disk space").await;
    let backup = format!("backup create --to {} --plaintext", node.host.text("backups"));
    for line in [
        "principal create backups --tenant system --kind service",
        "grant create --tenant system --principal backups --role auditor",
        "key create --tenant system --principal backups",
        &backup,
        "cluster join-token",
        "cluster settings set --staleness-ms-max 2100",
        "audit retention set authentication=400",
        "audit retention run",
    ] {
        node.ctl(line).await;
    }
    eventually("retention runs", async || node.log().contains("retention: all payloads")).await;
}

#[tokio::test]
async fn extended_readiness_names_the_member_that_a_node_waits_for() {
    let mut first = Single::form(Host::new(27_780).await).await;
    let mut second = Single { host: Host::new(27_790).await, key: first.key.clone() };
    first.host.pki(&["node", "node-2", "--ip", "127.0.0.1"], "pki").await;
    for (from, to) in [("ca", "ca"), ("node-2", "node-1"), ("node-2-key", "node-1-key")] {
        std::fs::copy(
            first.host.path(&format!("pki/{from}.pem")),
            second.host.path(&format!("pki/{to}.pem")),
        )
        .unwrap();
    }
    std::fs::write(second.host.path("token"), first.ctl("cluster join-token").await).unwrap();
    second.host.configure("node-2", "join: { peers: ['127.0.0.1:27781'], token_file: token }\n");
    first.host.kill();
    second.host.start();
    second.shows("/health/ready", "a member of the cluster admits it: 127.0.0.1:27781: ").await;

    first.host.start();
    second.host.is_ready().await;
    first.host.kill();
    second.shows("/health/ready", "is stale").await;
    second.shows("/health/ready", "node 1 is unreachable (").await;
    second.host.kill();
    second.host.start();
    second.shows("/health/ready", "is starting, and waits for a quorum").await;
    second.shows("/health/ready", "it finds no leader; node 1 is unreachable (").await;
}
