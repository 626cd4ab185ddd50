//! What ordinary servers need works in the sandbox, and the node survives their memory use.

use serde_json::json;

use super::{homes, shown};
use crate::cluster::{Cluster, eventually};
use crate::ledger::lift_quotas;
use crate::mcp::Client;
use crate::peers::{kit, peer, python};
use crate::steps::{Steps, step};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/mcp/shell.py");

/// A session with a server that runs shell commands.
pub(super) struct Shell {
    client: Client,
    tool: String,
}

impl Shell {
    /// Adds the upstream, which may read and run the test peers.
    pub(super) async fn add(cluster: &Cluster, id: &str, options: &[&str]) -> Self {
        let (python, kit) = (python("uv").display().to_string(), kit().display().to_string());
        let path = format!("PATH={kit}/uv/bin:{kit}/bin:{}", std::env::var("PATH").unwrap());
        let add =
            ["upstream", "add", id, "--tenant", "system", "--wait", "--command", &python, "--arg", SCRIPT];
        cluster.ctl(1, &[&add[..], &["--allow-read", &kit, "--env", &path], options].concat()).await;
        Self::open(cluster, id).await
    }

    async fn open(cluster: &Cluster, id: &str) -> Self {
        Self { client: cluster.client(1, &cluster.key("admin")).await, tool: format!("{id}__run") }
    }

    /// Returns the command's output.
    pub(super) async fn run(&mut self, command: &str) -> String {
        let exchange = self.client.call_until_sealed(&self.tool, json!({"command": command})).await;
        exchange.text().map_or_else(|| exchange.answer.to_string(), str::to_owned)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_ordinary_servers_work_at_the_first_try() {
    let mut cluster = Cluster::start_at(19_500, &["--nodes", "1"], &[]).await;
    lift_quotas(&cluster).await;
    let mut steps = Steps::default();
    step!(steps, multiprocessing_has_private_shared_memory(&cluster));
    step!(steps, uv_runs_a_read_only_project(&cluster));
    step!(steps, browser_needs_no_access_to_other_processes(&cluster));
    step!(steps, replaced_file_is_readable_again(&cluster));
    step!(steps, reset_empties_the_home(&cluster));
    cluster.restart_with_edit(1, "data_dir:", "children: { memory_mib: 300 }\ndata_dir:").await;
    step!(steps, largest_child_ends_and_orphans_are_reaped(&cluster));
    step!(steps, super::proxy::launchers_use_the_nodes_proxy_and_ca(&mut cluster));
}

async fn multiprocessing_has_private_shared_memory(cluster: &Cluster) {
    let (mut one, mut other) =
        (Shell::add(cluster, "one", &[]).await, Shell::add(cluster, "other", &[]).await);
    for method in ["fork", "spawn"] {
        let code = format!(
            "import multiprocessing as m\nwith m.get_context('{method}').Pool(2) as p: print(p.map(abs, [-1]))"
        );
        assert_eq!(one.run(&format!("python -c \"{code}\"")).await, "[1]", "this needs user namespaces");
    }
    assert_eq!(one.run("touch /dev/shm/own; ls /dev/shm").await, "own");
    assert_eq!(other.run("ls /dev/shm; echo end").await, "end");
}

async fn uv_runs_a_read_only_project(cluster: &Cluster) {
    let project = tempfile::tempdir().unwrap();
    std::fs::write(project.path().join("pyproject.toml"), "[project]\nname = 'a'\nversion = '1'\n").unwrap();
    std::fs::copy(SCRIPT, project.path().join("server.py")).unwrap();
    let (uv, directory) =
        (kit().join("uv/bin/uv"), format!("--arg=--directory={}", project.path().display()));
    let add = [
        "upstream",
        "add",
        "uv",
        "--tenant",
        "system",
        "--wait",
        "--deny-https",
        "--command",
        uv.to_str().unwrap(),
    ];
    let arguments =
        ["--env", "PATH=/usr/bin:/bin", &directory, "--arg=run", "--arg=--offline", "--arg=server.py"];
    let added = cluster.ctl(1, &[&add[..], &arguments].concat()).await;
    assert_eq!(Shell::open(cluster, "uv").await.run("ls -A").await, "pyproject.toml\nserver.py", "{added}");
}

async fn browser_needs_no_access_to_other_processes(cluster: &Cluster) {
    let page = include_str!("../../../../deploy/manual/security/sandbox.md");
    let flags = page.lines().find(|line| line.starts_with("--headless ")).unwrap();
    let mut shell = Shell::add(cluster, "browser", &["--stateful", "--deny-https"]).await;
    let offline = "--disable-background-networking '--host-resolver-rules=MAP * ~NOTFOUND'";
    let command =
        format!("{} {flags} {offline} --screenshot=page.png data:text/html,page", peer("chromium").display());
    let printed = shell.run(&command).await;
    assert_eq!(shell.run("head -c4 page.png | tail -c3").await, "PNG", "{printed}");
    assert!(shell.run(&format!("cat /proc/{}/cmdline", cluster.pid(1))).await.contains("Permission denied"));
}

async fn replaced_file_is_readable_again(cluster: &Cluster) {
    let directory = tempfile::tempdir().unwrap();
    let [file, next] = ["token", "next"].map(|name| directory.path().join(name).display().to_string());
    std::fs::write(&file, "first").unwrap();
    let (mut shell, read) =
        (Shell::add(cluster, "rotated", &["--allow-read", &file]).await, format!("cat {file}"));
    assert_eq!(shell.run(&read).await, "first");
    std::fs::write(&next, "second").unwrap();
    std::fs::rename(next, &file).unwrap();
    eventually("the session reads the new file", async || shell.run(&read).await == "second").await;
}

async fn reset_empties_the_home(cluster: &Cluster) {
    let mut shell = Shell::add(cluster, "broken", &[]).await;
    assert_eq!(shell.run("touch remains; ls").await, "remains\ntmp");
    let old = homes(cluster).into_iter().find(|name| name.starts_with("home.broken.")).unwrap();
    cluster.ctl(1, &["upstream", "reset", "broken", "--wait"]).await;
    assert_eq!(shell.run("ls").await, "tmp");
    assert!(shown(cluster, "broken").await["reset_at"].is_string());
    eventually("the old home is gone", async || !homes(cluster).contains(&old)).await;
    let events = cluster.ctl(1, &["audit", "query", "--kind", "ServerModified"]).await;
    assert!(events.to_string().contains("upstream.reset"), "{events}");
}

async fn largest_child_ends_and_orphans_are_reaped(cluster: &Cluster) {
    let (mut large, mut small) = (Shell::open(cluster, "one").await, Shell::open(cluster, "other").await);
    let before = small.run("echo $PPID").await;
    let hold = "dd if=/dev/zero bs=200M count=1 | sleep 50";
    large.run("true").await;
    let arguments = json!({"command": format!("{hold} & {hold}")});
    let error = large.client.call(&large.tool, arguments).await.answer.to_string();
    assert!(error.contains("NODE_MEMORY_LOW"), "{error}");
    assert_eq!(small.run("echo $PPID").await, before);
    let orphan: u32 = small.run("sleep 0.2 & echo $!").await.parse().unwrap();
    eventually("the orphan is reaped", async || !std::fs::exists(format!("/proc/{orphan}")).unwrap()).await;
}
