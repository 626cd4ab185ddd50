//! Cookies of upstreams and their balancers.

use std::collections::BTreeSet;
use std::process::Stdio;

use only1mcp_test_support::peers::peer;
use serde_json::json;
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;

use super::server::*;
use crate::world::{World, hold_port, until};

#[tokio::test]
async fn cookie_of_one_caller_never_goes_with_another() {
    for (path, is_shared) in [("sessions", false), ("sessions", true), ("modern", false), ("modern", true)] {
        let servers = [Server::new()];
        let world = World::new(vec![over(&servers, path, is_shared)]).await;
        let (ann, mut bob) = (world.ann().await, world.client("key-bob"));
        bob.initialize("2025-11-25").await;
        ann.call(1, "up__who", json!({"cookie": "user=ann"})).await;
        bob.names("tools/list", "tools").await;
        served_by(&servers, &bob, "up__who").await;
        let returned = || servers[0].seen.lock().iter().filter(|(_, cookie)| cookie == "user=ann").count();
        assert_eq!(returned(), 0, "{path}");
        served_by(&servers, &ann, "up__who").await;
        assert_eq!(returned(), usize::from(!is_shared), "{path}");
    }
}

#[tokio::test]
async fn extended_sessions_tasks_and_rounds_work_behind_haproxy() {
    let (servers, (_port, front)) = (Server::three(), hold_port());
    let mut config = format!(
        "global\n maxconn 400\nlisten mcp\n mode http\n bind {front}\n timeout connect 5s\n timeout client 30s\n \
         timeout server 30s\n balance roundrobin\n cookie route insert indirect nocache\n"
    );
    for (number, server) in servers.iter().enumerate() {
        config += &format!(" server s{number} {} cookie s{number}\n", server.addr);
    }
    let mut haproxy = Command::new(peer("haproxy"))
        .args(["-db", "-f", "/dev/stdin"])
        .stdin(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .expect("run `cargo xtask test`, which installs HAProxy");
    haproxy.stdin.take().unwrap().write_all(config.as_bytes()).await.unwrap();
    until("HAProxy", || std::net::TcpStream::connect(front).is_ok()).await;

    for is_shared in [false, true] {
        let world = World::new(vec![at([front], "sessions", is_shared)]).await;
        let mut used = BTreeSet::new();
        for _ in 0..3 {
            let client = world.ann().await;
            let first = served_by(&servers, &client, "up__who").await;
            assert_eq!(served_by(&servers, &client, "up__who").await, first);
            used.insert(first);
        }
        assert_eq!(used.len(), if is_shared { 1 } else { 3 });
        assert_tasks_are_found(at([front], "sessions", is_shared), false).await;
        assert_tasks_are_found(at([front], "modern", is_shared), true).await;
    }
    let world = World::new(vec![at([front], "modern", true)]).await;
    let client = world.ann().await;
    assert_ne!(
        served_by(&servers, &client, "up__rounds").await,
        served_by(&servers, &client, "up__task").await
    );
}
