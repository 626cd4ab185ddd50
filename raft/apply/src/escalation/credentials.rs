//! Keys, invitations and other ways to act as a principal. Whoever issues one gets all that the principal can reach.

use only1mcp_domain::command::{Actor, Command};
use only1mcp_domain::ids::{PrincipalId, RoleId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{
    ApiKey, ApprovalStep, ApprovalSubject, Credential, DenySubject, Issuer, KeyTerms, Permission, ReviewStep,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::{Holdings, is_past};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use super::entitlement::{Entitlement, Recipient, advise};
use super::own_rules;
use super::rights::{Rights, Steps};
use super::rotation::own_lifetime_ms_max;
use super::terms::is_within;
use crate::approvals::offer_for;
use crate::change::Change;
use crate::escalation::entitlement::{checks_delegation, follows_holders};
use crate::escalation::issuer::{is_issuer, issuer_of, key_of};
use crate::escalation::rotation::is_limited;
use crate::records::fits_row;
use crate::validate::{Check, ensure};

impl<'s> Entitlement<'s> {
    /// Checks that acting as `owner` until `until` gives the issuer nothing.
    pub(super) fn covers(
        &self,
        rights: Rights<'s>,
        owner: &'s PrincipalId,
        until: Option<TimestampMs>,
    ) -> Check {
        if self.is_administrator() {
            return Ok(());
        }
        let mut given = rights.of_principal(owner)?;
        given.iter_mut().for_each(|right| right.end_at(until));
        self.check(&[], &given, Recipient::Other)?;
        if checks_delegation(rights.state) {
            return own_rules::check_acting_as(rights, &self.issuer, owner, rights.grants_of(owner));
        }
        let mut permissions = given.iter().flat_map(|right| right.permissions.iter());
        let calls = permissions.find(|one| matches!(one, Permission::ToolAll | Permission::ToolExecute(_)));
        let Some(permission) = calls.filter(|_| !self.allows(&Permission::RoleAssign)) else { return Ok(()) };
        escaped_rule(rights, &self.issuer.principal, owner).map_or(Ok(()), |rule| {
            let problem = format!("the rule {rule} applies to {}, but not to {owner}", self.issuer.principal);
            Err(Rejection::BeyondEntitlement { permission: permission.text(), problem })
        })
    }
}

/// Finds a deny, mask or inspection rule that the issuer would escape by acting as `owner`. Only at `release_35::AUTHORITY`.
fn escaped_rule<'s>(rights: Rights<'s>, issuer: &PrincipalId, owner: &PrincipalId) -> Option<&'s str> {
    let Rights { state, tenant, .. } = rights;
    let [own, others] = [issuer, owner].map(|id| Holdings::roles(state, tenant, id, state.log_time));
    let escapes = |roles: &[RoleId]| {
        roles.iter().any(|id| own.contains(id)) && !roles.iter().any(|id| others.contains(id))
    };
    let denies = of_tenant(&state.denies, tenant).filter(|rule| {
        let is_escaped = match &rule.subject {
            DenySubject::Everyone => false,
            DenySubject::Principal(id) => id == issuer && id != owner,
            DenySubject::Role(id) => escapes(std::slice::from_ref(id)),
        };
        is_escaped && !rule.observe && !is_past(rule.expires_at, state.log_time)
    });
    let masks = of_tenant(&state.plain.masks, tenant).filter(|mask| escapes(&mask.roles));
    let inspections = of_tenant(&state.plain.inspection_rules, tenant).filter(|rule| escapes(&rule.roles));
    let ids = denies.map(|rule| rule.id.as_str()).chain(masks.map(|mask| mask.id.as_str()));
    ids.chain(inspections.map(|rule| rule.id.as_str())).next()
}

/// Whether the request is the owner's, with a credential that is not limited.
fn is_by_owner(change: &Change<'_>, tenant: &TenantId, owner: &PrincipalId) -> bool {
    change.requesters().all(|one| one == (tenant, owner))
        && key_of(change.judged_by(), change.actor()).is_none_or(|key| !is_limited(key))
}

/// The issuer of the key that the request used. That issuer may also see the secrets that the request returns.
fn earlier_issuer(change: &Change<'_>) -> Option<Issuer> {
    key_of(change.judged_by(), change.actor())?.issuer().cloned()
}

