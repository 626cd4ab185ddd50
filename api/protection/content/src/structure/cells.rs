//! Collects the values that the formats find on one level of a text.

use std::borrow::Cow;
use std::cmp::Reverse;

use super::{codes, json, markup, pairs, snapshot, sql, tables};
use crate::bytes::{Offsets, Span};
use crate::decode::layer::Layers;
use crate::decode::{characters, escapes};
use crate::unread::{Unread, VALUES_MAX};

pub(super) const LABEL_BYTES_MAX: usize = 128;

pub(crate) type Label<'t> = Cow<'t, str>;

/// How a value is written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Style {
    Name,
    Bare,
    /// Without quotes, after its name on the same line. In source code that is an expression.
    Assigned,
    /// A block scalar or a CDATA section.
    Block,
    Backslashes,
    /// This quote is doubled inside.
    Doubled(u8),
    Entities,
}

pub(crate) struct Cell<'t> {
    /// Without quotes.
    pub(crate) span: Span,
    pub(crate) style: Style,
    pub(crate) labels: Vec<Label<'t>>,
}

impl Cell<'_> {
    pub(crate) fn content<'t>(&self, text: &'t str) -> Layers<'t> {
        Layers::new(text.part(&self.span)).with(|written| match self.style {
            Style::Backslashes => escapes::decode(written),
            Style::Doubled(quote) => escapes::undouble(written, quote),
            Style::Entities => characters::entities(written),
            Style::Name | Style::Bare | Style::Assigned | Style::Block => None,
        })
    }
}

pub(crate) struct Cells<'t> {
    pub(crate) text: &'t str,
    pub(crate) found: Vec<Cell<'t>>,
    pub(crate) outcome: Result<(), Unread>,
    /// The sorted offsets of the labels whose values are wanted; `None` for all values.
    pub(super) focus: Option<&'t [usize]>,
    /// Whether a value's own name is left out of its labels.
    pub(super) is_indirect: bool,
}

impl<'t> Cells<'t> {
    /// Reads all formats. The cells are sorted, the longer first, and may overlap.
    pub(crate) fn read(text: &'t str, focus: Option<&'t [usize]>) -> Self {
        let mut cells = Self { text, found: Vec::new(), outcome: Ok(()), focus, is_indirect: false };
        if !json::read(&mut cells) {
            let of_json = cells.found.len();
            sql::read(&mut cells);
            markup::read(&mut cells);
            codes::read_segments(&mut cells);
            tables::read(&mut cells);
            // The rows of SQL also read as Python's tuples, but without their labels.
            cells.found.rotate_left(of_json);
            pairs::read(&mut cells);
            snapshot::read(&mut cells);
        }
        cells.found.sort_by_key(|cell| (cell.span.start, Reverse(cell.span.end)));
        cells
    }

    /// Reads the formats whose delimiters a replacement could swallow.
    pub(crate) fn delimited(text: &'t str) -> Vec<Span> {
        let mut cells = Self { is_indirect: false, ..Self::indirect(text) };
        markup::read(&mut cells);
        cells.found.retain(|cell| cell.style != Style::Name);
        if cells.found.is_empty() {
            tables::read(&mut cells);
        }
        cells.found.sort_by_key(|cell| cell.span.start);
        cells.found.into_iter().map(|cell| cell.span).collect()
    }

    pub(crate) fn indirect(text: &'t str) -> Self {
        Self { text, found: Vec::new(), outcome: Ok(()), focus: None, is_indirect: true }
    }

    pub(crate) fn focus_in(&self, span: &Span) -> impl Iterator<Item = usize> + use<'t> {
        let (all, end) = (self.focus.unwrap_or_default(), span.end);
        let rest = all.get(all.partition_point(|at| *at < span.start)..).unwrap_or_default();
        rest.iter().copied().take_while(move |at| *at < end)
    }

    pub(super) fn wants(&self, span: &Span) -> bool {
        self.focus.is_none() || self.focus_in(span).next().is_some()
    }

    /// Whether a value can hold a document with a wanted label.
    pub(crate) fn may_nest(&self, span: &Span, style: Style) -> bool {
        !matches!(style, Style::Name | Style::Bare | Style::Assigned)
            && self.focus_in(span).next().is_some()
            && self
                .text
                .part(span)
                .bytes()
                .any(|byte| matches!(byte, b'\\' | b'\n' | b'{' | b'[' | b'<' | b'(' | b'&' | b'|'))
    }

    /// Returns the start of the first paragraph from `start` that has a wanted label.
    pub(super) fn next_paragraph(&self, start: usize) -> usize {
        if self.focus.is_none() {
            return start;
        }
        let Some(label) = self.focus_in(&(start..usize::MAX)).next() else { return self.text.len() };
        let breaks = memchr::memrchr_iter(b'\n', self.text.as_bytes().get(start..label).unwrap_or_default());
        let is_blank_line = |end: &usize| {
            self.text.before(self.text.skip_back(*end, |byte| matches!(byte, b' ' | b'\t' | b'\r' | 0xc)))
                == b'\n'
        };
        breaks.map(|at| start + at).find(is_blank_line).map_or(start, |end| end + 1)
    }

    pub(super) fn label(&self, span: &Span) -> Option<Label<'t>> {
        ((1..=LABEL_BYTES_MAX).contains(&span.len()) && self.wants(span)).then(|| self.text.part(span).into())
    }

    pub(super) fn push(&mut self, span: Span, style: Style, labels: Vec<Label<'t>>) {
        let wants_all = self.focus.is_none() && !self.is_indirect;
        if span.is_empty() || !(wants_all || !labels.is_empty() || self.may_nest(&span, style)) {
            return;
        }
        if self.found.len() < VALUES_MAX {
            self.found.push(Cell { span, style, labels });
        } else {
            self.outcome = Err(Unread);
        }
    }

    pub(super) fn push_name(&mut self, span: Span) {
        self.push(span, Style::Name, Vec::new());
    }
}
