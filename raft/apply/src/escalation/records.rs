//! What the change of a record gives, for every kind.

use std::collections::BTreeMap;

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{
    AnyRecord, ApiKey, Environment, Grant, Group, LoginPolicy, Permission, Principal, Provider, Role,
    Schedule, Sender,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::reachable_roles;
use only1mcp_domain::records::{Record as _, referrer};
use only1mcp_domain::time::TimestampMs;

use super::entitlement::{Entitlement, Recipient, advise};
use super::rights::{Right, Rights, Source};
use super::terms::Terms;
use super::{credentials, disabling, offers, own_rules, rule_inputs, scopes};
use crate::change::Change;
use crate::escalation::entitlement::{checks_delegation, checks_own_gains, follows_holders};
use crate::escalation::issuer::{is_issuer, key_of};
use crate::operator_limits;
use crate::records::Kind;
use crate::validate::Check;

/// Checks a record that a request has just stored.
pub(crate) fn check_put<T: Kind>(change: &Change<'_>, record: &T) -> Check {
    let Some(any) = is_by_request(change).then(|| record.clone().into()) else { return Ok(()) };
    check(change, &any)?;
    check_limits(change, record.tenant(), &any)
}

/// Checks a record that a request has just deleted.
pub(crate) fn check_delete<T: Kind>(change: &Change<'_>, record: &T) -> Check {
    let Some(any) = is_by_request(change).then(|| record.clone().into()) else { return Ok(()) };
    match &any {
        AnyRecord::LoginPolicy(old) => login_policy(change, &old.tenant),
        AnyRecord::AccessOffer(old) => offers::check_withdrawal(change, old),
        AnyRecord::Role(old) => deleted_role(change, old),
        _ => Ok(()),
    }?;
    check_limits(change, record.tenant(), &any)
}

/// Checks a stored or deleted record that can lift a limit on rights that exist.
fn check_limits(change: &Change<'_>, tenant: &TenantId, record: &AnyRecord) -> Check {
    use AnyRecord as R;
    if !checks_delegation(change.state) {
        return Ok(());
    }
    match record {
        R::Grant(one) => {
            let holders = [one, before(change, one).unwrap_or(one)].map(|grant| &grant.principal);
            own_rules::check(change, tenant, Some(&holders))
        }
        R::Role(_) | R::Group(_) | R::Deny(_) | R::Mask(_) | R::InspectionRule(_) => {
            own_rules::check(change, tenant, None)
        }
        R::AccessOffer(_) if checks_own_gains(change.state) => own_rules::check(change, tenant, None),
        R::Principal(one) if checks_own_gains(change.state) => {
            own_rules::check(change, tenant, Some(&[&one.id]))
        }
        R::ToolLabel(one) => before(change, one)
            .map_or(Ok(()), |old| rule_inputs::check_label(change, old, after(change, one))),
        R::Price(_) | R::Discount(_) | R::Metering(_) => {
            operator_limits::check_pricing(change, tenant, record)
        }
        R::Exposure(one) => rule_inputs::check_cleared(change, one),
        R::Upstream(one) => match (before(change, one), after(change, one)) {
            (old, Some(new)) => {
                operator_limits::check_price_names(change, old, new)?;
                old.map_or_else(
                    || scopes::check_new_upstream(change, new),
                    |old| scopes::check_upstream(change, old, new),
                )
            }
            (Some(old), None) => rule_inputs::check_removed(change, old),
            (None, None) => Ok(()),
        },
        R::VirtualServer(one) => {
            after(change, one).map_or(Ok(()), |new| scopes::check_server(change, before(change, one), new))
        }
        R::Project(one) => {
            let [from, to] = [before(change, one), after(change, one)]
                .map(|project| project.map_or_else(Environment::default, |project| project.environment));
            scopes::check_project(change, tenant, (from, to))
        }
        _ => Ok(()),
    }
}

/// The id of a role that records name cannot be used again, so deleting it breaks offers and mappings for good.
fn deleted_role(change: &Change<'_>, old: &Role) -> Check {
    match referrer(change.state, &old.tenant, Role::NAME, old.id.as_str()) {
        Some(by) if !change.entitlement(&old.tenant)?.is_administrator() => {
            Err(Rejection::InUse { kind: Role::NAME.to_owned(), id: old.id.to_string(), by })
        }
        _ => Ok(()),
    }
}

/// SCIM writes records too, on the authority of its provider's record.
pub(super) fn is_by_request(change: &Change<'_>) -> bool {
    change.checks_escalation() && matches!(change.entry.command, Command::Record(_) | Command::Change(_))
}

/// The record as it was before the entry.
fn before<'s, T: Kind>(change: &'s Change<'_>, record: &T) -> Option<&'s T> {
    T::records(change.judged_by()).get(&record.key()).map(|old| &old.value)
}

fn after<'s, T: Kind>(change: &'s Change<'_>, record: &T) -> Option<&'s T> {
    T::records(change.state).get(&record.key()).map(|new| &new.value)
}

fn check(change: &Change<'_>, record: &AnyRecord) -> Check {
    use AnyRecord as R;
    match record {
        R::Grant(new) => grant(change, new),
        R::Role(new) => role(change, new),
        R::Principal(new) => principal(change, new),
        R::Provider(new) => provider(change, new),
        R::Group(new) => group(change, new),
        R::LoginPolicy(new) => login_policy(change, &new.tenant),
        R::Link(new) => credentials::check_login(change, &new.tenant, &new.principal),
        R::Sender(new) => sender(change, new),
        R::Schedule(new) => schedule(change, new),
        R::InspectionExemption(new) => own_rules::check_exemption(change, &new.tenant, new.rule.as_str()),
        // These store their issuer, so their kinds check them earlier.
        R::ApiKey(_) | R::AccessOffer(_) => Ok(()),
        // Rules and limits only take away. Their own permission is the authority to change them, but see
        // `check_limits`.
        R::Restriction(_)
        | R::Deny(_)
        | R::Mask(_)
        | R::InspectionRule(_)
        | R::Checker(_)
        | R::NetworkRule(_)
        | R::ToolLabel(_)
        | R::Exposure(_)
        | R::ToolPin(_)
        | R::DataDeclaration(_)
        | R::Agreement(_)
        | R::RecordingRule(_)
        | R::AccessReview(_)
        | R::Budget(_)
        | R::BudgetOverride(_)
        | R::Project(_)
        | R::Tenant(_) => Ok(()),
        // Only their own workflows write these.
        R::Approval(_)
        | R::Credential(_)
        | R::Lease(_)
        | R::ScimGroup(_)
        | R::ScimUser(_)
        | R::UpstreamLogin(_)
        | R::ReviewCampaign(_)
        | R::ScheduleState(_)
        | R::Stop(_)
        | R::Baseline(_)
        | R::AlertInstance(_)
        | R::CheckResult(_)
        | R::ClosedMonth(_) => Ok(()),
        // These give no principal a permission or a credential.
        R::Upstream(_)
        | R::VirtualServer(_)
        | R::ModelAlias(_)
        | R::Catalog(_)
        | R::Price(_)
        | R::Metering(_)
        | R::Discount(_)
        | R::ExchangeRate(_)
        | R::Attribution(_)
        | R::StatementPolicy(_)
        | R::Dashboard(_)
        | R::Webhook(_)
        | R::Sink(_)
        | R::Alert(_)
        | R::Decoy(_)
        | R::Incident(_)
        | R::Note(_)
        | R::Framework(_)
        | R::EvidenceDocument(_)
        | R::ProcessingActivity(_)
        | R::RetentionPolicy(_) => Ok(()),
    }
}

fn grant(change: &Change<'_>, new: &Grant) -> Check {
    let (entitled, rights) = (change.entitlement(&new.tenant)?, change.rights(&new.tenant));
    let recipient = Recipient::issuer_if(change.requesters().any(|one| one == (&new.tenant, &new.principal)));
    if entitled.is_administrator() && recipient == Recipient::Other {
        return Ok(());
    }
    let is_mapped = new.is_from_group()
        && before(change, new).is_some_and(|old| (&old.principal, &old.role) == (&new.principal, &new.role));
    let outlasts_groups = recipient == Recipient::Issuer && !is_mapped && checks_delegation(change.state);
    let recipient = if outlasts_groups { Recipient::IssuerDirectly } else { recipient };
    let start = |grant: &Grant| grant.starts_at.max(Some(change.now()));
    let had =
        match before(change, new).filter(|old| old.principal == new.principal && start(old) <= start(new)) {
            Some(old) => entitled.rights.with_reach(entitled.rights.of_grant(old, None)?)?,
            None => Vec::new(),
        };
    let given = rights.with_reach(rights.of_grant(new, None)?)?;
    entitled.check(&had, &given, recipient)?;
    // A key gives its issuer nothing that the issuer could not take without it.
    let issuer = key_of(change.judged_by(), change.actor()).and_then(ApiKey::issuer);
    match issuer.filter(|by| is_issuer(by, &new.tenant, &new.principal) && checks_own_gains(change.state)) {
        Some(issuer) => Entitlement::of(issuer, entitled.rights)?.check(&had, &given, recipient),
        None => Ok(()),
    }
}

/// A role gives nothing until it is granted, inherited, offered or mapped.
fn role(change: &Change<'_>, new: &Role) -> Check {
    let (entitled, rights) = (change.entitlement(&new.tenant)?, change.rights(&new.tenant));
    let mut own = Vec::new();
    for (_, principal) in change.requesters().filter(|(tenant, _)| **tenant == new.tenant) {
        for grant in rights.grants_of(principal) {
            let roles = reachable_roles(rights.state, &new.tenant, &grant.role);
            rights.steps.take(roles.len())?;
            own.extend(roles.contains(&new.id).then_some(grant));
        }
    }
    own.into_iter().try_for_each(|own| grant(change, own))?;
    if entitled.is_administrator() {
        return Ok(());
    }
    let Some(terms) = longest_use(rights, new)? else { return Ok(()) };
    let had = entitled.rights.with_reach(entitled.rights.of_role(&new.id, terms.clone())?)?;
    entitled.check(&had, &rights.with_reach(rights.of_role(&new.id, terms)?)?, Recipient::Other)
}

/// Returns terms that last as long as anybody can have the role; `None` if nobody can.
fn longest_use<'s>(rights: Rights<'s>, role: &Role) -> Result<Option<Terms<'s>>, Rejection> {
    let Rights { state, tenant, steps } = rights;
    let offered = of_tenant(&state.plain.access_offers, tenant).flat_map(|offer| &offer.roles);
    let mapped = of_tenant(&state.plain.providers, tenant).flat_map(|provider| provider.roles.values());
    let mut is_permanent = state.lookup.heirs(tenant, &role.id).next().is_some()
        || state.group_owning(tenant, &role.id).is_some_and(|group| group.provider.is_some());
    for id in offered.map(|id| id.as_str()).chain(mapped.map(String::as_str)) {
        steps.take(1)?;
        is_permanent |= id == role.id.as_str();
    }
    let mut latest: Option<TimestampMs> = None;
    let mut ids = state.lookup.grants_to(tenant, &role.id);
    while let Some(id) = ids.next().filter(|_| !is_permanent) {
        steps.take(1)?;
        let end = state.grants.get(&(tenant.clone(), id.clone())).and_then(|grant| grant.value.expires_at);
        (is_permanent, latest) = (end.is_none(), latest.max(end));
    }
    Ok(if is_permanent { Some(Terms::default()) } else { latest.map(|at| Terms::until(Some(at))) })
}

