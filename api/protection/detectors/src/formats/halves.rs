//! Finds the value in a match with two automata, which is faster than tracking a group.

use std::ops::Range;

use regex_automata::meta::Regex;
use regex_automata::{Anchored, Input};
use regex_syntax::ParserBuilder;
use regex_syntax::hir::{Hir, HirKind};

use crate::patterns::SECRET_GROUP;

/// A pattern, split before the group of its value.
pub(super) struct Halves {
    lead: Regex,
    value: Regex,
}

impl Halves {
    /// Returns `None` unless the pattern ends with that group.
    pub(super) fn new(pattern: &str) -> Option<Self> {
        let whole = ParserBuilder::new().unicode(false).utf8(false).build().parse(pattern).ok()?;
        let HirKind::Concat(mut parts) = whole.into_kind() else { return None };
        let HirKind::Capture(group) = parts.pop()?.into_kind() else { return None };
        let value = (group.name.as_deref() == Some(SECRET_GROUP)).then_some(&group.sub)?;
        let build = |half: &Hir| {
            let config = Regex::config().utf8_empty(false).auto_prefilter(false).dfa(false);
            Regex::builder().configure(config).build_from_hir(half).ok()
        };
        Some(Self { lead: build(&Hir::concat(parts))?, value: build(value)? })
    }

    /// Returns the group's range, or `None` if it does not follow the preferred match of the first half.
    pub(super) fn value(&self, whole: &[u8]) -> Option<Range<usize>> {
        let input = Input::new(whole).anchored(Anchored::Yes);
        let start = self.lead.search_half(&input)?.offset();
        Some(start..self.value.search_half(&input.range(start..))?.offset())
    }
}
