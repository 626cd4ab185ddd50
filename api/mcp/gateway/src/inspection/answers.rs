//! Inspects what an upstream sends for a call: its answer, and the messages before that.

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::inspection::Objection;
use only1mcp_domain::model::{InspectionRule, Place};
use serde_json::json;
use serde_json::value::RawValue;

use super::examine::CallInspection;
use crate::json::{Message, RawObject, RpcError, code};
use crate::ports::AdmittedCall;
use crate::upstream::Connection;

/// Whether a rule can change or withhold the call's answer.
pub(crate) fn guards_answers(admitted: &dyn AdmittedCall) -> bool {
    admitted.inspection().is_some_and(|inspection| inspection.rules().any(InspectionRule::guards_answers))
}

/// Returns the message for the client; `None` if it is `message` itself, which has a result or an error.
/// Errors: the answer is withheld.
pub(crate) async fn inspect_answer(
    inspection: &CallInspection,
    message: &RawObject,
    outcome: CallOutcome,
    is_task: bool,
) -> Result<Option<RawObject>, RpcError> {
    if is_task {
        // Its result would be fetched past the rules.
        return match inspection.rules().find(|rule| rule.guards_answers()) {
            Some(rule) => Err(withheld(&not_checked(rule, "it is the result of a task"))),
            None => Ok(None),
        };
    }
    let place = if outcome == CallOutcome::Success { Place::Results } else { Place::Errors };
    let member = if outcome == CallOutcome::UpstreamError { "error" } else { "result" };
    inspection.pass(place, message, member).await.map_err(|objection| withheld(&objection))
}

/// Returns what the client may get of an upstream's request or notification. A request that is held back is declined.
pub(crate) async fn inspect_interim(
    inspection: Option<&CallInspection>,
    connection: &Connection,
    message: Message,
) -> Option<Message> {
    let Some(inspection) = inspection.filter(|inspection| inspection.inspects(Place::Progress)) else {
        return Some(message);
    };
    let passed = Box::pin(inspection.pass(Place::Progress, &message.object, "params")).await;
    match passed {
        Ok(None) => Some(message),
        Ok(Some(object)) => Some(Message { kind: message.kind, object }),
        Err(_) => {
            let error =
                RpcError::new(code::BAD_REQUEST, "an inspection rule keeps this request from the client");
            let _ = Box::pin(connection.send(&error.to_object(message.request_id()?.raw.clone()))).await;
            None
        }
    }
}

impl CallInspection {
    /// Inspects one member of `message`, and returns the message with it masked; `None` if it is unchanged.
    async fn pass(
        &self,
        place: Place,
        message: &RawObject,
        member: &str,
    ) -> Result<Option<RawObject>, Objection> {
        let Some(json) = message.source(member).filter(|_| self.inspects(place)) else { return Ok(None) };
        let examination = self.examine(place, json).await;
        let objection = examination.objections(&self.scanners).into_iter().next();
        let changed_by = examination
            .findings
            .iter()
            .find_map(|found| self.rules().find(|rule| rule.id == found.rule && rule.enforces()));
        self.keep(examination.findings);
        if let Some(objection) = objection {
            return Err(objection);
        }
        let Some(changed) = examination.changed else { return Ok(None) };
        // Masked names can collide, and the gateway reads the members at the top.
        match (RawObject::parse(changed.as_str()), RawValue::from_string(changed), changed_by) {
            (Ok(_), Ok(changed), _) => Ok(Some(message.clone().with(member, changed))),
            (.., rule) => {
                let rule = rule.or_else(|| self.rules().next());
                rule.map_or(Ok(None), |rule| {
                    Err(not_checked(rule, "it is not a valid message after masking"))
                })
            }
        }
    }
}

fn not_checked(rule: &InspectionRule, why: &str) -> Objection {
    Objection {
        rule: InspectionRule::rule_id(&rule.id),
        reason: Reason::InspectionFailed,
        detail: why.to_owned(),
    }
}

/// The error names rule, kind and pointer, but nothing of the answer.
fn withheld(Objection { rule, reason, detail }: &Objection) -> RpcError {
    let (reason, ask) =
        (reason.code(), "do not repeat the call as it is; ask the tool for less, or tell an administrator");
    let message =
        format!("the call has run, but its answer is withheld ({reason}) by rule {rule}: {detail}; {ask}");
    RpcError::new(code::REFUSED, message)
        .with_data(json!({"code": reason, "rule": rule.as_str(), "ask": ask, "retry": false}))
}
