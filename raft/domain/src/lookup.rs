//! Indexes that are derived from the records of the state. They are never stored: they are rebuilt from the records,
//! and updated by the only code that writes them (`records/store.rs`, `state/indexed.rs`).

mod decoys;
mod departed;
mod lifetimes;

use std::ops::Bound;

use imbl::{OrdMap, OrdSet};

use self::decoys::Decoys;
use self::departed::Departed;
pub use self::lifetimes::Lifetime;
use self::lifetimes::Lifetimes;
use crate::ids::{
    ApiKeyId, BudgetId, GrantId, PrincipalId, RecordId, RoleId, RuleId, SubjectKeyId, TenantId,
};
use crate::model::{BUILT_IN_ROLES, Principal, Role};
use crate::state::{State, Versioned};
use crate::time::TimestampMs;

/// The derived part of [`crate::State`]. Equal records make equal lookups.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Lookup {
    pub(crate) grants_of: OrdSet<(TenantId, PrincipalId, GrantId)>,
    pub(crate) grants_to: OrdSet<(TenantId, RoleId, GrantId)>,
    /// The number of grants that give each role.
    pub(crate) grants_per_role: OrdMap<(TenantId, RoleId), usize>,
    pub(crate) keys_of: OrdSet<(TenantId, PrincipalId, ApiKeyId)>,
    /// Keys that are used with tokens, by tenant and issuer.
    pub(crate) keys_by_issuer: OrdSet<(TenantId, String, ApiKeyId)>,
    /// Keys with a final date, by the principal who issued them, see `raft/apply/src/escalation/temporary_keys.rs`.
    pub temporary_keys_by: OrdSet<(TenantId, PrincipalId, ApiKeyId)>,
    /// Links of users to identity providers.
    pub(crate) links_of: OrdSet<(TenantId, PrincipalId, RecordId)>,
    /// Active logins, runs and run-as keys, by expiry time.
    pub keys_by_end: OrdSet<(TimestampMs, ApiKeyId)>,
    /// The run-as keys among them.
    pub run_as: OrdSet<ApiKeyId>,
    /// Runs are not in `keys_of`, so they neither count nor are listed as keys.
    pub runs_by_parent: OrdMap<ApiKeyId, OrdSet<ApiKeyId>>,
    pub(crate) runs_of: OrdMap<(TenantId, PrincipalId), OrdSet<(TimestampMs, ApiKeyId)>>,
    pub(crate) runs_in: OrdMap<TenantId, usize>,
    /// By the time at which they have ended.
    pub ended_runs: OrdSet<(TimestampMs, ApiKeyId)>,
    /// Credentials and SCIM users by the keyed hashes of their names.
    pub(crate) named: OrdSet<(TenantId, String, RecordId)>,
    /// (tenant, SCIM group, member).
    pub(crate) members: OrdSet<(TenantId, String, RecordId)>,
    /// (tenant, parent, child): `child` inherits from `parent`.
    pub(crate) heirs: OrdSet<(TenantId, RoleId, RoleId)>,
    /// (tenant, principal or role, record that names it), see `records/references.rs`.
    pub(crate) references: OrdSet<(TenantId, String, String)>,
    /// Tenants by custom domain.
    pub(crate) domains: OrdMap<String, TenantId>,
    /// The number of records of each kind, by its name, and tenant.
    pub records_in: OrdMap<(&'static str, TenantId), u64>,
    /// The bytes that the records of each tenant take, see `raft/apply/src/storage.rs`.
    pub(crate) bytes_in: OrdMap<TenantId, u64>,
    /// The user that each key belongs to. Erased users have none.
    pub(crate) subject_of: OrdMap<SubjectKeyId, (TenantId, PrincipalId)>,
    /// The number of users in each tenant, erased ones included.
    pub subjects_in: OrdMap<TenantId, usize>,
    pub(crate) approvals_of: OrdSet<(TenantId, PrincipalId, RecordId)>,
    pub approvals_by_end: OrdSet<(TimestampMs, (TenantId, RecordId))>,
    /// Exposures, by the time at which their first call expires.
    pub exposures_by_end: OrdSet<(TimestampMs, (TenantId, RecordId))>,
    /// The number of records in each tenant that have conditions on annotations.
    pub(crate) hinted_in: OrdMap<TenantId, usize>,
    /// Tool restrictions that limit a rate.
    pub(crate) rated: OrdSet<(TenantId, RuleId)>,
    /// Budgets by [`crate::model::BudgetScope::index_key`].
    pub(crate) budgets_by_scope: OrdSet<(TenantId, String, BudgetId)>,
    /// Budgets for each member of a group, all under the empty text. Without one, a tenant has no tiers.
    pub(crate) group_tiers: OrdSet<(TenantId, String, BudgetId)>,
    /// Granted increases of budgets, by their subject.
    pub(crate) increases_by_subject: OrdSet<(TenantId, String, RecordId)>,
    /// Budgets that count earlier usage, by their creation. No member has `None`, which is the lower bound in searches.
    pub(crate) budgets_with_earlier: OrdSet<(TenantId, TimestampMs, Option<BudgetId>)>,
    /// Those of them whose opening balances remain to be posted.
    pub(crate) counting_budgets: OrdSet<(TenantId, BudgetId)>,
    /// Hard budgets by the cost center of their scope. Those with an account for each have the empty name.
    pub hard_budgets_by_cost_center: OrdSet<(TenantId, String, BudgetId)>,
    /// Hard budgets that depend on teams, all under the empty text.
    pub hard_team_budgets: OrdSet<(TenantId, String, BudgetId)>,
    pub(crate) overrides_by_subject: OrdSet<(TenantId, String, RecordId)>,
    /// (tenant, name or pattern of a group, budget or attribution that depends on it).
    pub(crate) groups_in_use: OrdSet<(TenantId, String, String)>,
    /// Groups by their names, roles and so on, see `groups/index.rs`.
    pub(crate) groups: OrdSet<(TenantId, String, RecordId)>,
    /// SCIM groups that have former names, by each of those and by their current one.
    pub renamed_groups: OrdSet<(TenantId, String, RecordId)>,
    /// SCIM groups by their names in lower case.
    pub groups_named: OrdSet<(TenantId, String, RecordId)>,
    pub upstream_logins_of: OrdSet<(TenantId, PrincipalId, RecordId)>,
    pub leases_of: OrdSet<(TenantId, PrincipalId, RecordId)>,
    /// Recurring access reviews, by the time at which their next campaign opens.
    pub reviews_due: OrdSet<(u64, (TenantId, RecordId))>,
    /// Campaigns that have not closed, by the time of their next reminder or of their end.
    pub campaigns_due: OrdSet<(u64, (TenantId, RecordId))>,
    /// The same campaigns, by tenant.
    pub(crate) active_campaigns: OrdSet<(TenantId, RecordId)>,
    pub(crate) decoys: Decoys,
    pub(crate) departed: Departed,
    pub lifetimes: Lifetimes,
}

