//! Checks the signatures in an exported file: of the node that exported it, of the nodes that proposed its events, and
//! of checkpoints that the file must agree with.

use std::collections::BTreeMap;

use crate::{
    Checkpoint, ExportSigner, ExportStatement, Note, Origin, Pinned, ProofError, SignerHistory, Trust as _,
    VerifierKey, verifies, witnessed_at,
};
use only1mcp_domain::audit::merkle::Frontier;
use only1mcp_domain::audit::{
    AuditEvent, ChainError, ChainHead, DROP_ACTION, EventSignature, carries_entry_signature,
    carries_proposer_signature,
};
use only1mcp_domain::hex;
use only1mcp_domain::ids::{AuditIndex, Digest, NodeId, PublicKey};
use serde::{Deserialize, Serialize};

use super::exporter::{Exporter, has_system_events};
use super::format::{Header, Trailer};
use super::{ExportError, VerifyOptions};

/// Checks the signatures of single nodes: over events, and over the file.
#[derive(Clone, Serialize, Deserialize)]
pub struct Signatures {
    /// The keys of nodes that are known at the current event.
    known: BTreeMap<u64, [u8; 32]>,
    /// The index of the last event that announced each node's key.
    announced_at: BTreeMap<u64, u64>,
    /// Whether the file, together with pinned keys, includes the key of every node that signs. True for files of all
    /// tenants or of `system` that start at the first event.
    includes_all_keys: bool,
    has_pinned_keys: bool,
    signer: ExportSigner,
    checked: u64,
    unsigned: u64,
    /// Those of `unsigned` that follow a signed event of their epoch.
    missing: u64,
    /// The last of `missing`, if they are critical events that a restore writes before its own event.
    before_restore: u64,
    has_signing_begun: bool,
}

/// Whether every node computes the event for itself, when something expires. No command proposes it, so nobody signs it.
fn follows_from_time(event: &AuditEvent) -> bool {
    event.action == "login.expire" || (event.action == "approval.end" && event.actor.via.starts_with("node"))
}

impl Signatures {
    pub fn new(keys: Option<&Pinned>, header: &Header) -> Self {
        let known =
            keys.iter().flat_map(|keys| keys.signers.keys()).map(|(node, key)| (node.0, key.0)).collect();
        let has_pinned_keys = keys.is_some();
        let includes_all_keys = header.start.index == 0 && has_system_events(header);
        Self {
            known,
            announced_at: BTreeMap::new(),
            includes_all_keys,
            has_pinned_keys,
            signer: ExportSigner::default(),
            checked: 0,
            unsigned: 0,
            missing: 0,
            before_restore: 0,
            has_signing_begun: false,
        }
    }

    pub fn add(&mut self, index: AuditIndex, digest: Digest, hash: Digest, whole: bool) {
        self.signer.add(index, digest, hash, whole);
    }

    /// Checks the proposer's signature of an event, if it has one, and learns the keys that the event announces.
    /// Errors: `EVENT_SIGNATURE_INVALID`, `EVENT_SIGNER_UNKNOWN`.
    pub fn event(&mut self, index: u64, event: &AuditEvent) -> Result<(), ExportError> {
        if let Some((node, key)) = announced_key(event) {
            self.known.insert(node.0, key.0);
            self.announced_at.insert(node.0, index);
        }
        if event.signature.is_none() {
            self.count_unsigned(event);
            return Ok(());
        }
        (self.has_signing_begun, self.before_restore) = (true, 0);
        let wrong = |detail: String| ProofError::new("EVENT_SIGNATURE_INVALID", detail);
        let Some(EventSignature { node, message, signature }) = EventSignature::of(event) else {
            return Err(wrong(format!("the signature of event {index} is malformed")).into());
        };
        let Some(key) = self.known.get(&node.0) else {
            // Other files may lack the event that announces a node's key, so a valid event can have an unknown signer.
            if !self.has_pinned_keys || !(self.includes_all_keys || event.action == DROP_ACTION) {
                return Ok(());
            }
            let detail = format!(
                "event {index} is signed by node {node}, whose key is not known: the event is forged, or the \
                 file begins after the event that announced the key; export from the first event on"
            );
            return Err(ProofError::new("EVENT_SIGNER_UNKNOWN", detail).into());
        };
        if !verifies(PublicKey(*key), &message, &signature) {
            return Err(wrong(format!("event {index} is not what node {node} proposed and signed")).into());
        }
        self.checked = self.checked.saturating_add(1);
        Ok(())
    }

