//! Revokes a key on behalf of an alert.

use only1mcp_domain::audit::Severity;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Alert, KeyRevocation};
use only1mcp_domain::outcome::Rejection;

use crate::audit::Report;
use crate::change::Change;
use crate::escalation::entitlement::follows_holders;
use crate::kinds::api_key;
use crate::people::leak;
use crate::validate::{ensure, invalid, text};

/// A key that is spared rejects the whole evaluation, whose instance says that the key was revoked. So a revocation that
/// is proposed twice is also recorded once.
pub(super) fn revoke(
    change: &mut Change<'_>,
    alert: &Alert,
    revocation: &KeyRevocation,
) -> Result<Report, Rejection> {
    ensure(alert.revoke_key, "revocation", "needs an alert with `revoke_key`")?;
    let (evidence, max) = (&revocation.evidence, limits::EVENT_TEXT_BYTES_MAX);
    let fits = only1mcp_domain::erasable::caller_text_fits(change.state.feature_level(), evidence, max);
    text("evidence", evidence, if fits { evidence.len() } else { max })?;
    if let Err(spared) = change.state.revocable_key(alert, &revocation.key) {
        return Err(invalid("revocation", spared.to_string()));
    }
    let mut report = api_key::revoke(change, &revocation.tenant, &revocation.key)?;
    if follows_holders(change.state) {
        let key = api_key::owned(change, &revocation.tenant, &revocation.key)?;
        report = leak::end_own_products(change, alert, &key, report);
    }
    Ok(report
        .severity(Severity::Warning)
        .detail("alert", format!("{}/{}", alert.tenant, alert.id))
        .detail("cause_index", revocation.cause.0.to_string())
        .detail("evidence", &*revocation.evidence))
}
