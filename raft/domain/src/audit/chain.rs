//! The hash chain of audit events: `digest = SHA3-256(canonical bytes)`, `hash = SHA3-256(previous hash || index ||
//! digest)`. The index is 8 bytes, big-endian. The hash before the first event is all zero.

use std::collections::BTreeMap;

use sha3::{Digest as _, Sha3_256};

use crate::ids::{AuditIndex, Digest};

/// The end of the chain.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ChainHead {
    /// Index of the last event; 0 before the first.
    pub index: AuditIndex,
    pub hash: Digest,
}

/// An event with its place in the chain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChainedEvent {
    pub index: AuditIndex,
    /// Canonical bytes of the event.
    pub bytes: Vec<u8>,
    pub digest: Digest,
    pub hash: Digest,
}

/// Returns the SHA3-256 of an event's canonical bytes.
pub fn event_digest(canonical: &[u8]) -> Digest {
    Digest(Sha3_256::digest(canonical).into())
}

/// Returns the hash at `index`, given the one before it.
pub fn link(previous: Digest, index: AuditIndex, digest: Digest) -> Digest {
    let mut hasher = Sha3_256::new();
    hasher.update(previous.0);
    hasher.update(index.0.to_be_bytes());
    hasher.update(digest.0);
    Digest(hasher.finalize().into())
}

impl ChainHead {
    /// Appends one event and moves the head onto it.
    pub fn append(&mut self, bytes: Vec<u8>) -> ChainedEvent {
        let index = AuditIndex(self.index.0.saturating_add(1));
        let digest = event_digest(&bytes);
        let hash = link(self.hash, index, digest);
        *self = Self { index, hash };
        ChainedEvent { index, bytes, digest, hash }
    }
}

/// What a verifier found wrong, and at which event.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ChainError {
    #[error(
        "event {found} follows event {previous}: events between them are missing, or one was inserted or moved"
    )]
    OutOfOrder { previous: u64, found: u64 },
    #[error("event {index} was edited: its digest is not that of its bytes")]
    DigestMismatch { index: u64 },
    #[error("the chain breaks at event {index}: its hash does not follow from the one before")]
    HashMismatch { index: u64 },
    #[error("the payload of event {index} is missing, and no record of retention says that it was dropped")]
    PayloadMissing { index: u64 },
    #[error("event {index} is not a readable event: {detail}")]
    Unreadable { index: u64, detail: String },
    #[error("the chain ends at event {found}; {expected} was promised")]
    Truncated { expected: u64, found: u64 },
    #[error("the chain holds another event {index} than the one promised: it was forked or rewritten")]
    Forked { index: u64 },
}

/// Checks events one by one from a trusted head on. It also checks them against promised heads, such as those of a
/// checkpoint or a receipt.
#[derive(Clone, Debug, Default)]
pub struct Verifier {
    head: ChainHead,
    /// Promised hashes that were not reached yet, by index.
    promised: BTreeMap<AuditIndex, Digest>,
}

impl Verifier {
    /// Starts after `head`. `ChainHead::default()` starts at the first event.
    pub fn after(head: ChainHead) -> Self {
        Self { head, promised: BTreeMap::new() }
    }

    /// Also requires that the chain contains the event that `head` names, with that hash. A head before the start
    /// cannot be checked and is ignored.
    pub fn expecting_head(mut self, head: ChainHead) -> Self {
        if head.index >= self.head.index {
            self.promised.insert(head.index, head.hash);
        }
        self
    }

    pub fn head(&self) -> ChainHead {
        self.head
    }

    /// Checks the next event.
    /// Errors: `ChainError`; the verifier is unchanged.
    pub fn push(&mut self, event: &ChainedEvent) -> Result<(), ChainError> {
        let index = event.index.0;
        let bytes_fit = || event_digest(&event.bytes) == event.digest;
        let next = self.next(event.index, event.digest, event.hash, bytes_fit)?;
        if let Err(error) = super::decode(&event.bytes) {
            return Err(ChainError::Unreadable { index, detail: error.to_string() });
        }
        self.move_to(next);
        Ok(())
    }

    /// Checks only the next event's links, for an event whose content is withheld.
    /// Errors: `ChainError`; the verifier is unchanged.
    pub fn push_without_content(
        &mut self,
        index: AuditIndex,
        digest: Digest,
        hash: Digest,
    ) -> Result<(), ChainError> {
        let next = self.next(index, digest, hash, || true)?;
        self.move_to(next);
        Ok(())
    }

    fn next(
        &self,
        index: AuditIndex,
        digest: Digest,
        hash: Digest,
        bytes_fit: impl FnOnce() -> bool,
    ) -> Result<ChainHead, ChainError> {
        if index.0 != self.head.index.0.saturating_add(1) {
            return Err(ChainError::OutOfOrder { previous: self.head.index.0, found: index.0 });
        }
        if !bytes_fit() {
            return Err(ChainError::DigestMismatch { index: index.0 });
        }
        if link(self.head.hash, index, digest) != hash {
            return Err(ChainError::HashMismatch { index: index.0 });
        }
        if self.promised.get(&index).is_some_and(|promised| *promised != hash) {
            return Err(ChainError::Forked { index: index.0 });
        }
        Ok(ChainHead { index, hash })
    }

    fn move_to(&mut self, next: ChainHead) {
        self.promised.retain(|promised, _| *promised > next.index);
        self.head = next;
    }

    /// Returns the end of the chain once every promised head was found.
    /// Errors: `Truncated`, or `Forked` if the trusted start itself is not what was promised.
    pub fn finish(&self) -> Result<ChainHead, ChainError> {
        if let Some((index, hash)) = self.promised.last_key_value() {
            if *index > self.head.index {
                return Err(ChainError::Truncated { expected: index.0, found: self.head.index.0 });
            }
            if *hash != self.head.hash {
                return Err(ChainError::Forked { index: index.0 });
            }
        }
        Ok(self.head)
    }
}
