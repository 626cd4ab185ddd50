//! Recently decompressed frames, so that reading a file in small pages decompresses each frame once.
//!
//! A frame is found by its stored bytes, which the reader gets from the disk every time. So the cache never hides
//! damage from a check, and never returns the content of a replaced file.

use std::collections::VecDeque;
use std::sync::Arc;

use only1mcp_domain::ids::Digest;

use super::format::FRAME_BYTES;

/// A reader of a segment uses three frames at a time: header, table and records.
const FRAMES_MAX: usize = 24;
/// The most uncompressed bytes of all frames.
const BYTES_MAX: usize = 8 * FRAME_BYTES;

struct Entry {
    address: Digest,
    offset: u64,
    stored: Vec<u8>,
    bytes: Arc<Vec<u8>>,
}

/// The least recently used frame comes first.
#[derive(Default)]
pub(super) struct FrameCache(VecDeque<Entry>);

impl FrameCache {
    pub fn get(&mut self, address: &Digest, offset: u64, stored: &[u8]) -> Option<Arc<Vec<u8>>> {
        let same =
            |entry: &Entry| entry.offset == offset && entry.address == *address && entry.stored == stored;
        let entry = self.0.remove(self.0.iter().position(same)?)?;
        let bytes = Arc::clone(&entry.bytes);
        self.0.push_back(entry);
        Some(bytes)
    }

    pub fn insert(&mut self, address: Digest, offset: u64, stored: Vec<u8>, bytes: Arc<Vec<u8>>) {
        self.0.push_back(Entry { address, offset, stored, bytes });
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

    #[test]
    fn the_least_recently_used_frame_is_evicted() {
        let (mut cache, address) = (FrameCache::default(), Digest::default());
        let max = FRAMES_MAX as u64;
        (0..max).for_each(|offset| cache.insert(address, offset, vec![1], Arc::default()));
        assert!(cache.get(&address, 0, &[1]).is_some());
        assert!(cache.get(&address, 0, &[2]).is_none(), "the stored bytes have changed");
        cache.insert(address, max, vec![1], Arc::default());
        let missing: Vec<u64> = (0..=max).filter(|at| cache.get(&address, *at, &[1]).is_none()).collect();
        assert_eq!(missing, [1]);
    }

    #[test]
    fn the_bytes_of_all_frames_are_bounded() {
        let (mut cache, address) = (FrameCache::default(), Digest::default());
        cache.insert(address, 0, vec![1], Arc::new(vec![0; BYTES_MAX - 1]));
        cache.insert(address, 1, vec![1], Arc::new(vec![0]));
        assert_eq!(cache.0.len(), 2);
        cache.insert(address, 2, vec![1], Arc::new(vec![0]));
        assert!(cache.get(&address, 0, &[1]).is_none());
    }
}
