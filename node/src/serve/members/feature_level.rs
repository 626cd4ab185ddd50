//! The newest feature level of this binary, and settings for tests.

/// Returns the newest feature level that this binary supports. A build for tests can simulate an older version.
pub fn feature_level_max() -> u32 {
    let known = only1mcp_domain::limits::FEATURE_LEVEL_MAX;
    test_setting("ONLY1MCP_TEST_FEATURE_LEVEL_MAX").map_or(known, |level: u32| level.min(known))
}

/// Reads a setting from the environment. Only builds for tests do so.
pub fn test_setting<T: std::str::FromStr>(variable: &str) -> Option<T> {
    if cfg!(debug_assertions) { std::env::var(variable).ok()?.parse().ok() } else { None }
}
