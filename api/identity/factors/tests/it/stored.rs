//! What was once stored must work for ever. Add to these literals; never edit them.

use only1mcp_factors::FactorError::Wrong;
use only1mcp_factors::{BackupCodes, Passkey, Passwords, RelyingParty, Totp};
use serde_json::{Value, from_str, to_string};

/// A vector of Argon2's reference implementation, with other costs than ours.
#[tokio::test]
async fn a_password() {
    let stored = "$argon2id$v=19$m=256,t=2,p=1$c29tZXNhbHQ$nf65EOgLrQMR/uIPnA4rEsF5h7TKyQwu9U1bMCHGi/4";
    Passwords::default().verify("password", Some(stored)).await.unwrap();
}

#[test]
fn an_app() {
    let mut app: Totp =
        from_str(r#"{"secret":"GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ","last_step":null}"#).unwrap();
    app.verify("287082", 59_000).unwrap();
    let used = r#"{"secret":"GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ","last_step":1}"#;
    assert_eq!(to_string(&app).unwrap(), used);
    assert_eq!(from_str::<Totp>(used).unwrap().verify("287082", 59_000), Err(Wrong));
}

#[test]
fn backup_codes() {
    let stored =
        r#"{"salt":"c2FsdHNhbHRzYWx0c2FsdA","hashes":["DeMXLN4N-XZCnKYxpHeh6ZOWR2lJH6kW6mAhkfZR1t8"]}"#;
    let mut codes: BackupCodes = from_str(stored).unwrap();
    assert_eq!(to_string(&codes).unwrap(), stored);
    codes.spend("Ol23-4567-89ab-cdef").unwrap();
}

/// A line for each kind of key, with an answer that Node.js signed as a synchronised key without a counter would.
#[test]
fn passkeys() {
    let party = RelyingParty::new("https://gate.example", "Gate").unwrap();
    for line in include_str!("stored_passkeys.jsonl").lines() {
        let line: Value = from_str(line).unwrap();
        let [stored, state, answer] = ["stored", "state", "answer"].map(|part| line[part].to_string());
        let mut known: [Passkey; 1] = [from_str(&stored).unwrap()];
        assert_eq!(party.finish_login(&state, &answer, &mut known), Ok(()), "{stored}");
        assert_eq!(to_string(&known[0]).unwrap(), stored);
    }
}
