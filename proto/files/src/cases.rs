//! Reads the cases of `ctl policy test`, which stand under `tests:`, alone or beside records.

use std::sync::Arc;

use only1mcp_proto::admin as pb;
use pb::policy_case::{Action, Annotations};
use serde_json::{Map, Value as Json, json};

use crate::error::Position;
use crate::nearest::did_you_mean;
use crate::read::Reader;
use crate::section::{items, take};
use crate::tree::{Node, Value};
use crate::values;

const FIELDS: [&str; 19] = [
    "name",
    "tenant",
    "principal",
    "tool",
    "view",
    "permission",
    "arguments",
    "annotations",
    "project",
    "server",
    "ip",
    "mfa",
    "at",
    "key",
    "exposed_to",
    "agent",
    "expect",
    "reason",
    "rule",
];
const ANNOTATIONS: [&str; 3] = ["read_only", "destructive", "open_world"];
const OUTCOMES: [(&str, pb::PolicyOutcome); 3] = [
    ("allow", pb::PolicyOutcome::Allow),
    ("deny", pb::PolicyOutcome::Deny),
    ("approval", pb::PolicyOutcome::Approval),
];

/// A case of a file.
#[derive(Clone, PartialEq, Debug)]
pub struct Case {
    pub case: pb::PolicyCase,
    /// The name from the file, or else a description of the principal and the action.
    pub name: String,
    pub file: Arc<str>,
    /// Where it begins.
    pub at: Position,
}

pub(crate) fn read(reader: &mut Reader<'_>, file: &Arc<str>, list: &Node, tenant: &str) -> Vec<Case> {
    let nodes = items(reader, Some(list.clone()));
    nodes.iter().filter_map(|node| one(reader, file, node, tenant)).collect()
}

fn one(reader: &mut Reader<'_>, file: &Arc<str>, node: &Node, tenant: &str) -> Option<Case> {
    if !reader.may_add(node.at, tenant) {
        return None;
    }
    take(reader, node, FIELDS)?;
    let mut text = |name: &str| given(node, name).and_then(|node| reader.plain_text(node));
    let actions = [
        text("tool").map(Action::Tool),
        text("view").map(Action::View),
        text("permission").map(Action::Permission),
    ];
    let name = text("name");
    let mut case = pb::PolicyCase {
        tenant: text("tenant").unwrap_or_else(|| tenant.to_owned()),
        principal: text("principal").unwrap_or_default(),
        project: text("project").unwrap_or_default(),
        server: text("server").unwrap_or_default(),
        key: text("key").unwrap_or_default(),
        agent: text("agent").unwrap_or_default(),
        reason: text("reason").unwrap_or_default(),
        rule: text("rule").unwrap_or_default(),
        ..Default::default()
    };
    case.ip = parsed(reader, node, "ip", address).unwrap_or_default();
    case.mfa = parsed(reader, node, "mfa", truth).unwrap_or_default();
    case.at_ms = parsed(reader, node, "at", values::time_ms).unwrap_or_default();
    case.expect = parsed(reader, node, "expect", outcome).unwrap_or_default().into();
    case.arguments = given(node, "arguments").map(|node| arguments(reader, node)).unwrap_or_default();
    case.annotations = given(node, "annotations").and_then(|node| annotations(reader, node));
    let exposed_to = items(reader, given(node, "exposed_to").cloned());
    case.exposed_to = exposed_to.iter().filter_map(|label| reader.plain_text(label)).collect();
    for (field, what) in [("principal", "who asks"), ("expect", "allow, deny or approval")] {
        if given(node, field).is_none() {
            reader.report(node.at, format!("the case lacks `{field}`: {what}"));
        }
    }
    let mut actions = actions.into_iter().flatten();
    let (Some(action), None) = (actions.next(), actions.next()) else {
        reader.report(node.at, "a case must have exactly one of `tool`, `view` and `permission`");
        return None;
    };
    let name = name.unwrap_or_else(|| match &action {
        Action::Tool(tool) => format!("{} calls {tool}", case.principal),
        Action::View(tool) => format!("{} sees {tool}", case.principal),
        Action::Permission(permission) => format!("{} uses {permission}", case.principal),
    });
    case.action = Some(action);
    Some(Case { case, name, file: file.clone(), at: node.at })
}

