//! Adds the changes of roles and grants that the groups of a request stand for to its plan.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::command::RecordWrite;
use only1mcp_domain::model::{AnyRecord, Group, RecordName};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use super::{Applier, Plan, PlannedChange, in_record};
use crate::error::AdminError;
use crate::records::RecordContext;
use crate::records::group_parts::{GroupParts, message_in};

/// A group of the request, with its position and its message.
pub(super) struct WantedGroup(u32, Group, m::Group);

impl WantedGroup {
    pub(super) fn of(position: u32, built: &AnyRecord, wanted: &pb::WantedRecord) -> Option<Self> {
        let AnyRecord::Group(group) = built else { return None };
        Some(Self(position, group.clone(), message_in(&mut wanted.record.clone()?)?.clone()))
    }
}

impl Applier {
    /// Runs after the deletions are planned, because a group's parts are not pruned while the group has them.
    pub(super) fn plan_groups(
        &self,
        groups: &[WantedGroup],
        named: &BTreeMap<RecordName, u32>,
        plan: &mut Plan,
    ) -> Result<(), AdminError> {
        let Self { core, call, view, .. } = self;
        let (state, context) = (&*view.state, RecordContext { core, call, view });
        let is_deletion = |needed: &PlannedChange| matches!(needed.write, RecordWrite::Delete { .. });
        let deleted: BTreeSet<RecordName> =
            plan.needed.iter().filter(|one| is_deletion(one)).map(|one| one.name.clone()).collect();
        // A deleted group takes its role with it.
        let deleted_groups = deleted.iter().filter(|name| name.kind == "group");
        let deleted_groups = deleted_groups.filter_map(|name| state.group(&name.tenant, &name.name));
        let owners = deleted_groups.chain(groups.iter().map(|WantedGroup(_, group, _)| group));
        let mut kept: BTreeSet<RecordName> = owners.filter_map(role_name).collect();
        for WantedGroup(position, group, message) in groups {
            let at_position =
                |error| in_record(*position, &("group".to_owned(), group.id.to_string()), error);
            let parts = GroupParts::of(state, (group, message), self.source.as_ref(), |name| {
                named.contains_key(name)
            });
            let GroupParts { wanted, unwanted } = parts.map_err(at_position)?;
            for record in wanted {
                let mut built = context.build(record, &|_| Ok(())).map_err(at_position)?;
                let name = built.0.name();
                if named.contains_key(&name) {
                    continue;
                }
                kept.insert(name.clone());
                let is_wanted = context.follow_directory(&mut built.0, &mut plan.warnings);
                let (needed, differs) = self.compare(name, *position, None, built)?;
                if differs && is_wanted {
                    self.add(plan, needed, true)?;
                }
            }
            for name in unwanted.into_iter().filter(|name| !deleted.contains(name)) {
                self.add_deletion(plan, name, None)?;
            }
            plan.warnings.extend(warning(state, group, message));
        }
        plan.needed.retain(|needed| !(is_deletion(needed) && kept.contains(&needed.name)));
        Ok(())
    }
}

fn role_name(group: &Group) -> Option<RecordName> {
    Some(RecordName {
        kind: "role".to_owned(),
        tenant: group.tenant.clone(),
        name: group.role.as_ref()?.to_string(),
    })
}

fn warning(state: &only1mcp_domain::State, group: &Group, message: &m::Group) -> Option<String> {
    let is_new = state.group(&group.tenant, group.id.as_str()).is_none();
    let text = if message.reported_as.iter().any(|name| !group.is_reported_as(name)) {
        "SCIM provisions it, so reported_as keeps its current value"
    } else if is_new && message.provider.is_none() && message.role.is_none() && message.members.is_none() {
        "it has no members: name the provider that reports them, or list them"
    } else {
        return None;
    };
    Some(format!("group {}: {text}", group.id))
}
