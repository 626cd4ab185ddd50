//! Finds the denies and restrictions that apply to a tool. A decision names only the first rule that refuses, but it
//! lists those that observe. So each rule is evaluated as one that observes and would refuse everybody.

use only1mcp_domain::decide::Decision;
use only1mcp_domain::ids::{PrincipalId, RoleId, RuleId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{DenyRule, DenySubject, ToolRestriction};
use only1mcp_proto::admin as pb;

use super::error::{SettingsError, in_field};
use super::evaluator::{Evaluator, Simulation, unversioned};
use super::scope::{Scope, Tool};

#[derive(Clone, Copy)]
pub enum Rule<'s> {
    Deny(&'s DenyRule),
    Restriction(&'s ToolRestriction),
}

impl<'s> Rule<'s> {
    pub(super) fn refuses_everyone(self) -> bool {
        match self {
            Self::Deny(rule) => rule.subject == DenySubject::Everyone,
            Self::Restriction(rule) => !rule.everyone && rule.allowed_roles.is_empty(),
        }
    }

    pub fn refuses_someone(self) -> bool {
        self.restriction().is_none_or(|rule| !rule.everyone)
    }

    pub(super) fn restriction(self) -> Option<&'s ToolRestriction> {
        if let Self::Restriction(rule) = self { Some(rule) } else { None }
    }

    pub fn approval(self) -> Option<&'s ToolRestriction> {
        self.restriction().filter(|rule| rule.require_approval)
    }

    pub fn name(self) -> pb::RecordName {
        let (kind, tenant, id) = match self {
            Self::Deny(rule) => ("deny", &rule.tenant, &rule.id),
            Self::Restriction(rule) => ("restriction", &rule.tenant, &rule.id),
        };
        pb::RecordName { kind: kind.to_owned(), tenant: tenant.to_string(), name: id.to_string() }
    }
}

/// The rules that apply to one tool.
pub struct ToolRules<'s> {
    pub on_every_call: Vec<Rule<'s>>,
    pub on_some_calls: Vec<Rule<'s>>,
}

impl<'s> ToolRules<'s> {
    pub fn all(&self) -> impl Iterator<Item = Rule<'s>> {
        self.on_every_call.iter().chain(&self.on_some_calls).copied()
    }

    pub fn blocker(&self) -> Option<Rule<'s>> {
        self.on_every_call.iter().copied().find(|rule| rule.refuses_everyone())
    }
}

pub struct RuleFinder<'s> {
    rules: Vec<Rule<'s>>,
    evaluator: Evaluator<'s>,
    administrator: PrincipalId,
}

impl<'s> RuleFinder<'s> {
    pub fn new(scope: &'s Scope) -> Result<Self, SettingsError> {
        let (stored, tenant) = (&scope.view.state, &scope.tenant);
        let denies = of_tenant(&stored.denies, tenant).filter(|rule| !rule.observe).map(Rule::Deny);
        let restrictions = of_tenant(&stored.restrictions, tenant).filter(|rule| !rule.observe);
        let mut rules: Vec<_> = denies.chain(restrictions.map(Rule::Restriction)).collect();
        // A decision lists a limited number of rules, lowest ids first.
        rules.sort_by_key(|rule| (!rule.refuses_everyone(), rule.approval().is_none()));
        let mut simulation = Simulation::of(scope, stored);
        let state = &mut simulation.state;
        state.denies.clear();
        state.restrictions.clear();
        if let Some(record) = state.tenants.get_mut(tenant) {
            (record.value.constraints, record.value.network_config) = Default::default();
        }
        for (position, rule) in rules.iter().enumerate() {
            let id = in_field("rule", RuleId::new(format!("{position:010}")))?;
            let key = (tenant.clone(), id.clone());
            match *rule {
                Rule::Deny(rule) => {
                    let rule = DenyRule { id, subject: DenySubject::Everyone, observe: true, ..rule.clone() };
                    state.denies.insert(key, unversioned(rule));
                }
                Rule::Restriction(rule) => {
                    let rule = ToolRestriction {
                        id,
                        everyone: false,
                        allowed_roles: Vec::new(),
                        observe: true,
                        ..rule.clone()
                    };
                    state.restrictions.insert(key, unversioned(rule));
                }
            }
        }
        // A login policy could require a second factor of the stand-in.
        state.plain.login_policies.clear();
        let administrator = simulation.add_holder(&[in_field("role", RoleId::new("admin"))?])?;
        Ok(Self { rules, evaluator: simulation.compile(), administrator })
    }

    pub fn of(&self, tool: &Tool) -> ToolRules<'s> {
        let [always, mut sometimes] = [true, false].map(|is_best_case| {
            match self.evaluator.decide(&self.administrator, tool, is_best_case) {
                Decision::Allow(evidence) => evidence.observed,
                Decision::Deny(_) => Vec::new(),
            }
        });
        sometimes.retain(|id| !always.contains(id));
        let rule = |id: &RuleId| self.rules.get(id.as_str().parse::<usize>().ok()?).copied();
        ToolRules {
            on_every_call: always.iter().filter_map(rule).collect(),
            on_some_calls: sometimes.iter().filter_map(rule).collect(),
        }
    }
}
