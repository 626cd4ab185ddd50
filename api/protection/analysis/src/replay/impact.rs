//! Determines whether a change can affect a call. Two policies may both be undecidable without the call's arguments and
//! still differ: one allows up to 100, the other up to 50. Such a call is reported as undecidable only if the change
//! touches a record that decides it. This is not an access decision; when unsure, it assumes an impact.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use only1mcp_domain::decide::split_item;
use only1mcp_domain::ids::{PrincipalId, RoleId, TenantId};
use only1mcp_domain::lookup::{of_tenant, role};
use only1mcp_domain::model::{
    AnyRecord, CallConditions, Constraints, DenyRule, DenySubject, Glob, Grant, ReplayImpact, Role, Tenant,
    ToolRestriction,
};
use only1mcp_domain::state::State;

use crate::tenant_records::{names_item, with_inherited};

pub(super) struct Impact {
    /// Before and after the change.
    states: [Arc<State>; 2],
    tenant: TenantId,
    pub(super) changed_records: u64,
    /// A record has changed whose reach is not worked out here.
    everything: bool,
    principals: BTreeSet<(TenantId, PrincipalId)>,
    /// The changed grants, as they were and as they become.
    grants: BTreeMap<(TenantId, PrincipalId), Vec<Grant>>,
    upstreams: BTreeSet<String>,
    /// The items of the changed rules, each with whom it concerns.
    rules: Vec<(Glob, DenySubject)>,
    /// The roles that any rule on these items asks about.
    asked_roles: Vec<(Glob, Vec<RoleId>)>,
}

impl Impact {
    pub(super) fn new(before: &Arc<State>, after: &Arc<State>, tenant: &TenantId) -> Self {
        let changed = after.records_changed_since(before);
        let (principals, grants, upstreams, rules, asked_roles) = Default::default();
        let mut impact = Self {
            states: [before.clone(), after.clone()],
            tenant: tenant.clone(),
            changed_records: u64::try_from(changed.len()).unwrap_or(u64::MAX),
            everything: false,
            principals,
            grants,
            upstreams,
            rules,
            asked_roles,
        };
        for (name, new) in
            changed.into_iter().filter(|(name, _)| name.tenant == *tenant || name.tenant.is_system())
        {
            let (old, new) = (before.record(&name).map(|old| old.value), new.map(|new| new.value));
            if !old.as_ref().zip(new.as_ref()).is_some_and(decide_alike) {
                old.into_iter().chain(new).for_each(|record| impact.note(record));
            }
        }
        for state in [before, after] {
            let of_denies = of_tenant(&state.denies, tenant).filter_map(|rule| match &rule.subject {
                DenySubject::Role(role) => Some((rule.tools.clone(), vec![role.clone()])),
                DenySubject::Everyone | DenySubject::Principal(_) => None,
            });
            let of_restrictions = of_tenant(&state.restrictions, tenant)
                .map(|rule| (rule.tools.clone(), rule.allowed_roles.clone()));
            let of_masks = of_tenant(&state.plain.masks, tenant)
                .map(|mask| (mask.tools.clone(), [&*mask.roles, &*mask.except_roles].concat()));
            impact.asked_roles.extend(of_denies.chain(of_restrictions).chain(of_masks));
        }
        impact
    }

    fn note(&mut self, record: AnyRecord) {
        match record.info().impact {
            ReplayImpact::None => {}
            ReplayImpact::Scoped => self.note_scope(record),
            ReplayImpact::Everything => self.everything = true,
        }
    }

    fn note_scope(&mut self, record: AnyRecord) {
        match record {
            AnyRecord::Principal(one) => drop(self.principals.insert((one.tenant, one.id))),
            AnyRecord::Grant(one) => {
                self.grants.entry((one.tenant.clone(), one.principal.clone())).or_default().push(one);
            }
            AnyRecord::Upstream(one) => drop(self.upstreams.insert(one.id.to_string())),
            AnyRecord::Deny(rule) if rule.tenant == self.tenant && !rule.observe => {
                self.rules.push((rule.tools, rule.subject));
            }
            AnyRecord::Restriction(rule) if rule.tenant == self.tenant && !rule.observe => {
                self.rules.push((rule.tools, DenySubject::Everyone));
            }
            // Whether any other mask applies depends on nothing that is unknown, so the decisions show it.
            AnyRecord::Mask(mask) if mask.tenant == self.tenant && !mask.except_roles.is_empty() => {
                self.rules.push((mask.tools, DenySubject::Everyone));
            }
            AnyRecord::ToolLabel(label) if label.tenant == self.tenant => {
                self.rules.extend(label.tools.into_iter().map(|tools| (tools, DenySubject::Everyone)));
            }
            // Roles and tenants are compared for each call.
            AnyRecord::Role(_) | AnyRecord::Tenant(_) => {}
            // The remaining rules of these kinds change no decision unseen.
            AnyRecord::Deny(_) | AnyRecord::Restriction(_) | AnyRecord::Mask(_) | AnyRecord::ToolLabel(_) => {
            }
            _ => self.everything = true,
        }
    }