/// Enabling a principal gives its rights back, and a further project activates the rights that are limited to it.
fn principal(change: &Change<'_>, new: &Principal) -> Check {
    let Some(old) = before(change, new).filter(|_| new.enabled) else { return Ok(()) };
    let joined: Vec<_> = new.projects.iter().filter(|id| !old.projects.contains(id)).cloned().collect();
    if old.enabled && joined.is_empty() {
        return Ok(());
    }
    let entitled = change.entitlement(&new.tenant)?;
    if entitled.is_administrator() {
        return Ok(());
    }
    let mut given = change.rights(&new.tenant).of_principal(&new.id)?;
    if old.enabled || disabling::is_undone_by(&entitled, old) {
        given.retain(|right| right.terms.projects.is_some());
        given.iter_mut().for_each(|right| right.terms.limit_to_projects(&joined));
        given.retain(|right| right.terms.projects.as_ref().is_some_and(|projects| !projects.is_empty()));
    } else if follows_holders(change.state) {
        return entitled.check(&[], &given, Recipient::Other).map_err(|rejection| match rejection {
            Rejection::Escalation { permission } | Rejection::BeyondEntitlement { permission, .. } => {
                let problem =
                    format!("enabling {} gives it back, and somebody with more rights disabled them", new.id);
                Rejection::BeyondEntitlement { permission, problem }
            }
            other => other,
        });
    }
    entitled.check(&[], &given, Recipient::Other)
}

