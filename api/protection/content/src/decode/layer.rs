//! A decoded text, and the map between its offsets and those of its source.

use crate::bytes::{Offsets, Span};

pub(crate) struct Layer {
    pub(crate) text: String,
    changes: Vec<Change>,
}

struct Change {
    source: Span,
    decoded: Span,
}

impl Layer {
    /// Replaces sorted, disjoint spans with a character or with nothing. Returns `None` if there are none.
    pub(crate) fn new(source: &str, all: impl Iterator<Item = (Span, Option<char>)>) -> Option<Self> {
        let mut all = all.peekable();
        all.peek()?;
        let (mut text, mut changes, mut copied) = (String::with_capacity(source.len()), Vec::new(), 0);
        for (span, character) in all {
            text.push_str(source.part(&(copied..span.start)));
            let start = text.len();
            if let Some(character) = character {
                text.push(character);
            }
            copied = span.end;
            changes.push(Change { source: span, decoded: start..text.len() });
        }
        text.push_str(source.part(&(copied..source.len())));
        Some(Self { text, changes })
    }

    /// Returns the spans of the source that were left out.
    pub(crate) fn removed(&self) -> impl Iterator<Item = &Span> {
        self.changes.iter().filter(|change| change.decoded.is_empty()).map(|change| &change.source)
    }

    /// A span that starts or ends inside a change grows to include it.
    fn map(&self, span: Span, sides: impl Fn(&Change) -> (&Span, &Span)) -> Span {
        let last_before = |offset: usize| {
            let count = self.changes.partition_point(|change| sides(change).0.start < offset);
            self.changes.get(count.checked_sub(1)?).map(&sides)
        };
        let start = match last_before(span.start + 1) {
            Some((from, to)) if span.start < from.end => to.start,
            Some((from, to)) => to.end + (span.start - from.end),
            None => span.start,
        };
        let end =
            last_before(span.end).map_or(span.end, |(from, to)| to.end + span.end.saturating_sub(from.end));
        start..end.max(start)
    }
}

/// A text after any number of decoders.
pub(crate) struct Layers<'t> {
    pub(crate) source: &'t str,
    layers: Vec<Layer>,
}

impl<'t> Layers<'t> {
    pub(crate) fn new(source: &'t str) -> Self {
        Self { source, layers: Vec::new() }
    }

    pub(crate) fn with(mut self, decode: impl FnOnce(&str) -> Option<Layer>) -> Self {
        if let Some(layer) = decode(self.text()) {
            self.push(layer);
        }
        self
    }

    pub(crate) fn push(&mut self, layer: Layer) {
        // Of earlier layers, only the maps are read.
        if let Some(previous) = self.layers.last_mut() {
            previous.text = String::new();
        }
        self.layers.push(layer);
    }

    pub(crate) fn is_changed(&self) -> bool {
        !self.layers.is_empty()
    }

    pub(crate) fn text(&self) -> &str {
        self.layers.last().map_or(self.source, |layer| &layer.text)
    }

    pub(crate) fn to_source(&self, span: Span) -> Span {
        self.layers.iter().rfold(span, |span, layer| layer.map(span, |one| (&one.decoded, &one.source)))
    }

    pub(crate) fn to_decoded(&self, span: Span) -> Span {
        self.layers.iter().fold(span, |span, layer| layer.map(span, |one| (&one.source, &one.decoded)))
    }
}
