//! Real coding agents work with a login and inside runs. The tests themselves are in `peers/agents`.

use std::process::Command;

use crate::cluster::BINARY;
use crate::peers::{kit, peer};

#[test]
fn extended_claude_code_and_codex_need_no_stored_key() {
    run("coding_agents.mjs");
}

#[test]
fn extended_claude_code_and_codex_say_what_to_type_when_a_device_login_ends() {
    run("ended_logins.mjs");
}

#[test]
fn extended_a_run_holds_agents_with_their_own_settings() {
    run("held_agents.mjs");
}

#[test]
fn extended_four_agents_answer_after_connect() {
    run("connected_agents.mjs");
}

fn run(script: &str) {
    let directory = tempfile::tempdir().unwrap();
    let mut command = Command::new(peer("bwrap"));
    // The agents can reach nothing but the test's servers, and no process outlives the test.
    command.args(["--unshare-user", "--uid", "1000", "--unshare-net", "--unshare-pid", "--die-with-parent"]);
    command.args(["--bind", "/", "/", "--dev", "/dev", "--proc", "/proc"]).arg(peer("node"));
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/peers/agents/single_sign_on.mjs"));
    command.arg(kit()).arg(BINARY).arg(directory.path()).arg("7100").arg(script);
    assert!(command.status().unwrap().success());
}
