//! Asks the external checkers of a call's rules. They run after the local checks, so they see only masked content.

use std::sync::Arc;

use only1mcp_checkers::{Check, CheckError, Checked, Subject, record_failure};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{Checker, Place};
use only1mcp_inspection::{Examination, Scanner};

use super::checker_client::CheckerClient;
use super::examine::CallInspection;
use crate::call::GatewayCall;
use crate::dispatch::Dispatcher;

/// The checkers of one call, as they were when it began.
pub(super) struct CallCheckers {
    client: Arc<CheckerClient>,
    principal: PrincipalId,
    item: String,
    /// The rules that name a checker, in the order in which they run.
    rules: Vec<(Arc<Scanner>, Option<Checker>)>,
}

impl CallCheckers {
    /// Returns `None` if no rule names a checker.
    pub(super) fn new(
        dispatcher: &Dispatcher,
        call: &GatewayCall,
        scanners: &[Arc<Scanner>],
    ) -> Option<Self> {
        let mut asking = scanners.iter().filter(|scanner| !scanner.rule.checker.is_empty()).peekable();
        asking.peek()?;
        let state = dispatcher.cluster.state();
        let with_checker = |scanner: &Arc<Scanner>| {
            (scanner.clone(), state.checker(&scanner.rule.tenant, &scanner.rule.checker).cloned())
        };
        Some(Self {
            client: dispatcher.checkers.clone(),
            principal: call.caller.identity.principal.clone(),
            item: call.target.item.clone(),
            rules: asking.map(with_checker).collect(),
        })
    }

    /// Returns the same for one of the rules.
    pub(super) fn with_only(&self, scanner: &Arc<Scanner>) -> Self {
        Self {
            client: self.client.clone(),
            principal: self.principal.clone(),
            item: self.item.clone(),
            rules: self.rules.iter().filter(|(one, _)| Arc::ptr_eq(one, scanner)).cloned().collect(),
        }
    }

    /// Continues `examination` of `original` with each checker in turn.
    pub(super) async fn examine(
        &self,
        inspection: &CallInspection,
        place: Place,
        original: &str,
        mut examination: Examination,
    ) -> Examination {
        for (scanner, checker) in &self.rules {
            let rule = &scanner.rule;
            // Content that is refused anyway may hold the very secret that it is refused for.
            if !rule.inspects(place) || is_refused(&examination, &inspection.scanners) {
                continue;
            }
            let changed = examination.changed.take();
            let json = changed.as_deref().unwrap_or(original);
            let subject = Subject { rule, principal: &self.principal, item: &self.item, place, json };
            let checked = self.ask(checker.as_ref(), subject, &mut examination).await;
            self.client.metrics.checked(rule.tenant.as_str(), outcome_name(&checked));
            match checked {
                Ok(Checked::Unchanged) => examination.changed = changed,
                Ok(Checked::Masked(json)) => examination.changed = Some(json),
                Ok(Checked::Replaced(json)) => {
                    examination = examine_again(inspection, place, json, examination).await
                }
                Err(error) => {
                    record_failure(checker.as_ref(), subject, &error, &mut examination);
                    examination.changed = changed;
                }
            }
        }
        examination
    }

    async fn ask(
        &self,
        checker: Option<&Checker>,
        subject: Subject<'_>,
        examination: &mut Examination,
    ) -> Result<Checked, CheckError> {
        let checker = checker.ok_or(CheckError::Unknown)?;
        let Some((check, request)) = Check::start(checker, subject)? else { return Ok(Checked::Unchanged) };
        let body = self.client.send(checker, request).await?;
        check.finish(&body, examination)
    }
}

fn is_refused(examination: &Examination, scanners: &[Arc<Scanner>]) -> bool {
    examination.objections(scanners).iter().any(|objection| objection.reason != Reason::ApprovalRequired)
}

/// Runs the local checks on content that a checker wrote. The earlier findings stay, and are not counted twice.
async fn examine_again(
    inspection: &CallInspection,
    place: Place,
    json: String,
    earlier: Examination,
) -> Examination {
    let mut again = inspection.examine_locally(place, &json).await;
    again.changed.get_or_insert(json);
    for finding in earlier.findings {
        match again.findings.iter_mut().find(|known| known.is_like(&finding)) {
            Some(known) => known.count = known.count.max(finding.count),
            None => again.findings.push(finding),
        }
    }
    again
}

fn outcome_name(checked: &Result<Checked, CheckError>) -> &'static str {
    match checked {
        Ok(_) => "success",
        Err(CheckError::TimedOut { .. }) => "timed_out",
        Err(_) => "failed",
    }
}
