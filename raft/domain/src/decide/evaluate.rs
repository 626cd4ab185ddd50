//! Decides requests by the compiled policy.
//!
//! Checks run in this order, and the first that fails gives the reason. Nothing depends on the order in which records
//! were created:
//! 1. the caller's tenant: known, active;
//! 2. only callers of `system` reach another tenant (`CrossTenant`), which must be known and active: before this check
//!    nothing about it is revealed. In a tenant that is not active an operator may administer, but not call;
//! 3. the principal: known, enabled;
//! 4. the key: the principal's own, not expired, not revoked; the principal is not suspended; the key's scope;
//! 5. the project that the request names is one of the principal's;
//! 6. the conditions that the caller's tenant, then the resource's, sets for every call (networks, window, projects).
//!    For administration by operators only the conditions of `system` count, so that they can help a tenant that locked
//!    itself out;
//! 7. explicit denies, lowest rule id first;
//! 8. the item's upstream: known, enabled, the item not disabled, a model declared, its URI not ambiguous;
//! 9. role paths. If none allows, the path that is nearest to allowing gives its hardest failure, in the order of
//!    `Failures::REASONS`. If none covers the action the reason is `NoPermission`, or `CrossTenant` in another tenant;
//! 10. tool restrictions, lowest rule id first;
//! 11. for calls: restrictions that ask for an approval which the call lacks, lowest rule id first;
//! 12. for model calls: all of these steps for each provider tool (`provider_tools.rs`).
//!
//! Steps 7, 10 and 11 are in `tool_rules.rs`, conditions on calls in `calls.rs`.

use std::sync::Arc;

use crate::decide::covering_paths::CachedPath;
use crate::decide::guard::{Environments, Facts, Failures, ItemTarget, names_one};
use crate::decide::index::Hashed;
use crate::decide::permissions::{HashedAction, PermissionSet};
use crate::decide::resolved_request::RequestRecords;
use crate::decide::roles::InheritancePath;
use crate::decide::tenant::{CompiledGrant, CompiledPrincipal, CompiledTenant};
use crate::decide::uri::ambiguity;
use crate::decide::{
    Action, CompiledPolicy, Decision, Denial, Evidence, ItemClass, Reason, Request, RolePath,
};
use crate::ids::{ProjectId, RoleId, RuleId};
use crate::model::{ApiKey, InspectionRule, KeptRights, Permission};
use crate::standing;

/// A denial without the policy revision.
#[derive(Debug)]
pub(super) struct DenialDetail {
    pub(super) reason: Reason,
    pub(super) rule: Option<RuleId>,
    pub(super) path: Option<Arc<RolePath>>,
    pub(super) clause: Option<String>,
}

impl From<Reason> for DenialDetail {
    fn from(reason: Reason) -> Self {
        Self { reason, rule: None, path: None, clause: None }
    }
}

/// A caller whose identity is valid, and the tenant in which it acts.
pub(super) struct IdentifiedCaller<'p> {
    pub(super) principal: &'p CompiledPrincipal,
    /// The caller's tenant.
    pub(super) home: &'p CompiledTenant,
    /// The resource's tenant.
    pub(super) target: &'p CompiledTenant,
    /// True for an operator who acts in another tenant than `system`.
    pub(super) cross_tenant: bool,
    /// It can exclude some of the principal's grants.
    pub(super) key: Option<&'p ApiKey>,
    executing: Option<&'p [CachedPath]>,
}

/// One role path with the permission it gives and the conditions that fail.
pub(super) struct PathOutcome<'p> {
    grant: &'p CompiledGrant,
    path: &'p InheritancePath,
    /// `None` if the path is broken, or if it carries no permission that covers the action.
    pub(super) permission: Option<Permission>,
    pub(super) failures: Failures,
    pub(super) waived: bool,
}

impl PathOutcome<'_> {
    pub(super) fn proof(&self) -> Arc<RolePath> {
        self.grant.proof(self.path)
    }

    /// Refuses for the failure that is hardest to fix, and names a condition on calls that is behind it.
    fn refusal(&self, facts: &Facts<'_>) -> DenialDetail {
        let reason = self.failures.hardest().unwrap_or(Reason::BrokenRule);
        let of_grant = self.grant.guard.as_ref().and_then(|guard| guard.clause(reason, facts));
        let clause = of_grant.or_else(|| self.path.clause(reason, facts));
        DenialDetail { path: Some(self.proof()), clause, ..reason.into() }
    }
}

