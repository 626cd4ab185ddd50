//! The index of an archived segment is archived with it, so that a new node can have it without the segment.

use only1mcp_storage::blob::{read_blob, write_blob};
use only1mcp_storage::{SegmentCopy, SegmentName, StorageError};

use super::object::{ObjectError, Objects};
use crate::handle::Handle;
use crate::trail::ArchiveProblem;
use crate::trail::index::index_address;

/// Uploads the index of a segment, unless another member has. Returns false while this node has none.
pub(super) async fn upload(
    handle: &Handle,
    objects: &Objects<'_>,
    name: &SegmentName,
) -> Result<bool, ObjectError> {
    let address = index_address(name);
    let Ok(Some(index)) = read_blob(handle.trail().files(), &address, SegmentCopy::Whole) else {
        handle.indexes().enqueue(name);
        return Ok(false);
    };
    // Members of different versions may build different indexes, and any of them will do.
    match objects.get(address).await {
        Err(error) if error.problem == ArchiveProblem::Unreachable => Err(error),
        Err(_) => objects.ensure(address, index).await.map(|()| true),
        Ok(_) => Ok(true),
    }
}

/// Downloads the index of an archived segment, if the archive has a usable one.
pub(in crate::trail) async fn download(handle: &Handle, name: &SegmentName) -> Result<(), StorageError> {
    let address = index_address(name);
    match async { Objects::open(handle, name.last)?.get(address).await }.await {
        Ok(index) => write_blob(handle.trail().files(), &address, &index),
        Err(ObjectError { problem: ArchiveProblem::Unreachable, cause }) => {
            Err(StorageError::Refused { operation: "download index", detail: cause })
        }
        Err(_) => Ok(()),
    }
}
