//! Decides whose signatures make a checkpoint valid: a majority of the signers that the verifier trusts.

use std::collections::BTreeSet;

use only1mcp_domain::audit::Signers;
use only1mcp_domain::ids::NodeId;

use crate::checkpoint::{Checkpoint, Origin};
use crate::error::ProofError;
use crate::note::{KeyType, Note, VerifierKey};

/// A valid checkpoint: the signers that signed it, and how many signers there are.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Signed {
    pub checkpoint: Checkpoint,
    pub by: BTreeSet<NodeId>,
    pub of: usize,
}

/// Returns the signers whose signatures the note has.
/// Errors: `SIGNATURE_INVALID` if a signature line names a signer's key but is not its signature.
pub fn count_signers(note: &Note, origin: Origin, signers: &Signers) -> Result<BTreeSet<NodeId>, ProofError> {
    let mut by = BTreeSet::new();
    for (node, key) in signers.keys() {
        let key = VerifierKey { name: origin.to_string(), of: KeyType::Ed25519, key };
        for signature in note.signatures.iter().filter(|signature| signature.claims(&key)) {
            if signature.verified(&key, &note.text).is_none() {
                let detail = format!("the signature of node {node} does not match this checkpoint");
                return Err(ProofError::new("SIGNATURE_INVALID", detail));
            }
            by.insert(node);
        }
    }
    Ok(by)
}

/// Checks that the checkpoint is of the trusted cluster and epoch, and signed by a majority of the signers.
/// Errors: `MALFORMED`, `OTHER_CLUSTER`, `OTHER_EPOCH`, `SIGNATURE_INVALID`, `QUORUM_MISSING`.
pub fn check_signers(note: &str, origin: Origin, signers: &Signers) -> Result<Signed, ProofError> {
    let note = Note::parse(note).map_err(|fault| ProofError::new("MALFORMED", fault.to_string()))?;
    let checkpoint = Checkpoint::parse(&note.text)?;
    let found = checkpoint.origin;
    if found.cluster != origin.cluster {
        let detail = format!(
            "the checkpoint is of cluster {}, the keys of {}: if one was restored from the other, verify with the \
             older keys and an export of all events since",
            found.cluster, origin.cluster
        );
        return Err(ProofError::new("OTHER_CLUSTER", detail));
    }
    if found.epoch != origin.epoch {
        let detail = format!(
            "the checkpoint is of epoch {}, the keys of {}: the cluster was recovered in between; verify with the \
             older keys and an export of all events since, which show the recovery",
            found.epoch, origin.epoch
        );
        return Err(ProofError::new("OTHER_EPOCH", detail));
    }
    let by = count_signers(&note, origin, signers)?;
    if by.len() < signers.majority() {
        let detail =
            format!("{} of {} signers signed, {} must", by.len(), signers.0.len(), signers.majority());
        return Err(ProofError::new("QUORUM_MISSING", detail));
    }
    Ok(Signed { checkpoint, by, of: signers.0.len() })
}

/// Returns when each of `witnesses` signed the checkpoint. Units: seconds since the Unix epoch.
/// Errors: `WITNESS_MISSING`, `SIGNATURE_INVALID`.
pub fn witnessed_at(note: &str, witnesses: &[VerifierKey]) -> Result<Vec<u64>, ProofError> {
    let note = Note::parse(note).map_err(|fault| ProofError::new("MALFORMED", fault.to_string()))?;
    let find = |key: &VerifierKey| {
        let claims = note.signatures.iter().filter(|signature| signature.claims(key));
        let mut times = Vec::new();
        for signature in claims {
            let detail = format!("the signature of witness {} does not match this checkpoint", key.name);
            let at = signature.verified(key, &note.text);
            times.push(at.ok_or_else(|| ProofError::new("SIGNATURE_INVALID", detail))?);
        }
        let missing = || ProofError::new("WITNESS_MISSING", format!("witness {} did not sign", key.name));
        times.into_iter().max().ok_or_else(missing)
    };
    witnesses.iter().map(find).collect()
}