impl CompiledPolicy {
    /// Decides one request, without I/O or locks. Anything that is missing or broken denies (P5).
    pub fn decide(&self, request: &Request<'_>) -> Decision {
        self.decide_on(self.named_by(request), request)
    }

    pub(super) fn decide_on(&self, named: RequestRecords<'_>, request: &Request<'_>) -> Decision {
        match self.judge(named, request) {
            Ok(evidence) => Decision::Allow(evidence),
            Err(DenialDetail { reason, rule, path, clause }) => {
                Decision::Deny(Denial { reason, revision: self.revision(), rule, path, clause })
            }
        }
    }

    // INVARIANT: P5, P7
    fn judge(&self, named: RequestRecords<'_>, request: &Request<'_>) -> Result<Evidence, DenialDetail> {
        let facts = named.facts(request);
        let caller = named.identify(request, &facts)?;
        let wanted = HashedAction::new(request.action, named.offered.class);
        let item = wanted.item();
        caller.check_tenant_conditions(item.is_some(), &facts)?;
        if let Some(item) = item {
            caller.pass_denies(request, item, &facts)?;
            named.offered.usable?;
            if let Some(why) = ambiguity(item.text) {
                return Err(DenialDetail {
                    clause: Some(why.to_owned()),
                    ..Reason::ArgumentNotAllowed.into()
                });
            }
        }
        let chosen = caller.choose_path(wanted, &facts)?;
        let passed = item.map(|item| caller.pass_restrictions(item, &facts)).transpose()?.unwrap_or_default();
        let called = item.filter(|_| matches!(wanted, HashedAction::Execute(..)));
        let evidence = Evidence {
            path: chosen.proof,
            permission: chosen.permission,
            revision: self.revision(),
            seal_mode: caller.target.seal_mode(item),
            mfa_waived: chosen.waived || passed.by_waiver,
            masks: item.map(|item| caller.masks(item, &facts)).unwrap_or_default(),
            inspection_rules: item
                .map(|item| {
                    caller.inspection_rules(item, named.offered.class, &facts, InspectionRule::enforces)
                })
                .unwrap_or_default(),
            conditional: passed.conditional,
            flow: facts.target.as_ref().map(|target| target.flow).unwrap_or_default(),
            observed: called.map(|item| caller.observed(request, item, &facts)).unwrap_or_default(),
            provider_tools: Vec::new(),
        };
        if request.context.call.provider_tools.is_empty() {
            Ok(evidence)
        } else {
            self.pass_provider_tools(request, evidence)
        }
    }
}

impl<'p> RequestRecords<'p> {
    /// Gathers what conditions are compared with.
    pub(super) fn facts<'r>(&self, request: &Request<'r>) -> Facts<'r> {
        let mut facts = Facts::new(&request.context);
        facts.mfa |= self.key.is_some_and(ApiKey::shows_second_factor);
        facts.call.hints = self.offered.class.hints().or(facts.call.hints);
        facts.login_agent = self.key.and_then(ApiKey::agent).cloned();
        facts.outlasts_lapse =
            self.principal.is_some_and(|one| one.lapsed_leases.iter().all(|lease| lease.spares(self.key)));
        let of_project = |id: &ProjectId| self.home.and_then(|home| home.projects.get(id.as_str())).copied();
        // A project that is not known may be any of the principal's.
        let feared = self.principal.filter(|_| facts.call.unknown.project && !facts.call.lenient);
        let projects = feared.into_iter().flat_map(|principal| &principal.projects).chain(facts.project);
        let (flow_rules, exposure) =
            (self.target.and_then(|target| target.rules.flow.as_ref()), facts.call.exposure);
        facts.target = request.action.item().map(|item| ItemTarget {
            item,
            is_listed: matches!(request.action, Action::View(_)),
            flow: flow_rules.map(|rules| rules.of_call(Hashed::new(item), exposure)).unwrap_or_default(),
            environments: Environments::of(
                projects.map(|id| of_project(id).unwrap_or_default()).chain([self.offered.environment]),
            ),
        });
        facts
    }

    /// Runs steps 1 to 5.
    pub(super) fn identify(
        &self,
        request: &Request<'_>,
        facts: &Facts<'_>,
    ) -> Result<IdentifiedCaller<'p>, DenialDetail> {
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
        standing::check_lease(principal.is_suspended)?;
        if let Some(key) = key {
            check_scope(key, request, self.offered.class, facts)?;
        }
        if facts.project.is_some() && !names_one(&principal.projects, facts.project) {
            return Err(Reason::ProjectNotAllowed.into());
        }
        let mut lapsed = principal.lapsed_leases.iter().flat_map(|lease| &lease.projects);
        if !facts.outlasts_lapse && lapsed.any(|project| facts.project == Some(project)) {
            return Err(Reason::LoginRequired.into());
        }
        Ok(IdentifiedCaller { principal, home, target, cross_tenant, key, executing: self.executing })
    }
}

