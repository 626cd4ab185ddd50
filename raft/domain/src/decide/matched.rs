//! Bounds what regular expressions read for one decision. Each reads a field once, however many roles, paths and rules
//! have it. INVARIANT: P7

use std::cell::{Cell, RefCell};

use crate::decide::guard::Failures;
use crate::limits;
use crate::model::Pattern;

/// Further results are not kept, so that looking for one stays cheap.
const KEPT_MAX: usize = 32;

#[derive(Default)]
pub(super) struct MatchCache {
    bytes: Cell<usize>,
    /// A field is known by the address of its text, which outlives the decision.
    kept: RefCell<Vec<(usize, Pattern, bool)>>,
}

impl MatchCache {
    /// Errors: patterns may not read so much more, or this one does not compile.
    pub(super) fn test(&self, pattern: &Pattern, text: &str) -> Result<bool, Failures> {
        let (field, mut kept) = (text.as_ptr().addr(), self.kept.borrow_mut());
        if let Some((.., matches)) = kept.iter().find(|(of, by, _)| *of == field && by == pattern) {
            return Ok(*matches);
        }
        let bytes = self.bytes.get().saturating_add(text.len());
        if bytes > limits::PATTERN_INPUT_BYTES_MAX {
            return Err(Failures::ARGUMENT_MISSING);
        }
        self.bytes.set(bytes);
        let matches = pattern.matches(text).ok_or(Failures::BROKEN)?;
        if kept.len() < KEPT_MAX {
            kept.push((field, pattern.clone(), matches));
        }
        Ok(matches)
    }
}
