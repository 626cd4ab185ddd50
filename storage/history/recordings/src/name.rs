//! The names of files of recordings.
//!
//! A process numbers the files that it writes. Four neighbors of one level are merged into a file of the next level,
//! and a file of level `n` begins at a multiple of `4^n`. So two files are either disjoint or one contains the other,
//! whichever node merged them, and names alone tell a node what it lacks.
//!
//! Shape: the key of the blob is the process, the first number and the level, each in 8 bytes, big-endian.

use only1mcp_domain::ids::Digest;
use only1mcp_storage::blob::{BlobKey, BlobKind};

/// The number of files that are merged into one.
const FAN_IN: u64 = 4;
/// More files than a process can write.
const LEVEL_MAX: u32 = 24;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct FileName {
    /// The random id of the process that served the calls.
    process: u64,
    first: u64,
    level: u32,
}

impl FileName {
    pub(crate) fn new(process: u64, number: u64) -> Self {
        Self { process, first: number, level: 0 }
    }

    /// Parses what [`FileName::key`] returns.
    pub(crate) fn parse(key: &[u8]) -> Option<Self> {
        let (process, rest) = key.split_first_chunk::<8>()?;
        let (first, level) = rest.split_first_chunk::<8>()?;
        let level = u32::try_from(u64::from_be_bytes(level.try_into().ok()?)).ok()?;
        let name = Self { process: u64::from_be_bytes(*process), first: u64::from_be_bytes(*first), level };
        let is_valid = level <= LEVEL_MAX && name.first < FAN_IN.pow(LEVEL_MAX);
        (is_valid && name.first.is_multiple_of(name.span())).then_some(name)
    }

    /// Returns the name of a blob; `None` if it is of another kind.
    pub(crate) fn of(address: &Digest) -> Option<Self> {
        let (kind, key) = BlobKind::of(address)?;
        Self::parse(&key).filter(|_| kind == BlobKind::Recordings)
    }

    pub(crate) fn key(self) -> BlobKey {
        let words = [self.process, self.first, u64::from(self.level)].map(u64::to_be_bytes);
        words.as_flattened().try_into().unwrap_or_default()
    }

    pub(crate) fn address(self) -> Digest {
        BlobKind::Recordings.address(&self.key())
    }

    /// The number of written files that it stands for.
    fn span(self) -> u64 {
        FAN_IN.pow(self.level)
    }

    /// Returns the file that this one is merged into.
    pub(crate) fn parent(self) -> Option<Self> {
        let level = Some(self.level + 1).filter(|level| *level <= LEVEL_MAX)?;
        Some(Self { first: self.first - self.first % FAN_IN.pow(level), level, ..self })
    }

    /// Returns the files that are merged into this one; none for level 0.
    pub(crate) fn children(self) -> Vec<Self> {
        let Some(level) = self.level.checked_sub(1) else { return Vec::new() };
        (0..FAN_IN)
            .map(|place| Self { first: self.first + place * FAN_IN.pow(level), level, ..self })
            .collect()
    }

    /// Returns a range of names that includes all files that this one contains.
    pub(crate) fn range(self) -> std::ops::Range<Self> {
        Self::new(self.process, self.first)..Self::new(self.process, self.first + self.span())
    }

    /// Whether `other` was merged into this file, directly or not.
    pub(crate) fn contains(self, other: Self) -> bool {
        other.level < self.level && self.range().contains(&other)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_is_frozen() {
        let name = FileName::new(0x0102, 5).parent().unwrap();
        let expected = "6f316d6370726563000000000000010200000000000000040000000000000001";
        assert_eq!(name.address().to_string(), expected);
        assert_eq!(FileName::of(&name.address()), Some(name));
        assert_eq!(FileName::of(&BlobKind::Totals.address(&name.key())), None);
    }

    #[test]
    fn parent_contains_exactly_its_descendants() {
        let parent = FileName::new(7, 21).parent().unwrap().parent().unwrap();
        let contained: Vec<u64> = (0..64).filter(|n| parent.contains(FileName::new(7, *n))).collect();
        assert_eq!(contained, (16..32).collect::<Vec<_>>());
        assert!(
            parent.children().iter().all(|child| child.parent() == Some(parent) && parent.contains(*child))
        );
        assert!(!parent.contains(parent) && !parent.contains(FileName::new(8, 21)));
    }

    #[test]
    fn invalid_names_are_refused() {
        let key = |first: u64, level: u64| [1, first, level].map(u64::to_be_bytes).concat();
        assert!(FileName::parse(&key(0, 24)).is_some());
        for bad in [key(0, 25), key(0, u64::MAX), key(2, 1), key(u64::MAX, 0), vec![0; 23], vec![0; 25]] {
            assert_eq!(FileName::parse(&bad), None, "{bad:?}");
        }
    }
}
