//! Writes those parts of the state that have lookups beside them and are not [records](crate::records).

use crate::ids::{CommandId, McpSessionId, PrincipalId, TenantId};
use crate::lookup::count;
use crate::model::Subject;
use crate::state::{CommandSeen, State};
use crate::time::TimestampMs;

impl State {
    pub fn set_subject(&mut self, person: (TenantId, PrincipalId), subject: Subject) {
        if let Some(old) = self.subjects.get(&person).and_then(|old| old.key.as_ref()) {
            self.lookup.subject_of.remove(&old.id);
        }
        if let Some(key) = &subject.key {
            self.lookup.subject_of.insert(key.id, person.clone());
        }
        let tenant = person.0.clone();
        if self.subjects.insert(person, subject).is_none() {
            count(&mut self.lookup.subjects_in, &tenant, true);
        }
    }

    pub fn set_command(&mut self, id: CommandId, seen: CommandSeen) {
        let index = seen.log_index;
        if let Some(old) = self.commands_seen.insert(id, seen) {
            self.commands_by_index.remove(&(old.log_index, id));
        }
        self.commands_by_index.insert((index, id));
    }

    pub fn unset_command(&mut self, id: CommandId) {
        if let Some(old) = self.commands_seen.remove(&id) {
            self.commands_by_index.remove(&(old.log_index, id));
        }
    }

    pub fn set_closed_session(&mut self, id: McpSessionId, expires_at: TimestampMs) {
        if let Some(old) = self.closed_sessions.insert(id, expires_at) {
            self.closed_by_expiry.remove(&(old, id));
        }
        self.closed_by_expiry.insert((expires_at, id));
    }

    pub fn unset_closed_session(&mut self, id: McpSessionId) {
        if let Some(old) = self.closed_sessions.remove(&id) {
            self.closed_by_expiry.remove(&(old, id));
        }
    }
}
