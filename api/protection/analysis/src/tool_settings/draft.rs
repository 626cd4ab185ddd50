//! The records of a planned change, and a copy of the state that has them.

use std::collections::BTreeMap;

use only1mcp_domain::groups::slug;
use only1mcp_domain::ids::{PrincipalId, RoleId};
use only1mcp_domain::model::{AnyRecord, BUILT_IN_ROLES, Constraints, RecordName, Role};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use super::error::{SettingsError, in_field};
use super::evaluator::unversioned;
use super::scope::{Scope, Tool};

/// The records that make a change, and what to tell its author.
pub struct Plan {
    /// `None` deletes a record. Some may already be stored as they are.
    pub writes: BTreeMap<RecordName, Option<AnyRecord>>,
    /// Without its `writes`.
    pub response: pb::PlanToolChangeResponse,
}

#[derive(Clone)]
pub(super) struct Draft<'s> {
    pub(super) scope: &'s Scope,
    /// Its lookup tables are those of the stored state, except for groups.
    pub(super) state: State,
    writes: BTreeMap<RecordName, Option<AnyRecord>>,
    pub(super) response: pb::PlanToolChangeResponse,
}

impl<'s> Draft<'s> {
    pub(super) fn new(scope: &'s Scope) -> Self {
        Self {
            scope,
            state: State::clone(&scope.view.state),
            writes: BTreeMap::new(),
            response: Default::default(),
        }
    }

    pub(super) fn put(&mut self, record: impl Into<AnyRecord>) {
        let (record, tenant, state) = (record.into(), self.scope.tenant.clone(), &mut self.state);
        match record.clone() {
            AnyRecord::Role(one) => drop(state.roles.insert((tenant, one.id.clone()), unversioned(one))),
            AnyRecord::Grant(one) => drop(state.grants.insert((tenant, one.id.clone()), unversioned(one))),
            AnyRecord::Price(one) => drop(state.prices.insert((tenant, one.id.clone()), unversioned(one))),
            AnyRecord::Provider(one) => {
                drop(state.plain.providers.insert((tenant, one.id.clone()), unversioned(one)))
            }
            AnyRecord::Group(one) => state.set(unversioned(one)),
            // No plan reads the other kinds back.
            _ => {}
        }
        self.writes.insert(record.name(), Some(record));
    }

    pub(super) fn delete(&mut self, kind: &str, id: &str) {
        self.writes.insert(self.name(kind, id), None);
    }

    fn name(&self, kind: &str, id: &str) -> RecordName {
        RecordName { kind: kind.to_owned(), tenant: self.scope.tenant.clone(), name: id.to_owned() }
    }

    /// Derives an unused id from a name in any script.
    pub(super) fn free_id(&self, kind: &str, prefix: &str, name: &str) -> String {
        let slug = slug(name);
        let base = format!("{prefix}{}", if slug.is_empty() { kind } else { &slug });
        let is_free = |id: &String| {
            let name = self.name(kind, id);
            !BUILT_IN_ROLES.contains(&id.as_str())
                && !self.writes.contains_key(&name)
                && self.state.record(&name).is_none()
        };
        let numbered = (2..u32::MAX).map(|number| format!("{base}-{number}"));
        std::iter::once(base.clone()).chain(numbered).find(is_free).unwrap_or_default()
    }

    /// Returns a role without permissions, which is not part of the draft yet.
    pub(super) fn new_role(&self, id: &str, name: &str, description: &str) -> Result<Role, SettingsError> {
        Ok(Role {
            tenant: self.scope.tenant.clone(),
            id: in_field("role", RoleId::new(id))?,
            name: name.to_owned(),
            description: description.to_owned(),
            permissions: Vec::new(),
            inherits_from: Vec::new(),
            constraints: Constraints::default(),
            created_at: TimestampMs(0),
            created_by: String::new(),
        })
    }

    /// Errors: `Invalid` if there is no such role.
    pub(super) fn role(&self, id: &RoleId) -> Result<Role, SettingsError> {
        let found = only1mcp_domain::lookup::role(&self.state, &self.scope.tenant, id).cloned();
        found.ok_or_else(|| SettingsError::invalid("role", format!("there is no role {id}")))
    }

    /// Errors: `Invalid` if there is no such principal.
    pub(super) fn principal(&self, id: &str) -> Result<PrincipalId, SettingsError> {
        let key = PrincipalId::new(id).ok().map(|id| (self.scope.tenant.clone(), id));
        let found = key.filter(|key| self.state.principals.contains_key(key)).map(|(_, id)| id);
        found.ok_or_else(|| SettingsError::invalid("principal", "nobody has this email address or ID"))
    }

    pub(super) fn obstruct(&mut self, tool: &Tool, why: impl Into<String>) {
        self.response.obstacles.insert(tool.name().to_owned(), why.into());
    }

    pub(super) fn warn(&mut self, text: impl Into<String>) {
        let text = text.into();
        if !self.response.warnings.contains(&text) {
            self.response.warnings.push(text);
        }
    }

    pub(super) fn note(&mut self, text: impl Into<String>) {
        let text = text.into();
        // The first note on when it applies is the strictest.
        let is_timing = |text: &String| text.starts_with("It applies");
        if !self.response.notes.iter().any(|known| *known == text || (is_timing(known) && is_timing(&text))) {
            self.response.notes.push(text);
        }
    }

    pub(super) fn finish(self) -> Plan {
        Plan { writes: self.writes, response: self.response }
    }
}