impl Lookup {
    /// Ids of the grants that a principal holds, ascending.
    pub fn grants_of<'a>(
        &'a self,
        tenant: &'a TenantId,
        principal: &'a PrincipalId,
    ) -> impl Iterator<Item = &'a GrantId> {
        of(&self.grants_of, tenant, principal)
    }

    /// Ids of the grants that give a role, ascending.
    pub fn grants_to<'a>(
        &'a self,
        tenant: &'a TenantId,
        role: &'a RoleId,
    ) -> impl Iterator<Item = &'a GrantId> {
        of(&self.grants_to, tenant, role)
    }

    /// Returns the number of grants that give a role.
    pub fn grant_count(&self, tenant: &TenantId, role: &RoleId) -> usize {
        self.grants_per_role.get(&(tenant.clone(), role.clone())).copied().unwrap_or(0)
    }

    /// Ids of a principal's keys, ascending.
    pub fn keys_of<'a>(
        &'a self,
        tenant: &'a TenantId,
        principal: &'a PrincipalId,
    ) -> impl Iterator<Item = &'a ApiKeyId> {
        of(&self.keys_of, tenant, principal)
    }

    /// Ids of a tenant's keys that are used with tokens, by issuer.
    pub fn token_keys<'a>(&'a self, tenant: &'a TenantId) -> impl Iterator<Item = &'a ApiKeyId> {
        self.keys_by_issuer
            .range((Bound::Included(First(tenant.as_str(), "")), Bound::Unbounded))
            .take_while(move |(owner, _, _)| owner == tenant)
            .map(|(_, _, id)| id)
    }

    /// Ids of a tenant's keys that accept tokens of this issuer, ascending.
    pub fn keys_by_issuer<'a>(
        &'a self,
        tenant: &'a TenantId,
        issuer: &'a String,
    ) -> impl Iterator<Item = &'a ApiKeyId> {
        of(&self.keys_by_issuer, tenant, issuer)
    }

    /// Ids of a user's links to identity providers, ascending.
    pub fn links_of<'a>(
        &'a self,
        tenant: &'a TenantId,
        principal: &'a PrincipalId,
    ) -> impl Iterator<Item = &'a RecordId> {
        of(&self.links_of, tenant, principal)
    }

    /// Ids of the approvals that a principal has asked for, ascending.
    pub fn approvals_of<'a>(
        &'a self,
        tenant: &'a TenantId,
        principal: &'a PrincipalId,
    ) -> impl Iterator<Item = &'a RecordId> {
        of(&self.approvals_of, tenant, principal)
    }

    /// The users who go by the name that has this keyed hash.
    pub fn named(&self, tenant: &TenantId, hash: &str) -> Vec<PrincipalId> {
        of(&self.named, tenant, &hash.to_owned()).map(Into::into).collect()
    }

    /// The members of a SCIM group, ascending.
    pub fn members(&self, tenant: &TenantId, group: &RecordId) -> Vec<PrincipalId> {
        of(&self.members, tenant, &group.to_string()).map(Into::into).collect()
    }

    /// The roles of a tenant that inherit from a role directly, ascending.
    pub fn heirs<'a>(&'a self, tenant: &'a TenantId, role: &'a RoleId) -> impl Iterator<Item = &'a RoleId> {
        of(&self.heirs, tenant, role)
    }

    /// Ids of a tenant's tool restrictions that limit a rate, ascending.
    pub fn rated<'a>(&'a self, tenant: &'a TenantId) -> impl Iterator<Item = &'a RuleId> {
        self.rated
            .range((Bound::Included(First(tenant.as_str(), "")), Bound::Unbounded))
            .take_while(move |(owner, _)| owner == tenant)
            .map(|(_, id)| id)
    }

    /// Ids of a tenant's review campaigns that have not closed, ascending.
    pub fn active_campaigns<'a>(&'a self, tenant: &'a TenantId) -> impl Iterator<Item = &'a RecordId> {
        self.active_campaigns
            .range((Bound::Included(First(tenant.as_str(), "")), Bound::Unbounded))
            .take_while(move |(owner, _)| owner == tenant)
            .map(|(_, id)| id)
    }

    /// Returns the user that the key belongs to; `None` if it was erased.
    pub fn subject_of(&self, key: SubjectKeyId) -> Option<&(TenantId, PrincipalId)> {
        self.subject_of.get(&key)
    }

    /// Returns the number of users that a tenant ever had, erased ones included.
    pub fn subject_count(&self, tenant: &TenantId) -> usize {
        self.subjects_in.get(tenant).copied().unwrap_or(0)
    }

    /// Returns the tenant whose custom domain this is.
    pub fn domain(&self, domain: &str) -> Option<&TenantId> {
        self.domains.get(domain)
    }
}