    fn count_unsigned(&mut self, event: &AuditEvent) {
        let is_critical = carries_entry_signature(&event.action);
        if follows_from_time(event) || !(is_critical || carries_proposer_signature(&event.action)) {
            return;
        }
        self.unsigned = self.unsigned.saturating_add(1);
        // A restore is applied before the node has a key, and the events of the lost members come first.
        if event.action == "cluster.restore" {
            self.missing = self.missing.saturating_sub(std::mem::take(&mut self.before_restore));
            self.has_signing_begun = false;
        }
        if self.has_signing_begun {
            self.missing = self.missing.saturating_add(1);
            self.before_restore = if is_critical { self.before_restore.saturating_add(1) } else { 0 };
        }
    }

    /// Returns the number of events that lack a signature although the cluster had begun to sign.
    pub fn missing(&self) -> u64 {
        self.missing
    }

    /// Returns the number of events whose signature was checked, and of administrative and critical events that have
    /// none.
    pub fn counts(&self) -> (u64, u64) {
        (self.checked, self.unsigned)
    }

    /// Checks the exporter's signature. The caller must still check the exporter's key, with [`Exporter::check_key`].
    /// Errors: `EXPORT_UNSIGNED`, `EXPORT_SIGNATURE_INVALID`.
    pub fn finish(self, header: &Header, trailer: Option<&Trailer>) -> Result<Exporter, ExportError> {
        let unsigned =
            || ProofError::new("EXPORT_UNSIGNED", "the file does not end with its exporter's signature");
        let signed = &trailer.ok_or_else(unsigned)?.signed;
        let malformed = |what: &str| ProofError::new("MALFORMED", format!("{what} is malformed"));
        let cluster = Digest::parse_hex(&header.cluster_id).ok_or_else(|| malformed("cluster_id"))?;
        let key = PublicKey::parse_hex(&signed.key).ok_or_else(|| malformed("the exporter's key"))?;
        let signature =
            hex::decode(&signed.signature).ok_or_else(|| malformed("the exporter's signature"))?;
        let statement = ExportStatement {
            origin: Origin { cluster, epoch: header.epoch },
            tenant: header.tenant.clone(),
            start: header.start.parse().unwrap_or_default(),
            end: AuditIndex(header.end_index),
            log_time_ms: header.log_time_ms,
        };
        let known = self.known.get(&signed.node) == Some(&key.0);
        if !known || !verifies(key, &self.signer.message(&statement), &signature) {
            let detail = format!("the file is not what node {} exported", signed.node);
            return Err(ProofError::new("EXPORT_SIGNATURE_INVALID", detail).into());
        }
        let announced_at = self.announced_at.get(&signed.node).copied();
        Ok(Exporter { node: NodeId(signed.node), key, announced_at })
    }
}

/// Returns the node and the signing key that this event announces, if it does.
fn announced_key(event: &AuditEvent) -> Option<(NodeId, PublicKey)> {
    let announces_key = event.tenant.is_system()
        && event.outcome == only1mcp_domain::audit::EventOutcome::Success
        && event.action == "node.set_signing_key"
        && event.resource.kind == "node";
    let detail = event.details.iter().find(|(name, _)| name == "signing_key").filter(|_| announces_key)?;
    Some((NodeId(event.resource.id.parse().ok()?), PublicKey::parse_hex(&detail.1)?))
}

/// A checkpoint, and the chain's hash and tree root that the file has at its size.
struct HeldCheckpoint {
    note: String,
    given: bool,
    checkpoint: Checkpoint,
    found: Option<Found>,
}

