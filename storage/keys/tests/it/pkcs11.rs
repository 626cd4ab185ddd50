//! Lost sessions, wrong PINs and wrong settings, with SoftHSM.

use std::path::PathBuf;
use std::process::Command;

use cryptoki::context::Pkcs11;
use cryptoki::session::UserType;
use only1mcp_keys::KeyProvider as _;
use only1mcp_keys_test_support::softhsm::{LIBRARY, PIN, create_token, keys_section};
use only1mcp_test_support::peers::peer_file;
use serde_json::json;

use crate::{context, service};

/// SoftHSM and the AWS SDK read the environment, so this runs `test` again in a child process, where it returns the
/// token's directory. In the parent it returns `None` once the child has passed.
pub fn in_process_with_token(test: &str) -> Option<PathBuf> {
    const DIRECTORY: &str = "ONLY1MCP_TEST_TOKEN";
    if let Some(directory) = std::env::var_os(DIRECTORY) {
        return Some(directory.into());
    }
    let directory = tempfile::tempdir().unwrap();
    let child = Command::new(std::env::current_exe().unwrap())
        .arg(test)
        .env(DIRECTORY, directory.path())
        .env("SOFTHSM2_CONF", create_token(directory.path()))
        .envs([
            ("AWS_ACCESS_KEY_ID", "sample"),
            ("AWS_SECRET_ACCESS_KEY", "sample"),
            ("AWS_EC2_METADATA_DISABLED", "true"),
        ])
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&child.stdout);
    assert!(child.status.success() && printed.contains(" 1 passed"), "{}: {printed}", child.status);
    None
}

#[tokio::test]
async fn extended_token_reconnects_and_tries_a_wrong_pin_once() {
    let Some(directory) = in_process_with_token("extended_token_reconnects_and_tries_a_wrong_pin_once")
    else {
        return;
    };
    let (section, context) = (keys_section(&directory), context());
    let keys = service(&section);
    assert_eq!([keys.create_key().await, keys.create_key().await], [Ok(true), Ok(false)]);
    let made = keys.generate(&context).await.unwrap();
    let open = async || keys.unwrap(&made.wrapped, &context).await.map_err(|error| error.to_string());
    for (field, value, expected) in [
        ("key", "typo", "no AES key typo"),
        ("token", "typo", "\"sample\" in slot"),
        ("library", section["pkcs11"]["pin_file"].as_str().unwrap(), "cannot load"),
        ("iv", "token", "no usable IV"),
    ] {
        let mut wrong = section.clone();
        wrong["pkcs11"][field] = json!(value);
        let error = service(&wrong).generate(&context).await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }

    // This handle shares the library's state with the provider.
    let library = Pkcs11::new(peer_file(LIBRARY)).unwrap();
    let slot = library.get_slots_with_initialized_token().unwrap()[0];
    library.open_rw_session(slot).unwrap().logout().unwrap();
    assert_eq!(open().await.unwrap(), made.plain);
    library.clone().finalize().unwrap();
    assert_eq!(open().await.unwrap(), made.plain);

    let has_failed_login = || library.get_token_info(slot).unwrap().user_pin_count_low();
    std::fs::write(directory.join("pin"), "wrong-pin").unwrap();
    assert!(open().await.unwrap_err().contains("PinIncorrect") && has_failed_login());
    library.open_rw_session(slot).unwrap().login(UserType::User, Some(&PIN.into())).unwrap();
    std::fs::remove_file(directory.join("pin.rejected")).unwrap();
    let error = service(&section).generate(&context).await.unwrap_err().to_string();
    assert!(error.contains("PIN_REJECTED") && !error.contains("wrong-pin") && !has_failed_login(), "{error}");
    std::fs::write(directory.join("pin"), PIN).unwrap();
    assert_eq!(open().await.unwrap(), made.plain);
}
