//! The regular expressions of one check, each compiled once, in bounded time and memory.

use std::collections::HashMap;

use super::regexp::Program;

/// Of all patterns together, in the units of [`Program::new`].
pub(super) const SIZE_MAX: usize = 400_000;

pub(super) struct Patterns<'s> {
    known: HashMap<&'s str, Option<Program>>,
    size_left: usize,
}

impl<'s> Patterns<'s> {
    pub(super) fn new() -> Self {
        Self { known: HashMap::new(), size_left: SIZE_MAX }
    }

    /// `None` for a pattern that is not supported.
    pub(super) fn get(&mut self, pattern: &'s str) -> Option<&Program> {
        self.known.entry(pattern).or_insert_with(|| Program::new(pattern, &mut self.size_left)).as_ref()
    }
}
