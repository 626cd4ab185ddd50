//! Reads the section `waf`. Rules with patterns become inspection rules on the arguments of all tools, and
//! `waf_network.rs` reads the rest.
//! Source: specification, `waf-rules.yaml`.

use crate::read::Reader;
use crate::section::{Draft, items, take};
use crate::tree::{Node, Value};
use crate::waf_network::{is_network_rule, read_ddos_protection, read_rule};

pub(crate) fn read(reader: &mut Reader<'_>, node: &Node, tenant: &str) {
    let Some([rules, ddos_protection]) = take(reader, node, ["rules", "ddos_protection"]) else { return };
    for item in items(reader, rules) {
        if is_network_rule(&item) { read_rule(reader, &item) } else { read_patterns(reader, &item, tenant) }
    }
    if let Some(node) = ddos_protection {
        read_ddos_protection(reader, &node);
    }
}

/// The item may also have any field of the record, such as `tools`.
fn read_patterns(reader: &mut Reader<'_>, item: &Node, tenant: &str) {
    let mut draft = Draft::of(reader, item);
    let Some(id) = draft.take_text(reader, "id") else { return reader.report(item.at, "has no id") };
    match draft.take_text(reader, "action").as_deref() {
        Some("block") => draft.set("action", "refuse"),
        Some(action @ ("observe" | "mask" | "require_approval" | "refuse")) => draft.set("action", action),
        _ => return reader.report(item.at, "needs an action: block, observe, mask or require_approval"),
    }
    draft.set("tools", "*");
    if !draft.has("places") {
        draft.put("places", Node::new(item.at, Value::List(vec![Node::text(item.at, "arguments")])));
    }
    draft.keep(reader, "inspection_rule", &id, tenant);
}