fn given<'n>(node: &'n Node, name: &str) -> Option<&'n Node> {
    node.get(name).filter(|node| !matches!(node.value, Value::Null))
}

fn parsed<T>(
    reader: &mut Reader<'_>,
    node: &Node,
    name: &str,
    parse: impl Fn(&str) -> Result<T, String>,
) -> Option<T> {
    let node = given(node, name)?;
    parse(&reader.plain_text(node)?).map_err(|problem| reader.report(node.at, problem)).ok()
}

fn address(text: &str) -> Result<String, String> {
    text.parse::<std::net::IpAddr>()
        .map(|_| text.to_owned())
        .map_err(|_| format!("{text:?} is not a valid IP address"))
}

fn truth(text: &str) -> Result<bool, String> {
    match text.to_lowercase().as_str() {
        "true" | "yes" | "on" => Ok(true),
        "false" | "no" | "off" => Ok(false),
        _ => Err(format!("{text:?} is neither true nor false")),
    }
}

fn outcome(text: &str) -> Result<pb::PolicyOutcome, String> {
    let found = OUTCOMES.into_iter().find(|(name, _)| *name == text).map(|(_, outcome)| outcome);
    found.ok_or_else(|| {
        let near = did_you_mean(text, OUTCOMES.map(|(name, _)| name));
        format!("{text:?} is not one of allow, deny, approval{near}")
    })
}

fn annotations(reader: &mut Reader<'_>, node: &Node) -> Option<Annotations> {
    take(reader, node, ANNOTATIONS)?;
    let [read_only, destructive, open_world] = ANNOTATIONS.map(|name| parsed(reader, node, name, truth));
    Some(Annotations { read_only, destructive, open_world })
}

fn arguments(reader: &mut Reader<'_>, node: &Node) -> String {
    if !matches!(node.value, Value::Map(_)) {
        reader.report(node.at, format!("is {}; arguments must be a mapping", node.what()));
    }
    to_json(node)
}

/// Writes a value as JSON, with its numbers digit by digit as the file has them.
fn to_json(node: &Node) -> String {
    let quoted = |text: &str| Json::from(text).to_string();
    match &node.value {
        Value::Null => "null".to_owned(),
        Value::Text(text) if node.is_bare => match text.as_str() {
            "true" | "True" | "TRUE" | "false" | "False" | "FALSE" => text.to_lowercase(),
            _ if text.parse::<serde_json::Number>().is_ok() => text.clone(),
            _ => quoted(text),
        },
        Value::Text(text) => quoted(text),
        Value::List(items) => format!("[{}]", items.iter().map(to_json).collect::<Vec<_>>().join(",")),
        Value::Map(entries) => {
            let members =
                entries.iter().map(|(key, node)| format!("{}:{}", quoted(&key.text), to_json(node)));
            format!("{{{}}}", members.collect::<Vec<_>>().join(","))
        }
    }
}

/// The part of the JSON Schema of files.
pub(crate) fn schema() -> Json {
    let hints: Map<_, _> =
        ANNOTATIONS.map(|name| (name.to_owned(), json!({"type": "boolean"}))).into_iter().collect();
    let field = |name: &str| match name {
        "arguments" => json!({"type": "object"}),
        "annotations" => json!({"type": "object", "properties": hints, "additionalProperties": false}),
        "exposed_to" => json!({"type": "array", "items": {"enum": ["untrusted", "private"]}}),
        "mfa" => json!({"type": "boolean"}),
        "expect" => json!({"enum": OUTCOMES.map(|(name, _)| name)}),
        _ => json!({"type": "string"}),
    };
    let fields: Map<_, _> = FIELDS.into_iter().map(|name| (name.to_owned(), field(name))).collect();
    json!({
        "type": "array",
        "description": "Cases for `ctl policy test` and `ctl apply --require-tests`. They are never applied.",
        "items": {
            "type": "object",
            "properties": fields,
            "required": ["principal", "expect"],
            "additionalProperties": false,
        },
    })
}
