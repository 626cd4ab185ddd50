//! Reads the sections `compliance` and `soc2` as frameworks, schedules, saved queries and the retention policy. Any field
//! of those records may be added to an item.
//! Source: specification, `compliance-reports.yaml` and `soc2-controls.yaml`.

use crate::error::Position;
use crate::read::Reader;
use crate::section::{Draft, disabled_sink, entries, items, map, named_items, take};
use crate::tree::{Key, Node, Value};

/// The sink of scheduled reports that name none.
const SINK: &str = "compliance";

/// The specification's controls whose numbers mean something else in the AICPA's criteria. Each is recognized by its
/// number together with its category or description, so a file that uses the AICPA's numbers is left alone.
const RENUMBERED: [(&str, &str, &[&str]); 6] = [
    ("CC1.1", "CC1_logical_physical_access", &["CC6.1"]),
    ("CC1.2", "CC1_logical_physical_access", &["CC6.4"]),
    ("CC2.1", "CC2_change_management", &["CC8.1", "CC7.1"]),
    ("CC3.1", "CC3_risk_management", &["CC3.2"]),
    ("CC4.1", "CC4_monitoring", &["CC7.2"]),
    ("CC7.2", "Incident Response", &["CC7.3", "CC7.4"]),
];

/// The classes of `retention`, and their fields in the record.
const CLASSES: [(&str, &str); 6] = [
    ("default", "default_days"),
    ("authentication", "authentication_days"),
    ("data_access", "data_access_days"),
    ("configuration", "configuration_days"),
    ("security", "security_days"),
    ("compliance", "compliance_days"),
];

fn list(at: Position, nodes: Vec<Node>) -> Node {
    Node::new(at, Value::List(nodes))
}

fn optional_entries(reader: &mut Reader<'_>, node: Option<Node>) -> Vec<(Key, Node)> {
    node.map(|node| entries(reader, node)).unwrap_or_default()
}

/// Returns the text of a field as the file has it; empty if there is none.
fn text_of<'n>(node: &'n Node, name: &str) -> &'n str {
    match node.get(name) {
        Some(Node { value: Value::Text(text), .. }) => text,
        _ => "",
    }
}

pub(crate) fn read(reader: &mut Reader<'_>, node: &Node, tenant: &str) {
    let Some([frameworks, days]) = take(reader, node, ["frameworks", "retention"]) else { return };
    for (name, fields) in optional_entries(reader, frameworks) {
        framework(reader, &name, &fields, tenant);
    }
    if let Some(days) = days {
        retention(reader, &days);
    }
}

fn framework(reader: &mut Reader<'_>, name: &Key, fields: &Node, tenant: &str) {
    let mut draft = Draft::of(reader, fields);
    let mut controls = Vec::new();
    for (id, description) in named_items(reader, draft.take("controls")) {
        let id = Node::text(id.at, id.text);
        let item = map(id.at, [("id", id), ("description", description)]);
        controls.push(control(reader, &item, text_of(&item, "description")).into_node());
    }
    let mut schedules = items(reader, draft.take("schedules"));
    let mut queries = items(reader, draft.take("queries"));
    for (id, settings) in named_items(reader, draft.take("reports")) {
        let report = Draft::of(reader, &settings);
        if matches!(text_of(&settings, "schedule"), "" | "on_demand") && !report.has("sinks") {
            saved_query(reader, report, &id.text, tenant);
            queries.push(Node::text(id.at, id.text));
        } else {
            schedule(reader, report, &id.text, tenant);
            schedules.push(Node::text(id.at, id.text));
        }
    }
    for (field, nodes) in [("controls", controls), ("schedules", schedules), ("queries", queries)] {
        draft.put(field, list(fields.at, nodes));
    }
    draft.keep(reader, "framework", &name.text, tenant);
}

/// Returns a control with the standard's numbers. `context` is its category or its description.
fn control(reader: &mut Reader<'_>, item: &Node, context: &str) -> Draft {
    let (mut draft, id) = (Draft::of(reader, item), text_of(item, "id"));
    let known = RENUMBERED.iter().find(|(number, meaning, _)| *number == id && *meaning == context);
    if let Some((_, _, standard_ids)) = known.filter(|_| !draft.has("standard_ids")) {
        let remark = format!("{id} ({context}) is {} in the AICPA's criteria", standard_ids.join(" and "));
        reader.remark(item.at, remark);
        let nodes = standard_ids.iter().map(|number| Node::text(item.at, *number));
        draft.put("standard_ids", list(item.at, nodes.collect()));
    }
    draft
}

fn saved_query(reader: &mut Reader<'_>, mut draft: Draft, id: &str, tenant: &str) {
    let at = draft.at;
    draft.take_text(reader, "schedule");
    let Some(query) = draft.take("query") else { return reader.report(at, "has no query") };
    let widget =
        map(at, [("id", Node::text(at, "query")), ("type", Node::text(at, "table")), ("query", query)]);
    draft.put("widgets", list(at, vec![widget]));
    draft.keep(reader, "dashboard", id, tenant);
}

fn schedule(reader: &mut Reader<'_>, mut draft: Draft, id: &str, tenant: &str) {
    let at = draft.at;
    draft.turn(reader, "schedule", "frequency", str::to_owned);
    draft.set("frequency", "on_demand");
    draft.set("report", "sql");
    if !draft.has("sinks") {
        disabled_sink(reader, at, SINK, "mail", tenant);
        draft.put("sinks", list(at, vec![Node::text(at, SINK)]));
        let remark = format!(
            "scheduled reports without `sinks` go to the sink {SINK}; if there is none, it is created disabled and \
             needs `to`"
        );
        reader.remark_once(at, &remark);
    }
    draft.keep(reader, "schedule", id, tenant);
}

fn retention(reader: &mut Reader<'_>, node: &Node) {
    let Some(days) = take(reader, node, CLASSES.map(|(class, _)| class)) else { return };
    let given = CLASSES.into_iter().zip(days).filter_map(|((_, field), days)| Some((field, days?)));
    let draft = Draft::of(reader, &map(node.at, given));
    draft.keep(reader, "retention_policy", "default", "system");
}

/// The framework has an id of its own, so that this section and `compliance` can both describe SOC 2.
pub(crate) fn read_soc2(reader: &mut Reader<'_>, node: &Node, tenant: &str) {
    let Some([criteria, reporting]) = take(reader, node, ["trust_service_criteria", "reporting"]) else {
        return;
    };
    let mut controls = Vec::new();
    for (category, fields) in optional_entries(reader, criteria) {
        let Some([listed]) = take(reader, &fields, ["controls"]) else { continue };
        for item in items(reader, listed) {
            if !reader.may_copy(item.at, category.text.len()) {
                return;
            }
            let mut draft = control(reader, &item, &category.text);
            draft.set("category", &category.text);
            controls.push(draft.into_node());
        }
    }
    let reporting =
        reporting.and_then(|node| take(reader, &node, ["frequency", "auditor", "report_sections"]));
    let names = ["reporting_frequency", "auditor", "report_sections"];
    let given = names.into_iter().zip(reporting.unwrap_or_default());
    let mut draft = Draft::of(reader, &map(node.at, given.filter_map(|(name, value)| Some((name, value?)))));
    draft.set("standard", "soc2");
    draft.put("controls", list(node.at, controls));
    draft.keep(reader, "framework", "soc2-controls", tenant);
}
