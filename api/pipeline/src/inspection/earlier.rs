//! Keeps the rules of a session's earlier calls to one upstream. A process's log message names no call and may be read
//! after the answer that follows it, and an upstream may still work on an abandoned call.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::Place;
use only1mcp_inspection::Scanner;

use super::examine::CallInspection;

/// The enforcing rules on progress, each as the latest call under it had it.
#[derive(Default)]
pub struct EarlierRules(Mutex<BTreeMap<RecordId, Arc<CallInspection>>>);

impl EarlierRules {
    pub fn keep(&self, inspection: &CallInspection) {
        let guards =
            |scanner: &&Arc<Scanner>| scanner.rule.enforces() && scanner.rule.inspects(Place::Progress);
        for scanner in inspection.scanners.iter().filter(guards) {
            let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            let known = all.get(&scanner.rule.id).and_then(|known| known.scanners.first());
            if known.is_none_or(|known| !Arc::ptr_eq(known, scanner)) {
                all.insert(scanner.rule.id.clone(), Arc::new(inspection.with_only(scanner)));
            }
        }
    }

    /// Returns the rules that none of the `running` inspections has.
    pub fn besides(&self, running: &[&CallInspection]) -> Vec<Arc<CallInspection>> {
        let is_running = |id: &RecordId| running.iter().any(|one| one.rules().any(|rule| rule.id == *id));
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter().filter(|(id, _)| !is_running(id)).map(|(_, inspection)| inspection.clone()).collect()
    }
}

impl CallInspection {
    /// Returns an inspection with one of the rules, and without the call's arguments.
    fn with_only(&self, scanner: &Arc<Scanner>) -> Self {
        Self {
            tenant: self.tenant.clone(),
            scanners: Arc::from([scanner.clone()]),
            schema: None,
            checkers: self.checkers.as_ref().map(|checkers| checkers.with_only(scanner)),
            report: Arc::default(),
            changed: None,
            answer_findings: Mutex::default(),
            host: self.host.clone(),
        }
    }
}
