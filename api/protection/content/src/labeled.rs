//! The values of chosen labels. Structure is read only near those labels, which most texts lack.

use std::cell::OnceCell;

use memchr::memmem;

use crate::bytes::{Offsets, Span, shifted};
use crate::decode::base64::Base64;
use crate::decode::layer::Layers;
use crate::decode::{characters, prefixes};
use crate::fields::{Field, with_labels};
use crate::structure::cells::{Cells, Style};
use crate::unread::{LEVELS_MAX, Unread};
use crate::views::{Origin, plain};

/// How far a passage extends at least on each side of its label.
const MARGIN_BYTES: usize = 160;

/// Visits the decoded forms of one value whose label is known.
pub fn labeled_value(label: &str, text: &str, visit: &mut dyn FnMut(&Field<'_>)) {
    Reader::new(visit).forms(Layers::new(text), Style::Bare, &[&plain(label)], &|span| span);
}

/// A text in which several searches read labels.
pub(crate) struct LabeledText<'t> {
    text: &'t str,
    /// Without the prefixes of its lines, unless it is a diff.
    stripped: OnceCell<Layers<'t>>,
}

impl<'t> LabeledText<'t> {
    pub(crate) fn new(text: &'t str) -> Self {
        Self { text, stripped: OnceCell::new() }
    }

    /// Visits the values of the labels at the offsets `labels`.
    pub(crate) fn read(
        &self,
        labels: &[usize],
        origin: Origin<'_>,
        visit: &mut dyn FnMut(&Field<'_>),
    ) -> Result<(), Unread> {
        let mut reader = Reader::new(visit);
        if prefixes::has_diff(self.text) {
            reader.near(self.text, labels, origin, LEVELS_MAX);
        } else if may_have_values(self.text, labels) {
            reader.in_stripped(
                self.stripped.get_or_init(|| strip(self.text, None)),
                labels,
                origin,
                LEVELS_MAX,
            );
        }
        reader.outcome
    }
}

fn strip(text: &str, omitted: Option<u8>) -> Layers<'_> {
    Layers::new(text).with(characters::without_controls).with(|text| prefixes::strip_side(text, omitted))
}

/// Tries the paragraphs around each label, since in prose and source code few have a value.
fn may_have_values(text: &str, mut labels: &[usize]) -> bool {
    let mut done = 0;
    while let Some(first) = labels.first() {
        let before = text.as_bytes().get(done..first.saturating_sub(MARGIN_BYTES)).unwrap_or_default();
        let start = done
            + memchr::memrchr_iter(b'\n', before).find(|at| text.before(done + at) == b'\n').unwrap_or(0);
        let mut inside = Vec::new();
        while let Some((at, rest)) =
            labels.split_first().filter(|(at, _)| inside.is_empty() || **at < done + MARGIN_BYTES)
        {
            let reach = at + MARGIN_BYTES;
            if reach > done {
                done = memmem::find(text.tail(reach), b"\n\n").map_or(text.len(), |length| reach + length);
            }
            inside.push(at - start);
            labels = rest;
        }
        let passage = text.part(&(start..done));
        // The rows of SQL and HTML may stand far from the names of their columns, and a cell of CSV may have paragraphs.
        let mut is_likely = 2 * passage.len() > text.len()
            || ["TABLE ", "create table ", "</", ",\""].iter().any(|mark| passage.contains(mark));
        if !is_likely {
            Reader::new(&mut |_| is_likely = true).near(passage, &inside, &|span| span, LEVELS_MAX);
        }
        if is_likely {
            return true;
        }
    }
    false
}

struct Reader<'r> {
    visit: &'r mut dyn FnMut(&Field<'_>),
    outcome: Result<(), Unread>,
    /// A diff inside a diff is not split again, or the work would double with each level.
    is_in_diff: bool,
}

impl<'r> Reader<'r> {
    fn new(visit: &'r mut dyn FnMut(&Field<'_>)) -> Self {
        Self { visit, outcome: Ok(()), is_in_diff: false }
    }

    /// Reads the values of the labels at `offsets`. The two versions in a diff are read one by one.
    fn near(&mut self, text: &str, offsets: &[usize], origin: Origin<'_>, levels_left: usize) {
        let was_in_diff = self.is_in_diff;
        let splits = !was_in_diff && prefixes::has_diff(text) && text.contains("\n-") && text.contains("\n+");
        self.is_in_diff |= splits;
        for omitted in if splits { [Some(b'+'), Some(b'-')].as_slice() } else { &[None] } {
            self.in_stripped(&strip(text, *omitted), offsets, origin, levels_left);
        }
        self.is_in_diff = was_in_diff;
    }

    fn in_stripped(
        &mut self,
        layers: &Layers<'_>,
        offsets: &[usize],
        origin: Origin<'_>,
        levels_left: usize,
    ) {
        let offsets: Vec<usize> = offsets.iter().map(|at| layers.to_decoded(*at..*at).start).collect();
        self.cells(
            &Cells::read(layers.text(), Some(&offsets)),
            &|span| origin(layers.to_source(span)),
            levels_left,
        );
    }

    fn cells(&mut self, cells: &Cells<'_>, origin: Origin<'_>, levels_left: usize) {
        self.outcome = self.outcome.and(cells.outcome);
        let mut entered = 0;
        for cell in &cells.found {
            let origin = |span: Span| origin(shifted(span, cell.span.start));
            if !cell.labels.is_empty() {
                with_labels(&cell.labels, |labels| {
                    self.forms(cell.content(cells.text), cell.style, labels, &origin)
                });
            }
            if cell.span.start >= entered && cells.may_nest(&cell.span, cell.style) {
                entered = cell.span.end;
                let content = cell.content(cells.text);
                let inside = cells.focus_in(&cell.span).map(|at| at - cell.span.start);
                let inside: Vec<usize> = inside.map(|at| content.to_decoded(at..at).start).collect();
                match levels_left.checked_sub(1) {
                    Some(left) => {
                        self.near(content.text(), &inside, &|span| origin(content.to_source(span)), left)
                    }
                    None => self.outcome = Err(Unread),
                }
            }
        }
    }

    /// Visits a labeled value, and the text that it encodes in base64.
    fn forms(&mut self, content: Layers<'_>, style: Style, labels: &[&str], origin: Origin<'_>) {
        let content = content.with(characters::without_controls).with(characters::fold);
        let (text, origin) = (content.text(), &|span| origin(content.to_source(span)));
        if let Some(encoded) = Base64::of(text) {
            let origin = &|span| origin(encoded.to_source(span));
            (self.visit)(&Field { text: encoded.text.trim_end(), labels, is_name: false, origin });
        }
        if style != Style::Assigned {
            (self.visit)(&Field { text, labels, is_name: false, origin });
        }
    }
}
