//! The specification's `waf-rules.yaml`, as it stands.

use only1mcp_proto::admin::record::Kind;
use only1mcp_proto::model as m;

use crate::world::{document, faults, kinds};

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

#[test]
fn rules_on_addresses_become_network_rules_of_the_cluster() {
    let records = "
tenant: system
network_rules:
  - {id: rate_limit_ip, priority: 10, limits: [100/minute, 1000/hour, 10000/day]}
  - {id: geo_block, priority: 20, block: true, countries: [KP, IR], exempt: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]}
  - id: ddos_protection
    delay_above: 100/second
    refuse_above: 500/second
    close_above: 1000/second
    syn_cookies: true
    connection_rate: 1000/second
    connections_max: 100
    requests_per_connection_max: 1000
";
    assert_eq!(kinds(WAF)[3..], kinds(records)[..]);
    let remarks = document(WAF).remarks.join("\n");
    for hint in ["all tenants", "unauthenticated_only", "http.country_database", "get 429", "SYN cookies"] {
        assert_eq!(remarks.matches(hint).count(), 1, "{hint}: {remarks}");
    }
}

#[test]
fn rule_on_addresses_takes_fields_of_the_record_but_no_other_action() {
    let observing = "waf: {rules: [{id: a, action: observe, limits: [1/day], unauthenticated_only: true}]}";
    let record = "network_rules: [{tenant: system, id: a, observe: true, limits: [1/day], unauthenticated_only: true}]";
    assert_eq!(kinds(observing), kinds(record));
    assert_eq!(document(observing).remarks.len(), 1);
    assert!(faults("waf: {rules: [{id: a, action: block, limits: [1/day]}]}").contains("action: throttle"));
    assert!(faults("waf: {rules: [{id: a, countries: [KP]}]}").contains("action: block"));
    assert!(faults("waf: {ddos_protection: {syn_cookie: true}}").contains("did you mean \"syn_cookies\""));
}
