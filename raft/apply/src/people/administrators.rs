//! Refuses changes that lock out all administrators, by requiring MFA that none can pass or by revoking their last key.

use std::collections::BTreeSet;

use only1mcp_domain::command::{Changes, Command, RecordWrite, Via};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{ApiKey, LoginPolicy, Permission, Provider};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::administrators::{asks_second_factor, can_administer, can_log_in, can_pass_mfa};
use only1mcp_domain::query::holdings::{Holdings, grants, reachable_roles};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::validate::{Check, ensure};

/// Checks `system`, and the tenants whose login methods the changes affect.
pub(crate) fn check_no_lockout(change: &Change<'_>, changes: &Changes) -> Check {
    let written = changes.list.iter().map(|one| match &one.write {
        RecordWrite::Put { record, .. } => {
            let name = record.name();
            (name.kind, name.tenant)
        }
        RecordWrite::Delete { kind, tenant, .. } => (kind.clone(), tenant.clone()),
    });
    let concerns = |(kind, tenant): &(String, TenantId)| {
        // An operator can always disable a tenant's provider, for example after a compromise.
        let by_itself = change.actor().tenant == *tenant;
        tenant.is_system() || kind == LoginPolicy::NAME || (kind == Provider::NAME && by_itself)
    };
    let tenants: BTreeSet<TenantId> = written.filter(concerns).map(|(_, tenant)| tenant).collect();
    tenants.iter().try_for_each(|tenant| check_tenant_lockout(change, tenant))
}

pub(crate) fn check_tenant_lockout(change: &Change<'_>, tenant: &TenantId) -> Check {
    let asks = change.state.login_policy(tenant).is_some_and(|policy| !policy.mfa_roles.is_empty());
    ensure(
        !asks
            || has_usable_administrator(change.state, tenant)
            || !has_usable_administrator(change.judged_by(), tenant),
        "mfa_roles",
        "would leave no administrator who can work, because an API key shows no second factor. First have an \
         administrator log in with one (apply the providers without `required_for_roles`, then open \
         /t/TENANT/account), or give a service account a key and `ctl grant create --role admin --waive-mfa`",
    )
}

/// Checks a command that has been run. An actor with a client certificate needs no key.
pub(crate) fn keep_one_key(change: &Change<'_>) -> Check {
    let ends_system_key = match &change.entry.command {
        Command::RevokeApiKey { tenant, .. }
        | Command::RevokeWithSuccessors { tenant, .. }
        | Command::RevokeLeakedKey { tenant, .. } => tenant.is_system(),
        _ => false,
    };
    let is_guarded = ends_system_key
        && change.state.feature_level() >= limits::release_24::INTEROP
        && change.actor().via != Via::ClientCertificate;
    if is_guarded && !can_one_authenticate(change.state) && can_one_authenticate(change.judged_by()) {
        return Err(Rejection::LastAdministrator {});
    }
    Ok(())
}

/// Whether an administrator of `system` has a key that can administer, or can log in.
fn can_one_authenticate(state: &State) -> bool {
    let (system, now) = (TenantId::system(), state.log_time);
    of_tenant(&state.principals, &system).filter(|one| one.enabled).any(|one| {
        Holdings::of(state, &system, &one.id, now).has(&Permission::GlobalAdmin)
            && (state.keys_of(&system, &one.id).any(|key| can_administer(state, key))
                || can_log_in(state, &system, &one.id))
    })
}

fn has_usable_administrator(state: &State, tenant: &TenantId) -> bool {
    let now = state.log_time;
    of_tenant(&state.principals, tenant).filter(|one| one.enabled).any(|one| {
        grants(state, tenant, &one.id, now).any(|grant| {
            let roles = reachable_roles(state, tenant, &grant.role);
            let is_usable = |key: &ApiKey| key.check(now).is_ok() && key.self_service.is_none();
            let waived = || grant.waive_mfa && state.keys_of(tenant, &one.id).any(is_usable);
            Holdings::of_roles(state, tenant, &roles).has(&Permission::GlobalAdmin)
                && (!asks_second_factor(state, grant) || waived() || can_pass_mfa(state, tenant, &one.id))
        })
    })
}
