//! Fills a file with zeros ahead of its writer. Overwriting allocated blocks changes no metadata, so `fdatasync` waits
//! for one write instead of two. `fallocate` is not enough: the first write to each of its blocks changes metadata too.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

/// How far ahead a file is filled.
pub(crate) const AHEAD_BYTES: u64 = 256 << 10;
/// Writing a group of this size twice costs more than its metadata.
pub(crate) const LARGE_GROUP_BYTES: usize = 32 << 10;
const PAGE_BYTES: u64 = 4_096;

/// Writes zeros from `from` up to `to`, without a sync.
pub(crate) fn write_zeros(file: &File, mut from: u64, to: u64) -> io::Result<()> {
    static ZEROS: [u8; 4_096] = [0; 4_096];
    // Linux caches a larger write as one unit, which makes each later sync of a part of it slower.
    while from < to {
        let end = (from + 1).next_multiple_of(PAGE_BYTES).min(to);
        let zeros = usize::try_from(end - from).ok().and_then(|length| ZEROS.get(..length));
        file.write_all_at(zeros.unwrap_or_default(), from)?;
        from = end;
    }
    Ok(())
}
