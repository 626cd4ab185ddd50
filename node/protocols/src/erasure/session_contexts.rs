//! Reuses the encrypted address and user agent for all calls of one MCP session, while they stay the same.
//!
//! Ciphertext cannot be compressed, but a repeat can, and it is a quarter of a stored call. A repeat reveals only that the
//! client did not change within a session, whose events are linked by its id anyway.

use std::collections::HashMap;
use std::net::IpAddr;

use only1mcp_domain::hash::sha256;
use only1mcp_domain::ids::{Digest, McpSessionId};
use only1mcp_domain::model::EncryptedSlot;
use only1mcp_storage::Key32;
use parking_lot::Mutex;

/// The maximum number of sessions. When there are more, all are forgotten.
const SESSIONS_MAX: usize = 16_384;

/// The last slot of each session, with the fingerprint of what it was made from.
#[derive(Default)]
pub(super) struct SessionContexts(Mutex<HashMap<McpSessionId, (Digest, EncryptedSlot)>>);

/// It depends on the person's key, so it is as useless after an erasure as the slot.
fn fingerprint(key: &Key32, ip: Option<IpAddr>, user_agent: &str) -> Digest {
    let address = ip.map(|ip| match ip {
        IpAddr::V4(v4) => (4, v4.to_ipv6_mapped().octets()),
        IpAddr::V6(v6) => (6, v6.octets()),
    });
    let (version, octets) = address.unwrap_or_default();
    sha256(&[key.bytes(), &[version], &octets, user_agent.as_bytes()])
}

impl SessionContexts {
    /// Returns the session's last slot if it was made from the same values, and otherwise the result of `encrypt`.
    pub(super) fn reuse_or(
        &self,
        session: McpSessionId,
        (key, ip, user_agent): (&Key32, Option<IpAddr>, &str),
        encrypt: impl FnOnce() -> Option<EncryptedSlot>,
    ) -> Option<EncryptedSlot> {
        let sessions = || self.0.lock();
        let wanted = fingerprint(key, ip, user_agent);
        if let Some((_, slot)) = sessions().get(&session).filter(|(known, _)| *known == wanted) {
            return Some(slot.clone());
        }
        let slot = encrypt()?;
        let mut sessions = sessions();
        if sessions.len() >= SESSIONS_MAX {
            sessions.clear();
        }
        sessions.insert(session, (wanted, slot.clone()));
        Some(slot)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use only1mcp_domain::ids::SubjectKeyId;

    use super::*;

    #[test]
    fn a_slot_is_reused_only_for_the_same_session_key_address_and_agent() {
        let (contexts, made) = (SessionContexts::default(), Cell::new(0_u32));
        let is_reused = |session: u128, key: u8, ip: u8, agent: &str| {
            let before = made.get();
            let encrypt = || {
                made.set(before + 1);
                let ciphertext = before.to_be_bytes().to_vec();
                Some(EncryptedSlot { key: SubjectKeyId([key; 16]), commitment: Digest([0; 32]), ciphertext })
            };
            let values = (&Key32::take(&mut [key; 32]), Some(IpAddr::from([10, 0, 0, ip])), agent);
            contexts.reuse_or(McpSessionId(session.to_be_bytes()), values, encrypt).unwrap();
            made.get() == before
        };
        for (session, key, ip, agent) in
            [(1, 1, 1, "a"), (0, 1, 1, "a"), (0, 2, 1, "a"), (0, 2, 2, "a"), (0, 2, 2, "b")]
        {
            assert!(!is_reused(session, key, ip, agent));
            assert!(is_reused(session, key, ip, agent));
        }
        assert!((2..SESSIONS_MAX as u128).all(|session| !is_reused(session, 1, 1, "a")));
        assert!(is_reused(1, 1, 1, "a"));
        assert!(!is_reused(SESSIONS_MAX as u128, 1, 1, "a") && !is_reused(1, 1, 1, "a"));
    }
}
