//! Shows what an apply changes or would change, as text or as structured output.

use only1mcp_files::{Document, SecretPlaceholder, describe, to_value};
use only1mcp_proto::admin as pb;
use pb::record_difference::Action;
use serde_json::{Value, json};

use crate::output::printable;

fn value(record: Option<&pb::Record>) -> Option<Value> {
    record.and_then(|record| to_value(record, SecretPlaceholder::Nothing)).map(|(_, value)| value)
}

fn sign(action: Action) -> char {
    match action {
        Action::Create => '+',
        Action::Delete => '-',
        Action::Change | Action::Unspecified => '~',
    }
}

fn action_name(action: Action) -> &'static str {
    match action {
        Action::Create => "create",
        Action::Change => "change",
        Action::Delete => "delete",
        Action::Unspecified => "unknown",
    }
}

/// Returns a paragraph for each record that differs.
pub(super) fn text(differences: &[pb::RecordDifference]) -> String {
    let mut text = String::new();
    for difference in differences {
        let name = difference.name.clone().unwrap_or_default();
        let forbidden = if difference.forbidden { "  (you may not change it)" } else { "" };
        let tenant = if name.tenant.is_empty() { String::new() } else { format!(" in {}", name.tenant) };
        text += &format!("{} {} {}{tenant}{forbidden}\n", sign(difference.action()), name.kind, name.name);
        let (before, after) = (value(difference.before.as_ref()), value(difference.after.as_ref()));
        for line in describe(before.as_ref(), after.as_ref()) {
            text += &format!("    {line}\n");
        }
    }
    printable(&text)
}

/// Returns a line that counts what was done, or would be.
pub(super) fn summary(response: &pb::ApplyResponse, is_done: bool) -> String {
    let count = |action: Action| response.differences.iter().filter(|one| one.action() == action).count();
    let (created, changed, deleted) = (count(Action::Create), count(Action::Change), count(Action::Delete));
    let unchanged = response.unchanged;
    if created + changed + deleted == 0 {
        return format!("nothing differs: {unchanged} records are as described");
    }
    let more = if response.left == 0 { String::new() } else { format!(", {} more changes", response.left) };
    if is_done {
        format!("{created} created, {changed} changed, {deleted} deleted, {unchanged} unchanged{more}")
    } else {
        format!("{created} to create, {changed} to change, {deleted} to delete, {unchanged} unchanged{more}")
    }
}

/// Returns the differences as structured output, with the position of each record in its file.
pub(super) fn to_json(document: &Document, differences: &[pb::RecordDifference]) -> Value {
    let one = |difference: &pb::RecordDifference| {
        let name = difference.name.clone().unwrap_or_default();
        let position = difference.position.and_then(|position| usize::try_from(position).ok());
        let wanted = position.and_then(|position| document.records.get(position));
        let (before, after) = (value(difference.before.as_ref()), value(difference.after.as_ref()));
        json!({
            "action": action_name(difference.action()),
            "kind": name.kind,
            "tenant": name.tenant,
            "id": name.name,
            "differences": describe(before.as_ref(), after.as_ref()),
            "before": before,
            "after": after,
            "forbidden": difference.forbidden,
            "place": wanted.map(|wanted| format!("{}:{}", wanted.file, wanted.at)),
        })
    };
    Value::Array(differences.iter().map(one).collect())
}
