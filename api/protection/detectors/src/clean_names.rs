//! Remembers recent member names that have no match and label nothing, since each object of a list repeats them.

const SLOTS: usize = 64;
const NAME_BYTES_MAX: usize = 31;

/// Each name has one slot, where it replaces any other.
pub(crate) struct CleanNames([(u8, [u8; NAME_BYTES_MAX]); SLOTS]);

impl CleanNames {
    pub(crate) fn new() -> Self {
        Self([(0, [0; NAME_BYTES_MAX]); SLOTS])
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        let known = slot(name).and_then(|at| self.0.get(at));
        known.and_then(|(length, bytes)| bytes.get(..usize::from(*length))) == Some(name.as_bytes())
    }

    pub(crate) fn insert(&mut self, name: &str) {
        if let Some((length, bytes)) = slot(name).and_then(|at| self.0.get_mut(at))
            && let (Some(bytes), Ok(count)) = (bytes.get_mut(..name.len()), u8::try_from(name.len()))
        {
            bytes.copy_from_slice(name.as_bytes());
            *length = count;
        }
    }
}

fn slot(name: &str) -> Option<usize> {
    let (first, last) = (usize::from(name.bytes().next()?), usize::from(name.bytes().next_back()?));
    (name.len() <= NAME_BYTES_MAX).then(|| (first * 5 + last * 13 + name.len()) % SLOTS)
}
