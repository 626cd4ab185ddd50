//! A Bloom filter that rules out most granted roles for an item, so that a decision reads one or two of a user's
//! grants. It has false positives but no false negatives.

use crate::decide::index::Hashed;
use crate::decide::permissions::PermissionSet;
use crate::decide::split_item;

const WORDS: usize = 16;

/// Three bits for each plain name that a role may cover, and for each upstream that it has a pattern for.
#[derive(Clone, Debug)]
pub(super) struct BloomFilter([u64; WORDS]);

/// The filter bits for an item's name and for its upstream.
#[derive(Clone, Copy)]
pub(super) struct Probe([(usize, u64); 2]);

impl Probe {
    pub(super) fn of(item: Hashed<'_>) -> Self {
        Self([item.tag(), upstream_tag(item.text).unwrap_or(0)].map(place))
    }
}

fn upstream_tag(name: &str) -> Option<u32> {
    split_item(name).map(|(upstream, _)| Hashed::new(upstream).tag())
}

/// Returns the word and the bits in it.
fn place(tag: u32) -> (usize, u64) {
    let bit = |shift: u32| 1 << ((tag >> shift) % u64::BITS);
    ((tag >> 18) as usize % WORDS, bit(0) | bit(6) | bit(12))
}

impl BloomFilter {
    /// `ends`: the permissions of the last role of each path; `None` for a broken path, which concerns every item.
    pub(super) fn new<'a>(ends: impl Iterator<Item = Option<&'a PermissionSet>>) -> Self {
        const OPEN: BloomFilter = BloomFilter([u64::MAX; WORDS]);
        let mut words = [0; WORDS];
        for end in ends {
            let Some(set) = end.filter(|set| !set.is_wide()) else { return OPEN };
            let upstreams = set.globs().map(|glob| glob.as_str().split('*').next().and_then(upstream_tag));
            for tag in set.names().map(Some).chain(upstreams) {
                let Some((at, bits)) = tag.map(place) else { return OPEN };
                words.get_mut(at).into_iter().for_each(|word| *word |= bits);
            }
        }
        Self(words)
    }

    pub(super) fn may_contain(&self, probe: Probe) -> bool {
        probe.0.iter().any(|&(at, bits)| self.0.get(at).is_none_or(|word| word & bits == bits))
    }
}
