//! The ids under which clients know tasks.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use only1mcp_domain::agent::AgentId;
use only1mcp_domain::decide::CallInput;
use only1mcp_domain::ids::{RecordId, UpstreamId};
use only1mcp_domain::model::Upstream;
use only1mcp_pipeline::CallHandle;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{Duration, timeout};

use crate::call::GatewayCall;
use crate::delivery::{Checks, Origin};
use crate::dispatch::Dispatcher;
use crate::inspection::ChangeNote;
use crate::json::{Message, RawObject, SendState, string};
use crate::ports::CallerInfo;
use crate::protocol::forwarded::RELATED;
use crate::protocol::{Method, split_name};
use crate::session::Session;
use crate::upstream::{Affinity, Connection, UpstreamError, UpstreamSession};
use crate::waiting::ParkedTask;

/// The later messages of the same connection wait too, so this is short.
const CREATION_TIMEOUT: Duration = Duration::from_secs(2);
const LISTED_MAX: usize = 64;
const EARLIER_TOOLS_MAX: usize = 256;
/// The largest arguments that an id holds.
const ARGUMENTS_BYTES_MAX: usize = 512;

/// What a client's id holds. Nodes of different versions read it.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Task {
    pub(crate) item: String,
    /// The id at the upstream, or that of the approval for which its call is parked.
    pub(crate) id: String,
    /// When the upstream was registered. Another one may get its name.
    since: u64,
    /// When its owner was created, for the same reason. Ids from earlier versions lack it.
    #[serde(default)]
    owner_since: Option<u64>,
    /// That of a parked call is kept with its result instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    input: Option<CallInput>,
    pub(super) session: Option<UpstreamSession>,
    pub(super) instance: Option<[u8; 8]>,
    #[serde(default)]
    pub(super) affinity: Affinity,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) parked: Option<ParkedTask>,
    /// For the result of an upstream's task whose arguments were changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) note: Option<ChangeNote>,
    /// The id of the upstream's task that a call in this session awaits behind this one.
    #[serde(skip)]
    awaited: Option<String>,
}

impl Task {
    pub(crate) fn parked(item: &str, approval: &RecordId, upstream: &Upstream, parked: ParkedTask) -> Self {
        let (item, id, since) = (item.to_owned(), approval.to_string(), upstream.created_at.0);
        Self {
            item,
            id,
            since,
            owner_since: None,
            input: None,
            session: None,
            instance: None,
            affinity: Affinity::default(),
            parked: Some(parked),
            note: None,
            awaited: None,
        }
    }

    pub(crate) fn awaiting(self, own_id: &str) -> Self {
        Self { awaited: Some(own_id.to_owned()), ..self }
    }

    /// Returns the id under which its upstream knows it.
    fn own_id(&self) -> &str {
        self.awaited.as_ref().unwrap_or(&self.id)
    }

    /// What the upstream sends about its task has passed no check.
    pub(super) fn origin(&self) -> Origin {
        Origin::of_tool(&self.item, Checks::of_input(self.input.clone().unwrap_or_default()))
    }

    pub(super) fn upstream(&self) -> Option<UpstreamId> {
        split_name(&self.item).map(|(upstream, _)| upstream)
    }

    pub(super) fn is_of(&self, upstream: &Upstream) -> bool {
        self.since == upstream.created_at.0
    }
}

/// A session's latest tasks by their client's ids, for `tasks/list` and for messages that name them.
#[derive(Default)]
pub(crate) struct SessionTasks {
    latest: Mutex<VecDeque<(String, Task)>>,
    /// The tools of earlier tasks. One more than [`EARLIER_TOOLS_MAX`] means that some are missing.
    earlier_tools: Mutex<BTreeSet<String>>,
    /// Has a receiver for each request that may still create a task.
    creating: watch::Sender<()>,
}

impl SessionTasks {
    /// Announces a request that may create a task, until the returned value is dropped.
    pub(crate) fn creating(&self) -> watch::Receiver<()> {
        self.creating.subscribe()
    }

    /// Delays a message about an unknown task until the requests that may create it are answered. Servers report on a task
    /// before they have answered, and its id for the client does not exist yet.
    pub(crate) async fn wait_for_creation(&self, upstream: &UpstreamId, message: &Message) {
        if Self::named_by(message).is_some_and(|own| self.shown(upstream, &own).is_none()) {
            let _ = timeout(CREATION_TIMEOUT, self.creating.closed()).await;
        }
    }

