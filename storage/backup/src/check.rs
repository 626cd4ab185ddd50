//! Reads a whole backup back and reports every defect.

use std::collections::BTreeSet;

use only1mcp_domain::State;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::row::Table;
use only1mcp_proto::image::ImageCheck;
use only1mcp_storage::{SegmentCopy, SegmentEntry, SegmentName, StoredFile};

use crate::copy::segment_entry;
use crate::manifest::{Manifest, StoredManifest};
use crate::manifest_mac::ManifestMac;
use crate::marker;
use crate::recordings;
use crate::target::{Target, image_address};

/// A defect that makes a backup unusable. Each kind has a stable code.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BackupDefect {
    #[error("the image: {0} (IMAGE_INVALID)")]
    Image(String),
    #[error("the segment of events {first} to {last}, {address}: {problem} (SEGMENT_INVALID)")]
    Segment { first: u64, last: u64, address: Digest, problem: String },
    #[error("the manifest and the image differ: {0} (MANIFEST_MISMATCH)")]
    Manifest(&'static str),
    #[error("the file of recordings {address}: {problem} (RECORDINGS_INVALID)")]
    Recordings { address: String, problem: String },
}

/// A backup that can be restored.
#[derive(Debug)]
pub struct CheckedBackup {
    pub state: State,
    /// The segments and cost files that the backup holds.
    pub files: Vec<StoredFile>,
}

/// Checks the image and every segment of a backup.
/// Errors: all defects that were found.
pub fn check(target: &Target, manifest: &Manifest) -> Result<CheckedBackup, Vec<BackupDefect>> {
    check_unless_intact(target, manifest, &mut BTreeSet::new())
}

/// Works as [`check`], but skips the files whose addresses are in `intact`, and adds those that it finds intact.
pub fn check_unless_intact(
    target: &Target,
    manifest: &Manifest,
    intact: &mut BTreeSet<String>,
) -> Result<CheckedBackup, Vec<BackupDefect>> {
    let (state, entries) = image(target, manifest).map_err(|fault| vec![fault])?;
    let mut faults = Vec::new();
    let files = manifest.files(&entries);
    for file in &files {
        if intact.insert(file.address.to_string())
            && let Err(error) = file.check(target.segments(), SegmentCopy::Whole)
        {
            intact.remove(&file.address.to_string());
            faults.push(BackupDefect::Segment {
                first: file.first.0,
                last: file.last.0,
                address: file.address,
                problem: error.to_string(),
            });
        }
    }
    for address in &manifest.recordings {
        if intact.insert(address.clone())
            && let Err(error) = recordings::read_recordings(target, address)
        {
            intact.remove(address);
            faults.push(BackupDefect::Recordings { address: address.clone(), problem: format!("{error:#}") });
        }
    }
    if faults.is_empty() { Ok(CheckedBackup { state, files }) } else { Err(faults) }
}

/// Reads and checks a backup's image.
pub(crate) fn image(
    target: &Target,
    manifest: &Manifest,
) -> Result<(State, Vec<SegmentEntry>), BackupDefect> {
    let fault = |error: anyhow::Error| BackupDefect::Image(format!("{error:#}"));
    let bytes = target.images().size(&image_address(&manifest.name()), SegmentCopy::Whole);
    let bytes = bytes.map_err(|error| BackupDefect::Image(error.to_string()))?;
    let bytes = bytes.ok_or_else(|| BackupDefect::Image("it is not there".to_owned()))?;
    if bytes != manifest.image.bytes {
        return Err(BackupDefect::Image(format!("it has {bytes} bytes, not {}", manifest.image.bytes)));
    }
    let mut check = ImageCheck::new(Table::is_outside_state);
    let mut hasher = Sha3::default();
    for frame in target.frames(manifest).map_err(fault)? {
        let frame = frame.map_err(fault)?;
        hasher.update(&frame);
        check.take(&frame).map_err(|error| BackupDefect::Image(error.to_string()))?;
    }
    if hasher.finish().to_string() != manifest.image.sha3 {
        return Err(BackupDefect::Image("it is not what its hash says".to_owned()));
    }
    let image = check.finish().map_err(|error| BackupDefect::Image(error.to_string()))?;
    let entries =
        image.segments.iter().map(segment_entry).collect::<anyhow::Result<Vec<_>>>().map_err(fault)?;
    let named: Vec<SegmentName> = entries.iter().map(|entry| entry.name).collect();
    if manifest.segment_names().map_err(fault)? != named {
        return Err(BackupDefect::Manifest("segments"));
    }
    let Some(cluster) = &image.state.cluster else { return Err(BackupDefect::Manifest("cluster")) };
    let expected = (manifest.cluster_id.clone(), manifest.epoch);
    if (cluster.id.to_string(), cluster.epoch) != expected {
        return Err(BackupDefect::Manifest("cluster"));
    }
    let chain = image.state.chain;
    if (chain.index.0, chain.hash.to_string()) != (manifest.audit_index, manifest.audit_hash.clone()) {
        return Err(BackupDefect::Manifest("audit chain"));
    }
    Ok((image.state, entries))
}

/// Returns whether a backup cannot be taken for the newest by a false time. Either it has a seal, or a sealed backup is
/// newer.
pub fn has_trusted_time(good: &[StoredManifest], one: &StoredManifest) -> bool {
    let sealed = good.iter().filter(|found| found.seal == ManifestMac::Sound);
    one.seal != ManifestMac::Missing
        || sealed.map(|found| found.manifest.created_at_ms).max() > Some(one.manifest.created_at_ms)
}

/// Returns the files of interrupted transfers, without those that a schedule is working on.
pub fn abandoned_files(target: &Target) -> anyhow::Result<Vec<String>> {
    let before = target.leftovers()?;
    if before.is_empty() || marker::is_schedule_running(target.place())? {
        return Ok(Vec::new());
    }
    Ok(target.leftovers()?.into_iter().filter(|file| before.contains(file)).collect())
}
