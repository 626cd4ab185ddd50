//! Warns when a change to an identity provider or a group takes away roles that logins gave.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{PrincipalId, RoleId};
use only1mcp_domain::model::AnyRecord;

use crate::lint::RecordEdit;

/// Returns the provider, person and role of each login grant that the change continues with an inheriting role.
fn continued<'e>(edits: &[&'e RecordEdit]) -> BTreeSet<(&'e str, &'e PrincipalId, &'e str)> {
    let mut previous: BTreeMap<(&str, &str), BTreeSet<&str>> = BTreeMap::new();
    for &edit in edits {
        if let (Some(AnyRecord::Provider(old)), Some(AnyRecord::Provider(new))) = (&edit.old, &edit.new) {
            for (group, role) in &new.roles {
                previous
                    .entry((new.id.as_str(), role.as_str()))
                    .or_default()
                    .extend(old.roles.get(group).map(String::as_str));
            }
        }
    }
    let mut found = BTreeSet::new();
    for &edit in edits {
        if let (None, Some(AnyRecord::Grant(grant))) = (&edit.old, &edit.new)
            && let Some(provider) = grant.created_by.strip_prefix("provider ")
            && let Some(roles) = previous.get(&(provider, grant.role.as_str()))
        {
            found.extend(roles.iter().map(|role| (provider, &grant.principal, *role)));
        }
    }
    found
}

/// `edits` include the grants that the change creates or deletes as a consequence.
pub(super) fn lost_roles(edits: &[&RecordEdit]) -> Vec<String> {
    let continued = continued(edits);
    let mut lost: BTreeMap<(&str, &RoleId), usize> = BTreeMap::new();
    for edit in edits {
        if let (Some(AnyRecord::Grant(grant)), None) = (&edit.old, &edit.new)
            && let Some(provider) = grant.created_by.strip_prefix("provider ")
            && !continued.contains(&(provider, &grant.principal, grant.role.as_str()))
        {
            *lost.entry((provider, &grant.role)).or_default() += 1;
        }
    }
    let changed: Vec<_> = edits.iter().filter(|edit| edit.name.kind == "provider").collect();
    let texts = lost.into_iter().filter_map(|((provider, role), count)| {
        let people = if count == 1 { "1 person loses".to_owned() } else { format!("{count} people lose") };
        let is_owner = |edit: &&&RecordEdit| {
            matches!(&edit.old, Some(AnyRecord::Group(group)) if group.role.as_ref() == Some(role))
        };
        if changed.iter().any(|edit| edit.name.name == provider) {
            return Some(format!(
                "provider {provider}: {people} the role {role} at once. A newly mapped role arrives only with their next login or token renewal"
            ));
        }
        let group = &edits.iter().find(is_owner)?.name.name;
        Some(format!("group {group}: {people} its tools, models and roles at once"))
    });
    texts.collect()
}
