//! Recently decompressed frames, so that reading a file in small pages decompresses each frame once.
//!
//! A frame is found by its stored bytes, which the reader gets from the disk every time. So the cache never hides
//! damage from a check, and never returns the content of a replaced file.
//!
//! Background tasks read each new segment once, from front to back. A large frame that has been read to its end is not
//! kept, because they would otherwise keep the cache full. If a first read wants only the end, it either starts a backward
//! scan or comes from a reader that has followed the segment in memory. Such a frame is kept provisionally, one at a time.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use only1mcp_domain::ids::Digest;

use super::format::FRAME_BYTES;

/// A reader of a segment uses three frames at a time: header, table and records.
const FRAMES_MAX: usize = 24;
/// The most uncompressed bytes of all frames.
const BYTES_MAX: usize = 8 * FRAME_BYTES;
/// Frames up to this size, such as a segment's header and table, are always kept.
pub(crate) const SMALL_FRAME_BYTES: usize = 256 << 10;

struct Entry {
    address: Digest,
    offset: u64,
    stored: Vec<u8>,
    bytes: Arc<Vec<u8>>,
    /// Only its end has been read so far.
    is_provisional: bool,
}

/// Whether a read of `wanted` reaches the end of a large frame.
fn finishes(frame: &[u8], wanted: &Range<usize>) -> bool {
    frame.len() > SMALL_FRAME_BYTES && wanted.end >= frame.len()
}

/// The least recently used frame comes first.
#[derive(Default)]
pub(super) struct FrameCache(VecDeque<Entry>);

impl FrameCache {
    pub fn get(
        &mut self,
        address: &Digest,
        offset: u64,
        stored: &[u8],
        wanted: &Range<usize>,
    ) -> Option<Arc<Vec<u8>>> {
        let same =
            |entry: &Entry| entry.offset == offset && entry.address == *address && entry.stored == stored;
        let entry = self.0.remove(self.0.iter().position(same)?)?;
        let bytes = Arc::clone(&entry.bytes);
        if !finishes(&bytes, wanted) {
            self.0.push_back(Entry { is_provisional: false, ..entry });
        }
        Some(bytes)
    }

    pub fn insert(
        &mut self,
        address: Digest,
        offset: u64,
        stored: Vec<u8>,
        bytes: Arc<Vec<u8>>,
        wanted: &Range<usize>,
    ) {
        let is_provisional = finishes(&bytes, wanted);
        if is_provisional {
            if wanted.start == 0 {
                return;
            }
            self.0.retain(|entry| !entry.is_provisional);
        }
        self.0.push_back(Entry { address, offset, stored, bytes, is_provisional });
        while self.0.len() > FRAMES_MAX
            || self.0.iter().map(|entry| entry.bytes.len()).sum::<usize>() > BYTES_MAX
        {
            self.0.pop_front();
        }
    }

    pub fn forget(&mut self, address: &Digest) {
        self.0.retain(|entry| entry.address != *address);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Range<usize> = 0..1;

    #[test]
    fn only_small_frames_are_kept_after_a_forward_read_to_their_end() {
        for (length, kept) in [(SMALL_FRAME_BYTES, 1), (SMALL_FRAME_BYTES + 1, 0)] {
            let (address, frame) = (Digest::default(), Arc::new(vec![0; length]));
            let frames_after = |reads: &[&Range<usize>]| {
                let mut cache = FrameCache::default();
                for wanted in reads {
                    if cache.get(&address, 0, &[1], wanted).is_none() {
                        cache.insert(address, 0, vec![1], frame.clone(), wanted);
                    }
                }
                cache.0.len()
            };
            let (whole, rest) = (0..length, 1..length);
            assert_eq!(frames_after(&[&whole]), kept);
            assert_eq!(frames_after(&[&START, &rest]), kept);
            assert_eq!(frames_after(&[&rest, &START]), 1, "a backward scan");
        }
    }

    #[test]
    fn reads_of_frame_ends_keep_one_frame_and_do_not_evict_a_backward_scan() {
        let (mut cache, address) = (FrameCache::default(), Digest::default());
        let (frame, end) = (Arc::new(vec![0; FRAME_BYTES]), FRAME_BYTES - 1..FRAME_BYTES);
        cache.insert(address, 0, vec![1], frame.clone(), &end);
        assert!(cache.get(&address, 0, &[1], &(end.start - 1..end.start)).is_some());
        (1..=20).for_each(|offset| cache.insert(address, offset, vec![1], frame.clone(), &end));
        assert_eq!(cache.0.iter().map(|entry| entry.offset).collect::<Vec<_>>(), [0, 20]);
    }

    #[test]
    fn the_least_recently_used_frame_is_evicted() {
        let (mut cache, address) = (FrameCache::default(), Digest::default());
        let max = FRAMES_MAX as u64;
        (0..max).for_each(|offset| cache.insert(address, offset, vec![1], Arc::default(), &START));
        assert!(cache.get(&address, 0, &[1], &START).is_some());
        assert!(cache.get(&address, 0, &[2], &START).is_none(), "the stored bytes have changed");
        cache.insert(address, max, vec![1], Arc::default(), &START);
        let missing: Vec<u64> =
            (0..=max).filter(|at| cache.get(&address, *at, &[1], &START).is_none()).collect();
        assert_eq!(missing, [1]);
    }

    #[test]
    fn the_bytes_of_all_frames_are_bounded() {
        let (mut cache, address) = (FrameCache::default(), Digest::default());
        cache.insert(address, 0, vec![1], Arc::new(vec![0; BYTES_MAX - 1]), &START);
        cache.insert(address, 1, vec![1], Arc::new(vec![0]), &START);
        assert_eq!(cache.0.len(), 2);
        cache.insert(address, 2, vec![1], Arc::new(vec![0]), &START);
        assert!(cache.get(&address, 0, &[1], &START).is_none());
    }
}
