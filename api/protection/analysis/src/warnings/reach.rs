//! Chooses the items and callers that a change may stop. Most changes reach none, and cost nothing here.
//!
//! A change whose only purpose is to refuse, such as a revocation or a deny rule for named tools, has no reach.

use std::collections::BTreeSet;

use only1mcp_domain::decide::{split_item, upstream_in};
use only1mcp_domain::ids::{PrincipalId, ProjectId, RoleId, TenantId, UpstreamId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{
    AnyRecord, AttributionTarget, BudgetScope, Constraints, DenyRule, DenySubject, Glob,
};
use only1mcp_domain::price::PriceSubject;
use only1mcp_domain::state::State;

use crate::lint::{KnownTargets, RecordEdit, model_base_name};
use crate::tenant_records::SYSTEM;

#[derive(Default)]
pub(super) struct Reach<'r> {
    everything: bool,
    patterns: BTreeSet<&'r Glob>,
    upstreams: BTreeSet<&'r str>,
    /// The base names of models whose prices change.
    models: BTreeSet<&'r str>,
    /// Callers that the changed records single out.
    pub(super) scopes: Vec<BudgetScope>,
    pub(super) principals: BTreeSet<&'r PrincipalId>,
    pub(super) roles: BTreeSet<&'r RoleId>,
    /// A rule may have closed a tool to everybody as a side effect.
    pub(super) may_close: bool,
}

fn limits(of: &Constraints) -> (Option<u32>, Option<i128>) {
    (of.max_requests_per_hour, of.cost_limit_daily_pico_usd)
}

fn sets_limits(old: Option<&Constraints>, new: &Constraints) -> bool {
    limits(new) != (None, None) && old.map(limits) != Some(limits(new))
}

impl<'r> Reach<'r> {
    pub(super) fn of(edits: &[&'r RecordEdit]) -> Self {
        let mut reach = Self::default();
        for &edit in edits {
            edit.versions().for_each(|record| reach.add_either(record));
            if let Some(new) = &edit.new {
                reach.add_written(edit.old.as_ref(), new);
            }
        }
        reach
    }

    /// Adds a record that can stop calls both when it is written and when it is removed.
    fn add_either(&mut self, record: &'r AnyRecord) {
        match record {
            AnyRecord::Price(price) => match &price.subject {
                PriceSubject::Tool(tools) => self.patterns.extend([tools]),
                PriceSubject::Model { model, .. } => self.models.extend([model_base_name(model)]),
            },
            AnyRecord::Metering(metering) => self.patterns.extend([&metering.tools]),
            AnyRecord::ExchangeRate(_) | AnyRecord::Discount(_) | AnyRecord::Agreement(_) => {
                self.everything = true
            }
            AnyRecord::Attribution(one) => {
                let mut scope = BudgetScope::default();
                match AttributionTarget::parse(one.id.as_str()) {
                    Some(AttributionTarget::Principal(id)) => scope.principal = PrincipalId::new(id).ok(),
                    Some(AttributionTarget::Project(id)) => scope.project = ProjectId::new(id).ok(),
                    Some(AttributionTarget::Group(_)) => scope.group = Some(one.group.clone()),
                    Some(AttributionTarget::Key(_) | AttributionTarget::Tenant) | None => {}
                }
                self.everything = true;
                self.add_scope(scope);
            }
            _ => {}
        }
    }

    fn add_written(&mut self, old: Option<&AnyRecord>, new: &'r AnyRecord) {
        let old_constraints = match old {
            Some(AnyRecord::Role(role)) => Some(&role.constraints),
            Some(AnyRecord::Grant(grant)) => Some(&grant.conditions),
            _ => None,
        };
        match new {
            AnyRecord::Budget(budget) if budget.hard => {
                match (&budget.scope.tools, &budget.scope.upstream) {
                    (Some(tools), _) => self.patterns.extend([tools]),
                    (None, Some(id)) => self.upstreams.extend([id.as_str()]),
                    (None, None) => self.everything = true,
                }
                self.add_scope(budget.scope.clone());
            }
            AnyRecord::Role(role) if sets_limits(old_constraints, &role.constraints) => {
                self.everything = true;
                self.roles.insert(&role.id);
            }
            AnyRecord::Grant(grant) if sets_limits(old_constraints, &grant.conditions) => {
                self.everything = true;
                self.principals.insert(&grant.principal);
            }
            AnyRecord::Tenant(_) if old.is_some() => (self.everything, self.may_close) = (true, true),
            AnyRecord::Upstream(upstream) if upstream.enabled => {
                self.may_close |= old.is_some();
                self.upstreams.insert(upstream.id.as_str());
            }
            AnyRecord::Restriction(rule) if !rule.observe => {
                self.add_rule(&rule.tools);
                self.roles.extend(&rule.allowed_roles);
            }
            AnyRecord::Deny(rule) if !rule.observe && is_indirect(rule) => self.add_rule(&rule.tools),
            AnyRecord::ToolLabel(label) => label.tools.iter().for_each(|tools| self.add_rule(tools)),
            AnyRecord::DataDeclaration(declared) => self.patterns.extend(&declared.tools),
            AnyRecord::InspectionRule(rule) if !rule.checker.is_empty() => {
                self.patterns.extend([&rule.tools])
            }
            _ => {}
        }
    }

    fn add_rule(&mut self, tools: &'r Glob) {
        self.may_close = true;
        self.patterns.insert(tools);
    }

    fn add_scope(&mut self, scope: BudgetScope) {
        if scope.selects_callers() && self.scopes.last() != Some(&scope) {
            self.scopes.push(scope);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.everything && self.patterns.is_empty() && self.upstreams.is_empty() && self.models.is_empty()
    }

    /// For an upstream whose tools are unknown, the change's own patterns stand in, and so does `UPSTREAM__*`.
    pub(super) fn items(&self, state: &State, tenant: &TenantId, known: &KnownTargets) -> BTreeSet<String> {
        let unlisted: BTreeSet<&str> = known.unlisted().collect();
        let named = self
            .patterns
            .iter()
            .filter(|tools| tools.named_upstream().is_some_and(|id| unlisted.contains(id)));
        let meterings = of_tenant(&state.meterings, tenant).chain(of_tenant(&state.meterings, &SYSTEM));
        let metered: Vec<&Glob> = meterings
            .filter(|one| one.models().any(|(_, model)| self.prices_model(model)))
            .map(|one| &one.tools)
            .collect();
        let is_reached = |item: &String| {
            let (id, name) = split_item(item).unwrap_or_default();
            let model = || {
                let upstream = upstream_in(state, tenant, &UpstreamId::new(id).ok()?)?;
                Some(upstream.priced_as(upstream.declared_model(name)?).1)
            };
            self.everything
                || self.upstreams.contains(id)
                || self.patterns.iter().chain(&metered).any(|tools| tools.restricts(item))
                || model().is_some_and(|model| self.prices_model(model))
        };
        known.items().filter(is_reached).chain(named.map(ToString::to_string)).collect()
    }

    fn prices_model(&self, name: &str) -> bool {
        self.models.contains(model_base_name(name))
    }
}

/// Whether a deny rule refuses everybody tools that it does not name: all of them, or those with a label.
pub(super) fn is_indirect(rule: &DenyRule) -> bool {
    rule.subject == DenySubject::Everyone
        && rule.when.as_ref().map_or(rule.tools.as_str() == "*", |when| when.concerns_flow())
}
