//! Reads a tenant's cost records in order: first from the cost files, then from the rows.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::{AuditIndex, Digest, TenantId};
use only1mcp_domain::model::Rewinds;
use only1mcp_domain::time::TimestampMs;
use only1mcp_storage::blob::read_blob;
use only1mcp_storage::{FileKind, SegmentCopy, StorageError, StoredFile};
use parking_lot::{Mutex, MutexGuard};
use tokio::task::yield_now;

use super::file;
use super::loaded::LoadedFile;
use super::rows::tenant_records;
use super::tenants::TenantsOfFiles;
use crate::handle::Handle;
use crate::trail::{Trail, TrailError};

/// The number of files that stay in memory, because readers take a file in several pages.
const LOADED_MAX: usize = 6;

/// A file is identified by its address and by the last rewind that its times reflect.
type Loaded = VecDeque<((Digest, AuditIndex), Arc<LoadedFile>)>;

#[derive(Default)]
pub(in crate::trail) struct CostState {
    loaded: Mutex<Loaded>,
    tenants: Mutex<TenantsOfFiles>,
    pub(super) rewinds: Mutex<Rewinds>,
    /// The number of snapshots that are reading cost rows. No row is deleted meanwhile.
    pub(super) snapshots: AtomicUsize,
}

impl CostState {
    pub(super) fn tenants(&self) -> MutexGuard<'_, TenantsOfFiles> {
        self.tenants.lock()
    }

    pub(super) fn loaded(&self) -> MutexGuard<'_, Loaded> {
        self.loaded.lock()
    }
}

/// The records that one source contributes, and whether a later source can have more.
type Page = (Vec<CostRecord>, bool);

impl Handle {
    /// Returns the log time of the newest cost record that is archived; 0 if none is.
    pub fn costs_archived_until(&self) -> TimestampMs {
        let trail = self.trail();
        let catalog = trail.read();
        let newest = catalog.entries().iter().rev().find_map(|entry| {
            let costs = entry.costs.filter(|costs| costs.archived)?;
            Some(trail.rewinds().corrected(entry.name.last, costs.newest))
        });
        newest.unwrap_or_default()
    }

    /// Returns the tenant's first `limit` cost records from `from` on that were posted before `to`.
    /// Errors: `TrailError`. An error is never hidden by returning fewer records.
    pub async fn cost_records(
        &self,
        tenant: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> Result<Vec<CostRecord>, TrailError> {
        let (trail, mut out) = (self.trail(), Vec::new());
        let rewinds = trail.rewinds();
        let mut place = trail.read().entries().partition_point(|entry| {
            entry.costs.is_some_and(|costs| rewinds.corrected(entry.name.last, costs.newest) < from.at)
        });
        while out.len() < limit {
            let left = limit.saturating_sub(out.len());
            let (records, more) =
                self.with_archive(|| trail.cost_page(place, tenant, from, to, left)).await?;
            out.extend(records);
            if !more {
                break;
            }
            place = place.saturating_add(1);
            yield_now().await;
        }
        Ok(out)
    }
}

impl Trail {
    /// Reads from the cost file of the segment at `place`, or from the rows if that segment has none.
    fn cost_page(
        &self,
        place: usize,
        tenant: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> Result<Page, TrailError> {
        self.ensure_not_installing(from.index)?;
        // While the lock is held, no further records move into a file.
        let catalog = self.read();
        let rewinds = self.rewinds();
        let file = catalog.entries().get(place).and_then(|entry| Some((entry.name.last, entry.costs?)));
        let Some((last, costs)) = file else {
            if place != catalog.with_costs() {
                // A snapshot has replaced the list since the read began.
                return Err(TrailError::Lacking { first: from.index, last: from.index });
            }
            // Rows that have moved may not be deleted yet.
            let (moved, at) = catalog.costs_moved_until();
            let at = rewinds.corrected(moved, at);
            let from = from.max(CostPosition { at, index: AuditIndex(moved.0.saturating_add(1)), part: 0 });
            let rows = tenant_records(tenant, (from, to), moved, &rewinds, limit, |from, to, limit| {
                self.cost_rows(from, to, limit)
            })?;
            return Ok((rows, false));
        };
        drop(catalog);
        if rewinds.corrected(last, costs.oldest) >= to {
            return Ok((Vec::new(), false));
        }
        if costs.bytes == 0 || !self.costs.tenants().may_contain(&costs.address, tenant) {
            return Ok((Vec::new(), true));
        }
        let Some((stored, location)) = self.file_at(place, FileKind::Costs) else {
            return Ok((Vec::new(), true));
        };
        let damaged = |detail| self.cost_file_damaged(&stored, detail);
        let id = (stored.address, rewinds.last_index());
        let cached =
            self.costs.loaded().iter().find_map(|(known, file)| (*known == id).then(|| Arc::clone(file)));
        let file = match cached {
            Some(file) => file,
            None => {
                self.ensure_readable(&stored, location)?;
                let file = LoadedFile::new(self.cost_payload(&stored)?, rewinds, stored.first..=stored.last);
                let file = Arc::new(file.map_err(damaged)?);
                let mut loaded = self.costs.loaded();
                loaded.push_front((id, Arc::clone(&file)));
                loaded.truncate(LOADED_MAX);
                file
            }
        };
        Ok((file.page(tenant, from, to, limit).map_err(damaged)?, true))
    }

    /// Returns the records of one tenant, or of all, in the cost file of the segment at `place`.
    pub(super) fn read_cost_file(
        &self,
        place: usize,
        tenant: Option<&TenantId>,
    ) -> Result<Vec<CostRecord>, TrailError> {
        let Some((stored, location)) = self.file_at(place, FileKind::Costs) else { return Ok(Vec::new()) };
        self.ensure_readable(&stored, location)?;
        file::decode(&self.cost_payload(&stored)?, tenant)
            .map_err(|detail| self.cost_file_damaged(&stored, detail))
    }

    fn cost_payload(&self, stored: &StoredFile) -> Result<Vec<u8>, TrailError> {
        let damaged = |detail: String| self.cost_file_damaged(stored, detail);
        let payload = read_blob(self.files(), &stored.address, SegmentCopy::Whole)
            .map_err(|error| self.read_failed(stored, error))?
            .ok_or_else(|| damaged("it does not exist".into()))?;
        let sections = file::sections(&payload).map_err(damaged)?;
        let tenants: Vec<&[u8]> = sections.iter().map(|(tenant, _)| *tenant).collect();
        self.costs.tenants().insert(stored.address, &tenants);
        Ok(payload)
    }

    fn cost_file_damaged(&self, stored: &StoredFile, detail: String) -> TrailError {
        self.costs.loaded().retain(|((address, _), _)| *address != stored.address);
        self.read_failed(
            stored,
            StorageError::Corrupt { what: format!("cost file {}", stored.address), detail },
        )
    }
}
