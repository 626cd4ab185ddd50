//! Releases content that reaches a caller in another request than its call: tasks, resumed streams, parked calls and results
//! kept for approvals. It carries its origin, and is checked at the time of reading. INVARIANT: P4, P9

use std::sync::Arc;

use only1mcp_domain::decide::ActiveRule;
use only1mcp_mcp_protocol::json::{Message, RpcError};
use only1mcp_mcp_protocol::split_name;
use only1mcp_mcp_upstreams::Connection;
use only1mcp_pipeline::ports::{Admission, CallerInfo};
use only1mcp_pipeline::{NotReleased, Origins, Pipeline};

use crate::event_log::{Event, EventReader};
use crate::session::Session;
use crate::task::SessionTasks;

type FindRules = Box<dyn Fn(&CallerInfo, &str) -> Vec<Arc<ActiveRule>> + Send + Sync>;

pub struct Deliveries {
    pub pipeline: Arc<Pipeline>,
    find_rules: FindRules,
}

impl Deliveries {
    pub fn new(pipeline: Arc<Pipeline>, admission: Arc<impl Admission>) -> Self {
        let find_rules: FindRules = Box::new(move |caller, item| {
            let route = split_name(item).and_then(|(upstream, _)| admission.route(caller, &upstream, item));
            route.map(|route| admission.inspection_rules(&route.compiled, caller)).unwrap_or_default()
        });
        Self { pipeline, find_rules }
    }

    /// Returns the inspection rules for the caller's calls of `item`.
    pub fn rules_for(&self, caller: &CallerInfo, item: &str) -> Vec<Arc<ActiveRule>> {
        (self.find_rules)(caller, item)
    }

    /// Errors: the content is withheld.
    pub async fn release_all(&self, caller: &CallerInfo, origins: &Origins) -> Result<(), RpcError> {
        self.pipeline.release_all(caller, origins).await.map_err(RpcError::from)
    }

    /// Releases an upstream's message if it belongs to a task of the session. A withheld request is declined.
    pub async fn release_of_task(
        &self,
        session: Option<&Arc<Session>>,
        connection: &Connection,
        message: &Message,
    ) -> Result<Origins, RpcError> {
        let mut origins = Origins::default();
        let Some((session, task)) = session.zip(SessionTasks::named_by(message)) else { return Ok(origins) };
        let released = match session.tasks.origins_of(&connection.upstream.id, &task) {
            Some(found) => {
                found.into_iter().for_each(|origin| origins.add(origin));
                self.release_all(&session.caller, &origins).await
            }
            None => Err(NotReleased::NotChecked.into()),
        };
        if released.is_err() {
            connection.decline(message, "the client cannot be asked").await;
        }
        released.map(|()| origins)
    }

    /// Returns the next event that the caller may read. A withheld answer becomes an error, and other withheld events
    /// are skipped. While this node cannot decide the stream ends, so that the client resumes it.
    pub async fn next_event(&self, caller: &CallerInfo, reader: &mut EventReader) -> Option<Event> {
        loop {
            let event = reader.next().await?;
            let Err(error) = self.release_all(caller, &event.origins).await else { return Some(event) };
            if error.data.as_ref().and_then(|data| data.get("retry")?.as_bool()) == Some(true) {
                return None;
            }
            if event.last {
                let answer = Message::of_line(event.message)?.object;
                return Some(Event { message: error.to_response(answer.get("id")).into(), ..event });
            }
        }
    }
}
