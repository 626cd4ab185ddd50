//! The decision steps for tool rules: denies, restrictions, approvals, observe-only rules and masks.

use std::sync::Arc;

use crate::decide::calls::{Applies, Calls};
use crate::decide::evaluate::{DenialDetail, IdentifiedCaller};
use crate::decide::flow::FlowRules;
use crate::decide::guard::{Facts, Failures, sorted};
use crate::decide::index::Hashed;
use crate::decide::roles::is_built_in;
use crate::decide::rules::Rules;
use crate::decide::scan::of_tenant;
use crate::decide::tenant::CompiledGrant;
use crate::decide::{Action, CompiledPolicy, Decision, Reason, Request};
use crate::ids::{RoleId, RuleId, TenantId};
use crate::limits;
use crate::model::{Approvers, DenyRule, DenySubject, Mask, Permission, ToolRestriction};
use crate::state::State;

/// One tenant's rules, by the items that they match.
#[derive(Clone, Debug)]
pub(super) struct ToolRules {
    denies: Rules<Deny>,
    restrictions: Rules<Restriction>,
    observed_denies: Rules<Deny>,
    observed_restrictions: Rules<Restriction>,
    /// Each with its `except_roles`, sorted.
    masks: Rules<(Arc<Mask>, Box<[RoleId]>)>,
    pub(super) flow: Option<FlowRules>,
}

#[derive(Clone, Debug)]
struct Deny {
    record: DenyRule,
    when: Option<Calls>,
}

#[derive(Clone, Debug)]
struct Restriction {
    /// Sorted; `None`: everyone.
    roles: Option<Box<[RoleId]>>,
    when: Option<Calls>,
    asks_for_approval: bool,
}

impl ToolRules {
    pub(super) fn of(state: &State, tenant: &TenantId) -> Self {
        let deny = |rule: &DenyRule| Deny { record: rule.clone(), when: rule.when.clone().map(Calls::new) };
        let denies = |observe: bool| {
            let all = of_tenant(&state.denies, tenant).filter(|(_, rule)| rule.observe == observe);
            Rules::new(all.map(|(id, rule)| (id.clone(), rule.tools.clone(), deny(rule))))
        };
        let compiled = |rule: &ToolRestriction| Restriction {
            roles: (!rule.everyone).then(|| sorted(&rule.allowed_roles)),
            when: rule.when.clone().map(Calls::new),
            asks_for_approval: rule.require_approval,
        };
        let restrictions = |observe: bool| {
            let all = of_tenant(&state.restrictions, tenant).filter(|(_, rule)| rule.observe == observe);
            Rules::new(all.map(|(id, rule)| (id.clone(), rule.tools.clone(), compiled(rule))))
        };
        let masks = of_tenant(&state.plain.masks, tenant).map(|(id, mask)| {
            (id.into(), mask.tools.clone(), (Arc::new(mask.clone()), sorted(&mask.except_roles)))
        });
        Self {
            denies: denies(false),
            restrictions: restrictions(false),
            observed_denies: denies(true),
            observed_restrictions: restrictions(true),
            masks: Rules::new(masks),
            flow: FlowRules::of(state, tenant),
        }
    }
}

/// The results of the restrictions that a caller passed.
#[derive(Default)]
pub(super) struct PassedRestrictions {
    /// A membership that was needed rests on a waiver of the second factor.
    pub(super) by_waiver: bool,
    /// The restrictions with a `when` that apply.
    pub(super) conditional: Vec<RuleId>,
    /// The lowest of those that ask for an approval which the call lacks.
    unapproved: Option<(RuleId, DenialCause)>,
}

/// A reason, and a description of the condition behind it.
type DenialCause = (Reason, Option<String>);

/// Errors: it cannot be determined.
fn applies(when: Option<&Calls>, facts: &Facts<'_>) -> Result<bool, DenialCause> {
    let Some(when) = when else { return Ok(true) };
    match when.applies(facts) {
        Applies::Yes => Ok(true),
        Applies::No => Ok(false),
        Applies::Unreadable(reason) => Err((reason, when.clause(reason, facts))),
    }
}

fn because(reason: Reason, when: Option<&Calls>, facts: &Facts<'_>) -> DenialCause {
    (reason, when.and_then(|when| when.applying_clause(facts)))
}

fn refuse_by(found: Option<(&RuleId, DenialCause)>) -> Result<(), DenialDetail> {
    found.map_or(Ok(()), |(rule, (reason, clause))| {
        Err(DenialDetail { rule: Some(rule.clone()), clause, ..reason.into() })
    })
}

