//! The newest feature level of this binary.

use only1mcp_config::test_setting;

/// Returns the newest feature level that this binary supports. A build for tests can simulate an older version.
pub fn feature_level_max() -> u32 {
    let known = only1mcp_domain::limits::FEATURE_LEVEL_MAX;
    test_setting("ONLY1MCP_TEST_FEATURE_LEVEL_MAX").map_or(known, |level: u32| level.min(known))
}
