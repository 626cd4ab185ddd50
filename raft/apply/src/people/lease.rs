//! Starts, renews and suspends leases. No step enables a principal or changes an API key. Feature level 37.

use std::collections::BTreeSet;

use only1mcp_domain::audit::{EventKind, Severity};
use only1mcp_domain::ids::{PrincipalId, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::{self, of_tenant};
use only1mcp_domain::model::{
    ApiKey, Confidential, Lease, LeaseStatus, LeaseStep, LeaseUpdate, Link, Permission, PrincipalKind,
    Protocol, Provider,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::administrators::{can_administer, is_lasting_administrator};
use only1mcp_domain::query::holdings::{Holdings, grants};
use only1mcp_domain::records::{Keyed as _, Record as _};
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::kinds::principal;
use crate::kinds::tenant::not_found;
use crate::people::ending::{self, PersonRef};
use crate::people::groups::{self, GroupSource};
use crate::people::{login, withdrawal};
use crate::records::fits_row;
use crate::singleton_job;
use crate::validate::{Check, ensure, revision};

pub(super) fn is_supported(state: &State) -> bool {
    state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS
}

/// Renews the lease of a person who logs in. A login without a refresh token keeps the earlier one.
pub(super) fn follow_login(
    change: &mut Change<'_>,
    provider: &Provider,
    person: &PrincipalId,
    token: Option<&Confidential>,
) -> Check {
    if !is_supported(change.state) {
        return Ok(());
    }
    lift_suspension(change, (&provider.tenant, person));
    if provider.protocol() == Protocol::Password {
        return Ok(());
    }
    let mut lease = Lease::new(provider, person, change.now());
    match (token, change.state.lease(provider, person)) {
        (Some(token), _) => lease.secrets = token.clone(),
        (None, Some(old)) => (lease.secrets, lease.claim) = (old.value.secrets.clone(), old.value.claim),
        (None, None) => {}
    }
    if lease.can_ask() {
        lease.ends_at_ms = change.now().plus_ms(limits::LEASE_OUTAGE_MS).0;
    }
    fits_row(&lease)?;
    start(change, provider, lease);
    Ok(())
}

/// Treats a login without its groups like an outage: the person keeps their roles, and the lease its end. Returns false if
/// they have no groups to lose.
pub(super) fn keep_unconfirmed(
    change: &mut Change<'_>,
    provider: &Provider,
    person: &PrincipalId,
    token: Option<&Confidential>,
) -> Result<bool, Rejection> {
    let subject = change.state.subjects.get(&(provider.tenant.clone(), person.clone()));
    let stored = change.state.lease(provider, person).map(|stored| stored.value.clone());
    let has_groups = subject.is_some_and(|subject| !subject.login_groups.is_empty());
    let Some(mut lease) = stored.filter(|lease| has_groups && !lease.has_lapsed()) else { return Ok(false) };
    if let Some(token) = token {
        (lease.secrets, lease.claim, lease.is_failing) = (token.clone(), 0, true);
    }
    fits_row(&lease)?;
    lift_suspension(change, (&provider.tenant, person));
    change.put(lease);
    Ok(true)
}

/// Lets the person's credentials work again. The roles from a provider that has refused them stay lapsed.
pub(crate) fn lift_suspension(change: &mut Change<'_>, person: PersonRef<'_>) {
    for lease in all_of(change.state, person) {
        if lease.status == LeaseStatus::Suspended {
            change.put(Lease { status: LeaseStatus::Lapsed, ..lease });
        }
    }
}

fn start(change: &mut Change<'_>, provider: &Provider, lease: Lease) {
    change.put(lease);
    if !change.state.singleton_jobs.contains_key(&provider.lease_job()) {
        singleton_job::create(change, provider.lease_job(), change.state.chain.index);
    }
}

/// Gives everybody who has logged in one full period when the cluster reaches the feature level.
pub(crate) fn start_all(change: &mut Change<'_>, level_before: u32) {
    if level_before >= limits::FEATURE_LEVEL_DEFAULTS || !is_supported(change.state) {
        return;
    }
    let state = change.state.clone();
    for ((tenant, id), record) in &state.principals {
        let is_person = record.value.kind == PrincipalKind::Person;
        for provider in state.login_providers(tenant).filter(|_| is_person) {
            let has_roles = || !groups::granted(&state, provider, id, GroupSource::AtLogin).is_empty();
            if provider.protocol() != Protocol::Password
                && (state.has_logged_in_at(provider, id) || has_roles())
            {
                let lease = Lease::new(provider, id, change.now());
                start(change, provider, Lease { was_disabled: !record.value.enabled, ..lease });
            }
        }
    }
}

/// Takes a step in the check of a lease. Only a change of its status or of the person's roles leaves an event.
pub(crate) fn update(change: &mut Change<'_>, update: &LeaseUpdate) -> Result<Report, Rejection> {
    let LeaseUpdate { tenant, principal, step, .. } = update;
    let provider = login::find(change.state, tenant, &update.provider)?;
    let stored = change.state.lease(&provider, principal);
    let stored = stored.ok_or_else(|| not_found(Lease::NAME, principal.as_str()))?;
    let (old, now) = (stored.value.clone(), change.now());
    if old.claim == 0 || update.fence != old.claim || *step == LeaseStep::Claimed {
        revision(Some(update.fence), stored.revision)?;
        ensure(!old.is_claimed(now), Lease::NAME, "is being checked")?;
    }
    // A login during the claim has moved the end that the proposer saw.
    let is_outdated =
        update.fence != stored.revision && matches!(step, LeaseStep::Warned | LeaseStep::Lapsed);
    let step = if is_outdated { LeaseStep::Missed } else { *step };
    let mut new = Lease { checked_at_ms: now.0, claim: 0, is_failing: false, ..old.clone() };
    new.secrets = update.secrets.clone().unwrap_or(new.secrets);
    fits_row(&new)?;
    let mut report = Report::changed(None, None).detail("provider", provider.id.as_str());
    let mut has_event = false;
    match step {
        LeaseStep::Claimed => (new.claim, new.is_failing) = (change.log_index, old.is_failing),
        LeaseStep::Confirmed => {
            ensure(
                principal::find(change.state, tenant, principal)?.value.enabled,
                "principal",
                "is disabled",
            )?;
            let groups = without_removed_by_scim(change.state, &provider, update);
            let roles = groups::follow_login(change, &provider, principal, &groups)?;
            (report, has_event) = (roles.add_to_report(report), !roles.is_empty());
            (new.status, new.projects, new.was_disabled) = (LeaseStatus::Active, Vec::new(), false);
            new.ends_at_ms = now.plus_ms(limits::LEASE_OUTAGE_MS).0;
        }
        LeaseStep::Missed => new.is_failing = new.can_ask(),
        LeaseStep::Warned => {
            (new.status, new.is_failing) = (LeaseStatus::Ending, new.can_ask());
            has_event = change.state.is_relied_on(&new);
            let warning = "the person's keys will lose the provider's roles unless they log in";
            report = report.detail("warning", warning).detail("ends_at_ms", new.ends_at_ms.to_string());
            report = report.severity(Severity::Warning);
        }
        LeaseStep::Lapsed => {
            new.is_failing = new.can_ask();
            if !is_last_administrator(change.state, (tenant, principal)) {
                lapse(change.state, &provider, &mut new, LeaseStatus::Lapsed);
            }
        }
        LeaseStep::TokenLost => forget_token(change, &mut new),
        LeaseStep::Refused => {
            let logins = refuse(change, &provider, &mut new);
            report = report.detail("ended_logins", logins.to_string()).kind(EventKind::LogoutUser);
            has_event = logins > 0 || new.status != old.status;
        }
    }
    has_event |= new.has_lapsed() != old.has_lapsed();
    if has_event || (old.has_lapsed() && new.can_ask() != old.can_ask()) {
        change.policy_changed(Some(tenant));
    }
    let report = report.detail("status", new.status.name());
    change.put(new);
    Ok(if has_event { report } else { Report::silent() })
}

/// Leaves out the groups that SCIM manages and does not have the person in.
fn without_removed_by_scim(state: &State, provider: &Provider, update: &LeaseUpdate) -> Vec<String> {
    let mut reported = update.groups.clone();
    if state.is_active_by_scim(provider, &update.principal) {
        let current = groups::scim_groups(state, provider, &update.principal);
        let is_managed = |name: &String| {
            lookup::of(&state.lookup.groups_named, &provider.tenant, &name.to_ascii_lowercase())
                .any(|id| state.scim_group(provider, id.as_str()).is_some_and(|one| one.value.name == *name))
        };
        reported.retain(|name| current.contains(name) || !is_managed(name));
    }
    reported
}

/// Ends the person's logins at the provider, and suspends the rest: a provider refuses a leaver and an expired token
/// alike. Returns the number of logins. INVARIANT: P4
fn refuse(change: &mut Change<'_>, provider: &Provider, lease: &mut Lease) -> usize {
    let (state, (tenant, id)) = (&*change.state, (&provider.tenant, &lease.principal.clone()));
    let has_key = state.keys_of(tenant, id).any(|key| can_administer(state, key));
    if !(has_key && is_last_administrator(state, (tenant, id))) {
        let mut others = state.leases_of(tenant, id).filter(|other| other.id != lease.id);
        let is_confirmed_elsewhere = state.is_active_by_scim(provider, id)
            || others.any(|other| {
                !other.has_lapsed() && (other.can_ask() || other.logged_in_at_ms > lease.logged_in_at_ms)
            });
        let status = if is_confirmed_elsewhere { LeaseStatus::Lapsed } else { LeaseStatus::Suspended };
        lapse(state, provider, lease, status);
        lease.secrets = Confidential::default();
    }
    end_logins(change, lease)
}

fn end_logins(change: &mut Change<'_>, lease: &Lease) -> usize {
    let is_its = |key: &ApiKey| key.login.as_ref().is_some_and(|login| login.provider == lease.provider);
    ending::end_keys(change, (&lease.tenant, &lease.principal), is_its)
}

fn lapse(state: &State, provider: &Provider, lease: &mut Lease, status: LeaseStatus) {
    let by_scim = groups::scim_projects(state, provider, &lease.principal);
    let record = state.principals.get(&(lease.tenant.clone(), lease.principal.clone()));
    let projects = record.into_iter().flat_map(|record| &record.value.projects);
    let leased = projects.filter(|one| provider.maps_project(one.as_str()) && !by_scim.contains(*one));
    (lease.status, lease.projects) = (status, leased.cloned().collect());
    lease.ends_at_ms = lease.ends_at_ms.min(state.log_time.0);
}

/// Makes it a lease for which nobody can be asked, with time for a warning.
fn forget_token(change: &mut Change<'_>, lease: &mut Lease) {
    lease.secrets = Confidential::default();
    if lease.has_lapsed() {
        // Without a token the lease would spare them.
        end_logins(change, lease);
    } else {
        let by_login = lease.logged_in_at_ms.saturating_add(limits::LEASE_UNCHECKED_MS);
        lease.ends_at_ms = by_login.max(change.now().plus_ms(limits::LEASE_OUTAGE_MS).0);
        lease.status = LeaseStatus::Active;
    }
}

fn is_last_administrator(state: &State, (tenant, id): PersonRef<'_>) -> bool {
    let administers = |other: &PrincipalId| {
        !state.is_suspended(tenant, other)
            && grants(state, tenant, other, state.log_time)
                .any(|grant| !state.has_lapsed(grant, None) && is_lasting_administrator(state, grant, None))
    };
    Holdings::of(state, tenant, id, state.log_time).has(&Permission::GlobalAdmin)
        && !state.principals_of(tenant).any(|one| one.enabled && one.id != *id && administers(&one.id))
}

fn all_of(state: &State, (tenant, id): PersonRef<'_>) -> Vec<Lease> {
    state.leases_of(tenant, id).cloned().collect()
}

pub(crate) fn remove_of(change: &mut Change<'_>, person: PersonRef<'_>) {
    all_of(change.state, person).iter().for_each(|lease| change.remove::<Lease>(&lease.key()));
}

pub(super) fn note_disabled(change: &mut Change<'_>, person: PersonRef<'_>) {
    for lease in all_of(change.state, person) {
        change.put(Lease { was_disabled: true, ..lease });
    }
}

/// Ends a lease whose roles are gone. A suspension outlasts them, because it also covers direct grants.
fn end(change: &mut Change<'_>, lease: &Lease) {
    if lease.status != LeaseStatus::Suspended {
        change.remove::<Lease>(&lease.key());
    }
}

/// Follows a provider's change, so that no refresh token is sent to another issuer or for another client.
pub(crate) fn follow_provider(change: &mut Change<'_>, old: &Provider, new: Option<&Provider>) {
    if new.is_none() {
        change.remove_job(&old.lease_job());
    }
    let kept = new.filter(|new| new.enabled && new.realm() == old.realm());
    if kept.is_some_and(|new| new.client_id == old.client_id) {
        return;
    }
    let leases = change.state.plain.leases.clone();
    for lease in of_tenant(&leases, &old.tenant).filter(|lease| lease.provider == old.id) {
        if kept.is_none() {
            end(change, lease);
        } else if lease.can_ask() {
            restart_without_token(change, lease);
        }
    }
}

/// Drops the refresh tokens of a restored state. The old cluster has rotated them, and may still be using their successors.
pub(crate) fn follow_restore(change: &mut Change<'_>) {
    let state = change.state.clone();
    for lease in state.plain.leases.values().map(|record| &record.value).filter(|lease| lease.can_ask()) {
        if login::find(&state, &lease.tenant, &lease.provider).is_ok_and(|at| at.protocol() != Protocol::Ldap)
        {
            restart_without_token(change, lease);
        }
    }
}

fn restart_without_token(change: &mut Change<'_>, lease: &Lease) {
    let now = change.now().max(change.entry.observed_at);
    let mut lease = Lease { logged_in_at_ms: now.0, claim: 0, is_failing: false, ..lease.clone() };
    forget_token(change, &mut lease);
    change.put(lease);
}

/// Ends the leases that came through a link which was deleted or reassigned.
pub(crate) fn follow_link(change: &mut Change<'_>, link: &Link) {
    let realm = realm_of(change.state, &link.tenant, &link.provider).filter(|_| !link.has_ended());
    for lease in all_of(change.state, (&link.tenant, &link.principal)) {
        if realm.is_some() && realm == realm_of(change.state, &link.tenant, &lease.provider) {
            end(change, &lease);
        }
    }
}

fn realm_of(state: &State, tenant: &TenantId, provider: &RecordId) -> Option<String> {
    Some(state.plain.providers.get(&(tenant.clone(), provider.clone()))?.value.realm())
}

/// Takes back what a deleted lease covered, which nothing would end otherwise.
pub(crate) fn take_back(change: &mut Change<'_>, lease: &Lease, report: Report) -> Report {
    let Ok(provider) = login::find(change.state, &lease.tenant, &lease.provider) else { return report };
    let person = &lease.principal;
    withdrawal::leave_projects(change, (&provider, None), person);
    end_logins(change, lease);
    // Taking roles away exceeds no bound.
    let taken = groups::give_roles(change, &provider, person, &BTreeSet::new(), GroupSource::AtLogin);
    taken.unwrap_or_default().add_to_report(report)
}