/// Checks a permanent way to act as the principal, without a second factor.
pub(super) fn check_acts_as(change: &Change<'_>, tenant: &TenantId, owner: &PrincipalId) -> Check {
    if is_by_owner(change, tenant, owner) {
        return Ok(());
    }
    change.entitlement(tenant)?.covers(change.rights(tenant), owner, None)
}

/// Checks a way to log in as the principal. Whoever logs in can enroll a second factor, which even the owner may lack.
pub(crate) fn check_login(change: &Change<'_>, tenant: &TenantId, owner: &PrincipalId) -> Check {
    if !is_by_owner(change, tenant, owner) {
        return check_acts_as(change, tenant, owner);
    }
    covers_own_login(&change.entitlement(tenant)?, change.rights(tenant), owner)
}

fn covers_own_login<'s>(entitled: &Entitlement<'s>, rights: Rights<'s>, owner: &'s PrincipalId) -> Check {
    if entitled.issuer.conditions_met.second_factor {
        return Ok(());
    }
    let mut given = rights.of_principal(owner)?;
    given.retain(|right| right.terms.second_factor || right.access.second_factor);
    entitled.check(&[], &given, Recipient::Other)
}

/// Checks a new key, and returns it with its terms.
pub(crate) fn issue_key(change: &Change<'_>, key: &ApiKey) -> Result<ApiKey, Rejection> {
    let mut terms = KeyTerms { renewable_until: key.renewable_until(), ..KeyTerms::default() };
    ensure(
        is_within(key.expires_at, terms.renewable_until),
        "ttl",
        "must end no later than renewable_until",
    )?;
    if key.self_service.is_some() {
        terms.issued_by = earlier_issuer(change);
        if let Some(parent) = key_of(change.judged_by(), change.actor()) {
            (terms.withheld_grants, terms.kept) = (parent.withheld_grants().to_vec(), parent.kept().to_vec());
        }
    } else if !is_by_owner(change, &key.tenant, &key.principal) {
        let (entitled, rights) = (change.entitlement(&key.tenant)?, change.rights(&key.tenant));
        let lasting = entitled.covers(rights, &key.principal, terms.renewable_until);
        if lasting.is_err() {
            // An issuer whose rights expire can still issue a key that is never renewed.
            entitled.covers(rights, &key.principal, key.expires_at)?;
            terms.renewable_until = key.expires_at;
        }
        if !entitled.is_administrator() {
            terms.issued_by = earlier_issuer(change).or(Some(entitled.issuer));
        }
    }
    check_own_lifetime(change, key)?;
    let key = ApiKey { terms: terms.boxed(), ..key.clone() };
    fits_row(&key).map(|()| key)
}

/// Otherwise a short key with `UserModify` would replace itself with a permanent one. A final date bounds both keys.
fn check_own_lifetime(change: &Change<'_>, key: &ApiKey) -> Check {
    let max_ms = own_lifetime_ms_max(change.judged_by(), change.actor(), key);
    // The proposer's estimate of log time can be slightly ahead.
    let start = change.now().max(key.created_at);
    match max_ms.filter(|ms| !is_within(key.expires_at, Some(start.plus_ms(*ms)))) {
        None => Ok(()),
        Some(ms) => Err(Rejection::BeyondEntitlement {
            permission: format!("to act as {}", key.principal),
            problem: format!(
                "the key of this request lasts {} s, and creates no longer one for its owner; set a shorter ttl, log in, or ask an administrator",
                ms / 1_000
            ),
        }),
    }
}

/// Returns whom an invitation is checked against when it is accepted.
pub(crate) fn inviter(change: &Change<'_>, tenant: &TenantId, invited: &PrincipalId) -> Option<Box<Issuer>> {
    change.checks_escalation().then(|| {
        let entitled = change.entitlement(tenant);
        let actor =
            entitled.map_or_else(|_| issuer_of(change.judged_by(), change.actor()), |found| found.issuer);
        Box::new(earlier_issuer(change).filter(|_| is_issuer(&actor, tenant, invited)).unwrap_or(actor))
    })
}

