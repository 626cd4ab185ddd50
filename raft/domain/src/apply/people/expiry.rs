//! Expires logins and run-as keys at the same log index on every node, each with an event.

use crate::agent::AGENT_DETAIL;
use crate::apply::activity::KEY_USE_PRECISION_MS;
use crate::apply::activity_event::{detail, event_by_node};
use crate::apply::change::Change;
use crate::apply::holdings::Holdings;
use crate::apply::people::run_as;
use crate::audit::{AuditEvent, EventActor, EventKind, EventResource};
use crate::ids::{ApiKeyId, PrincipalId, Revision, TenantId};
use crate::limits;
use crate::model::{ApiKey, Permission, Protocol, Provider};
use crate::state::State;
use crate::time::TimestampMs;

impl ApiKey {
    /// When a login or run-as key expires unless it is used again; `None` for other keys and revoked ones.
    pub(in crate::apply) fn ends_at(&self) -> Option<TimestampMs> {
        if self.revoked_at.is_some() {
            return None;
        }
        let Some(login) = &self.login else { return self.run_as.as_ref().and(self.expires_at) };
        let used_at = self.last_used_at.map_or(self.created_at, |at| at.plus_ms(KEY_USE_PRECISION_MS));
        let idle_ms = if login.waits { limits::LOGIN_STEPS_MS } else { login.idle_ms };
        (idle_ms > 0).then(|| used_at.plus_ms(idle_ms)).into_iter().chain(self.expires_at).min()
    }
}

/// How long the user's login may go unused; 0: until it expires.
pub(super) fn idle_ms(state: &State, provider: &Provider, person: &PrincipalId) -> u64 {
    if state.feature_level() < limits::FEATURE_LEVEL_PEOPLE || provider.protocol() == Protocol::Tokens {
        return 0;
    }
    state.idle_timeout_ms(&provider.tenant, person, Some(provider)).unwrap_or(0)
}

impl State {
    /// Returns the principal's idle timeout by the tenant's login policy, and by the provider at which it logged in.
    pub fn idle_timeout_ms(
        &self,
        tenant: &TenantId,
        principal: &PrincipalId,
        provider: Option<&Provider>,
    ) -> Option<u64> {
        let own = provider.map(|provider| provider.idle_ms).filter(|ms| *ms > 0);
        let common = own.or_else(|| self.login_setting(tenant, |policy| policy.idle_ms));
        let administers = Holdings::of(self, tenant, principal, self.log_time).has(&Permission::GlobalAdmin);
        let stricter = self.login_setting(tenant, |policy| policy.administrator_idle_ms);
        let stricter = administers.then(|| stricter.unwrap_or(limits::ADMINISTRATOR_IDLE_MS));
        common.into_iter().chain(stricter).min()
    }
}

/// Runs after every entry; there is at least one per second. INVARIANT: P4
pub(in crate::apply) fn expire_due(change: &mut Change<'_>) {
    if change.state.lookup.keys_by_end.is_empty()
        || change.state.feature_level() < limits::FEATURE_LEVEL_PEOPLE
    {
        return;
    }
    if change.state.policy_revision == Revision(change.log_index) {
        for id in run_as::without_authority(change.state) {
            end(change, &id, Some("authority_lost"));
        }
    }
    for _ in 0..limits::FORGET_PER_ENTRY_MAX {
        let next = change.state.lookup.keys_by_end.get_min().filter(|(at, _)| *at <= change.now());
        let Some((_, id)) = next.cloned() else { break };
        end(change, &id, None);
    }
}

fn end(change: &mut Change<'_>, id: &ApiKeyId, reason: Option<&str>) {
    let Some(key) = change.state.api_keys.get(id).map(|record| record.value.clone()) else { return };
    let now = change.now();
    let reason = reason.unwrap_or(match &key.login {
        Some(login) if login.waits => "no_second_factor",
        _ if key.check(now).is_err() => "expired",
        _ => "idle",
    });
    let event = AuditEvent {
        kind: EventKind::SessionExpired,
        tenant: key.tenant.clone(),
        actor: EventActor {
            tenant: key.tenant.to_string(),
            id: key.principal.to_string(),
            via: format!("key:{id}"),
        },
        impersonator: run_as::impersonator(change.state, Some(id)),
        action: "login.expire".to_owned(),
        resource: EventResource { kind: "api_key".to_owned(), id: id.to_string() },
        reason: reason.to_owned(),
        details: key
            .login
            .iter()
            .map(|login| detail("provider", login.provider.as_str()))
            .chain(key.agent().map(|agent| detail(AGENT_DETAIL, agent.as_str())))
            .collect(),
        ..event_by_node(change, change.node(), now)
    };
    change.policy_changed(Some(&key.tenant));
    change.put(ApiKey { revoked_at: Some(now), ..key });
    change.seal(&event);
}
