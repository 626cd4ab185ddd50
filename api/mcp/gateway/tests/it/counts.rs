//! Bounds the allocations of a call and of a list. They include the client's and the upstream's, which share the thread. Each
//! bound is about a tenth above today's count, so that a slowdown is a decision.

use serde_json::{Value, json};

use crate::client::request;
use crate::scripted::always;
use crate::session_memory::{patient, runtime};
use crate::world::{World, http};

const REQUESTS: u64 = 50;

/// Returns the allocations and the allocated bytes of one request. Each upstream answers with `result`.
fn allocated(upstreams: usize, result: Value, method: &str, params: &Value) -> (u64, u64) {
    let runtime = runtime();
    let server = runtime.block_on(always(result));
    let all = (0..upstreams).map(|number| http(&format!("up{number}"), server.addr)).collect();
    let world = runtime.block_on(World::with(1, all, patient));
    let client = runtime.block_on(world.ann());
    let repeat = async || {
        for id in 0..REQUESTS {
            let answer = client.post(&request(id, method, params.clone())).await.text().await;
            assert!(answer.contains(r#""result""#), "{answer}");
        }
    };
    runtime.block_on(repeat());
    let counts = allocation_counter::measure(|| runtime.block_on(repeat()));
    runtime.block_on(world.shutdown());
    (counts.count_total / REQUESTS, counts.bytes_total / REQUESTS)
}

#[test]
fn call_allocates_little_and_copies_a_result_few_times() {
    let call = |bytes: usize| {
        let result = json!({"content": [{"type": "text", "text": "x".repeat(bytes)}]});
        allocated(1, result, "tools/call", &json!({"name": "up0__t", "arguments": {}}))
    };
    let (small, large) = (call(100), call(200_000));
    assert!(small.0 <= 250, "{small:?}");
    assert!(large.1 <= 1_780_000, "{large:?}");
}

#[test]
fn list_allocates_little_for_each_upstream_and_tool() {
    let tool = |number| json!({"name": format!("tool{number}"), "inputSchema": {"type": "object"}});
    let (count, _) =
        allocated(50, json!({"tools": Vec::from_iter((0..10).map(tool))}), "tools/list", &json!({}));
    assert!(count <= 860, "{count}");
}