fn check_scope(
    key: &ApiKey,
    request: &Request<'_>,
    class: ItemClass,
    facts: &Facts<'_>,
) -> Result<(), DenialDetail> {
    let project = key.projects.is_empty()
        || (facts.call.unknown.project && facts.call.lenient)
        || facts.project.is_some_and(|p| key.projects.contains(p));
    let tool = key.tools.is_empty()
        || request
            .action
            .item()
            .is_some_and(|item| key.tools.iter().any(|glob| class.accepts_scope(glob) && glob.allows(item)));
    let administers = key.self_service.is_some() && matches!(request.action, Action::Administer(_));
    if !project || !tool || administers {
        let clause =
            key.run().filter(|_| administers).map(|_| "a run only calls tools and models".to_owned());
        return Err(DenialDetail { clause, ..Reason::KeyScope.into() });
    }
    if key.run().zip(request.action.item()).is_some_and(|(run, item)| !run.allows(class, item)) {
        let kind = if class == ItemClass::Model { "models" } else { "tools" };
        let clause = Some(format!("it is not among the {kind} of the run {}", key.id));
        return Err(DenialDetail { clause, ..Reason::KeyScope.into() });
    }
    Ok(())
}

/// The path that allows the request.
struct ChosenPath {
    proof: Arc<RolePath>,
    permission: Permission,
    waived: bool,
}

