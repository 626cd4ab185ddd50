//! Turns responses into what `only1mcp audit verify` reads.

use only1mcp_domain::audit::Signers;
use only1mcp_domain::hex;
use only1mcp_domain::ids::{NodeId, PublicKey};
use only1mcp_proofs::{Bundle, Origin, PROOF_FORMAT, Pinned};
use only1mcp_proto::admin as pb;

use super::{AuditError, digest};

/// Returns the hashes of a Merkle path as text.
pub fn hashes(path: &[impl AsRef<[u8]>]) -> Result<Vec<String>, AuditError> {
    path.iter().map(|hash| digest(hash.as_ref()).map(|hash| hash.to_string())).collect()
}

/// Returns the proof of the event `index`.
pub fn bundle(index: u64, response: pb::ProveAuditResponse) -> Result<Bundle, AuditError> {
    let sealed = response.record.and_then(|record| record.sealed).ok_or_else(AuditError::incomplete)?;
    Ok(Bundle {
        format: PROOF_FORMAT.to_owned(),
        index,
        previous: digest(&response.previous)?.to_string(),
        digest: digest(&sealed.digest)?.to_string(),
        hash: digest(&sealed.hash)?.to_string(),
        bytes: (!sealed.canonical.is_empty()).then(|| hex::encode(&sealed.canonical)),
        checkpoint: response.checkpoint,
        path: hashes(&response.path)?,
    })
}

/// Returns the keys that sign checkpoints.
/// Errors: no node has a key yet.
pub fn pinned(response: &pb::GetSignersResponse) -> Result<Pinned, AuditError> {
    let mut signers = Signers::default();
    for signer in &response.signers {
        let key: &[u8] = &signer.key;
        let key = (!key.is_empty()).then(|| key.try_into().map(PublicKey)).transpose();
        let key = key.map_err(|_| AuditError::other("the node's response contains an invalid key"))?;
        signers.0.insert(NodeId(signer.node), key);
    }
    if signers.keys().next().is_none() {
        return Err(AuditError::other("no node signs yet: the cluster has just started"));
    }
    let origin = Origin { cluster: digest(&response.cluster_id)?, epoch: response.epoch };
    Ok(Pinned { origin, index: response.index, signers })
}
