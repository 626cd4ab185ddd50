//! Verifies a scheduled backup before its manifest is written. It reads the image, the files that the previous one did
//! not have, and a share of the others, so a run takes little longer as history grows.

use std::collections::BTreeSet;

use anyhow::Context as _;
use only1mcp_domain::ids::Digest;
use only1mcp_storage::{SegmentCopy, StoredFile};

use crate::check::image;
use crate::copy::{Progress, Source};
use crate::manifest::{Manifest, name_prefix};
use crate::recordings::{self, read_recordings};
use crate::target::Target;
use crate::transfer::take_segment;
use crate::warning::warn;

/// Selects the older files that each run verifies again.
#[derive(Debug)]
pub struct Scrub {
    runs_per_round: usize,
    /// The position of the next file among all that were verified before.
    position: usize,
}

impl Scrub {
    /// `position` should be random, so that a node that often restarts does not always read the same files.
    pub fn new(runs_per_round: usize, position: usize) -> Self {
        Self { runs_per_round: runs_per_round.max(1), position }
    }

    fn next_share(&mut self, files: &BTreeSet<Digest>) -> BTreeSet<Digest> {
        let first = self.position.checked_rem(files.len()).unwrap_or(0);
        let count = files.len().div_ceil(self.runs_per_round);
        self.position = first + count;
        files.iter().cycle().skip(first).take(count).copied().collect()
    }
}

/// The shared files of a backup that has been transferred.
pub(crate) struct Transferred<'a> {
    pub(crate) files: &'a [StoredFile],
    pub(crate) recording_ids: &'a [Digest],
    /// The addresses that the target had before.
    pub(crate) present: &'a BTreeSet<Digest>,
}

/// Verifies a backup. A damaged file is sent again, which also repairs the older backups that share it.
pub(crate) async fn verify(
    source: &dyn Source,
    target: &Target,
    manifest: &Manifest,
    Transferred { files, recording_ids, present }: Transferred<'_>,
    scrub: &mut Scrub,
    report: &mut impl FnMut(Progress),
) -> anyhow::Result<()> {
    image(target, manifest)?;
    let verified = &verified_before(target, manifest)? & present;
    let skipped = &verified - &scrub.next_share(&verified);
    let mut progress = Progress::default();
    for file in files.iter().filter(|file| !skipped.contains(&file.address)) {
        let check = || file.check(target.segments(), SegmentCopy::Whole);
        if let Err(error) = check() {
            report_damage(target, file.address, &error);
            let failed = || format!("file {} is damaged (SEGMENT_INVALID)", file.address);
            take_segment(source, target, file, &mut progress, report).await.with_context(failed)?;
            check().with_context(failed)?;
        }
        report(progress);
        tokio::task::yield_now().await;
    }
    for id in recording_ids.iter().filter(|id| !skipped.contains(&recordings::address(id))) {
        let address = recordings::address(id);
        let check = || read_recordings(target, &address.to_string());
        if let Err(error) = check() {
            report_damage(target, address, &error);
            recordings::take(source, target, *id).await?;
            check().with_context(|| format!("file {address} is damaged (RECORDINGS_INVALID)"))?;
        }
        report(progress);
        tokio::task::yield_now().await;
    }
    Ok(())
}

fn report_damage(target: &Target, address: Digest, error: &dyn std::fmt::Display) {
    warn(&format!("file {address} in {} is sent again: {error} (BACKUP_FILE_DAMAGED)", target.location()));
}

/// Returns the files of the cluster's previous scheduled backup, whichever node took it.
fn verified_before(target: &Target, new: &Manifest) -> anyhow::Result<BTreeSet<Digest>> {
    let (names, own) = (target.names()?, name_prefix(&new.cluster_id));
    let names = names.iter().rev().filter(|name| name.starts_with(&own));
    let previous = names.filter_map(|name| target.manifest(name).ok()).find(|found| found.manifest.scheduled);
    Ok(previous.map(|found| found.manifest.addresses().collect()).unwrap_or_default())
}
