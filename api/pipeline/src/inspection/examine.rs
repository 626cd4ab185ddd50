//! The inspection of one call: its rules, and what they have found so far.

use std::collections::BTreeSet;
use std::fmt;
use std::num::NonZeroUsize;
use std::sync::{Arc, LazyLock};

use bytestring::ByteString;
use only1mcp_domain::ids::{Digest, TenantId};
use only1mcp_domain::inspection::{ArgumentReport, Finding, Objection};
use only1mcp_domain::model::{InspectionRule, Place};
use only1mcp_inspection::{Cause, Examination, Exemptions, Scanner, Schema, SearchCache};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::checkers::CallCheckers;
use super::memory::CallMemory;
use super::protected::FindProtected;
use crate::ports::Host;

/// Up to these sizes, a search or a schema check takes less time than handing it to another thread.
pub(super) const SCAN_IN_PLACE_BYTES_MAX: usize = 32 << 10;
const VALIDATE_IN_PLACE_BYTES_MAX: usize = 8 << 10;

/// Inspections that run on other threads at one time.
static THREADS: LazyLock<Semaphore> = LazyLock::new(|| {
    Semaphore::new(std::thread::available_parallelism().map_or(4, NonZeroUsize::get).max(2))
});

/// The inspection of one call. It travels with the admission, and comes back through [`crate::ports::AdmittedCall`].
pub struct CallInspection {
    pub(super) tenant: TenantId,
    /// In the order in which they run.
    pub(super) scanners: Arc<[Arc<Scanner>]>,
    pub(super) exemptions: Exemptions,
    pub(super) cache: Arc<SearchCache>,
    /// The tool's input schema, if a rule asks for it; or why it is not known.
    pub(super) schema: Result<Option<Arc<Schema>>, &'static str>,
    pub(super) checkers: Option<CallCheckers>,
    pub(super) report: Arc<ArgumentReport>,
    /// The arguments and their digest, if a rule has changed them.
    pub(super) changed: Option<(Mutex<ByteString>, Digest)>,
    pub(super) protected: Option<FindProtected>,
    /// Set together with `protected`. MCP messages are bounded by their transport.
    pub(super) memory: Option<CallMemory>,
    pub(super) answer_findings: Mutex<Vec<Finding>>,
    pub(super) host: Arc<dyn Host>,
}

/// Leaves out the arguments.
impl fmt::Debug for CallInspection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CallInspection").field("report", &self.report).finish_non_exhaustive()
    }
}

impl CallInspection {
    /// What the rules made of the arguments, for the decision.
    pub fn report(&self) -> &Arc<ArgumentReport> {
        &self.report
    }

    /// What the rules found in everything that the upstream has sent, for the call's completion.
    pub fn answer_findings(&self) -> Vec<Finding> {
        self.answer_findings.lock().clone()
    }

    /// Whether a rule has changed the arguments.
    pub fn has_changed_arguments(&self) -> bool {
        self.changed.is_some()
    }

    pub(crate) fn changed_arguments(&self) -> Option<(ByteString, Digest)> {
        let (arguments, digest) = self.changed.as_ref()?;
        Some((arguments.lock().clone(), *digest))
    }

    /// Empties the changed arguments of a call that was sent.
    pub(crate) fn free_arguments(&self) {
        if let Some((arguments, _)) = &self.changed {
            *arguments.lock() = ByteString::new();
        }
    }

    pub(crate) fn rules(&self) -> impl Iterator<Item = &InspectionRule> {
        self.scanners.iter().map(|scanner| &scanner.rule)
    }

    /// Whether a rule applies to this part of the call.
    pub fn inspects(&self, place: Place) -> bool {
        self.rules().any(|rule| rule.inspects(place))
    }

    pub(super) fn scanning_rule(&self, place: Place) -> Option<&InspectionRule> {
        self.rules().find(|rule| rule.scans_values() && rule.inspects(place))
    }

    /// Inspects one JSON value of the call.
    pub(super) async fn examine(&self, place: Place, json: &str, asks_checkers: bool) -> Examination {
        match self.protected {
            Some(find) if self.scanning_rule(place).is_some() => {
                Box::pin(self.examine_protected(find, place, json, asks_checkers)).await
            }
            Some(_) => Examination::default(),
            None => self.examine_all(place, json, asks_checkers, BTreeSet::new()).await,
        }
    }

