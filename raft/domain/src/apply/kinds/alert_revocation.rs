//! Revokes a key on behalf of an alert.

use crate::apply::audit::Report;
use crate::apply::change::Change;
use crate::apply::kinds::api_key;
use crate::apply::people::administrators::is_last_administrator_key;
use crate::apply::validate::{ensure, invalid, text};
use crate::audit::Severity;
use crate::ids::ApiKeyId;
use crate::limits;
use crate::model::{Alert, ApiKey, KeyRevocation, KeySpared};
use crate::outcome::Rejection;
use crate::state::State;

impl State {
    /// Returns the key if `alert` may revoke it now.
    pub fn revocable_key(&self, alert: &Alert, id: &ApiKeyId) -> Result<&ApiKey, KeySpared> {
        let key = &self.api_keys.get(id).ok_or(KeySpared::Invalid)?.value;
        // INVARIANT: P7 (an operator's key can appear in a tenant's trail)
        if !alert.watches_tenant(&key.tenant) {
            return Err(KeySpared::OtherTenant);
        }
        key.check(self.log_time).map_err(|_| KeySpared::Invalid)?;
        if is_last_administrator_key(self, key) { Err(KeySpared::LastAdministrator) } else { Ok(key) }
    }
}

/// A key that is spared rejects the whole evaluation, whose instance says that the key was revoked. So a revocation that
/// is proposed twice is also recorded once.
pub(super) fn revoke(
    change: &mut Change<'_>,
    alert: &Alert,
    revocation: &KeyRevocation,
) -> Result<Report, Rejection> {
    ensure(alert.revoke_key, "revocation", "needs an alert with `revoke_key`")?;
    let (evidence, max) = (&revocation.evidence, limits::EVENT_TEXT_BYTES_MAX);
    let fits = crate::erasable::caller_text_fits(change.state.feature_level(), evidence, max);
    text("evidence", evidence, if fits { evidence.len() } else { max })?;
    if let Err(spared) = change.state.revocable_key(alert, &revocation.key) {
        return Err(invalid("revocation", spared.to_string()));
    }
    let report = api_key::revoke(change, &revocation.tenant, &revocation.key)?;
    Ok(report
        .severity(Severity::Warning)
        .detail("alert", format!("{}/{}", alert.tenant, alert.id))
        .detail("cause_index", revocation.cause.0.to_string())
        .detail("evidence", &*revocation.evidence))
}