    /// Whether the change may bear on a caller's calls of `item`; with `None`, of any item.
    pub(super) fn affects(&self, caller: &(TenantId, PrincipalId), item: Option<&str>) -> bool {
        let (home, principal) = caller;
        let matches = |tools: &Glob| item.is_none_or(|item| tools.restricts(item));
        let upstream = item.and_then(split_item).map(|(upstream, _)| upstream);
        let held = self.states.iter().flat_map(|state| {
            let grants = state.lookup.grants_of(home, principal);
            let grants = grants.filter_map(|id| state.grants.get(&(home.clone(), id.clone())));
            with_inherited(state, home, grants.map(|grant| &grant.value.role)).into_keys()
        });
        let held: BTreeSet<&RoleId> = held.collect();
        let is_meant = |subject: &DenySubject| match subject {
            DenySubject::Everyone => true,
            DenySubject::Principal(id) => id == principal,
            DenySubject::Role(id) => held.contains(id),
        };
        let is_direct = self.everything
            || self.principals.contains(caller)
            || upstream.map_or(!self.upstreams.is_empty(), |upstream| self.upstreams.contains(upstream))
            || self.rules.iter().any(|(tools, subject)| is_meant(subject) && matches(tools))
            || [home, &self.tenant].into_iter().any(|tenant| self.tenant_differs(tenant, item));
        if is_direct {
            return true;
        }
        let asked = self.asked_roles.iter().filter(|(tools, _)| matches(tools));
        let asked: BTreeSet<&RoleId> = asked.flat_map(|(_, roles)| roles).collect();
        let counts = |role: &Role| {
            asked.contains(&role.id)
                || item.is_none_or(|item| {
                    self.states.iter().any(|state| names_item(state, &self.tenant, role, item))
                })
        };
        let leads_to_item = |id: &RoleId| {
            self.states.iter().any(|state| with_inherited(state, home, [id]).into_values().any(counts))
        };
        let mut changed_grants = self.grants.get(caller).into_iter().flatten();
        let approves = |grant: &Grant| grant.approves.as_ref().is_some_and(|of| matches(&of.tools));
        changed_grants.any(|grant| approves(grant) || leads_to_item(&grant.role))
            || held.iter().any(|id| self.role_differs(home, id, item) && leads_to_item(id))
    }

    fn tenant_differs(&self, id: &TenantId, item: Option<&str>) -> bool {
        let [old, new] = self.states.each_ref().map(|state| {
            let Tenant { constraints, network_config, shared_upstreams, .. } = &state.tenants.get(id)?.value;
            Some((for_item(constraints, item), &network_config.ip_allowlist, shared_upstreams))
        });
        old != new
    }

    fn role_differs(&self, tenant: &TenantId, id: &RoleId, item: Option<&str>) -> bool {
        let [old, new] = self.states.each_ref().map(|state| {
            let role = role(state, tenant, id)?;
            let permits =
                item.map(|item| names_item(state, &self.tenant, role, item)).ok_or(&role.permissions);
            Some((permits, &role.inherits_from, for_item(&role.constraints, item)))
        });
        old != new
    }
}

/// Whether two versions of a record differ only in what the evaluator does not read.
fn decide_alike(versions: (&AnyRecord, &AnyRecord)) -> bool {
    match versions {
        (AnyRecord::Upstream(old), AnyRecord::Upstream(new)) => {
            (old.enabled, old.environment) == (new.enabled, new.environment)
                && old.disabled_tools == new.disabled_tools
        }
        (AnyRecord::Deny(old), AnyRecord::Deny(new)) => {
            *old == DenyRule { description: old.description.clone(), ..new.clone() }
        }
        (AnyRecord::Restriction(old), AnyRecord::Restriction(new)) => {
            let ToolRestriction { description, approvers, approval_ms, rate_limit, .. } = old.clone();
            *old == ToolRestriction { description, approvers, approval_ms, rate_limit, ..new.clone() }
        }
        _ => false,
    }
}

/// Returns the constraints that the evaluator reads for the item.
fn for_item(constraints: &Constraints, item: Option<&str>) -> Constraints {
    let calls = constraints.calls.as_deref().and_then(|calls| {
        let mut calls = CallConditions::clone(calls);
        calls
            .arguments
            .retain(|one| one.tools.as_ref().zip(item).is_none_or(|(tools, item)| tools.restricts(item)));
        calls.shared()
    });
    Constraints { calls, max_requests_per_hour: None, cost_limit_daily_pico_usd: None, ..constraints.clone() }
}