    pub(super) fn add(&self, shown: &str, task: &Task) {
        let mut all = self.latest.lock();
        if all.iter().all(|(known, _)| known != shown) {
            all.push_front((shown.to_owned(), task.clone()));
        }
        if let Some((_, oldest)) = all.remove(LISTED_MAX) {
            let mut earlier = self.earlier_tools.lock();
            if earlier.len() <= EARLIER_TOOLS_MAX {
                earlier.insert(oldest.item);
            }
        }
    }

    /// Oldest first.
    pub(crate) fn ids(&self) -> Vec<String> {
        self.latest.lock().iter().rev().map(|(shown, _)| shown.clone()).collect()
    }

    pub(crate) fn shown(&self, upstream: &UpstreamId, own: &str) -> Option<String> {
        let is_it =
            |(_, task): &&(String, Task)| task.own_id() == own && task.upstream().as_ref() == Some(upstream);
        self.latest.lock().iter().find(is_it).map(|(shown, _)| shown.clone())
    }

    /// Returns where a message about the upstream's task `own` may come from. An unknown task may be any earlier one.
    /// `None` if there are too many of those.
    pub(crate) fn origins_of(&self, upstream: &UpstreamId, own: &str) -> Option<Vec<Origin>> {
        let is_of_upstream = |item: &str| split_name(item).is_some_and(|(id, _)| id == *upstream);
        if let Some((_, task)) =
            self.latest.lock().iter().find(|(_, task)| task.own_id() == own && is_of_upstream(&task.item))
        {
            // Messages about an awaited task pass the checks of the call that awaits it.
            return Some(task.awaited.is_none().then(|| task.origin()).into_iter().collect());
        }
        let earlier = self.earlier_tools.lock();
        let tools = earlier.iter().filter(|item| is_of_upstream(item));
        (earlier.len() <= EARLIER_TOOLS_MAX)
            .then(|| tools.map(|item| Origin::of_tool(item, Checks::default())).collect())
    }

    /// Returns the task to which an upstream's request or notification belongs.
    pub(crate) fn named_by(message: &Message) -> Option<String> {
        let params = message.object.inner("params")?;
        params.text("taskId").or_else(|| params.object("_meta")?.object(RELATED)?.text("taskId"))
    }

    /// Names the task to which an upstream's message belongs as the client knows it.
    pub(crate) fn show_related(&self, upstream: &UpstreamId, message: &mut RawObject, member: &str) {
        rename_related(message, member, |own| self.shown(upstream, own));
    }

    /// Does the reverse for a client's answer.
    pub(crate) fn own_related(&self, answer: &mut RawObject) {
        rename_related(answer, "result", |named| {
            self.latest
                .lock()
                .iter()
                .find(|(shown, _)| shown == named)
                .map(|(_, task)| task.own_id().to_owned())
        });
    }
}

fn rename_related(message: &mut RawObject, member: &str, rename: impl Fn(&str) -> Option<String>) {
    if let Some(mut holder) = message.object(member)
        && let Some(related) = holder.object("_meta").and_then(|meta| meta.object(RELATED))
        && let Some(id) = related.text("taskId").and_then(|id| rename(&id))
    {
        holder.set_meta(RELATED, related.with("taskId", string(&id)).to_raw());
        message.set(member, holder.to_raw());
    }
}

/// A task outlives a login, so it belongs to the principal and its agent, or lack of one, and not to a key.
fn owner(caller: &CallerInfo) -> String {
    let agent = caller.identity.agent.as_ref().map_or("", AgentId::as_str);
    format!("agent {} {agent}", owner_before_agents(caller))
}

/// The owner of the ids that are issued below feature level 31.
fn owner_before_agents(caller: &CallerInfo) -> String {
    format!("task {} {} {}", caller.tenant, caller.identity.tenant, caller.identity.principal)
}

impl GatewayCall {
    /// Returns the upstream's id if the result is a task.
    pub(crate) fn created_task(&self, result: &RawObject) -> Option<String> {
        match self.target.method {
            Method::CallTool if self.is_sessionless => {
                result.text("taskId").filter(|_| result.sorted("resultType") == "task")
            }
            Method::CallTool => {
                self.target.params.source("task").and_then(|_| result.object("task")?.text("taskId"))
            }
            _ => None,
        }
    }
}

