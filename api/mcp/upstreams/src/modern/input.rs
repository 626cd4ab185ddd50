//! Repeats a request until its result needs no more input, and asks the client in between. All rounds are one call, and
//! the upstream's `requestState` never leaves the node.

use only1mcp_mcp_protocol::json::{Message, RawObject, number, request, string};
use only1mcp_mcp_protocol::modern::{ALL_QUESTIONS, QUESTIONS};
use tokio::sync::oneshot;
use tokio::time::{Duration, sleep};

use super::ModernLink;
use super::link::CallContext;
use crate::error::UpstreamError;
use crate::exchange::{Inbound, number_of};

const ROUNDS_MAX: usize = 32;
/// The pause before a round for which nothing was asked.
const PAUSE: Duration = Duration::from_millis(250);

impl ModernLink {
    pub(super) async fn with_input(
        &self,
        method: &str,
        mut first: RawObject,
        to: &CallContext<'_>,
    ) -> Result<Message, UpstreamError> {
        // Policy has judged the arguments, and a state from elsewhere could stand for others.
        first.remove("requestState");
        if !self.has_modern_client {
            first.remove("inputResponses");
        }
        let mut params = first.clone();
        first.remove("inputResponses");
        for _ in 0..ROUNDS_MAX {
            let answer = self.round(method, &params, to).await?;
            let needs_input =
                |result: &RawObject| result.text("resultType").as_deref() == Some("input_required");
            let Some(result) = answer.object.object("result").filter(needs_input) else { return Ok(answer) };
            to.send_state.started();
            let responses = self.ask_all(&result.object("inputRequests").unwrap_or_default(), to).await?;
            params = first.clone();
            if responses.names().next().is_some() {
                params.set("inputResponses", responses.to_raw())
            } else {
                sleep(PAUSE).await
            }
            if let Some(state) = result.get("requestState") {
                params.set("requestState", state.to_owned());
            }
        }
        Err(UpstreamError::Protocol { why: "it requested input too many times" })
    }

    pub(super) async fn ask_all(
        &self,
        questions: &RawObject,
        to: &CallContext<'_>,
    ) -> Result<RawObject, UpstreamError> {
        if self.has_modern_client && questions.names().next().is_some() {
            return self
                .send_question(
                    ALL_QUESTIONS,
                    RawObject::default().with("inputRequests", questions.to_raw()),
                    to,
                )
                .await;
        }
        let mut responses = RawObject::default();
        for name in questions.names() {
            responses
                .set(name, self.ask_client(&questions.object(name).unwrap_or_default(), to).await?.to_raw());
        }
        Ok(responses)
    }

    async fn ask_client(
        &self,
        question: &RawObject,
        to: &CallContext<'_>,
    ) -> Result<RawObject, UpstreamError> {
        let method = question.text("method").unwrap_or_default();
        let is_offered =
            |(known, needs): &(&str, &str)| *known == method && self.capabilities.source(needs).is_some();
        if !QUESTIONS.iter().any(is_offered) {
            return Err(UpstreamError::NoInput);
        }
        self.send_question(&method, question.object("params").unwrap_or_default(), to).await
    }

    async fn send_question(
        &self,
        method: &str,
        mut params: RawObject,
        to: &CallContext<'_>,
    ) -> Result<RawObject, UpstreamError> {
        let id = self.next_id();
        // Clients of 2025-11-25 require it.
        if params.text("mode").as_deref() == Some("url") && params.source("elicitationId").is_none() {
            params.set("elicitationId", string(&id.to_string()));
        }
        let asked = Message::parse(request(number(id), method, params.to_raw()).to_raw().get());
        let (sender, answer) = oneshot::channel();
        {
            let questions = &mut self.kept().questions;
            questions.retain(|_, waiting| !waiting.is_closed());
            questions.insert(id, sender);
        }
        to.inbox.put(Inbound::Interim(asked.map_err(|_| UpstreamError::NoInput)?));
        answer.await.ok().and_then(|answer| answer.object("result")).ok_or(UpstreamError::NoInput)
    }

    /// Takes a client's answer. Its notifications have no session to go to.
    pub(crate) fn take_answer(&self, object: &RawObject) {
        if let Some(waiting) =
            object.get("id").and_then(number_of).and_then(|id| self.kept().questions.remove(&id))
        {
            let _ = waiting.send(object.clone());
        }
    }
}
