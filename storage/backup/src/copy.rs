//! Makes a backup: first the image, which is checked as it arrives, then the segments that the target lacks, and last
//! the manifest.

use std::collections::BTreeSet;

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

use crate::lineage::ensure_related;
use crate::manifest::{self, FORMAT, ImageFile, Manifest, SegmentFile};
use crate::marker::{self, Marker};
use crate::read_back::{self, Scrub, Transferred};
use crate::recordings;
use crate::target::{Target, image_address};
use crate::transfer::{SegmentChunks, take_segment};

pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(500);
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
    /// The wall clock of the host that makes the backup, or log time for a scheduled one.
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

    /// Returns the ids of the files of recordings that are to be included with the last image.
    fn recording_ids(&self) -> BoxFuture<'_, anyhow::Result<Vec<Digest>>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Reads one of those files. It is empty if its recordings have expired.
    fn recording_file(&self, _id: Digest) -> BoxFuture<'_, anyhow::Result<Bytes>> {
        Box::pin(async { Ok(Bytes::new()) })
    }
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
    pub recording_files_done: usize,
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
    report: impl FnMut(Progress),
) -> anyhow::Result<CopySummary> {
    Copier { source, target, without_archived, scrub: None, report, segments_sent: 0, segment_bytes_sent: 0 }
        .run()
        .await
}

/// Works as [`copy`] for a cluster's schedule. The backup is completed only after it has been verified.
pub async fn copy_scheduled(
    source: &dyn Source,
    target: &Target,
    without_archived: bool,
    scrub: &mut Scrub,
    report: impl FnMut(Progress),
) -> anyhow::Result<CopySummary> {
    let scrub = Some(scrub);
    Copier { source, target, without_archived, scrub, report, segments_sent: 0, segment_bytes_sent: 0 }
        .run()
        .await
}

struct Copier<'a, R> {
    source: &'a dyn Source,
    target: &'a Target,
    without_archived: bool,
    /// Present for a scheduled backup.
    scrub: Option<&'a mut Scrub>,
    report: R,
    /// Like the bytes, this includes the attempts that failed.
    segments_sent: usize,
    segment_bytes_sent: u64,
}