/// A provider decides who logs in as whom, and with which roles. What an emergency calls for gives nothing: disabling it,
/// removing mappings, and replacing the secrets with which the cluster authenticates to it.
fn provider(change: &Change<'_>, new: &Provider) -> Check {
    let is_part = |part: &BTreeMap<String, String>, whole: &BTreeMap<String, String>| {
        part.iter().all(|(group, target)| whole.get(group) == Some(target))
    };
    let gives_nothing = before(change, new).is_some_and(|old| {
        let Provider { title, client_secret, bind_password, service_key, roles, projects, enabled, .. } =
            old.clone();
        is_part(&new.roles, &roles)
            && is_part(&new.projects, &projects)
            && (enabled || !new.enabled)
            && *old
                == Provider {
                    title,
                    client_secret,
                    bind_password,
                    service_key,
                    roles,
                    projects,
                    enabled,
                    ..new.clone()
                }
    });
    if gives_nothing {
        Ok(())
    } else {
        everything(change, &new.tenant, "a provider decides who has which role")
    }
}

/// The provider of a group decides who gets its role, and whom its budgets limit. The role and the grants of added members
/// are checked as records of their own.
fn group(change: &Change<'_>, new: &Group) -> Check {
    let old = before(change, new);
    let is_same = old.is_some_and(|old| old.has_members_of(new) && old.role == new.role);
    if is_same || old.into_iter().chain([new]).all(|group| group.provider.is_none()) {
        return Ok(());
    }
    everything(change, &new.tenant, "a group's provider decides who has its role")
}

