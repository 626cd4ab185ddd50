//! Tests that the systemd unit lets a node write its own files, and no others.

use std::path::Path;

const UNIT: &str = include_str!("../../systemd/only1mcp.service");
const PAGE: &str = include_str!("../../manual/operations/packages.md");

/// Returns all values of a directive in the unit.
fn values_of(directive: &str) -> impl Iterator<Item = &'static str> {
    let values = UNIT.lines().filter_map(move |line| line.strip_prefix(directive)?.strip_prefix('='));
    values.flat_map(str::split_whitespace)
}

fn is_writable(path: &str) -> bool {
    let is_below = |base: &str, name: &str| Path::new(path).starts_with(Path::new(base).join(name));
    values_of("StateDirectory").any(|name| is_below("/var/lib", name))
        || values_of("RuntimeDirectory").any(|name| is_below("/run", name))
        || values_of("ReadWritePaths").any(|name| is_below("/", name.trim_start_matches('-')))
        || values_of("PrivateTmp").any(|value| value == "yes") && is_below("/", "tmp")
}

#[test]
fn unit_lets_the_node_sandbox_its_processes() {
    assert!(is_writable("/var/lib/only1mcp/data-sandbox"));
    assert_eq!(values_of("SystemCallFilter").count(), 0, "a filter must allow Landlock and capset");
    assert!(values_of("RestrictNamespaces").eq(["user", "mnt"]));
    assert!(values_of("RestrictAddressFamilies").any(|family| family == "AF_NETLINK"));
}

#[test]
fn children_outlive_the_stop_signal_and_the_node_outlives_them() {
    assert!(values_of("KillMode").eq(["mixed"]) && values_of("OOMPolicy").eq(["continue"]));
}

#[test]
fn unit_allows_writing_only_the_nodes_files() {
    assert!(values_of("ProtectSystem").eq(["strict"]), "otherwise every file could be written");
    let documented = PAGE.lines().filter_map(|line| line.split_once("{ file: ")?.1.split_once(' '));
    let keys: Vec<&str> = documented.map(|(path, _)| path).filter(|path| path.starts_with('/')).collect();
    assert!(!keys.is_empty());
    let others = ["/var/lib/only1mcp/control.sock", "/run/only1mcp/control.sock", "/tmp/x"];
    for path in keys.into_iter().chain(others).chain(["/var/lib/only1mcp-keys/node-1.keys"]) {
        assert!(is_writable(path), "{path}");
    }
    for path in ["/etc/passwd", "/usr/local/bin/only1mcp", "/var/lib/other"] {
        assert!(!is_writable(path), "{path}");
    }
}
