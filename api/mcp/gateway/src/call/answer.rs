//! A JSON-RPC response as the pipeline reads and masks it.

use std::sync::Arc;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::model::{Mask, Upstream};
use only1mcp_mcp_protocol::json::{Message, RawObject, RpcError, SendState};
use only1mcp_mcp_protocol::tokens::result_tokens;
use only1mcp_mcp_protocol::{Method, extensions, with_extensions, with_member};
use only1mcp_mcp_upstreams::UpstreamError;
use only1mcp_pipeline::{Answer, AnswerFormat, Masked, Work, estimate_tokens};

use crate::call::rejection::{has_unreadable_arguments, is_rejecting_error, is_rejecting_result};
use crate::catalog::{Catalog, challenge_in};
use crate::failure::upstream_failure;
use crate::mask;
use crate::mask::mask_answer;
use crate::request::GatewayCall;

/// A response with either a result that is an object, or an error.
pub(super) struct McpAnswer {
    pub(super) object: RawObject,
    /// The members of its result.
    pub(super) result: Option<RawObject>,
    pub(super) outcome: CallOutcome,
    /// The upstream's id of the task that the call created.
    pub(super) task: Option<String>,
    /// The `WWW-Authenticate` with which it failed, if the gateway has a token to give.
    pub(super) challenge: Option<String>,
    work: Work,
}

impl McpAnswer {
    fn member(&self) -> &'static str {
        if self.outcome == CallOutcome::UpstreamError { "error" } else { "result" }
    }

    fn replaced_by(&self, mut object: RawObject) -> Self {
        let result = object.take_object("result");
        let (task, challenge) = (self.task.clone(), self.challenge.clone());
        Self { object, result, outcome: self.outcome, task, challenge, work: self.work }
    }
}

impl Answer for McpAnswer {
    fn outcome(&self) -> CallOutcome {
        self.outcome
    }

    fn is_deferred(&self) -> bool {
        self.task.is_some()
    }

    fn work(&self) -> Work {
        self.work
    }

    fn error_data(&self) -> Option<String> {
        Some(self.object.object("error")?.source("data")?.to_owned())
    }

    fn body(&self) -> &str {
        self.object.source(self.member()).unwrap_or_default()
    }

    fn tokens(&self) -> u64 {
        self.result.as_ref().map_or_else(|| estimate_tokens(self.body()), result_tokens)
    }

    fn with_body(&self, json: String) -> Option<Self> {
        with_member(&self.object, self.member(), json).map(|object| self.replaced_by(object))
    }

    fn extensions(&self) -> Option<String> {
        extensions(&self.object)
    }

    fn with_extensions(&self, json: String) -> Option<Self> {
        with_extensions(&self.object, json).map(|object| self.replaced_by(object))
    }
}

pub(super) struct McpFormat<'a> {
    pub(super) catalog: &'a Arc<Catalog>,
    pub(super) call: &'a GatewayCall,
    pub(super) upstream: &'a Arc<Upstream>,
    pub(super) sent: &'a SendState,
}

impl McpFormat<'_> {
    fn work(&self, outcome: CallOutcome, object: &RawObject, result: Option<&RawObject>) -> Work {
        let target = &self.call.target;
        let rejects = || match result {
            Some(result) => is_rejecting_result(result, &target.own_name),
            None => object.object("error").is_some_and(|error| is_rejecting_error(&error, target.method)),
        };
        if outcome != CallOutcome::Success
            && !self.sent.has_started()
            && (!self.sent.may_have_run() || rejects())
        {
            return Work::Rejected;
        }
        if outcome == CallOutcome::ToolError
            && !self.sent.has_started()
            && result.is_some_and(has_unreadable_arguments)
        {
            return Work::UnreadableArguments;
        }
        match target.method {
            Method::CallTool | Method::GetPrompt | Method::ReadResource => Work::Ran,
            Method::Subscribe
            | Method::Unsubscribe
            | Method::Complete
            | Method::GetSkill
            | Method::ReadDirectory => Work::Auxiliary,
        }
    }
}

impl AnswerFormat for McpFormat<'_> {
    type Message = Message;
    type Answer = McpAnswer;
    type Error = RpcError;

    fn read(&self, message: Message) -> Result<McpAnswer, RpcError> {
        let (call, mut object) = (self.call, message.object);
        let result = object.take_object("result");
        let outcome = match (object.source("result"), &result, object.source("error")) {
            (Some(_), Some(result), None) => {
                let is_error = call.target.method == Method::CallTool && result.is_true("isError");
                if is_error { CallOutcome::ToolError } else { CallOutcome::Success }
            }
            (None, None, Some(_)) => CallOutcome::UpstreamError,
            _ => {
                let error = UpstreamError::Protocol { why: "its answer is neither a result nor an error" };
                return Err(upstream_failure(&error, call.upstream(), call.session.as_deref()));
            }
        };
        let task = result.as_ref().and_then(|result| call.created_task(result));
        let work = self.work(outcome, &object, result.as_ref());
        let challenge = match (&result, outcome) {
            (_, CallOutcome::Success) => None,
            _ if self.upstream.handling.oauth.is_none() => None,
            (Some(result), _) => challenge_in(result),
            (None, _) => object.object("error").and_then(|error| challenge_in(&error)),
        };
        Ok(McpAnswer { object, result, outcome, task, challenge, work })
    }

    async fn mask(&self, masks: &[Arc<Mask>], answer: &McpAnswer) -> Masked<McpAnswer, RpcError> {
        let masked = if answer.is_deferred() {
            mask::Masked::of_task()
        } else {
            let (whole, is_success) = (answer.object.clone(), answer.outcome == CallOutcome::Success);
            Box::pin(mask_answer(self.catalog, self.call, self.upstream, masks, whole, is_success)).await
        };
        let answer = masked.answer.map(|changed| changed.map(|object| answer.replaced_by(object)));
        Masked { answer, taken_out: masked.taken_out, not_checked: masked.not_checked }
    }
}
