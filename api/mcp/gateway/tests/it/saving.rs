//! However its process ends, a stdio server gets time to save, and the next process finds what it saved.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use only1mcp_domain::model::{HomeMode, Sandbox, Transport, Upstream};
use only1mcp_domain::time::TimestampMs;
use only1mcp_gateway::Config;
use serde_json::json;

use crate::client::Client;
use crate::programs::{program, text};
use crate::world::{World, until};

const SAVES_SLOWLY: &str = "sleep 0.7; save";
const SAVES_ON_SIGTERM: &str = "trap 'sleep 0.1; save' TERM; while :; do sleep 0.05; done";

/// The directory of a server that reads a count at its start, adds its calls, and writes it back with `save`.
struct Counter(PathBuf);

impl Counter {
    fn new(name: &str) -> Self {
        let directory = std::env::temp_dir().join(format!("only1mcp-saving-{name}-{}", std::process::id()));
        std::fs::create_dir_all(&directory).unwrap();
        std::fs::write(directory.join("count"), "0").unwrap();
        Self(directory)
    }

    /// The server runs `at_end` once its input is closed. `launcher` starts it as `sh -c "$0"`.
    fn upstream(&self, launcher: &str, at_end: &str) -> Upstream {
        let first = format!(
            "cd {}; n=$(cat count); echo $$ >> started; save() {{ printf $n > count; exit; }}",
            self.0.display()
        );
        let mut up = program(&first, "n=$((n + 1)); answer $n");
        let Transport::Stdio { args, .. } = &mut up.transport else { panic!("not a process") };
        *args = vec!["-c".to_owned(), launcher.to_owned(), format!("{}\n{at_end}", args[1])];
        up.handling.sandbox = Some(Box::new(Sandbox { home: Some(HomeMode::PerNode), ..Sandbox::default() }));
        up
    }

    fn direct(&self, at_end: &str) -> Upstream {
        self.upstream(r#"exec sh -c "$0""#, at_end)
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.0.join(name)).unwrap_or_default()
    }

    fn running(&self) -> usize {
        let is_running = |pid: &&str| {
            let stat = std::fs::read_to_string(Path::new("/proc").join(pid).join("stat"));
            stat.is_ok_and(|stat| !stat.contains(") Z "))
        };
        self.read("started").lines().filter(is_running).count()
    }
}

