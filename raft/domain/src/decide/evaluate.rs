//! Decides requests by the compiled policy.
//!
//! Checks run in this order, and the first that fails gives the reason. Nothing depends on the order in which records
//! were created:
//! 1. the caller's tenant: known, active;
//! 2. only callers of `system` reach another tenant (`CrossTenant`), which must be known and active: before this check
//!    nothing about it is revealed. In a tenant that is not active an operator may administer, but not call;
//! 3. the principal: known, enabled;
//! 4. the key: the principal's own, not expired, not revoked, its scope;
//! 5. the project that the request names is one of the principal's;
//! 6. the conditions that the caller's tenant, then the resource's, sets for every call (networks, window, projects).
//!    For administration by operators only the conditions of `system` count, so that they can help a tenant that locked
//!    itself out;
//! 7. explicit denies, lowest rule id first;
//! 8. the item's upstream: known, enabled, the item not disabled;
//! 9. role paths. If none allows, the path that is nearest to allowing gives its hardest failure, in the order of
//!    `Failures::REASONS`. If none covers the action the reason is `NoPermission`, or `CrossTenant` in another tenant;
//! 10. tool restrictions, lowest rule id first;
//! 11. for calls: restrictions that ask for an approval, lowest rule id first.

use std::sync::Arc;

use crate::decide::found::Named;
use crate::decide::guard::{Facts, Failures, names_one};
use crate::decide::index::Hashed;
use crate::decide::permissions::Wanted;
use crate::decide::roles::{InheritancePath, is_built_in};
use crate::decide::tenant::{CompiledGrant, CompiledPrincipal, CompiledTenant};
use crate::decide::{Action, CompiledPolicy, Decision, Denial, Evidence, Reason, Request, RolePath};
use crate::ids::{RoleId, RuleId};
use crate::model::{ApiKey, DenySubject, Permission};
use crate::standing;

/// A denial without the policy revision.
#[derive(Debug)]
pub(super) struct Refusal {
    pub(super) reason: Reason,
    rule: Option<RuleId>,
    path: Option<Arc<RolePath>>,
}

impl From<Reason> for Refusal {
    fn from(reason: Reason) -> Self {
        Self { reason, rule: None, path: None }
    }
}

impl Refusal {
    fn by_rule(reason: Reason, rule: &RuleId) -> Self {
        Self { reason, rule: Some(rule.clone()), path: None }
    }
}

/// A caller whose identity is valid, and the tenant in which it acts.
pub(super) struct Caller<'p> {
    pub(super) principal: &'p CompiledPrincipal,
    /// The caller's tenant.
    pub(super) home: &'p CompiledTenant,
    /// The resource's tenant.
    pub(super) target: &'p CompiledTenant,
    /// True for an operator who acts in another tenant than `system`.
    pub(super) cross_tenant: bool,
    /// The only granted roles that allow something, by the scopes of a token. Empty: all.
    only_roles: &'p [RoleId],
}

/// One role path with the permission it gives and the conditions that fail.
pub(super) struct Considered<'p> {
    pub(super) proof: &'p Arc<RolePath>,
    /// `None` if the path is broken, or if it carries no permission that covers the action.
    pub(super) permission: Option<Permission>,
    pub(super) failures: Failures,
    pub(super) waived: bool,
}

impl CompiledPolicy {
    /// Decides one request, without I/O or locks. Anything that is missing or broken denies (P5).
    pub fn decide(&self, request: &Request<'_>) -> Decision {
        self.decide_on(self.named_by(request), request)
    }

    pub(super) fn decide_on(&self, named: Named<'_>, request: &Request<'_>) -> Decision {
        match self.judge(named, request) {
            Ok(evidence) => Decision::Allow(evidence),
            Err(Refusal { reason, rule, path }) => {
                Decision::Deny(Denial { reason, revision: self.revision(), rule, path })
            }
        }
    }

    // INVARIANT: P5, P7
    fn judge(&self, named: Named<'_>, request: &Request<'_>) -> Result<Evidence, Refusal> {
        let facts = named.facts(request);
        let caller = named.identify(request, &facts)?;
        let wanted = Wanted::new(request.action);
        let item = wanted.item();
        caller.meet_demands(item.is_some(), &facts)?;
        if let Some(item) = item {
            caller.pass_denies(request, item, &facts)?;
            named
                .offered
                .unwrap_or_else(|| caller.target.upstreams.check(self.shared_upstreams(), item.text))?;
        }
        let mut chosen = caller.choose_path(wanted, &facts)?;
        if let Some(item) = item {
            chosen.waived |= caller.pass_restrictions(item, &facts)?;
            caller.pass_approvals(request, item)?;
        }
        Ok(Evidence {
            path: chosen.proof.clone(),
            permission: chosen.permission,
            revision: self.revision(),
            seal_mode: caller.target.seal_mode(item),
            mfa_waived: chosen.waived,
        })
    }
}

