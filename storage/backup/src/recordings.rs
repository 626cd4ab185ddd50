//! Files of recordings in a backup. They are blobs beside the segments, and shared between backups in the same way.

use anyhow::Context as _;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::Digest;
use only1mcp_storage::SegmentCopy;
use only1mcp_storage::blob::{BlobKind, read_blob, write_blob};

use crate::copy::Source;
use crate::target::Target;

/// Returns the address in a backup of the file that its node lists as `id`.
pub(crate) fn address(id: &Digest) -> Digest {
    BlobKind::Recordings.address_for(&Sha3::digest(id.0))
}

/// Transfers a file. Returns false if its recordings have expired since it was listed.
pub(crate) async fn take(source: &dyn Source, target: &Target, id: Digest) -> anyhow::Result<bool> {
    let content = source.recording_file(id).await?;
    if !content.is_empty() {
        write_blob(target.segments(), &address(&id), &content)?;
    }
    Ok(!content.is_empty())
}

/// Reads and checks one of the files in [`crate::Manifest::recordings`].
pub fn read_recordings(target: &Target, address: &str) -> anyhow::Result<Vec<u8>> {
    let address = Digest::parse_hex(address).context("its address is invalid")?;
    read_blob(target.segments(), &address, SegmentCopy::Whole)?.context("it is not there")
}
