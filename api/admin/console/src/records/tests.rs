//! Renders forms, submits them as a browser would, and reads the records back.

use std::collections::BTreeSet;

use only1mcp_domain::model::{KindInfo, Protocol, SinkType};
use only1mcp_files::editor::{Comparison, Control, Draft, Input, Problems, RecordFile, Secrets};
use only1mcp_files::{groups, read, to_value};
use only1mcp_proto::admin as pb;

use super::draft_state::{DraftState, FIELDS_MAX, FORM_VALUES_MAX};
use super::form::Form;
use super::kind::RecordKind;
use super::pickers::Suggestions;
use super::{editor, list, problems, submit};
use crate::names::Names;
use crate::params::Params;

const EVERY_KIND: &str = include_str!("../../../../../proto/files/tests/it/files/every-kind.yaml");

fn records(yaml: &str) -> Vec<(RecordKind, pb::Record)> {
    let with_kind = |record: pb::Record| {
        let (group, _) = to_value(&record, only1mcp_files::SecretPlaceholder::Nothing).unwrap();
        (RecordKind::named(group).unwrap(), record)
    };
    let document = read("test.yaml", yaml, "acme", &Secrets::default()).unwrap();
    document.records.into_iter().map(|wanted| with_kind(wanted.record)).collect()
}

fn record(yaml: &str) -> (RecordKind, pb::Record) {
    records(yaml).remove(0)
}

fn render(kind: RecordKind, draft: &Draft) -> String {
    render_as(kind, draft, true)
}

fn render_as(kind: RecordKind, draft: &Draft, is_operator: bool) -> String {
    let (problems, suggestions, names) = (Problems::new(), Suggestions::default(), Names::default());
    Form {
        kind,
        draft,
        problems: &problems,
        focus: "",
        is_new: false,
        is_operator,
        suggestions: &suggestions,
        names: &names,
        keep_secret: &|path, text| maud::html! { input type="hidden" name=(path) value=(text); },
    }
    .render()
    .into_string()
}

/// Returns what a browser submits for the controls in `html`.
fn submitted(html: &str) -> Params {
    let unescape = |text: &str| {
        text.replace("&quot;", "\"").replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
    };
    let (mut fields, mut select) = (Vec::new(), String::new());
    for part in html.split('<').skip(1) {
        let (tag, text) = part.split_once('>').unwrap();
        let attribute =
            |name: &str| Some(unescape(tag.split_once(&format!(" {name}=\""))?.1.split('"').next()?));
        let has = |flag: &str| tag.rsplit('"').next().unwrap().split(' ').any(|word| word == flag);
        let (name, value) = (attribute("name").unwrap_or_default(), attribute("value").unwrap_or_default());
        match (tag.split(' ').next().unwrap(), attribute("type").as_deref()) {
            ("input", Some("checkbox" | "radio")) if !has("checked") => {}
            ("input", Some("text" | "password")) => fields.push((name, value.replace('\n', ""))),
            ("input", _) => fields.push((name, value)),
            ("textarea", _) => fields.push((name, unescape(text.strip_prefix('\n').unwrap()))),
            ("select", _) => select = name,
            ("option", _) if has("selected") => fields.push((select.clone(), value)),
            _ => {}
        }
    }
    fields.into_iter().map(|(name, value)| (name, value.replace('\n', "\r\n"))).collect()
}

fn through_form(kind: RecordKind, record: &pb::Record) -> DraftState {
    let DraftState::Form(draft) = DraftState::of_record(kind, "acme", record) else {
        panic!("no form for {record:?}")
    };
    DraftState::from_form(&submitted(&render(kind, &draft))).unwrap()
}

/// Passes the state through the hidden fields of a review.
fn carried(state: &DraftState) -> DraftState {
    DraftState::from_form(&state.fields()).unwrap()
}

#[test]
fn every_kind_survives_the_form_the_review_and_yaml() {
    let all = records(EVERY_KIND);
    assert_eq!(all.iter().map(|(kind, _)| kind.name()).collect::<BTreeSet<_>>().len(), groups().len());
    for (kind, record) in all {
        let form = through_form(kind, &record);
        assert_eq!(carried(&form).record(kind, "acme"), Ok(record.clone()));
        assert_eq!(carried(&form.into_yaml(kind, "acme")).record(kind, "acme"), Ok(record));
    }
}

