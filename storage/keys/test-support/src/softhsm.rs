//! A SoftHSM token in a temporary directory.

use std::path::Path;
use std::process::Command;

use only1mcp_test_support::peers::{peer, peer_file};
use serde_json::{Value, json};

pub const LIBRARY: &str = "softhsm2/usr/lib/softhsm/libsofthsm2.so";
pub const PIN: &str = "sample-pin-4711";

/// Creates a token without keys. Returns the value for `SOFTHSM2_CONF`.
pub fn create_token(directory: &Path) -> String {
    let (config, tokens) = (directory.join("softhsm2.conf"), directory.join("tokens"));
    std::fs::create_dir_all(&tokens).unwrap();
    std::fs::write(&config, format!("directories.tokendir = {}\n", tokens.display())).unwrap();
    std::fs::write(directory.join("pin"), format!("{PIN}\n")).unwrap();
    let made = Command::new(peer("softhsm2-util"))
        .args([
            "--init-token",
            "--free",
            "--label",
            "sample",
            "--pin",
            PIN,
            "--so-pin",
            "sample-so",
            "--module",
        ])
        .arg(peer_file(LIBRARY))
        .env("SOFTHSM2_CONF", &config)
        .output()
        .unwrap();
    assert!(made.status.success(), "{made:?}");
    config.display().to_string()
}

/// Returns a section `keys:` for the token in `directory`.
pub fn keys_section(directory: &Path) -> Value {
    json!({"pkcs11": {"library": peer_file(LIBRARY), "token": "sample", "pin_file": directory.join("pin"), "key": "only1mcp"}})
}
