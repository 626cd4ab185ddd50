//! The members' derived data in `ctl cluster status`.

use only1mcp_client::doctor::DerivedState;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::{DerivedData, DerivedKind};
use serde_json::{Value, json};

pub(super) fn to_json(derived: &DerivedData) -> Value {
    let kinds = derived.kinds.iter().map(|kind| {
        json!({
            "name": kind.name, "state": DerivedState::of(kind).name(), "done": kind.done, "pending": kind.pending,
            "over_budget": kind.over_budget, "bytes": kind.bytes, "failure": kind.failure,
        })
    });
    json!({"bytes_max": derived.bytes_max, "kinds": kinds.collect::<Vec<_>>()})
}

/// Returns a line for each kind that is not current on some member, or one that says that all are.
pub(super) fn lines(members: &[pb::MemberStatus]) -> Vec<String> {
    let mut lines = Vec::new();
    for member in members.iter().filter(|member| member.role != "removed") {
        let texts = match member.derived.as_ref().filter(|derived| !derived.kinds.is_empty()) {
            Some(derived) => derived.kinds.iter().filter_map(describe).collect(),
            None => vec!["unknown".to_owned()],
        };
        lines.extend(texts.iter().map(|text| format!("derived data of {}: {text}", member.name)));
    }
    if lines.is_empty() {
        lines.push("derived data: current on every node".to_owned());
    }
    lines
}

fn describe(kind: &DerivedKind) -> Option<String> {
    let (state, total) = (
        DerivedState::of(kind),
        kind.done().saturating_add(kind.pending()).saturating_add(kind.over_budget()),
    );
    let detail = match state {
        DerivedState::Current => return None,
        DerivedState::Unknown => "its files have not been examined yet".to_owned(),
        DerivedState::Building | DerivedState::OverBudget => {
            format!("{} of {total} units built", kind.done())
        }
        DerivedState::Failing => kind.failure.clone(),
    };
    Some(format!("{} {}, {detail}", kind.name, state.name()))
}
