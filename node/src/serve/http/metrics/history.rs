//! Metrics of the archive and of the migration of cost records.

use std::fmt;

use super::{Sources, Writer, count_to_f64, to_f64};

impl Sources {
    pub(super) fn history(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let history = self.handle.history();
        let help = "Closed segments that are in the archive and have left this node's disk";
        writer.gauge("audit_segments_archived", help, None, count_to_f64(history.archived))?;
        let help = "Closed segments whose cost records have not moved to a cost file yet";
        writer.gauge("cost_segments_pending", help, None, count_to_f64(history.costs_in_rows))?;
        let help = "Size of the segments downloaded from the archive, before compression";
        writer.gauge("archive_cache", help, Some(&super::Unit::Bytes), to_f64(history.cache_bytes))?;
        let help = "Failed uploads to and downloads from the archive";
        writer.counter("archive_failures", help, history.archive_failures)
    }
}