/// The chain's hash, and the tree's root if the file has a tree.
type Found = ([u8; 32], Option<[u8; 32]>);

/// What a [`CheckpointCheck`] has learned from the events so far.
#[derive(Serialize, Deserialize)]
pub struct CheckpointProgress {
    found: Vec<Option<Found>>,
    followed: Option<SignerHistory>,
}

/// The checkpoints that the file must agree with.
#[derive(Default)]
pub struct CheckpointCheck {
    held: Vec<HeldCheckpoint>,
    /// The signers in force along the chain. `None` without pinned keys.
    followed: Option<SignerHistory>,
    witnesses: Vec<VerifierKey>,
}

impl CheckpointCheck {
    /// Collects the given checkpoints and the one in the file itself.
    pub fn of(keys: &Pinned, asked: &VerifyOptions, trailer: Option<&Trailer>) -> Result<Self, ExportError> {
        let given = asked.checkpoints.iter().map(|note| (note.clone(), true));
        let own = trailer.and_then(|trailer| trailer.checkpoint.clone()).map(|note| (note, false));
        let mut held = Vec::new();
        for (note, given) in given.chain(own) {
            let parsed =
                Note::parse(&note).map_err(|fault| ProofError::new("MALFORMED", fault.to_string()))?;
            held.push(HeldCheckpoint {
                checkpoint: Checkpoint::parse(&parsed.text)?,
                note,
                given,
                found: None,
            });
        }
        held.sort_by_key(|held| held.checkpoint.tree.size);
        Ok(Self {
            held,
            followed: Some(SignerHistory::new(keys.clone())),
            witnesses: asked.witnesses.clone(),
        })
    }

    pub fn event(&mut self, index: u64, event: &AuditEvent) {
        if let Some(followed) = &mut self.followed {
            followed.event(index, event);
        }
    }

    pub fn progress(&self) -> CheckpointProgress {
        let found = self.held.iter().map(|held| held.found).collect();
        CheckpointProgress { found, followed: self.followed.clone() }
    }

    /// Continues from the progress of a check of the same checkpoints.
    pub fn restore(&mut self, progress: CheckpointProgress) {
        self.held.iter_mut().zip(progress.found).for_each(|(held, found)| held.found = found);
        self.followed = progress.followed;
    }

    /// Records the chain's head and the tree at the current event, for the checkpoints of that size.
    pub fn record_head(&mut self, head: ChainHead, frontier: Option<&Frontier>) {
        for held in self.held.iter_mut().filter(|held| held.checkpoint.tree.size == head.index.0) {
            held.found = Some((head.hash.0, frontier.map(|frontier| frontier.root().0)));
        }
    }

    /// Checks every checkpoint: a majority of the signers in force at its size must have signed it, and the file must
    /// agree with it. Returns the sizes of the checkpoints, and the signers in force at the end.
    /// Errors: as `FORMAT.md` lists them.
    pub fn finish(self, start: u64, end: u64) -> Result<(Vec<u64>, Option<SignerHistory>), ExportError> {
        let Some(mut followed) = self.followed else { return Ok((Vec::new(), None)) };
        let mut sizes = Vec::new();
        for held in &self.held {
            let Checkpoint { tree, chain, .. } = held.checkpoint;
            followed.advance_to(tree.size);
            followed.check(&held.note)?;
            if held.given {
                witnessed_at(&held.note, &self.witnesses)?;
            }
            if tree.size < start {
                return Err(ExportError::BeforeStart { start, asked: tree.size });
            }
            if tree.size > end {
                return Err(ExportError::End(ChainError::Truncated { expected: tree.size, found: end }));
            }
            if held.found != Some((chain.0, Some(tree.root.0))) {
                return Err(ExportError::End(ChainError::Forked { index: tree.size }));
            }
            sizes.push(tree.size);
            // A signed checkpoint also vouches for the changes of signers in the events it covers.
            followed.mark_covered(tree.size);
        }
        followed.advance_to(end);
        Ok((sizes, Some(followed)))
    }
}
