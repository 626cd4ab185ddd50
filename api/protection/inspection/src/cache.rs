//! What a node keeps between inspections: the filters of each combination of rules, and what was found in long texts,
//! because an agent sends its whole conversation with every request. It keeps no text.
//!
//! All of it is found by the tenant and by the identity of the rules and exemptions, so a change of those finds nothing.
//! INVARIANT: P7

use std::collections::HashMap;
use std::ops::Range;
use std::sync::{Arc, OnceLock, Weak};

use only1mcp_detectors::{DetectorSet, Found, Match, PatternFilter};
use only1mcp_domain::hash::sha256;
use only1mcp_domain::ids::{Digest, TenantId};
use only1mcp_domain::model::{InspectionExemption, Place};
use parking_lot::Mutex;

use crate::exemptions::Exemptions;
use crate::scanner::Scanner;
use crate::walk::{Part, Value};

/// Further combinations are searched without the cache.
const RULE_SETS_MAX: usize = 4_096;
const RULE_SETS_PER_TENANT_MAX: usize = 256;
/// A shorter text is searched as fast as it is looked up.
const TEXT_BYTES_MIN: usize = 256;
/// The texts and matches of one generation, which take about 10 MiB. An unused entry ends with the next generation.
const GENERATION_MAX: usize = 100_000;

#[derive(Default)]
pub struct SearchCache {
    rule_sets: Mutex<RuleSets>,
    results: Mutex<Generations>,
}

#[derive(Default)]
struct RuleSets {
    /// By the addresses of their rules and exemptions.
    by_tenant: HashMap<TenantId, HashMap<Vec<usize>, Arc<RuleSet>>>,
    created: u64,
}

/// The rules and exemptions of a search.
pub(crate) struct RuleSet {
    number: u64,
    /// They keep the addresses from being reused.
    scanners: Vec<Weak<Scanner>>,
    exemptions: Vec<Weak<InspectionExemption>>,
    filters: OnceLock<Filters>,
}

#[derive(Default)]
pub(crate) struct Filters {
    pub(crate) patterns: Option<PatternFilter>,
    pub(crate) detectors: Option<PatternFilter>,
}

#[derive(Default)]
struct Generations {
    young: HashMap<Digest, Arc<Outcome>>,
    old: HashMap<Digest, Arc<Outcome>>,
    young_size: usize,
}

/// What the rules found in a text.
pub(crate) struct Outcome(Vec<OfRule>);

struct OfRule {
    position: usize,
    matches: Vec<(String, Range<usize>)>,
    not_checked: Option<String>,
}

impl SearchCache {
    pub(crate) fn rule_set(
        &self,
        tenant: &TenantId,
        scanners: &[&Arc<Scanner>],
        exemptions: &Exemptions,
    ) -> Option<Arc<RuleSet>> {
        let rules = scanners.iter().map(|one| Arc::as_ptr(one).addr());
        let key = Vec::from_iter(rules.chain(exemptions.all().iter().map(|one| Arc::as_ptr(one).addr())));
        let sets = &mut *self.rule_sets.lock();
        if let Some(known) = sets.by_tenant.get(tenant).and_then(|own| own.get(&key)) {
            return Some(known.clone());
        }
        sets.by_tenant.retain(|_, own| {
            own.retain(|_, set| set.is_current());
            !own.is_empty()
        });
        let has_room = sets.by_tenant.values().map(HashMap::len).sum::<usize>() < RULE_SETS_MAX;
        let own = Some(sets.by_tenant.entry(tenant.clone()).or_default());
        let own = own.filter(|own| has_room && own.len() < RULE_SETS_PER_TENANT_MAX)?;
        sets.created += 1;
        let set = RuleSet {
            number: sets.created,
            scanners: scanners.iter().copied().map(Arc::downgrade).collect(),
            exemptions: exemptions.all().iter().map(Arc::downgrade).collect(),
            filters: OnceLock::new(),
        };
        Some(own.entry(key).or_insert(Arc::new(set)).clone())
    }

    /// Returns the outcome for `value` in a model request. `search` finds it unless it is known.
    pub(crate) fn outcome<'s>(
        &self,
        key: Digest,
        search: impl FnOnce() -> Vec<(usize, Found<'s>)>,
    ) -> Arc<Outcome> {
        let known = {
            let results = &mut *self.results.lock();
            if let Some(outcome) = results.young.get(&key) {
                return outcome.clone();
            }
            results.old.remove(&key)
        };
        let outcome = known.unwrap_or_else(|| Arc::new(Outcome::of(search())));
        let size = 1 + outcome.0.iter().map(|rule| rule.matches.len() + 1).sum::<usize>();
        if size <= GENERATION_MAX / 10 {
            let ended = self.results.lock().insert(key, outcome.clone(), size);
            // Outside the lock.
            drop(ended);
        }
        outcome
    }
}

