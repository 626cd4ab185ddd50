//! Keeps the rules of a session's earlier calls to one upstream. A process's log message names no call and may be read
//! after the answer that follows it, and an upstream may still work on an abandoned call.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_content::pointer::scalars_in_message;
use only1mcp_domain::data_access::SubjectFinder;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::Place;
use only1mcp_inspection::Scanner;
use parking_lot::Mutex;

use super::examine::CallInspection;
use super::subjects::find_subjects;
use crate::CallHandle;

#[derive(Default)]
pub struct EarlierRules {
    /// The enforcing rules on progress, each as the latest call under it had it.
    rules: Mutex<BTreeMap<RecordId, Arc<CallInspection>>>,
    /// One for each set of pointers to data subjects.
    finders: Mutex<Vec<Arc<SubjectFinder>>>,
}

impl EarlierRules {
    pub fn keep(&self, call: &CallHandle) {
        if let Some(finder) = call.port.subject_finder() {
            let mut all = self.finders.lock();
            if !all.iter().any(|known| known.includes(finder)) {
                all.push(finder.clone());
            }
        }
        let Some(inspection) = call.inspection() else { return };
        let guards =
            |scanner: &&Arc<Scanner>| scanner.rule.enforces() && scanner.rule.inspects(Place::Progress);
        for scanner in inspection.scanners.iter().filter(guards) {
            let mut all = self.rules.lock();
            let known = all.get(&scanner.rule.id).and_then(|known| known.scanners.first());
            if known.is_none_or(|known| !Arc::ptr_eq(known, scanner)) {
                all.insert(scanner.rule.id.clone(), Arc::new(inspection.with_only(scanner)));
            }
        }
    }

    /// Records the data subjects of a message that names no call, for all `running` calls. Returns whether it may leave:
    /// not if it names subjects that only an earlier call could have recorded.
    #[must_use]
    pub async fn record_subjects(
        &self,
        running: &[CallHandle],
        contents: impl FnOnce() -> Vec<String>,
    ) -> bool {
        let mut earlier = self.finders.lock().clone();
        if earlier.is_empty() {
            return true;
        }
        for finder in running.iter().filter_map(|call| call.port.subject_finder()) {
            earlier.retain(|known| !finder.includes(known));
        }
        let contents = contents();
        for finder in earlier {
            let found = find_subjects(&finder, contents.clone(), scalars_in_message).await;
            if !found.is_ok_and(|found| found.subject_count() == 0) {
                return false;
            }
        }
        for call in running {
            if !call.record_message_subjects(&contents).await {
                return false;
            }
        }
        true
    }

    /// Returns the rules that none of the `running` inspections has.
    pub fn besides(&self, running: &[&CallInspection]) -> Vec<Arc<CallInspection>> {
        let is_running = |id: &RecordId| running.iter().any(|one| one.rules().any(|rule| rule.id == *id));
        let all = self.rules.lock();
        all.iter().filter(|(id, _)| !is_running(id)).map(|(_, inspection)| inspection.clone()).collect()
    }
}

impl CallInspection {
    /// Returns an inspection with one of the rules, and without the call's arguments.
    fn with_only(&self, scanner: &Arc<Scanner>) -> Self {
        Self {
            tenant: self.tenant.clone(),
            scanners: Arc::from([scanner.clone()]),
            // This outlives the call, and so could outlive an exemption.
            exemptions: Default::default(),
            cache: self.cache.clone(),
            schema: Ok(None),
            checkers: self.checkers.as_ref().map(|checkers| checkers.with_only(scanner)),
            report: Arc::default(),
            changed: None,
            protected: None,
            memory: None,
            answer_findings: Mutex::default(),
            host: self.host.clone(),
        }
    }
}
