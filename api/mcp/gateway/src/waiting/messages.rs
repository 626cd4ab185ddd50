//! The messages about an approval. Models read only the message, so it repeats everything in the data.

use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{RecordId, RuleId};
use only1mcp_mcp_protocol::json::{RpcError, code};
use only1mcp_pipeline::ports::{ApprovalError, PendingApproval};
use only1mcp_text::time::rfc3339_seconds;
use serde_json::{Value, json};

use crate::ports::Refused;
use crate::request::WaitMode;

pub(crate) trait ApprovalMessages {
    fn describe(&self, item: &str) -> String;

    fn data(&self) -> Value;

    /// Returns the parameters of `elicitation/create`.
    fn question(&self, item: &str, way: WaitMode) -> Value;

    /// Returns the error for a caller that does not wait.
    fn required(&self, item: &str, refused: &Refused) -> RpcError;

    fn refusal(&self, item: &str, refused: Option<&Refused>) -> RpcError;
}

impl ApprovalMessages for PendingApproval {
    fn describe(&self, item: &str) -> String {
        let Self { id, rule, ends_at, .. } = self;
        let page = self.link.as_ref().map(|link| format!(", {link}")).unwrap_or_default();
        format!(
            "{item} has not run: rule {rule} requires another person to approve it before {} (approval {id}{page})",
            rfc3339_seconds(ends_at.0)
        )
    }

    fn data(&self) -> Value {
        let mut data =
            json!({"id": self.id.as_str(), "rule": self.rule.as_str(), "ends_at_ms": self.ends_at.0});
        extend(&mut data, json!({"link": self.link}));
        data
    }

    fn question(&self, item: &str, way: WaitMode) -> Value {
        let summary = self.describe(item);
        if way == WaitMode::Page {
            let message =
                format!("{summary}. Open the page to wait: the call continues once it is approved.");
            return json!({"mode": "url", "elicitationId": self.id.as_str(), "url": self.link, "message": message});
        }
        json!({
            "message": format!("{summary}. Accept to wait: the call continues once it is approved."),
            "requestedSchema": {"type": "object", "properties": {}},
        })
    }

    fn required(&self, item: &str, refused: &Refused) -> RpcError {
        let ask = format!(
            "repeat the call with exactly the same arguments once it is approved; `only1 approval wait {}` \
             waits for that",
            self.id
        );
        let message = format!("{}. To continue (approval_required), {ask}", self.describe(item));
        reworded(refused, message, json!({"ask": ask, "approval": self.data()}))
    }

    fn refusal(&self, item: &str, refused: Option<&Refused>) -> RpcError {
        let (code, ask) = (Reason::ApprovalRefused.code(), Reason::ApprovalRefused.ask());
        let (Self { id, rule, answer, .. }, mut approval) = (self, self.data());
        extend(&mut approval, json!({"reason": answer}));
        let message = format!(
            "{item} is refused ({code}) by rule {rule}: {ask} (approval {id}, the approver says: {answer})"
        );
        let data = json!({"code": code, "ask": ask, "retry": false, "approval": approval});
        match refused {
            Some(refused) => reworded(refused, message, data),
            None => RpcError::new(code::REFUSED, message).with_data(data),
        }
    }
}

/// Returns the error for a caller whose approval has gone while it waited.
pub(crate) fn ended(item: &str, id: &RecordId) -> RpcError {
    let ask = "a new call requests approval again";
    let message = format!(
        "approval {id} of {item} has ended (approval_ended): it was withdrawn, it has expired, its rule \
         has ended, or an identical call has used it; {ask}"
    );
    RpcError::new(code::REFUSED, message).with_data(
        json!({"code": "approval_ended", "ask": ask, "retry": false, "approval": {"id": id.as_str()}}),
    )
}

pub(super) fn not_parked(item: &str, refused: &Refused, (rule, why): &(RuleId, ApprovalError)) -> RpcError {
    let (code, ask) = match why {
        ApprovalError::Foreign => (
            "approval_not_possible",
            "only the tenant's own people and services can ask for one, with keys of their own".to_owned(),
        ),
        ApprovalError::TooLarge { bytes_max } => (
            "approval_too_large",
            format!("approvers are shown at most {bytes_max} bytes of arguments: make the call smaller"),
        ),
        ApprovalError::TooMany(bound) => (
            "approvals_exhausted",
            format!("{bound}: wait for decisions, or end some with `only1 approval withdraw`"),
        ),
        ApprovalError::Unavailable => {
            ("approval_unavailable", "the cluster did not accept the request in time: call again".to_owned())
        }
        ApprovalError::Rejected(why) => ("approval_not_possible", why.clone()),
    };
    let message =
        format!("{item} needs an approval by rule {rule}, and none could be requested ({code}): {ask}");
    reworded(refused, message, json!({"code": code, "ask": ask, "retry": *why == ApprovalError::Unavailable}))
}

/// Keeps what names the recorded refusal.
fn reworded(refused: &Refused, message: String, more: Value) -> RpcError {
    let mut error = RpcError { message, ..RpcError::refused(refused) };
    error.data.iter_mut().for_each(|data| extend(data, more.clone()));
    error
}

/// Adds the members of `more` that have a value.
fn extend(data: &mut Value, more: Value) {
    if let (Value::Object(data), Value::Object(more)) = (data, more) {
        data.extend(more.into_iter().filter(|(_, value)| !value.is_null()));
    }
}
