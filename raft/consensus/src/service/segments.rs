//! Sends other members the segments they lack, one chunk at a time.

use bytes::Bytes;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::limits;
use only1mcp_proto::peer;
use only1mcp_storage::{SegmentCopy, StorageError, StoredFile};
use tonic::Status;

use crate::trail::{self, Trail, TrailError};

/// Returns bytes of a segment or cost file from an offset on; none past its end.
/// Errors: `NotFound` when this node does not have the file, `DataLoss` when its copy is damaged.
pub async fn read_chunk(trail: &Trail, request: &peer::FetchSegmentRequest) -> Result<Bytes, Status> {
    let not_found = || Status::not_found("no such segment here");
    let address = request.address.as_ref().try_into().map(Digest).map_err(|_| not_found())?;
    let here = trail.locate(AuditIndex(request.first), &address);
    let (file, _) = here.filter(|(_, location)| location.is_readable()).ok_or_else(not_found)?;
    let checked = match request.look_first {
        true => trail::check_file(trail.files(), &file, SegmentCopy::Whole).await,
        false => Ok(()),
    };
    let checked = checked.map_err(|error| trail.read_failed(&file, error));
    match checked.and_then(|()| trail.chunk(file.first, &address, request.offset)) {
        Ok(Some(chunk)) => Ok(chunk),
        // The file was replaced or archived meanwhile.
        _ if trail.locate(file.first, &address).is_none_or(|(file, _)| file.archived) => Err(not_found()),
        Ok(None) | Err(TrailError::Lacking { .. }) => Err(not_found()),
        Err(error) => Err(Status::data_loss(error.to_string())),
    }
}

impl Trail {
    /// Returns bytes of a file from `offset` on: none past its end, and `None` if it is not a current file.
    pub(crate) fn chunk(
        &self,
        first: AuditIndex,
        address: &Digest,
        offset: u64,
    ) -> Result<Option<Bytes>, TrailError> {
        self.read_file(first, address, |file| {
            let chunk =
                self.files().read(address, SegmentCopy::Whole, offset, limits::SEGMENT_CHUNK_BYTES_MAX)?;
            if chunk.is_empty() && offset < file.bytes {
                let (what, detail) = (format!("segment {address}"), "the file is truncated".into());
                return Err(StorageError::Corrupt { what, detail });
            }
            Ok(chunk.into())
        })
    }

    /// Runs `read` on a file that is on this node's disk. `None` if the file is not, or no longer, in the list.
    pub(crate) fn read_file<T>(
        &self,
        first: AuditIndex,
        address: &Digest,
        read: impl FnOnce(&StoredFile) -> Result<T, StorageError>,
    ) -> Result<Option<T>, TrailError> {
        let Some((file, location)) = self.locate(first, address) else { return Ok(None) };
        self.ensure_readable(&file, location)?;
        match read(&file) {
            Ok(value) => Ok(Some(value)),
            Err(_) if self.locate(first, address).is_none() => Ok(None),
            Err(error) => Err(self.read_failed(&file, error)),
        }
    }
}