/// Checks that the actor may change the person's email address, to which invitations go and by which providers and
/// certificates find the record. The proposer calls this, because `apply` cannot read addresses.
pub fn check_address_change(
    state: &State,
    actor: &Actor,
    tenant: &TenantId,
    person: &PrincipalId,
) -> Result<(), Rejection> {
    let steps = Steps::default();
    let entitled = Entitlement::of_request(state, actor, tenant, &steps)?;
    let checked = entitled.covers(entitled.rights, person, None);
    advise(checked, "an email address is a way into the account, so ask an administrator to change it")
}

/// Checks that whoever invited the person could still do so. They have seen the link.
pub fn check_inviter(state: &State, tenant: &TenantId, person: &PrincipalId) -> Result<(), Rejection> {
    let Credential { issued_by, open_invitation, .. } = state.credential(tenant, person);
    let is_unseen = open_invitation.is_some_and(|one| one.is_unseen);
    let Some(inviter) = issued_by.filter(|_| !is_unseen) else { return Ok(()) };
    let steps = Steps::default();
    let rights = Rights { state, tenant, steps: &steps };
    let entitled = Entitlement::of(&inviter, rights)?;
    ensure(
        entitled.allows(&Permission::UserModify),
        "invitation",
        "is from somebody who can no longer invite",
    )?;
    if is_issuer(&inviter, tenant, person) && inviter.excluded_grants.is_empty() {
        return covers_own_login(&entitled, rights, person);
    }
    entitled.covers(rights, person, None)
}

/// Checks a request that uses what its principal can reach, which may have grown since somebody else issued its key.
pub(crate) fn check_key_issuer(change: &Change<'_>) -> Check {
    let (state, actor) = (&*change.state, change.actor());
    let Some(key) = key_of(state, actor) else { return Ok(()) };
    let Some(issuer) = key.issuer() else { return Ok(()) };
    let used = match &change.entry.command {
        Command::Approval(request) => match &request.step {
            ApprovalStep::Ask { wanted: wanted @ ApprovalSubject::BreakGlass(_), for_ms, .. } => {
                offer_for(state, actor, &request.tenant, wanted, *for_ms)
                    .ok()
                    .map(|offer| offer.value.id.as_str())
            }
            ApprovalStep::Decide { approves: true, .. } => {
                state.approval(&request.tenant, &request.id).map(|approval| approval.rule.as_str())
            }
            _ => return Ok(()),
        },
        Command::Review(review) if matches!(review.step, ReviewStep::Keep | ReviewStep::Revoke) => {
            let campaign = state.review_campaign(&review.tenant, &review.id);
            campaign.and_then(|campaign| state.review_of(campaign)).map(|review| review.id.as_str())
        }
        Command::Provision(request) => Some(request.provider.as_str()),
        _ => return Ok(()),
    };
    let checked = if follows_holders(state) {
        used.map_or(Ok(()), |used| check_key_reach(state, key, used))
    } else {
        let rights = change.rights(&key.tenant);
        Entitlement::of(issuer, rights)?.covers(rights, &key.principal, Some(change.now()))
    };
    advise(checked, "that principal issued your key, so log in, or ask an administrator to rotate the key")
}

/// Checks that the key's issuer could give what its owner gets by using the offer, rule, review or provider `used`.
pub fn check_key_reach(state: &State, key: &ApiKey, used: &str) -> Result<(), Rejection> {
    let Some(issuer) = key.issuer() else { return Ok(()) };
    let steps = Steps::default();
    let rights = Rights { state, tenant: &key.tenant, steps: &steps };
    let mut given = rights.with_reach([rights.by_name(&key.principal)?, rights.of_key(key)?].concat())?;
    given.retain(|right| right.source.used_record() == Some(used));
    let entitled = Entitlement::of(issuer, rights)?;
    entitled.check(&[], &given, Recipient::Other)?;
    let escaping = rights.grants_for(key).filter(|_| !given.is_empty());
    own_rules::check_acting_as(rights, &entitled.issuer, &key.principal, escaping)
}

/// The permissions that a key can use, whatever their terms.
pub(crate) fn permissions_of(state: &State, key: &ApiKey) -> Holdings {
    let steps = Steps::default();
    let rights = Rights { state, tenant: &key.tenant, steps: &steps }.of_key(key);
    rights.map_or_else(
        |_| Holdings::everything(),
        |rights| Holdings::default().with(rights.iter().flat_map(|right| right.permissions.iter().cloned())),
    )
}
