//! Decides what becomes of the key that caused a signal, and says so in one sentence.

use std::collections::BTreeMap;

use only1mcp_domain::State;
use only1mcp_domain::activity::KEY_REFUSED_ACTION;
use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::ids::{ApiKeyId, AuditIndex};
use only1mcp_domain::model::{Alert, KeyRevocation, KeySpared};
use tokio::time::{Duration, Instant};

use super::signal::Signal;

/// How long a decision stands for further signals of the same key. This node may not have applied its own revocation
/// yet, and looking for another administrator can take long.
const DECISION_LIFETIME: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(in crate::alert) struct Responder(BTreeMap<ApiKeyId, (Instant, String)>);

impl Responder {
    /// Returns the template field `response`. It is true only if the revocation, if any, is committed with it.
    pub(in crate::alert) fn respond(
        &mut self,
        state: &State,
        alert: &Alert,
        signal: &Signal,
        cause: AuditIndex,
    ) -> (String, Option<KeyRevocation>) {
        let Some(id) = signal.key() else { return ("The caller used no key.".to_owned(), None) };
        self.0.retain(|_, (decided_at, _)| decided_at.elapsed() < DECISION_LIFETIME);
        if let Some((_, text)) = self.0.get(&id) {
            return (text.clone(), None);
        }
        let is_valid = state.api_keys.get(&id).is_some_and(|key| key.value.check(state.log_time).is_ok());
        if !is_valid {
            return ("The key gives no access.".to_owned(), None);
        }
        let command = format!("only1mcp ctl key revoke {id} --tenant {}", signal.actor.tenant);
        if !alert.revoke_key {
            return (format!("The key is still valid. To revoke it: {command}"), None);
        }
        let (text, revocation) = match state.revocable_key(alert, &id) {
            Ok(key) => {
                let (tenant, evidence) = (key.tenant.clone(), signal.evidence.clone());
                (
                    "The key was revoked.".to_owned(),
                    Some(KeyRevocation { tenant, key: id.clone(), cause, evidence }),
                )
            }
            Err(spared) => {
                (format!("The key was NOT revoked, because {spared}. To revoke it: {command}"), None)
            }
        };
        self.0.insert(id, (Instant::now(), text.clone()));
        (text, revocation)
    }
}

/// Whether the alert would have revoked the key in `event`. Who is the last administrator is judged by the present state.
pub(in crate::alert) fn would_revoke(
    state: &State,
    alert: &Alert,
    event: &AuditEvent,
    key: &ApiKeyId,
) -> bool {
    // A key that worked then may have ended since.
    alert.revoke_key
        && event.action != KEY_REFUSED_ACTION
        && matches!(state.revocable_key(alert, key), Ok(_) | Err(KeySpared::Invalid))
}