/// Invitations and login codes pass through a sender's server and account. A new password changes neither.
fn sender(change: &Change<'_>, new: &Sender) -> Check {
    if before(change, new).is_some_and(|old| *old == Sender { password: old.password.clone(), ..new.clone() })
    {
        return Ok(());
    }
    everything(change, &new.tenant, "a sender carries invitations and login codes")
}

/// The limits on how long credentials last. Zero selects the default.
fn durations_ms(policy: &LoginPolicy) -> [u64; 6] {
    [
        policy.access_token_ms,
        policy.refresh_token_ms,
        policy.session_ms,
        policy.idle_ms,
        policy.administrator_idle_ms,
        policy.own_key_lifetime_ms,
    ]
}

/// Whoever knows the signing secret can forge tokens.
fn login_policy(change: &Change<'_>, tenant: &TenantId) -> Check {
    let (old, new) = (change.judged_by().login_policy(tenant), change.state.login_policy(tenant));
    let mut required = old.iter().flat_map(|old| &old.mfa_roles);
    let keeps_factors = required.all(|role| new.is_some_and(|new| new.mfa_roles.contains(role)));
    let keeps_secret = new.is_none_or(|new| {
        new.jwt_secret.is_empty() || old.is_some_and(|old| old.jwt_secret == new.jwt_secret)
    });
    let [old_ms, new_ms] = [old, new].map(|policy| policy.map(durations_ms).unwrap_or_default());
    let keeps_durations =
        old_ms.into_iter().zip(new_ms).all(|(old, new)| new == old || (1..old).contains(&new));
    if keeps_factors && keeps_secret && keeps_durations {
        return Ok(());
    }
    everything(change, tenant, "mfa_roles, jwt_secret and the durations protect every role")
}

fn everything(change: &Change<'_>, tenant: &TenantId, why: &str) -> Check {
    let given = [Right::new([Permission::GlobalAdmin], Terms::default(), Source::Direct)];
    let checked = change.entitlement(tenant)?.check(&[], &given, Recipient::Other);
    advise(checked, &format!("{why}, so ask a permanent administrator"))
}

/// A schedule acts as its principal until somebody stops it.
fn schedule(change: &Change<'_>, new: &Schedule) -> Check {
    match PrincipalId::new(&new.run_as) {
        Ok(principal) if new.enabled => credentials::check_acts_as(change, &new.run_as_tenant(), &principal),
        Ok(_) | Err(_) => Ok(()),
    }
}
