//! The regular expressions of one schema, each compiled once, in bounded memory.

use std::collections::HashMap;

use regex_lite::{Regex, RegexBuilder};

/// Sizes that are tried in turn. The first that fits says what a match costs at most.
const SIZES_BYTES: [usize; 3] = [2 << 10, 16 << 10, 128 << 10];
const PATTERN_BYTES_MAX: usize = 4 << 10;
const ALL_BYTES_MAX: usize = 16 << 20;

#[derive(Default)]
pub(super) struct Patterns<'s> {
    known: HashMap<&'s str, Option<(Regex, usize)>>,
    bytes: usize,
}

impl<'s> Patterns<'s> {
    /// Returns the expression and its steps for each byte of a text. `None` for one that is too large, or needs more
    /// than a linear matcher has: look-around, back references, Unicode classes.
    pub(super) fn get(&mut self, pattern: &'s str) -> Option<&(Regex, usize)> {
        let bytes = &mut self.bytes;
        let compile = || {
            SIZES_BYTES.into_iter().filter(|_| pattern.len() <= PATTERN_BYTES_MAX).find_map(|size| {
                *bytes += size;
                (*bytes <= ALL_BYTES_MAX).then_some(())?;
                let regex = RegexBuilder::new(pattern).size_limit(size).build().ok()?;
                // A match keeps the groups for every state.
                *bytes += size * regex.captures_len();
                (*bytes <= ALL_BYTES_MAX).then_some((regex, size >> 11))
            })
        };
        self.known.entry(pattern).or_insert_with(compile).as_ref()
    }
}
