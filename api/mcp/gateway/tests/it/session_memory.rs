//! Measures the memory of sessions that have listed 200 upstreams with 20 tools each.

use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::Upstream;
use only1mcp_gateway::Config;
use serde_json::json;

use crate::client::{Client, request};
use crate::scripted::{Scripted, always};
use crate::world::{World, http};

const UPSTREAMS: usize = 200;
const TOOLS: usize = 20;

async fn upstreams() -> (Scripted, Vec<Upstream>) {
    let tool = |number| json!({"name": format!("tool{number}"), "description": "d".repeat(300), "inputSchema": {"type": "object"}});
    let server = always(json!({"tools": (0..TOOLS).map(tool).collect::<Vec<_>>()})).await;
    let upstreams = (0..UPSTREAMS).map(|number| http(&format!("up{number}"), server.addr)).collect();
    (server, upstreams)
}

/// No list expires or times out, however slow the machine is.
pub fn patient(config: &mut Config) {
    (config.list_ttl_unannounced_ms, config.listing_age_ms_max) = (3_600_000, 3_600_000);
    (config.list_ms_max, config.known_list_ms_max, config.connect_ms_max) = (60_000, 60_000, 60_000);
}

/// Returns the number of tools on all pages.
async fn list_all(client: &Client) -> usize {
    let (mut count, mut params) = (0, json!({}));
    loop {
        let page = client.ask(1, "tools/list", params).await["result"].take();
        count += page["tools"].as_array().unwrap().len();
        let Some(cursor) = page.get("nextCursor") else { return count };
        params = json!({"cursor": cursor});
    }
}

/// Opens a session over the connections of `base`.
async fn session(base: &Client, version: &str) -> Client {
    let mut client = base.clone();
    client.initialize_with(version, json!({"roots": {}, "experimental": {}})).await;
    client
}

/// Returns the bytes that `work` leaves allocated. They are counted per thread, so the runtime has only one.
fn retained(runtime: &tokio::runtime::Runtime, work: impl Future<Output = ()>) -> i64 {
    allocation_counter::measure(|| runtime.block_on(work)).bytes_current
}

pub fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
}

#[test]
fn a_session_that_has_listed_keeps_at_most_100_kib() {
    const SESSIONS: i64 = 8;
    let runtime = runtime();
    let (server, upstreams) = runtime.block_on(upstreams());
    let world = runtime.block_on(World::with(1, upstreams, patient));
    let base = world.client("key-ann");
    let open = async || assert_eq!(list_all(&session(&base, "2025-11-25").await).await, UPSTREAMS * TOOLS);
    runtime.block_on(open());
    let bytes = retained(&runtime, async {
        for _ in 0..SESSIONS {
            open().await;
        }
    });
    println!("{} bytes a session", bytes / SESSIONS);
    assert!(bytes / SESSIONS <= 100 << 10, "{bytes} bytes for {SESSIONS} sessions");
    assert_eq!((server.texts("initialize").len(), server.texts("tools/list").len()), (UPSTREAMS, UPSTREAMS));
    runtime.block_on(world.shutdown());
}

#[test]
fn identical_lists_of_different_connections_are_stored_once() {
    const LIST_BYTES: i64 = 1 << 20;
    let runtime = runtime();
    let tool = json!({"name": "t", "description": "d".repeat(LIST_BYTES as usize), "inputSchema": {"type": "object"}});
    let server = runtime.block_on(always(json!({"tools": [tool]})));
    let mut up = http("up", server.addr);
    up.handling.stateful = true;
    let world = runtime.block_on(World::with(1, vec![up], patient));
    let base = world.client("key-ann");
    let open = async |sessions| {
        for _ in 0..sessions {
            assert_eq!(list_all(&session(&base, "2025-11-25").await).await, 1);
        }
    };
    runtime.block_on(open(2));
    // The margin is for the buffers of HTTP connections.
    let bytes = retained(&runtime, open(10));
    assert!(bytes < 5 * LIST_BYTES, "{bytes} bytes");
    assert_eq!(server.texts("tools/list").len(), 12);
    runtime.block_on(world.shutdown());
}

fn peak_resident_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    line.trim_end_matches("kB").trim().parse().unwrap()
}

/// The process also holds the upstreams, the client, and a second node with the copies of all sessions.
#[tokio::test]
async fn extended_a_node_holds_10_000_sessions_within_2_gib() {
    let (server, upstreams) = upstreams().await;
    let configure = |config: &mut Config| {
        patient(config);
        // The first page asks every upstream, whatever its size.
        (config.list_page_items_max, config.sessions_per_principal_max) = (1, usize::MAX);
        config.reap_ms = Config::default().reap_ms;
    };
    let (home, other) =
        (World::with(1, upstreams.clone(), configure).await, World::with(2, upstreams, configure).await);
    home.homes.0.lock().insert(NodeId(2), other.gateway.clone());
    home.fake.permits.add_permits(10_000);
    let (base, versions) = (home.client("key-ann"), ["2025-03-26", "2025-06-18", "2025-11-25"]);
    let mut first = None;
    for version in versions.iter().cycle().take(10_000) {
        let client = session(&base, version).await;
        let page = client.ask(1, "tools/list", json!({})).await["result"].take();
        assert!(page.get("nextCursor").is_some() && page.get("_meta").is_none(), "{page}");
        first.get_or_insert(client);
    }
    println!("{} MiB at the peak", peak_resident_kib() >> 10);
    assert!(peak_resident_kib() <= 2 << 20);
    assert_eq!(server.texts("initialize").len(), versions.len() * UPSTREAMS);
    let params = json!({"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {}});
    assert_eq!(base.post(&request(0, "initialize", params)).await.status, 503, "one more than sessions_max");

    // The oldest copy would be dropped first. Only a copy has all the capabilities of its session.
    home.shutdown().await;
    let mut first = first.unwrap();
    first.addr = other.addr;
    assert!(first.call(2, "up0__tool0", json!({})).await.get("result").is_some());
    assert!(server.texts("initialize").last().unwrap().contains("experimental"));
    other.shutdown().await;
}