impl Dispatcher {
    /// Puts the client's id into the result that has created a task.
    pub(crate) fn hand_out_task(
        &self,
        call: &GatewayCall,
        admitted: &CallHandle,
        connection: &Connection,
        sent: &SendState,
        id: String,
        result: &mut RawObject,
    ) -> Result<(), UpstreamError> {
        let mut task = Task {
            item: call.target.item.clone(),
            id,
            since: connection.upstream.created_at.0,
            owner_since: None,
            input: None,
            session: connection.session(),
            instance: connection.instance,
            affinity: connection.affinity(sent),
            parked: None,
            note: ChangeNote::of(call, admitted),
            awaited: None,
        };
        let hints = call.sink.origins().passed_by(&task.item).input.hints;
        // A long id of the upstream leaves no space for arguments.
        let shown = [ARGUMENTS_BYTES_MAX, 0].into_iter().find_map(|bytes_max| {
            task.input = Some(self.pipeline.input_of(&call.as_received(), admitted, hints, bytes_max));
            if bytes_max == 0 {
                task.note = task.note.take().map(|_| ChangeNote::default());
            }
            self.show_task(&call.caller, call.session.as_ref(), &task)
        });
        let shown = shown.ok_or(UpstreamError::Protocol { why: "the id of its task is too long" })?;
        connection.keep_session(true);
        match result.object("task").filter(|_| !call.is_sessionless) {
            Some(inner) => result.set("task", inner.with("taskId", string(&shown)).to_raw()),
            None => result.set("taskId", string(&shown)),
        }
        Ok(())
    }

    /// Returns the client's id of a new task, and lists it in the client's session.
    pub(crate) fn show_task(
        &self,
        caller: &CallerInfo,
        session: Option<&Arc<Session>>,
        task: &Task,
    ) -> Option<String> {
        let task = &Task { owner_since: self.owner_since(caller), ..task.clone() };
        let has_agents = caller.identity.agent.is_some() || self.cluster.state().records_agents();
        let bound = if has_agents { owner(caller) } else { owner_before_agents(caller) };
        let shown = self.session_control.token_key()?.encrypt_value(&bound, task)?;
        if let Some(session) = session.filter(|session| !session.is_implied()) {
            session.tasks.add(&shown, task);
            self.store.copy_session(session);
        }
        Some(shown)
    }

    pub(super) fn open_task(&self, caller: &CallerInfo, shown: &str) -> Option<Task> {
        let key = self.session_control.token_key()?;
        let open = |bound: String| key.decrypt_value::<Task>(&bound, shown);
        let task = open(owner(caller)).or_else(|| open(owner_before_agents(caller)))?;
        (task.owner_since.is_none() || task.owner_since == self.owner_since(caller)).then_some(task)
    }

    fn owner_since(&self, CallerInfo { identity, .. }: &CallerInfo) -> Option<u64> {
        let key = (identity.tenant.clone(), identity.principal.clone());
        self.cluster.state().principals.get(&key).map(|principal| principal.value.created_at.0)
    }

    pub(crate) fn remember_tasks(&self, session: &Session, ids: &[String]) {
        for shown in ids {
            self.open_task(&session.caller, shown).iter().for_each(|task| session.tasks.add(shown, task));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn task_that_is_no_longer_listed_keeps_its_origin() {
        let (tasks, upstream) = (SessionTasks::default(), UpstreamId::new("up").unwrap());
        let add = |number: usize| {
            let task =
                serde_json::json!({"item": format!("up__t{number}"), "id": number.to_string(), "since": 0});
            tasks.add(&number.to_string(), &serde_json::from_value(task).unwrap());
        };
        (0..LISTED_MAX).for_each(add);
        assert!(tasks.origins_of(&upstream, "new").unwrap().is_empty());
        (LISTED_MAX..LISTED_MAX + EARLIER_TOOLS_MAX).for_each(add);
        assert_eq!(tasks.origins_of(&upstream, "0").unwrap().len(), EARLIER_TOOLS_MAX);
        add(usize::MAX);
        assert!(tasks.origins_of(&upstream, "0").is_none());
    }
}