impl<R: FnMut(Progress)> Copier<'_, R> {
    async fn run(mut self) -> anyhow::Result<CopySummary> {
        let mut images = 1;
        loop {
            match Box::pin(self.attempt()).await {
                Ok(manifest) => {
                    let Self { segments_sent, segment_bytes_sent, .. } = self;
                    return Ok(CopySummary { manifest, segments_sent, segment_bytes_sent });
                }
                Err(error) if images < IMAGES && error.is::<Replaced>() => {
                    images += 1;
                    sleep(RETRY_PAUSE).await;
                }
                Err(error) => return Err(error),
            }
        }
    }

    async fn attempt(&mut self) -> anyhow::Result<Manifest> {
        let target = self.target;
        let (origin, pieces) = self.source.image().await?;
        let cluster_id = origin.cluster_id.to_string();
        let name = manifest::name(&cluster_id, origin.epoch, origin.log_index);
        let owner =
            if self.scrub.is_some() { marker::schedule_of(&cluster_id) } else { marker::COMMAND.to_owned() };
        let marker = Marker::of_backup(target.place(), &owner)?;
        let outcome = self.store(origin, pieces, &name, &marker).await;
        if outcome.is_err() && target.has(&name).is_ok_and(|is_complete| !is_complete) {
            // No later attempt can use this image. If it stays, it is pruned.
            for copy in [SegmentCopy::Part, SegmentCopy::Whole] {
                let _ = target.images().remove(&image_address(&name), copy);
            }
        }
        outcome
    }

    async fn store(
        &mut self,
        origin: Origin,
        pieces: Chunks,
        name: &str,
        marker: &Marker<'_>,
    ) -> anyhow::Result<Manifest> {
        let (source, target, mut progress) = (self.source, self.target, Progress::default());
        let (image, file) = take_image(pieces, name, target, &mut progress, &mut self.report).await?;
        let (mut manifest, files) = self.describe(origin, &image, file)?;
        ensure_related(target, &manifest)?;
        let listed = source.recording_ids().await?;
        let shared = manifest.addresses().chain(listed.iter().map(recordings::address));
        marker.protect(&shared.chain([image_address(name)]).collect())?;
        target.images().finish(&image_address(name))?;
        drop(image);
        // The image is never compressed, because its size would then depend on how closely a tenant's own records resemble
        // the secrets in it.
        target.segments().enable_compression();
        let present = target.present(&files)?;
        let lacking: Vec<&StoredFile> =
            files.iter().filter(|file| !present.contains(&file.address)).collect();
        self.take_segments(&lacking, &mut progress).await?;
        let recording_ids = self.take_recordings(listed, &present, &mut progress).await?;
        manifest.recordings = recording_ids.iter().map(|id| recordings::address(id).to_string()).collect();
        if let Some(scrub) = &mut self.scrub {
            let transferred = Transferred { files: &files, recording_ids: &recording_ids, present: &present };
            read_back::verify(source, target, &manifest, transferred, scrub, &mut self.report).await?;
        }
        marker.ensure_held()?;
        target.put_manifest(&manifest)?;
        // Pruning may have seen neither the marker nor the manifest.
        marker.ensure_held().or_else(|error| target.delete(name).and(Err(error)))?;
        target.sweep()?;
        Ok(manifest)
    }

    /// Returns the manifest of an image, without recordings, and the files that it needs.
    fn describe(
        &self,
        origin: Origin,
        image: &Image,
        file: ImageFile,
    ) -> anyhow::Result<(Manifest, Vec<StoredFile>)> {
        let cluster =
            image.state.cluster.as_ref().filter(|c| c.id == origin.cluster_id && c.epoch == origin.epoch);
        let cluster = cluster.context("the image is of another cluster than its header says")?;
        let ahead = image.state.last_applied > origin.log_index;
        ensure!(!ahead, "the image is of another index than its header says");
        let entries = image.segments.iter().map(segment_entry).collect::<anyhow::Result<Vec<_>>>()?;
        let costs = entries.iter().filter_map(|entry| entry.costs).filter(|costs| costs.bytes > 0);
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
            without_archived: self.without_archived
                && entries
                    .iter()
                    .any(|entry| entry.archived || entry.costs.is_some_and(|costs| costs.archived)),
            lineage: Some(cluster.lineage().to_string()),
            cost_files: Some(costs.map(|costs| costs.address.to_string()).collect()),
            recordings: Vec::new(),
            scheduled: self.scrub.is_some(),
        };
        let files = manifest.files(&entries);
        Ok((manifest, files))
    }

    async fn take_segments(
        &mut self,
        lacking: &[&StoredFile],
        progress: &mut Progress,
    ) -> anyhow::Result<()> {
        let target = self.target;
        progress.segments = lacking.len();
        progress.segment_bytes = lacking.iter().map(|file| file.bytes).sum();
        let needed = (progress.segment_bytes / COMPRESSION_RATIO).saturating_add(MARGIN_BYTES);
        if let Some(free) = target.free_bytes()? {
            ensure!(needed <= free, "the segments need {needed} bytes, {} has {free}", target.location());
        }
        for file in lacking {
            let sent = take_segment(self.source, target, file, progress, &mut self.report).await?;
            if file.kind == FileKind::Events {
                self.segment_bytes_sent += sent;
                self.segments_sent += 1;
            }
            progress.segments_done = progress.segments_done.saturating_add(1);
            (self.report)(*progress);
        }
        Ok(())
    }

    /// Returns the ids of the files that the target has now.
    async fn take_recordings(
        &mut self,
        listed: Vec<Digest>,
        present: &BTreeSet<Digest>,
        progress: &mut Progress,
    ) -> anyhow::Result<Vec<Digest>> {
        let mut stored = Vec::new();
        for id in listed {
            if present.contains(&recordings::address(&id))
                || recordings::take(self.source, self.target, id).await?
            {
                stored.push(id);
            }
            progress.recording_files_done = stored.len();
            (self.report)(*progress);
        }
        Ok(stored)
    }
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
pub(crate) fn segment_entry(segment: &only1mcp_proto::snapshot::Segment) -> anyhow::Result<SegmentEntry> {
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
