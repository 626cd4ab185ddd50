//! The `diff` of an event: the fields in which its two states differ. It holds no value that the states do not.
//!
//! Shape: `{"quotas.max_users":{"old":10,"new":20}}`, sorted by name. An absent field is `null`; a list is one value.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::value::RawValue;

use crate::limits::EVENT_STATE_BYTES_MAX;

/// Values stay JSON text, because amounts have more digits than a parsed number keeps.
#[derive(Default, Serialize)]
struct Values<'s> {
    old: Option<&'s RawValue>,
    new: Option<&'s RawValue>,
}

/// Compares two JSON objects, except for the fields in `left_out`. `None` if no field differs. A diff that would be
/// longer than a state may be has `null` in place of each pair of values. So has each field in `redacted`,
/// which has changed, if the objects do not show that.
pub fn diff(before: &str, after: &str, left_out: &[&str], redacted: &[&str]) -> Option<String> {
    let mut fields: BTreeMap<String, Values<'_>> = BTreeMap::new();
    for (name, value) in leaves(before)? {
        fields.entry(name).or_default().old = Some(value);
    }
    for (name, value) in leaves(after)? {
        fields.entry(name).or_default().new = Some(value);
    }
    fields.retain(|name, Values { old, new }| {
        old.map(RawValue::get) != new.map(RawValue::get) && !left_out.contains(&name.as_str())
    });
    let hidden = redacted.iter().map(|name| ((*name).to_owned(), None));
    let shown = fields.into_iter().map(|(name, values)| (name, Some(values)));
    let mut fields: BTreeMap<String, Option<Values<'_>>> = hidden.collect();
    fields.extend(shown);
    if fields.is_empty() {
        return None;
    }
    bounded(&fields).or_else(|| bounded(&fields.keys().map(|name| (name, ())).collect::<BTreeMap<_, _>>()))
}

fn bounded(fields: &impl Serialize) -> Option<String> {
    serde_json::to_string(fields).ok().filter(|text| text.len() <= EVENT_STATE_BYTES_MAX)
}

/// Returns the values of an object and of the objects in it, by their paths. `None` if the text is no object.
fn leaves(json: &str) -> Option<Vec<(String, &RawValue)>> {
    let mut out = Vec::new();
    for (name, value) in serde_json::from_str::<BTreeMap<String, &RawValue>>(json).ok()? {
        if value.get().starts_with('{') {
            let inner = leaves(value.get())?.into_iter();
            out.extend(inner.map(|(path, value)| (format!("{name}.{path}"), value)));
        } else {
            out.push((name, value));
        }
    }
    Some(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_changed_added_and_removed_fields_exactly() {
        let before = r#"{"id":"a","q":{"n":100000000000000000000001,"m":1},"gone":["x"],"email":"a@b"}"#;
        let after = r#"{"id":"a","q":{"n":100000000000000000000002,"m":1},"added":"\"é"}"#;
        let expected = concat!(
            r#"{"added":{"old":null,"new":"\"é"},"gone":{"old":["x"],"new":null},"#,
            r#""q.n":{"old":100000000000000000000001,"new":100000000000000000000002}}"#
        );
        assert_eq!(diff(before, after, &["email"], &["added"]).unwrap(), expected);
        assert_eq!(diff(before, before, &[], &[]), None);
        assert_eq!(diff("text", after, &[], &[]), None);
    }

    #[test]
    fn long_diff_keeps_only_the_names() {
        let frame = r#"{"t":{"old":null,"new":""}}"#.len();
        let of = |bytes: usize| {
            diff("{}", &format!(r#"{{"t":"{}"}}"#, "x".repeat(bytes - frame)), &[], &[]).unwrap()
        };
        assert_eq!(of(EVENT_STATE_BYTES_MAX).len(), EVENT_STATE_BYTES_MAX);
        assert_eq!(of(EVENT_STATE_BYTES_MAX + 1), r#"{"t":null}"#);
    }
}
