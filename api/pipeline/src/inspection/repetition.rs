//! Counts a match once, although a stream repeats its text.

use std::collections::BTreeMap;

use only1mcp_domain::ids::RecordId;
use only1mcp_domain::inspection::Finding;

/// The matches in one repetition of an answer, which can span several messages.
#[derive(Default)]
pub struct Repetition(BTreeMap<(RecordId, String), u64>);

impl Repetition {
    /// Reduces `findings` to the matches that this repetition has beyond the `known` ones.
    pub(super) fn retain_new(&mut self, findings: &mut Vec<Finding>, known: &[Finding]) {
        findings.retain_mut(|found| {
            if found.cause().is_some() {
                return true;
            }
            let alike = known
                .iter()
                .filter(|one| (&one.rule, one.place, &one.kind) == (&found.rule, found.place, &found.kind));
            let total = self.0.entry((found.rule.clone(), found.kind.clone())).or_default();
            *total += found.count;
            found.count = found.count.min(total.saturating_sub(alike.map(|one| one.count).sum()));
            found.count > 0
        });
    }
}
