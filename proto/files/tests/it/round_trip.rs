//! Records of every kind, written as a file and read again; and the ways in which people write values.

use only1mcp_files::{SecretPlaceholder, groups, to_yaml};
use only1mcp_proto::admin::record::Kind;

use crate::world::{document, faults, kinds, records};

const EVERY_KIND: &str = include_str!("files/every-kind.yaml");

#[test]
fn what_was_written_reads_the_same() {
    let read = records(EVERY_KIND);
    let written = to_yaml(&read, SecretPlaceholder::Nothing).unwrap();
    for group in groups() {
        assert!(written.contains(&format!("\n{group}:")), "the sample lacks {group}:\n{written}");
    }
    assert_eq!(records(&written), read, "{written}");
    assert_eq!(to_yaml(&records(&written), SecretPlaceholder::Nothing).unwrap(), written);
    let json = serde_json::to_string_pretty(&serde_norway::from_str::<serde_json::Value>(&written).unwrap());
    assert_eq!(records(&json.unwrap()), read, "JSON is read as well");
}

#[test]
fn a_tenant_without_limits_does_not_get_those_of_its_tier() {
    let read = records("tenants: [{id: acme, quotas: {}}]");
    assert_eq!(records(&to_yaml(&read, SecretPlaceholder::Nothing).unwrap()), read);
}

#[test]
fn person_without_a_name_is_not_named_by_an_export() {
    let read = records("principals: [{id: p1, display_name: ''}, {id: p2}]");
    assert!(matches!(&read[0].kind, Some(Kind::Principal(person)) if person.display_name.is_empty()));
    assert_eq!(records(&to_yaml(&read, SecretPlaceholder::Variables).unwrap()), read);
}

#[test]
fn secrets_come_from_variables_and_files_and_are_written_as_variables() {
    let text = "upstreams:\n  - id: files\n    headers: {Authorization: 'Bearer ${NAME}', X-Token: 'file:token', \
                X-Other: '$${NAME}', X-Kept: ~}\n";
    let mut all = records(text);
    let Some(Kind::Upstream(upstream)) = &mut all[0].kind else { panic!() };
    let values: Vec<Option<&str>> = upstream.headers.iter().map(|header| header.value.as_deref()).collect();
    assert_eq!(values, [Some("Bearer value"), Some("from the file"), Some("${NAME}"), None]);

    upstream.headers.iter_mut().for_each(|header| header.value = None);
    let written = to_yaml(&all, SecretPlaceholder::Variables).unwrap();
    assert!(written.contains("Authorization: ${FILES_AUTHORIZATION}"), "{written}");

    // The service shows that a provider has a secret, not which.
    let provider = "providers: [{id: company, issuer: 'https://sso.example', client_secret: '[hidden]'}]";
    let written = to_yaml(&records(provider), SecretPlaceholder::Variables).unwrap();
    assert!(written.contains("client_secret: ${COMPANY_CLIENT_SECRET}"), "{written}");
}

#[test]
fn the_key_of_a_client_certificate_is_written_as_a_variable() {
    let written = |tls: &str, secrets| {
        to_yaml(&records(&format!("upstreams: [{{id: ledger, tls: {{{tls}}}}}]")), secrets).unwrap()
    };
    let exported = written("client_certificate: chain", SecretPlaceholder::Variables);
    assert!(exported.contains("client_key: ${LEDGER_CLIENT_KEY}"), "{exported}");
    assert!(!written("client_certificate: chain", SecretPlaceholder::Nothing).contains("client_key"));
    assert!(!written("certificate_authority: ca", SecretPlaceholder::Variables).contains("client_key"));
}

#[test]
fn variables_have_defaults_and_missing_ones_are_named() {
    let names = |text: &str| match &kinds(text)[0] {
        Kind::Role(role) => role.name.clone(),
        _ => panic!(),
    };
    assert_eq!(names("roles: [{id: r, name: 'a ${NAME} b'}]"), "a value b");
    assert_eq!(names("roles: [{id: r, name: '${OTHER:-c}'}]"), "c");
    let fault = faults("roles:\n  - id: r\n    name: ${OTHER}\n");
    assert_eq!(fault, "f.yaml:3:11: there is no variable OTHER");
    // Only secrets can come from files.
    assert_eq!(names("roles: [{id: r, name: 'file:token'}]"), "file:token");
}

#[test]
fn file_names_its_tenant_and_source() {
    let read = document(
        "tenant: other\nsource: repo\nx-shared: &p [ServerView]\nroles: [{id: r, permissions: *p}]\n",
    );
    assert_eq!(read.source.as_deref(), Some("repo"));
    let Some(Kind::Role(role)) = &read.records[0].record.kind else { panic!() };
    assert_eq!((role.tenant.as_str(), &role.permissions[..]), ("other", &["ServerView".to_owned()][..]));
}

#[test]
fn errors_are_reported_together_with_their_positions() {
    let text = "rolls: []\nroles:\n  - id: r\n    permissions: ServerView\n  - just text\nbudgets:\n  - id: b\n    \
                period: fortnight\n";
    let all = faults(text);
    let lines: Vec<&str> = all.lines().collect();
    assert_eq!(lines.len(), 4, "{all}");
    assert!(
        lines[0].starts_with("f.yaml:1:1: \"rolls\" is not a group of records (did you mean \"roles\"?)"),
        "{all}"
    );
    assert!(lines[1].starts_with("f.yaml:4:18: is a text, not a list"), "{all}");
    assert!(lines[2].starts_with("f.yaml:5:5: is a text; a record is a mapping"), "{all}");
    assert!(lines[3].starts_with("f.yaml:8:13: "), "{all}");
    assert!(faults("- a\n").contains("is a list; a file holds groups of records"));
}

#[test]
fn deadline_of_a_campaign_is_shown_as_a_time() {
    use only1mcp_proto::model::{PlainRecord, ReviewCampaign, plain_record};
    let campaign = ReviewCampaign { deadline_ms: 1_800_000_000_000, ..Default::default() };
    let plain = PlainRecord { kind: Some(plain_record::Kind::ReviewCampaign(campaign)) };
    let record = only1mcp_proto::admin::Record { kind: Some(Kind::Plain(plain)) };
    let shown = to_yaml(&[record], SecretPlaceholder::Nothing).unwrap();
    assert!(shown.contains("2027-01-15"), "{shown}");
}

#[test]
fn kinds_that_no_file_holds_are_shown_too() {
    let key = only1mcp_proto::model::ApiKeyInfo { id: "k1".to_owned(), ..Default::default() };
    let shown = to_yaml(
        &[only1mcp_proto::admin::Record { kind: Some(Kind::ApiKey(key)) }],
        SecretPlaceholder::Nothing,
    )
    .unwrap();
    assert!(shown.contains("api_keys:\n- id: k1"), "{shown}");
}
