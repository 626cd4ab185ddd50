//! Expires logins, runs and run-as keys at the same log index on every node, each with an event.

use only1mcp_domain::agent::AGENT_DETAIL;
use only1mcp_domain::audit::{AuditEvent, EventActor, EventKind, EventResource};
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, Revision};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, Protocol, Provider};
use only1mcp_domain::state::State;

use crate::activity_event::{detail, event_by_node, run_detail};
use crate::change::Change;
use crate::people::run_as;
use crate::records::Kind as _;

/// How long the user's login may go unused; 0: until it expires.
pub(super) fn idle_ms(state: &State, provider: &Provider, person: &PrincipalId) -> u64 {
    if state.feature_level() < limits::release_17::PEOPLE || provider.protocol() == Protocol::Tokens {
        return 0;
    }
    state.idle_timeout_ms(&provider.tenant, person, Some(provider)).unwrap_or(0)
}

/// Runs after every entry; there is at least one per second. INVARIANT: P4
pub(crate) fn expire_due(change: &mut Change<'_>) {
    if change.state.lookup.keys_by_end.is_empty() || change.state.feature_level() < limits::release_17::PEOPLE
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

pub(super) fn end(change: &mut Change<'_>, id: &ApiKeyId, reason: Option<&str>) {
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
            .chain(run_detail(change, Some(id)))
            .collect(),
        ..event_by_node(change, change.node(), now)
    };
    key.announce_record(change);
    change.put(ApiKey { revoked_at: Some(now), ..key });
    change.seal(&event);
}
