//! The table of sessions whose home is this node.

use std::sync::{Arc, Weak};

use foldhash::HashMap;
use only1mcp_domain::ids::{McpSessionId, PrincipalId, TenantId};
use only1mcp_mcp_runtime::Config;
use parking_lot::Mutex;

use crate::session::Session;

type Owner = (TenantId, PrincipalId);

#[derive(Default)]
struct SessionTable {
    sessions: HashMap<McpSessionId, Arc<Session>>,
    per_owner: HashMap<Owner, usize>,
    /// Sessions that have another home now. Each ends with its last call here.
    retired: HashMap<McpSessionId, Weak<Session>>,
}

/// This limit on sessions is reached.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SessionLimitReached(pub usize);

#[derive(Default)]
pub struct Sessions(Mutex<SessionTable>);

fn owner(session: &Session) -> Owner {
    (session.caller.identity.tenant.clone(), session.caller.identity.principal.clone())
}

impl Sessions {
    /// Returns the session, or the one with its id that was there first.
    pub fn insert(
        &self,
        session: Arc<Session>,
        config: &Config,
    ) -> Result<Arc<Session>, SessionLimitReached> {
        let mut table = self.0.lock();
        if let Some(first) = table.sessions.get(&session.id) {
            return Ok(first.clone());
        }
        let of_owner = table.per_owner.get(&owner(&session)).copied().unwrap_or(0);
        let limits =
            [(table.sessions.len(), config.sessions_max), (of_owner, config.sessions_per_principal_max)];
        if let Some((_, max)) = limits.into_iter().find(|(count, max)| count >= max) {
            return Err(SessionLimitReached(max));
        }
        *table.per_owner.entry(owner(&session)).or_default() += 1;
        table.sessions.insert(session.id, session.clone());
        Ok(session)
    }

    pub fn get(&self, id: McpSessionId) -> Option<Arc<Session>> {
        self.0.lock().sessions.get(&id).cloned()
    }

    pub(crate) fn remove(&self, id: McpSessionId) -> Option<Arc<Session>> {
        let mut table = self.0.lock();
        let session = table.sessions.remove(&id)?;
        let owner = owner(&session);
        if let Some(count) = table.per_owner.get_mut(&owner) {
            *count -= 1;
            if *count == 0 {
                table.per_owner.remove(&owner);
            }
        }
        Some(session)
    }

    pub fn retire(&self, id: McpSessionId) {
        let Some(session) = self.get(id) else { return };
        self.0.lock().retired.insert(id, Arc::downgrade(&session));
        self.remove(id);
        session.retire();
    }

    pub fn retired(&self, id: McpSessionId) -> Option<Arc<Session>> {
        self.0.lock().retired.get(&id)?.upgrade()
    }

    pub fn all_retired(&self) -> Vec<Arc<Session>> {
        self.0.lock().retired.values().filter_map(Weak::upgrade).collect()
    }

    pub fn forget_ended(&self) {
        self.0.lock().retired.retain(|_, session| session.strong_count() > 0);
    }

    pub fn all(&self) -> Vec<Arc<Session>> {
        self.0.lock().sessions.values().cloned().collect()
    }

    pub fn count(&self) -> usize {
        self.0.lock().sessions.len()
    }

    /// Returns the most sessions that one principal has.
    pub fn most_of_one_owner(&self) -> usize {
        self.0.lock().per_owner.values().copied().max().unwrap_or(0)
    }
}
