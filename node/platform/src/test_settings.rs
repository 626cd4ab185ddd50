//! The `ONLY1MCP_TEST_*` variables, with which tests change a node's behavior.

/// Reads a setting from the environment. Only debug builds do so.
pub fn test_setting<T: std::str::FromStr>(variable: &str) -> Option<T> {
    if cfg!(debug_assertions) { std::env::var(variable).ok()?.parse().ok() } else { None }
}
