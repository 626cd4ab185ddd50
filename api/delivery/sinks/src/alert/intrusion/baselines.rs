//! The working copy of an alert's baselines, and which of them differ from the replicated ones.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Alert, AlertEvaluation, Baseline};

pub(super) struct Baselines {
    by_subject: BTreeMap<String, Baseline>,
    changed: BTreeSet<String>,
    count_max: usize,
}

impl Baselines {
    pub(super) fn new(stored: Vec<&Baseline>) -> Self {
        let by_subject = stored.into_iter().map(|one| (one.subject.clone(), one.clone())).collect();
        Self { by_subject, changed: BTreeSet::new(), count_max: limits::BASELINES_PER_ALERT_MAX }
    }

    /// Returns the subject of a tenant's key or principal.
    pub(super) fn subject(tenant: &str, id: &str) -> String {
        format!("{tenant} {id}")
    }

    pub(super) fn get(&self, subject: &str) -> Option<&Baseline> {
        self.by_subject.get(subject)
    }

    /// Returns the baseline that the event `index` is about to change. `None` if there is no room for a new one, or if it
    /// includes the event already: baselines can be committed ahead of the cursor.
    pub(super) fn change(
        &mut self,
        alert: &Alert,
        subject: &str,
        index: u64,
        at_ms: u64,
    ) -> Option<&mut Baseline> {
        if !self.by_subject.contains_key(subject) && self.by_subject.len() < self.count_max {
            self.by_subject.insert(subject.to_owned(), Baseline::new(alert, subject, at_ms));
        }
        let baseline = self.by_subject.get_mut(subject).filter(|baseline| baseline.last_index < index)?;
        baseline.last_index = index;
        self.changed.insert(subject.to_owned());
        Some(baseline)
    }

    /// Keeps the baselines for which `keeps` is true. It gets the tenant, the id, and the baseline.
    pub(super) fn retain(&mut self, keeps: impl Fn(&str, &str, &Baseline) -> bool) {
        let changed = &mut self.changed;
        self.by_subject.retain(|subject, baseline| {
            let is_kept = subject.split_once(' ').is_some_and(|(tenant, id)| keeps(tenant, id, baseline));
            changed.extend((!is_kept).then(|| subject.clone()));
            is_kept
        });
    }

    pub(super) fn has_changes(&self) -> bool {
        !self.changed.is_empty()
    }

    /// Moves as many changes into `found` as fit into one entry.
    pub(super) fn take_changes(&mut self, found: &mut AlertEvaluation) {
        for subject in std::iter::from_fn(|| self.changed.pop_first()).take(limits::LIST_MAX) {
            match self.by_subject.get(&subject) {
                Some(baseline) => found.baselines.push(baseline.clone()),
                None => found.forgotten_baselines.push(RecordId::under(&found.alert, &subject)),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::TenantId;
    use only1mcp_domain::model::AlertSource;

    use super::*;

    fn alert() -> Alert {
        Alert::new(TenantId::system(), RecordId::new("a").unwrap(), AlertSource::ResultVolume)
    }

    #[test]
    fn baselines_per_alert_max() {
        let mut baselines = Baselines { count_max: 2, ..Baselines::new(Vec::new()) };
        let subjects = ["t a", "t b", "t c", "t a"].into_iter().zip(1..);
        let kept = subjects.map(|(subject, index)| baselines.change(&alert(), subject, index, 0).is_some());
        assert_eq!(kept.collect::<Vec<_>>(), [true, true, false, true]);
        baselines.retain(|_, id, _| id != "b");
        assert!(baselines.change(&alert(), "t c", 5, 0).is_some());
    }

    #[test]
    fn event_changes_a_baseline_once() {
        let mut baselines = Baselines::new(Vec::new());
        let changed = [7, 7, 6, 8].map(|index| baselines.change(&alert(), "t a", index, 0).is_some());
        assert_eq!(changed, [true, false, false, true]);
    }
}
