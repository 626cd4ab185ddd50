//! The item that content comes from, and the checks that it has passed.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::{CallInput, Evidence};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::Mask;
use serde::{Deserialize, Serialize};

use crate::Admitted;

/// The checks on a call's answers, and the input on which it was decided. Nodes of different versions read it.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Checks {
    /// What each mask does, as JSON.
    masks: BTreeSet<String>,
    /// Inspection rules, with their revisions.
    rules: BTreeSet<(String, u64)>,
    records_subjects: bool,
    #[serde(default)]
    pub input: CallInput,
}

impl Checks {
    fn new<'r>(
        masks: &[Arc<Mask>],
        rules: impl Iterator<Item = (&'r RecordId, u64)>,
        records_subjects: bool,
    ) -> Self {
        let mut checks = Self { records_subjects, ..Self::default() };
        checks.masks.extend(masks.iter().map(|one| {
            let effect = (&one.remove, &one.mask, &one.rows, one.rows_max, one.bytes_max, one.check_schema);
            serde_json::to_string(&effect).unwrap_or_default()
        }));
        checks.rules.extend(rules.map(|(id, revision)| (id.to_string(), revision)));
        checks
    }

    /// For content that has passed no check on answers.
    pub fn of_input(input: CallInput) -> Self {
        Self { input, ..Self::default() }
    }

    /// Returns those that a caller with this evidence must not get around.
    pub(crate) fn required(evidence: &Evidence, records_subjects: bool) -> Self {
        let rules = evidence.inspection_rules.iter().filter(|rule| rule.record.guards_answers());
        Self::new(&evidence.masks, rules.map(|rule| (&rule.record.id, rule.revision)), records_subjects)
    }

    pub(crate) fn include(&self, other: &Self) -> bool {
        self.masks.is_superset(&other.masks)
            && self.rules.is_superset(&other.rules)
            && (self.records_subjects || !other.records_subjects)
    }
}

#[derive(Clone, Debug)]
pub struct Origin {
    pub(crate) kind: ItemKind,
    pub(crate) item: String,
    pub(crate) passed: Checks,
}

impl Origin {
    pub fn item(&self) -> &str {
        &self.item
    }

    pub fn of_call(call: &Admitted<'_>, input: CallInput) -> Self {
        let admitted = call.handle();
        let rules = admitted.inspection().into_iter().flat_map(|inspection| &inspection.report().rules);
        let rules = rules.map(|(id, revision)| (id, *revision));
        let passed = Checks::new(admitted.masks(), rules, admitted.records_subjects());
        Self { kind: call.kind, item: call.item.to_owned(), passed: Checks { input, ..passed } }
    }

    pub fn of_tool(item: &str, passed: Checks) -> Self {
        Self { kind: ItemKind::Tool, item: item.to_owned(), passed }
    }
}

/// The origins of one message: none for the gateway's own, and several for a list of tasks. Cheap to clone.
#[derive(Clone, Default, Debug)]
pub struct Origins(Option<Arc<[Origin]>>);

impl Origins {
    pub fn iter(&self) -> impl Iterator<Item = &Origin> {
        self.0.as_deref().unwrap_or_default().iter()
    }

    pub fn add(&mut self, new: Origin) {
        if self.0.is_none() {
            self.0 = Some(Arc::new([new]));
        } else if !self.iter().any(|known| known.item == new.item && known.passed == new.passed) {
            self.0 = Some(self.iter().cloned().chain([new]).collect());
        }
    }

    /// Returns the checks of the latest admitted call of `item`.
    pub fn passed_by(&self, item: &str) -> Checks {
        self.iter()
            .filter(|origin| origin.item == item)
            .last()
            .map(|origin| origin.passed.clone())
            .unwrap_or_default()
    }
}
