//! What an upstream has changed in a pinned tool, and the record that approves it.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::hash::Sha3;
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

/// Identifies the definitions that wait among `pins`, which are ordered by name.
pub fn fingerprint(pins: &[ToolPin]) -> String {
    let waiting: Value =
        pins.iter().filter(|pin| !pin.seen.is_empty()).map(|pin| json!([pin.tool, pin.seen])).collect();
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
