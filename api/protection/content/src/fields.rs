//! The values of a text with their labels, through all documents that are nested in it.

use std::borrow::Cow;
use std::ops::Range;

use crate::bytes::{Offsets, Span, shifted};
use crate::decode::base64::{Base64, is_opaque};
use crate::decode::layer::Layers;
use crate::decode::runs::{RUN_BYTES_MIN, runs};
use crate::decode::{characters, escapes, prefixes};
use crate::structure::cells::{Cell, Cells, Style};
use crate::structure::json;
use crate::structure::tokens::{Token, Tokens};
use crate::unread::{LEVELS_MAX, Unread};
use crate::views::{Origin, plain};

/// A decoded value.
pub struct Field<'f> {
    pub text: &'f str,
    /// Its own name or column comes first, and then what its neighbors call it.
    pub labels: &'f [&'f str],
    /// Whether it is a key, a tag or in a table's first row.
    pub is_name: bool,
    pub(crate) origin: Origin<'f>,
}

impl Field<'_> {
    pub fn to_source(&self, range: Range<usize>) -> Range<usize> {
        (self.origin)(range)
    }
}

/// Visits all of a text as disjoint values, in order. Prose is a value too; punctuation and binary data are left out.
pub fn values(text: &str, visit: &mut dyn FnMut(&Field<'_>)) -> Result<(), Unread> {
    let mut reader = Reader { visit, outcome: Ok(()) };
    reader.all(&Field { text, labels: &[], is_name: false, origin: &|span| span }, LEVELS_MAX);
    reader.outcome
}

/// Returns where the strings of JSON are, without its names, or else the cells and elements of a text, in order.
pub fn value_spans(text: &str) -> Vec<Range<usize>> {
    let is_value = |(token, span): &(Token, Span)| *token == Token::String && text.at(span.end + 1) != b':';
    let strings: Vec<_> = Tokens::new(text).filter(is_value).map(|(_, span)| span).collect();
    if strings.is_empty() || (text.starts_with('"') && strings.len() == 1) {
        Cells::delimited(text)
    } else {
        strings
    }
}

/// Returns the labels that the values of a JSON document get from siblings and columns, by where their content starts.
pub fn indirect_labels(json: &str) -> (Vec<(usize, Vec<String>)>, Option<Unread>) {
    let mut cells = Cells::indirect(json);
    json::read(&mut cells);
    let owned =
        |cell: Cell<'_>| (cell.span.start, cell.labels.iter().map(|label| plain(label).into()).collect());
    (cells.found.into_iter().map(owned).collect(), cells.outcome.err())
}

struct Reader<'r> {
    visit: &'r mut dyn FnMut(&Field<'_>),
    outcome: Result<(), Unread>,
}

impl Reader<'_> {
    fn all(&mut self, whole: &Field<'_>, levels_left: usize) {
        let has_structure = whole.text.contains(['\n', '{', '[', '<', '(', '"', '|', '=', '\u{1b}']);
        let Some(left) = levels_left.checked_sub(1).filter(|_| has_structure && !whole.is_name) else {
            return self.leaf(whole, levels_left);
        };
        let layers = Layers::new(whole.text).with(characters::without_controls).with(prefixes::strip);
        let text = layers.text();
        let origin = |span, start| whole.to_source(layers.to_source(shifted(span, start)));
        let prose = |reader: &mut Self, gap: Span| {
            reader.leaf(
                &Field { text: text.part(&gap), origin: &|span| origin(span, gap.start), ..*whole },
                left,
            );
        };
        let cells = Cells::read(text, None);
        self.outcome = self.outcome.and(cells.outcome);
        // The last line of wrapped base64 looks like an assignment, and the others like rows.
        let mut encoded = runs::<RUN_BYTES_MIN>(text).peekable();
        let mut done = 0;
        for cell in &cells.found {
            while encoded.next_if(|run| run.end <= cell.span.start).is_some() {}
            let cuts = |run: &Span| {
                run.start < cell.span.start || (run.start < cell.span.end && cell.span.end + 1 < run.end)
            };
            if cell.span.start < done
                || encoded.peek().is_some_and(|run| cuts(run) && run.len() > 2 * RUN_BYTES_MIN)
            {
                continue;
            }
            prose(self, done..cell.span.start);
            done = cell.span.end;
            let content = cell.content(text);
            with_labels(&cell.labels, |labels| {
                let is_name = cell.style == Style::Name;
                let labels = if labels.is_empty() && !is_name { whole.labels } else { labels };
                let origin = &|span| origin(content.to_source(span), cell.span.start);
                self.all(&Field { text: content.text(), labels, is_name, origin }, left);
            });
        }
        prose(self, done..text.len());
    }

    /// Visits a value without structure, apart from the base64 in it.
    fn leaf(&mut self, whole: &Field<'_>, levels_left: usize) {
        let layers =
            Layers::new(whole.text).with(escapes::decode).with(characters::entities).with(characters::fold);
        if levels_left == 0 && escapes::unescape(layers.text()).is_some() {
            self.outcome = Err(Unread);
        }
        let (text, origin) = (layers.text(), |span| whole.to_source(layers.to_source(span)));
        let words = |reader: &mut Self, part: Span| {
            let (text, origin) = (text.part(&part), &|span| origin(shifted(span, part.start)));
            if text.contains(char::is_alphanumeric) {
                (reader.visit)(&Field { text, origin, ..*whole });
            }
        };
        let mut done = 0;
        for run in runs::<10>(text).filter(|run| run.len() >= RUN_BYTES_MIN || text.before(run.end) == b'=') {
            let encoded = Base64::read(text, run.clone());
            if encoded.is_some() || is_opaque(text.part(&run)) {
                words(self, std::mem::replace(&mut done, run.end)..run.start);
            }
            match (encoded, levels_left.checked_sub(1)) {
                (Some(encoded), Some(left)) => {
                    let origin = &|span| origin(encoded.to_source(span));
                    self.all(&Field { text: &encoded.text, origin, ..*whole }, left);
                }
                (Some(_), None) => self.outcome = Err(Unread),
                (None, _) => {}
            }
        }
        words(self, done..text.len());
    }
}

pub(crate) fn with_labels(written: &[Cow<'_, str>], then: impl FnOnce(&[&str])) {
    let decoded: Vec<Cow<'_, str>> = written.iter().map(|label| plain(label)).collect();
    then(&decoded.iter().map(AsRef::as_ref).collect::<Vec<&str>>());
}
