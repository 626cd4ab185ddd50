//! Previews calls before and after a change, and groups the new refusals by their cause.
//!
//! Each item is tried without a caller, for the callers that the change singles out, and for one holder of each role
//! that allows it. So the work does not grow with the number of grants.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_cluster::View;
use only1mcp_domain::decide::{ItemClass, Reason};
use only1mcp_domain::ids::{PrincipalId, RoleId, RuleId, TenantId};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AnyRecord, BUILT_IN_ROLES, Permission};
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::{Obstacle, Preview};

use super::reach::{Reach, is_indirect};
use super::review::Review;
use crate::lint::{KnownTargets, RecordEdit};
use crate::tenant_records::{SYSTEM, can_be_obtained, holders, with_inherited};

/// The roles for which one item is tried. Changed roles and roles with limits come first.
const ROLES_PER_ITEM_MAX: usize = 8;

pub(super) struct Outage {
    /// What refuses the first item.
    pub(super) obstacle: Obstacle,
    pub(super) items: BTreeSet<String>,
    pub(super) is_for_everybody: bool,
}

#[derive(Default)]
struct Outages(BTreeMap<(Reason, Option<LimitId>, Option<RuleId>), Outage>);

impl Outages {
    fn add(&mut self, item: &str, obstacle: Obstacle, is_for_everybody: bool) {
        let cause = (
            obstacle.reason,
            obstacle.limit.as_ref().map(|one| one.account.limit.clone()),
            obstacle.rule.clone(),
        );
        let outage =
            self.0.entry(cause).or_insert(Outage { obstacle, items: BTreeSet::new(), is_for_everybody });
        outage.is_for_everybody &= is_for_everybody;
        outage.items.insert(item.to_owned());
    }
}

/// A role with one of its holders, and its own and inherited permissions.
struct HeldRole<'s> {
    id: &'s RoleId,
    holder: &'s PrincipalId,
    permissions: Vec<&'s Permission>,
}

/// Whether a step of admission after the access decision gives this reason.
pub(crate) fn follows_access(reason: Reason) -> bool {
    use Reason as R;
    matches!(
        reason,
        R::NoPrice
            | R::NoBound
            | R::BudgetExceeded
            | R::ConcurrencyExceeded
            | R::ContextExceeded
            | R::TlsRequired
            | R::AgreementRequired
    )
}

fn is_of_budget(obstacle: &Obstacle) -> bool {
    obstacle.limit.as_ref().is_some_and(|one| matches!(one.account.limit, LimitId::Budget(_)))
}

/// Returns the refusal by a limit, price or declaration that the change introduces.
fn introduced([old, new]: [Option<Obstacle>; 2]) -> Option<Obstacle> {
    let new = new.filter(|new| follows_access(new.reason))?;
    // That somebody is at a rate limit right now says nothing about a new tool.
    let is_passing = new.reason == Reason::BudgetExceeded && !is_of_budget(&new);
    old.is_none_or(|old| old.reason != new.reason && !is_passing).then_some(new)
}

impl Review {
    /// Returns what stops only once a written price or exchange rate takes effect.
    pub(super) fn later_outages(
        &self,
        tenant: &TenantId,
        edits: &[&RecordEdit],
        current: &[Outage],
    ) -> Vec<Outage> {
        let starts = edits.iter().filter_map(|edit| match edit.new.as_ref()? {
            AnyRecord::Price(price) => Some(price.valid_from),
            AnyRecord::ExchangeRate(rate) => Some(rate.valid_from),
            _ => None,
        });
        let starts: BTreeSet<TimestampMs> =
            starts.filter(|start| *start > self.before.now.max(self.after.log_time)).collect();
        let mut seen: BTreeSet<String> = current.iter().flat_map(|one| &one.items).cloned().collect();
        let mut found = Vec::new();
        for now in starts.into_iter().take_while(|_| self.has_time()) {
            let previews = [&self.before, self.changed_view()]
                .map(|view| self.node.preview_of_records(&View { now, ..view.clone() }));
            for mut outage in self.outages(tenant, edits, Some(&previews)) {
                outage.items.retain(|item| seen.insert(item.clone()));
                if !outage.items.is_empty() {
                    found.push(outage);
                }
            }
        }
        found
    }

