//! Real clients and servers work directly and through three nodes, and nothing differs but the manual's exceptions.
//!
//! The tests themselves are in `peers/transparency`. They have network namespaces of their own, so they need no range of
//! ports.

use std::path::PathBuf;
use std::process::Command;

use crate::cluster::BINARY;
use crate::peers::{kit, peer};

// INVARIANT: P11
#[test]
fn extended_real_clients_work_as_without_the_gateway() {
    assert_no_differences(&[]);
}

#[test]
fn extended_real_clients_log_in_as_without_the_gateway() {
    assert_no_differences(&["--logins"]);
}

fn assert_no_differences(flags: &[&str]) {
    let packages = std::env::var_os("ONLY1MCP_CLIENTS").map_or_else(kit, PathBuf::from);
    let mut command = Command::new(peer("node"));
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/transparency/run.mjs")).args(flags);
    command.args(["--binary", BINARY]).arg("--peers").arg(kit()).arg("--packages").arg(packages);
    assert!(command.status().unwrap().success(), "the differences are printed above");
}
