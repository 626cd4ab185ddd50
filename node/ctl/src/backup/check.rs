//! Reads a whole backup back and reports every defect.

use only1mcp_domain::State;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::row::Table;
use only1mcp_proto::image::ImageCheck;
use only1mcp_storage::{SegmentCheck, SegmentCopy, SegmentName};
use sha3::{Digest as _, Sha3_256};

use super::copy::segment_name;
use super::manifest::Manifest;
use super::target::{Target, image_address};

/// A defect that makes a backup unusable. Each kind has a stable code.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BackupDefect {
    #[error("the image: {0} (IMAGE_INVALID)")]
    Image(String),
    #[error("the segment of events {first} to {last}, {address}: {problem} (SEGMENT_INVALID)")]
    Segment { first: u64, last: u64, address: Digest, problem: String },
    #[error("the manifest and the image differ: {0} (MANIFEST_MISMATCH)")]
    Manifest(&'static str),
}

/// A backup that can be restored.
#[derive(Debug)]
pub struct CheckedBackup {
    pub state: State,
    pub segments: Vec<SegmentName>,
}

/// Checks the image and every segment of a backup.
/// Errors: all defects that were found.
pub fn check(target: &Target, manifest: &Manifest) -> Result<CheckedBackup, Vec<BackupDefect>> {
    let (state, segments) = image(target, manifest).map_err(|fault| vec![fault])?;
    let mut faults = Vec::new();
    let mut before = Digest::default();
    for name in &segments {
        if let Err(error) = SegmentCheck::of(*name, before, SegmentCopy::Whole).run(target.segments()) {
            faults.push(BackupDefect::Segment {
                first: name.first.0,
                last: name.last.0,
                address: name.address,
                problem: error.to_string(),
            });
        }
        before = name.hash;
    }
    if faults.is_empty() { Ok(CheckedBackup { state, segments }) } else { Err(faults) }
}

fn image(target: &Target, manifest: &Manifest) -> Result<(State, Vec<SegmentName>), BackupDefect> {
    let fault = |error: anyhow::Error| BackupDefect::Image(format!("{error:#}"));
    let bytes = target.images().size(&image_address(&manifest.name()), SegmentCopy::Whole);
    let bytes = bytes.map_err(|error| BackupDefect::Image(error.to_string()))?;
    let bytes = bytes.ok_or_else(|| BackupDefect::Image("it is not there".to_owned()))?;
    if bytes != manifest.image.bytes {
        return Err(BackupDefect::Image(format!("it has {bytes} bytes, not {}", manifest.image.bytes)));
    }
    let mut check = ImageCheck::new(Table::is_outside_state);
    let mut hasher = Sha3_256::new();
    for frame in target.frames(manifest).map_err(fault)? {
        let frame = frame.map_err(fault)?;
        hasher.update(&frame);
        check.take(&frame).map_err(|error| BackupDefect::Image(error.to_string()))?;
    }
    if Digest(hasher.finalize().into()).to_string() != manifest.image.sha3 {
        return Err(BackupDefect::Image("it is not what its hash says".to_owned()));
    }
    let image = check.finish().map_err(|error| BackupDefect::Image(error.to_string()))?;
    let named = image.segments.iter().map(segment_name).collect::<anyhow::Result<Vec<_>>>().map_err(fault)?;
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
    Ok((image.state, named))
}