#[test]
fn awkward_values_survive_the_form() {
    for yaml in [
        "notes: [{id: n, title: '$${HOME} <b> \"q\" & null', description: \"\\n  two\\nlines \\n\"}]",
        "roles: [{id: r, name: \"line\\nbreak\", constraints: {max_requests_per_hour: 0, allowed_projects: []}}]",
        "tenants: [{id: t, quotas: {}}]",
        "denies: [{id: d, when: {arguments: [{pointer: /a, prefix: 'rm '}]}}]",
        "senders: [{id: mail, password: ' padded '}]",
        "denies: [{id: d, when: {read_only: false, arguments: [{pointer: /a, one_of: [x, y], not: true}]}}]",
        "upstreams: [{id: u, enabled: false, headers: {Kept: ~}, transport: {stdio: {command: c, args: [a, a]}}}]",
        "upstreams: [{id: u, transport: {stdio: {command: c}}, sandbox: {mode: best_effort, listen_ports: [0, 80]}}]",
        "providers: [{id: p, type: ldap, issuer: left-over, service_key: \"a\\nb\"}]",
    ] {
        let (kind, record) = record(yaml);
        assert_eq!(through_form(kind, &record).record(kind, "acme"), Ok(record), "{yaml}");
    }
}

#[test]
fn a_record_that_a_form_would_alter_opens_as_yaml() {
    let permissions =
        |count: usize| format!("roles: [{{id: r, permissions: [{}]}}]", vec!["ServerView"; count].join(","));
    for (yaml, is_form) in [
        ("denies: [{id: d, when: {arguments: [{pointer: /a, equals: ''}]}}]".to_owned(), false),
        ("notes: [{id: n, title: ' padded '}]".to_owned(), false),
        (permissions(FORM_VALUES_MAX - 1), true),
        (permissions(FORM_VALUES_MAX), false),
    ] {
        let (kind, record) = record(&yaml);
        let state = DraftState::of_record(kind, "acme", &record);
        assert_eq!(matches!(state, DraftState::Form(_)), is_form, "{yaml}");
        assert_eq!(state.record(kind, "acme"), Ok(record));
    }
    let form = |count: usize| {
        (0..count).map(|row| (format!("permissions.{row}"), String::new())).collect::<Params>()
    };
    assert!(DraftState::from_form(&form(FIELDS_MAX)).is_ok());
    assert!(DraftState::from_form(&form(FIELDS_MAX + 1)).is_err());
}

#[test]
fn secrets_are_in_no_form_yaml_or_diff() {
    let (kind, stored) = record("providers: [{id: p, client_secret: '[hidden]'}]");
    assert!(!render(kind, &Draft::of(kind.spec, &stored)).contains("[hidden]"));

    let upstream = |headers: &str| record(&format!("upstreams: [{{id: u, headers: {{{headers}}}}}]"));
    let (kind, entered) = upstream("A: ~, B: 'hush $${X}'");
    let file = RecordFile::of_record(kind.spec, "acme", &entered);
    assert!(!file.yaml().contains("hush") && file.yaml().contains("${HEADERS_B}"), "{}", file.yaml());
    assert_eq!(file.record(), Ok(entered.clone()));

    let before = Some(upstream("A: 'secret:1', B: 'secret:2', C: 'secret:3'").1);
    let after = Some(upstream("A: 'secret:1', B: 'secret:4'").1);
    let mut difference = pb::RecordDifference { before, after, ..Default::default() };
    let shown = Comparison::new(kind.spec, &difference, Some(&entered));
    assert!(
        shown.after.contains("A: (hidden)") && shown.after.contains("B: (new secret)"),
        "{}",
        shown.after
    );
    assert!(!(shown.before + &shown.after).contains("secret:"));
    assert_eq!(shown.discarded_secrets, ["headers.C"]);
    difference.after = None;
    assert!(!Comparison::new(kind.spec, &difference, Some(&entered)).after.contains("hush"));

    let query = Params::parse(b"id=p&client_secret=hush&scopes=a&scopes=b&enabled=false&return=people");
    let draft = editor::prefilled(RecordKind::named("provider").unwrap(), &query);
    let fields: Vec<_> = draft.iter().collect();
    assert_eq!(
        fields,
        [("enabled", ""), ("id", "p"), ("scopes.0", "a"), ("scopes.1", "b"), ("type", "oidc")]
    );
}

