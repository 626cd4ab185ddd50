//! Releases content of an earlier call: its reader must still have the right, the content must have passed the checks
//! that apply to the reader now, and the reader's key is exposed first. INVARIANT: P4, P9

use std::sync::Arc;

use only1mcp_domain::data_access::DeclaredData;
use only1mcp_domain::decide::{CallInput, ConditionResults, Evidence, Hints, KeptArguments, Reason};
use only1mcp_domain::model::CallPart;
use serde_json::json;

use super::{Checks, Origin, Origins};
use crate::call::GatewayCall;
use crate::json::{Message, RpcError, code};
use crate::ports::{CallPolicy, CallerInfo, ClusterView};
use crate::session::{Event, EventReader, Session};
use crate::shared::Shared;
use crate::tasks::SessionTasks;
use crate::upstream::Connection;

pub(crate) struct Deliveries {
    policy: Arc<dyn CallPolicy>,
    cluster: Arc<dyn ClusterView>,
}

impl Deliveries {
    pub(crate) fn new(shared: &Shared) -> Self {
        Self { policy: shared.policy.clone(), cluster: shared.cluster.clone() }
    }

    /// Returns what a later read needs of the call's input. Of arguments beyond `bytes_max`, that is only the results of
    /// the conditions on them.
    pub(crate) fn input_of(
        &self,
        call: &GatewayCall,
        arguments: &str,
        hints: Option<Hints>,
        bytes_max: usize,
    ) -> CallInput {
        let kept = if arguments.len() <= bytes_max {
            KeptArguments::Text(arguments.to_owned())
        } else {
            KeptArguments::Results(ConditionResults::record(arguments, |arguments| {
                self.policy.may_read(&call.caller, &call.target.item, Some(arguments), hints);
            }))
        };
        CallInput { arguments: Some(kept), hints }
    }

    /// Errors: the content is withheld.
    pub(crate) async fn release(&self, caller: &CallerInfo, origin: &Origin) -> Result<(), RpcError> {
        self.check(caller, origin).await?;
        self.policy.expose(caller, origin.kind, &origin.item).await.map_err(|why| RpcError::refused(&why))?;
        // Only now is the state known to be fresh. The first check keeps withheld content from exposing the key.
        self.check(caller, origin).await
    }

    pub(crate) async fn release_all(&self, caller: &CallerInfo, origins: &Origins) -> Result<(), RpcError> {
        for origin in origins.iter() {
            self.release(caller, origin).await?;
        }
        Ok(())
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
        if let (Err(_), Some(id)) = (&released, message.request_id()) {
            let error = RpcError::new(code::BAD_REQUEST, "the client cannot be asked");
            let _ = Box::pin(connection.send(&error.to_object(id.raw.clone()))).await;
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

    /// Errors: the call would not be allowed to the caller now, at this address. The refusal is recorded.
    pub(crate) async fn check_right(
        &self,
        caller: &CallerInfo,
        Origin { kind, item, passed }: &Origin,
    ) -> Result<Evidence, RpcError> {
        let CallInput { arguments, hints } = &passed.input;
        if caller.server.as_ref().is_none_or(|server| server.offers(item))
            && let Some(evidence) = self.policy.may_read(
                caller,
                item,
                arguments.as_ref().map(KeptArguments::to_arguments),
                *hints,
            )
        {
            return Ok(evidence);
        }
        Err(RpcError::refused(&self.policy.refuse(caller, *kind, item, Reason::NoPermission).await))
    }

    async fn check(&self, caller: &CallerInfo, origin: &Origin) -> Result<(), RpcError> {
        let evidence = self.check_right(caller, origin).await?;
        let state = self.cluster.state();
        let declared = DeclaredData::of(&state, &caller.tenant, &origin.item);
        if let Some(Err(objection)) =
            declared.as_ref().map(|data| data.check_later_read(&origin.item, &caller.purpose))
        {
            let refused = self.policy.refuse(caller, origin.kind, &origin.item, objection.reason).await;
            return Err(RpcError::refused(&refused));
        }
        let finder = declared.and_then(|data| data.finder(CallPart::Result));
        if origin.passed.include(&Checks::required(&evidence, finder.is_some())) {
            Ok(())
        } else {
            Err(not_checked())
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
