//! Asks the external checkers of a call's rules. They run after the local checks, so they see only masked content.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_checkers::{CheckError, Checked, SupportGap, record_failure};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{Checker, Place};
use only1mcp_inspection::{Examination, Scanner};

use super::checker_exchange::{CheckerExchange, OwnedSubject};
use super::examine::CallInspection;
use crate::Pipeline;
use crate::ports::{CallerInfo, CheckerTransport};

/// The object-safe form of [`CheckerExchange`]. It spans all checkers of a value, so they share one boxed future.
pub(crate) trait CheckerRunner: Send + Sync {
    fn run<'a>(
        &'a self,
        checkers: &'a CallCheckers,
        inspection: &'a CallInspection,
        place: Place,
        json: &'a str,
        examination: Examination,
    ) -> BoxFuture<'a, Examination>;

    fn support_gap<'a>(&'a self, checker: &'a Checker) -> BoxFuture<'a, Option<SupportGap>>;

    fn works(&self, checker: &Checker) -> Option<bool>;

    fn last_gap(&self, checker: &Checker) -> Option<SupportGap>;
}

impl<T: CheckerTransport> CheckerRunner for CheckerExchange<T> {
    fn run<'a>(
        &'a self,
        checkers: &'a CallCheckers,
        inspection: &'a CallInspection,
        place: Place,
        json: &'a str,
        examination: Examination,
    ) -> BoxFuture<'a, Examination> {
        Box::pin(checkers.examine(self, inspection, place, json, examination))
    }

    fn support_gap<'a>(&'a self, checker: &'a Checker) -> BoxFuture<'a, Option<SupportGap>> {
        Box::pin(self.support.refresh(&self.transport, checker))
    }

    fn works(&self, checker: &Checker) -> Option<bool> {
        self.health.works(checker)
    }

    fn last_gap(&self, checker: &Checker) -> Option<SupportGap> {
        self.support.last_gap(checker)
    }
}

impl Pipeline {
    /// Asks a checker now whether it can find what its record asks for. Returns a warning if not.
    pub async fn checker_gap(&self, checker: &Checker) -> Option<String> {
        self.checkers.support_gap(checker).await.map(|gap| gap.warning())
    }

    /// Whether the checker's last check on this node succeeded. `None` without a recent one with these settings.
    pub fn checker_works(&self, checker: &Checker) -> Option<bool> {
        self.checkers.works(checker)
    }

    /// Returns the entities or the language that a checker lacked when this node last asked it.
    pub fn unsupported_by(&self, checker: &Checker) -> Vec<String> {
        match self.checkers.last_gap(checker) {
            Some(SupportGap::Entities { missing, .. }) => missing,
            Some(SupportGap::Language(language)) => vec![format!("language:{language}")],
            Some(SupportGap::Unlisted(_)) | None => Vec::new(),
        }
    }
}

/// The checkers of one call, as they were when it began.
pub(crate) struct CallCheckers {
    pub(super) runner: Arc<dyn CheckerRunner>,
    principal: PrincipalId,
    item: String,
    /// The rules that name a checker, in the order in which they run.
    rules: Vec<(Arc<Scanner>, Option<Checker>)>,
}

impl CallCheckers {
    /// Returns `None` if no rule names a checker.
    pub(super) fn new(
        pipeline: &Pipeline,
        caller: &CallerInfo,
        item: &str,
        scanners: &[Arc<Scanner>],
    ) -> Option<Self> {
        let mut asking = scanners.iter().filter(|scanner| !scanner.rule.checker.is_empty()).peekable();
        asking.peek()?;
        let state = pipeline.host.state();
        let with_checker = |scanner: &Arc<Scanner>| {
            (scanner.clone(), state.checker(&scanner.rule.tenant, &scanner.rule.checker).cloned())
        };
        Some(Self {
            runner: pipeline.checkers.clone(),
            principal: caller.identity.principal.clone(),
            item: item.to_owned(),
            rules: asking.map(with_checker).collect(),
        })
    }

    /// Returns the same for one of the rules.
    pub(super) fn with_only(&self, scanner: &Arc<Scanner>) -> Self {
        Self {
            runner: self.runner.clone(),
            principal: self.principal.clone(),
            item: self.item.clone(),
            rules: self.rules.iter().filter(|(one, _)| Arc::ptr_eq(one, scanner)).cloned().collect(),
        }
    }

    /// Continues `examination` of `original` with each checker in turn.
    async fn examine(
        &self,
        exchange: &CheckerExchange<impl CheckerTransport>,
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
            let subject = Arc::new(OwnedSubject {
                scanner: scanner.clone(),
                principal: self.principal.clone(),
                item: self.item.clone(),
                place,
                json: changed.as_deref().unwrap_or(original).to_owned(),
            });
            let checked = exchange.check(checker.as_ref(), &subject, &mut examination).await;
            inspection.host.count_check(&rule.tenant, outcome_name(&checked));
            match checked {
                Ok(Checked::Unchanged) => examination.changed = changed,
                Ok(Checked::Masked(json)) => examination.changed = Some(json),
                Ok(Checked::Replaced(json)) => {
                    examination = examine_again(inspection, place, json, examination).await
                }
                Err(error) => {
                    if let Some(checker) = checker {
                        exchange.health.record(checker, Some(&error));
                    }
                    record_failure(checker.as_ref(), subject.get(), &error, &mut examination);
                    examination.changed = changed;
                }
            }
        }
        examination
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
    again.identifiers = earlier.identifiers;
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
