//! What an issuer is entitled to give, and the comparison with what a change gives.
//!
//! - A right counts only if the request met its second factor, networks and time window.
//! - What is given keeps the right's expiry, projects, virtual servers, call conditions and limits.
//! - It keeps the conditions on the request too, unless they guard the act of giving: an administrator who needs a second
//!   factor onboards people who do not. Nobody removes their own conditions that way.

use only1mcp_domain::command::{Actor, Via};
use only1mcp_domain::ids::{GrantId, PrincipalId, RoleId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Approval, Constraints, Issuer, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::Holdings;
use only1mcp_domain::standing::CallerId;
use only1mcp_domain::state::State;

use super::rights::{Right, Rights, Source, Steps};
use super::terms::{Terms, lower};
use crate::change::Change;
use crate::escalation::issuer::{issuer_name, issuer_of, key_of};
use crate::validate::Check;

/// The permissions with which rights are given.
const DELEGATING: [Permission; 3] =
    [Permission::RoleAssign, Permission::UserModify, Permission::UserImpersonate];

/// Comparing prefixes is cheaper than the other steps of a check.
const PREFIXES_PER_STEP: usize = 8;

struct Held<'s> {
    right: Right<'s>,
    /// Its grant has one of [`DELEGATING`].
    delegates: bool,
    /// Its grant is the result of an approval or of break-glass.
    is_borrowed: bool,
    /// Its grant ends when a directory removes the issuer from a group.
    is_from_group: bool,
}

pub(crate) struct Entitlement<'s> {
    pub(super) issuer: Issuer,
    held: Vec<Held<'s>>,
    /// Looks up rights in the tenant in which they are given.
    pub(super) rights: Rights<'s>,
    /// Who is named in a refusal.
    holder: String,
}

/// Who receives rights.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Recipient {
    Issuer,
    /// The issuer, by a grant that no directory can end.
    IssuerDirectly,
    Other,
}

/// Whether P10 covers rules and scopes.
pub(super) fn checks_delegation(state: &State) -> bool {
    state.feature_level() >= limits::release_35::DELEGATION
}

/// Whether P10 covers what issuers give to themselves.
pub(super) fn checks_own_gains(state: &State) -> bool {
    state.feature_level() >= limits::release_35::SUCCESSION
}

/// Whether the rules of release 36 apply to keys, invitations, offers and upstreams.
pub(crate) fn follows_holders(state: &State) -> bool {
    state.feature_level() >= limits::RELEASE_36
}

/// Returns the hourly and daily limits that a role needs, so that the actor can give these permissions by it.
pub fn limits_to_keep(state: &State, actor: &Actor, tenant: &TenantId, wanted: &[Permission]) -> Constraints {
    let (steps, mut kept) = (Steps::default(), Constraints::default());
    let held =
        Entitlement::of_request(state, actor, tenant, &steps).map(|found| found.held).unwrap_or_default();
    for permission in wanted {
        let rights = held.iter().map(|held| &held.right).filter(|right| right.includes(permission));
        let widest = |(requests, cost): &(Option<u32>, Option<i128>)| {
            (cost.unwrap_or(i128::MAX), requests.unwrap_or(u32::MAX))
        };
        let (requests, cost) =
            rights.map(|right| right.terms.limits()).max_by_key(widest).unwrap_or_default();
        kept.max_requests_per_hour = lower(kept.max_requests_per_hour, requests);
        kept.cost_limit_daily_pico_usd = lower(kept.cost_limit_daily_pico_usd, cost);
    }
    kept
}

impl Change<'_> {
    /// Whether P10 applies to the entry. Nodes act on what administrators have configured.
    pub(crate) fn checks_escalation(&self) -> bool {
        self.is_judged
            && self.state.feature_level() >= limits::release_35::AUTHORITY
            && matches!(self.actor().via, Via::ApiKey | Via::ClientCertificate)
    }

    /// Returns what the entry's request may give in `tenant`, by the state before the entry.
    pub(crate) fn entitlement<'s>(&'s self, tenant: &'s TenantId) -> Result<Entitlement<'s>, Rejection> {
        Entitlement::of_request(self.judged_by(), self.actor(), tenant, &self.steps)
    }

    /// Looks up rights in the state as the entry has changed it so far.
    pub(super) fn rights<'s>(&'s self, tenant: &'s TenantId) -> Rights<'s> {
        Rights { state: self.state, tenant, steps: &self.steps }
    }

    /// The principals behind the request: the actor, and whoever impersonates it or has issued its key.
    pub(super) fn requesters(&self) -> impl Iterator<Item = (&TenantId, &PrincipalId)> {
        let (actor, key) = (self.actor(), key_of(self.judged_by(), self.actor()));
        let impersonator = key.and_then(|key| key.run_as.as_deref()).map(|by| (&by.tenant, &by.principal));
        let issuer = key.and_then(|key| key.issuer()).map(|by| (&by.tenant, &by.principal));
        [(&actor.tenant, &actor.principal)].into_iter().chain(impersonator).chain(issuer)
    }
}

