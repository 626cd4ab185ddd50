//! Counts authentication attempts, locks after five failures, and stores users' secrets. A node reveals whether a guess
//! was right only after this has accepted it, so the limit of five holds across the cluster, even for concurrent
//! attempts.

use only1mcp_domain::audit::{EventKind, Severity};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    ApiKey, AuthStep, Confidential, Counter, Credential, Invitation, Login, Method, Proof, Reset,
    StoredSecrets,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::time::TimestampMs;

use crate::audit::Report;
use crate::change::Change;
use crate::escalation::credentials;
use crate::escalation::credentials::check_inviter;
use crate::escalation::entitlement::follows_holders;
use crate::kinds::api_key;
use crate::people::login::belongs_to_company;
use crate::people::{login, person, run_as};
use crate::records::{Kind as _, fits_row};
use crate::validate::{ensure, invalid, revision};

pub(crate) fn event_kind_of(proof: &Proof) -> EventKind {
    let is_password = proof.method == Some(Method::Password);
    match proof.step {
        AuthStep::Failed if is_password => EventKind::LoginFailure,
        AuthStep::Failed => EventKind::MfaFailure,
        AuthStep::Passed if !is_password => EventKind::MfaSuccess,
        AuthStep::Passed | AuthStep::Finished => EventKind::LoginSuccess,
        AuthStep::AskedForCode => EventKind::DataAccess,
        AuthStep::Accepted | AuthStep::Added | AuthStep::Changed | AuthStep::Removed => {
            EventKind::PermissionChanged
        }
    }
}

pub(crate) fn prove(change: &mut Change<'_>, proof: &Proof) -> Result<Report, Rejection> {
    let Proof { tenant, principal, step, .. } = proof;
    let now = change.now();
    person::ensure_supported(change.state, tenant)?;
    ensure(person::find(change.state, tenant, principal)?.enabled, "principal", "is disabled")?;
    let mut credential = change.state.credential(tenant, principal);
    ensure(
        !proof.counter.is_some_and(|counter| credential.is_locked(counter, now)),
        "credential",
        "is locked",
    )?;
    revision(Some(proof.version), credential.version)?;
    let within = within(change, proof)?;
    let is_password = proof.method == Some(Method::Password);
    let mut report = Report::changed(None, None).detail("provider", proof.provider.as_str());
    report = report.detail("method", proof.method.map_or("", Method::name));
    match step {
        AuthStep::Finished => return finish(change, within),
        AuthStep::Failed => report = count(&mut credential, proof.counter, now, report.failure("wrong")),
        AuthStep::AskedForCode => report = count(&mut credential, proof.counter, now, report),
        // The login records the event.
        AuthStep::Passed if is_password => report = Report::silent(),
        AuthStep::Passed => report = report.severity(Severity::Info),
        AuthStep::Accepted => {
            ensure(credential.is_invited(now), "invitation", "has expired")?;
            ensure(
                is_password || !credential.has_second_factor(),
                "invitation",
                "replaces no second factor",
            )?;
            check_inviter(change.state, tenant, principal)?;
            credential.invitation.clear();
            credential.accepted_invitation = credential.open_invitation.take();
            report = person::revoke(change, (tenant, principal), comes_from_login, report);
        }
        AuthStep::Added | AuthStep::Changed | AuthStep::Removed => {
            let may = within
                .as_ref()
                .is_some_and(|(_, login)| login.second_factor || !credential.has_second_factor());
            ensure(may, "login", "has shown no second factor")?;
            if is_password {
                let is_other = |key: &ApiKey| comes_from_login(key) && Some(&key.id) != proof.login.as_ref();
                report = person::revoke(change, (tenant, principal), is_other, report);
            }
        }
    }
    if !matches!(step, AuthStep::Failed | AuthStep::AskedForCode) {
        succeed(&mut credential, proof);
    }
    if let Some((key, login)) =
        within.filter(|_| matches!(step, AuthStep::Passed | AuthStep::Added) && !is_password)
    {
        change.put(ApiKey { login: Some(Box::new(Login { second_factor: true, ..login })), ..key });
        change.policy_changed(Some(tenant));
    }
    fits_row(&credential)?;
    change.put(credential);
    Ok(report)
}

/// The login within which the user acts, if it is the user's and has not ended.
fn within(change: &Change<'_>, proof: &Proof) -> Result<Option<(ApiKey, Login)>, Rejection> {
    let Some(id) = &proof.login else { return Ok(None) };
    let key = api_key::owned(change, &proof.tenant, id)?;
    let login = key.login.as_deref().cloned().ok_or_else(|| invalid("key", "is no login"))?;
    ensure(key.principal == proof.principal && key.check(change.now()).is_ok(), "login", "has ended")?;
    Ok(Some((key, login)))
}

