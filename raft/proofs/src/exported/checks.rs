//! The checks that take the records of an exported file in order, and their state between two records.

use std::collections::BTreeSet;

use only1mcp_domain::audit::merkle::{Frontier, leaf};
use only1mcp_domain::audit::{ChainError, ChainHead, Verifier};
use only1mcp_domain::ids::{AuditIndex, Digest};
use serde::{Deserialize, Serialize};

use super::error::ExportError;
use super::expired::DropCheck;
use super::format::{Head, Header, Trailer};
use super::item::Record;
use super::read::ExportReadError;
use super::report::{Report, VerifyOptions};
use super::signed::{CheckpointCheck, CheckpointProgress, Signatures};
use crate::Receipt;

pub struct Checks {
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

/// What [`Checks`] has learned from the records so far.
#[derive(Serialize, Deserialize)]
pub struct Progress {
    head: Head,
    peaks: Option<Vec<[u8; 32]>>,
    signatures: Signatures,
    checkpoints: CheckpointProgress,
    drops: DropCheck,
    receipt_heads: Vec<Head>,
    places: u64,
    events: u64,
}

impl Checks {
    /// Checks the header. `own_trailer`: the file's last line.
    pub fn new(
        header: &Header,
        own_trailer: Option<&Trailer>,
        asked: &VerifyOptions,
    ) -> Result<Self, ExportError> {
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
            return Err(ExportError::OtherStart {
                expected: known.to_string(),
                found: header.start.to_string(),
            });
        }
        if let Some(before) = asked.heads.iter().find(|head| head.index < start.index.0) {
            return Err(ExportError::BeforeStart { start: start.index.0, asked: before.index });
        }
        let checkpoints = match &asked.keys {
            Some(keys) => CheckpointCheck::of(keys, asked, own_trailer)?,
            None => CheckpointCheck::default(),
        };
        let mut checks = Self {
            verifier: Verifier::after(start),
            frontier,
            signatures: Signatures::new(asked.keys.as_ref(), header),
            checkpoints,
            drops: DropCheck::new(start.index.0, &header.tenant),
            receipt_indexes: asked.receipts.iter().map(|receipt| receipt.audit_index).collect(),
            receipt_heads: Vec::new(),
            places: 0,
            events: 0,
        };
        checks.check_head(&asked.heads)?;
        Ok(checks)
    }

    /// The index of the last record that was checked.
    pub fn index(&self) -> u64 {
        self.verifier.head().index.0
    }

    pub fn progress(&self) -> Progress {
        Progress {
            head: Head::of(self.verifier.head()),
            peaks: self.frontier.as_ref().map(|tree| tree.peaks().iter().map(|peak| peak.0).collect()),
            signatures: self.signatures.clone(),
            checkpoints: self.checkpoints.progress(),
            drops: self.drops.clone(),
            receipt_heads: self.receipt_heads.clone(),
            places: self.places,
            events: self.events,
        }
    }

    /// Continues from the progress of the same checks. `None` if it is inconsistent; nothing has changed then.
    pub fn restore(&mut self, progress: Progress) -> Option<()> {
        let head = progress.head.parse()?;
        self.frontier = match progress.peaks {
            Some(peaks) => Some(Frontier::of(head.index.0, peaks.into_iter().map(Digest).collect())?),
            None => None,
        };
        self.verifier = Verifier::after(head);
        self.checkpoints.restore(progress.checkpoints);
        (self.signatures, self.drops) = (progress.signatures, progress.drops);
        (self.receipt_heads, self.places, self.events) =
            (progress.receipt_heads, progress.places, progress.events);
        Some(())
    }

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

    /// Checks the record with the next index.
    pub fn take(&mut self, record: Record, heads: &[Head]) -> Result<(), ExportError> {
        let Record { line, index, digest, hash, content, has_text, expired } = record;
        let chain = |fault| ExportError::Chain { line, fault };
        let place = AuditIndex(index);
        self.signatures.add(place, digest, hash, content.is_some());
        self.events += 1;
        match content {
            None => {
                self.places += 1;
                self.verifier.push_without_content(place, digest, hash).map_err(chain)?;
                self.drops.add_dropped(place, digest, expired)?;
                if has_text {
                    return Err(ExportError::TextWithoutBytes { line, index });
                }
            }
            Some(content) => {
                if expired.is_some() {
                    let problem = "the event has bytes although it is marked as expired".to_owned();
                    return Err(ExportReadError::Line { line, problem }.into());
                }
                if !content.matches_digest {
                    return Err(chain(ChainError::DigestMismatch { index }));
                }
                self.verifier.push_without_content(place, digest, hash).map_err(chain)?;
                let event =
                    content.event.map_err(|detail| chain(ChainError::Unreadable { index, detail }))?;
                self.signatures.event(index, &event)?;
                self.drops.check_record(index, &event)?;
                self.checkpoints.event(index, &event);
                if !content.matches_text {
                    return Err(ExportError::TextDiffers { line, index });
                }
            }
        }
        if let Some(frontier) = &mut self.frontier {
            frontier.append(leaf(place, digest));
        }
        self.check_head(heads)
    }

    /// Makes the checks that need the whole file.
    pub fn finish(
        self,
        header: Header,
        trailer: Option<Trailer>,
        asked: &VerifyOptions,
    ) -> Result<Report, ExportError> {
        let Self { verifier, signatures, checkpoints, drops, receipt_heads, places, events, .. } = self;
        let (start, end) = (header.start.index, verifier.head().index.0);
        if end != header.end_index {
            return Err(ExportError::End(ChainError::Truncated { expected: header.end_index, found: end }));
        }
        let expired = drops.finish()?;
        let ((signed_events, unsigned_events), missing_signatures) =
            (signatures.counts(), signatures.missing());
        let exporter = match &asked.keys {
            Some(_) => Some(signatures.finish(&header, trailer.as_ref())?),
            None => None,
        };
        let (checkpoints, followed) = checkpoints.finish(start, end)?;
        if let (Some(exporter), Some(pinned), Some(followed)) = (&exporter, &asked.keys, &followed) {
            exporter.check_key(&header, pinned, followed, checkpoints.last().copied().unwrap_or(0))?;
        }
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
            exported_by: exporter.map(|exporter| exporter.node.0),
            followed,
        })
    }
}
