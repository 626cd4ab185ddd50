//! The notifications and requests that an upstream sends before a call's answer.

use std::sync::Arc;

use only1mcp_domain::model::Mask;
use only1mcp_mcp_protocol::contents;
use only1mcp_mcp_protocol::json::{Kind, Message};
use only1mcp_mcp_sessions::{
    Deliveries, Outgoing, SUBJECTS_NOT_RECORDED, Session, UpstreamPool, hides_data, inspect_interim,
    notification_out, reject_server_request, request_out, without_data,
};
use only1mcp_mcp_upstreams::Connection;
use only1mcp_pipeline::held::{Held, Interim};
use only1mcp_pipeline::{CallHandle, CallInspection, InterimFormat, Origins};

use crate::ports::{CallPolicy, Refused};
use crate::request::GatewayCall;

/// Forwards a message that the upstream sends before its answer.
/// INVARIANT: P2 (nothing of it leaves before the admission is sealed).
pub(super) async fn forward_interim(
    pool: &Arc<UpstreamPool>,
    policy: &dyn CallPolicy,
    call: &GatewayCall,
    session: Option<&Arc<Session>>,
    connection: &Arc<Connection>,
    admitted: &CallHandle,
    held: Held<Message, Interim>,
) -> Result<(), Refused> {
    let mut format =
        McpInterim { deliveries: &pool.deliveries, session, connection, origins: Origins::default() };
    let Some(message) = admitted.release_interim(&mut format, held).await? else { return Ok(()) };
    let progress = call.target.progress.as_deref();
    let outgoing = match &message.kind {
        Kind::Request { .. } => request_out(session, connection, message, Some(call.sink.stream)).await,
        Kind::Notification { .. } => notification_out(pool, session, connection, message, progress)
            .map(|message| Outgoing { message, server_request: None }),
        Kind::Response { .. } => None,
    };
    let Some(outgoing) = outgoing else { return Ok(()) };
    policy.pace(&call.caller.tenant, outgoing.message.len() as u64).await;
    if !call.sink.push_from(outgoing.message, &format.origins) {
        // The client's stream has ended. The call continues.
        if let (Some(number), Some(session)) = (outgoing.server_request, session) {
            reject_server_request(session, number).await;
        }
    }
    Ok(())
}

struct McpInterim<'a> {
    deliveries: &'a Deliveries,
    session: Option<&'a Arc<Session>>,
    connection: &'a Connection,
    /// Set if the message belongs to a task.
    origins: Origins,
}

impl InterimFormat for McpInterim<'_> {
    type Message = Message;

    async fn filter(&mut self, masks: &[Arc<Mask>], message: Message) -> Option<Message> {
        self.origins = self.deliveries.release_of_task(self.session, self.connection, &message).await.ok()?;
        without_data(hides_data(masks), self.connection, message).await
    }

    fn contents(&self, message: &Message) -> Vec<String> {
        contents(message)
    }

    async fn withhold(&mut self, message: Message) {
        self.connection.decline(&message, SUBJECTS_NOT_RECORDED).await;
    }

    async fn inspect(&mut self, inspection: &CallInspection, message: Message) -> Option<Message> {
        inspect_interim(Some(inspection), self.connection, message).await
    }
}