fn finish(change: &mut Change<'_>, within: Option<(ApiKey, Login)>) -> Result<Report, Rejection> {
    let shown = within.filter(|(_, login)| login.waits && login.second_factor);
    let (key, login) = shown.ok_or_else(|| invalid("login", "has shown no second factor"))?;
    let (now, report) =
        (change.now(), login::with_login_details(Report::changed(None, None), &key.id, &login));
    let login = Some(Box::new(Login { waits: false, renewed_at: now, ..login }));
    change.policy_changed(Some(&key.tenant));
    change.put(ApiKey { login, last_used_at: Some(now), ..key });
    Ok(report)
}

fn succeed(credential: &mut Credential, proof: &Proof) {
    let answered =
        (proof.method == Some(Method::Sms) && proof.step != AuthStep::Removed).then_some(Counter::Messages);
    for counter in proof.counter.into_iter().chain(answered) {
        credential.failures.remove(counter.name());
        credential.locked_until.remove(counter.name());
    }
    if let Some(StoredSecrets { secrets, methods, names }) = proof.kept.clone() {
        (credential.secrets, credential.methods, credential.names) = (secrets, methods, names);
        credential.version = credential.version.saturating_add(1);
    }
}

fn count(credential: &mut Credential, counter: Option<Counter>, now: TimestampMs, report: Report) -> Report {
    let Some(counter) = counter else { return report };
    let failures = credential.failures.entry(counter.name().to_owned()).or_default();
    *failures = failures.saturating_add(1);
    if !failures.is_multiple_of(limits::FAILURES_MAX) {
        return report;
    }
    let doublings = if counter == Counter::Password { 0 } else { *failures / limits::FAILURES_MAX - 1 };
    let until =
        now.plus_ms(limits::LOCK_MS.saturating_mul(2u64.saturating_pow(doublings)).min(limits::LOCK_MS_MAX));
    credential.locked_until.insert(counter.name().to_owned(), until.0);
    report
        .detail("locked", counter.name())
        .detail("locked_until_ms", until.0.to_string())
        .severity(Severity::Warning)
}

pub(crate) fn reset(change: &mut Change<'_>, reset: &Reset) -> Result<Report, Rejection> {
    let Reset { tenant, principal, factors, invitation, address, is_unseen } = reset;
    person::ensure_supported(change.state, tenant)?;
    person::find(change.state, tenant, principal)?;
    let old = change.state.credential(tenant, principal);
    let is_unseen = *is_unseen && follows_holders(change.state) && old.is_confirmed(address);
    // Lifting a lock gives nobody a credential, and neither does a link that only its person gets.
    if change.checks_escalation() && !*factors && (invitation.is_none() || is_unseen) {
        run_as::refuse(change)?;
    } else {
        api_key::may_act_as(change, tenant, principal)?;
    }
    let is_own = (&change.actor().tenant, &change.actor().principal) == (tenant, principal);
    let guards = *factors || old.has_second_factor();
    ensure(!(is_own && guards), "principal", "is yourself: another administrator must do that")?;
    let mut new = old.clone();
    new.failures.clear();
    new.locked_until.clear();
    new.version = new.version.saturating_add(1);
    if *factors {
        new.methods.retain(|name| name == Method::Password.name() && invitation.is_none());
        (new.invitation, new.open_invitation) = Default::default();
    }
    if new.methods.is_empty() {
        new.secrets = Confidential::default();
    }
    if let Some((_, hash)) = invitation {
        let problem = "logs in at the company's provider, and a password here would outlast its leaving";
        ensure(!belongs_to_company(change.state, tenant, principal), "principal", problem)?;
        (new.invitation, new.invited_at_ms) = (hash.to_string(), change.now().0);
        if !is_unseen {
            new.issued_by = credentials::inviter(change, tenant, principal);
        }
        new.open_invitation = follows_holders(change.state).then(|| {
            // A mailed link goes to whoever got the invitation that confirmed the address.
            let mut earlier = old.accepted_invitation.iter().chain(&old.open_invitation);
            let (made_with, created_at) = match earlier.find(|one| is_unseen && one.address == *address) {
                Some(first) => (first.made_with.clone(), first.created_at),
                None => {
                    (change.state.lineage(change.actor().key.iter().filter(|_| !is_unseen)), change.now())
                }
            };
            Box::new(Invitation { address: address.clone(), is_unseen, made_with, created_at })
        });
        if new.issued_by.is_some() || new.open_invitation.is_some() {
            fits_row(&new)?;
        }
    }
    let level = change.state.feature_level();
    let report = Report::changed(Some(old.describe(level)), Some(new.describe(level)));
    change.put(new);
    if !*factors {
        return Ok(report);
    }
    run_as::revoke_held_by(change, tenant, principal);
    Ok(person::revoke(change, (tenant, principal), comes_from_login, report.severity(Severity::Warning)))
}

/// Whether somebody who stole the user's password could have obtained the key.
fn comes_from_login(key: &ApiKey) -> bool {
    key.provider().is_some()
}
