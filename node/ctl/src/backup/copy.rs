//! Makes a backup: first the image, which is checked as it arrives, then the segments that the target lacks, and last
//! the manifest.

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::limits;
use only1mcp_domain::row::Table;
use only1mcp_proto::image::{Image, ImageCheck};
use only1mcp_storage::{CostFileName, FileKind, SegmentCopy, SegmentEntry, SegmentName, StoredFile};
use tokio::time::{Duration, sleep};

use super::manifest::{self, FORMAT, ImageFile, Manifest, SegmentFile};
use super::target::{Target, image_address};
use super::transfer::{SegmentChunks, take_segment};

pub(super) const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// The most images that are taken for one backup. A new one is needed if payloads are dropped from a segment before it
/// was sent.
const IMAGES: u32 = 5;
/// Space that is left free on the disk with the backups.
const MARGIN_BYTES: u64 = 16 << 20;
/// A little more than typical segments shrink by, so that a backup that would fit is not refused.
const COMPRESSION_RATIO: u64 = 5;

/// The node that a backup comes from, and the state that it holds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Origin {
    pub cluster_id: Digest,
    pub cluster_name: String,
    pub epoch: u64,
    pub node: u64,
    pub version: String,
    pub log_index: u64,
    /// The wall clock of the host that makes the backup.
    pub created_at_ms: u64,
}

/// The error that a segment of the image was replaced, because payloads were dropped from it.
#[derive(Debug, thiserror::Error)]
#[error(
    "payloads were dropped from the segment that begins with event {first} since the image was taken (SEGMENT_REPLACED)"
)]
pub struct Replaced {
    pub first: AuditIndex,
}

pub type Chunks = BoxStream<'static, anyhow::Result<Bytes>>;

/// A node from which a backup is made.
pub trait Source: Send + Sync {
    fn image(&self) -> BoxFuture<'_, anyhow::Result<(Origin, Chunks)>>;

    /// Reads a segment or its cost file from `offset` on. Errors: `Replaced`, instead of the pieces or as one of them.
    fn segment<'a>(
        &'a self,
        file: &'a StoredFile,
        offset: u64,
    ) -> BoxFuture<'a, anyhow::Result<SegmentChunks>>;
}

/// The progress of a backup.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Progress {
    pub image_bytes: u64,
    /// Like all fields below, this counts only the segments and cost files that the target lacks.
    pub segments_done: usize,
    pub segments: usize,
    pub segment_bytes_done: u64,
    pub segment_bytes: u64,
}

/// A backup that was made, and how much of it was sent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CopySummary {
    pub manifest: Manifest,
    pub segments_sent: usize,
    pub segment_bytes_sent: u64,
}

/// Makes a backup. After an error, the next attempt continues with the segments that were sent. Only the image is sent
/// again.
pub async fn copy(
    source: &dyn Source,
    target: &Target,
    without_archived: bool,
    mut report: impl FnMut(Progress),
) -> anyhow::Result<CopySummary> {
    let (mut segments, mut bytes) = (0, 0);
    let mut images = 1;
    loop {
        match attempt(source, target, without_archived, (&mut segments, &mut bytes), &mut report).await {
            Ok(manifest) => {
                return Ok(CopySummary { manifest, segments_sent: segments, segment_bytes_sent: bytes });
            }
            Err(error) if images < IMAGES && error.is::<Replaced>() => {
                images += 1;
                sleep(RETRY_PAUSE).await;
            }
            Err(error) => return Err(error),
        }
    }
}

