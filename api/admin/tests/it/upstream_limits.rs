//! Tests of the limits that an upstream gets if its request names none.

use only1mcp_domain::limits::{CALL_TIMEOUT_MS_MAX, FEATURE_LEVEL_MAX};

use crate::retention::set_level;
use crate::secret_references::{apply, stored};
use crate::world::World;

/// Applies a file with these fields, and returns the stored call timeout and concurrency.
async fn limits_after(world: &World, fields: &str) -> (u64, u32) {
    let file = format!("upstreams: [{{id: web, transport: {{http: 'https://mcp.example'}}{fields}}}]");
    apply(world, world.key("acme/admin"), &file).await.unwrap();
    let upstream = stored(world);
    (upstream.call_timeout_ms, upstream.concurrency_max)
}

#[tokio::test]
async fn new_upstream_gets_the_longest_timeout_and_a_stored_one_keeps_its_limits() {
    let world = World::new().await;
    set_level(&world, FEATURE_LEVEL_MAX);
    assert_eq!(limits_after(&world, "").await, (CALL_TIMEOUT_MS_MAX, 4_096));
    assert_eq!(stored(&world).handling.silence_timeout_ms, 0);
    assert_eq!(limits_after(&world, ", call_timeout: 1m, concurrency_max: 64").await, (60_000, 64));
    assert_eq!(limits_after(&world, "").await, (60_000, 64));
    assert_eq!(limits_after(&world, ", silence_timeout: 2m").await, (3_600_000, 64));
    limits_after(&world, ", silence_timeout: 2m, call_timeout: 5m").await;
    assert_eq!(limits_after(&world, ", silence_timeout: 2m").await, (300_000, 64));
}
