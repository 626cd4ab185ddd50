//! Logins of users through an identity provider, and their renewals.

use only1mcp_domain::agent::AGENT_DETAIL;
use only1mcp_domain::audit::{EventKind, Severity};
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{
    ApiKey, KeyTerms, Link, Login, NewLogin, PrincipalKind, Protocol, Provider, Renewal,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::kinds::tenant::{already_exists, ensure_open, not_found};
use crate::kinds::{api_key, principal};
use crate::people::{ending, expiry, groups, lease, person, provision, withdrawal};
use crate::records::{self, WriteConditions, WriteMode};
use crate::stops;
use crate::validate::{Check, ensure, invalid};

/// Completes a user's login and grants the roles of their groups.
pub(crate) fn log_in(change: &mut Change<'_>, new: &NewLogin) -> Result<Report, Rejection> {
    let NewLogin { key, groups, .. } = new;
    let (tenant, person) = (&key.tenant, &key.principal);
    ensure_supported(change.state)?;
    ensure_open(change.state, tenant)?;
    let login = key.login.as_deref().ok_or_else(|| invalid("key", "is no login"))?;
    let provider = find(change.state, tenant, &login.provider)?;
    stops::check_account(change.state, tenant, &new.link)?;
    let report = settle_link(change, new, &provider)?;
    ensure(is_enabled(change.state, tenant, person)?, "principal", "is disabled")?;
    let report = provision::confirm_match(change, &provider, person, report)?;
    let roles =
        if new.lacks_groups && lease::keep_unconfirmed(change, &provider, person, new.secrets.as_ref())? {
            groups::MembershipChanges::default()
        } else {
            let roles = groups::follow_login(change, &provider, person, groups)?;
            lease::follow_login(change, &provider, person, new.secrets.as_ref())?;
            roles
        };
    if provider.protocol() == Protocol::Tokens {
        forget_if_expired(change, key);
    }
    evict_logins(change, key)?;
    let waits = login.waits && !login.second_factor && needs_second_factor(change.state, &provider, person);
    let agent = login.agent.clone().filter(|_| change.state.records_agents());
    let login =
        Login { waits, agent, idle_ms: expiry::idle_ms(change.state, &provider, person), ..login.clone() };
    let report = roles.add_to_report(with_login_details(report, &key.id, &login));
    let report = if key.tools.is_empty() || !change.state.records_agents() {
        report
    } else {
        report.detail("tools", key.tools.iter().map(|tools| tools.as_str()).collect::<Vec<_>>().join(" "))
    };
    let invitation = change.state.credential(tenant, person).accepted_invitation;
    let invitation = invitation.filter(|_| provider.protocol() == Protocol::Password);
    let made_with = change.state.lineage(invitation.iter().flat_map(|one| &one.made_with));
    let terms = KeyTerms { made_with, ..KeyTerms::default() }.boxed().or_else(|| key.terms.clone());
    let key = ApiKey { login: Some(Box::new(login)), terms, ..key.clone() };
    records::check(change.state, &key, None, &())?;
    change.put(key);
    change.policy_changed(Some(tenant));
    // The login is not successful yet.
    Ok(if waits {
        report.kind(EventKind::DataModification).detail("waits_for", "second_factor")
    } else {
        report
    })
}

/// Adds the details of a login event.
pub(super) fn with_login_details(report: Report, key: &ApiKeyId, login: &Login) -> Report {
    let report = report.detail("provider", login.provider.as_str()).detail("client", &login.client);
    let report = report.detail("second_factor", login.second_factor.to_string());
    let report = login.agent.iter().fold(report, |report, agent| report.detail(AGENT_DETAIL, agent.as_str()));
    report.detail("key", key.as_str()).severity(Severity::Info)
}

/// MFA is required of users who have a second factor, and of users with a role that requires one.
fn needs_second_factor(state: &State, provider: &Provider, person: &PrincipalId) -> bool {
    let has_one = || state.credential(&provider.tenant, person).has_second_factor();
    !state.second_factors(provider).is_empty()
        && (has_one() || state.is_asked_second_factor(&provider.tenant, person))
}

/// All tokens of one caller with the same scopes map to the same login, which is recreated after it expires.
fn forget_if_expired(change: &mut Change<'_>, new: &ApiKey) {
    let old = change.state.api_keys.get(&new.id).map(|record| &record.value);
    let old = old.filter(|old| (&old.tenant, &old.principal) == (&new.tenant, &new.principal));
    if old.and_then(|old| old.expires_at).is_some_and(|at| at <= change.now().max(new.created_at)) {
        change.remove::<ApiKey>(&new.id);
    }
}

/// Renews a login whose client has used a refresh token. Reuse of an old token indicates theft and revokes the login.
pub(crate) fn renew(change: &mut Change<'_>, renewal: &Renewal) -> Result<Report, Rejection> {
    let Renewal { tenant, .. } = renewal;
    ensure_open(change.state, tenant)?;
    let key = api_key::owned(change, tenant, &renewal.key)?;
    let login = key.login.as_deref().ok_or_else(|| invalid("key", "is no login"))?;
    let now = change.now();
    ensure(key.check(now).is_ok(), "key", "has ended")?;
    ensure(!login.waits, "key", "waits for a second factor")?;
    ensure(is_enabled(change.state, tenant, &key.principal)?, "principal", "is disabled")?;
    let provider = find(change.state, tenant, &login.provider)?;
    if renewal.refused {
        return dismiss(change, &provider, &key.principal);
    }
    ensure(!is_idle(change.state, &provider, &key, login), "key", "was not used for too long")?;
    if is_repeated(login, renewal.renewals, now) {
        return Ok(Report::silent());
    }
    if renewal.renewals != login.renewals {
        change.put(ApiKey { revoked_at: Some(now), ..key.clone() });
        change.policy_changed(Some(tenant));
        let report = Report::changed(None, None).detail("reason", "a refresh token was used twice");
        return Ok(report.kind(EventKind::SecurityAlert).severity(Severity::Warning));
    }
    let roles = match &renewal.groups {
        Some(groups) => groups::follow_login(change, &provider, &key.principal, groups)?,
        None => groups::MembershipChanges::default(),
    };
    let provider_token = renewal.provider_token.clone();
    let idle_ms = expiry::idle_ms(change.state, &provider, &key.principal);
    let login =
        Login { renewals: login.renewals + 1, renewed_at: now, provider_token, idle_ms, ..login.clone() };
    change.put(ApiKey { login: Some(Box::new(login)), ..key.clone() });
    if roles.is_empty() {
        return Ok(Report::silent());
    }
    change.policy_changed(Some(tenant));
    let report = Report::changed(None, None).detail("provider", provider.id.as_str());
    Ok(roles.add_to_report(report).kind(EventKind::PermissionChanged))
}

/// The provider no longer confirms the user: everything it granted is revoked until the next login there. From feature
/// level 37, nodes report that to the lease instead. INVARIANT: P4
fn dismiss(change: &mut Change<'_>, provider: &Provider, id: &PrincipalId) -> Result<Report, Rejection> {
    person::ensure_supported(change.state, &provider.tenant)?;
    let roles = groups::give_roles(change, provider, id, &Default::default(), groups::GroupSource::AtLogin)?;
    if ending::is_supported(change.state) {
        withdrawal::leave_projects(change, (provider, None), id);
    }
    let report =
        Report::changed(None, None).kind(EventKind::LogoutUser).detail("provider", provider.id.as_str());
    let report = roles.add_to_report(report.detail("reason", "the provider does not confirm the login"));
    let is_its = |key: &ApiKey| key.provider() == Some(&provider.id);
    Ok(person::revoke(change, (&provider.tenant, id), is_its, report))
}

fn is_idle(state: &State, provider: &Provider, key: &ApiKey, login: &Login) -> bool {
    let now = state.log_time;
    let lasts_ms = state.login_setting(&key.tenant, |policy| policy.refresh_token_ms);
    if lasts_ms.is_some_and(|ms| now >= login.renewed_at.plus_ms(ms)) {
        return true;
    }
    if login.idle_ms > 0 {
        return key.ends_at().is_some_and(|at| at <= now);
    }
    // Logins from before `release_17::PEOPLE` track activity only through renewals.
    let used_until = login.renewed_at.plus_ms(limits::ACCESS_TOKEN_MS);
    provider.idle_ms > 0 && now > used_until.plus_ms(provider.idle_ms)
}

/// Whether the token was used moments ago. Some clients refresh concurrently, or retry after a lost response. The first
/// token is an authorization code, which is single-use.
fn is_repeated(login: &Login, renewals: u64, now: only1mcp_domain::time::TimestampMs) -> bool {
    let recent = now <= login.renewed_at.plus_ms(limits::RENEWAL_GRACE_MS);
    renewals > 0 && renewals.checked_add(1) == Some(login.renewals) && recent
}

fn ensure_supported(state: &State) -> Check {
    let supported = state.feature_level() >= limits::release_17::TOKENS;
    ensure(supported, "login", "needs feature level 10: run `ctl cluster upgrade finish`")
}

pub(super) fn find(state: &State, tenant: &TenantId, id: &RecordId) -> Result<Provider, Rejection> {
    let found = state.plain.providers.get(&(tenant.clone(), id.clone())).map(|record| &record.value);
    let enabled = found.filter(|provider| provider.enabled).cloned();
    enabled.ok_or_else(|| not_found("enabled provider", id.as_str()))
}

fn is_enabled(state: &State, tenant: &TenantId, person: &PrincipalId) -> Result<bool, Rejection> {
    Ok(principal::find(state, tenant, person)?.value.enabled)
}

/// Ensures that the link belongs to the user. At the first login it is bound to a new principal, or to the one that
/// has the user's address.
fn settle_link(
    change: &mut Change<'_>,
    NewLogin { link: id, person, key, .. }: &NewLogin,
    provider: &Provider,
) -> Result<Report, Rejection> {
    let (tenant, owner) = (&key.tenant, &key.principal);
    let is_final = ending::is_supported(change.state);
    if provider.protocol() == Protocol::Password {
        let is_external = is_final && belongs_to_company(change.state, tenant, owner);
        ensure(!is_external, "principal", "logs in at the company's provider, not with a password")?;
        let is_own = !change.state.credential(tenant, owner).names.is_empty();
        return ensure(is_own, "principal", "was not invited").map(|()| Report::changed(None, None));
    }
    // The directory may have given the account name of a deleted user to a new one.
    let is_replaced = |known: &PrincipalId| {
        is_final
            && change.state.is_deleted_by(provider, known)
            && change.state.is_provisioned_by(provider, owner)
            && known != owner
    };
    let known = change.state.linked_person(tenant, id).filter(|known| !is_replaced(known)).cloned();
    let may_change = change.state.feature_level() >= limits::release_17::PEOPLE;
    // A record with another creation time belongs to someone else, and the new user's id collided with it.
    let stored = principal::find(change.state, tenant, owner).ok().map(|stored| stored.value.created_at);
    let (report, new) = match person {
        Some(reported) if may_change && reported.id == *owner && stored == Some(reported.created_at) => {
            (person::update_profile(change, tenant, reported, None)?, None)
        }
        new => (Report::changed(None, None), new.as_ref()),
    };
    let report = match (known, new) {
        (Some(known), None) if known == *owner => {
            if !(is_final && is_orphaned(change.state, tenant, id)) {
                return Ok(report);
            }
            report
        }
        // A concurrent login of the same user won.
        (Some(_), _) => return Err(already_exists("link", id.as_str())),
        (None, Some(person)) => {
            ensure(!provider.known_people_only, "provider", "lets in nobody who has no record here")?;
            let fits =
                person.tenant == *tenant && person.id == *owner && person.kind == PrincipalKind::Person;
            ensure(fits, "person", "is not the owner of the login")?;
            let create = WriteConditions { must: WriteMode::Create, if_revision: None };
            records::put(change, person, create, &())?.detail("first_login", "created")
        }
        (None, None) => {
            let expected = principal::find(change.state, tenant, owner)?.value.kind == PrincipalKind::Person;
            let is_provisioned = change.state.is_provisioned_by(provider, owner);
            let is_prepared = change.state.can_be_adopted(tenant, owner) || is_provisioned;
            let may_join = lease::is_supported(change.state) && !change.state.is_taken_at(provider, owner);
            ensure(expected && (is_prepared || may_join), "principal", "is nobody who is expected")?;
            let report = report.detail("first_login", "expected");
            let is_own = if is_prepared {
                is_provisioned && !change.state.is_match_unconfirmed(provider, owner)
            } else {
                join(change, provider, owner)
            };
            if is_own { report } else { ending::adopt(change, (tenant, owner), report) }
        }
    };
    let link = Link {
        tenant: tenant.clone(),
        id: id.clone(),
        provider: provider.id.clone(),
        principal: owner.clone(),
    };
    records::put(change, &link, WriteConditions::default(), &())?;
    stops::follow_account(change, (tenant, owner), |stop| stop.links.contains(id));
    Ok(report)
}

/// Unlinks a rehired person's earlier account at the provider. Returns whether the person's credentials are known to be
/// their own: they come from other providers, which the proposer has found to be trusted for the address too.
fn join(change: &mut Change<'_>, provider: &Provider, person: &PrincipalId) -> bool {
    let accounts = change.state.accounts_of(&provider.tenant, person);
    let accounts: Vec<_> = accounts.map(|(at, link)| (at.realm() == provider.realm(), link.key())).collect();
    for (_, link) in accounts.iter().filter(|(is_earlier, _)| *is_earlier) {
        change.remove::<Link>(link);
    }
    !accounts.is_empty() && accounts.iter().all(|(is_earlier, _)| !is_earlier)
}

/// Whether the link's provider was deleted before release 35, which kept links.
fn is_orphaned(state: &State, tenant: &TenantId, link: &RecordId) -> bool {
    let link = state.plain.links.get(&(tenant.clone(), link.clone()));
    link.is_some_and(|link| {
        !state.plain.providers.contains_key(&(tenant.clone(), link.value.provider.clone()))
    })
}

/// Removes the user's expired logins, and revokes the oldest ones if the key limit is reached.
fn evict_logins(change: &mut Change<'_>, key: &ApiKey) -> Check {
    let now = change.now();
    let own = change.state.lookup.keys_of(&key.tenant, &key.principal);
    let own: Vec<&ApiKey> =
        own.filter_map(|id| change.state.api_keys.get(id)).map(|record| &record.value).collect();
    let counts_invalid = change.state.feature_level() < limits::release_24::GROWTH;
    let counted = own.iter().filter(|key| counts_invalid || key.login.is_some() || key.check(now).is_ok());
    let surplus = (counted.count() + 1).saturating_sub(limits::KEYS_PER_PRINCIPAL_MAX);
    let mut logins: Vec<_> = own
        .iter()
        .filter_map(|key| Some((key.check(now).is_ok(), key.login.as_ref()?.renewed_at, key)))
        .collect();
    // Expired and revoked logins are removed first.
    logins.sort_unstable_by_key(|(is_good, renewed_at, key)| (*is_good, *renewed_at, &key.id));
    let is_over = |key: &ApiKey| {
        // If a revoked login were removed, the caller's tokens would recreate it.
        let by_tokens = ending::is_shared_login(key);
        key.expires_at.filter(|_| by_tokens).unwrap_or(key.created_at.plus_ms(limits::ASSERTION_MS_MAX))
            <= now
    };
    let gone = logins.into_iter().enumerate();
    let gone = gone.filter(|(position, (is_good, _, key))| *position < surplus || (!is_good && is_over(key)));
    let gone: Vec<ApiKeyId> = gone.map(|(_, (_, _, key))| key.id.clone()).collect();
    gone.iter().for_each(|id| change.remove::<ApiKey>(id));
    api_key::check_capacity(change, key, None)
}

/// Whether an external provider decides when the user leaves. A disabled one can be enabled again.
pub(super) fn belongs_to_company(state: &State, tenant: &TenantId, person: &PrincipalId) -> bool {
    of_tenant(&state.plain.providers, tenant).any(|provider| {
        provider.protocol() != Protocol::Password
            && (provider.enabled || ending::is_supported(state))
            && (state.has_logged_in_at(provider, person) || state.scim_user(provider, person).is_some())
    })
}
