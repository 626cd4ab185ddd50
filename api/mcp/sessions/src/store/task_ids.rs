//! Encrypts tasks into the ids that clients get, and reads those ids.

use std::sync::Arc;

use only1mcp_domain::agent::AgentId;
use only1mcp_pipeline::ports::CallerInfo;

use crate::session::Session;
use crate::store::state::SessionStore;
use crate::task::Task;

impl SessionStore {
    /// Returns the client's id of a new task, and lists it in the client's session.
    pub fn show_task(
        &self,
        caller: &CallerInfo,
        session: Option<&Arc<Session>>,
        task: &Task,
    ) -> Option<String> {
        let mut task = task.clone();
        task.owner_since = self.owner_since(caller);
        let shown = self.session_control.token_key()?.encrypt_value(&owner(caller), &task)?;
        if let Some(session) = session.filter(|session| !session.is_implied()) {
            session.tasks.add(&shown, &task);
            self.copy_session(session);
        }
        Some(shown)
    }

    pub fn open_task(&self, caller: &CallerInfo, shown: &str) -> Option<Task> {
        let task: Task = self.session_control.token_key()?.decrypt_value(&owner(caller), shown)?;
        (task.owner_since == self.owner_since(caller)).then_some(task)
    }

    fn owner_since(&self, CallerInfo { identity, .. }: &CallerInfo) -> Option<u64> {
        let key = (identity.tenant.clone(), identity.principal.clone());
        self.cluster.state().principals.get(&key).map(|principal| principal.value.created_at.0)
    }

    pub fn remember_tasks(&self, session: &Session, ids: &[String]) {
        for shown in ids {
            self.open_task(&session.caller, shown).iter().for_each(|task| session.tasks.add(shown, task));
        }
    }
}

/// A task outlives a login, so it belongs to the principal and its agent, or lack of one, and not to a key.
fn owner(caller: &CallerInfo) -> String {
    let agent = caller.identity.agent.as_ref().map_or("", AgentId::as_str);
    format!("agent task {} {} {} {agent}", caller.tenant, caller.identity.tenant, caller.identity.principal)
}
