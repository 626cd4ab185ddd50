//! Finds the blocks of one segment that may hold events of a probe.

use std::borrow::Cow;
use std::cell::LazyCell;
use std::sync::Arc;

use crate::format::{BLOCKS, CATEGORY_FIELDS, CallEvent, SegmentIndex, TenantIndex, bit, fingerprint};
use crate::probe::{AnyTerm, Probe, Selector, Term, unknown_subject};

fn union(sets: impl Iterator<Item = u32>) -> u32 {
    sets.fold(0, |all, blocks| all | blocks)
}

impl SegmentIndex {
    /// Returns the log times of its oldest and newest readable event.
    pub fn times_ms(&self) -> Option<(u64, u64)> {
        Some((self.0.times.first()?.oldest_ms, self.0.times.last()?.newest_ms))
    }

    /// Returns the set of blocks that may hold events of `probe`. `previous` loads the index of the segment before.
    pub(crate) fn blocks(&self, probe: &Probe, previous: impl FnOnce() -> Option<Arc<Self>>) -> u32 {
        let (stored, previous) = (&self.0, LazyCell::new(previous));
        let times = || stored.times.iter();
        let in_period =
            times().filter(|times| times.newest_ms >= probe.from_ms && times.oldest_ms < probe.to_ms);
        let in_period = union(in_period.map(|times| bit(times.block)));
        let mut selected = 0;
        for selector in probe.selectors.iter().filter(|_| in_period != 0) {
            for tenant in stored.tenants.iter().filter(|tenant| selector.has_tenant(&tenant.tenant)) {
                selected |= self.selected_blocks(selector, tenant, &|| previous.as_deref());
            }
        }
        // An event without a time is before the period if a later event is.
        let last_before = times().rfind(|times| times.oldest_ms < probe.from_ms);
        let not_before = last_before.map_or(u32::MAX, |times| !(bit(times.block) - 1));
        let dropped = if probe.with_dropped_admissions { stored.dropped_admissions } else { 0 };
        (selected & in_period) | ((stored.undecodable | dropped) & not_before)
    }

    fn selected_blocks<'p>(
        &self,
        selector: &Selector,
        tenant: &TenantIndex,
        previous: &dyn Fn() -> Option<&'p Self>,
    ) -> u32 {
        let with_terms = self.blocks_with(tenant, &selector.terms);
        if with_terms == 0 {
            return 0;
        }
        let categories = tenant.categories.iter();
        let categories: Vec<_> = categories.filter(|of| self.holds(selector, tenant, of.category)).collect();
        let mut blocks = self.blocks_with(tenant, &selector.admission_terms)
            & union(categories.iter().map(|of| of.blocks));
        if !selector.admission_terms.is_empty() {
            for event in &tenant.continued {
                if blocks & bit(event.block) == 0
                    && categories.iter().any(|of| of.category == event.category)
                    && previous().is_none_or(|previous| previous.may_admit(selector, &tenant.tenant, event))
                {
                    blocks |= bit(event.block);
                }
            }
        }
        blocks & with_terms
    }

    /// Whether the admission of `event`, an event of the next segment, may meet the selector's conditions.
    fn may_admit(&self, selector: &Selector, tenant: &str, event: &CallEvent) -> bool {
        let admitted = self.0.tenants.iter().find(|known| known.tenant == tenant).and_then(|tenant| {
            let position = tenant.unfinished.binary_search_by(|admission| admission.call.cmp(&event.call));
            Some((tenant, tenant.unfinished.get(position.ok()?)?.block))
        });
        admitted.is_none_or(|(tenant, block)| {
            self.blocks_with(tenant, &selector.admission_terms) & bit(block) != 0
        })
    }

    fn holds(&self, selector: &Selector, tenant: &TenantIndex, category: u32) -> bool {
        let category = usize::try_from(category).ok().and_then(|position| self.0.categories.get(position));
        let Some(category) = category else { return true };
        let value = |name: &str| {
            let mut values = CATEGORY_FIELDS.iter().zip(&category.values);
            // The only other field in these conditions is `tenant`.
            let value = values.find(|(field, _)| **field == name).map_or(&tenant.tenant, |(_, value)| value);
            Cow::Borrowed(value.as_str())
        };
        selector.categories.iter().all(|filter| filter.holds(value))
    }

    /// Returns the blocks that meet all `conditions`.
    fn blocks_with(&self, tenant: &TenantIndex, conditions: &[AnyTerm]) -> u32 {
        let any = |terms: &AnyTerm| union(terms.iter().map(|term| self.blocks_of(tenant, term)));
        conditions.iter().fold(u32::MAX, |blocks, terms| blocks & any(terms))
    }

    fn blocks_of(&self, tenant: &TenantIndex, term: &Term) -> u32 {
        let (postings, value) = match term {
            Term::Actor(id) => (&tenant.actors, id.as_bytes()),
            Term::Item(id) => (&tenant.items, id.as_bytes()),
            Term::Call(id) => (&tenant.calls, id.0.as_slice()),
            Term::UnknownSubject(_) if !self.0.has_unknown_subjects => return u32::MAX,
            Term::UnknownSubject(class) => (&tenant.items, unknown_subject(*class).as_bytes()),
        };
        let (wanted, (postings, _)) = (fingerprint(self.span(), value), postings.as_chunks::<4>());
        let start = postings.partition_point(|posting| u32::from_be_bytes(*posting) < wanted);
        let blocks = postings.iter().skip(start).map(|posting| u32::from_be_bytes(*posting) ^ wanted);
        union(blocks.take_while(|block| *block < BLOCKS).map(bit))
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::model::DataClass;

    use super::*;
    use crate::format::Stored;

    #[test]
    fn older_index_rules_out_no_call_with_unknown_subjects() {
        for (has_unknown_subjects, blocks) in [(false, u32::MAX), (true, 0)] {
            let index = SegmentIndex(Stored { first: 1, last: 1, has_unknown_subjects, ..Stored::default() });
            let term = Term::UnknownSubject(DataClass::Health);
            assert_eq!(index.blocks_of(&TenantIndex::default(), &term), blocks);
        }
    }
}
