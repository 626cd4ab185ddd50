//! The input and the result of a verification.

use super::format::Head;
use crate::{Pinned, Receipt, SignerHistory, VerifierKey};

/// What the file is compared with.
#[derive(Clone, Debug, Default)]
pub struct VerifyOptions {
    /// The head that the file must start from.
    pub start: Option<Head>,
    /// Heads that the chain must contain.
    pub heads: Vec<Head>,
    pub receipts: Vec<Receipt>,
    /// The pinned keys of trusted signers. Without them no signature is checked.
    pub keys: Option<Pinned>,
    /// Signed notes.
    pub checkpoints: Vec<String>,
    pub witnesses: Vec<VerifierKey>,
}

/// The contents of a valid file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Report {
    pub events: u64,
    /// Events that are only placeholders in the file.
    pub places: u64,
    pub start: Head,
    pub end: Head,
    pub tenant: String,
    pub cluster_id: String,
    /// The epoch in the file's header.
    pub epoch: u64,
    /// Heads and receipts that were found in the file.
    pub heads: usize,
    /// Sizes of the signed checkpoints that the file agrees with.
    pub checkpoints: Vec<u64>,
    /// Events whose proposer's signature was checked.
    pub signed_events: u64,
    /// Critical events, and events of administrative commands, without a signature: their proposer had no key yet.
    pub unsigned_events: u64,
    /// Those of them that follow a signed event of their epoch.
    pub missing_signatures: u64,
    /// Events whose payload was dropped, as a record in the file shows.
    pub expired: u64,
    /// The exporting node, if its signature was checked.
    pub exported_by: Option<u64>,
    /// The signers that followed the pinned keys, and the epochs in which they signed. Later checkpoints and proofs are
    /// checked with them.
    pub followed: Option<SignerHistory>,
}
