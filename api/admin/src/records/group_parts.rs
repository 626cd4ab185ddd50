//! The tools, models, roles and members in a group's message. They are stored as its role and as grants of that role, so
//! that every check, warning and review of those covers groups too.

use only1mcp_domain::ids::SourceId;
use only1mcp_domain::lookup;
use only1mcp_domain::model::{AnyRecord, Approval, Grant, Group, Permission, RecordName, Role};
use only1mcp_domain::state::State;
use only1mcp_proto::admin::{self as pb, record::Kind};
use only1mcp_proto::model::{self as m, plain_record};

use crate::error::AdminError;
use crate::wire;

/// The records that a group's message stands for, besides the group.
#[derive(Default)]
pub(super) struct GroupParts {
    pub(super) wanted: Vec<pb::Record>,
    /// The grants of members that the message leaves out.
    pub(super) unwanted: Vec<RecordName>,
}

pub(super) fn message_in(record: &mut pb::Record) -> Option<&mut m::Group> {
    match &mut record.kind {
        Some(Kind::Plain(m::PlainRecord { kind: Some(plain_record::Kind::Group(group)) })) => Some(group),
        _ => None,
    }
}

fn describes_role(message: &m::Group) -> bool {
    message.tools.is_some() || message.models.is_some() || message.roles.is_some()
}

/// Gives omitted fields their stored values or defaults, and those that SCIM or the gateway maintains their current ones.
pub(super) fn complete(state: &State, message: &mut m::Group) -> Result<(), AdminError> {
    let given: Group = wire::record("group", Some(message.clone()))?;
    let stored = state.group(&given.tenant, given.id.as_str());
    let old = stored.map(m::Group::from).unwrap_or_default();
    if message.name.is_empty() {
        message.name = stored.map_or(&message.id, |stored| &stored.name).clone();
    }
    if message.account.is_empty() {
        message.account = old.account;
    }
    message.provider = message.provider.take().or(old.provider.clone()).filter(|id| !id.is_empty());
    let is_provisioned = stored.is_some_and(|stored| !state.scim_groups_of(stored).is_empty());
    if message.reported_as.is_empty() || (is_provisioned && message.provider == old.provider) {
        message.reported_as = old.reported_as;
    }
    if message.reported_as.is_empty() && message.provider.is_some() {
        message.reported_as.push(message.name.clone());
    }
    if stored.is_some() {
        message.aliases = old.aliases;
    }
    message.role = message.role.take().filter(|id| !id.is_empty()).or(old.role);
    if message.role.is_none() && (describes_role(message) || message.members.is_some()) {
        message.role = state.new_role_of(&given).map(|role| role.id.to_string());
    }
    Ok(())
}

/// Returns the grants that `members` lists. Those with conditions or an end are records of their own.
fn listed_members<'s>(state: &'s State, group: &Group) -> Vec<&'s Grant> {
    let mut grants = state.added_members(group);
    grants
        .retain(|grant| grant.is_unconditional() && !grant.id.as_str().starts_with(Approval::MADE_ID_PREFIX));
    grants
}

/// Adds the parts to the message of a stored group.
pub(super) fn show(state: &State, group: &Group, message: &mut m::Group) {
    let Some(role) = group.role.as_ref().and_then(|id| lookup::role(state, &group.tenant, id)) else {
        return;
    };
    let (mut tools, mut models) = (Vec::new(), Vec::new());
    for permission in &role.permissions {
        match permission {
            Permission::ToolExecute(pattern) => tools.push(pattern.as_str().to_owned()),
            Permission::ModelUse(pattern) => models.push(pattern.as_str().to_owned()),
            _ => {}
        }
    }
    let mut members: Vec<_> =
        listed_members(state, group).iter().map(|one| one.principal.to_string()).collect();
    members.sort();
    members.dedup();
    let roles = role.inherits_from.iter().map(ToString::to_string).collect();
    [message.tools, message.models, message.roles, message.members] =
        [tools, models, roles, members].map(|items| Some(m::TextList { items }));
}

impl GroupParts {
    /// `group` was built from `message`. `is_described` tells whether the request has a record itself.
    pub(super) fn of(
        state: &State,
        (group, message): (&Group, &m::Group),
        source: Option<&SourceId>,
        is_described: impl Fn(&RecordName) -> bool,
    ) -> Result<Self, AdminError> {
        let mut parts = Self::default();
        let Some(id) = &group.role else { return Ok(parts) };
        let stored = lookup::role(state, &group.tenant, id).cloned();
        let is_missing = stored.is_none();
        let Some(role) = stored.or_else(|| state.new_role_of(group)) else { return Ok(parts) };
        if !is_described(&AnyRecord::from(role.clone()).name()) {
            parts.wanted.extend((is_missing || describes_role(message)).then(|| with_lists(&role, message)));
        } else if describes_role(message) {
            let problem = format!(
                "is described twice: put its tools, models and roles either here or into the role {id}"
            );
            return Err(AdminError::invalid("group", problem));
        }
        let Some(members) = &message.members else { return Ok(parts) };
        let mut missing: Vec<&String> = members.items.iter().collect();
        missing.sort();
        missing.dedup();
        for grant in listed_members(state, group) {
            let name = AnyRecord::from(grant.clone()).name();
            missing.retain(|id| *id != grant.principal.as_str());
            let is_foreign = source.zip(state.sources.get(&name)).is_some_and(|(own, owner)| own != owner);
            if is_foreign || is_described(&name) {
                continue;
            }
            if members.items.iter().any(|id| id == grant.principal.as_str()) {
                parts.wanted.push(pb::Record { kind: Some(Kind::Grant(grant.into())) });
            } else {
                parts.unwanted.push(name);
            }
        }
        parts.wanted.extend(missing.into_iter().map(|principal| {
            let grant = m::Grant {
                tenant: group.tenant.to_string(),
                principal: principal.clone(),
                role: id.to_string(),
                ..Default::default()
            };
            pb::Record { kind: Some(Kind::Grant(grant)) }
        }));
        Ok(parts)
    }
}

/// Returns the role with the lists that the message has. Its conditions and other permissions stay.
fn with_lists(role: &Role, message: &m::Group) -> pb::Record {
    let mut role = m::Role::from(role);
    for (permission, list) in [("ToolExecute(", &message.tools), ("ModelUse(", &message.models)] {
        if let Some(list) = list {
            role.permissions.retain(|held| !held.starts_with(permission));
            role.permissions.extend(list.items.iter().map(|pattern| format!("{permission}{pattern})")));
        }
    }
    if let Some(roles) = &message.roles {
        role.inherits_from.clone_from(&roles.items);
    }
    pb::Record { kind: Some(Kind::Role(role)) }
}
