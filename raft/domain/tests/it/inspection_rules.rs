//! What inspection rules refuse, their bounds, their approvals, and their findings in the audit trail.

use only1mcp_domain::activity::{Admission, Record, RulesMet};
use only1mcp_domain::command::{Actor, Command, RecordCommand, Via};
use only1mcp_domain::ids::{Digest, NodeId};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{
    ApprovalStep, Approvers, Confidential, CustomDetector, InspectionAction, InspectionRule, Place,
};

use crate::apply_world::*;
use crate::approvals::{add_person, assert_ended, by, delete, id, take, yes};
use crate::limits::{assert_maximum, letters};
use crate::logins::{at_level, put};
use crate::policy_bounds::assert_refused;

fn rule() -> InspectionRule {
    InspectionRule {
        patterns: vec!["hush".into()],
        ..InspectionRule::new(tenant_id("acme"), id("words"), glob("files__*"))
    }
}

fn custom(name: &str) -> CustomDetector {
    CustomDetector { name: name.into(), regex: "x".into(), keywords: Vec::new() }
}

fn eve() -> Approvers {
    Approvers { principals: vec![principal_id("eve")], ..Default::default() }
}

#[test]
fn inspection_rules_wait_for_their_feature_level() {
    at_level(release_24::PROTECTION - 1).refused(put(rule()));
    at_level(release_24::PROTECTION).must(put(rule()));
}

#[test]
fn high_confidence_groups_wait_for_their_feature_level() {
    let with = |name: &str| put(InspectionRule { detectors: vec![name.into()], ..rule() });
    for name in ["high_confidence_secrets", "high_confidence_credentials"] {
        at_level(RELEASE_36 - 1).refused(with(name));
        at_level(RELEASE_36).must(with(name));
    }
    at_level(RELEASE_36).refused(with("high_confidence_personal_data"));
}

#[test]
fn new_tenants_observe_input_schemas() {
    let new = || only1mcp_domain::model::Tenant { data_region: String::new(), ..tenant("new") };
    let create = || Command::Record(RecordCommand::CreateTenant(Box::new(new())));
    for (level, expected) in [(release_24::PROTECTION - 1, 0), (release_24::PROTECTION, 1)] {
        for command in [create(), put(new())] {
            let mut world = at_level(level);
            world.must(command);
            world.assert_mirrored();
            let rules = world.state.plain.inspection_rules.values().map(|rule| &rule.value);
            let rules: Vec<_> = rules.filter(|rule| rule.tenant == tenant_id("new")).collect();
            assert_eq!(rules.len(), expected);
            assert!(rules.iter().all(|rule| rule.input_schema && !rule.enforces()));
        }
    }
}

#[test]
fn invalid_inspection_rules_are_refused() {
    use InspectionAction::{Mask, Refuse, RequireApproval};
    let world = at_level(release_24::PROTECTION);
    for (rule, problem) in [
        (InspectionRule { patterns: Vec::new(), ..rule() }, "looks for nothing"),
        (InspectionRule { detectors: vec!["cards".into()], ..rule() }, "neither a detector"),
        (InspectionRule { custom_detectors: vec![custom("two words")], ..rule() }, "only letters"),
        (InspectionRule { input_schema: true, action: Mask, ..rule() }, "nothing to mask"),
        (InspectionRule { input_schema: true, places: vec![Place::Results], ..rule() }, "needs arguments"),
        (
            InspectionRule { action: RequireApproval, places: vec![Place::Results], ..rule() },
            "only be arguments",
        ),
        (InspectionRule { action: Refuse, approvers: eve(), ..rule() }, "needs the action require_approval"),
    ] {
        assert_refused(&world, rule, problem);
    }
}

/// INSPECTION_PATTERNS_MAX, INSPECTION_PATTERN_BYTES_MAX, FINDING_KIND_BYTES_MAX
#[test]
fn inspection_rules_are_bounded() {
    let world = at_level(release_24::PROTECTION);
    assert_maximum(&world, INSPECTION_PATTERNS_MAX, |count| {
        put(InspectionRule { patterns: vec!["x".into(); count], ..rule() })
    });
    assert_maximum(&world, INSPECTION_PATTERNS_MAX, |count| {
        let custom_detectors = (0..count).map(|n| custom(&format!("d{n}"))).collect();
        put(InspectionRule { custom_detectors, ..rule() })
    });
    assert_maximum(&world, INSPECTION_PATTERN_BYTES_MAX, |bytes| {
        put(InspectionRule { patterns: vec![letters(bytes)], ..rule() })
    });
    assert_maximum(&world, FINDING_KIND_BYTES_MAX, |bytes| {
        put(InspectionRule { custom_detectors: vec![custom(&letters(bytes))], ..rule() })
    });
    assert_maximum(&world, NAME_BYTES_MAX - InspectionRule::RULE_PREFIX.len(), |bytes| {
        put(InspectionRule { id: id(&letters(bytes)), ..rule() })
    });
}

#[test]
fn approval_under_an_inspection_rule_ends_with_the_rule() {
    let mut world = at_level(release_24::PROTECTION);
    add_person(&mut world, "eve", None);
    let asking = InspectionRule { action: InspectionAction::RequireApproval, approvers: eve(), ..rule() };
    let through_node = Actor { via: Via::Node(NodeId(1)), ..by("dev") };
    let park = || ApprovalStep::Park {
        item: "files__read".to_owned(),
        digest: Digest([4; 32]),
        rule: rule_id("inspection:words"),
        secrets: Confidential::new("{}".to_owned()),
        agent: None,
    };
    world.must(put(rule()));
    assert!(take(&mut world, &through_node, "a0", park()).is_err(), "the rule only observes");
    world.must(put(asking.clone()));
    take(&mut world, &through_node, "a1", park()).unwrap();
    assert!(take(&mut world, &by("dev"), "a1", yes()).is_err());
    take(&mut world, &by("eve"), "a1", yes()).unwrap();
    for change in [put(InspectionRule { priority: 1, ..asking }), delete("inspection_rule", "words")] {
        let mut world = world.clone();
        world.must(change);
        assert_ended(&world, "a1", "rule_changed");
    }
}

/// FINDINGS_MAX
#[test]
fn findings_become_details_of_the_event() {
    let finding = Finding {
        rule: id("words"),
        action: InspectionAction::Observe,
        place: Place::Arguments,
        kind: "pattern.1".into(),
        pointer: "/path".into(),
        count: 2,
    };
    for count in [FINDINGS_MAX, FINDINGS_MAX + 1] {
        let mut world = at_level(release_24::PROTECTION);
        let (incarnation, findings) = (world.open(1), vec![finding.clone(); count]);
        let rules = RulesMet { findings: findings.clone(), ..Default::default() };
        let admitted = Admission { rules, ..admission(world.state.policy_revision) };
        let batch = batch(1, incarnation, 1, vec![Record::Admission(Box::new(admitted))]);
        let is_applied = world.submit(&node(1), Command::Activity(batch)).outcome.is_ok();
        assert_eq!(is_applied, count == FINDINGS_MAX);
        if is_applied {
            assert_eq!(Finding::of_details(&world.last_event().details).collect::<Vec<_>>(), findings);
            assert_eq!(world.last_event().field("details.findings"), "words:pattern.1");
        }
    }
}
