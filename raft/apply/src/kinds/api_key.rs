//! API keys: creates, rotates and revokes them, and restores access for operators who lost theirs.

use only1mcp_domain::audit::{EventKind, Severity};
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, AttributionTarget, KeyTerms, Permission, Principal};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::{Holdings, is_past};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::audit::Report;
use crate::authority::{Required, may_give};
use crate::change::Change;
use crate::cluster::administrator_grant;
use crate::escalation::issuer::issuer_name;
use crate::escalation::{credentials, rotation};
use crate::json::Object;
use crate::kinds::principal::find;
use crate::kinds::tenant::{already_exists, ensure_open, not_found};
use crate::kinds::token_rule::{check_token_rule, describe_token_rule};
use crate::kinds::{attribution, exposure};
use crate::people::{ending, own_key, run, run_as};
use crate::records::{self, Kind, WriteMode};
use crate::stops;
use crate::validate::{Check, at_most, distinct, ensure, invalid, key_label, list};

impl Kind for ApiKey {
    const TITLE: &'static str = "api key";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::UserModify;
    const SIZED_FROM_LEVEL: u32 = 0;

    type Options = ();

    fn describe(&self, level: u32) -> String {
        let at = |time: Option<TimestampMs>| time.map(|time| time.0);
        let fields = Object::new()
            .text("id", &self.id)
            .text("principal", &self.principal)
            .text("label", only1mcp_domain::free_text::recorded_value(level, &self.label))
            .optional_number("expires_at_ms", at(self.expires_at))
            .optional_number("revoked_at_ms", at(self.revoked_at))
            .texts("projects", &self.projects)
            .texts("tools", self.tools.iter().map(|glob| glob.as_str()))
            .optional("rotated_from", self.rotated_from.as_ref())
            .object("token", self.token.as_ref().map_or_else(Object::new, |rule| describe_token_rule(rule)))
            .optional("provider", self.provider())
            .optional("agent", self.agent())
            .optional(
                "impersonator",
                self.run_as.as_ref().map(|by| format!("{}/{}", by.tenant, by.principal)),
            )
            .optional("reason", self.run_as.as_ref().map(|by| &by.reason))
            .optional_number("renewable_until_ms", at(self.renewable_until()))
            .optional("issued_by", self.issuer().map(issuer_name))
            .some_texts("withheld_grants", self.withheld_grants())
            .object("run", self.run().map_or_else(Object::new, run::describe));
        match &self.self_service {
            Some(own) => fields.flag("self_service", true).optional("parent", own.parent.as_ref()).bounded(),
            None => fields.bounded(),
        }
    }

    fn since_level(&self) -> u32 {
        if self.run().is_some() {
            return limits::RELEASE_36;
        }
        if self.terms.is_some() {
            return limits::release_35::AUTHORITY;
        }
        if self.self_service.is_some() {
            return limits::release_24::CONSOLE;
        }
        if self.run_as.is_some() { limits::release_17::PEOPLE } else { 0 }
    }

    fn needed_to_put(&self, _state: &State, _must: WriteMode) -> Required {
        if self.self_service.is_some() {
            // `accept` checks the tenant's policy, and that the actor is the owner.
            return Required::Member { tenant: self.tenant.clone() };
        }
        let permission = if self.run_as.is_some() { Permission::UserImpersonate } else { Self::PERMISSION };
        Required::within(&self.tenant, permission)
    }

    fn check_place(&self, state: &State, (): &()) -> Check {
        ensure_open(state, &self.tenant)?;
        find(state, &self.tenant, &self.principal).map(drop)
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        if state.api_keys.contains_key(&self.id) {
            return Err(already_exists("api key", self.id.as_str()));
        }
        key_label(state, &self.label)?;
        ensure(!is_past(self.expires_at, state.log_time), "expires_at", "is in the past")?;
        ensure(self.revoked_at.is_none(), "revoked_at", "is set on a new key")?;
        ensure(self.last_used_at.is_none(), "last_used_at", "is set on a new key")?;
        list("projects", self.projects.len())?;
        distinct("projects", &self.projects)?;
        list("tools", self.tools.len())?;
        self.token.as_ref().map_or(Ok(()), |rule| check_token_rule(rule, state))
    }

