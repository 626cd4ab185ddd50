//! Finds product code that reimplements a shared mechanism, such as atomic file writes. Clippy cannot ban these
//! forms, because tests and tools use them freely.

/// The files that may rename: the mechanism itself and the client's, which runs on Windows; log rotation, which replaces no content; and the sandbox directory,
/// whose files need not survive a crash.
const MAY_RENAME: [&str; 5] = [
    "storage/src/atomic_file.rs",
    "node/only1/src/files.rs",
    "api/protection/sandbox/src/layout.rs",
    "api/protection/sandbox/src/packages/mirror.rs",
    "api/delivery/sinks/src/receiver/file.rs",
];
/// The client on developers' machines has no async runtime.
const MAY_CONNECT: [&str; 2] = ["node/outbound/", "node/only1/src/gateway.rs"];
/// Nodes serve from level 36, so only replay and the raise at startup meet an older one.
const MAY_KNOW_OLD_LEVELS: [&str; 3] = ["raft/domain/", "raft/apply/", "node/protocols/src/members/raise.rs"];
const OLD_LEVELS: [&str; 4] = ["release_7", "release_17", "release_24", "release_35"];
const TIME_UNITS: [&str; 3] = ["const DAY_MS: u64", "const HOUR_MS: u64", "const MINUTE_MS: u64"];
const RENAMES: [&str; 3] = ["fs::rename(", ".persist(", ".persist_noclobber("];
const CLIENTS: [&str; 5] =
    ["ureq::{Agent", "client::legacy", "hyper_rustls", "reqwest::", "load_native_certs"];
const DELAYS: [&str; 5] = ["backoff", "delay", "interval", "pause", "wait"];
const DOUBLINGS: [&str; 4] = [".saturating_mul(2)", " * 2)", " * 2;", " *= 2;"];

/// Returns one sentence for each offending line of the file `name`.
pub fn broken_rules(name: &str, bytes: &[u8]) -> Vec<String> {
    let is_tool = name.starts_with("chaos/") || name.starts_with("deploy/");
    let is_test = name.contains("/tests/") || name.contains("/test-support/") || name.ends_with("tests.rs");
    if is_tool || is_test || !name.contains("/src/") || !name.ends_with(".rs") {
        return Vec::new();
    }
    let text = String::from_utf8_lossy(bytes);
    let lines = text.lines().take_while(|line| *line != "mod tests {").zip(1_usize..);
    lines.filter_map(|(line, number)| Some(format!("{name}:{number} {}", violation(name, line)?))).collect()
}

fn violation(name: &str, line: &str) -> Option<&'static str> {
    if RENAMES.iter().any(|call| line.contains(call)) && !MAY_RENAME.contains(&name) {
        return Some("renames a file; use only1mcp_storage::atomic_file, which also syncs it");
    }
    if CLIENTS.iter().any(|client| line.contains(client))
        && !MAY_CONNECT.iter().any(|place| name.starts_with(place))
    {
        return Some("builds a client; use only1mcp_outbound, which applies the proxy and trust settings");
    }
    if line.contains(":02x}\"))") {
        return Some("encodes bytes by hand; use only1mcp_domain::hex, or base16ct");
    }
    if line.contains("serde_norway::from_") {
        return Some("reads YAML without bounds; use only1mcp_yaml");
    }
    if TIME_UNITS.iter().any(|unit| line.contains(unit)) && name != "raft/domain/src/time.rs" {
        return Some("defines a unit of time; use only1mcp_domain::time");
    }
    if OLD_LEVELS.iter().any(|level| line.to_lowercase().contains(level))
        && !MAY_KNOW_OLD_LEVELS.iter().any(|place| name.starts_with(place))
    {
        return Some("names a level at which no node serves; delete the check, or move it to members::raise");
    }
    let mut doubled = DOUBLINGS.iter().filter_map(|doubling| line.split_once(doubling));
    doubled
        .any(|(operand, _)| DELAYS.iter().any(|delay| operand.ends_with(delay)))
        .then_some("doubles a delay; use only1mcp_domain::backoff::Backoff")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reimplementations_are_refused_in_product_code_only() {
        for (line, remedy) in [
            ("std::fs::rename(&new, path)?;", "atomic_file"),
            ("use hyper_util::client::legacy::Client;", "only1mcp_outbound"),
            ("file.persist(path)?;", "atomic_file"),
            ("pause = pause.saturating_mul(2).min(MAX);", "Backoff"),
            (r#"id.iter().map(|byte| format!("{byte:02x}")).collect()"#, "only1mcp_domain::hex"),
            ("serde_norway::from_str(text)?", "only1mcp_yaml"),
            ("const DAY_MS: u64 = 86_400_000;", "only1mcp_domain::time"),
            ("if level < limits::release_35::MODELS {", "members::raise"),
            ("wait = (wait * 2).min(MAX);", "Backoff"),
        ] {
            let broken = broken_rules("node/src/a.rs", format!("\n{line}").as_bytes());
            assert!(broken[0].starts_with("node/src/a.rs:2 ") && broken[0].contains(remedy), "{broken:?}");
            assert!(broken_rules("node/src/a.rs", format!("mod tests {{\n{line}").as_bytes()).is_empty());
            for name in [
                "node/tests/it/a.rs",
                "node/src/tests.rs",
                "node/test-support/src/a.rs",
                "deploy/xtask/src/a.rs",
            ] {
                assert!(broken_rules(name, line.as_bytes()).is_empty(), "{name}");
            }
        }
        assert!(broken_rules("storage/src/atomic_file.rs", b"fs::rename(from, to)?;").is_empty());
        assert!(broken_rules("node/src/a.rs", b"page = page.saturating_mul(2);").is_empty());
    }
}