impl<'p> IdentifiedCaller<'p> {
    /// The grants that can allow something.
    pub(super) fn grants(&self) -> impl Iterator<Item = &'p CompiledGrant> {
        let is_kept = |grant: &CompiledGrant| self.kept().iter().any(|kept| kept.grant == grant.id);
        self.principal.grants.iter().filter(move |grant| self.counts(grant) || is_kept(grant))
    }

    fn kept(&self) -> &'p [KeptRights] {
        self.key.map(ApiKey::kept).unwrap_or_default()
    }

    /// Returns the role that the path leads to, if the key counts as a member of it.
    pub(super) fn role_by<'r>(&self, grant: &CompiledGrant, path: &'r InheritancePath) -> Option<&'r RoleId> {
        let is_kept =
            |role| KeptRights::find(self.kept(), &grant.id, role).is_some_and(|kept| kept.is_member);
        path.reaches().filter(|role| self.counts(grant) || is_kept(*role))
    }

    /// Explains a refusal if one of the grants that would have `helped` is withheld from the key.
    pub(super) fn withheld(&self, helped: impl Fn(&CompiledGrant) -> bool) -> Option<String> {
        let key = self.key?;
        let mut withheld =
            self.principal.grants.iter().filter(|grant| key.withheld_grants().contains(&grant.id));
        let (issuer, role) = (&key.issuer()?.principal, &withheld.find(|grant| helped(grant))?.role);
        Some(format!(
            "this key was issued by {issuer}, who could not give this part of the role {role}; log in, or ask an \
             administrator to rotate the key"
        ))
    }

    fn counts(&self, grant: &CompiledGrant) -> bool {
        self.key.is_none_or(|key| key.counts_grant(&grant.id, &grant.role))
    }

    /// Runs step 6.
    pub(super) fn check_tenant_conditions(&self, uses: bool, facts: &Facts<'_>) -> Result<(), DenialDetail> {
        let meet = |tenant: &CompiledTenant| match tenant.demands.failures(facts).hardest() {
            Some(reason) => {
                Err(DenialDetail { clause: tenant.demands.guard.clause(reason, facts), ..reason.into() })
            }
            None => Ok(()),
        };
        meet(self.home)?;
        if self.is_bound_by_target(uses) { meet(self.target) } else { Ok(()) }
    }

    /// Whether the conditions of the resource's tenant count. `uses`: the request concerns an item.
    fn is_bound_by_target(&self, uses: bool) -> bool {
        self.cross_tenant && uses
    }

    /// Runs step 9.
    fn choose_path(&self, wanted: HashedAction<'_>, facts: &Facts<'_>) -> Result<ChosenPath, DenialDetail> {
        let mut waived: Option<ChosenPath> = None;
        let mut nearest: Option<PathOutcome<'p>> = None;
        for mut one in self.paths(wanted, facts) {
            match one.permission.take() {
                Some(permission) if one.failures.is_empty() => {
                    let chosen = ChosenPath { proof: one.proof(), permission, waived: one.waived };
                    if !one.waived {
                        return Ok(chosen);
                    }
                    waived.get_or_insert(chosen);
                }
                _ if nearest.as_ref().is_none_or(|best| one.failures.rank() < best.failures.rank()) => {
                    nearest = Some(one);
                }
                _ => {}
            }
        }
        waived.ok_or_else(|| self.why_no_path(wanted, nearest.map(|nearest| nearest.refusal(facts))))
    }

    /// A withheld grant may be the renewal of an expired one.
    fn why_no_path(&self, wanted: HashedAction<'_>, nearest: Option<DenialDetail>) -> DenialDetail {
        let paths = || self.principal.covering_paths(wanted, self.cross_tenant);
        let is_withheld = |grant: &CompiledGrant| paths().any(|(_, (covering, ..))| covering.id == grant.id);
        let may_be_withheld = nearest.as_ref().is_none_or(|nearest| nearest.reason == Reason::GrantExpired);
        if let clause @ Some(_) = may_be_withheld.then(|| self.withheld(is_withheld)).flatten() {
            return DenialDetail { clause, ..Reason::KeyScope.into() };
        }
        match nearest {
            Some(nearest) => nearest,
            None if self.cross_tenant => Reason::CrossTenant.into(),
            None => Reason::NoPermission.into(),
        }
    }

    /// Returns every path that covers the action, and every broken one, in the order of grant and role ids.
    pub(super) fn paths(
        &self,
        wanted: HashedAction<'_>,
        facts: &Facts<'_>,
    ) -> impl Iterator<Item = PathOutcome<'p>> {
        let demanded = self.demanded_factor(wanted, facts);
        let (principal, known) =
            (self.principal, self.executing.filter(|_| matches!(wanted, HashedAction::Execute(..))));
        let mut kept = known.unwrap_or_default().iter().filter_map(|candidate| candidate.of(principal));
        let mut searched = known.is_none().then(|| principal.covering_paths(wanted, self.cross_tenant));
        let candidates = std::iter::from_fn(move || match &mut searched {
            Some(candidates) => candidates.next().map(|(_, candidate)| candidate),
            None => kept.next(),
        });
        candidates.filter_map(move |(grant, path, permission)| {
            let permission =
                if self.counts(grant) { permission } else { Some(self.covering(grant, path, wanted)?) };
            Some(self.assess(grant, path, permission, facts, demanded))
        })
    }

    /// Returns `Failures::MFA` if a tenant requires a second factor for this request and it is missing.
    pub(super) fn demanded_factor(&self, wanted: HashedAction<'_>, facts: &Facts<'_>) -> Failures {
        let here = self.home.demands.requires_mfa();
        let there = self.is_bound_by_target(wanted.item().is_some()) && self.target.demands.requires_mfa();
        Failures::when((here || there) && !facts.mfa, Failures::MFA)
    }

    /// Returns the permission at the end of `path` that covers the action, and that the key can use.
    pub(super) fn covering(
        &self,
        grant: &CompiledGrant,
        path: &InheritancePath,
        wanted: HashedAction<'_>,
    ) -> Option<Permission> {
        let held = path.end.as_ref()?.permissions.covering(wanted, self.cross_tenant)?;
        if self.counts(grant) {
            return Some(held);
        }
        let kept = KeptRights::find(self.kept(), &grant.id, path.reaches()?)?;
        PermissionSet::new(&kept.permissions).covering(wanted, self.cross_tenant)
    }

    /// Finds the conditions that keep `path` from allowing the request.
    pub(super) fn assess(
        &self,
        grant: &'p CompiledGrant,
        path: &'p InheritancePath,
        permission: Option<Permission>,
        facts: &Facts<'_>,
        demanded: Failures,
    ) -> PathOutcome<'p> {
        if path.end.is_none() {
            return PathOutcome { grant, path, permission: None, failures: Failures::BROKEN, waived: false };
        }
        let failures = grant.failures(facts).with(path.failures(facts)).with(demanded);
        let (failures, waived) = grant.waive(failures);
        PathOutcome { grant, path, permission, failures, waived }
    }
}