    fn accept(&self, change: &mut Change<'_>, _old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        ensure(self.login.is_none(), "login", "is not made by an administrator")?;
        if let Some(asked) = self.run() {
            return run::accept(change, self, asked);
        }
        let key = if self.self_service.is_some() {
            own_key::accept(change, self)?
        } else {
            run_as::check(change, self)?;
            // A key's creator can act as its owner.
            holds_permissions_of(change, &self.tenant, &self.principal)?;
            self.clone()
        };
        let key = if change.checks_escalation() { credentials::issue_key(change, &key)? } else { key };
        let parent = key.self_service.as_ref().and_then(|own| own.parent.clone());
        let key = with_origin(change, parent.as_ref(), key)?;
        check_capacity(change, &key, None).map(|()| key)
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        _old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        if self.run().is_some() {
            return Ok(run::as_event(change.state, self, report, EventKind::LoginSuccess));
        }
        if let Some(parent) = self.self_service.as_ref().and_then(|own| own.parent.as_ref()) {
            attribution::inherit(change, parent, self);
            exposure::inherit(change, parent, self);
        }
        Ok(if self.run_as.is_some() {
            report.kind(EventKind::SecurityAlert).severity(Severity::Warning)
        } else {
            report
        })
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid("api_key", "is never deleted: revoke it"))
    }

    fn after_sweep(&self, change: &mut Change<'_>) {
        attribution::forget(change, &self.tenant, AttributionTarget::Key(self.id.as_str()));
    }

    fn announce_record(&self, change: &mut Change<'_>) {
        if self.run().is_some() {
            change.runs_changed(&self.tenant)
        } else {
            Self::announce(change, &self.tenant)
        }
    }
}

/// Replaces a key by a new one. The new key takes over the old one's owner and scope, whatever the command says.
pub(crate) fn rotate(
    change: &mut Change<'_>,
    old: &ApiKeyId,
    new: &ApiKey,
    overlap_until: TimestampMs,
) -> Result<Report, Rejection> {
    ensure_open(change.state, &new.tenant)?;
    let old = owned(change, &new.tenant, old)?;
    let now = change.now();
    ensure(!is_past(old.revoked_at, now), "old", "is revoked")?;
    ensure(old.has_secret(), "old", "has no secret to replace: tokens prove it")?;
    ensure(
        old.run_as.is_none() && new.run_as.is_none(),
        "old",
        "acts as another person, and is not renewed",
    )?;
    ensure(
        old.self_service.is_none() && new.self_service.is_none(),
        "old",
        "is a self-service key, which is not rotated: create another key and revoke this one",
    )?;
    holds_permissions_of(change, &old.tenant, &old.principal)?;
    let new = ApiKey {
        principal: old.principal.clone(),
        projects: old.projects.clone(),
        tools: old.tools.clone(),
        rotated_from: Some(old.id.clone()),
        ..new.clone()
    };
    records::check(change.state, &new, None, &())?;
    let (new, replaced) =
        if change.checks_escalation() { rotation::succeed(change, &old, new)? } else { (new, Vec::new()) };
    let new = with_origin(change, Some(&old.id), new)?;
    let ends = overlap_until.max(now);
    let ending = ApiKey { revoked_at: Some(old.revoked_at.map_or(ends, |at| at.min(ends))), ..old.clone() };
    let level = change.state.feature_level();
    let mut report = Report::changed(Some(ending.describe(level)), Some(new.describe(level)));
    for unused in replaced.iter().map(|key| revoked(key, now)) {
        report = own_key::end_with_parent(change, &unused, report).detail("replaced_key", unused.id.as_str());
        change.put(unused);
    }
    check_capacity(change, &new, Some(&old.id))?;
    attribution::inherit(change, &old.id, &new);
    exposure::inherit(change, &old.id, &new);
    let report = own_key::end_with_parent(change, &ending, report);
    change.put(new);
    change.put(ending);
    change.policy_changed(Some(&old.tenant));
    Ok(report)
}