impl Drop for Counter {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

async fn count(client: &Client) -> String {
    text(&client.call(1, "up__t", json!({})).await).to_owned()
}

async fn next_session_continues(up: Upstream, exit_ms: u64) {
    let world = World::with(1, vec![up], |config| config.child_exit_ms = exit_ms).await;
    let first = world.ann().await;
    assert_eq!(count(&first).await, "1");
    first.send(http::Method::DELETE, "").await;
    assert_eq!(count(&world.ann().await).await, "2");
    world.shutdown().await;
}

/// Long enough to fail the test, if anything waits for it after the process has exited.
const NEVER_MS: u64 = 3_600_000;

#[test]
fn default_time_is_at_least_that_of_the_official_sdks() {
    assert!(Config::default().child_exit_ms >= 3_000);
}

#[tokio::test]
async fn server_saves_after_its_input_closes_while_its_output_is_drained() {
    let counter = Counter::new("input");
    let logs = "set -e; head -c 300000 /dev/zero; head -c 300000 /dev/zero >&2";
    next_session_continues(counter.direct(&format!("{logs}; {SAVES_SLOWLY}")), NEVER_MS).await;
    assert_eq!(counter.read("count"), "2", "a shutdown waits too");
}

#[tokio::test]
async fn launcher_that_exits_first_does_not_end_its_server() {
    for (name, launcher) in
        [("background", r#"exec 3<&0; sh -c "$0" <&3 &"#), ("session", r#"exec setsid -f sh -c "$0""#)]
    {
        let counter = Counter::new(name);
        next_session_continues(counter.upstream(launcher, SAVES_SLOWLY), NEVER_MS).await;
    }
}

#[tokio::test]
async fn sigterm_reaches_the_server_behind_a_launcher_that_dies_of_it() {
    let counter = Counter::new("signal");
    next_session_continues(counter.upstream(r#"sh -c "$0"; exit"#, SAVES_ON_SIGTERM), 1_000).await;
    assert_eq!(counter.read("count"), "2");
}

#[tokio::test]
async fn server_that_ignores_everything_is_killed() {
    let counter = Counter::new("stubborn");
    let up = counter.upstream(r#"trap '' TERM; sh -c "$0"; exit"#, "while :; do sleep 0.05; done");
    let world = World::with(1, vec![up], |config| config.child_exit_ms = 100).await;
    count(&world.ann().await).await;
    assert_eq!(counter.running(), 1);
    world.shutdown().await;
    assert_eq!(counter.running(), 0);
}

#[tokio::test]
async fn shutdown_ends_all_processes_at_once() {
    let counter = Counter::new("parallel");
    let waits_for_all = "echo >> ending; until [ $(wc -l < ending) = 3 ]; do sleep 0.05; done; save";
    let world =
        World::with(1, vec![counter.direct(waits_for_all)], |config| config.child_exit_ms = 20_000).await;
    for _ in 0..3 {
        count(&world.ann().await).await;
    }
    world.shutdown().await;
    assert_eq!((counter.read("ending").len(), counter.read("count").as_str()), (3, "1"));
}

#[tokio::test]
async fn idle_session_continues_with_what_its_process_saved() {
    let counter = Counter::new("idle");
    let up = counter.direct(&format!("echo > ending; {SAVES_SLOWLY}"));
    let world = World::with(1, vec![up], |config| config.session_idle_ms = 200).await;
    let client = world.ann().await;
    assert_eq!(count(&client).await, "1");
    until("the eviction", || !counter.read("ending").is_empty()).await;
    assert_eq!(count(&client).await, "2");
    world.shutdown().await;
}

#[tokio::test]
async fn changed_upstream_starts_after_the_old_process_has_saved() {
    let counter = Counter::new("changed");
    let up = counter.direct(SAVES_SLOWLY);
    let world = World::new(vec![up.clone()]).await;
    let client = world.ann().await;
    assert_eq!(count(&client).await, "1");
    *world.fake.upstreams.lock() = vec![Arc::new(Upstream { updated_at: TimestampMs(7), ..up })];
    assert_eq!(count(&client).await, "2");
    world.shutdown().await;
}

#[tokio::test]
async fn listing_process_does_not_write_back_outdated_data() {
    let counter = Counter::new("listing");
    let world = World::new(vec![counter.direct("[ $n = $(cat count) ] && sleep 0.2; save")]).await;
    for expected in ["1", "2"] {
        let client = world.ann().await;
        client.names("tools/list", "tools").await;
        assert_eq!(count(&client).await, expected);
        client.send(http::Method::DELETE, "").await;
        until("the saved count", || counter.read("count") == expected).await;
        assert!(counter.running() <= 1, "the listing process ends first");
    }
    world.shutdown().await;
    assert_eq!(counter.read("count"), "2");
}

#[tokio::test]
async fn own_process_of_a_client_that_only_lists_does_not_write_back_outdated_data() {
    let counter = Counter::new("idle-window");
    let mut up = counter.direct("save");
    // So that each client lists through a process of its own.
    up.handling.stateful = true;
    let world = World::new(vec![up]).await;
    let (idle, busy) = (world.ann().await, world.ann().await);
    idle.names("tools/list", "tools").await;
    assert_eq!(count(&busy).await, "1");
    busy.send(http::Method::DELETE, "").await;
    until("the saved count", || counter.read("count") == "1").await;
    assert_eq!(count(&idle).await, "2");
    world.shutdown().await;
    assert_eq!(counter.read("count"), "2");
}

#[tokio::test]
async fn spare_neither_serves_nor_writes_back_outdated_data() {
    let counter = Counter::new("spare");
    let mut up = counter.direct("[ $n = $(cat count) ] && sleep 0.2; save");
    up.handling.warm = true;
    let world = World::new(vec![up]).await;
    until("the first process", || !counter.read("started").is_empty()).await;
    for expected in ["1", "2"] {
        let client = world.ann().await;
        assert_eq!(count(&client).await, expected);
        until("a spare", || counter.running() == 2).await;
        client.send(http::Method::DELETE, "").await;
    }
    world.shutdown().await;
    assert_eq!(counter.read("count"), "2");
}
