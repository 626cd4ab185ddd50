//! Transfers one segment or cost file into a backup, and resumes after an interruption.
//!
//! Compressed frames are stored as they arrive: the node authenticated each one when it read it, and hashing their
//! content would take many times as long as copying it. A file that arrives in any other way is verified.

use anyhow::{Context as _, bail, ensure};
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::BoxStream;
use only1mcp_proto::admin::ReadSegmentResponse;
use only1mcp_storage::{CompressedFrame, PartWriter, SegmentCopy, StorageError, StoredFile};
use tokio::time::sleep;

use crate::copy::{Progress, RETRY_PAUSE, Replaced, Source};
use crate::target::Target;

/// The number of attempts for one segment that may fail in a row without any progress.
const ATTEMPTS: u32 = 5;

/// The next bytes of a file.
#[derive(Debug)]
pub enum SegmentChunk {
    Plain(Bytes),
    Compressed(CompressedFrame),
}

pub type SegmentChunks = BoxStream<'static, anyhow::Result<SegmentChunk>>;

impl From<ReadSegmentResponse> for SegmentChunk {
    fn from(ReadSegmentResponse { chunk, uncompressed_bytes }: ReadSegmentResponse) -> Self {
        match uncompressed_bytes {
            0 => Self::Plain(chunk),
            _ => Self::Compressed(CompressedFrame { payload: chunk, uncompressed_bytes }),
        }
    }
}

impl SegmentChunk {
    pub fn uncompressed_bytes(&self) -> u64 {
        match self {
            Self::Plain(bytes) => u64::try_from(bytes.len()).unwrap_or(u64::MAX),
            Self::Compressed(frame) => u64::from(frame.uncompressed_bytes),
        }
    }
}

/// Continues a segment where an earlier attempt stopped. Returns the number of bytes that were sent this time.
pub(crate) async fn take_segment(
    source: &dyn Source,
    target: &Target,
    file: &StoredFile,
    progress: &mut Progress,
    report: &mut impl FnMut(Progress),
) -> anyhow::Result<u64> {
    let files = target.segments();
    let mut attempts = 0;
    let mut sent: u64 = 0;
    let mut restarted = false;
    loop {
        let have = files.size(&file.address, SegmentCopy::Part)?.unwrap_or(0);
        let mut needs_check = true;
        if have < file.bytes {
            match take_chunks(source, target, file, have, progress, report).await {
                Ok(compressed_bytes) => {
                    sent = sent.saturating_add(file.bytes - have);
                    needs_check = compressed_bytes != file.bytes;
                }
                Err(error) if error.is::<Replaced>() => {
                    // The rest of this segment does not exist any more.
                    files.remove(&file.address, SegmentCopy::Part)?;
                    return Err(error);
                }
                Err(error) => {
                    let now = files.size(&file.address, SegmentCopy::Part)?.unwrap_or(0);
                    sent = sent.saturating_add(now.saturating_sub(have));
                    attempts = if now > have { 0 } else { attempts + 1 };
                    if attempts >= ATTEMPTS {
                        return Err(error.context(format!("segment {} was not sent", file.address)));
                    }
                    sleep(RETRY_PAUSE).await;
                    continue;
                }
            }
        }
        match if needs_check { file.check(files, SegmentCopy::Part) } else { Ok(()) } {
            Ok(()) => {
                files.finish(&file.address)?;
                return Ok(sent);
            }
            // Parts from several attempts may not fit together: fetch the whole segment once more.
            Err(StorageError::Corrupt { .. } | StorageError::Version { .. }) if !restarted => {
                files.remove(&file.address, SegmentCopy::Part)?;
                restarted = true;
            }
            Err(error) => {
                files.remove(&file.address, SegmentCopy::Part)?;
                return Err(error).context(format!("segment {} arrived damaged", file.address));
            }
        }
    }
}

/// Receives the rest of a file. Returns how many of its bytes arrived in compressed frames.
async fn take_chunks(
    source: &dyn Source,
    target: &Target,
    file: &StoredFile,
    from: u64,
    progress: &mut Progress,
    report: &mut impl FnMut(Progress),
) -> anyhow::Result<u64> {
    let mut chunks = source.segment(file, from).await?;
    let mut part = PartWriter::open(target.segments(), file.address)?;
    let mut compressed_bytes = 0;
    let received = async {
        while let Some(chunk) = chunks.next().await {
            let chunk = chunk?;
            let bytes = chunk.uncompressed_bytes();
            let end = part.position().saturating_add(bytes);
            if bytes == 0 || end > file.bytes {
                bail!("{end} bytes arrived instead of {}", file.bytes);
            }
            match chunk {
                SegmentChunk::Plain(plain) => part.push(&plain)?,
                SegmentChunk::Compressed(frame) => {
                    part.push_frame(&frame)?;
                    compressed_bytes += bytes;
                }
            }
            progress.segment_bytes_done = progress.segment_bytes_done.saturating_add(bytes);
            report(*progress);
        }
        Ok(())
    }
    .await;
    part.flush()?;
    received?;
    ensure!(part.position() == file.bytes, "the segment was cut off");
    Ok(compressed_bytes)
}