/// Records which key got the secret. It stays in the budgets of `source`, which it replaces or was created with.
/// INVARIANT: P1
fn with_origin(change: &Change<'_>, source: Option<&ApiKeyId>, key: ApiKey) -> Result<ApiKey, Rejection> {
    let state = &*change.state;
    if state.feature_level() < limits::RELEASE_36 {
        return Ok(key);
    }
    let first_key = source.and_then(|id| state.first_key(&key.tenant, id)).cloned();
    let made_with = state.lineage(&change.actor().key);
    let terms = KeyTerms { first_key, made_with, ..key.terms.as_deref().cloned().unwrap_or_default() };
    let mut key = ApiKey { terms: terms.boxed(), ..key };
    if stops::is_supported(state) {
        let mut terms = key.terms.as_deref().cloned().unwrap_or_default();
        terms.made_by = maker(change, source, &key);
        let approved = state.approvals_of(&key.tenant, &key.principal).filter_map(|one| one.grant.as_ref());
        for grant in approved.filter(|grant| state.is_approved_for_other(grant, &key)) {
            terms.set_withheld(grant, Some(Vec::new()));
        }
        key.terms = terms.boxed();
    }
    records::fits_row(&key).map(|()| key)
}

/// Returns [`KeyTerms::made_by`]. Whoever has seen the secret of `source` can also be the one who uses it now.
fn maker(change: &Change<'_>, source: Option<&ApiKeyId>, key: &ApiKey) -> Option<String> {
    let actor = change.actor();
    if (&actor.tenant, &actor.principal) != (&key.tenant, &key.principal) {
        return Some(format!("{}/{}", actor.tenant, actor.principal));
    }
    change.state.api_keys.get(source?)?.value.terms.as_ref()?.made_by.clone()
}

pub(crate) fn revoke(
    change: &mut Change<'_>,
    tenant: &TenantId,
    key: &ApiKeyId,
) -> Result<Report, Rejection> {
    let old = owned(change, tenant, key)?;
    let new = revoked(&old, change.now());
    let level = change.state.feature_level();
    let report = Report::changed(Some(old.describe(level)), Some(new.describe(level)));
    let report = if old.login.is_some() { report.kind(EventKind::LogoutUser) } else { report };
    let report = match old.login.as_ref().filter(|_| level >= limits::release_17::PEOPLE) {
        Some(login) => report.detail("provider", login.provider.as_str()),
        None => report,
    };
    let report = run::as_event(change.state, &old, report, EventKind::LogoutUser);
    let report = own_key::end_with_parent(change, &new, report);
    ending::follow_logout(change, &old);
    new.announce_record(change);
    change.put(new);
    Ok(report)
}

/// INVARIANT: P12
pub(crate) fn revoke_with_successors(
    change: &mut Change<'_>,
    tenant: &TenantId,
    key: &ApiKeyId,
) -> Result<Report, Rejection> {
    ensure(
        stops::is_supported(change.state),
        "command",
        "needs feature level 37: run `ctl cluster upgrade finish`",
    )?;
    let old = owned(change, tenant, key)?;
    let successors: Vec<ApiKeyId> = change.state.successors(&old).map(|one| one.id.clone()).collect();
    successors.iter().try_for_each(|id| revoke(change, tenant, id).map(drop))?;
    let (report, ids) =
        (revoke(change, tenant, key)?, Vec::from_iter(successors.iter().map(ApiKeyId::as_str)));
    Ok(if ids.is_empty() { report } else { report.detail("successors", ids.join(" ")) })
}

/// Gives a principal a new key with which it can administer `system` again. It is enabled, granted `admin`, and its
/// other keys are revoked.
pub(crate) fn recover_admin(change: &mut Change<'_>, key: &ApiKey) -> Result<Report, Rejection> {
    ensure(key.tenant.is_system(), "key.tenant", "is not system")?;
    let principal = find(change.state, &key.tenant, &key.principal)?.value.clone();
    records::check(change.state, key, None, &())?;
    ensure(key.tools.is_empty(), "key.tools", "would keep the key from administering")?;
    let others: Vec<ApiKeyId> = change.state.lookup.keys_of(&key.tenant, &key.principal).cloned().collect();
    let mut count = 0u32;
    for id in others {
        let other = owned(change, &key.tenant, &id)?;
        if !is_past(other.revoked_at, change.now()) {
            change.put(revoked(&other, change.now()));
            count += 1;
        }
    }
    let mut report = Report::changed(None, Some(key.describe(change.state.feature_level())))
        .detail("revoked_keys", count.to_string())
        .severity(Severity::Critical);
    if !principal.enabled {
        let principal = Principal { enabled: true, ..principal };
        stops::follow_principal(change, &principal);
        change.put(principal);
        report = report.detail("principal", "enabled again");
    }
    crate::people::lease::lift_suspension(change, (&key.tenant, &key.principal));
    // The new key shows no second factor.
    let policy = change.state.login_policy(&key.tenant).filter(|policy| !policy.mfa_roles.is_empty());
    if let Some(mut policy) = policy.cloned() {
        report = report.detail("mfa_roles_lifted", std::mem::take(&mut policy.mfa_roles).join(" "));
        change.put(policy);
    }
    let held = Holdings::of(change.state, &key.tenant, &key.principal, change.now());
    let has_lapsed = change.state.leases_of(&key.tenant, &key.principal).any(|lease| lease.has_lapsed());
    if !held.has(&Permission::GlobalAdmin) || has_lapsed {
        let id = format!("recovered-{}", change.log_index);
        let grant = administrator_grant(change, &id, key)?;
        change.put(grant);
        report = report.detail("grant", id);
    }
    check_capacity(change, key, None)?;
    change.put(key.clone());
    change.policy_changed(Some(&key.tenant));
    Ok(report)
}

