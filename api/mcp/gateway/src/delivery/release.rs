//! Releases messages of tasks and events of resumed streams through the pipeline. INVARIANT: P4, P9

use std::sync::Arc;

use only1mcp_pipeline::{NotReleased, Origins, Pipeline};
use serde_json::json;

use crate::call::Admitter;
use crate::inspection::decline;
use crate::json::{Message, RpcError, code};
use crate::ports::CallerInfo;
use crate::session::{Event, EventReader, Session};
use crate::shared::Shared;
use crate::tasks::SessionTasks;
use crate::upstream::Connection;

pub(crate) struct Deliveries {
    pub(crate) pipeline: Arc<Pipeline>,
    pub(crate) admission: Arc<dyn Admitter>,
}

impl Deliveries {
    pub(crate) fn new(shared: &Shared) -> Self {
        Self { pipeline: shared.pipeline.clone(), admission: shared.admission.clone() }
    }

    /// Errors: the content is withheld.
    pub(crate) async fn release_all(&self, caller: &CallerInfo, origins: &Origins) -> Result<(), RpcError> {
        self.pipeline.release_all(caller, origins).await.map_err(RpcError::from)
    }

    /// Releases an upstream's message if it belongs to a task of the session. A withheld request is declined.
    pub(crate) async fn release_of_task(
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
            None => Err(not_checked()),
        };
        if released.is_err() {
            decline(connection, message, "the client cannot be asked").await;
        }
        released.map(|()| origins)
    }

    /// Returns the next event that the caller may read. A withheld answer becomes an error, and other withheld events
    /// are skipped. While this node cannot decide the stream ends, so that the client resumes it.
    pub(crate) async fn next_event(&self, caller: &CallerInfo, reader: &mut EventReader) -> Option<Event> {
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

impl From<NotReleased> for RpcError {
    fn from(why: NotReleased) -> Self {
        match why {
            NotReleased::Refused(refused) => Self::refused(&refused),
            NotReleased::NotChecked => not_checked(),
        }
    }
}

fn not_checked() -> RpcError {
    let (reason, ask) = ("answer_not_checked", "make a new call, if it is safe to repeat");
    let message = format!(
        "the call has run, but its answer is withheld ({reason}): it has not passed a mask, inspection rule or data \
         declaration that applies now; {ask}"
    );
    RpcError::new(code::REFUSED, message).with_data(json!({"code": reason, "ask": ask, "retry": false}))
}
