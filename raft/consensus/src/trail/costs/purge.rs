//! Removes the records of purged tenants from cost files. The entry that drops a segment's payloads names the file before
//! and after, so a node that lacks the old file knows which one to fetch.

use only1mcp_domain::ids::{AuditIndex, Digest, TenantId};
use only1mcp_domain::model::{CostFileRewrite, PayloadDrop};
use only1mcp_domain::time::TimestampMs;
use only1mcp_storage::blob::{BlobKind, write_blob};
use only1mcp_storage::{CostFileName, FileKind, SegmentCopy, StoredFile};

use super::file;
use crate::trail::{Location, Trail, TrailError};

impl Trail {
    /// Returns the position and the cost file of the segment that begins with `first`.
    /// Errors: `Lacking` if its records have not moved into a file yet.
    fn cost_file_of(&self, first: AuditIndex) -> Result<(usize, CostFileName), TrailError> {
        let catalog = self.read();
        let found =
            catalog.position_of(first).and_then(|place| Some((place, catalog.entries().get(place)?.costs?)));
        found.ok_or(TrailError::Lacking { first, last: first })
    }

    /// Whether the cost file of the segment that begins with `first` has a record of `tenant`.
    pub(in crate::trail) fn has_costs_of(
        &self,
        first: AuditIndex,
        tenant: &TenantId,
    ) -> Result<bool, TrailError> {
        let (place, costs) = self.cost_file_of(first)?;
        let may_contain = self.costs.tenants().may_contain(&costs.address, tenant);
        Ok(may_contain && !self.read_cost_file(place, Some(tenant))?.is_empty())
    }

    /// Computes that file without the records of `purged`, and returns its payload too. `None` if it has none of them.
    pub(in crate::trail) fn costs_without(
        &self,
        first: AuditIndex,
        purged: &[TenantId],
    ) -> Result<Option<(CostFileRewrite, Vec<u8>)>, TrailError> {
        let (place, old) = self.cost_file_of(first)?;
        let (removed, kept): (Vec<_>, Vec<_>) =
            self.read_cost_file(place, None)?.into_iter().partition(|record| purged.contains(&record.tenant));
        if removed.is_empty() {
            return Ok(None);
        }
        let (is_empty, payload) = (kept.is_empty(), file::encode(kept));
        let new = if is_empty {
            CostFileName::empty(old.newest)
        } else {
            CostFileName::of(&payload, old.oldest, old.newest)
        };
        Ok(Some((CostFileRewrite { from: old.address, address: new.address, bytes: new.bytes }, payload)))
    }

    /// Carries out a drop's rewrite of the cost file, unless that is done. `deleted` is a file that the archive no longer has.
    /// A file that the entry does not match is kept.
    pub(in crate::trail) fn purge_costs(
        &self,
        drop: &PayloadDrop,
        deleted: Option<Digest>,
        now: TimestampMs,
    ) -> Result<(), TrailError> {
        let Some(rewrite) = drop.costs else { return Ok(()) };
        let (place, _) = self.cost_file_of(drop.first)?;
        if let Some((old, location)) =
            self.file_at(place, FileKind::Costs).filter(|(old, _)| old.address == rewrite.from)
        {
            // Without the old file, the new one is fetched from another member.
            let is_gone = location == Location::Lacking
                || (location == Location::Archived && deleted == Some(old.address));
            if !is_gone && !self.write_purged_costs(old, rewrite, &drop.rule.purged)? {
                return Ok(());
            }
            // All rows are stored, so that the record of the drop is among them.
            self.update(drop.first, None, |entry| {
                let Some(current) = entry.costs.filter(|current| current.address == rewrite.from) else {
                    return false;
                };
                entry.retired.extend(self.retire(current.address, current.archived, now));
                entry.costs = Some(CostFileName {
                    address: rewrite.address,
                    bytes: rewrite.bytes,
                    archived: false,
                    ..current
                });
                true
            })?;
            self.costs.loaded().clear();
            self.notify_lacking();
            // The file may have expired meanwhile.
            self.remove_unused_costs(&rewrite.address)?;
        }
        self.remove_unused_costs(&rewrite.from)
    }

    // INVARIANT: P6 (read back before the old one goes)
    fn write_purged_costs(
        &self,
        old: StoredFile,
        rewrite: CostFileRewrite,
        purged: &[TenantId],
    ) -> Result<bool, TrailError> {
        let Some((_, payload)) =
            self.costs_without(old.first, purged)?.filter(|(found, _)| *found == rewrite)
        else {
            tracing::error!(code = "RETENTION_MISMATCH", file = %old.address, "a purge does not match this cost file: it is kept");
            return Ok(false);
        };
        if rewrite.bytes > 0 {
            write_blob(self.files(), &rewrite.address, &payload)?;
            let mut new = old;
            (new.address, new.bytes) = (rewrite.address, rewrite.bytes);
            new.check(self.files(), SegmentCopy::Whole)?;
        }
        Ok(true)
    }

    /// An entry could name any file, so only a cost file that no segment refers to is removed.
    fn remove_unused_costs(&self, address: &Digest) -> Result<(), TrailError> {
        let is_used = || {
            self.read()
                .entries()
                .iter()
                .any(|entry| entry.costs.is_some_and(|costs| costs.address == *address))
        };
        for copy in [SegmentCopy::Part, SegmentCopy::Whole] {
            if matches!(BlobKind::of(address), Some((BlobKind::Costs, _)))
                && self.files().size(address, copy)?.is_some()
                && !is_used()
            {
                self.files().remove(address, copy)?;
            }
        }
        Ok(())
    }
}