/// Checks the bound on valid keys. `replaced` is about to be revoked and not counted. As many invalid keys
/// are kept as may be valid: the newest ones, and those that led to `key` and were in use for longest. So a thief cannot
/// delete a stolen key's record by rotating it quickly.
pub(crate) fn check_capacity(change: &mut Change<'_>, key: &ApiKey, replaced: Option<&ApiKeyId>) -> Check {
    let now = change.now();
    let counts_expired = change.state.feature_level() < limits::release_24::GROWTH;
    let (mut live, mut dead) = (0usize, Vec::new());
    let lineage = key.terms.as_deref().map(|terms| terms.made_with.as_slice()).unwrap_or_default();
    for id in change.state.lookup.keys_of(&key.tenant, &key.principal) {
        let Some(known) = change.state.api_keys.get(id).map(|record| &record.value) else { continue };
        let end = if counts_expired { known.revoked_at } else { known.invalid_from() };
        match end.filter(|at| *at <= now) {
            Some(at) => {
                let lifetime = lineage.contains(id).then(|| at.since_ms(known.created_at).checked_ilog2());
                dead.push((lifetime, at, id.clone()));
            }
            None if replaced == Some(id) => {}
            None => live += 1,
        }
    }
    at_most(live + 1, limits::KEYS_PER_PRINCIPAL_MAX, "api keys of one principal")?;
    dead.sort_unstable();
    let surplus = dead.len().saturating_sub(limits::KEYS_PER_PRINCIPAL_MAX);
    for (.., id) in dead.iter().take(surplus) {
        change.remove::<ApiKey>(id);
        attribution::forget(change, &key.tenant, AttributionTarget::Key(id.as_str()));
    }
    Ok(())
}

/// Checks that logging in as the principal would not escalate the actor's privileges.
pub(crate) fn may_act_as(change: &Change<'_>, tenant: &TenantId, principal: &PrincipalId) -> Check {
    holds_permissions_of(change, tenant, principal)?;
    if change.checks_escalation() { credentials::check_login(change, tenant, principal) } else { Ok(()) }
}

fn holds_permissions_of(change: &Change<'_>, tenant: &TenantId, principal: &PrincipalId) -> Check {
    run_as::refuse(change)?;
    let actor = change.actor();
    if actor.tenant == *tenant && actor.principal == *principal {
        return Ok(());
    }
    // A provisioning account controls who has the provider's roles, like an administrator.
    let mut providers = only1mcp_domain::lookup::of_tenant(&change.state.plain.providers, tenant);
    if providers.any(|provider| provider.scim_principal == principal.as_str()) {
        return may_give(change, tenant, &Holdings::everything());
    }
    let given = Holdings::in_prospect(change.state, tenant, principal, change.now());
    may_give(change, tenant, &given)
}

fn revoked(key: &ApiKey, now: TimestampMs) -> ApiKey {
    ApiKey { revoked_at: Some(key.revoked_at.map_or(now, |at| at.min(now))), ..key.clone() }
}

/// Returns the key if it belongs to the tenant.
pub(crate) fn owned(change: &Change<'_>, tenant: &TenantId, id: &ApiKeyId) -> Result<ApiKey, Rejection> {
    if id.as_str().is_empty() {
        return Err(invalid("key", "is empty"));
    }
    let key = change.state.api_keys.get(id).map(|record| &record.value).filter(|key| key.tenant == *tenant);
    key.cloned().ok_or_else(|| not_found("api key", id.as_str()))
}
