//! Finds the rights behind a role, a grant, an offer or a principal: its permissions, and those that it can reach.

use std::cell::Cell;
use std::collections::BTreeMap;

use only1mcp_domain::decide::{ItemClass, upstream_in};
use only1mcp_domain::ids::{PrincipalId, RecordId, RoleId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::{of_tenant, role};
use only1mcp_domain::model::{
    AccessOffer, ApiKey, Approvers, ConditionsMet, Glob, Grant, InspectionAction, KeptRights, Permission,
    Upstream,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::{Holdings, is_past};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use super::terms::{Carrier, Terms, lower};
use crate::validate::{Check, at_most};

/// Counts the work of one entry's checks.
#[derive(Default)]
pub(crate) struct Steps(Cell<usize>);

impl Steps {
    pub(super) fn take(&self, count: usize) -> Check {
        self.0.set(self.0.get().saturating_add(count));
        at_most(
            self.0.get(),
            limits::ESCALATION_STEPS_MAX,
            "steps to check the rights that one request gives",
        )
    }
}

/// How a holder comes by permissions.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Source<'s> {
    Direct,
    /// By taking this break-glass offer.
    BreakGlass(&'s RecordId),
    /// By deciding the requests under this offer, rule or access review.
    Approver(&'s str),
    /// A restriction admits the members of this role, or a mask or inspection rule exempts them.
    Exemption(&'s RoleId),
    /// By provisioning the users and groups of this provider.
    Provisioning(&'s RecordId),
}

impl<'s> Source<'s> {
    /// The offer, rule, review or provider whose use gives the permissions.
    pub(super) fn used_record(self) -> Option<&'s str> {
        match self {
            Self::BreakGlass(id) | Self::Provisioning(id) => Some(id.as_str()),
            Self::Approver(id) => Some(id),
            Self::Direct | Self::Exemption(_) => None,
        }
    }

    /// Continues a sentence that has named the permission.
    pub(super) fn describe(self) -> String {
        match self {
            Self::Direct => String::new(),
            Self::BreakGlass(offer) => format!(" (through the break-glass offer {offer})"),
            Self::Approver(rule) => format!(" (as an approver of {rule})"),
            Self::Exemption(role) => format!(" (because rules make an exception for the role {role})"),
            Self::Provisioning(provider) => format!(" (as the SCIM principal of {provider})"),
        }
    }
}

#[derive(Clone)]
pub(super) struct Right<'s> {
    pub(super) permissions: Holdings,
    pub(super) terms: Terms<'s>,
    pub(super) source: Source<'s>,
    /// The conditions of taking or approving. The resulting grant does not have them.
    pub(super) access: Terms<'s>,
    /// The role that carries the permissions. The holder is a member of it.
    pub(super) role: Option<&'s RoleId>,
}

impl<'s> Right<'s> {
    pub(super) fn new(
        permissions: impl IntoIterator<Item = Permission>,
        terms: Terms<'s>,
        source: Source<'s>,
    ) -> Self {
        Self {
            permissions: Holdings::default().with(permissions),
            terms,
            source,
            access: Terms::default(),
            role: None,
        }
    }

    /// Returns this right as a member of `member`'s role reaches it.
    fn reached_by(self, member: &Self, source: Source<'s>) -> Self {
        Self { source, access: member.access.clone().and_access_of(&member.terms), ..self }
    }

    pub(super) fn includes(&self, permission: &Permission) -> bool {
        self.permissions.has(permission) || self.permissions.has_wider(permission)
    }

    /// Returns what a key can use of this right of a withheld grant.
    pub(super) fn kept_part(self, grant: &Grant, kept: &[KeptRights]) -> Option<Self> {
        let kept = KeptRights::find(kept, &grant.id, self.role?)?;
        let permissions =
            Holdings::default().with(kept.permissions.iter().filter(|one| self.includes(one)).cloned());
        Some(Self { permissions, role: self.role.filter(|_| kept.is_member), ..self })
    }

    pub(super) fn weight(&self) -> usize {
        self.terms.weight() + self.access.weight()
    }

    /// Names a limit that this right has and `given` lacks. Conditions on the request count only `with_conditions`.
    pub(super) fn limit_missing_from(
        &self,
        given: &Self,
        permission: &Permission,
        with_conditions: bool,
    ) -> Option<&'static str> {
        [(&self.terms, &given.terms), (&self.access, &given.access)].into_iter().find_map(|(own, given)| {
            let of_request = || own.request_condition_missing_from(given).filter(|_| with_conditions);
            own.use_limit_missing_from(given, permission).or_else(of_request)
        })
    }

    /// Limits the right to a credential that ends at `until`. The grants that it can bring about outlast the credential.
    pub(super) fn end_at(&mut self, until: Option<TimestampMs>) {
        if matches!(self.source, Source::Direct | Source::Exemption(_)) {
            self.terms.ends_at = lower(self.terms.ends_at, until);
        }
    }
}

pub(super) type Found<'s> = Result<Vec<Right<'s>>, Rejection>;

/// Looks up rights in one tenant.
#[derive(Clone, Copy)]
pub(super) struct Rights<'s> {
    pub(super) state: &'s State,
    pub(super) tenant: &'s TenantId,
    pub(super) steps: &'s Steps,
}

impl<'s> Rights<'s> {
    /// Returns one right for each path of inheritance.
    pub(super) fn of_role(self, id: &'s RoleId, terms: Terms<'s>) -> Found<'s> {
        self.paths(id, terms, None)
    }

    /// With `met`, only the paths whose conditions a request has met.
    pub(super) fn of_grant(self, grant: &'s Grant, met: Option<&ConditionsMet>) -> Found<'s> {
        if grant.conditions.has_networks_or_window() && met.is_some_and(|met| !met.grants.contains(&grant.id))
        {
            return Ok(Vec::new());
        }
        let mut terms = Terms::until(grant.expires_at).and(&grant.conditions, Carrier::Grant(&grant.id));
        if !grant.projects.is_empty() {
            terms.limit_to_projects(&grant.projects);
        }
        let mut rights = self.paths(&grant.role, terms, met)?;
        rights.iter_mut().for_each(|right| right.terms.second_factor &= !grant.waive_mfa);
        rights.retain(|right| !right.terms.second_factor || met.is_none_or(|met| met.second_factor));
        Ok(rights)
    }

    fn paths(self, start: &'s RoleId, mut terms: Terms<'s>, met: Option<&ConditionsMet>) -> Found<'s> {
        terms.second_factor |= self.tenant_requires_second_factor();
        let (mut open, mut rights) = (vec![(start, terms)], Vec::new());
        while let Some((id, terms)) = open.pop() {
            let Some(role) = role(self.state, self.tenant, id) else { continue };
            if role.constraints.has_networks_or_window() && met.is_some_and(|met| !met.roles.contains(id)) {
                continue;
            }
            let mut terms = terms.and(&role.constraints, Carrier::Role(id));
            terms.second_factor |= self.state.policy_asks_second_factor(self.tenant, id);
            self.count(role.permissions.len(), &terms)?;
            open.extend(role.inherits_from.iter().map(|parent| (parent, terms.clone())));
            let right = Right::new(role.permissions.iter().cloned(), terms, Source::Direct);
            rights.push(Right { role: Some(id), ..right });
        }
        Ok(rights)
    }

    fn tenant_requires_second_factor(self) -> bool {
        self.state.tenants.get(self.tenant).is_some_and(|tenant| tenant.value.constraints.mfa_required)
    }

    /// Counts a new right by its size, so that the bound on steps limits memory too.
    fn count(self, permissions: usize, terms: &Terms<'_>) -> Check {
        const OVERHEAD: usize = 16;
        self.steps.take(OVERHEAD + permissions + terms.weight())
    }

    pub(super) fn of_offer(self, offer: &'s AccessOffer, terms: &Terms<'s>) -> Found<'s> {
        self.count(offer.tools.len(), terms)?;
        let mut tools = Right::new(
            offer.tools.iter().cloned().map(Permission::ToolExecute),
            terms.clone(),
            Source::Direct,
        );
        tools.terms.second_factor |= self.tenant_requires_second_factor();
        let mut rights = vec![tools];
        for id in &offer.roles {
            rights.extend(self.of_role(id, terms.clone())?);
        }
        Ok(rights)
    }

    /// The principal's grants that have not expired, including those that start later.
    pub(super) fn grants_of(self, principal: &'s PrincipalId) -> impl Iterator<Item = &'s Grant> {
        let Self { state, tenant, .. } = self;
        let ids = state.lookup.grants_of(tenant, principal);
        let all = ids.filter_map(move |id| state.grants.get(&(tenant.clone(), id.clone())));
        all.map(|record| &record.value).filter(move |grant| !is_past(grant.expires_at, state.log_time))
    }

    /// Returns everything that somebody who acts as the principal holds or can reach.
    pub(super) fn of_principal(self, principal: &'s PrincipalId) -> Found<'s> {
        let mut rights = self.with_reach(self.by_name(principal)?)?;
        for grant in self.grants_of(principal) {
            rights.extend(self.with_reach(self.of_grant(grant, None)?)?);
        }
        Ok(rights)
    }

    /// Returns what a key can use of one of its owner's grants.
    pub(super) fn of_key_by(self, key: &ApiKey, grant: &'s Grant) -> Found<'s> {
        let rights = self.of_grant(grant, None)?;
        if key.counts_grant(&grant.id, &grant.role) {
            return Ok(rights);
        }
        Ok(rights.into_iter().filter_map(|right| right.kept_part(grant, key.kept())).collect())
    }

    /// Returns the rights of a key, without those that it can reach.
    pub(super) fn of_key(self, key: &'s ApiKey) -> Found<'s> {
        let mut rights = Vec::new();
        for grant in self.grants_of(&key.principal) {
            rights.extend(self.of_key_by(key, grant)?);
        }
        Ok(rights)
    }

    /// The grants that count for the key, in full or in part.
    pub(super) fn grants_for(self, key: &'s ApiKey) -> impl Iterator<Item = &'s Grant> {
        self.grants_of(&key.principal).filter(move |grant| {
            key.counts_grant(&grant.id, &grant.role) || key.kept().iter().any(|kept| kept.grant == grant.id)
        })
    }

    /// Returns what records give to the principal by naming it.
    pub(super) fn by_name(self, principal: &PrincipalId) -> Found<'s> {
        let (plain, mut rights) = (&self.state.plain, Vec::new());
        let always = Right::new([], Terms::default(), Source::Direct);
        let is_named = |named: &Approvers| {
            let mut names = named.principals.iter().chain(&named.relays);
            self.steps
                .take(1 + named.principals.len() + named.relays.len())
                .map(|()| names.any(|id| id == principal))
        };
        for offer in of_tenant(&plain.access_offers, self.tenant) {
            if is_named(&offer.approvers)? && !offer.break_glass {
                rights.extend(self.through_offer(offer, &always)?);
            }
        }
        for (rule, tools, approvers) in self.approval_rules() {
            if is_named(approvers)? {
                rights.push(self.of_approver(rule, tools, &always)?);
            }
        }
        for review in of_tenant(&plain.access_reviews, self.tenant) {
            self.steps.take(review.all_reviewers().count())?;
            if review.all_reviewers().any(|id| id == principal.as_str()) {
                let source = Source::Approver(review.id.as_str());
                rights.push(Right::new([Permission::RoleAssign], Terms::default(), source));
            }
        }
        let providers = of_tenant(&plain.providers, self.tenant);
        rights.extend(providers.filter(|one| one.scim_principal == principal.as_str()).map(|provider| {
            Right::new([Permission::GlobalAdmin], Terms::default(), Source::Provisioning(&provider.id))
        }));
        Ok(rights)
    }

    /// Adds what the members of these rights' roles can take, approve or are exempt from, and so on from there.
    pub(super) fn with_reach(self, mut rights: Vec<Right<'s>>) -> Found<'s> {
        let (mut followed, mut from) = (Vec::new(), 0);
        while let Some(new) = rights.get(from..).filter(|new| !new.is_empty()) {
            let reached = self.reach(new, &mut followed)?;
            from = rights.len();
            rights.extend(reached);
        }
        Ok(rights)
    }

    /// Takes one step. Offers can lead to each other, so each is followed in one step only.
    pub(super) fn reach(self, rights: &[Right<'s>], followed: &mut Vec<&'s RecordId>) -> Found<'s> {
        let mut by_role: BTreeMap<&RoleId, Vec<&Right<'s>>> = BTreeMap::new();
        for (role, right) in rights.iter().filter_map(|right| Some((right.role?, right))) {
            by_role.entry(role).or_default().push(right);
        }
        let members = |roles: &[RoleId]| -> Result<Vec<&Right<'s>>, Rejection> {
            let found: Vec<_> =
                roles.iter().filter_map(|role| by_role.get(role)).flatten().copied().collect();
            self.steps.take(1 + roles.len())?;
            found.iter().try_for_each(|right| self.count(0, &right.terms)).map(|()| found)
        };
        // `GlobalAdmin` approves too, but includes whatever is offered.
        let assigns = |right: &&Right<'s>| right.permissions.iter().any(|one| *one == Permission::RoleAssign);
        let assigners: Vec<_> = by_role.values().flatten().copied().filter(assigns).collect();
        let (plain, tenant, mut reached) = (&self.state.plain, self.tenant, Vec::new());
        for offer in of_tenant(&plain.access_offers, tenant) {
            self.steps.take(1 + followed.len())?;
            let users = match (followed.contains(&&offer.id), offer.break_glass) {
                (true, _) => continue,
                (false, true) => members(&offer.askers)?,
                (false, false) if offer.approvers.names_nobody() => assigners.clone(),
                (false, false) => members(&offer.approvers.roles)?,
            };
            followed.extend(users.first().map(|_| &offer.id));
            for user in users {
                reached.extend(self.through_offer(offer, user)?);
            }
        }
        for (rule, tools, approvers) in self.approval_rules() {
            for member in members(&approvers.roles)? {
                reached.push(self.of_approver(rule, tools, member)?);
            }
        }
        let exempt = of_tenant(&self.state.restrictions, tenant).map(|rule| &rule.allowed_roles);
        let exempt = exempt.chain(of_tenant(&plain.masks, tenant).map(|mask| &mask.except_roles));
        for roles in exempt.chain(of_tenant(&plain.inspection_rules, tenant).map(|rule| &rule.except_roles)) {
            reached.extend(members(roles)?.iter().filter_map(|member| {
                let exemption = Right::new(
                    [Permission::RoleAssign],
                    member.terms.clone(),
                    Source::Exemption(member.role?),
                );
                Some(Right { access: member.access.clone(), ..exemption })
            }));
        }
        Ok(reached)
    }

    /// What is taken or approved at the last moment of a membership outlasts it.
    fn through_offer(self, offer: &'s AccessOffer, member: &Right<'s>) -> Found<'s> {
        let terms = Terms::until(member.terms.ends_at.map(|at| at.plus_ms(offer.for_ms_max)));
        let source = if offer.break_glass {
            Source::BreakGlass(&offer.id)
        } else {
            Source::Approver(offer.id.as_str())
        };
        let offered = self.of_offer(offer, &terms)?;
        self.steps.take(offered.len().saturating_mul(member.weight()))?;
        Ok(offered.into_iter().map(|right| right.reached_by(member, source)).collect())
    }

    fn approval_rules(self) -> impl Iterator<Item = (&'s str, &'s Glob, &'s Approvers)> {
        let restrictions =
            of_tenant(&self.state.restrictions, self.tenant).filter(|rule| rule.require_approval);
        let inspections = of_tenant(&self.state.plain.inspection_rules, self.tenant)
            .filter(|rule| rule.action == InspectionAction::RequireApproval);
        let restrictions = restrictions.map(|rule| (rule.id.as_str(), &rule.tools, &rule.approvers));
        restrictions.chain(inspections.map(|rule| (rule.id.as_str(), &rule.tools, &rule.approvers)))
    }

    /// Whether the tenant can use a model provider whose items `pattern` may match.
    pub(super) fn reaches_provider(self, pattern: &Glob) -> Result<bool, Rejection> {
        let Self { state, tenant, steps } = self;
        if state.feature_level() < limits::release_35::MODELS {
            return Ok(false);
        }
        if pattern.named_upstream().is_some() {
            return Ok(ItemClass::of(state, tenant, pattern.as_str()) != ItemClass::Mcp);
        }
        let system = TenantId::system();
        for upstream in of_tenant(&state.upstreams, tenant).chain(of_tenant(&state.upstreams, &system)) {
            steps.take(1)?;
            if upstream.is_model_provider()
                && pattern.can_match_items_of(&upstream.id)
                && upstream_in(state, tenant, &upstream.id).is_some_and(Upstream::is_model_provider)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// An approver lifts a rule for calls, and sees their arguments. The calls count toward their callers' limits.
    fn of_approver(self, rule: &'s str, tools: &Glob, member: &Right<'s>) -> Result<Right<'s>, Rejection> {
        let has_models = self.reaches_provider(tools)?;
        let has_tools = !has_models || tools.named_upstream().is_none();
        let mut permissions = vec![Permission::RoleAssign];
        permissions.extend(has_tools.then(|| Permission::ToolExecute(tools.clone())));
        permissions.extend(has_models.then(|| Permission::ModelUse(tools.clone())));
        let terms = Terms::until(member.terms.ends_at).without_calls_of_its_own();
        Ok(Right::new(permissions, terms, Source::Direct).reached_by(member, Source::Approver(rule)))
    }
}
