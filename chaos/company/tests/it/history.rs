//! The steps of `cargo xtask bench history`, on a short history: the real binary serves a filled data directory.

use only1mcp_company::Workload;
use only1mcp_company::history::{figures, measure};

#[test]
fn extended_binary_serves_a_filled_directory_and_every_step_gives_a_figure() {
    let program = std::env::var_os("ONLY1MCP_BIN").expect("ONLY1MCP_BIN is set by `cargo xtask test`");
    // Enough calls to close a segment.
    let workload = Workload { people: 100, upstreams: 20, sessions_per_day: 100, calls_per_session: 25 };
    let [directory, cache] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let figures = measure::run(program.as_ref(), directory.path(), Some(cache.path()), workload, 4);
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
