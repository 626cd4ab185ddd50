//! Moves cost records from rows into cost files, oldest segment first, and removes the files that have expired.
//!
//! Usually a segment gets its cost file when it is closed. The records of segments that an old release closed
//! move afterwards, one segment per step. Each step is durable, so the migration resumes after a restart.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_domain::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_storage::blob::write_blob;
use only1mcp_storage::{CostFileName, FileKind, Rows, SegmentCopy, SegmentEntry, SegmentName};

use super::file;
use super::rows::{key_of, records_between};
use crate::trail::formats::may_convert;
use crate::trail::{Trail, TrailError};

/// Rows deleted in one step.
const ROWS_PER_DELETE: usize = 4_096;

/// Writes the cost file of a segment and reads it back. Returns `None` if an earlier segment has none yet.
// INVARIANT: P1, P6 (rows go only after the file is durable and verified)
pub(in crate::trail) fn write_cost_file(
    trail: &Trail,
    name: &SegmentName,
) -> Result<Option<CostFileName>, TrailError> {
    let (moved, newest_before) = trail.read().costs_moved_until();
    if moved.0.saturating_add(1) != name.first.0 {
        return Ok(None);
    }
    // A snapshot that replaces the rows in between would make the file incomplete.
    let storing = trail.storing();
    if trail.read().costs_moved_until().0 != moved {
        return Ok(None);
    }
    let read = |is_ordered| {
        records_between((moved, newest_before), name.last, is_ordered, usize::MAX, |from, to, limit| {
            trail.cost_rows(from, to, limit)
        })
    };
    let mut records = read(true)?;
    // Checked afterwards, because a rewind can be applied during the read.
    if !trail.rewinds().is_empty() {
        records = read(false)?;
    }
    drop(storing);
    // Later rewinds are left to readers, so that the name is the same on every node.
    let rewinds = trail.rewinds().until(name.last);
    let newest_before = rewinds.corrected(moved, newest_before);
    let times = || records.iter().map(|record| rewinds.corrected(record.audit_index, record.log_time));
    let (Some(oldest), Some(newest)) = (times().min(), times().max()) else {
        return Ok(Some(CostFileName::empty(newest_before)));
    };
    let payload = file::encode(records);
    let costs = CostFileName::of(&payload, oldest, newest.max(newest_before));
    write_blob(trail.files(), &costs.address, &payload)?;
    let entry = SegmentEntry { costs: Some(costs), ..SegmentEntry::new(*name) };
    if let Some(written) = entry.file(FileKind::Costs, name.hash) {
        written.check(trail.files(), SegmentCopy::Whole)?;
    }
    Ok(Some(costs))
}

/// Takes one step of deleting moved rows, moving records or expiring files. Returns false if there was nothing to do.
pub(in crate::trail) fn maintain(trail: &Arc<Trail>, state: &State) -> Result<bool, TrailError> {
    if !may_convert(state) {
        return Ok(false);
    }
    if delete_moved_rows(trail)? {
        return Ok(true);
    }
    // A file has the records of all tenants, so it stays while one of them may need it.
    let before =
        state.costs_kept_back().map(|(_, at)| at).fold(state.retention.costs_expired_before, Ord::min);
    Ok(move_next_segment(trail)? || expire_next_file(trail, before, state.log_time)?)
}

fn delete_moved_rows(trail: &Trail) -> Result<bool, TrailError> {
    if trail.read().cost_rows_deleted {
        return Ok(false);
    }
    let _storing = trail.storing();
    let (moved, _) = trail.read().costs_moved_until();
    // Checked after `moved` was read: a snapshot that begins later does not need these rows.
    if trail.costs.snapshots.load(Ordering::SeqCst) > 0 {
        return Ok(false);
    }
    let is_ordered = trail.rewinds().is_empty();
    let found =
        records_between(Default::default(), moved, is_ordered, ROWS_PER_DELETE, |from, to, limit| {
            trail.stored_costs(from, to, limit)
        })?;
    if found.is_empty() {
        trail.write().cost_rows_deleted = true;
        return Ok(false);
    }
    let rows: Rows = found.iter().map(|record| (key_of(record).0, None)).collect();
    trail.engine().write(rows, false)?;
    Ok(true)
}

fn move_next_segment(trail: &Trail) -> Result<bool, TrailError> {
    let place = trail.read().with_costs();
    let Some(name) = trail.names(place, 1).pop() else { return Ok(false) };
    let Some(costs) = write_cost_file(trail, &name)? else { return Ok(true) };
    trail.update(name.first, Some(name.last), |entry| {
        entry.costs = Some(costs);
        trail.read().with_costs() == place
    })?;
    let left = trail.counts().0.saturating_sub(place.saturating_add(1));
    tracing::info!(
        first = name.first.0,
        last = name.last.0,
        left,
        "moved the cost records of a segment to a file"
    );
    Ok(true)
}

/// Removes the oldest file if all its records were posted before `before`.
fn expire_next_file(trail: &Trail, before: TimestampMs, now: TimestampMs) -> Result<bool, TrailError> {
    let mut catalog = trail.write();
    let files = catalog
        .entries()
        .iter()
        .enumerate()
        .map_while(|(place, entry)| Some((place, entry.name, entry.costs?)));
    let rewinds = trail.rewinds();
    let due = files
        .take_while(|(_, name, costs)| rewinds.corrected(name.last, costs.newest) < before)
        .find(|(.., costs)| costs.bytes > 0);
    let Some((place, name, costs)) = due else { return Ok(false) };
    // The file goes before its name, so that a crash leaves no records behind. Until then it is not read.
    catalog.lacking.insert((place, FileKind::Costs));
    drop(catalog);
    trail.files().remove(&costs.address, SegmentCopy::Part)?;
    trail.files().remove(&costs.address, SegmentCopy::Whole)?;
    trail.update(name.first, Some(name.last), |entry| {
        let Some(current) = entry.costs.filter(|current| current.address == costs.address) else {
            return false;
        };
        entry
            .retired
            .extend(trail.retire(current.address, current.archived, now).filter(|_| current.bytes > 0));
        entry.costs = Some(CostFileName::empty(current.newest));
        true
    })?;
    trail.costs.loaded().clear();
    trail.notify_lacking();
    tracing::info!(first = name.first.0, last = name.last.0, "removed the expired cost records of a segment");
    Ok(true)
}