    pub(super) async fn examine_all(
        &self,
        place: Place,
        json: &str,
        asks_checkers: bool,
        identifiers: BTreeSet<String>,
    ) -> Examination {
        let mut examination = self.examine_locally(place, json).await;
        examination.identifiers = identifiers;
        if let (Place::Arguments, Err(why)) = (place, &self.schema) {
            for rule in self.rules().filter(|rule| rule.input_schema) {
                examination.not_checked(rule, place, Cause::ToolNotListed, why);
            }
        }
        if let Some(checkers) = self.checkers.as_ref().filter(|_| asks_checkers) {
            examination = checkers.runner.run(checkers, self, place, json, examination).await;
        }
        examination
    }

    /// Records that the result of a task would be fetched past the rules. Returns the objection to that, if any.
    pub(super) fn skip_task_result(&self) -> Option<Objection> {
        let (mut examination, why) = (Examination::default(), "it is the result of a task");
        for rule in self.rules() {
            if let Some(place) =
                Place::ALL.iter().find(|place| **place != Place::Arguments && rule.inspects(**place))
            {
                examination.not_checked(rule, *place, Cause::TaskResult, why);
            }
        }
        let objection = examination.objections(&self.scanners).into_iter().next();
        self.host.count_findings(&self.tenant, &examination.findings);
        self.keep(examination.findings);
        objection
    }

    /// Runs the checks that need no other service.
    pub(super) async fn examine_locally(&self, place: Place, json: &str) -> Examination {
        let schema = self.schema.clone().unwrap_or_default().filter(|_| place == Place::Arguments);
        let is_quick = match &schema {
            Some(schema) => schema.is_simple() && json.len() <= VALIDATE_IN_PLACE_BYTES_MAX,
            None => json.len() <= SCAN_IN_PLACE_BYTES_MAX || !self.rules().any(InspectionRule::scans_values),
        };
        let mut examination = Examination::new(self.exemptions.clone());
        examination.reads_nested_json = self.protected.is_some();
        if is_quick {
            return run(
                examination,
                (&self.cache, &self.tenant),
                &self.scanners,
                schema.as_deref(),
                place,
                json,
            );
        }
        let (scanners, json) = (self.scanners.clone(), json.to_owned());
        let (cache, tenant) = (self.cache.clone(), self.tenant.clone());
        let examined = self
            .offload(move || run(examination, (&cache, &tenant), &scanners, schema.as_deref(), place, &json))
            .await;
        examined.unwrap_or_else(|| self.interrupted(place))
    }

    /// Runs `work` on another thread, within the call's reserved memory.
    pub(super) async fn offload<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let reservation = self.reservation();
        on_other_thread(move || {
            let _reservation = reservation;
            work()
        })
        .await
    }

    pub(super) fn interrupted(&self, place: Place) -> Examination {
        let mut failed = Examination::default();
        let rules = self.rules().filter(|rule| rule.inspects(place));
        rules.for_each(|rule| {
            failed.not_checked(rule, place, Cause::Interrupted, "the inspection was interrupted")
        });
        failed
    }

    /// Adds findings in something that the upstream sent.
    pub(super) fn keep(&self, findings: Vec<Finding>) {
        let mut kept = self.answer_findings.lock();
        for finding in findings {
            match kept.iter_mut().find(|known| known.is_like(&finding)) {
                Some(known) => known.count = known.count.saturating_add(finding.count),
                None => kept.push(finding),
            }
        }
        Finding::bound(&mut kept);
    }
}

/// The schema is checked first, because masked values need not fit it.
fn run(
    mut examination: Examination,
    cache: (&SearchCache, &TenantId),
    scanners: &[Arc<Scanner>],
    schema: Option<&Schema>,
    place: Place,
    json: &str,
) -> Examination {
    if let Some(schema) = schema {
        examination.validate(scanners, schema, json);
    }
    examination.scan_with(Some(cache), scanners, place, json);
    examination
}

/// `None` if the work did not finish.
pub(crate) async fn on_other_thread<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    let permit = THREADS.acquire().await;
    let work = move || {
        let _permit = permit;
        work()
    };
    tokio::task::spawn_blocking(work).await.ok()
}