impl<'p> Named<'p> {
    /// Gathers what conditions are compared with.
    pub(super) fn facts<'r>(&self, request: &Request<'r>) -> Facts<'r> {
        let mut facts = Facts::new(&request.context);
        facts.mfa |= self.key.is_some_and(ApiKey::shows_second_factor);
        facts
    }

    /// Runs steps 1 to 5.
    pub(super) fn identify(&self, request: &Request<'_>, facts: &Facts<'_>) -> Result<Caller<'p>, Refusal> {
        let home = self.home.ok_or(Reason::TenantUnknown)?;
        standing::check_tenant(Some(home.active))?;
        let cross_tenant = request.tenant != request.caller_tenant;
        if cross_tenant && !request.caller_tenant.is_system() {
            return Err(Reason::CrossTenant.into());
        }
        let target = self.target.ok_or(Reason::TenantUnknown)?;
        if !target.active && !matches!(request.action, Action::Administer(_)) {
            return Err(Reason::TenantSuspended.into());
        }
        let principal = self.principal.ok_or(Reason::PrincipalUnknown)?;
        standing::check_principal(Some(principal.enabled))?;
        let key = request.caller().check_key(facts.now, |_| self.key)?;
        let only_roles =
            key.and_then(|key| key.login.as_ref()).map(|login| &*login.roles).unwrap_or_default();
        if let Some(key) = key {
            check_scope(key, request, facts)?;
        }
        if facts.project.is_some() && !names_one(&principal.projects, facts.project) {
            return Err(Reason::ProjectNotAllowed.into());
        }
        Ok(Caller { principal, home, target, cross_tenant, only_roles })
    }
}

fn check_scope(key: &ApiKey, request: &Request<'_>, facts: &Facts<'_>) -> Result<(), Reason> {
    let project = key.projects.is_empty() || facts.project.is_some_and(|p| key.projects.contains(p));
    let tool = key.tools.is_empty()
        || request.action.item().is_some_and(|item| key.tools.iter().any(|glob| glob.matches(item)));
    if project && tool { Ok(()) } else { Err(Reason::KeyScope) }
}

/// The path that allows the request.
struct Chosen<'p> {
    proof: &'p Arc<RolePath>,
    permission: Permission,
    waived: bool,
}

impl<'p> Caller<'p> {
    /// The grants that can allow something.
    pub(super) fn grants(&self) -> impl Iterator<Item = &'p CompiledGrant> + use<'p> {
        let only = self.only_roles;
        self.principal.grants.iter().filter(move |grant| only.is_empty() || only.contains(&grant.role))
    }

    /// Runs step 6.
    fn meet_demands(&self, uses: bool, facts: &Facts<'_>) -> Result<(), Reason> {
        let here = self.home.demands.failures(facts);
        if let Some(reason) = here.hardest() {
            return Err(reason);
        }
        let there =
            if self.is_bound_by_target(uses) { self.target.demands.failures(facts) } else { Failures::NONE };
        there.hardest().map_or(Ok(()), Err)
    }

    /// Whether the conditions of the resource's tenant count. `uses`: the request concerns an item.
    fn is_bound_by_target(&self, uses: bool) -> bool {
        self.cross_tenant && uses
    }

    /// Runs step 7. For an operator in another tenant only a deny for everyone applies: principals and roles in its
    /// rules are that tenant's own.
    fn pass_denies(&self, request: &Request<'_>, item: Hashed<'_>, facts: &Facts<'_>) -> Result<(), Refusal> {
        let denied = self.target.denies.lowest(item, |subject| match subject {
            DenySubject::Everyone => true,
            DenySubject::Principal(id) => !self.cross_tenant && id == request.principal,
            DenySubject::Role(role) => !self.cross_tenant && self.is_member(role, facts),
        });
        denied.map_or(Ok(()), |rule| Err(Refusal::by_rule(Reason::ExplicitDeny, rule)))
    }

    /// Whether the caller has the role. Conditions are ignored, so that nobody can avoid a deny by context.
    fn is_member(&self, role: &RoleId, facts: &Facts<'_>) -> bool {
        self.principal.grants.iter().any(|grant| !grant.expired(facts) && grant.reach.includes(role))
    }

