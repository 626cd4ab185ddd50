//! Real coding agents work with a login and inside runs. The test itself is in `peers/agents`.

use std::process::Command;

use crate::cluster::BINARY;
use crate::peers::{kit, peer};

#[test]
fn extended_claude_code_and_codex_need_no_stored_key() {
    let directory = tempfile::tempdir().unwrap();
    let mut command = Command::new(peer("bwrap"));
    // The agents can reach nothing but the test's servers, and no process outlives the test.
    command.args(["--unshare-user", "--uid", "1000", "--unshare-net", "--unshare-pid", "--die-with-parent"]);
    command.args(["--bind", "/", "/", "--dev", "/dev", "--proc", "/proc"]).arg(peer("node"));
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/agents/single_sign_on.mjs"));
    command.arg(kit()).arg(BINARY).arg(directory.path()).arg("7100");
    assert!(command.status().unwrap().success());
}
