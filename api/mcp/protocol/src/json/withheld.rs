//! The errors for answers that the pipeline withholds.

use only1mcp_domain::decide::Reason;
use only1mcp_domain::inspection::Objection;
use only1mcp_pipeline::{NotReleased, Withheld};
use serde_json::json;

use crate::json::error::{RpcError, code};

const DO_NOT_REPEAT: &str =
    "do not repeat the call as it is; ask the tool for less, or tell an administrator";

impl From<Withheld> for RpcError {
    fn from(why: Withheld) -> Self {
        match why {
            Withheld::ByRule(objection) => withheld(&objection),
            Withheld::Subjects { reason, why } => subjects_not_recorded(reason, &why),
        }
    }
}

/// The error names rule, kind and pointer, but nothing of the answer.
fn withheld(Objection { rule, reason, detail }: &Objection) -> RpcError {
    let (reason, ask) = (reason.code(), DO_NOT_REPEAT);
    let message =
        format!("the call has run, but its answer is withheld ({reason}) by rule {rule}: {detail}; {ask}");
    RpcError::new(code::REFUSED, message)
        .with_data(json!({"code": reason, "rule": rule.as_str(), "ask": ask, "retry": false}))
}

fn subjects_not_recorded(reason: Reason, why: &str) -> RpcError {
    let name = reason.code();
    let ask = if reason == Reason::InspectionFailed { DO_NOT_REPEAT } else { reason.ask() };
    RpcError::new(
        code::REFUSED,
        format!("the call has run, but its answer is withheld ({name}): {why}; {ask}"),
    )
    .with_data(json!({"code": name, "ask": ask, "retry": false}))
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