/// Makes one attempt. Adds the segments and bytes that it sends to `sent`, even if it fails.
async fn attempt(
    source: &dyn Source,
    target: &Target,
    without_archived: bool,
    sent: (&mut usize, &mut u64),
    report: &mut impl FnMut(Progress),
) -> anyhow::Result<Manifest> {
    let mut progress = Progress::default();
    let (origin, pieces) = source.image().await?;
    let name = manifest::name(&origin.cluster_id.to_string(), origin.epoch, origin.log_index);
    let (image, file) = take_image(pieces, &name, target, &mut progress, report).await?;
    let entries = image.segments.iter().map(segment_entry).collect::<anyhow::Result<Vec<_>>>()?;
    let manifest = Manifest {
        format: FORMAT.to_owned(),
        cluster_id: origin.cluster_id.to_string(),
        cluster_name: origin.cluster_name,
        epoch: origin.epoch,
        log_index: origin.log_index,
        audit_index: image.state.chain.index.0,
        audit_hash: image.state.chain.hash.to_string(),
        node: origin.node,
        version: origin.version,
        created_at_ms: origin.created_at_ms,
        image: file,
        segments: entries.iter().map(|entry| SegmentFile::of(&entry.name)).collect(),
        without_archived: without_archived
            && entries.iter().any(|entry| entry.archived || entry.costs.is_some_and(|costs| costs.archived)),
    };
    let cluster = image.state.cluster.as_ref();
    let same = cluster.is_some_and(|c| c.id == origin.cluster_id && c.epoch == origin.epoch);
    ensure!(same, "the image is of another cluster than its header says");
    let ahead = image.state.last_applied > origin.log_index;
    ensure!(!ahead, "the image is of another index than its header says");
    target.images().finish(&image_address(&name))?;
    // Below this level, an older version must be able to restore the backup. The image is never compressed, because
    // its size would then depend on how closely a tenant's own records resemble the secrets in it.
    let is_compressed = image.state.feature_level() >= limits::FEATURE_LEVEL_GROWTH;
    if is_compressed {
        target.segments().enable_compression();
    }
    take_segments(source, target, &manifest.files(&entries), is_compressed, sent, &mut progress, report)
        .await?;
    target.put_manifest(&manifest)?;
    target.sweep()?;
    Ok(manifest)
}

async fn take_image(
    mut pieces: Chunks,
    name: &str,
    target: &Target,
    progress: &mut Progress,
    report: &mut impl FnMut(Progress),
) -> anyhow::Result<(Image, ImageFile)> {
    let (files, address) = (target.images(), image_address(name));
    // The rest of an interrupted attempt.
    files.remove(&address, SegmentCopy::Part)?;
    let mut check = ImageCheck::new(Table::is_outside_state);
    let mut hasher = Sha3::default();
    while let Some(frame) = pieces.next().await {
        let frame = frame.context("the image was cut off")?;
        let at = progress.image_bytes;
        progress.image_bytes = at.saturating_add(u64::try_from(frame.len()).unwrap_or(u64::MAX));
        ensure!(progress.image_bytes <= limits::SNAPSHOT_BYTES_MAX, "the image is too large");
        check.take(&frame).context("the image is damaged")?;
        hasher.update(&frame);
        files.append(&address, at, &frame)?;
        report(*progress);
    }
    let image = check.finish().context("the image is damaged")?;
    let sha3 = hasher.finish().to_string();
    Ok((image, ImageFile { bytes: progress.image_bytes, sha3 }))
}

/// Returns the part of a segment's entry that says which files it has.
pub(super) fn segment_entry(segment: &only1mcp_proto::snapshot::Segment) -> anyhow::Result<SegmentEntry> {
    let digest = |bytes: &Bytes| {
        let bytes: Result<[u8; 32], _> = bytes.as_ref().try_into();
        bytes.map(Digest).context("a hash is not 32 bytes long")
    };
    let name = SegmentName {
        first: AuditIndex(segment.first),
        last: AuditIndex(segment.last),
        address: digest(&segment.address)?,
        bytes: segment.bytes,
        hash: digest(&segment.hash)?,
    };
    let costs = segment.costs.as_ref().map(|costs| {
        let (bytes, archived) = (costs.bytes, costs.archived);
        digest(&costs.address).map(|address| CostFileName {
            address,
            bytes,
            archived,
            ..CostFileName::default()
        })
    });
    Ok(SegmentEntry { archived: segment.archived, costs: costs.transpose()?, ..SegmentEntry::new(name) })
}

async fn take_segments(
    source: &dyn Source,
    target: &Target,
    files: &[StoredFile],
    is_compressed: bool,
    (segments, bytes): (&mut usize, &mut u64),
    progress: &mut Progress,
    report: &mut impl FnMut(Progress),
) -> anyhow::Result<()> {
    let present = target.present(files)?;
    let lacking: Vec<&StoredFile> = files.iter().filter(|file| !present.contains(&file.address)).collect();
    progress.segments = lacking.len();
    progress.segment_bytes = lacking.iter().map(|file| file.bytes).sum();
    let ratio = if is_compressed { COMPRESSION_RATIO } else { 1 };
    let needed = (progress.segment_bytes / ratio).saturating_add(MARGIN_BYTES);
    if let Some(free) = target.free_bytes()? {
        ensure!(needed <= free, "the segments need {needed} bytes, {} has {free}", target.location());
    }
    for file in lacking {
        let sent = take_segment(source, target, file, progress, report).await?;
        if file.kind == FileKind::Events {
            *bytes += sent;
            *segments += 1;
        }
        progress.segments_done = progress.segments_done.saturating_add(1);
        report(*progress);
    }
    Ok(())
}