impl IdentifiedCaller<'_> {
    /// Runs step 7.
    pub(super) fn pass_denies(
        &self,
        request: &Request<'_>,
        item: Hashed<'_>,
        facts: &Facts<'_>,
    ) -> Result<(), DenialDetail> {
        refuse_by(self.target.rules.denies.lowest(item, |_, rule| self.pass_deny(rule, request, facts).err()))
    }

    /// For an operator in another tenant only a deny for everyone applies: principals and roles in its rules are that
    /// tenant's own.
    fn pass_deny(&self, rule: &Deny, request: &Request<'_>, facts: &Facts<'_>) -> Result<(), DenialCause> {
        let is_meant = rule.record.is_in_force(facts.now)
            && match &rule.record.subject {
                DenySubject::Everyone => true,
                DenySubject::Principal(id) => !self.cross_tenant && id == request.principal,
                DenySubject::Role(role) => self.is_member(role, facts),
            };
        if is_meant && applies(rule.when.as_ref(), facts)? {
            Err(because(Reason::ExplicitDeny, rule.when.as_ref(), facts))
        } else {
            Ok(())
        }
    }

    /// Whether the caller has the role in the resource's tenant. Conditions are ignored, so that nobody can avoid a deny or a
    /// mask by context.
    pub(super) fn is_member(&self, role: &RoleId, facts: &Facts<'_>) -> bool {
        let mut grants = self.principal.grants.iter();
        !self.cross_tenant && grants.any(|grant| grant.is_in_force(facts) && grant.reach.includes(role))
    }

    /// Runs steps 10 and 11.
    pub(super) fn pass_restrictions(
        &self,
        item: Hashed<'_>,
        facts: &Facts<'_>,
    ) -> Result<PassedRestrictions, DenialDetail> {
        let mut passed = PassedRestrictions::default();
        let rules = &self.target.rules.restrictions;
        refuse_by(
            rules.lowest(item, |id, rule| self.pass_restriction((id, rule), facts, &mut passed).err()),
        )?;
        // `apply` could not check them all again.
        if passed.conditional.len() > limits::RULES_OF_CALL_MAX {
            return Err(Reason::BrokenRule.into());
        }
        passed.conditional.sort_unstable();
        refuse_by(passed.unapproved.as_ref().map(|(rule, why)| (rule, why.clone())))?;
        Ok(passed)
    }

    fn pass_restriction(
        &self,
        (id, rule): (&RuleId, &Restriction),
        facts: &Facts<'_>,
        passed: &mut PassedRestrictions,
    ) -> Result<(), DenialCause> {
        if !applies(rule.when.as_ref(), facts)? {
            return Ok(());
        }
        if let Some(roles) = &rule.roles {
            passed.by_waiver |= self.membership(roles, facts).ok_or_else(|| {
                let helps = |grant: &CompiledGrant| roles.iter().any(|role| grant.reach.includes(role));
                let has_lapsed = |grant: &CompiledGrant| grant.has_lapsed && !facts.outlasts_lapse;
                match self.withheld(helps) {
                    clause @ Some(_) => (Reason::KeyScope, clause),
                    None if self.grants().any(|grant| has_lapsed(grant) && helps(grant)) => {
                        (Reason::LoginRequired, None)
                    }
                    None => because(Reason::ToolRestricted, rule.when.as_ref(), facts),
                }
            })?;
        }
        passed.conditional.extend(rule.when.as_ref().map(|_| id.clone()));
        let is_lowest = passed.unapproved.as_ref().is_none_or(|(other, _)| id < other);
        if rule.asks_for_approval && is_lowest && self.lacks_approval(id, facts) {
            passed.unapproved =
                Some((id.clone(), because(Reason::ApprovalRequired, rule.when.as_ref(), facts)));
        }
        Ok(())
    }

    pub(super) fn lacks_approval(&self, rule: &RuleId, facts: &Facts<'_>) -> bool {
        let Some(target) = facts.target.as_ref().filter(|target| !target.is_listed) else { return false };
        let mut grants = self.principal.grants.iter();
        let has_one = facts.call.approved.contains(rule)
            || grants.any(|grant| {
                grant.approves.as_ref().is_some_and(|of| of.rule == *rule && of.tools.matches(target.item))
                    && self.key.is_none_or(|key| !key.withheld_grants().contains(&grant.id))
                    && grant.waive(grant.failures(facts)).0.is_empty()
            });
        self.cross_tenant || !has_one
    }

    /// Returns the rules that only observe and would have refused the call, lowest ids first.
    pub(super) fn observed(&self, request: &Request<'_>, item: Hashed<'_>, facts: &Facts<'_>) -> Vec<RuleId> {
        let rules = &self.target.rules;
        let denies = rules.observed_denies.matching(item);
        let denies = denies.filter(|(_, rule)| self.pass_deny(rule, request, facts).is_err());
        let restrictions = rules.observed_restrictions.matching(item).filter(|rule| {
            let mut passed = PassedRestrictions::default();
            self.pass_restriction(*rule, facts, &mut passed).is_err() || passed.unapproved.is_some()
        });
        let mut found: Vec<RuleId> =
            denies.map(|(id, _)| id).chain(restrictions.map(|(id, _)| id)).cloned().collect();
        found.sort_unstable();
        found.dedup();
        found.truncate(limits::RULES_OF_CALL_MAX);
        found
    }

    /// Returns every deny and every restriction that refuses the request, not only the first. Each list is ascending.
    pub(super) fn objecting(
        &self,
        request: &Request<'_>,
        item: Hashed<'_>,
        facts: &Facts<'_>,
    ) -> (Box<[RuleId]>, Box<[RuleId]>) {
        let rules = &self.target.rules;
        let denies = rules.denies.matching(item);
        let denies = denies.filter(|(_, rule)| self.pass_deny(rule, request, facts).is_err());
        let restrictions = rules.restrictions.matching(item).filter(|rule| {
            let mut passed = PassedRestrictions::default();
            self.pass_restriction(*rule, facts, &mut passed).is_err() || passed.unapproved.is_some()
        });
        let denies: Vec<RuleId> = denies.map(|(id, _)| id.clone()).collect();
        let restrictions: Vec<RuleId> = restrictions.map(|(id, _)| id.clone()).collect();
        (sorted(&denies), sorted(&restrictions))
    }

    /// Returns the masks for the caller's responses, by id.
    pub(super) fn masks(&self, item: Hashed<'_>, facts: &Facts<'_>) -> Vec<Arc<Mask>> {
        let meant = self.target.rules.masks.matching(item).filter(|(_, (mask, except))| {
            (mask.roles.is_empty() || mask.roles.iter().any(|role| self.is_member(role, facts)))
                && (except.is_empty() || self.membership(except, facts).is_none())
        });
        let mut masks: Vec<Arc<Mask>> = meant.map(|(_, (mask, _))| mask.clone()).collect();
        masks.sort_unstable_by(|a, b| a.id.cmp(&b.id));
        masks
    }

    /// Returns `Some` if the caller has one of the `allowed` roles (sorted) by a path whose conditions all hold; `Some(true)`
    /// if only a waiver of the second factor makes them hold. In another tenant only an operator's built-in roles count:
    /// other ids are that tenant's own.
    pub(super) fn membership(&self, allowed: &[RoleId], facts: &Facts<'_>) -> Option<bool> {
        let mut by_waiver = None;
        for grant in self.grants() {
            for path in &grant.reach.paths {
                let counts = |role: &&RoleId| {
                    allowed.binary_search(role).is_ok() && (!self.cross_tenant || is_built_in(role))
                };
                if self.role_by(grant, path).filter(counts).is_none() {
                    continue;
                }
                let failures = grant.failures(facts).with(path.failures(facts));
                match grant.waive(failures) {
                    (Failures::NONE, false) => return Some(false),
                    (Failures::NONE, true) => by_waiver = Some(true),
                    _ => {}
                }
            }
        }
        by_waiver
    }
}

