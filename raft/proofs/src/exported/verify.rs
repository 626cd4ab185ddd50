//! Verifies an exported file. Finds edits, deletions, insertions, reordering, truncation, forks, and text that does not
//! match the bytes beside it.

use std::collections::BTreeSet;
use std::io::{BufRead, Seek};

use crate::{Pinned, Receipt, SignerHistory, VerifierKey};
use only1mcp_domain::audit::merkle::{Frontier, leaf};
use only1mcp_domain::audit::{self, ChainError, ChainHead, ChainedEvent, Verifier};
use only1mcp_domain::ids::{AuditIndex, Digest};

use super::expired::DropCheck;
use super::format::{Head, Header, Trailer, readable};
use super::read::{ExportReadError, Item, Reader, Record, last_line};
use super::signed::{CheckpointCheck, Signatures};

/// Why a file is not valid.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    #[error(transparent)]
    File(#[from] ExportReadError),
    #[error("line {line}: {fault}")]
    Chain { line: u64, fault: ChainError },
    #[error("line {line}: event {found} follows event {previous}: {}", out_of_order(code, *previous, *found))]
    OutOfOrder { line: u64, code: &'static str, previous: u64, found: u64 },
    #[error(transparent)]
    Proof(#[from] crate::ProofError),
    #[error("line {line}: event {index} differs from its canonical bytes: the text was edited")]
    TextDiffers { line: u64, index: u64 },
    #[error("line {line}: event {index} has text but no bytes that it could be checked against")]
    TextWithoutBytes { line: u64, index: u64 },
    #[error("the header's start or frontier is invalid")]
    BadStart,
    #[error("the file starts from {found}, not from {expected}")]
    OtherStart { expected: String, found: String },
    #[error("{0}")]
    End(ChainError),
    #[error("the file starts at event {start}, so it cannot show whether event {asked} is in the same chain")]
    BeforeStart { start: u64, asked: u64 },
}

fn out_of_order(code: &str, previous: u64, found: u64) -> String {
    let next = previous.saturating_add(1);
    match code {
        MOVED => format!("event {next} was moved, it comes later in the file"),
        INSERTED => format!("event {found} was inserted, or appears twice"),
        _ => format!("event {next} was deleted"),
    }
}

const MOVED: &str = "MOVED";
const DELETED: &str = "DELETED";
const INSERTED: &str = "INSERTED";

impl ExportError {
    /// A stable code. The verifier in Python uses the same codes for the faults it can find; `raft/proofs/FORMAT.md`
    /// lists them.
    pub fn code(&self) -> &'static str {
        match self {
            Self::OutOfOrder { code, .. } => code,
            Self::Proof(fault) => fault.code,
            Self::Chain { fault, .. } | Self::End(fault) => match fault {
                ChainError::OutOfOrder { .. } => DELETED,
                ChainError::DigestMismatch { .. } => "EDITED",
                ChainError::HashMismatch { .. } => "CHAIN_BROKEN",
                ChainError::Unreadable { .. } => "MALFORMED",
                ChainError::Truncated { .. } => "TRUNCATED",
                ChainError::Forked { .. } => "FORKED",
                ChainError::PayloadMissing { .. } => "PAYLOAD_MISSING",
            },
            Self::File(_) | Self::BadStart | Self::TextWithoutBytes { .. } => "MALFORMED",
            Self::TextDiffers { .. } => "TEXT_DIFFERS",
            Self::OtherStart { .. } => "OTHER_START",
            Self::BeforeStart { .. } => "NOT_COVERED",
        }
    }
}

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

/// Reads and verifies the whole file.
/// Errors: the first fault found, in the order in which `raft/proofs/FORMAT.md` lists the checks.
pub fn verify<R: BufRead + Seek>(mut input: R, asked: &VerifyOptions) -> Result<Report, ExportError> {
    // The export's own checkpoint is in the last line, but its size must be known before the events up to it are read.
    let own_trailer = last_line(&mut input)?.and_then(|line| serde_json::from_str::<Trailer>(&line).ok());
    let mut reader = Reader::open(input)?;
    let header = reader.header.clone();
    let start = header.start.parse().ok_or(ExportError::BadStart)?;
    let peaks: Option<Vec<Digest>> = header.frontier.iter().map(|hash| Digest::parse_hex(hash)).collect();
    let frontier = match peaks {
        // A file without a tree is from an old version. No checkpoint can be checked then; that is reported if one is
        // given.
        Some(peaks) if peaks.is_empty() && start.index.0 > 0 => None,
        Some(peaks) => Some(Frontier::of(start.index.0, peaks).ok_or(ExportError::BadStart)?),
        None => return Err(ExportError::BadStart),
    };
    // Before the first event only one hash is possible, so it needs no trust.
    let known = (start.index.0 == 0).then(|| Head::of(ChainHead::default()));
    if let Some(known) = asked.start.clone().or(known).filter(|known| *known != header.start) {
        return Err(ExportError::OtherStart { expected: known.to_string(), found: header.start.to_string() });
    }
    if let Some(before) = asked.heads.iter().find(|head| head.index < start.index.0) {
        return Err(ExportError::BeforeStart { start: start.index.0, asked: before.index });
    }
    let checkpoints = match &asked.keys {
        Some(keys) => CheckpointCheck::of(keys, asked, own_trailer.as_ref())?,
        None => CheckpointCheck::default(),
    };
    let receipt_indexes: BTreeSet<u64> = asked.receipts.iter().map(|receipt| receipt.audit_index).collect();
    let mut state = Verification {
        verifier: Verifier::after(start),
        frontier,
        signatures: Signatures::new(asked.keys.as_ref(), &header),
        checkpoints,
        drops: DropCheck::new(start.index.0, &header.tenant),
        receipt_indexes,
        receipt_heads: Vec::new(),
        places: 0,
        events: 0,
    };
    state.check_head(&asked.heads)?;
    let mut trailer = None;
    while let Some(item) = reader.next_item()? {
        match item {
            Item::Record(record) if trailer.is_none() => {
                let next = state.verifier.head().index.0.saturating_add(1);
                if record.index != next {
                    return Err(out_of_place(reader, record, next));
                }
                state.take(record)?;
                state.check_head(&asked.heads)?;
            }
            Item::Trailer(signed) if trailer.is_none() => trailer = Some(signed),
            Item::Record(_) | Item::Trailer(_) => return Err(ExportReadError::AfterTheEnd.into()),
        }
    }
    finish(state, header, trailer, asked)
}

struct Verification {
    verifier: Verifier,
    frontier: Option<Frontier>,
    signatures: Signatures,
    checkpoints: CheckpointCheck,
    drops: DropCheck,
    receipt_indexes: BTreeSet<u64>,
    /// The chain's heads at the indexes of the receipts.
    receipt_heads: Vec<Head>,
    places: u64,
    events: u64,
}

impl Verification {
    /// Compares the chain's current head with the given heads, and records it for receipts and checkpoints.
    fn check_head(&mut self, heads: &[Head]) -> Result<(), ExportError> {
        let here = self.verifier.head();
        if let Some(head) = heads.iter().find(|head| head.index == here.index.0)
            && *head != Head::of(here)
        {
            return Err(ExportError::End(ChainError::Forked { index: head.index }));
        }
        if self.receipt_indexes.contains(&here.index.0) {
            self.receipt_heads.push(Head::of(here));
        }
        self.checkpoints.record_head(here, self.frontier.as_ref());
        Ok(())
    }

    fn take(&mut self, record: Record) -> Result<(), ExportError> {
        let Record { line, index, digest, hash, bytes, event, expired } = record;
        let chain = |fault| ExportError::Chain { line, fault };
        let place = AuditIndex(index);
        self.signatures.add(place, digest, hash, bytes.is_some());
        self.events += 1;
        match bytes {
            None => {
                self.places += 1;
                self.verifier.push_without_content(place, digest, hash).map_err(chain)?;
                self.drops.add_dropped(place, digest, expired)?;
                if event.is_some() {
                    return Err(ExportError::TextWithoutBytes { line, index });
                }
            }
            Some(bytes) => {
                if expired.is_some() {
                    let problem = "the event has bytes although it is marked as expired".to_owned();
                    return Err(ExportReadError::Line { line, problem }.into());
                }
                let sealed = ChainedEvent { index: place, bytes, digest, hash };
                self.verifier.push(&sealed).map_err(chain)?;
                if let Ok(decoded) = audit::decode(&sealed.bytes) {
                    self.signatures.event(index, &decoded)?;
                    self.drops.check_record(index, &decoded)?;
                    self.checkpoints.event(index, &decoded);
                    if event != Some(readable(&decoded)) {
                        return Err(ExportError::TextDiffers { line, index });
                    }
                }
            }
        }
        if let Some(frontier) = &mut self.frontier {
            frontier.append(leaf(place, digest));
        }
        Ok(())
    }
}

/// Finds out how a record got out of order: moved, deleted or inserted.
fn out_of_place<R: BufRead>(mut reader: Reader<R>, record: Record, next: u64) -> ExportError {
    let Record { line, index: found, .. } = record;
    let mut code = if found < next { INSERTED } else { DELETED };
    while code == DELETED {
        match reader.next_item() {
            Ok(Some(Item::Record(later))) if later.index == next => code = MOVED,
            Ok(Some(_)) => {}
            Ok(None) | Err(_) => break,
        }
    }
    ExportError::OutOfOrder { line, code, previous: next.saturating_sub(1), found }
}

fn finish(
    state: Verification,
    header: Header,
    trailer: Option<Trailer>,
    asked: &VerifyOptions,
) -> Result<Report, ExportError> {
    let Verification { verifier, signatures, checkpoints, drops, receipt_heads, places, events, .. } = state;
    let (start, end) = (header.start.index, verifier.head().index.0);
    if end != header.end_index {
        return Err(ExportError::End(ChainError::Truncated { expected: header.end_index, found: end }));
    }
    let expired = drops.finish()?;
    let ((signed_events, unsigned_events), missing_signatures) = (signatures.counts(), signatures.missing());
    let exported_by = match &asked.keys {
        Some(_) => Some(signatures.finish(&header, trailer.as_ref())?),
        None => None,
    };
    let (checkpoints, followed) = checkpoints.finish(start, end)?;
    if let Some(later) = asked.heads.iter().find(|head| head.index > end) {
        return Err(ExportError::End(ChainError::Truncated { expected: later.index, found: end }));
    }
    for receipt in &asked.receipts {
        let Receipt { audit_index: index, event_hash } = receipt;
        if *index < start {
            return Err(ExportError::BeforeStart { start, asked: *index });
        }
        if *index > end {
            return Err(ExportError::End(ChainError::Truncated { expected: *index, found: end }));
        }
        if !receipt_heads.iter().any(|head| head.index == *index && head.hash == *event_hash) {
            return Err(ExportError::End(ChainError::Forked { index: *index }));
        }
    }
    Ok(Report {
        events,
        places,
        start: header.start,
        end: Head::of(verifier.head()),
        tenant: header.tenant,
        cluster_id: header.cluster_id,
        epoch: header.epoch,
        heads: asked.heads.len() + asked.receipts.len(),
        checkpoints,
        signed_events,
        unsigned_events,
        missing_signatures,
        expired,
        exported_by,
        followed,
    })
}
