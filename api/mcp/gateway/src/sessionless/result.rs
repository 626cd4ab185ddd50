//! Answers in the form of 2026-07-28.

use futures_util::stream::BoxStream;
use http::StatusCode;
use only1mcp_mcp_protocol::Envelope;
use only1mcp_mcp_protocol::json::{Line, Message, RawObject, code, raw, string};
use only1mcp_mcp_protocol::modern::complete;

use super::state::SessionlessHandler;

/// A message for the client. The last one has a status.
pub(super) type Step = (Line, Option<StatusCode>);
pub(crate) type Steps = BoxStream<'static, Step>;

/// Begins the key of a question to open an address. The log index at which it was asked follows.
pub(super) const OPEN_URL: &str = "only1mcp-url-";

pub(crate) fn status_of(error: i64) -> StatusCode {
    match error {
        code::METHOD_NOT_FOUND => StatusCode::NOT_FOUND,
        code::HEADER_MISMATCH | code::MISSING_CAPABILITY | code::UNSUPPORTED_VERSION => {
            StatusCode::BAD_REQUEST
        }
        _ => StatusCode::OK,
    }
}

pub(super) fn input_required(questions: &RawObject) -> RawObject {
    RawObject::default()
        .with("resultType", string("input_required"))
        .with("inputRequests", questions.to_raw())
}

pub(super) fn result_step(envelope: &Envelope, mut result: RawObject) -> Step {
    complete(&envelope.method, &mut result);
    let answer = Message::with_result(raw(&())).object.with("id", envelope.id.clone());
    (answer.to_line_with("result", &result), Some(StatusCode::OK))
}

impl SessionlessHandler {
    /// Turns an answer of the earlier versions into the one for this request.
    pub(super) fn last_step(&self, envelope: &Envelope, answer: impl Into<Line>) -> Step {
        let answer = Message::of_line(answer.into()).map(|message| message.object).unwrap_or_default();
        let Some(mut error) = answer.object("error") else {
            return result_step(envelope, answer.object("result").unwrap_or_default());
        };
        let number = error.sorted("code").as_i64().unwrap_or(0);
        if number == code::URL_REQUIRED
            && let Some(asked) = error.object("data").and_then(|data| data.array("elicitations"))
        {
            let (index, mut questions) = (self.cluster.state().last_applied, RawObject::default());
            for (at, params) in asked.iter().take(only1mcp_domain::limits::LIST_MAX).enumerate() {
                questions.set(
                    &format!("{OPEN_URL}{index}-{at}"),
                    RawObject::default()
                        .with("method", string("elicitation/create"))
                        .with("params", params.clone())
                        .to_raw(),
                );
            }
            return result_step(envelope, input_required(&questions));
        }
        if number == code::RESOURCE_NOT_FOUND {
            error.set("code", raw(&code::INVALID_PARAMS));
        }
        (answer.with("id", envelope.id.clone()).to_line_with("error", &error), Some(status_of(number)))
    }
}