/// A record by its tenant and id, with the texts under which it is found.
type Listed<'r> = (&'r TenantId, &'r RecordId, &'r [String]);

/// Moves a record from the texts under which it was found to its new ones.
pub(crate) fn relist(
    set: &mut OrdSet<(TenantId, String, RecordId)>,
    old: Option<Listed<'_>>,
    new: Option<Listed<'_>>,
) {
    if let Some((tenant, id, texts)) = old {
        for text in texts {
            set.remove(&(tenant.clone(), text.clone(), id.clone()));
        }
    }
    if let Some((tenant, id, texts)) = new {
        set.extend(texts.iter().map(|text| (tenant.clone(), text.clone(), id.clone())));
    }
}

/// Returns the third parts of the members that begin with `tenant` and `middle`.
pub fn of<'a, M, I>(
    set: &'a OrdSet<(TenantId, M, I)>,
    tenant: &'a TenantId,
    middle: &'a M,
) -> impl Iterator<Item = &'a I>
where
    M: Ord + AsRef<str>,
    I: Ord + AsRef<str>,
{
    set.range((Bound::Included(First(tenant.as_str(), middle.as_ref())), Bound::Unbounded))
        .take_while(move |(t, m, _)| t == tenant && m == middle)
        .map(|(_, _, id)| id)
}

/// Returns the members of a set that belong to one tenant.
pub fn members_of_tenant<'a, I: Ord + AsRef<str>>(
    set: &'a OrdSet<(TenantId, String, I)>,
    tenant: &'a TenantId,
) -> impl Iterator<Item = &'a (TenantId, String, I)> {
    set.range((Bound::Included(First(tenant.as_str(), "")), Bound::Unbounded))
        .take_while(move |(of, ..)| of == tenant)
}

/// Returns the records of one tenant, in the order of their ids.
pub fn of_tenant<'m, I, V>(
    map: &'m OrdMap<(TenantId, I), Versioned<V>>,
    tenant: &'m TenantId,
) -> impl Iterator<Item = &'m V>
where
    I: Ord + AsRef<str>,
{
    records_of_tenant(map, tenant).map(|(_, record)| &record.value)
}

/// Like [`of_tenant`], with keys and revisions.
pub fn records_of_tenant<'m, I, V>(
    map: &'m OrdMap<(TenantId, I), V>,
    tenant: &'m TenantId,
) -> impl Iterator<Item = (&'m (TenantId, I), &'m V)>
where
    I: Ord + AsRef<str>,
{
    map.range((Bound::Included(First(tenant.as_str(), "")), Bound::Unbounded))
        .take_while(move |((owner, _), _)| owner == tenant)
}

