//! What network rules refuse, and their bounds.

use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{NetworkRule, RequestRate};

use crate::apply_world::*;
use crate::limits::assert_maximum;
use crate::logins::{at_level, put};

fn rate(text: &str) -> Option<RequestRate> {
    Some(text.parse().unwrap())
}

fn empty(id: &str) -> NetworkRule {
    NetworkRule::new(RecordId::new(id).unwrap())
}

fn throttle() -> NetworkRule {
    NetworkRule { connections_max: 1, ..empty("edge") }
}

#[test]
fn network_rules_wait_for_their_feature_level() {
    at_level(release_24::PROTECTION - 1).refused(put(throttle()));
    at_level(release_24::PROTECTION).must(put(throttle()));
}

#[test]
fn invalid_network_rules_are_refused() {
    let mut world = at_level(release_24::PROTECTION);
    let countries = |codes: &[&str]| codes.iter().map(|code| code.to_string()).collect::<Vec<_>>();
    let limits = [rate("1/hour"), rate("2/hour")].into_iter().flatten().collect();
    for (rule, problem) in [
        (NetworkRule { tenant: tenant_id("acme"), ..throttle() }, "must be system"),
        (empty("edge"), "does nothing"),
        (NetworkRule { block: true, ..empty("edge") }, "would refuse everyone"),
        (NetworkRule { block: true, countries: countries(&["KP"]), ..throttle() }, "use two rules"),
        (NetworkRule { countries: countries(&["kp"]), ..throttle() }, "upper case"),
        (NetworkRule { countries: countries(&["PRK"]), ..throttle() }, "two-letter"),
        (NetworkRule { countries: countries(&["KP", "KP"]), ..throttle() }, "twice"),
        (NetworkRule { limits, ..throttle() }, "same period"),
        (NetworkRule { unauthenticated_only: true, ..throttle() }, "needs limits"),
        (
            NetworkRule { delay_above: rate("1/second"), close_above: rate("60/minute"), ..throttle() },
            "above",
        ),
    ] {
        let refusal = world.refused(put(rule)).to_string();
        assert!(refusal.contains(problem), "{refusal} lacks {problem}");
    }
    world.must(put(NetworkRule { block: true, countries: countries(&["KP"]), ..empty("edge") }));
}

#[test]
fn network_rule_networks_max() {
    let world = at_level(release_24::PROTECTION);
    let networks = |count: usize| {
        let longest = |n: usize| format!("ffff:ffff:ffff:ffff:ffff:ffff:ffff:{:x}/128", 0x1000 + n);
        (0..count).map(|n| longest(n).parse().unwrap()).collect()
    };
    let rule = |selected, exempt| {
        put(NetworkRule { networks: networks(selected), exempt: networks(exempt), ..throttle() })
    };
    assert_maximum(&world, NETWORK_RULE_NETWORKS_MAX, |count| rule(count, NETWORK_RULE_NETWORKS_MAX));
    assert_maximum(&world, NETWORK_RULE_NETWORKS_MAX, |count| rule(NETWORK_RULE_NETWORKS_MAX, count));
}

#[test]
fn network_rule_limits_max() {
    let all = ["1/second", "1/minute", "1/hour", "1/day", "2/day"];
    assert_maximum(&at_level(release_24::PROTECTION), NETWORK_RULE_LIMITS_MAX, |count| {
        put(NetworkRule { limits: all.into_iter().take(count).filter_map(rate).collect(), ..throttle() })
    });
}

#[test]
fn network_rules_max() {
    let mut world = at_level(release_24::PROTECTION);
    let numbered = |n: usize| put(NetworkRule { connections_max: 1, ..empty(&format!("r{n}")) });
    for n in 0..NETWORK_RULES_MAX {
        world.must(numbered(n));
    }
    assert!(world.refused(numbered(NETWORK_RULES_MAX)).to_string().contains("network rules"));
}
