//! Passes a client's answers on to the upstreams that asked.

use std::sync::Arc;

use only1mcp_mcp_protocol::forwarded;
use only1mcp_mcp_protocol::json::{RawObject, RequestId};
use only1mcp_mcp_upstreams::Connection;

use crate::pool::connections::UpstreamPool;
use crate::pool::relay::server_request_number;
use crate::session::Session;

impl UpstreamPool {
    /// Forwards the client's answer to an upstream's request.
    pub fn forward_client_answer(&self, session: &Session, id: &RequestId, mut object: RawObject) {
        session.tasks.own_related(&mut object);
        let Some(server_request) =
            server_request_number(&id.raw).and_then(|number| session.take_server_request(number))
        else {
            return;
        };
        for slot in session.slots() {
            let Some(connection) = slot.open_connection() else { continue };
            let waiting = slot
                .active()
                .into_iter()
                .filter(|call| server_request.concerns(&connection, call.sink.stream));
            waiting.for_each(|call| call.silence.interrupt());
        }
        self.send_to_upstream(
            server_request.connection.upgrade(),
            forwarded::answer(server_request.id, &object),
        );
    }

    /// Sends a message to an upstream in the background, so that the client does not wait for it.
    fn send_to_upstream(&self, connection: Option<Arc<Connection>>, object: RawObject) {
        let Some(connection) = connection else { return };
        self.lifecycle.tasks.spawn(async move {
            if let Err(error) = connection.send_for_call(&object).await {
                tracing::debug!(upstream = %connection.upstream.id, %error, "an upstream did not accept a message");
            }
        });
    }
}
