//! Removes from the policy history the URIs for which erased people asked. Approvals put them into roles and grants.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_domain::command::Command;
use only1mcp_domain::free_text::is_free_item;
use only1mcp_domain::limits;
use only1mcp_domain::model::{AnyRecord, Glob, Grant, Permission, PolicyHistoryRow, PreviousRecord, Version};

use super::keep::put;
use crate::approvals::grants::has_requested_text;
use crate::change::Change;

/// Runs after the entry's own versions were added.
pub(super) fn follow_erasures(change: &mut Change<'_>) {
    let state = &*change.state;
    let versions: Vec<&Arc<Version>> = match &change.entry.command {
        _ if state.feature_level() < limits::release_35::SUCCESSION => return,
        Command::EraseSubject { tenant, .. } => state.past.of_tenant(tenant).collect(),
        Command::AdoptKeys(table) if !table.erased.is_empty() => state.past.versions.values().collect(),
        _ => return,
    };
    let Ok(erased) = Glob::new("[erased]") else { return };
    let is_erased = |grant: &Grant| {
        state
            .subjects
            .get(&(grant.tenant.clone(), grant.principal.clone()))
            .is_some_and(|one| one.erased.is_some())
    };
    let roles: BTreeSet<_> = versions
        .iter()
        .filter_map(|version| match record_of(version)? {
            AnyRecord::Grant(grant) if is_erased(grant) => Some((&grant.tenant, &grant.role)),
            _ => None,
        })
        .collect();
    let redacted = |version: &Version| match record_of(version)? {
        AnyRecord::Role(old) if has_requested_text(old) && roles.contains(&(&old.tenant, &old.id)) => {
            let mut new = old.clone();
            new.permissions = vec![Permission::ToolExecute(erased.clone())];
            (new != *old).then_some(AnyRecord::Role(new))
        }
        AnyRecord::Grant(old) if is_erased(old) => {
            let mut new = old.clone();
            new.approves.as_mut().filter(|of| is_free_item(of.tools.as_str()))?.tools = erased.clone();
            (new != *old).then_some(AnyRecord::Grant(new))
        }
        _ => None,
    };
    let changed: Vec<_> = versions.iter().filter_map(|old| Some((Arc::clone(old), redacted(old)?))).collect();
    for (old, record) in changed {
        change.state.past.unset(&old);
        let was = PreviousRecord::Record(Box::new(record));
        put(change, PolicyHistoryRow::Version(Arc::new(Version { was, ..Version::clone(&old) })));
    }
}

fn record_of(version: &Version) -> Option<&AnyRecord> {
    match &version.was {
        PreviousRecord::Record(record) => Some(record),
        PreviousRecord::Absent { .. } => None,
    }
}