impl Recipient {
    pub(super) fn issuer_if(is_issuer: bool) -> Self {
        if is_issuer { Self::Issuer } else { Self::Other }
    }
}

impl<'s> Entitlement<'s> {
    pub(super) fn of_request(
        state: &'s State,
        actor: &Actor,
        tenant: &'s TenantId,
        steps: &'s Steps,
    ) -> Result<Self, Rejection> {
        let found = Self::of(&issuer_of(state, actor), Rights { state, tenant, steps })?;
        Ok(Self { holder: "this request".to_owned(), ..found })
    }

    /// Returns what the issuer may give now. That is nothing if it was disabled or deleted.
    pub(super) fn of(issuer: &Issuer, rights: Rights<'s>) -> Result<Self, Rejection> {
        let (state, mut held) = (rights.state, Vec::new());
        let caller = CallerId { tenant: &issuer.tenant, principal: &issuer.principal, key: None };
        let is_abroad = issuer.tenant != *rights.tenant;
        let is_valid =
            state.check_caller(caller, state.log_time).is_ok() && (!is_abroad || issuer.tenant.is_system());
        let record = state.principals.get(&(issuer.tenant.clone(), issuer.principal.clone()));
        let principal = record.map(|record| &record.value);
        if let Some(principal) =
            principal.filter(|one| is_valid && one.created_at == issuer.principal_created_at)
        {
            let home = Rights { tenant: &principal.tenant, ..rights };
            let in_force = home.grants_of(&principal.id).filter(|grant| grant.is_in_force(state.log_time));
            let is_excluded = |id: &GrantId| issuer.excluded_grants.contains(id);
            let is_kept = |id: &GrantId| issuer.kept.iter().any(|kept| kept.grant == *id);
            for grant in in_force.filter(|grant| !is_excluded(&grant.id) || is_kept(&grant.id)) {
                let mut own = home.of_grant(grant, Some(&issuer.conditions_met))?;
                if is_excluded(&grant.id) {
                    own = own.into_iter().filter_map(|right| right.kept_part(grant, &issuer.kept)).collect();
                }
                own.retain(|right| !is_abroad || right.permissions.has(&Permission::GlobalAdmin));
                let delegates =
                    own.iter().any(|right| DELEGATING.iter().any(|one| right.permissions.has(one)));
                let is_borrowed = grant.id.as_str().starts_with(Approval::MADE_ID_PREFIX);
                for mut right in own {
                    right.end_at(issuer.until);
                    if right.terms.projects.is_some() {
                        right.terms.limit_to_projects(&principal.projects);
                    }
                    held.push(Held { right, delegates, is_borrowed, is_from_group: grant.is_from_group() });
                }
            }
        }
        let administrator = held.iter().any(|Held { right, .. }| {
            right.permissions.has(&Permission::GlobalAdmin)
                && right.terms.use_limit_missing_from(&Terms::default(), &Permission::GlobalAdmin).is_none()
        });
        Ok(Self {
            issuer: Issuer { administrator, ..issuer.clone() },
            held,
            rights,
            holder: issuer_name(issuer),
        })
    }

    /// Whether the issuer can give everything to others.
    pub(super) fn is_administrator(&self) -> bool {
        self.issuer.administrator
    }

    /// Whether the issuer can use the permission in an administrative request.
    pub(super) fn allows(&self, permission: &Permission) -> bool {
        let mut rights = self.held.iter().map(|held| &held.right);
        rights.any(|right| right.terms.allow_administration() && right.permissions.has(permission))
    }

    /// Whether the request has met the conditions of one of these roles.
    pub(super) fn is_member(&self, roles: &[RoleId]) -> bool {
        self.held.iter().any(|held| held.right.role.is_some_and(|role| roles.contains(role)))
    }

    /// The permissions that count, whatever their terms.
    pub(crate) fn permissions(&self) -> Holdings {
        Holdings::default().with(self.held.iter().flat_map(|held| held.right.permissions.iter().cloned()))
    }

    /// Checks that the issuer may give the rights `after`, as far as they exceed the rights `before`.
    /// Errors: `BeyondEntitlement`, which names the first permission that it may not give, and why.
    pub(super) fn check(&self, before: &[Right<'s>], after: &[Right<'s>], recipient: Recipient) -> Check {
        let shared = if after.iter().any(|right| is_shareable(right.source)) {
            self.shared(recipient)?
        } else {
            Vec::new()
        };
        for given in after {
            for permission in given.permissions.iter() {
                if !self.was_given(before, given, permission, recipient)? {
                    self.check_one(&shared, given, permission, recipient)?;
                }
            }
        }
        Ok(())
    }

