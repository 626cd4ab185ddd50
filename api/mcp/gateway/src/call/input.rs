//! Checks a client's answers to an upstream's questions for placeholders.

use std::collections::BTreeSet;

use bytestring::ByteString;
use only1mcp_mcp_protocol::json::{RawObject, RequestId, RpcError};
use only1mcp_mcp_sessions::{Session, server_request_number};

use crate::call::runner::CallRunner;
use crate::ports::{CallerInfo, Refused};

impl CallRunner {
    /// Errors: `json` must not reach the tool `item`. The refusal is recorded.
    async fn check_input(&self, caller: &CallerInfo, item: &str, json: &ByteString) -> Result<(), Refused> {
        let rules = self.pool.deliveries.rules_for(caller, item);
        let checked = self.pipeline.check_input(caller, item, &rules, json).await;
        checked.inspect_err(|refused| self.metrics.not_admitted(caller.tenant.as_str(), refused.reason))
    }

    /// Checks the answers that a request of 2026-07-28 carries.
    pub(crate) async fn check_input_responses(
        &self,
        caller: &CallerInfo,
        item: &str,
        params: &RawObject,
    ) -> Result<(), Refused> {
        match params.shared("inputResponses") {
            Some(json) => Box::pin(self.check_input(caller, item, &json)).await,
            None => Ok(()),
        }
    }

    /// Returns the client's response to the upstream's request `id`, or the error that the upstream gets instead.
    pub(crate) async fn checked_answer(
        &self,
        caller: &CallerInfo,
        session: &Session,
        id: &RequestId,
        answer: RawObject,
    ) -> RawObject {
        let Some(result) = answer.shared("result") else { return answer };
        for item in asking_items(session, id).unwrap_or_default() {
            if let Err(refused) = self.check_input(caller, &item, &result).await {
                return RpcError::refused(&refused).to_object(id.raw.clone());
            }
        }
        answer
    }
}

/// Returns the items whose calls may have made the request `id`; outside of a call, `UPSTREAM__*`.
fn asking_items(session: &Session, id: &RequestId) -> Option<BTreeSet<String>> {
    let request = session.server_request(server_request_number(&id.raw)?)?;
    let mut items = BTreeSet::new();
    for slot in session.slots_with_draining() {
        // The session may have moved to another replica since the request.
        let asking =
            request.connection.upgrade().filter(|asking| asking.upstream.id == slot.state.upstream.id);
        let Some(connection) = asking else { continue };
        for call in slot.active().into_iter().filter(|call| request.concerns(&connection, call.sink.stream)) {
            items.extend(call.sink.origins().iter().map(|origin| origin.item().to_owned()));
        }
    }
    if items.is_empty() {
        items.insert(format!("{}__*", request.connection.upgrade()?.upstream.id));
    }
    Some(items)
}
