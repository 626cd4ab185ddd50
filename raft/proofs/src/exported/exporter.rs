//! Decides whether the key that signed an export can be trusted. Anybody can append an event that announces a key and
//! sign the file again, so the file's own events are not enough.

use only1mcp_domain::ids::{NodeId, PublicKey, SYSTEM_TENANT};

use super::format::Header;
use crate::{Pinned, ProofError, SignerHistory};

/// The node that signed a file.
pub struct Exporter {
    pub node: NodeId,
    pub key: PublicKey,
    /// The index of the event that announced the key, if the file has one.
    pub announced_at: Option<u64>,
}

/// Whether a genuine file with this header includes the events that announce keys and signers.
pub fn has_system_events(header: &Header) -> bool {
    ["*", SYSTEM_TENANT].contains(&header.tenant.as_str())
}

impl Exporter {
    /// Checks that the key is pinned, belongs to a current signer, or was announced within the first `covered` events,
    /// which a valid checkpoint covers.
    /// Errors: `EXPORT_SIGNATURE_INVALID`.
    pub fn check_key(
        &self,
        header: &Header,
        pinned: &Pinned,
        followed: &SignerHistory,
        covered: u64,
    ) -> Result<(), ProofError> {
        let is_among = |keys: &Pinned| keys.signers.keys().any(|signer| signer == (self.node, self.key));
        let is_attested =
            is_among(followed.last()) || self.announced_at.is_some_and(|index| index <= covered);
        if is_among(pinned) || (has_system_events(header) && is_attested) {
            return Ok(());
        }
        let detail = format!(
            "the key with which node {} signed the file is not pinned, and no signed checkpoint attests it: the file \
             is forged, or needs newer keys or a later checkpoint",
            self.node.0
        );
        Err(ProofError::new("EXPORT_SIGNATURE_INVALID", detail))
    }
}
