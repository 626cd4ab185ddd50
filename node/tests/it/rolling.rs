//! Four client libraries keep one session each, and call without a pause, while every node is restarted.

use std::process::Stdio;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};

use crate::cluster::{Cluster, eventually};
use crate::peers::peer;

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers");

/// A client. It prints `ok NODE` or the error for each call.
struct Caller {
    name: &'static str,
    lines: Arc<Mutex<Vec<String>>>,
    process: Child,
}

impl Caller {
    fn start(name: &'static str, program: &str, script: &str, args: &[&str]) -> Self {
        let mut command = Command::new(peer(program));
        command.arg(format!("{SCRIPTS}/{script}")).args(args).stdout(Stdio::piped()).kill_on_drop(true);
        let (mut process, lines) = (command.spawn().unwrap(), Arc::<Mutex<Vec<String>>>::default());
        let (mut output, kept) = (BufReader::new(process.stdout.take().unwrap()).lines(), lines.clone());
        tokio::spawn(async move {
            while let Ok(Some(line)) = output.next_line().await {
                kept.lock().push(line);
            }
        });
        Self { name, lines, process }
    }

    /// Waits for some more good calls. Returns the errors since the last time, and the node of the last call.
    async fn go_on(&mut self) -> (Vec<String>, usize) {
        let node = |line: &String| line.strip_prefix("ok ").map(|node| node.parse().unwrap());
        let before = self.lines.lock().len();
        eventually(self.name, async || {
            let lines = self.lines.lock();
            assert!(
                self.process.try_wait().unwrap().is_none(),
                "{} has ended: {:?}",
                self.name,
                lines.last()
            );
            lines[before..].iter().filter_map(node).count() >= 3
        })
        .await;
        let lines = std::mem::take(&mut *self.lines.lock());
        (
            lines.iter().filter(|line| node(line).is_none()).cloned().collect(),
            lines.iter().rev().find_map(node).unwrap(),
        )
    }
}

impl Drop for Caller {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let lines = self.lines.lock();
            let last = lines.iter().rev().take(5).rev().collect::<Vec<_>>();
            eprintln!("{} printed {} unchecked lines, ending with {last:#?}", self.name, lines.len());
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_sessions_outlive_a_rolling_restart_and_a_killed_home() {
    let upstream = format!("local={} demo --stdio", env!("CARGO_BIN_EXE_only1mcp"));
    let mut cluster = Cluster::start_with(17, &["--upstream", &upstream]).await;
    cluster.restart_with_long_drain().await;
    // The callers make more calls the longer the restarts take, and a developer has only 1,000 an hour.
    cluster.ctl(1, &["tenant", "update", "acme", "--quota", "max_requests_per_minute=unlimited"]).await;
    let (key, kit) = (cluster.key("admin"), peer("node").join("../..").display().to_string());
    let [balancer, one, two, three] = [4, 1, 2, 3].map(|number| cluster.http_port(number).to_string());
    let url = cluster.mcp_url(4);
    let mut callers =
        vec![Caller::start("TypeScript", "node", "caller.mjs", &[&kit, &key, &balancer, &one, &two, &three])];
    callers[0].go_on().await;
    for (name, program) in [
        ("mcp1", "mcp-python-1"),
        ("mcp2", "mcp-python"),
        ("mcp2-modern", "mcp-python"),
        ("fastmcp", "mcp-python"),
    ] {
        callers.push(Caller::start(name, program, "caller.py", &[name, &url, &key]));
    }
    let mut home = 0;
    for number in [None, Some(1), Some(2), Some(3)] {
        if let Some(number) = number {
            cluster.signal(number, "TERM");
            cluster.wait_ended(number).await;
            cluster.restart(number).await;
        }
        for caller in &mut callers {
            let errors;
            (errors, home) = caller.go_on().await;
            assert!(errors.is_empty() && Some(home) != number, "{} at {home}: {errors:?}", caller.name);
        }
    }
    cluster.kill(home);
    for caller in &mut callers {
        let (errors, _) = caller.go_on().await;
        let was_in_flight = |error: &String| error.contains("node_lost") || error.contains("balancer");
        assert!(errors.len() <= 1 && errors.iter().all(was_in_flight), "{}: {errors:?}", caller.name);
    }
}
