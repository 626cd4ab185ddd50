//! The format of a file of recordings.
//!
//! Shape: a blob whose payload is the length of the summary (4 bytes, big-endian), a `RecordingFileSummary`, and a
//! `StoredRecordings`. The summary is a frame of its own, so a starting node reads nothing else.

use bytes::Bytes;
use only1mcp_proto::model::{RecordingFileSummary, StoredRecording, StoredRecordings};
use only1mcp_storage::blob::{read_blob, write_blob_with_head};
use only1mcp_storage::{SegmentCopy, Segments, StorageError};
use prost::Message as _;

use crate::name::FileName;

/// The most that the recordings of one file take. A file must fit into a message between nodes.
pub(crate) const FILE_BYTES_MAX: u64 = 4 << 20;
const LENGTH_BYTES: usize = 4;

pub(crate) fn size_bytes(recording: &StoredRecording) -> u64 {
    recording.encoded_len() as u64
}

/// Writes a file durably, and returns its summary.
pub(crate) fn write(
    files: &dyn Segments,
    name: FileName,
    recordings: Vec<StoredRecording>,
) -> Result<RecordingFileSummary, StorageError> {
    let mut summary =
        RecordingFileSummary { from_ms: u64::MAX, first_expiry_ms: u64::MAX, ..Default::default() };
    for recording in &recordings {
        summary.from_ms = summary.from_ms.min(recording.admitted_at_ms);
        summary.to_ms = summary.to_ms.max(recording.admitted_at_ms);
        summary.first_expiry_ms = summary.first_expiry_ms.min(recording.expires_at_ms);
        *summary.bytes_by_tenant.entry(recording.tenant.clone()).or_default() += size_bytes(recording);
    }
    let known = recordings.iter().map(|recording| recording.audit_index).filter(|index| *index > 0);
    summary.first_audit_index = known.min().unwrap_or(0);
    let encoded = summary.encode_to_vec();
    let length = u32::try_from(encoded.len()).unwrap_or(u32::MAX).to_be_bytes();
    let (head, body) = ([length.as_slice(), encoded.as_slice()].concat(), StoredRecordings { recordings });
    let written = write_blob_with_head(files, &name.address(), &head, &body.encode_to_vec());
    if written.is_err() {
        // Otherwise it is removed at the next start.
        let _ = files.remove(&name.address(), SegmentCopy::Part);
    }
    written.map(|()| summary)
}

/// Errors: `Corrupt`, `Io`.
pub(crate) fn read_summary(
    files: &dyn Segments,
    name: FileName,
) -> Result<RecordingFileSummary, StorageError> {
    let read =
        |offset: usize, length: usize| files.read(&name.address(), SegmentCopy::Whole, offset as u64, length);
    let length =
        summary_bytes(&read(0, LENGTH_BYTES)?).ok_or_else(|| corrupt(name, "its head is invalid"))?;
    let encoded = read(LENGTH_BYTES, length)?;
    let summary = RecordingFileSummary::decode(encoded.as_slice()).ok().filter(|_| encoded.len() == length);
    summary.ok_or_else(|| corrupt(name, "its summary is invalid"))
}

/// Errors: `Corrupt`, also if the file does not exist; `Io`.
pub(crate) fn read(files: &dyn Segments, name: FileName) -> Result<Vec<StoredRecording>, StorageError> {
    let payload = read_blob(files, &name.address(), SegmentCopy::Whole)?;
    let mut payload = Bytes::from(payload.ok_or_else(|| corrupt(name, "it does not exist"))?);
    let head =
        summary_bytes(&payload).map(|length| LENGTH_BYTES + length).filter(|head| *head <= payload.len());
    let body = payload.split_off(head.ok_or_else(|| corrupt(name, "its head is invalid"))?);
    Ok(StoredRecordings::decode(body).map_err(|_| corrupt(name, "its body is invalid"))?.recordings)
}

fn summary_bytes(payload: &[u8]) -> Option<usize> {
    let length = u32::from_be_bytes(*payload.first_chunk::<LENGTH_BYTES>()?);
    usize::try_from(length).ok().filter(|_| u64::from(length) <= FILE_BYTES_MAX)
}

fn corrupt(name: FileName, detail: &str) -> StorageError {
    StorageError::Corrupt {
        what: format!("file of recordings {}", name.address()),
        detail: detail.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_storage::{MemDisk, MemOptions};

    use super::*;

    /// Files are kept for up to ten years.
    #[test]
    fn format_is_frozen() {
        let (files, name) = (MemDisk::new(MemOptions::default()).segments(), FileName::new(1, 0));
        let recording = StoredRecording {
            call: Bytes::from_static(&[9]),
            tenant: "t".into(),
            caller_tenant: "c".into(),
            principal: "p".into(),
            admitted_at_ms: 5,
            expires_at_ms: 6,
            content: Some(Default::default()),
            part: "r".into(),
            ..Default::default()
        };
        let summary = write(&files, name, vec![recording.clone()]).unwrap();
        let head = b"\0\0\0\x0d\x08\x05\x10\x05\x18\x06\x22\x05\x0a\x01t\x10\x15";
        let body = b"\x0a\x15\x0a\x01\x09\x12\x01t\x1a\x01c\x22\x01p\x28\x05\x30\x06\x3a\x00\x42\x01r";
        let stored = read_blob(&files, &name.address(), SegmentCopy::Whole).unwrap().unwrap();
        assert_eq!(stored, [head.as_slice(), body.as_slice()].concat());
        assert_eq!(read_summary(&files, name).unwrap(), summary);
        assert_eq!(read(&files, name).unwrap(), [recording]);
    }
}