    /// Whoever is on call can put others on call. A borrowed role is not shared, or it could be used to renew itself.
    fn shared(&self, recipient: Recipient) -> Result<Vec<Held<'s>>, Rejection> {
        let mut shared = Vec::new();
        for delegates in [false, true].into_iter().filter(|_| self.issuer.tenant == *self.rights.tenant) {
            let own = self.held.iter().filter(|held| held.delegates == delegates && !held.is_borrowed);
            let own = own.filter(|held| !held.is_from_group || recipient != Recipient::IssuerDirectly);
            let own: Vec<Right<'s>> = own.map(|held| held.right.clone()).collect();
            let reached = self.rights.reach(&own, &mut Vec::new())?.into_iter();
            let reached = reached.filter(|right| is_shareable(right.source));
            shared.extend(reached.map(|right| Held {
                right,
                delegates,
                is_borrowed: false,
                is_from_group: false,
            }));
        }
        Ok(shared)
    }

    fn is_own_gain(&self, recipient: Recipient) -> bool {
        recipient != Recipient::Other && checks_own_gains(self.rights.state)
    }

    pub(super) fn was_given(
        &self,
        before: &[Right<'s>],
        given: &Right<'s>,
        permission: &Permission,
        recipient: Recipient,
    ) -> Result<bool, Rejection> {
        for old in before {
            if self.includes(old, given, permission)?
                && old.limit_missing_from(given, permission, true).is_none()
                && (!self.is_own_gain(recipient) || old.terms.share_counters_with(&given.terms, permission))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether `right` has the permission, whatever the terms. It counts the steps to compare those.
    fn includes(
        &self,
        right: &Right<'s>,
        given: &Right<'s>,
        permission: &Permission,
    ) -> Result<bool, Rejection> {
        let counts = [Source::Direct, given.source].contains(&right.source);
        let mut includes = counts && right.permissions.has(permission);
        if counts && !includes && checks_delegation(self.rights.state) {
            self.rights.steps.take(right.permissions.count() / PREFIXES_PER_STEP)?;
            includes = right.permissions.has_wider(permission);
        }
        let steps = if includes { right.weight().saturating_mul(given.weight()) } else { 1 };
        self.rights.steps.take(steps).map(|()| includes)
    }

    fn check_one(
        &self,
        shared: &[Held<'s>],
        given: &Right<'s>,
        permission: &Permission,
        recipient: Recipient,
    ) -> Check {
        let mut nearest = None;
        for Held { right, delegates, is_from_group, is_borrowed } in self.held.iter().chain(shared) {
            if !self.includes(right, given, permission)? {
                continue;
            }
            // An administrator may take an everyday role for use with a plain key.
            let is_everyday = right.permissions.has(&Permission::GlobalAdmin)
                && *permission != Permission::GlobalAdmin
                && (!DELEGATING.contains(permission) || given.source != Source::Direct);
            let keeps_conditions = !delegates || (recipient != Recipient::Other && !is_everyday);
            let leaves_group = *is_from_group && recipient == Recipient::IssuerDirectly && !is_everyday;
            let group = leaves_group.then_some("directory group");
            let is_own = self.is_own_gain(recipient);
            let approval = (is_own && *is_borrowed).then_some("approval or break-glass");
            let counters = (is_own && !right.terms.share_counters_with(&given.terms, permission))
                .then_some("limited role or grant");
            match right
                .limit_missing_from(given, permission, keeps_conditions)
                .or(group)
                .or(approval)
                .or(counters)
            {
                None => return Ok(()),
                Some(missing) => nearest = nearest.or(Some(missing)),
            }
        }
        let holder = &self.holder;
        Err(Rejection::BeyondEntitlement {
            permission: format!("{}{}", permission.text(), given.source.describe()),
            problem: match nearest {
                Some(limit) => format!("it must keep the {limit} with which {holder} holds it"),
                None => format!("{holder} does not hold it"),
            },
        })
    }
}

/// An approver's rights are not: with a second account, the approver would decide their own requests.
fn is_shareable(source: Source<'_>) -> bool {
    match source {
        Source::BreakGlass(_) | Source::Exemption(_) => true,
        Source::Direct | Source::Approver(_) | Source::Provisioning(_) => false,
    }
}

/// Appends what to do about a refusal.
pub(super) fn advise(checked: Check, advice: &str) -> Check {
    checked.map_err(|rejection| match rejection {
        Rejection::BeyondEntitlement { permission, problem } => {
            Rejection::BeyondEntitlement { permission, problem: format!("{problem}; {advice}") }
        }
        other => other,
    })
}