/// Returns the records of a tenant whose ids were made by [`RecordId::under`].
pub(crate) fn under<'m, V>(
    map: &'m OrdMap<(TenantId, RecordId), Versioned<V>>,
    tenant: &TenantId,
    owner: &impl std::fmt::Display,
) -> Vec<&'m V> {
    let prefix = format!("{owner}/");
    map.range((Bound::Included(First(tenant.as_str(), &prefix)), Bound::Unbounded))
        .take_while(|((owner, id), _)| owner == tenant && id.as_str().starts_with(&prefix))
        .map(|(_, record)| &record.value)
        .collect()
}

impl State {
    /// Returns the principals of a tenant, in the order of their ids.
    pub fn principals_of<'s>(&'s self, tenant: &'s TenantId) -> impl Iterator<Item = &'s Principal> {
        of_tenant(&self.principals, tenant)
    }
}

/// A search key that sorts before every member that begins with these two parts.
struct First<'a>(&'a str, &'a str);

impl<M: AsRef<str>, I> equivalent::Equivalent<(TenantId, M, I)> for First<'_> {
    /// Always false: ids are not empty.
    fn equivalent(&self, _: &(TenantId, M, I)) -> bool {
        false
    }
}

impl<M: AsRef<str>, I> equivalent::Comparable<(TenantId, M, I)> for First<'_> {
    fn compare(&self, (tenant, middle, _): &(TenantId, M, I)) -> std::cmp::Ordering {
        let order = self.0.cmp(tenant.as_str()).then_with(|| self.1.cmp(middle.as_ref()));
        order.then(std::cmp::Ordering::Less)
    }
}

impl<I: AsRef<str>> equivalent::Equivalent<(TenantId, I)> for First<'_> {
    /// Always false: ids are not empty.
    fn equivalent(&self, _: &(TenantId, I)) -> bool {
        false
    }
}

impl<I: AsRef<str>> equivalent::Comparable<(TenantId, I)> for First<'_> {
    fn compare(&self, (tenant, id): &(TenantId, I)) -> std::cmp::Ordering {
        let order = self.0.cmp(tenant.as_str()).then_with(|| self.1.cmp(id.as_ref()));
        order.then(std::cmp::Ordering::Less)
    }
}

/// Adds `member` to the set if `is_in`, and otherwise removes it.
pub(crate) fn set_member<T: Ord + Clone>(set: &mut OrdSet<T>, member: T, is_in: bool) {
    if is_in {
        set.insert(member);
    } else {
        set.remove(&member);
    }
}

/// Changes a count by one. A count of zero has no entry.
pub(crate) fn count<K: Ord + Clone>(counts: &mut OrdMap<K, usize>, key: &K, more: bool) {
    let before = counts.get(key).copied().unwrap_or(0);
    let after = if more { before.saturating_add(1) } else { before.saturating_sub(1) };
    if after == 0 {
        counts.remove(key);
    } else {
        counts.insert(key.clone(), after);
    }
}

pub fn is_built_in(role: &RoleId) -> bool {
    BUILT_IN_ROLES.contains(&role.as_str())
}

/// Returns the role that `id` means in `tenant`. A built-in id means the built-in role in every tenant.
pub fn role<'s>(state: &'s State, tenant: &TenantId, id: &RoleId) -> Option<&'s Role> {
    let home = if is_built_in(id) { TenantId::system() } else { tenant.clone() };
    state.roles.get(&(home, id.clone())).map(|record| &record.value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_members_by_their_first_two_parts() {
        let tenant = |text: &str| TenantId::new(text).unwrap();
        let role = |text: &str| RoleId::new(text).unwrap();
        let mut lookup = Lookup::default();
        for (t, parent, child) in
            [("a", "p", "x"), ("a", "p", "y"), ("a", "p0", "z"), ("a-b", "p", "x"), ("b", "p", "w")]
        {
            lookup.heirs.insert((tenant(t), role(parent), role(child)));
        }
        let found = |t: &str, parent: &str| -> Vec<String> {
            lookup.heirs(&tenant(t), &role(parent)).map(|c| c.as_str().to_owned()).collect()
        };
        assert_eq!(found("a", "p"), ["x", "y"]);
        assert_eq!(found("a", "p0"), ["z"]);
        assert_eq!(found("b", "p"), ["w"]);
        assert!(found("c", "p").is_empty() && found("a", "q").is_empty());
    }

    #[test]
    fn zero_count_leaves_no_entry() {
        let (mut counts, tenant) = (OrdMap::new(), TenantId::system());
        count(&mut counts, &tenant, true);
        count(&mut counts, &tenant, true);
        assert_eq!(counts.get(&tenant), Some(&2));
        count(&mut counts, &tenant, false);
        count(&mut counts, &tenant, false);
        count(&mut counts, &tenant, false);
        assert!(counts.is_empty());
    }
}
