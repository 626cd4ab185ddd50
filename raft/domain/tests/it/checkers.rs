//! What checkers refuse, their bounds, and the rules that refer to them.

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{Checker, CheckerType, Glob, InspectionRule};

use crate::apply_world::*;
use crate::limits::assert_maximum;
use crate::logins::{at_level, put};

fn checker(id: &str, r#type: CheckerType) -> Checker {
    Checker::new(tenant_id("acme"), RecordId::new(id).unwrap(), r#type, "http://checker.example/analyze")
}

fn presidio() -> Checker {
    checker("names", CheckerType::Presidio)
}

fn delete(kind: &str) -> Command {
    let write = RecordWrite::Delete {
        kind: kind.into(),
        tenant: tenant_id("acme"),
        name: "names".into(),
        if_revision: None,
    };
    Command::Change(Changes {
        source: None,
        take_over: false,
        list: vec![RecordChange { write, signature: None }],
    })
}

#[test]
fn checkers_wait_for_their_feature_level() {
    at_level(release_24::PROTECTION - 1).refused(put(presidio()));
    at_level(release_24::PROTECTION).must(put(presidio()));
}

#[test]
fn invalid_checkers_are_refused() {
    let mut world = at_level(release_24::PROTECTION);
    let secure = Checker { url: "https://checker.example".into(), ..presidio() };
    for (checker, problem) in [
        (Checker { r#type: String::new(), ..presidio() }, "presidio or webhook"),
        (Checker { url: "checker.example".into(), ..presidio() }, "http or https"),
        (Checker { secret: "hush".into(), ..presidio() }, "not an https address"),
        (Checker { secret: "two words".into(), ..secure }, "without spaces"),
        (Checker { score_percent_min: 101, ..presidio() }, "more than 100"),
        (
            Checker { entities: vec!["PERSON".into()], ..checker("hook", CheckerType::Webhook) },
            "presidio only",
        ),
    ] {
        let refusal = world.refused(put(checker)).to_string();
        assert!(refusal.contains(problem), "{refusal} lacks {problem}");
    }
}

#[test]
fn rule_needs_its_checker() {
    let mut world = at_level(release_24::PROTECTION);
    let rule = InspectionRule {
        checker: "names".into(),
        ..InspectionRule::new(tenant_id("acme"), RecordId::new("names").unwrap(), Glob::new("*").unwrap())
    };
    assert!(world.refused(put(rule.clone())).to_string().contains("no checker"));
    world.must(put(presidio()));
    world.must(put(rule));
    assert!(world.refused(delete("checker")).to_string().contains("inspection rule names"));
    world.must(delete("inspection_rule"));
    world.must(delete("checker"));
}

#[test]
fn checker_timeout_ms_max() {
    let max = usize::try_from(CHECKER_TIMEOUT_MS_MAX).unwrap();
    assert_maximum(&at_level(release_24::PROTECTION), max, |ms| {
        put(Checker { timeout_ms: ms as u64, ..presidio() })
    });
}

#[test]
fn checkers_per_tenant_max() {
    let mut world = at_level(release_24::PROTECTION);
    let numbered = |n: usize| put(checker(&format!("c{n}"), CheckerType::Webhook));
    for n in 0..CHECKERS_PER_TENANT_MAX {
        world.must(numbered(n));
    }
    assert!(world.refused(numbered(CHECKERS_PER_TENANT_MAX)).to_string().contains("checkers"));
}
