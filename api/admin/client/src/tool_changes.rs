//! What an upstream has changed in a pinned tool or prompt or in its instructions, and the record that approves it.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::hash::Sha3;
use only1mcp_domain::model::PinKind;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::plain_record::Kind;
use only1mcp_proto::model::{PlainRecord, ToolPin};
use serde_json::{Value, json};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ChangeState {
    /// Nothing waits.
    Approved,
    New,
    /// Only the title or the description differs. Clients get the approved ones.
    Reworded,
    Changed,
}

/// One value that differs, as JSON text.
pub struct Difference {
    pub pointer: String,
    pub before: Option<String>,
    pub now: Option<String>,
}

pub struct ToolChange {
    pub state: ChangeState,
    /// Null for a new tool.
    pub approved: Value,
    /// Null if nothing waits.
    pub seen: Value,
    /// If nothing waits, all values of the approved definition.
    pub differences: Vec<Difference>,
}

impl ToolChange {
    pub fn of(pin: &ToolPin) -> Self {
        let [approved, seen] =
            [&pin.approved, &pin.seen].map(|json| serde_json::from_str::<Value>(json).unwrap_or_default());
        let [before, now] = if seen.is_null() { [&seen, &approved] } else { [&approved, &seen] }
            .map(|value| leaves("", value));
        let changed: BTreeSet<_> =
            before.keys().chain(now.keys()).filter(|path| before.get(*path) != now.get(*path)).collect();
        let state = match (&approved, &seen) {
            (_, Value::Null) => ChangeState::Approved,
            (Value::Null, _) => ChangeState::New,
            _ if changed.iter().all(|path| ["/title", "/description"].contains(&path.as_str())) => {
                ChangeState::Reworded
            }
            _ => ChangeState::Changed,
        };
        let difference = |path: &String| Difference {
            pointer: path.clone(),
            before: before.get(path).cloned(),
            now: now.get(path).cloned(),
        };
        Self { state, approved, seen, differences: changed.into_iter().map(difference).collect() }
    }
}

pub fn kind_of(pin: &ToolPin) -> PinKind {
    PinKind::parse(&pin.kind).unwrap_or(PinKind::Tool)
}

/// Names what is pinned, as `add`, `prompt greet` or `server instructions`. The upstream chose the name, so escape it.
pub fn title(pin: &ToolPin) -> String {
    match kind_of(pin) {
        PinKind::Tool => pin.tool.clone(),
        PinKind::Prompt => format!("prompt {}", pin.tool),
        PinKind::Instructions => "server instructions".to_owned(),
    }
}

/// Identifies the definitions that wait among `pins`, which are ordered by kind and name.
pub fn fingerprint(pins: &[ToolPin]) -> String {
    let entry = |pin: &ToolPin| match kind_of(pin) {
        PinKind::Tool => json!([pin.tool, pin.seen]),
        PinKind::Prompt | PinKind::Instructions => json!([pin.tool, pin.seen, pin.kind]),
    };
    let waiting: Value = pins.iter().filter(|pin| !pin.seen.is_empty()).map(entry).collect();
    format!("{:.32}", Sha3::digest(waiting.to_string()).to_string())
}

/// Returns the record that approves the definition which waits in `pin`.
pub fn approval(pin: ToolPin) -> pb::WantedRecord {
    let kind = Some(Kind::ToolPin(ToolPin { approved: pin.seen, seen: String::new(), ..pin }));
    let record = Some(pb::Record { kind: Some(pb::record::Kind::Plain(PlainRecord { kind })) });
    pb::WantedRecord { record, ..Default::default() }
}

/// Returns the values that are no objects, by their JSON pointers.
fn leaves(path: &str, value: &Value) -> BTreeMap<String, String> {
    match value {
        Value::Null if path.is_empty() => BTreeMap::new(),
        Value::Object(members) if !members.is_empty() => members
            .iter()
            .flat_map(|(name, one)| {
                leaves(&format!("{path}/{}", name.replace('~', "~0").replace('/', "~1")), one)
            })
            .collect(),
        _ => [(path.to_owned(), value.to_string())].into(),
    }
}
