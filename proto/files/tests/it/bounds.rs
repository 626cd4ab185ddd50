//! A text costs time and memory in proportion to its size.

use only1mcp_files::editor::Secrets;
use only1mcp_files::{NoSources, Sources, read};

fn problems(text: &str, sources: &dyn Sources) -> Vec<String> {
    let errors = read("f.yaml", text, "acme", sources).err().unwrap_or_default();
    errors.into_iter().map(|error| error.problem).collect()
}

#[test]
fn every_way_to_repeat_a_value_is_bounded() {
    let long = "x".repeat(20_000);
    let secrets = Secrets([("SECRET".to_owned(), long.clone())].into());
    for (template, item) in [
        ("x-a: &a LONG\nx-b: [ITEMS]", "*a,"),
        ("tenant: LONG\nroles: [ITEMS]", "{},"),
        ("tenant: LONG\ntests: [ITEMS]", "{principal: a, tool: b, expect: deny},"),
        ("roles: [{description: 'ITEMS'}]", "${SECRET}"),
        ("rbac: {assignments: [{user: a, projects: [LONG], roles: [ITEMS]}]}", "r,"),
        ("authentication: {address: LONG, providers: [ITEMS]}", "{},"),
        ("integrations: {address: LONG, identity: [ITEMS]}", "{okta: {}},"),
        ("cost_reporting: {chargeback: {schedule: LONG, reports: [ITEMS]}}", "{a: {}},"),
        ("soc2: {trust_service_criteria: {? LONG : {controls: [ITEMS]}}}", "{},"),
    ] {
        let text = |count| template.replace("ITEMS", &item.repeat(count)).replace("LONG", &long);
        assert!(problems(&text(200), &secrets).is_empty(), "{template}");
        let found = problems(&text(400), &secrets);
        assert!(matches!(&*found, [only] if only.contains("YAML_TOO_LARGE")), "{template}: {found:?}");
    }
}

#[test]
fn tag_is_refused_before_its_prefix_is_repeated() {
    let text = format!("%TAG !a! {}\n---\nx-b: [{}]", "x".repeat(1_000), "!a!b c,".repeat(400));
    assert!(matches!(&*problems(&text, &NoSources), [only] if only.contains("YAML tag")));
}

#[test]
fn records_are_bounded_by_the_size_of_the_text() {
    let text = |count| format!("denies: [{}]", "{},".repeat(count));
    assert!(problems(&text(16_000), &NoSources).is_empty());
    assert!(problems(&text(16_010), &NoSources)[0].contains("YAML_TOO_LARGE"));
}

#[test]
fn aliases_count_towards_the_depth() {
    let nested = |depth, inner: &str| "[".repeat(depth) + inner + &"]".repeat(depth);
    let text = |depth| format!("x-a: &a {}\nx-b: {}", nested(16, "x"), nested(depth, "*a"));
    assert!(problems(&text(15), &NoSources).is_empty());
    assert_eq!(problems(&text(16), &NoSources), ["is nested more than 32 deep"]);
}

#[test]
fn errors_are_bounded() {
    let wide: String = (0..20_000).map(|n| format!("k{n}: 1\n")).collect();
    for text in [wide, "---\nsource: []\n".repeat(100)] {
        assert_eq!(problems(&text, &NoSources).len(), 20);
    }
}
