//! The limits that count the caller's calls. Of a limit that the caller shares with strangers, only the remainder is
//! shown, as in a refusal: its use would reveal what others spent.

use std::collections::BTreeSet;

use only1mcp_domain::cost::{CostOwner, Spender};
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, ProjectId, TenantId};
use only1mcp_domain::ledger::{AccountKey, LimitId, Period, limit_of_account, subject};
use only1mcp_domain::lookup::{self, of_tenant};
use only1mcp_domain::model::{Budget, BudgetScope, Dimension};
use only1mcp_domain::query::holdings::Holdings;
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_proto::admin as pb;

use super::scope::scoped_key;
use crate::budgets::amount;
use crate::call::{AdminCall, Identity};
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;

/// The accounts that are listed of one budget that counts each tool, project and so on separately.
const SUBJECTS_MAX: usize = 100;

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListOwnLimitsRequest,
) -> Result<pb::ListOwnLimitsResponse, AdminError> {
    let Identity { tenant, principal, .. } = &call.identity;
    let view = core.read(call, message.consistency, tenant).await?;
    let state = &*view.state;
    let groups = state.groups_of(tenant, principal);
    let record = state.principals.get(&(tenant.clone(), principal.clone())).map(|record| &record.value);
    let spender = Spender { tenant, principal, project: None, key: None, groups: &groups };
    let payer = CostOwner::of(state, tenant, spender, || {
        core.ports.personal.attributes(state, tenant, principal).or_else(|| Some(record?.attributes.clone()))
    });
    let keys: Vec<&ApiKeyId> = match scoped_key(call, &view) {
        Some(only) => vec![only],
        None => state.lookup.keys_of(tenant, principal).collect(),
    };
    let keys = keys.into_iter().filter_map(|id| state.api_keys.get(id));
    let keys = keys.filter(|key| key.value.invalid_from().is_none_or(|at| view.now < at));
    let keys = keys.filter_map(|key| key.value.first_id()).collect();
    let projects = record.map_or(&[][..], |record| &record.projects);
    let owner =
        Owner { view: &view, zones: &*core.ports.zones, tenant, principal, groups, payer, keys, projects };
    let own =
        of_tenant(&state.budgets, tenant).flat_map(|budget| owner.of_budget(budget, message.include_shared));
    let mut limits: Vec<_> =
        owner.of_runs(call.identity.key.as_ref()).chain(own).chain(owner.of_roles()).collect();
    if message.include_shared {
        limits.extend(of_tenant(&state.budgets, tenant).flat_map(|budget| owner.shared(budget)));
        let of_tenant =
            [LimitId::TenantCost, LimitId::QuotaTokens].map(|id| owner.read(owner.account(id, ""), ""));
        limits.extend(of_tenant.into_iter().flatten().map(|(limit, _)| remainder_only(limit)));
    }
    Ok(pb::ListOwnLimitsResponse { read: core.read_info(&view), limits })
}

fn remainder_only(limit: pb::OwnLimit) -> pb::OwnLimit {
    pb::OwnLimit { shared: true, amount: String::new(), used: String::new(), ..limit }
}

struct Owner<'a> {
    view: &'a View,
    zones: &'a dyn Zones,
    tenant: &'a TenantId,
    principal: &'a PrincipalId,
    groups: Vec<String>,
    payer: CostOwner,
    /// The first ids of the valid keys.
    keys: BTreeSet<&'a ApiKeyId>,
    projects: &'a [ProjectId],
}

