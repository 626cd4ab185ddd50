//! Removing the secrets that the gateway supplies.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use only1mcp_detectors::Redactor;
use only1mcp_domain::model::Transport;
use only1mcp_domain_test_support::secrets::upstream;
use proptest::prelude::*;
use serde_json::{Value, json};

const KEY: &str = "q7Lm2xVb9Rt4Zk8Wd3Hs";
const UUID: &str = "3f2b8c1e-7a4d-4e9b-b6c5-0d1e2f3a4b5c";

fn of_variable(name: &str, value: &str) -> Redactor {
    let env = [(name.to_owned(), value.to_owned())].into();
    Redactor::of_upstream(&upstream(Transport::Stdio { command: "x".into(), args: Vec::new(), env }, &[]))
}

#[test]
fn secrets_are_found_within_settings() {
    let basic = format!("Basic {}", BASE64_STANDARD.encode(format!("ann:{KEY}")));
    for (name, form) in [
        ("API_KEY", "§"),
        ("ANYTHING", "§"),
        ("VAULT_SECRET_ID", "§"),
        ("X-Session-Id", "§"),
        ("Authorization", "Splunk §"),
        ("Authorization", &basic),
        ("Cookie", "theme=dark; sid=§"),
        ("DATABASE_URL", "postgres://app:§@db.example/customers"),
        ("REMOTE", "https://§@git.example/repo"),
        ("FEED", "https://feed.example/?code=§&page=1"),
        ("SLACK_WEBHOOK_URL", "https://hooks.example/services/§"),
        ("BUS", "Endpoint=sb://bus.example/;SharedAccessKey=§"),
        ("HEADERS", r#"{"Authorization": "Bearer §", "Version": "2022-06-28"}"#),
    ] {
        let shown =
            of_variable(name, &form.replace('§', KEY)).text(format!("{KEY} dark customers 2022-06-28"));
        assert_eq!(shown, "[redacted] dark customers 2022-06-28", "{name}: {form}");
    }
}

#[test]
fn passwords_are_found_in_connection_strings() {
    for form in [
        "app:§@tcp(db:3306)/customers?parseTime=true",
        "scott/§@db:1521/customers",
        "jdbc:oracle:thin:scott/§@//db:1521/customers",
        "postgres://app:§@db/customers",
        "jdbc:sqlserver://db;user=app;password=§;database=customers",
        "Server=db;User Id=app;Password=§;Database=customers",
        "Driver={ODBC};UID=app;PWD={§};Database=customers",
        "host=db password=§ dbname=customers",
        "host=db password = '§' dbname=customers",
    ] {
        for password in [KEY, "Harbor2031", "q7&Lm,2x@Vb!"] {
            let shown =
                of_variable("DATABASE", &form.replace('§', password)).text(format!("{password} customers"));
            assert_eq!(shown, "[redacted] customers", "{form}: {password}");
        }
    }
}

#[test]
fn wrapped_base64_is_redacted_wherever_the_line_ends() {
    for (columns, line_break) in [(76, "\r\n"), (76, r"\n"), (64, r"\\r\\n"), (64, "\n    ")] {
        for before in 0..60 {
            let encoded = BASE64_STANDARD.encode(format!("{}{KEY} rest", "-".repeat(before)));
            let lines: Vec<_> = encoded.as_bytes().chunks(columns).map(String::from_utf8_lossy).collect();
            let shown = Redactor::of_token(KEY).text(lines.join(line_break)).replace(line_break, "");
            let text = String::from_utf8(BASE64_STANDARD.decode(shown).unwrap()).unwrap();
            assert!(text.contains("[redacted]") && text.ends_with(" rest"), "{text}");
        }
    }
}

#[test]
fn an_id_that_grants_access_is_a_secret() {
    assert_eq!(of_variable("VAULT_SECRET_ID", UUID).text(UUID.to_owned()), "[redacted]");
}

#[test]
fn ordinary_settings_are_no_secrets() {
    for (name, value) in [
        ("DB_PASSWORD", "postgres"),
        ("DB_PASSWORD", "sunshine"),
        ("DATABASE_URL", "postgres://app:password@db.example/customers"),
        ("Authorization", "Bearer sk-no-key-required"),
        ("AWS_REGION", "eu-central-1"),
        ("X-Api-Version", "2025-06-18"),
        ("anthropic-beta", "context-1m-2025-08-07,oauth-2025-04-20"),
        ("GOOGLE_APPLICATION_CREDENTIALS", "/tmp/x8f3k2a9z1/c7d2"),
        ("PATH", "/usr/local/bin:/nix/store/q7lm2xvb9rt4zk8wd3hs/bin"),
        ("TOKEN_URL", &format!("https://login.example/{UUID}/token")),
        ("GOOGLE_APPLICATION_CREDENTIALS", "keys/service-1.json"),
        ("SERVER", "a1b2c3d4e5f6.api.example"),
        ("X-Workspace", UUID),
        ("PACKAGE", "owner/some-tool-2026@v2"),
        ("IMAGE", "registry/exporter2026@sha256:00"),
        ("PROFILE", "https://h.example:8443/users/ann2031@example.com"),
        ("DSN", "app:sunshine@tcp(db:3306)/customers"),
        ("NOTION_DATABASE", KEY),
        ("NOTION_PARENT", KEY),
        ("FIGMA_FILE_KEY", KEY),
        ("AZURE_SUBSCRIPTION", UUID),
        ("K8S_SECRET", "billing-db-credentials"),
        ("PROJECT_ID_PROD", KEY),
        ("X-Anything", UUID),
        ("TARGET", "orders-prod-7d9f8b6c5-x2k4j"),
        ("KEY_VAULT", "kv-prod-westeurope-01"),
        ("AWS_SECRET_ID", "prod/orders/database"),
        ("DSN", "app:password@tcp(db:3306)/app"),
        ("WORKSPACE_ID", KEY),
        ("NESTED", &"a=".repeat(30_000)),
    ] {
        assert!(of_variable(name, value).is_empty(), "{name}");
    }
}

#[test]
fn a_referenced_value_is_a_secret_under_any_name() {
    for (name, value, is_secret) in [
        ("X-Tenant", UUID, true),
        ("X-Other", "harbor2031", true),
        ("X-Other", "sunshine", false),
        ("X-Region", "eu-central-1", false),
    ] {
        let mut upstream =
            upstream(Transport::Http { url: "https://h.example".into() }, &[(name, value)]).as_ref().clone();
        assert!(Redactor::of_upstream(&upstream).is_empty());
        upstream.handling.resolved_fields = vec![format!("headers.{}", name.to_lowercase())];
        assert_eq!(Redactor::of_upstream(&upstream).redact(value.as_bytes()).is_some(), is_secret, "{value}");
    }
}

#[test]
fn a_number_stays_a_number() {
    let shown =
        Redactor::of_token("482910573861").text(r#"{"a": 482910573861,"b":"pin 482910573861"}"#.to_owned());
    assert_eq!(shown, r#"{"a": 0,"b":"pin [redacted]"}"#);
}

#[test]
fn a_key_in_a_path_is_a_secret_and_an_account_is_not() {
    let shown = |path: &str| {
        let url = format!("https://h.example/{path}/{KEY}/mcp");
        Redactor::of_upstream(&upstream(Transport::Http { url }, &[])).text(KEY.to_owned())
    };
    assert_eq!([shown("s"), shown("accounts")], ["[redacted]", KEY]);
}

#[test]
fn every_spelling_is_removed() {
    let secret = r#"q7/Lm+2x&V"b\9R t="#;
    let all_escaped: String = secret.chars().map(|c| format!("\\u{:04X}", u32::from(c))).collect();
    for spelled in [
        secret,
        r#"q7\/Lm\u002B2x\u0026V\"b\\9R t="#,
        r#"q7\\/Lm+2x\\u0026V\\\"b\\\\9R t="#,
        "q7%2FLm%2b2x%26V%22b%5C9R+t%3D",
        "q7%252FLm%252B2x%2526V%2522b%255C9R%2520t%253D",
        r"q7/Lm+2x&amp;V&quot;b\9R t=",
        &all_escaped,
    ] {
        assert_eq!(Redactor::of_token(secret).text(format!("é {spelled}!")), "é [redacted]!", "{spelled}");
    }
}

#[test]
fn base64_stays_valid() {
    for before in ["", "a", "ab"] {
        let blob = Redactor::of_token(KEY).text(BASE64_STANDARD.encode(format!("{before}KEY={KEY}\nrest")));
        let text = String::from_utf8(BASE64_STANDARD.decode(blob).unwrap()).unwrap();
        assert!(
            text.contains("[redacted]") && text.ends_with("\nrest") && !text.contains(&KEY[2..6]),
            "{text}"
        );
    }
}

proptest! {
    #[test]
    fn nested_json_stays_valid(before in r#"[\\"/%nq\n ]{0,4}"#, after in r#"[\\"/%n ]{0,4}"#, first in "[n/\"]") {
        let secret = format!("{first}{KEY}");
        let inner = json!({"key": format!("{before}{secret}{after}")}).to_string();
        let shown = Redactor::of_token(&secret).text(json!({"text": inner}).to_string());
        let outer: Value = serde_json::from_str(&shown).unwrap();
        let inner: Value = serde_json::from_str(outer["text"].as_str().unwrap()).unwrap();
        prop_assert!(!shown.contains(KEY) && inner["key"].as_str().unwrap().ends_with(&after));
    }
}
