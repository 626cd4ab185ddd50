//! A record before and after a change, as two texts for a diff. They say what happens to each secret, and show none.

use std::collections::BTreeMap;

use only1mcp_proto::admin as pb;

use super::record_file::{is_displayable_reference, visit_secrets};
use crate::kind::Kind;
use crate::write::{SecretPlaceholder, to_value};

pub struct Comparison {
    /// YAML; empty if there is no record.
    pub before: String,
    pub after: String,
    /// The paths of stored secrets that the change discards without a replacement.
    pub discarded_secrets: Vec<String>,
}

impl Comparison {
    /// `difference` is from a dry run, which shows secrets as fingerprints. `requested` is the record of its request,
    /// and `None` for a deletion.
    pub fn new(kind: &Kind, difference: &pb::RecordDifference, requested: Option<&pb::Record>) -> Self {
        let (before, stored) = concealed(kind, difference.before.as_ref(), |_, _| "(hidden)");
        let (_, entered) = concealed(kind, requested, |_, _| "");
        let is_kept = |path: &str, fingerprint: &str| stored.get(path).is_some_and(|old| old == fingerprint);
        // A caller who may change a record but not read it gets no `after`.
        let (after, remaining) =
            concealed(kind, difference.after.as_ref().or(requested), |path, fingerprint| {
                if is_kept(path, fingerprint) {
                    "(hidden)"
                } else if entered.contains_key(path) {
                    "(new secret)"
                } else if kind.name == "webhook" {
                    "(generated when you save)"
                } else {
                    "(none)"
                }
            });
        let is_discarded = |path: &&String| {
            requested.is_some() && !entered.contains_key(*path) && remaining.get(*path) != stored.get(*path)
        };
        Self { before, after, discarded_secrets: stored.keys().filter(is_discarded).cloned().collect() }
    }
}

/// Returns a record's YAML with `replacement` for each secret, and the replaced texts by path.
fn concealed(
    kind: &Kind,
    record: Option<&pb::Record>,
    replacement: impl Fn(&str, &str) -> &'static str,
) -> (String, BTreeMap<String, String>) {
    let Some((_, mut value)) = record.and_then(|record| to_value(record, SecretPlaceholder::Nothing)) else {
        return Default::default();
    };
    value.as_object_mut().and_then(|fields| fields.shift_remove("tenant"));
    let mut replaced = BTreeMap::new();
    visit_secrets(kind.fields(), "", &mut value, &mut |path, secret| {
        let shown = if is_displayable_reference(secret) {
            secret.clone()
        } else {
            replacement(path, secret).to_owned()
        };
        replaced.insert(path.to_owned(), std::mem::replace(secret, shown));
    });
    (serde_norway::to_string(&value).unwrap_or_default(), replaced)
}