    /// Runs step 9.
    fn choose_path(&self, wanted: Wanted<'_>, facts: &Facts<'_>) -> Result<Chosen<'p>, Refusal> {
        let mut waived: Option<Chosen<'p>> = None;
        let mut nearest: Option<(Failures, &Arc<RolePath>)> = None;
        for considered in self.paths(wanted, facts) {
            let Considered { proof, permission, failures, waived: by_waiver } = considered;
            match permission {
                Some(permission) if failures.is_empty() => {
                    let chosen = Chosen { proof, permission, waived: by_waiver };
                    if !by_waiver {
                        return Ok(chosen);
                    }
                    waived.get_or_insert(chosen);
                }
                _ if nearest.is_none_or(|(best, _)| failures.rank() < best.rank()) => {
                    nearest = Some((failures, proof));
                }
                _ => {}
            }
        }
        if let Some(chosen) = waived {
            return Ok(chosen);
        }
        let absent = if self.cross_tenant { Reason::CrossTenant } else { Reason::NoPermission };
        Err(match nearest {
            Some((failures, path)) => Refusal {
                reason: failures.hardest().unwrap_or(Reason::BrokenRule),
                rule: None,
                path: Some(path.clone()),
            },
            None => absent.into(),
        })
    }

    /// Returns every path that covers the action, and every broken one, in the order of grant and role ids.
    pub(super) fn paths(
        &self,
        wanted: Wanted<'_>,
        facts: &Facts<'_>,
    ) -> impl Iterator<Item = Considered<'p>> {
        let demanded = self.demanded_factor(wanted, facts);
        self.grants().flat_map(move |grant: &'p CompiledGrant| {
            grant.reach.candidates(wanted).filter_map(move |at| {
                let (path, proof) = grant.reach.paths.get(at).zip(grant.proofs.get(at))?;
                let permission = self.covering(path, wanted);
                let relevant = permission.is_some() || path.end.is_none();
                relevant.then(|| self.assess(grant, path, proof, permission, facts, demanded))
            })
        })
    }

    /// Returns `Failures::MFA` if a tenant requires a second factor for this request and it is missing.
    pub(super) fn demanded_factor(&self, wanted: Wanted<'_>, facts: &Facts<'_>) -> Failures {
        let here = self.home.demands.requires_mfa();
        let there = self.is_bound_by_target(wanted.item().is_some()) && self.target.demands.requires_mfa();
        Failures::when((here || there) && !facts.mfa, Failures::MFA)
    }

    /// Returns the permission at the end of `path` that covers the action.
    pub(super) fn covering(&self, path: &InheritancePath, wanted: Wanted<'_>) -> Option<Permission> {
        path.end.as_ref()?.permissions.covering(wanted, self.cross_tenant)
    }

    /// Finds the conditions that keep `path` from allowing the request.
    pub(super) fn assess(
        &self,
        grant: &CompiledGrant,
        path: &InheritancePath,
        proof: &'p Arc<RolePath>,
        permission: Option<Permission>,
        facts: &Facts<'_>,
        demanded: Failures,
    ) -> Considered<'p> {
        if path.end.is_none() {
            return Considered { proof, permission: None, failures: Failures::BROKEN, waived: false };
        }
        let failures = grant.failures(facts).with(path.failures(facts)).with(demanded);
        let (failures, waived) = grant.waive(failures);
        Considered { proof, permission, failures, waived }
    }

    /// Runs step 10. Returns whether a membership that was needed rests on a waiver of the second factor.
    fn pass_restrictions(&self, item: Hashed<'_>, facts: &Facts<'_>) -> Result<bool, Refusal> {
        let mut by_waiver = false;
        let failed = self.target.restrictions.lowest(item, |allowed| match self.membership(allowed, facts) {
            Some(waived) => {
                by_waiver |= waived;
                false
            }
            None => true,
        });
        failed.map_or(Ok(by_waiver), |rule| Err(Refusal::by_rule(Reason::ToolRestricted, rule)))
    }

    /// Runs step 11.
    fn pass_approvals(&self, request: &Request<'_>, item: Hashed<'_>) -> Result<(), Refusal> {
        let calls = matches!(request.action, Action::Execute(_));
        match self.target.approvals.lowest(item, |()| calls) {
            Some(rule) => Err(Refusal::by_rule(Reason::ApprovalRequired, rule)),
            None => Ok(()),
        }
    }

    /// Returns `Some` if the caller has one of the `allowed` roles by a path whose conditions all hold; `Some(true)` if
    /// only a waiver of the second factor makes them hold. In another tenant only an operator's built-in roles count:
    /// other ids are that tenant's own.
    fn membership(&self, allowed: &[RoleId], facts: &Facts<'_>) -> Option<bool> {
        let mut by_waiver = None;
        for grant in self.grants() {
            for path in &grant.reach.paths {
                let counts = |role: &&RoleId| {
                    allowed.binary_search(role).is_ok() && (!self.cross_tenant || is_built_in(role))
                };
                if path.reaches().filter(counts).is_none() {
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
