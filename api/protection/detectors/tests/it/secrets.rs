//! Keys, tokens and the secrets of upstreams.

use only1mcp_detectors::{DetectorSet, mask, unsearched_settings};
use only1mcp_domain::model::{Detector, Transport};
use only1mcp_domain_test_support::secrets::{Generator, Sample, upstream};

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
        ("SHORTEST_TOKEN", "8 bytes!"),
        ("SHORTER_TOKEN", "7 bytes"),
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

#[test]
fn only_distinctive_settings_are_searched_and_the_others_are_named() {
    let key = Generator(4).text(24);
    for (name, value, is_searched, is_named) in [
        ("JIRA_PROJECT_KEY", "PLATFORM", false, true),
        ("SORT_KEY", "customer_created_at", false, true),
        ("CASSANDRA_KEYSPACE", "inventory", false, false),
        ("DEFAULT_AUTHOR", "Ann Example", false, false),
        ("TOKENIZER", "cl100k_base", false, false),
        ("MAX_TOKENS", "10000000", false, true),
        ("POSTGRES_PASSWORD", "postgres", false, true),
        ("OPENAI_API_KEY", "not-needed", false, true),
        ("GOOGLE_APPLICATION_CREDENTIALS", "/etc/crm/account.json", false, false),
        ("K8S_SECRET", "payments-service", false, true),
        ("X_TOKEN", "not-required", false, true),
        ("DB_PASSWORD", "not_required", false, true),
        ("K8S_SECRET", "shop-orders-staging", false, true),
        ("X_TOKEN", "green-harbor-lantern", true, false),
        ("X_TOKEN", "xkqzvtrb-mwpfhgda", true, false),
        ("DB_PASSWORD", "harbor-lantern", true, false),
        ("PGPASSWORD", "Harbor2031", true, false),
        ("dbPassword2", "blue harbor lantern", true, false),
        ("DB_PASSWORD_REPLICA", "Harbor2031", true, false),
        ("REDIS_AUTH", "Harbor2031!", true, false),
        ("PROJECT_KEY", "HARBOR2031", false, true),
        ("AUTHCODE", &key, true, false),
        ("API_TOKEN_TENANT2", &key, true, false),
        ("KEY_ID", &key, false, false),
        ("MAPS_KEY", &key, true, false),
        ("TOKEN_FOR_CRM", &key, true, false),
    ] {
        let env = [(name.to_owned(), value.to_owned())].into();
        let upstreams = [upstream(Transport::Stdio { command: "crm".into(), args: Vec::new(), env }, &[])];
        let set = DetectorSet::new(&[Detector::UpstreamSecret], &[], &upstreams).unwrap();
        let seen = (!set.find(value).is_empty(), !unsearched_settings(&upstreams[0]).is_empty());
        assert_eq!(seen, (is_searched, is_named), "{name}");
    }
}

#[test]
fn aws_secret_is_found_near_its_id() {
    let (set, secret, id) = (all_detectors(), Generator(5).text(40), ["AKIA", "Q7RZ3M5KD2WX6TPB"].concat());
    let apart = |gap: usize| format!("{id}{}{secret}", " ".repeat(gap));
    for text in [
        format!("{id},{secret}"),
        format!("+{secret}\n+{id}"),
        format!("secret_key = '{secret}'"),
        apart(256),
    ] {
        assert!(found(&set, &text).contains(&format!("vendor_key.aws {secret}")), "{text}");
    }
    for text in [apart(257), format!("{id} {secret}A"), format!("{id} {}", "0a1b2c3d4e".repeat(4))] {
        assert_eq!(found(&set, &text), [format!("vendor_key.aws {id}")]);
    }
}

#[test]
fn url_passwords_may_have_any_punctuation() {
    let set = all_detectors();
    let punctuated = "(),;'@#?[]{}|<>/ü".chars().map(|mark| format!("Xy7{mark}kq9Lm2"));
    for password in
        punctuated.chain(["$Xy7kq9Lm2", "%40Xy7kq9", "Compass77", "MySecret2031!"].map(String::from))
    {
        for user in ["", "shop", "ann@acme.example"] {
            let text = format!("smtp://{user}:{password}@mail.example:25,bob@acme.example");
            assert_eq!(found(&set, &text), [format!("url_password {password}")]);
        }
    }
    assert_clean(
        &set,
        &["http://a.example:8080,ann@acme.example", "http://a:443?to=ann@b", "db://{user}:{pw}@host"],
    );
}

#[test]
fn weak_url_passwords_are_found() {
    for password in ["changeme", "BLUE_HORSE", "Example2031", "Xy7...kq9", "golden-key"] {
        let text = format!("postgres://shop:{password}@db/shop");
        assert_eq!(found(&all_detectors(), &text), [format!("url_password {password}")]);
    }
}

#[test]
fn secrets_are_found_on_the_lines_of_a_diff() {
    let (set, key) = (all_detectors(), Generator(3).private_key());
    let parts = [key.split_once('\n').unwrap().1, key.rsplit_once('\n').unwrap().0, "4111111111111111"];
    let samples = Generator(1).samples().into_iter().map(|sample| (sample.text, sample.secret));
    for (text, secret) in samples.chain(parts.map(|part| (part.to_owned(), part.to_owned()))) {
        for sign in ["-", "+", "> "] {
            let diff = format!("changed:\n{text}").replace('\n', &format!("\n{sign}"));
            let masked = mask(&diff, &set.find(&diff));
            assert!(secret.lines().all(|line| !masked.contains(line)), "{masked}");
        }
    }
}
