//! Opens a closed segment for those who derive files from it.

use only1mcp_cluster::SegmentPayloads;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_storage::{PayloadReader, StoredFile};

use crate::handle::{Handle, WeakHandle};

struct LocalPayloads {
    reader: PayloadReader,
    file: StoredFile,
    node: WeakHandle,
}

impl SegmentPayloads for LocalPayloads {
    fn next_payload(&mut self) -> Result<Option<(AuditIndex, &[u8])>, String> {
        self.reader.next_payload().map_err(|error| match self.node.upgrade() {
            Some(handle) => handle.trail().read_failed(&self.file, error).to_string(),
            None => error.to_string(),
        })
    }
}

impl Handle {
    /// Opens the version `address` of the segment that begins with `first`; `None` if it is not on this node's disk. It
    /// is never downloaded. A damaged segment is fetched again, as after any other read.
    pub fn audit_payloads(
        &self,
        first: AuditIndex,
        address: Digest,
    ) -> Result<Option<Box<dyn SegmentPayloads>>, String> {
        let trail = self.trail();
        // The lock is held until the file is open, so that it is not deleted meanwhile.
        let catalog = trail.read();
        let found = catalog
            .find(first, &address)
            .filter(|(place, file)| catalog.location(*place, file).is_readable());
        let Some((_, file)) = found else { return Ok(None) };
        let Some(name) = file.segment_name() else { return Ok(None) };
        let opened = PayloadReader::open(trail.files(), &name);
        drop(catalog);
        let reader = opened.map_err(|error| trail.read_failed(&file, error).to_string())?;
        Ok(Some(Box::new(LocalPayloads { reader, file, node: self.downgrade() })))
    }
}
