//! Converts the key of an agent session, `PRINCIPAL/ID`, between its stored form and the one that people read.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::{agent_session, erasable};
use only1mcp_totals::principal_key;

use crate::core::Core;

/// Decrypts with the newest keys, so an erasure takes effect at once.
pub(crate) fn reveal(core: &Core, payer: &TenantId, key: &mut String) {
    if erasable::is_in(key) {
        *key = core.ports.personal.reveal(&core.ports.cluster.view().state, payer, key);
    }
}

/// Returns the key under which records have the session.
/// Errors: what is wrong with a filter that has this key.
pub(super) fn stored(core: &Core, payer: &TenantId, key: &str) -> Result<String, &'static str> {
    const MALFORMED: &str = "needs a session as PRINCIPAL/ID, as a report by session shows it";
    const UNREADABLE: &str =
        "names a session whose id is erased, or unreadable on this node; filter by principal";
    let (owner, id) = key.rsplit_once('/').ok_or(MALFORMED)?;
    let (home, principal) = owner.split_once('/').unwrap_or((payer.as_str(), owner));
    let (home, principal) =
        TenantId::new(home).ok().zip(PrincipalId::new(principal).ok()).ok_or(MALFORMED)?;
    if !agent_session::is_valid(id) {
        return Err(if id.starts_with('[') { UNREADABLE } else { MALFORMED });
    }
    // INVARIANT: P7 (only operators call in another tenant, and no answer depends on the people of a third one)
    if home != *payer && !home.is_system() {
        return Ok(key.to_owned());
    }
    let stored = core.ports.personal.stored_session((&home, &principal), payer, id);
    if stored != id && !erasable::is_in(&stored) {
        return Err(UNREADABLE);
    }
    Ok(format!("{}/{stored}", principal_key(payer, &home, &principal)))
}