#[test]
fn yaml_reaches_no_file_variable_or_other_record() {
    let kind = RecordKind::named("sender").unwrap();
    for (text, problem) in [
        ("senders: [{id: mail, password: 'file:token'}]", "cannot be read from here"),
        ("senders: [{id: mail, password: '${PATH}'}]", "has no value here"),
        ("senders: [{id: mail}, {id: sms}]", "exactly one record"),
        ("notes: [{id: n}]", "exactly one record"),
        ("senders: [{id: mail, tenant: other}]", "belongs to the tenant other"),
        ("source: repo\nsenders: [{id: mail}]", "ctl apply"),
        ("senders:\n- id: mail\n  usr: a", "Line 3 (usr: a)"),
    ] {
        let state = DraftState::Yaml { text: text.to_owned(), secrets: Secrets::default() };
        let problems = state.record(kind, "acme").unwrap_err();
        assert!(problems["_yaml"].contains(problem), "{text}: {problems:?}");
    }
}

#[test]
fn invalid_input_is_reported_at_each_field_and_kept() {
    let kind = RecordKind::named("upstream").unwrap();
    let mut draft =
        Draft::from_iter([("call_timeout", "soon"), ("concurrency_max", "-1"), ("headers.0.key", "A")]);
    assert_eq!(submit::change_rows(&mut draft, "add:headers").focus, "headers.1");
    draft.set("headers.1.key", "A");
    let problems = DraftState::Form(draft.clone()).record(kind, "acme").unwrap_err();
    assert_eq!(problems.keys().collect::<Vec<_>>(), ["call_timeout", "concurrency_max", "headers.1.key"]);
    assert_eq!(submit::change_rows(&mut draft, "remove:headers.0").focus, "headers");
    assert_eq!(draft.rows("headers"), [1]);
    let DraftState::Yaml { text, .. } = DraftState::Form(draft).into_yaml(kind, "acme") else { panic!() };
    assert!(text.contains("call_timeout: soon"), "{text}");
}

#[test]
fn errors_of_the_api_find_their_field() {
    let draft =
        Draft::from_iter([("id", "night"), ("role", "night"), ("subject", "role"), ("transport", "http")]);
    for (kind, message, path) in [
        ("deny", "deny: DenyRule.tools: a tool pattern is empty", Some("tools")),
        ("deny", "deny: DenySubject.role: is empty", Some("subject.role")),
        ("role", "role.constraints.time_window.zone: is unknown", Some("constraints.time_window")),
        ("upstream", "upstream: HeaderSecret.value: is missing", Some("headers")),
        ("upstream", "call_timeout_ms: is too long", Some("call_timeout")),
        ("upstream", "url: is no URL", Some("transport.http")),
        ("grant", "there is no role \"night\" in tenant acme", Some("role")),
        ("access_offer", "for_ms_max: is 0", Some("for_max")),
        ("grant", "at most 5 grants are allowed", None),
    ] {
        let found = problems::locate(RecordKind::named(kind).unwrap().spec.fields(), &draft, message);
        assert_eq!(found.as_ref().map(|(path, _)| path.as_str()), path, "{message}");
    }
}

#[test]
fn the_declarations_and_the_comments_agree_with_the_api() {
    for info in KindInfo::all() {
        let kind = RecordKind::named(info.name).unwrap();
        assert_eq!(list::columns(kind).len(), info.columns.split(' ').count(), "{}", info.name);
        for name in info.main.split_whitespace() {
            assert!(kind.spec.fields().iter().any(|field| field.name == name), "{}.{name}", info.name);
        }
    }
    let types = |kind: &str| {
        let field = RecordKind::named(kind).unwrap().spec.fields().iter().find(|field| field.name == "type");
        let Control::Scalar(scalar) = &field.unwrap().control else { panic!() };
        scalar.input.clone()
    };
    assert_eq!(types("sink"), Input::Choice(SinkType::ALL.iter().map(|one| one.name().to_owned()).collect()));
    assert_eq!(
        types("provider"),
        Input::Choice(Protocol::ALL.iter().map(|one| one.name().to_owned()).collect())
    );
}

#[test]
fn only_operators_are_offered_processes_and_openapi_documents() {
    let kind = RecordKind::named("upstream").unwrap();
    let draft = editor::prefilled(kind, &Params::default());
    for is_operator in [true, false] {
        let html = render_as(kind, &draft, is_operator);
        let offered =
            ["value=\"stdio\"", "name=\"openapi\"", "value=\"http\""].map(|part| html.contains(part));
        assert_eq!(offered, [is_operator, is_operator, true]);
    }
}
