//! The validation, lifetime and events of exemptions, and the other settings that feature level 29 adds to rules.

use only1mcp_domain::limits::*;
use only1mcp_domain::model::{
    InspectedCalls, InspectionExemption, InspectionRule, NotChecked, Place, ValueDigest,
};

use crate::apply_world::*;
use crate::approvals::{delete, id};
use crate::limits::{assert_maximum, letters};
use crate::logins::{at_level, put};
use crate::policy_bounds::assert_refused;

fn rule(patterns: &[&str]) -> InspectionRule {
    InspectionRule {
        patterns: patterns.iter().map(|&pattern| pattern.into()).collect(),
        ..InspectionRule::new(tenant_id("acme"), id("words"), glob("*"))
    }
}

fn finding() -> InspectionExemption {
    InspectionExemption {
        tenant: tenant_id("acme"),
        id: id("titles"),
        rule: id("words"),
        tools: glob("files__read"),
        place: Some(Place::Results),
        kind: "pattern.1".into(),
        pointer: "/title".into(),
        value: None,
        reason: "Public".into(),
        expires_at: None,
    }
}

fn with_rule(level: u32) -> World {
    let mut world = at_level(level);
    world.must(put(rule(&["hush"])));
    world
}

#[test]
fn exemptions_and_new_settings_wait_for_their_feature_level() {
    for command in [
        put(finding()),
        put(InspectionRule { not_checked: Some(NotChecked::Allow), ..rule(&["hush"]) }),
        put(InspectionRule { allow_placeholders: true, ..rule(&[]) }),
    ] {
        with_rule(release_35::CONTENT - 1).refused(command.clone());
        with_rule(release_35::CONTENT).must(command);
    }
    let limited = put(InspectionRule { only: Some(InspectedCalls::Mcp), ..rule(&["hush"]) });
    with_rule(32).refused(limited.clone());
    with_rule(33).must(limited);
}

#[test]
fn broad_and_invalid_exemptions_are_refused() {
    let world = with_rule(release_35::CONTENT);
    for (exemption, problem) in [
        (InspectionExemption { tools: glob("files__*"), ..finding() }, "without wildcards"),
        (InspectionExemption { place: None, ..finding() }, "needs a value"),
        (InspectionExemption { kind: String::new(), ..finding() }, "needs a value"),
        (InspectionExemption { kind: "not_checked".into(), ..finding() }, "cannot be exempted"),
        (InspectionExemption { kind: "schema.type".into(), ..finding() }, "cannot be exempted"),
        (InspectionExemption { kind: "pattern.2".into(), ..finding() }, "names no pattern"),
        (InspectionExemption { pointer: "title".into(), ..finding() }, "must start with /"),
        (InspectionExemption { rule: id("other"), ..finding() }, "names no inspection rule"),
        (InspectionExemption { reason: " ".into(), ..finding() }, "is empty"),
    ] {
        assert_refused(&world, exemption, problem);
    }
    assert_maximum(&world, EXEMPTION_REASON_BYTES_MAX, |bytes| {
        put(InspectionExemption { reason: letters(bytes), ..finding() })
    });
}

#[test]
fn exemption_stays_with_its_pattern_and_ends_with_its_rule() {
    let mut world = with_rule(release_35::CONTENT);
    world.must(put(finding()));
    assert_refused(&world, rule(&["other", "hush"]), "the exemption titles");
    world.must(put(rule(&["hush", "other"])));
    assert_eq!(world.state.plain.inspection_exemptions.len(), 1);
    world.must(delete("inspection_rule", "words"));
    assert!(world.state.plain.inspection_exemptions.is_empty());
    world.assert_mirrored();
}

#[test]
fn events_have_no_part_of_a_digest() {
    let mut world = with_rule(release_35::CONTENT);
    let digest = ValueDigest::new(&world.state, &tenant_id("acme"), "hush").unwrap();
    world.must(put(InspectionExemption { value: Some(digest.clone()), pointer: String::new(), ..finding() }));
    let events = format!("{:?}", world.events);
    assert!(events.contains("inspection_exemption.put") && events.contains("Public"));
    assert!(digest.as_str().split(':').all(|part| !events.contains(part)));
}
