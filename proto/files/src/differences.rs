//! Describes in lines how a record would change.

use serde_json::Value;

/// Fields that say which record it is.
const NAMES: [&str; 2] = ["id", "tenant"];

/// One line for each field that differs: its name, and what was and will be there.
pub type Differences = Vec<String>;

/// Compares a record as a file holds it with what it will be. `None`: there is no such record.
pub fn describe(before: Option<&Value>, after: Option<&Value>) -> Differences {
    let mut out = Vec::new();
    match (before, after) {
        (Some(before), Some(after)) => compare("", before, after, &mut out),
        (None, Some(after)) => list("", after, &mut out),
        // Deleted records need no description.
        (_, None) => {}
    }
    out
}

fn compare(path: &str, before: &Value, after: &Value, out: &mut Differences) {
    if before == after {
        return;
    }
    let (Value::Object(old), Value::Object(new)) = (before, after) else {
        return match (before, after) {
            (Value::Array(old), Value::Array(new)) => compare_lists(path, old, new, out),
            _ => out.push(format!("{path}: {} → {}", text(before), text(after))),
        };
    };
    let gone = old.keys().filter(|name| !new.contains_key(*name));
    for name in new.keys().chain(gone) {
        let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
        match (old.get(name), new.get(name)) {
            (Some(old), Some(new)) => compare(&path, old, new, out),
            (None, Some(new)) => out.push(format!("{path}: added {}", text(new))),
            (Some(old), None) => out.push(format!("{path}: removed {}", text(old))),
            (None, None) => {}
        }
    }
}

fn compare_lists(path: &str, old: &[Value], new: &[Value], out: &mut Differences) {
    let missing = |from: &[Value], of: &[Value]| -> Vec<String> {
        from.iter().filter(|item| !of.contains(item)).map(text).collect()
    };
    let (added, removed) = (missing(new, old), missing(old, new));
    if !added.is_empty() {
        out.push(format!("{path}: added {}", added.join(", ")));
    }
    if !removed.is_empty() {
        out.push(format!("{path}: removed {}", removed.join(", ")));
    }
    if added.is_empty() && removed.is_empty() {
        out.push(format!("{path}: in another order"));
    }
}

fn list(path: &str, value: &Value, out: &mut Differences) {
    match value {
        Value::Object(fields) => {
            for (name, value) in
                fields.iter().filter(|(name, _)| !(path.is_empty() && NAMES.contains(&name.as_str())))
            {
                let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
                list(&path, value, out);
            }
        }
        other => out.push(format!("{path}: {}", text(other))),
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => "nothing".to_owned(),
        Value::String(text) => text.replace('\n', " ⏎ "),
        Value::Array(items) => items.iter().map(text).collect::<Vec<_>>().join(", "),
        Value::Object(fields) => {
            let field = |(name, value): (&String, &Value)| format!("{name} {}", text(value));
            fields.iter().map(field).collect::<Vec<_>>().join(", ")
        }
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_fields_that_differ_are_named() {
        let before =
            json!({"id": "r", "permissions": ["A", "B"], "constraints": {"mfa_required": true}, "name": "x"});
        let after = json!({"id": "r", "permissions": ["B", "C"], "constraints": {"max": 5}, "name": "y"});
        assert_eq!(
            describe(Some(&before), Some(&after)),
            [
                "permissions: added C",
                "permissions: removed A",
                "constraints.max: added 5",
                "constraints.mfa_required: removed true",
                "name: x → y"
            ]
        );
        assert_eq!(describe(Some(&after), Some(&after)), [""; 0]);
        assert_eq!(describe(None, Some(&json!({"id": "n", "title": "a\nb"}))), ["title: a ⏎ b"]);
    }
}
