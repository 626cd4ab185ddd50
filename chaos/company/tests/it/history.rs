//! The steps of `cargo xtask bench history`, on a short history: the real binary serves a filled data directory.

#![allow(
    clippy::panic,
    clippy::disallowed_types,
    dead_code,
    unused_imports,
    reason = "the benchmark's code may fail loudly, measures real time, and has more than this test needs"
)]

#[path = "../../../../node/benches/common/mod.rs"]
mod common;
#[path = "../../../../node/benches/history/figures.rs"]
mod figures;
#[path = "../../../../node/benches/history/filled.rs"]
mod filled;
#[path = "../../../../node/benches/history/measure.rs"]
mod measure;
#[path = "../../../../node/benches/history/server.rs"]
mod server;

use only1mcp_company::Workload;

#[test]
fn extended_binary_serves_a_filled_directory_and_every_step_gives_a_figure() {
    let program = std::env::var_os("ONLY1MCP_BIN").expect("ONLY1MCP_BIN is set by `cargo xtask test`");
    // Enough calls to close a segment.
    let workload = Workload { people: 100, upstreams: 20, sessions_per_day: 100, calls_per_session: 25 };
    let cache = tempfile::tempdir().unwrap();
    let figures = measure::run(program.as_ref(), Some(cache.path()), workload, 4);
    for (name, value) in figures.values() {
        assert!(value.is_ok(), "{name}: {value:?}");
        match name.trim() {
            "calls" => assert_eq!(*value, Ok(10_003.0)),
            "events found" => assert_ne!(*value, Ok(0.0)),
            _ => {}
        }
    }
    figures::print(&[figures]);
}