impl CompiledPolicy {
    /// Checks whether the caller is among `approvers`, under the circumstances of the request. If they name nobody, the
    /// caller needs the request's action.
    pub fn may_approve(&self, request: &Request<'_>, approvers: &Approvers) -> Result<(), Reason> {
        if approvers.names_nobody() {
            return match self.decide(request) {
                Decision::Allow(_) => Ok(()),
                Decision::Deny(denial) => Err(denial.reason),
            };
        }
        let request = Request { action: Action::Administer(&Permission::RoleAssign), ..*request };
        self.check_member(&request, &approvers.roles, approvers.principals.contains(request.principal))
    }

    /// Checks whether the caller is among `askers` of an offer, which are all if there are none, in the same way.
    pub fn may_ask(&self, request: &Request<'_>, askers: &[RoleId]) -> Result<(), Reason> {
        let request = Request { action: Action::Administer(&Permission::RoleAssign), ..*request };
        self.check_member(&request, askers, askers.is_empty())
    }

    fn check_member(&self, request: &Request<'_>, roles: &[RoleId], is_named: bool) -> Result<(), Reason> {
        let named = self.named_by(request);
        let facts = named.facts(request);
        let caller = named.identify(request, &facts).map_err(|refusal| refusal.reason)?;
        if caller.cross_tenant {
            return Err(Reason::CrossTenant);
        }
        caller.check_tenant_conditions(false, &facts).map_err(|refusal| refusal.reason)?;
        let is_waived = caller.grants().any(|grant| grant.waives_mfa);
        if caller.home.demands.requires_mfa() && !facts.mfa && !is_waived {
            return Err(Reason::MfaRequired);
        }
        let is_member = is_named || caller.membership(&sorted(roles), &facts).is_some();
        if is_member { Ok(()) } else { Err(Reason::NoPermission) }
    }
}
