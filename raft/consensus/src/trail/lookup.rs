//! Describes the closed segments to the layers above, which derive files from them.

use only1mcp_domain::ids::AuditIndex;
use only1mcp_storage::{FileKind, SegmentName};

use crate::handle::Handle;

impl Handle {
    /// Returns the closed segment that holds the event `index`, and whether its events are on this node's disk.
    pub fn audit_segment_at(&self, index: AuditIndex) -> Option<(SegmentName, bool)> {
        let trail = self.trail();
        let catalog = trail.read();
        let place = catalog.position_of(index)?;
        let file = catalog.file(place, FileKind::Events)?;
        Some((file.segment_name()?, catalog.location(place, &file).is_readable()))
    }

    /// Returns the last event that is in a closed segment; 0 if there is none.
    pub fn audit_closed(&self) -> AuditIndex {
        self.trail().closed().index
    }

    /// Returns a counter that changes when a segment is rewritten, lost or fetched from a member.
    pub fn audit_segment_changes(&self) -> u64 {
        *self.trail().watch_lacking().borrow()
    }
}