impl Generations {
    /// Returns the generation that has ended, which is mostly empty.
    fn insert(&mut self, key: Digest, outcome: Arc<Outcome>, size: usize) -> HashMap<Digest, Arc<Outcome>> {
        self.young.insert(key, outcome);
        self.young_size += size;
        if self.young_size < GENERATION_MAX {
            return HashMap::new();
        }
        self.young_size = 0;
        std::mem::replace(&mut self.old, std::mem::take(&mut self.young))
    }
}

impl RuleSet {
    fn is_current(&self) -> bool {
        self.scanners.iter().all(|one| one.strong_count() > 0)
            && self.exemptions.iter().all(|one| one.strong_count() > 0)
    }

    pub(crate) fn filters(&self, scanners: &[&Arc<Scanner>]) -> &Filters {
        self.filters.get_or_init(|| Filters {
            patterns: PatternFilter::new(
                scanners.iter().flat_map(|one| one.patterns()).map(|regex| regex.as_str()),
            ),
            detectors: DetectorSet::filter_of(scanners.iter().filter_map(|one| one.detectors())),
        })
    }

    /// Returns the digest of all that the search of a value in a model request depends on; `None` if it is not kept.
    pub(crate) fn key_of(&self, place: Place, value: Value<'_>) -> Option<Digest> {
        let Value { pointer, field, labels, unread, text, part } = value;
        (place == Place::Arguments && part == Part::Text && text.len() >= TEXT_BYTES_MIN && unread.is_none())
            .then(|| {
                let context = format!("{:?}", (self.number, pointer, field, labels));
                sha256(&[context.as_bytes(), text.as_bytes()])
            })
    }
}

impl Outcome {
    fn of(found: Vec<(usize, Found<'_>)>) -> Self {
        let own = |(position, Found { matches, not_checked }): (usize, Found<'_>)| {
            let matches = matches.into_iter().map(|one| (one.kind.to_owned(), one.range)).collect();
            OfRule { position, matches, not_checked }
        };
        Self(found.into_iter().map(own).collect())
    }

    pub(crate) fn found(&self) -> Vec<(usize, Found<'_>)> {
        let rules = self.0.iter().map(|OfRule { position, matches, not_checked }| {
            let matches = matches.iter().map(|(kind, range)| Match { kind, range: range.clone() }).collect();
            (*position, Found { matches, not_checked: not_checked.clone() })
        });
        rules.collect()
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::RecordId;
    use only1mcp_domain::model::{Glob, InspectionRule};

    use super::*;

    fn scanner() -> Arc<Scanner> {
        let rule =
            InspectionRule::new(TenantId::system(), RecordId::new("r").unwrap(), Glob::new("*").unwrap());
        Arc::new(Scanner::new(&rule, &[]))
    }

    fn number(cache: &SearchCache, tenant: &str, scanner: &Arc<Scanner>) -> Option<u64> {
        Some(cache.rule_set(&TenantId::new(tenant).unwrap(), &[scanner], &Exemptions::default())?.number)
    }

    #[test]
    fn tenants_and_revisions_share_nothing() {
        let (cache, first, second) = (SearchCache::default(), scanner(), scanner());
        let asked = [("a", &first), ("b", &first), ("a", &second), ("a", &first)];
        assert_eq!(asked.map(|(tenant, rule)| number(&cache, tenant, rule).unwrap()), [1, 2, 3, 1]);
    }

    #[test]
    fn rule_sets_are_bounded_and_end_with_their_rules() {
        let cache = SearchCache::default();
        let mut scanners = Vec::from_iter((0..RULE_SETS_PER_TENANT_MAX).map(|_| scanner()));
        for tenant in (0..RULE_SETS_MAX / RULE_SETS_PER_TENANT_MAX).map(|number| format!("t{number}")) {
            assert!(scanners.iter().all(|one| number(&cache, &tenant, one).is_some()));
            assert_eq!(number(&cache, &tenant, &scanner()), None);
        }
        assert_eq!(number(&cache, "other", &scanner()), None);
        scanners.pop();
        assert!(number(&cache, "t0", &scanner()).is_some());
    }

    #[test]
    fn outcome_is_kept_while_it_is_used() {
        let cache = SearchCache::default();
        let is_searched = |number: usize| {
            let mut is_searched = false;
            cache.outcome(sha256(&[&number.to_le_bytes()]), || {
                is_searched = true;
                Vec::new()
            });
            is_searched
        };
        assert!((0..2 * GENERATION_MAX - 2).all(is_searched));
        assert!(!is_searched(0) && !is_searched(2 * GENERATION_MAX - 3));
        assert!(is_searched(usize::MAX));
        assert_eq!([0, 1].map(is_searched), [false, true]);
    }
}
