//! The groups that a cost record keeps of its caller. Feature level 37.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use super::index::By;
use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::limits::COST_GROUPS_BYTES_MAX;
use crate::lookup::{members_of_tenant, of_tenant};
use crate::model::{Group, Provider};
use crate::state::State;

/// The groups that a caller had at a call. It is one shared text, so that a call costs no work for each group.
///
/// Shape: words separated by spaces. A word is the id of a group, [`Self::UNRECORDED`], or `#` and the fingerprint of a
/// group that a login reported and that had no record yet. [`GroupResolver`] reads it. Persisted.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CallGroups(Arc<str>);

impl CallGroups {
    /// Stands for groups that a record does not name: all of an older record's, or those beyond the bound.
    pub const UNRECORDED: &str = "?";
    /// What people read in place of [`Self::UNRECORDED`].
    pub const UNRECORDED_LABEL: &str = "not recorded";

    /// Returns the text of a record's groups.
    pub fn text(groups: Option<&Self>) -> &str {
        groups.map_or(Self::UNRECORDED, |groups| &groups.0)
    }

    fn of(words: &[String]) -> Self {
        let mut text = words.join(" ");
        if text.len() > COST_GROUPS_BYTES_MAX {
            let end = text.bytes().take(COST_GROUPS_BYTES_MAX - 1).rposition(|byte| byte == b' ');
            text.truncate(end.map_or(0, |space| space + 1));
            text.push_str(Self::UNRECORDED);
        }
        Self(text.into())
    }
}

impl fmt::Display for CallGroups {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for CallGroups {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.len() <= COST_GROUPS_BYTES_MAX { Ok(Self(text.into())) } else { Err("is too long") }
    }
}

fn login_word(fingerprint: u64) -> String {
    format!("#{fingerprint:x}")
}

fn fingerprints(group: &Group) -> impl Iterator<Item = u64> {
    let providers = group.provider.iter();
    providers.flat_map(|provider| {
        group.reported_as.iter().map(move |name| Provider::fingerprint_at(provider, name))
    })
}

/// `reported` returns the groups that have a fingerprint.
fn resolve<'a, I: Iterator<Item = &'a RecordId>>(
    text: &'a str,
    reported: impl Fn(u64) -> I,
) -> BTreeSet<&'a str> {
    let mut ids = BTreeSet::new();
    for word in text.split_ascii_whitespace() {
        match word.strip_prefix('#').and_then(|digits| u64::from_str_radix(digits, 16).ok()) {
            Some(fingerprint) => ids.extend(reported(fingerprint).map(RecordId::as_str)),
            None => ids.extend([word]),
        }
    }
    ids
}

/// Reads the groups of many cost records of one tenant.
#[derive(Default, Hash)]
pub struct GroupResolver(BTreeMap<u64, Vec<RecordId>>);

impl GroupResolver {
    pub fn new(state: &State, tenant: &TenantId) -> Self {
        let mut all = Self::default();
        for group in of_tenant(&state.plain.groups, tenant) {
            fingerprints(group).for_each(|one| all.0.entry(one).or_default().push(group.id.clone()));
        }
        all
    }

    /// Returns the ids in a [`CallGroups::text`], including those of deleted groups and [`CallGroups::UNRECORDED`]. A
    /// group that a login reported is included once it has a record.
    pub fn ids<'a>(&'a self, text: &'a str) -> BTreeSet<&'a str> {
        resolve(text, |fingerprint| self.0.get(&fingerprint).into_iter().flatten())
    }
}

impl State {
    /// Returns the groups to record for a call that `payer` pays for; `None` below feature level 37.
    pub fn groups_to_record(
        &self,
        payer: &TenantId,
        tenant: &TenantId,
        principal: &PrincipalId,
    ) -> Option<CallGroups> {
        // A caller from another tenant is in none of the payer's groups. INVARIANT: P7
        if !self.has_group_records() || tenant != payer {
            return self.has_group_records().then(CallGroups::default);
        }
        let ids = self.group_ids_of(tenant, principal).into_iter();
        let mut groups: Vec<_> = ids.filter_map(|id| self.group(tenant, id.as_str())).collect();
        // The bound cuts off last the groups that a budget or attribution names.
        groups.sort_by_cached_key(|group| !self.is_referred_to(group));
        let subject = self.subjects.get(&(tenant.clone(), principal.clone()));
        let reported: BTreeSet<u64> =
            subject.into_iter().flat_map(|one| &one.login_groups).copied().collect();
        let unnamed = reported.into_iter().filter(|one| self.groups_by(tenant, By::Login(*one)).is_empty());
        let words = groups.iter().map(|group| group.id.to_string()).chain(unnamed.map(login_word));
        Some(CallGroups::of(&words.collect::<Vec<_>>()))
    }

    /// Like [`Self::groups_of`], at the time of a call.
    pub fn groups_of_call(&self, tenant: &TenantId, groups: &CallGroups) -> Vec<String> {
        if members_of_tenant(&self.lookup.groups_in_use, tenant).next().is_none() {
            return Vec::new();
        }
        let reported = |one| self.groups_by(tenant, By::Login(one)).into_iter().map(|group| &group.id);
        let ids = resolve(&groups.0, reported).into_iter().filter(|id| *id != CallGroups::UNRECORDED);
        let counts = |id: &&str| self.group(tenant, id).is_none_or(|group| self.counts_for_budgets(group));
        ids.filter(counts).map(str::to_owned).collect()
    }

    /// Returns the words by which cost records name the group with this id or name, separated by spaces. The group may
    /// be deleted, or have no record yet.
    pub fn words_for_group(&self, tenant: &TenantId, text: &str) -> String {
        let (groups, mut words) = (self.groups_meant(tenant, text), Vec::new());
        for group in &groups {
            words.extend(fingerprints(group).map(login_word).chain([group.id.to_string()]));
        }
        if groups.is_empty() {
            let providers = of_tenant(&self.plain.providers, tenant);
            words.extend(providers.map(|provider| login_word(provider.group_fingerprint(text))));
            words.push(text.replace(' ', "#"));
        }
        words.join(" ")
    }

    /// Returns the name of a group, if it says more than its id.
    pub fn group_label(&self, tenant: &TenantId, id: &str) -> Option<&str> {
        Some(self.group(tenant, id)?.name.as_str()).filter(|name| ![id, Group::EVERYBODY].contains(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_beyond_the_bound_are_marked_as_unrecorded() {
        let words = |last: usize| ["a".repeat(COST_GROUPS_BYTES_MAX - 4), "b".repeat(last)];
        assert!(CallGroups::of(&words(3)).0.ends_with("a bbb"));
        assert!(CallGroups::of(&words(4)).0.ends_with("a ?"));
        assert!("a".repeat(COST_GROUPS_BYTES_MAX).parse::<CallGroups>().is_ok());
        assert!("a".repeat(COST_GROUPS_BYTES_MAX + 1).parse::<CallGroups>().is_err());
    }
}
