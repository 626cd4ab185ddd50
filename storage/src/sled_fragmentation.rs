//! Decides when sled's file has so much dead space that the rows are copied to a new one.

/// Smaller files are never defragmented. sled allocates 8 MiB at a time, and keeps several such segments in reserve.
const FILE_BYTES_MIN: u64 = 96 << 20;
/// The largest size of the file, as a multiple of its rows' size. A new copy already takes about three times their size.
const OVERHEAD_MAX: u64 = 5;
/// The space that a new copy may take, as a multiple of its rows' size.
const COPY_OVERHEAD_MAX: u64 = 4;

/// Returns whether a disk has room for a copy of the rows. Trying without it could make the Raft log's writes fail.
pub(crate) fn has_room_for_copy(row_bytes: u64, free_bytes: u64) -> bool {
    free_bytes >= row_bytes.saturating_mul(COPY_OVERHEAD_MAX).saturating_add(FILE_BYTES_MIN)
}

pub(crate) struct Fragmentation {
    /// The size of the rows that were written or deleted since the last attempt.
    changed_bytes: u64,
}

impl Fragmentation {
    /// Returns the state of a database that was just opened, whose past is unknown.
    pub fn unknown() -> Self {
        Self { changed_bytes: u64::MAX }
    }

    pub fn record_change(&mut self, bytes: u64) {
        self.changed_bytes = self.changed_bytes.saturating_add(bytes);
    }

    /// Returns whether to defragment now, and if so counts it as attempted. Attempts are at least a quarter of the rows
    /// apart, so that copying stays proportional to writing even if they fail or gain nothing.
    pub fn take_if_due(&mut self, row_bytes: u64, file_bytes: u64) -> bool {
        let is_due = file_bytes > FILE_BYTES_MIN.max(row_bytes.saturating_mul(OVERHEAD_MAX))
            && self.changed_bytes >= row_bytes / 4;
        if is_due {
            self.changed_bytes = 0;
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    #[test]
    fn file_must_exceed_the_minimum_and_five_times_its_rows() {
        let is_due = |rows, file| Fragmentation::unknown().take_if_due(rows, file);
        assert!(!is_due(0, 96 * MIB) && is_due(0, 96 * MIB + 1));
        assert!(!is_due(100 * MIB, 500 * MIB) && is_due(100 * MIB, 500 * MIB + 1));
    }

    #[test]
    fn a_copy_needs_room_for_four_times_its_rows_and_a_reserve() {
        assert!(has_room_for_copy(100 * MIB, 496 * MIB));
        assert!(!has_room_for_copy(100 * MIB, 496 * MIB - 1));
    }

    #[test]
    fn next_attempt_waits_until_a_quarter_of_the_rows_changed() {
        let mut fragmentation = Fragmentation::unknown();
        assert!(fragmentation.take_if_due(100 * MIB, 900 * MIB));
        fragmentation.record_change(25 * MIB - 1);
        assert!(!fragmentation.take_if_due(100 * MIB, 900 * MIB));
        fragmentation.record_change(1);
        assert!(fragmentation.take_if_due(100 * MIB, 900 * MIB));
    }
}