    /// `later` replaces the previews of the present.
    pub(super) fn outages(
        &self,
        tenant: &TenantId,
        edits: &[&RecordEdit],
        later: Option<&[Preview; 2]>,
    ) -> Vec<Outage> {
        let reach = Reach::of(edits);
        if reach.is_empty() || self.after.is_active(tenant) != Some(true) {
            return Vec::new();
        }
        let items = reach.items(&self.after, tenant, &KnownTargets::new(&*self.node, &self.after, tenant));
        if items.is_empty() {
            return Vec::new();
        }
        let (mut found, previews, mut open) =
            (Outages::default(), later.unwrap_or_else(|| self.previews()).each_ref(), Vec::new());
        // What stops everybody comes first, in case time runs out.
        for item in items.iter().take_while(|_| self.has_time()) {
            let [old, new] = previews.map(|preview| preview.of_item(tenant, item));
            let for_some =
                [old.refusal.clone().or(old.refusal_for_some), new.refusal_for_some.filter(is_of_budget)];
            let with_input = [old.refusal.clone().or(old.refusal_with_input), new.refusal_with_input];
            if let Some(obstacle) = introduced([old.refusal, new.refusal]).or_else(|| introduced(with_input))
            {
                found.add(item, obstacle, true);
                continue;
            }
            introduced(for_some).into_iter().for_each(|obstacle| found.add(item, obstacle, false));
            open.push(item);
        }
        let roles = self.held_roles(tenant, &reach);
        let may_close = reach.may_close && self.may_read(tenant, "restriction");
        for item in open.into_iter().take_while(|_| self.has_time()) {
            for scope in reach.scopes.iter().take_while(|_| self.has_time()) {
                let refusals = previews.map(|preview| preview.of_scope(tenant, item, scope).refusal);
                introduced(refusals).into_iter().for_each(|obstacle| found.add(item, obstacle, false));
            }
            let class = ItemClass::of(&self.after, tenant, item);
            let allows = |role: &&HeldRole<'_>| {
                role.permissions.iter().any(|one| class.is_allowed_by(one, |tools| tools.allows(item)))
            };
            let allowing: Vec<&HeldRole<'_>> = roles.iter().filter(allows).collect();
            let sample = allowing.iter().take(ROLES_PER_ITEM_MAX).map(|role| role.holder);
            let callers: BTreeSet<&PrincipalId> = sample.chain(reach.principals.iter().copied()).collect();
            let (mut is_open, mut closing) = (false, None);
            for caller in callers.into_iter().take_while(|_| self.has_time()) {
                match previews.map(|preview| preview.of_principal(tenant, caller, None, item).refusal) {
                    [_, None] => is_open = true,
                    [None, Some(new)] if !follows_access(new.reason) => closing = Some(new),
                    refusals => {
                        introduced(refusals).into_iter().for_each(|obstacle| found.add(item, obstacle, false))
                    }
                }
            }
            if let Some(obstacle) =
                closing.filter(|one| may_close && !is_open && self.closes(tenant, item, one, &allowing))
            {
                found.add(item, obstacle, true);
            }
        }
        found.0.into_values().collect()
    }

    fn held_roles<'s>(&'s self, tenant: &'s TenantId, reach: &Reach<'_>) -> Vec<HeldRole<'s>> {
        let state = &*self.after;
        let built_in = of_tenant(&state.roles, &SYSTEM)
            .filter(|role| !tenant.is_system() && BUILT_IN_ROLES.contains(&role.id.as_str()));
        let mut found = BTreeMap::new();
        for role in of_tenant(&state.roles, tenant).chain(built_in).take_while(|_| self.has_time()) {
            let grants = state
                .lookup
                .grants_to(tenant, &role.id)
                .filter_map(|id| Some(&state.grants.get(&(tenant.clone(), id.clone()))?.value));
            let mut principals = grants
                .filter(|grant| grant.expires_at.is_none_or(|end| end > self.before.now))
                .map(|grant| &grant.principal);
            let is_enabled = |id: &&PrincipalId| {
                state.principals.get(&(tenant.clone(), (*id).clone())).is_some_and(|one| one.value.enabled)
            };
            let Some(holder) = principals.find(is_enabled) else { continue };
            let all = with_inherited(state, tenant, [&role.id]);
            let is_changed = all.keys().any(|id| reach.roles.contains(*id));
            let is_limited = all.values().any(|role| role.constraints.cost_limit_daily_pico_usd.is_some());
            let permissions = all.into_values().flat_map(|role| &role.permissions).collect();
            found
                .insert((!is_changed, !is_limited, &role.id), HeldRole { id: &role.id, holder, permissions });
        }
        found.into_values().collect()
    }

    /// Whether what refuses one caller refuses all, without saying so itself.
    fn closes(&self, tenant: &TenantId, item: &str, obstacle: &Obstacle, allowing: &[&HeldRole<'_>]) -> bool {
        let (state, key) = (&*self.after, obstacle.rule.clone().map(|id| (tenant.clone(), id)));
        let roles: Vec<RoleId> = match obstacle.reason {
            Reason::ExplicitDeny => {
                return key
                    .and_then(|key| state.denies.get(&key))
                    .is_some_and(|rule| is_indirect(&rule.value));
            }
            Reason::ToolRestricted => {
                let Some(rule) = key.and_then(|key| state.restrictions.get(&key)).map(|rule| &rule.value)
                else {
                    return false;
                };
                // The lint reports a restriction that never allows anybody.
                if (rule.allowed_roles.is_empty() && rule.when.is_none())
                    || can_be_obtained(state, tenant, &rule.allowed_roles)
                {
                    return false;
                }
                rule.allowed_roles.clone()
            }
            Reason::EnvironmentNotAllowed
            | Reason::UpstreamNotAllowed
            | Reason::AnnotationNotAllowed
            | Reason::ProjectNotAllowed => allowing.iter().map(|role| role.id.clone()).collect(),
            _ => return false,
        };
        let [_, after] = self.previews();
        holders(state, tenant, &roles)
            .all(|caller| self.has_time() && after.of_principal(tenant, caller, None, item).refusal.is_some())
    }
}
