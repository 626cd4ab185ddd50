//! Tracks the checkpoint signers from the pinned keys along the chain, across changes of voters and keys and into new
//! epochs.
//!
//! Within an epoch, new signers take effect once a checkpoint signed by the previous ones covers the event that names
//! them. A new epoch begins because the previous signers are lost, so none of them can attest it. It is accepted on
//! its own event, and the verifier reports where it began.

use only1mcp_domain::audit::{AuditEvent, Signers, epoch_begun};
use serde::{Deserialize, Serialize};

use crate::checkpoint::{Checkpoint, Origin};
use crate::error::ProofError;
use crate::note::Note;
use crate::pinned::Pinned;
use crate::policy::{Signed, check_signers};

/// Decides whether a checkpoint is signed by signers that the verifier trusts.
pub trait Trust {
    /// Checks that a majority of the signers in force at its size signed the checkpoint, and returns it.
    /// Errors: as `FORMAT.md` lists them under signers.
    fn check(&self, note: &str) -> Result<Signed, ProofError>;
}

impl Trust for Pinned {
    fn check(&self, note: &str) -> Result<Signed, ProofError> {
        check_signers(note, self.origin, &self.signers)
    }
}

/// The signers of a chain in the order in which they came into force.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SignerHistory {
    pinned: Pinned,
    /// The signers after the pinned ones, ascending by index.
    successors: Vec<Pinned>,
    /// Signers that events named and that are not in force yet.
    pending: Vec<Pinned>,
}

impl SignerHistory {
    pub fn new(pinned: Pinned) -> Self {
        Self { pinned, successors: Vec::new(), pending: Vec::new() }
    }

    /// Returns the signers that came into force last.
    pub(crate) fn last(&self) -> &Pinned {
        self.successors.last().unwrap_or(&self.pinned)
    }

    /// Reads the next event of the chain.
    pub fn event(&mut self, index: u64, event: &AuditEvent) {
        if index <= self.pinned.index {
            return;
        }
        let Some(signers) = Signers::signers_announced_by(event) else { return };
        let before = self.pending.last().unwrap_or(self.last()).origin;
        let begun = epoch_begun(event, (before.cluster, before.epoch));
        let origin = begun.map_or(before, |(cluster, epoch)| Origin { cluster, epoch });
        self.pending.push(Pinned { origin, index, signers });
    }

    /// Puts signers into force that need no checkpoint up to `index`: the first ones of each epoch, and in a new epoch
    /// those that replace signers who cannot sign yet.
    pub fn advance_to(&mut self, index: u64) {
        for pending in std::mem::take(&mut self.pending) {
            let last = self.last();
            let begins_epoch = pending.origin != last.origin;
            let cannot_sign = last.origin != self.pinned.origin && !last.signers.can_sign();
            if pending.index <= index && (begins_epoch || cannot_sign) {
                // Signers that were named before a new epoch and are not in force yet never will be.
                self.pending.clear();
                self.successors.push(pending);
            } else {
                self.pending.push(pending);
            }
        }
    }

    /// Puts the signers into force that were named up to `index`, because a valid checkpoint covers the chain up to
    /// there.
    pub fn mark_covered(&mut self, index: u64) {
        let pending = std::mem::take(&mut self.pending).into_iter();
        let (within, later): (Vec<_>, Vec<_>) = pending.partition(|pending| pending.index <= index);
        self.successors.extend(within);
        self.pending = later;
    }

    /// Returns the events that began an epoch, and the chain's origin from there on.
    pub fn epochs(&self) -> Vec<(u64, Origin)> {
        let mut before = self.pinned.origin;
        let begun =
            self.successors.iter().filter(|at| std::mem::replace(&mut before, at.origin) != at.origin);
        begun.map(|at| (at.index, at.origin)).collect()
    }
}

impl Trust for SignerHistory {
    fn check(&self, note: &str) -> Result<Signed, ProofError> {
        let parsed = Note::parse(note).map_err(|fault| ProofError::new("MALFORMED", fault.to_string()))?;
        let Checkpoint { origin, tree, .. } = Checkpoint::parse(&parsed.text)?;
        let places = || std::iter::once(&self.pinned).chain(&self.successors);
        let then = places().rfind(|at| at.index <= tree.size).unwrap_or(&self.pinned);
        let own = places().rfind(|at| at.origin == origin).unwrap_or(then);
        if own.origin == then.origin || own.index > tree.size {
            return then.check(note);
        }
        own.check(note)?;
        let begun = places().find(|at| at.index > own.index).map_or(0, |at| at.index);
        let detail = format!(
            "{} events were signed in epoch {}, but the next epoch began with event {begun}: the events signed from \
             there on were lost or rewritten",
            tree.size, origin.epoch
        );
        Err(ProofError::new("ROLLED_BACK", detail))
    }
}
