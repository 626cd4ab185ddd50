//! Finds the approvals that an entry may have voided, so that a change of policy need not check all of them.

use std::collections::BTreeSet;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use only1mcp_domain::ids::{BudgetId, GrantId, PrincipalId, RecordId, RuleId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    AccessOffer, Approval, Budget, Grant, InspectionRule, Principal, ToolRestriction,
};
use only1mcp_domain::state::{State, Versioned};

type Records<I, T> = OrdMap<(TenantId, I), Versioned<T>>;

/// The records that approvals depend on, as they were before an entry.
pub(crate) struct Dependencies {
    principals: Records<PrincipalId, Principal>,
    grants: Records<GrantId, Grant>,
    restrictions: Records<RuleId, ToolRestriction>,
    offers: Records<RecordId, AccessOffer>,
    inspection_rules: Records<RecordId, InspectionRule>,
    budgets: Records<BudgetId, Budget>,
}

impl Dependencies {
    /// `None` if there are no approvals, or the feature level allows so few that all are checked.
    pub(crate) fn of(state: &State) -> Option<Self> {
        let is_needed =
            !state.plain.approvals.is_empty() && state.feature_level() >= limits::release_24::GROWTH;
        is_needed.then(|| Self {
            principals: state.principals.clone(),
            grants: state.grants.clone(),
            restrictions: state.restrictions.clone(),
            offers: state.plain.access_offers.clone(),
            inspection_rules: state.plain.inspection_rules.clone(),
            budgets: state.budgets.clone(),
        })
    }

    /// Returns, in the order of their keys, the approvals whose principal, grant or budget was changed or deleted, and all those
    /// of a tenant in which a rule or offer was.
    pub(super) fn affected<'s>(&self, state: &'s State) -> Vec<&'s Approval> {
        let mut keys: BTreeSet<(TenantId, RecordId)> = BTreeSet::new();
        for (tenant, principal) in replaced(&self.principals, &state.principals) {
            keys.extend(
                state.lookup.approvals_of(&tenant, &principal).map(|id| (tenant.clone(), id.clone())),
            );
        }
        for (tenant, grant) in replaced(&self.grants, &state.grants) {
            let id =
                grant.as_str().strip_prefix(Approval::MADE_ID_PREFIX).and_then(|id| RecordId::new(id).ok());
            keys.extend(id.map(|id| (tenant, id)));
        }
        let deleted = replaced(&self.budgets, &state.budgets)
            .into_iter()
            .filter(|key| !state.budgets.contains_key(key));
        for tenant in deleted.map(|(tenant, _)| tenant).collect::<BTreeSet<_>>() {
            let increases = state.approvals(&tenant).filter(|approval| approval.wanted.increase().is_some());
            keys.extend(increases.map(|approval| (tenant.clone(), approval.id.clone())));
        }
        let of_rules =
            replaced(&self.restrictions, &state.restrictions).into_iter().map(|(tenant, _)| tenant);
        let of_offers =
            replaced(&self.offers, &state.plain.access_offers).into_iter().map(|(tenant, _)| tenant);
        let of_inspections = replaced(&self.inspection_rules, &state.plain.inspection_rules);
        let of_rules = of_rules.chain(of_inspections.into_iter().map(|(tenant, _)| tenant));
        for tenant in of_rules.chain(of_offers).collect::<BTreeSet<_>>() {
            keys.extend(state.approvals(&tenant).map(|approval| (tenant.clone(), approval.id.clone())));
        }
        keys.iter().filter_map(|key| state.plain.approvals.get(key)).map(|record| &record.value).collect()
    }
}

/// Returns the keys of the records that were changed or deleted.
fn replaced<I: Ord + Clone, T: Clone + PartialEq>(
    before: &Records<I, T>,
    after: &Records<I, T>,
) -> Vec<(TenantId, I)> {
    if before.ptr_eq(after) {
        return Vec::new();
    }
    let keys = before.diff(after).filter_map(|item| match item {
        DiffItem::Add(..) => None,
        DiffItem::Remove(key, _) | DiffItem::Update { old: (key, _), .. } => Some(key.clone()),
    });
    keys.collect()
}
