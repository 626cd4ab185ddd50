//! The ids under which clients know tasks.

use std::collections::{BTreeSet, VecDeque};

use only1mcp_domain::decide::CallInput;
use only1mcp_domain::ids::{RecordId, UpstreamId};
use only1mcp_domain::model::Upstream;
use only1mcp_mcp_protocol::forwarded::RELATED;
use only1mcp_mcp_protocol::json::{Message, RawObject, SendState, string};
use only1mcp_mcp_protocol::split_name;
use only1mcp_mcp_upstreams::{Affinity, Connection, UpstreamSession};
use only1mcp_pipeline::{Checks, Origin};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{Duration, timeout};

use crate::task::change_note::ChangeNote;
use crate::task::parked::ParkedTask;

/// The later messages of the same connection wait too, so this is short.
const CREATION_TIMEOUT: Duration = Duration::from_secs(2);
const LISTED_MAX: usize = 64;
const EARLIER_TOOLS_MAX: usize = 256;

/// What a client's id holds. Nodes of different versions read it.
#[derive(Clone, Serialize, Deserialize)]
pub struct Task {
    pub item: String,
    /// The id at the upstream, or that of the approval for which its call is parked.
    pub id: String,
    /// When the upstream was registered. Another one may get its name.
    since: u64,
    /// When its owner was created, for the same reason.
    pub(crate) owner_since: Option<u64>,
    /// That of a parked call is kept with its result instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub input: Option<CallInput>,
    pub session: Option<UpstreamSession>,
    pub instance: Option<[u8; 8]>,
    pub affinity: Affinity,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parked: Option<ParkedTask>,
    /// For the result of an upstream's task whose arguments were changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<ChangeNote>,
    /// The id of the upstream's task that a call in this session awaits behind this one.
    #[serde(skip)]
    awaited: Option<String>,
}

impl Task {
    /// A task that the upstream has created under `id`.
    pub fn of_upstream(item: &str, id: String, connection: &Connection, sent: &SendState) -> Self {
        Self {
            session: connection.session(),
            instance: connection.instance,
            affinity: connection.affinity(sent),
            ..Self::new(item, id, &connection.upstream)
        }
    }

    pub fn parked(item: &str, approval: &RecordId, upstream: &Upstream, parked: ParkedTask) -> Self {
        Self { parked: Some(parked), ..Self::new(item, approval.to_string(), upstream) }
    }

    fn new(item: &str, id: String, upstream: &Upstream) -> Self {
        Self {
            item: item.to_owned(),
            id,
            since: upstream.created_at.0,
            owner_since: None,
            input: None,
            session: None,
            instance: None,
            affinity: Affinity::default(),
            parked: None,
            note: None,
            awaited: None,
        }
    }

    pub fn awaiting(self, own_id: &str) -> Self {
        Self { awaited: Some(own_id.to_owned()), ..self }
    }

    /// Returns the id under which its upstream knows it.
    fn own_id(&self) -> &str {
        self.awaited.as_ref().unwrap_or(&self.id)
    }

    /// What the upstream sends about its task has passed no check.
    pub fn origin(&self) -> Origin {
        Origin::of_tool(&self.item, Checks::of_input(self.input.clone().unwrap_or_default()))
    }

    pub fn upstream(&self) -> Option<UpstreamId> {
        split_name(&self.item).map(|(upstream, _)| upstream)
    }

    pub fn is_of(&self, upstream: &Upstream) -> bool {
        self.since == upstream.created_at.0
    }
}

/// A session's latest tasks by their client's ids, for `tasks/list` and for messages that name them.
#[derive(Default)]
pub struct SessionTasks {
    latest: Mutex<VecDeque<(String, Task)>>,
    /// The tools of earlier tasks. One more than [`EARLIER_TOOLS_MAX`] means that some are missing.
    earlier_tools: Mutex<BTreeSet<String>>,
    /// Has a receiver for each request that may still create a task.
    creating: watch::Sender<()>,
}

impl SessionTasks {
    /// Announces a request that may create a task, until the returned value is dropped.
    pub fn creating(&self) -> watch::Receiver<()> {
        self.creating.subscribe()
    }

    /// Delays a message about an unknown task until the requests that may create it are answered. Servers report on a task
    /// before they have answered, and its id for the client does not exist yet.
    pub(crate) async fn wait_for_creation(&self, upstream: &UpstreamId, message: &Message) {
        if Self::named_by(message).is_some_and(|own| self.shown(upstream, &own).is_none()) {
            let _ = timeout(CREATION_TIMEOUT, self.creating.closed()).await;
        }
    }

    pub fn add(&self, shown: &str, task: &Task) {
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
    pub fn ids(&self) -> Vec<String> {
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
    pub fn show_related(&self, upstream: &UpstreamId, message: &mut RawObject, member: &str) {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn task_that_is_no_longer_listed_keeps_its_origin() {
        let (tasks, upstream) = (SessionTasks::default(), UpstreamId::new("up").unwrap());
        let add = |number: usize| {
            let task = serde_json::json!({"item": format!("up__t{number}"), "id": number.to_string(), "since": 0, "affinity": {}});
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
