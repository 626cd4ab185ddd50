//! Warns when a change to an identity provider takes away roles that logins gave.

use std::collections::BTreeMap;

use only1mcp_domain::ids::RoleId;
use only1mcp_domain::model::AnyRecord;

use crate::policy::lint::RecordEdit;

/// `edits` include the grants that the change deletes as a consequence.
pub(super) fn lost_roles(edits: &[&RecordEdit]) -> Vec<String> {
    let mut lost: BTreeMap<(&str, &RoleId), usize> = BTreeMap::new();
    for edit in edits {
        if let (Some(AnyRecord::Grant(grant)), None) = (&edit.old, &edit.new)
            && let Some(provider) = grant.created_by.strip_prefix("provider ")
        {
            *lost.entry((provider, &grant.role)).or_default() += 1;
        }
    }
    let changed: Vec<_> = edits.iter().filter(|edit| edit.name.kind == "provider").collect();
    lost.retain(|(provider, _), _| changed.iter().any(|edit| edit.name.name == *provider));
    let texts = lost.into_iter().map(|((provider, role), count)| {
        let people = if count == 1 { "1 person loses".to_owned() } else { format!("{count} people lose") };
        format!(
            "provider {provider}: {people} the role {role} at once. A newly mapped role arrives only with their next login or token renewal"
        )
    });
    texts.collect()
}
