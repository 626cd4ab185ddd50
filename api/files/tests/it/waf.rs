//! The specification's `waf-rules.yaml`, as it stands.

use only1mcp_proto::admin::record::Kind;
use only1mcp_proto::model as m;

use crate::world::{faults, kinds};

const WAF: &str = include_str!("files/waf-rules.yaml");

fn inspection_rules(text: &str) -> Vec<m::InspectionRule> {
    let rule = |kind| match kind {
        Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::InspectionRule(rule)) }) => Some(rule),
        _ => None,
    };
    kinds(text).into_iter().filter_map(rule).collect()
}

#[test]
fn rules_with_patterns_refuse_arguments_of_all_tools() {
    let rules = inspection_rules(WAF);
    let ids: Vec<_> =
        rules.iter().map(|rule| (rule.id.as_str(), rule.priority, rule.patterns.len())).collect();
    assert_eq!(ids, [("sql_injection", 1, 3), ("xss_protection", 2, 3), ("path_traversal", 3, 3)]);
    for rule in &rules {
        assert_eq!((&*rule.tenant, &*rule.tools, &*rule.action), ("acme", "*", "refuse"));
        assert_eq!(rule.places, ["arguments"]);
    }
    assert_eq!(rules[2].patterns[2], r"c:\\windows\\system32");
    assert_eq!(kinds(WAF).len(), 6, "the others are network rules");
}

#[test]
fn a_rule_can_observe_and_name_tools() {
    let rules = inspection_rules("waf: {rules: [{id: a, action: observe, tools: db__*, patterns: [x]}]}");
    assert_eq!((&*rules[0].action, &*rules[0].tools), ("observe", "db__*"));
}

#[test]
fn nothing_is_weakened_silently() {
    assert!(faults("waf: {rules: [{id: a, action: throttle, patterns: [x]}]}").contains("needs an action"));
    assert!(faults("waf: {rules: [{id: a, patterns: [x]}]}").contains("needs an action"));
    assert!(
        faults("waf: {rules: [{id: a, action: block, pattern: [x]}]}").contains("did you mean \"patterns\"")
    );
    assert!(faults("waf: {rule: []}").contains("did you mean \"rules\""));
}
