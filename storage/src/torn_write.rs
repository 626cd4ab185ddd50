//! Distinguishes a torn write, which a crash interrupted, from later bit rot.
//!
//! A disk writes whole sectors. After an interrupted write some sectors are on disk. The others still hold their old
//! content: zeros in a fresh part of a file, or they lie past the end of the file. Damage that shows neither is bit
//! rot.

pub(crate) const SECTOR_BYTES: usize = 512;

/// Whether some sector of `extent` was never written. `extent` starts at `offset` in its file.
pub(crate) fn has_unwritten_sector(extent: &[u8], offset: usize) -> bool {
    let first = SECTOR_BYTES - offset % SECTOR_BYTES;
    let (head, rest) = extent.split_at_checked(first).unwrap_or((extent, &[]));
    std::iter::once(head).chain(rest.chunks(SECTOR_BYTES)).any(is_zero_piece)
}

/// Whether damage from `from` to `to` in `file`, where a whole record begins, includes a sector that was never written.
/// In the first such sector, the bytes before `from` are older.
pub(crate) fn lacks_sector(file: &[u8], from: usize, to: usize) -> bool {
    let first = from.next_multiple_of(SECTOR_BYTES);
    let is_unwritten = |range: std::ops::Range<usize>| file.get(range).is_some_and(is_zero);
    // The whole record may begin with zeros, and so within an unwritten sector.
    (first >= from.saturating_add(HEAD_BYTES_MIN) && is_unwritten(from..first))
        || (first..to).step_by(SECTOR_BYTES).any(|at| is_unwritten(at..at.saturating_add(SECTOR_BYTES)))
}

/// The minimum number of zeros that show an unwritten sector. A record begins with three.
const HEAD_BYTES_MIN: usize = 4;

pub(crate) fn is_zero(bytes: &[u8]) -> bool {
    bytes.iter().all(|b| *b == 0)
}

fn is_zero_piece(piece: &[u8]) -> bool {
    !piece.is_empty() && is_zero(piece)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zeroed_sector_is_found_at_any_offset() {
        let mut extent = vec![7u8; 2_000];
        assert!(!has_unwritten_sector(&extent, 100));
        extent[412..412 + 512].fill(0);
        assert!(has_unwritten_sector(&extent, 100), "the second sector's part");
        assert!(!has_unwritten_sector(&extent, 0), "neither of the two sectors is all zeros");
    }

    #[test]
    fn partial_sectors_at_both_ends_count() {
        let mut extent = vec![7u8; 700];
        extent[..12].fill(0);
        assert!(has_unwritten_sector(&extent, 500));
        let mut extent = vec![7u8; 700];
        extent[512..].fill(0);
        assert!(has_unwritten_sector(&extent, 0));
        assert!(!has_unwritten_sector(&[], 0));
    }

    #[test]
    fn only_wholly_missing_sectors_count_before_a_record() {
        let mut file = vec![7u8; 2_600];
        assert!(!lacks_sector(&file, 100, 1_700));
        file[1_536..1_700].fill(0);
        assert!(!lacks_sector(&file, 100, 1_700), "only part of the last sector is zeros");
        file[1_536..2_048].fill(0);
        assert!(lacks_sector(&file, 100, 2_045), "the whole record begins with three zeros");
        assert!(!lacks_sector(&file, 100, 1_536), "the zeros lie after the damage");
    }

    #[test]
    fn only_the_newer_part_of_the_first_sector_counts() {
        let mut file = vec![7u8; 2_600];
        file[509..512].fill(0);
        assert!(!lacks_sector(&file, 509, 900), "every record begins with three zeros");
        file[508] = 0;
        assert!(lacks_sector(&file, 508, 900));
        assert!(lacks_sector(&file, 508, 509), "the whole record begins with zeros");
        assert!(!lacks_sector(&file, 507, 900));
    }
}
