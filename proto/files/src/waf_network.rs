//! Reads the parts of the section `waf` that concern addresses, as network rules. Those belong to the cluster, whichever
//! tenant the file is for.
//! Source: specification, `waf-rules.yaml`.

use crate::read::Reader;
use crate::section::{Draft, map, take};
use crate::tree::Node;

const DDOS_PROTECTION: &str = "ddos_protection";
/// The specification's names, and those of the record.
const DDOS_FIELDS: [(&str, &str); 9] = [
    ("challenge_threshold", "delay_above"),
    ("captcha_threshold", "refuse_above"),
    ("block_threshold", "close_above"),
    ("syn_cookies", "syn_cookies"),
    ("syn_threshold", "connection_rate"),
    ("max_connections_per_ip", "connections_max"),
    ("max_requests_per_connection", "requests_per_connection_max"),
    ("whitelist", "exempt"),
    ("observe", "observe"),
];

const CLUSTER_WIDE: &str = "rules on addresses apply to all tenants, so only operators can apply them. Behind a load \
                            balancer, set http.trusted_proxies first, or all clients count as one address";
const SHARED_ADDRESSES: &str = "these limits also count logged-in clients, and offices and hosted clients share an \
                                address. Add `unauthenticated_only: true` to count only the others";
const NEEDS_DATABASE: &str = "a node without http.country_database applies this rule to EVERY public address. Set that on all nodes first";
const NO_CHALLENGES: &str = "agents cannot solve challenges, so requests above challenge_threshold are delayed, those \
                             above captcha_threshold get 429, and above block_threshold connections are closed";
const KERNEL: &str = "only the kernel sees SYN floods: `only1mcp doctor` reports nodes without SYN cookies, and \
                      syn_threshold limits the completed connections of each address";

/// Whether an item of `waf.rules` is about addresses.
pub(crate) fn is_network_rule(item: &Node) -> bool {
    item.get("patterns").is_none()
        && ["limits", "countries", "networks"].iter().any(|name| item.get(name).is_some())
}

/// Reads such an item. It may also have any field of the record.
pub(crate) fn read_rule(reader: &mut Reader<'_>, item: &Node) {
    let mut draft = Draft::of(reader, item);
    let Some(id) = draft.take_text(reader, "id") else { return reader.report(item.at, "has no id") };
    let has_limits = draft.has("limits");
    match (draft.take_text(reader, "action").as_deref(), has_limits) {
        (Some("throttle"), true) => {}
        (Some("block"), false) => draft.set("block", "true"),
        (Some("observe"), _) => {
            draft.set("observe", "true");
            if !has_limits {
                draft.set("block", "true");
            }
        }
        _ => {
            let action = if has_limits { "throttle" } else { "block" };
            return reader.report(item.at, format!("needs `action: {action}` or `action: observe`"));
        }
    }
    if let Some(networks) = draft.take("whitelist") {
        if draft.has("exempt") {
            return reader.report(item.at, "has both whitelist and exempt, which mean the same");
        }
        draft.put("exempt", networks);
    }
    if let Some(limits) = item.get("limits").filter(|_| !draft.has("unauthenticated_only")) {
        reader.remark(limits.at, SHARED_ADDRESSES);
    }
    if let Some(countries) = item.get("countries") {
        reader.remark_once(countries.at, NEEDS_DATABASE);
    }
    keep(reader, draft, &id);
}

/// Reads `waf.ddos_protection` as one rule.
pub(crate) fn read_ddos_protection(reader: &mut Reader<'_>, node: &Node) {
    let Some(values) = take(reader, node, DDOS_FIELDS.map(|(theirs, _)| theirs)) else { return };
    let fields = DDOS_FIELDS.into_iter().zip(values).filter_map(|((_, ours), value)| Some((ours, value?)));
    let draft = Draft::of(reader, &map(node.at, fields));
    for (names, remark) in [
        (["challenge_threshold", "captcha_threshold"], NO_CHALLENGES),
        (["syn_cookies", "syn_threshold"], KERNEL),
    ] {
        if let Some(value) = names.iter().find_map(|name| node.get(name)) {
            reader.remark(value.at, remark);
        }
    }
    keep(reader, draft, DDOS_PROTECTION);
}

fn keep(reader: &mut Reader<'_>, draft: Draft, id: &str) {
    reader.remark_once(draft.at, CLUSTER_WIDE);
    draft.keep(reader, "network_rule", id, "system");
}
