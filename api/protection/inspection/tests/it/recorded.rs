//! Secrets in recordings.

use only1mcp_inspection::without_secrets;

#[test]
fn secrets_are_masked_also_in_truncated_json() {
    let recorded = r#"{"password":"q7Lm2xVb9Rt4","text":"see\npostgres://app:Zk8Wd3Hs@db.corp/a and mo"#;
    let expected = recorded
        .replace("q7Lm2xVb9Rt4", "[masked:assigned_secret]")
        .replace("Zk8Wd3Hs", "[masked:url_password]");
    assert_eq!(without_secrets(recorded), Some(expected));
    assert_eq!(without_secrets(r#"{"to":"ann@example.com","text":"Reset your password"}"#), None);
}
