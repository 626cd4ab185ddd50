//! Keys, tokens and the secrets of upstreams.

use only1mcp_detectors::DetectorSet;
use only1mcp_domain::model::{Detector, Transport};

use crate::samples::{Generator, Sample, upstream};
use crate::{all_detectors, assert_clean, found};

#[test]
fn every_format_is_found_whole_in_any_context() {
    let set = all_detectors();
    for Sample { kind, secret, text } in Generator(1).samples() {
        for (before, after) in
            [("", ""), ("Schlüssel: ", ". Grüße"), ("KEY='", "'\n"), ("?next=a%3D", "&b=1")]
        {
            let text = format!("{before}{text}{after}");
            assert_eq!(found(&set, &text), [format!("{kind} {secret}")], "{text}");
        }
    }
}

#[test]
fn only_selected_detectors_run() {
    let text = Generator(1).samples().into_iter().map(|sample| sample.text).collect::<Vec<_>>().join(" ");
    for (name, count) in [("gateway_key", 2), ("jwt", 1), ("personal_data", 0), ("unknown", 0)] {
        let set = DetectorSet::new(&Detector::select(name), &[], &[]).unwrap();
        assert_eq!(set.find(&text).len(), count, "{name}");
    }
}

#[test]
fn placeholders_and_parts_of_words_are_no_secrets() {
    let mut generator = Generator(2);
    assert_clean(
        &all_detectors(),
        &[
            &["AKIA", "IOSFODNN7", "EXAMPLE"].concat(),
            &format!("ghp_{}", "x".repeat(36)),
            &format!("ghp_{}", "ab".repeat(18)),
            &format!("ghp_{}", generator.text(35)),
            &format!("task-{}", generator.text(48)),
            &["AKIA", "Q7RZ3M5KD2WX6TPB", "C"].concat(),
            "https://news.example/sk-telecom-announces-its-results-for-the-third-quarter",
            "postgres://user:password@localhost/db, redis://:${TOKEN}@cache, https://example.com:8443/a@b",
            &format!("strip('-----{0} PRIVATE KEY-----').strip('-----{1} PRIVATE KEY-----')", "BEGIN", "END"),
            &generator.private_key().replace("EC PRIVATE", "PUBLIC"),
        ],
    );
}

#[test]
fn private_key_is_found_when_truncated_or_quoted() {
    let (set, key) = (all_detectors(), Generator(3).private_key());
    let (truncated, _) = key.rsplit_once('\n').unwrap();
    assert_eq!(
        found(&set, &format!("{truncated}\n[output truncated]")),
        [format!("private_key {truncated}")]
    );
    let quoted = key.replace('\n', "\n> ");
    assert_eq!(found(&set, &format!("> {quoted}")), [format!("private_key {quoted}")]);
}

#[test]
fn credentials_of_upstreams_are_found_and_their_settings_are_not() {
    let env = [
        ("API_TOKEN", "env-credential"),
        ("DATABASE_URL", "postgres://app:db-credential@db.example/customers"),
        ("SHORTEST_KEY", "8 bytes!"),
        ("SHORTER_KEY", "7 bytes"),
        ("NODE_ENV", "production"),
        ("TOKEN_URL", "https://login.example/token"),
        ("KEY_FILE", "/etc/crm/key.pem"),
    ];
    let program = Transport::Stdio {
        command: "npx".into(),
        args: ["-y", "crm-server", "--api-key", "flag-credential", "--token=joined-credential"]
            .map(String::from)
            .into(),
        env: env.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
    };
    let url = "https://crm.example/s/0123456789path0credential/mcp?profile=marketing&apiKey=query-credential";
    let headers = [("Authorization", r"Bearer back\nslash-credential"), ("Accept", "application/json")];
    let upstreams = [upstream(program, &[]), upstream(Transport::Http { url: url.into() }, &headers)];
    let set = DetectorSet::new(&[Detector::UpstreamSecret], &[], &upstreams).unwrap();
    for secret in [
        "env-credential",
        "db-credential",
        "8 bytes!",
        "flag-credential",
        "joined-credential",
        "0123456789path0credential",
        "query-credential",
        r"back\nslash-credential",
    ] {
        assert_eq!(found(&set, &format!("x{secret}x")), [format!("upstream_secret {secret}")]);
    }
    assert_clean(
        &set,
        &["7 bytes production crm-server customers marketing application/json /etc/crm/key.pem", env[5].1],
    );
    assert!(!format!("{set:?}").contains("credential"));
}
