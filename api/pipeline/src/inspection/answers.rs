//! Inspects what an upstream sends for a call: its answer, and the messages before that.

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::inspection::Objection;
use only1mcp_domain::model::{InspectionRule, Place};

use super::examine::CallInspection;
use super::repetition::Repetition;
use crate::Answer;

/// Returns the answer for the client; `None` if it is unchanged.
/// Errors: the answer is withheld.
pub(crate) async fn inspect_answer<A: Answer>(
    inspection: &CallInspection,
    answer: &A,
) -> Result<Option<A>, Objection> {
    if answer.is_deferred() {
        return inspection.skip_task_result().map_or(Ok(None), Err);
    }
    let place = if answer.outcome() == CallOutcome::Success { Place::Results } else { Place::Errors };
    let masked = inspection.pass(place, answer.body(), |json| answer.with_body(json)).await?;
    let Some(extensions) = answer.extensions() else { return Ok(masked) };
    let current = masked.as_ref().unwrap_or(answer);
    let with_extensions = inspection.pass(place, &extensions, |json| current.with_extensions(json)).await?;
    Ok(with_extensions.or(masked))
}

impl CallInspection {
    /// Inspects the content of a message. Returns `None` if it is unchanged, or else the message that `rebuild` makes of
    /// the masked content.
    /// Errors: the message is withheld, because a rule objects or `rebuild` returns `None`.
    pub async fn pass<T>(
        &self,
        place: Place,
        json: &str,
        rebuild: impl FnOnce(String) -> Option<T>,
    ) -> Result<Option<T>, Objection> {
        self.pass_with(place, json, true, None, rebuild).await
    }

    /// Like [`Self::pass`]. External checkers need not be asked about a message whose texts they get separately.
    /// `repetition` is set for a message that repeats earlier texts.
    pub async fn pass_with<T>(
        &self,
        place: Place,
        json: &str,
        asks_checkers: bool,
        repetition: Option<&mut Repetition>,
        rebuild: impl FnOnce(String) -> Option<T>,
    ) -> Result<Option<T>, Objection> {
        if !self.inspects(place) {
            return Ok(None);
        }
        let _reserved = self.reserve(place, json).await?;
        let mut examination = self.examine(place, json, asks_checkers).await;
        let objection = examination.objections(&self.scanners).into_iter().next();
        let changed_by = examination
            .findings
            .iter()
            .find_map(|found| self.rules().find(|rule| rule.id == found.rule && rule.enforces()));
        if let Some(repetition) = repetition {
            repetition.retain_new(&mut examination.findings, &self.answer_findings());
        }
        self.host.count_findings(&self.tenant, &examination.findings);
        self.keep(examination.findings);
        if let Some(objection) = objection {
            return Err(objection);
        }
        let Some(changed) = examination.changed else { return Ok(None) };
        match rebuild(changed) {
            Some(message) => Ok(Some(message)),
            None => {
                let rule = changed_by.or_else(|| self.rules().next());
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