impl Owner<'_> {
    fn account(&self, limit: LimitId, counted: &str) -> AccountKey {
        AccountKey { tenant: self.tenant.clone(), limit, subject: subject(counted), start: TimestampMs(0) }
    }

    /// Whether the callers that the scope selects include this one.
    fn is_in(&self, scope: &BudgetScope) -> bool {
        scope.principal.as_ref().is_none_or(|id| id == self.principal)
            && scope.key.as_ref().is_none_or(|id| self.keys.contains(id))
            && scope.project.as_ref().is_none_or(|id| self.projects.contains(id))
            && scope.team.as_ref().is_none_or(|team| *team == self.payer.team)
            && scope.cost_center.as_ref().is_none_or(|center| *center == self.payer.cost_center)
            && (scope.group.is_none()
                || self.groups.iter().any(|name| self.view.state.covers_group(self.tenant, scope, name)))
    }

    fn read_budget(&self, budget: &Budget, counted: &str) -> Option<(pb::OwnLimit, bool)> {
        let key = self.account(LimitId::Budget(budget.id.clone()), counted);
        // Of several tiers, only the highest is listed.
        if self.view.state.shown_limit(&key) != key.limit {
            return None;
        }
        let (limit, is_open) = self.read(key, &budget.description)?;
        let subject = if budget.per == Some(Dimension::Principal) { "" } else { counted };
        Some((pb::OwnLimit { subject: subject.to_owned(), ..limit }, is_open))
    }

    /// Returns the accounts that count the caller's calls alone.
    fn of_budget(&self, budget: &Budget, lists_all: bool) -> Vec<pb::OwnLimit> {
        let scope = &budget.scope;
        let is_own = scope.principal.as_ref() == Some(self.principal)
            || scope.key.as_ref().is_some_and(|id| self.keys.contains(id));
        if !is_own && (scope.principal.is_some() || scope.key.is_some()) {
            return Vec::new();
        }
        // By default, a budget for some tools or projects is listed once it has counted one of the caller's calls.
        let of_callers =
            BudgetScope { group: scope.group.clone(), team: scope.team.clone(), ..Default::default() };
        let applies = is_own || ((lists_all || *scope == of_callers) && self.is_in(scope));
        let holder = self.view.state.account_subject(self.tenant, self.principal);
        let subjects: Vec<(String, bool)> = match budget.per {
            Some(Dimension::Principal) => vec![(holder.to_string(), applies)],
            Some(Dimension::Key) if scope.key.is_none() => {
                let keys = self.keys.iter().map(|id| (id.to_string(), applies));
                keys.chain([(format!("principal/{holder}"), applies && self.keys.is_empty())]).collect()
            }
            _ if !is_own => Vec::new(),
            None => vec![(String::new(), true)],
            Some(_) => {
                let first = self.account(LimitId::Budget(budget.id.clone()), "");
                let all = self.view.state.ledger.accounts.range(first.clone()..);
                let all = all.take_while(|(key, _)| key.tenant == first.tenant && key.limit == first.limit);
                let now = self.view.now;
                let current =
                    all.filter(|(key, found)| Period { start: key.start, end: found.end }.contains(now));
                current.take(SUBJECTS_MAX).map(|(key, _)| (key.subject.to_string(), true)).collect()
            }
        };
        let listed = subjects.into_iter().filter_map(|(counted, applies)| {
            self.read_budget(budget, &counted).filter(|(_, is_open)| applies || *is_open)
        });
        listed.map(|(limit, _)| limit).collect()
    }

    /// Returns the accounts that count the caller's calls together with those of others.
    fn shared(&self, budget: &Budget) -> Vec<pb::OwnLimit> {
        let scope = &budget.scope;
        if scope.principal.is_some() || scope.key.is_some() || !self.is_in(scope) {
            return Vec::new();
        }
        let subjects: Vec<&str> = match budget.per {
            None => vec![""],
            Some(Dimension::Group) if self.groups.is_empty() => vec![""],
            Some(Dimension::Group) => {
                let groups =
                    self.groups.iter().filter(|name| self.view.state.covers_group(self.tenant, scope, name));
                let accounts = groups.map(|name| self.view.state.group_account(self.tenant, name));
                Vec::from_iter(BTreeSet::from_iter(accounts))
            }
            Some(Dimension::Team) => vec![&self.payer.team],
            Some(Dimension::CostCenter) => vec![&self.payer.cost_center],
            Some(Dimension::Project) => self.projects.iter().map(ProjectId::as_str).chain([""]).collect(),
            Some(_) => Vec::new(),
        };
        let names_unit = scope.group.is_some() || scope.team.is_some() || scope.cost_center.is_some();
        let all = subjects.into_iter().filter_map(|counted| self.read_budget(budget, counted));
        all.filter_map(|(limit, _)| {
            if names_unit || (!limit.subject.is_empty() && budget.per != Some(Dimension::Project)) {
                Some(pb::OwnLimit { shared: true, ..limit })
            } else {
                budget.hard.then(|| remainder_only(limit))
            }
        })
        .collect()
    }

    /// Returns the budgets of the calling run and of those around it, which it shares with other runs.
    fn of_runs(&self, key: Option<&ApiKeyId>) -> impl Iterator<Item = pb::OwnLimit> {
        self.view.state.runs_of_call(key).into_iter().rev().filter_map(move |run| {
            let is_own = key == Some(&run);
            let (limit, _) = self.read(self.account(LimitId::Run(run), ""), "")?;
            Some(if is_own { limit } else { remainder_only(limit) })
        })
    }

    fn of_roles(&self) -> Vec<pb::OwnLimit> {
        let Self { view, tenant, principal, .. } = *self;
        let roles = Holdings::roles(&view.state, tenant, principal, view.now).into_iter();
        let of_roles =
            roles.map(|id| ([LimitId::RoleRequests(id.clone()), LimitId::RoleCost(id.clone())], id));
        let grants = view.state.lookup.grants_of(tenant, principal);
        let grants = grants.filter_map(|id| view.state.grants.get(&(tenant.clone(), id.clone())));
        let grants = grants.map(|record| &record.value).filter(|grant| grant.is_in_force(view.now));
        let of_grants = grants.map(|grant| {
            (
                [LimitId::GrantRequests(grant.id.clone()), LimitId::GrantCost(grant.id.clone())],
                grant.role.clone(),
            )
        });
        let holder = view.state.account_subject(tenant, principal);
        let mut found = Vec::new();
        for (limits, role) in of_roles.chain(of_grants) {
            let name = lookup::role(&view.state, tenant, &role).map_or("", |role| role.name.as_str());
            let read = |limit| self.read(self.account(limit, &holder), name);
            found.extend(limits.into_iter().filter_map(read).map(|(limit, _)| limit));
        }
        found
    }

    /// Returns the limit in its current period, and whether its account is open. `None` if no such limit is set.
    fn read(&self, key: AccountKey, description: &str) -> Option<(pb::OwnLimit, bool)> {
        let limit = limit_of_account(&self.view.state, &key)?;
        let period = self.zones.period(&limit.zone, limit.period, self.view.now)?;
        let key = AccountKey { start: period.start, ..key };
        let account = self.view.state.ledger.accounts.get(&key);
        let used = self.view.state.shown_posted(&key);
        let own = pb::OwnLimit {
            limit: key.limit.to_string(),
            description: description.to_owned(),
            subject: String::new(),
            measure: limit.measure.text().to_owned(),
            period: limit.period.text().to_owned(),
            resets_at_ms: (period.end != Period::TOTAL.end).then_some(period.end.0),
            amount: amount::text(limit.measure, limit.amount),
            used: amount::text(limit.measure, used),
            hard: limit.hard,
            left: amount::text(limit.measure, limit.amount.saturating_sub(used).max(0)),
            shared: false,
        };
        Some((own, account.is_some() || used > 0))
    }
}
