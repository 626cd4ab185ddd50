//! Follows each replacement down to the value that holds it, and encodes it on the way back.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::ops::Range;

use super::quotes;
use crate::bytes::{Offsets, Span, shifted, split};
use crate::decode::base64::Base64;
use crate::decode::layer::Layers;
use crate::decode::runs::runs;
use crate::decode::{escapes, prefixes};
use crate::structure::cells::Cells;
use crate::structure::tokens::{Token, Tokens};
use crate::unread::LEVELS_MAX;

type Wanted<'r> = (Span, &'r str);
pub(super) type Edit = (Span, String);

/// Returns `text` with the sorted, disjoint ranges replaced. A replacement has no quotes or backslashes.
///
/// A number in JSON and a scalar in YAML become strings. A range over several values, or over lines with prefixes, is
/// replaced in each of them. Text in base64 is encoded again. All other bytes stay as they are.
pub fn replace(text: &str, replacements: &[(Range<usize>, &str)]) -> String {
    apply(text, edits(text, replacements, LEVELS_MAX + 1))
}

fn apply(text: &str, mut edits: Vec<Edit>) -> String {
    edits.sort_by_key(|(span, _)| (span.start, span.end));
    let (mut changed, mut copied) = (String::with_capacity(text.len()), 0);
    for (span, replacement) in edits {
        changed.push_str(text.part(&(copied..span.start)));
        changed.push_str(&replacement);
        copied = copied.max(span.end);
    }
    changed + text.part(&(copied..text.len()))
}

fn literal((span, replacement): Wanted<'_>) -> Edit {
    (span, replacement.to_owned())
}

fn edits(source: &str, wanted: &[Wanted<'_>], levels_left: usize) -> Vec<Edit> {
    let Some(left) = levels_left.checked_sub(1) else { return wanted.iter().cloned().map(literal).collect() };
    let layers = Layers::new(source).with(prefixes::strip_with_origins);
    let (text, mut all, mut inner) = (layers.text(), Vec::new(), Vec::new());
    for (span, replacement) in wanted.iter().filter(|(span, _)| !span.is_empty()) {
        let stripped = layers.to_decoded(span.clone());
        let kept = layers.to_source(stripped.clone());
        // What looks like a prefix may be part of the value.
        let ends = [span.start..kept.start.min(span.end), kept.end..span.end];
        if ends.iter().any(|end| source.part(end).contains(char::is_alphanumeric)) {
            all.push(literal((span.clone(), replacement)));
        } else {
            inner.push((stripped, *replacement));
        }
    }
    for (span, replacement) in in_documents(text, &inner, left) {
        let whole = layers.to_source(span.clone());
        if whole.len() == span.len() {
            all.push((whole, replacement));
        } else {
            let lines =
                split(text, span, b'\n').map(|line| text.trimmed(line)).filter(|line| !line.is_empty());
            all.extend(lines.map(|line| (layers.to_source(line), replacement.clone())));
        }
    }
    all
}

fn in_documents(text: &str, wanted: &[Wanted<'_>], levels_left: usize) -> Vec<Edit> {
    let (mut all, mut in_prose, mut quote) = (Vec::new(), Vec::new(), '"');
    // The brackets in a value that starts in prose, such as a password, are no structure.
    let mut taken = 0;
    let (mut open, mut renamed) = (Vec::new(), BTreeMap::<_, usize>::new());
    for (token, span) in Tokens::new(text) {
        if token == Token::Open {
            open.push(span.start);
        } else if token == Token::Close {
            open.pop();
        }
        if token == Token::String {
            quote = char::from(text.before(span.start));
        } else if token == Token::Prose {
            quote = '"';
        }
        let mut inside = overlapping(wanted, &span).filter(move |(one, _)| one.end > taken).peekable();
        let Some((_, first)) = inside.peek() else { continue };
        match token {
            Token::Open | Token::Close => {}
            Token::Prose | Token::Word => {
                for (one, replacement) in inside {
                    let is_word =
                        one.start >= span.start && !text.part(one).contains(['"', '\'', ' ', ',', '\n']);
                    taken = if is_word { one.end } else { one.end.min(span.end) };
                    in_prose.push((one.start.max(span.start)..taken, *replacement));
                }
            }
            Token::Scalar => all.push((span.clone(), format!("{quote}{first}{quote}"))),
            Token::String => {
                let content = Layers::new(text.part(&span)).with(escapes::decode);
                let relative =
                    |one: &Span| one.start.saturating_sub(span.start)..one.end.min(span.end) - span.start;
                let mut inner: Vec<_> =
                    inside.map(|(one, new)| (content.to_decoded(relative(one)), *new)).collect();
                inner.dedup_by(|(next, _), (kept, _)| {
                    next.start = next.start.max(kept.end);
                    Span::is_empty(next)
                });
                let changes = edits(content.text(), &inner, levels_left);
                // A parser keeps only one member of a name.
                if let Some(object) =
                    open.last().filter(|_| text.at(text.skip(span.end + 1, |byte| byte == b' ')) == b':')
                {
                    let count = renamed.entry((*object, apply(content.text(), changes.clone()))).or_default();
                    *count += 1;
                    all.extend((*count > 1).then(|| (span.end..span.end, format!(" ({count})"))));
                }
                all.extend(changes.into_iter().map(|(one, new)| {
                    let escaped = new.replace('\\', "\\\\").replace(quote, &format!("\\{quote}"));
                    (shifted(content.to_source(one), span.start), escaped)
                }));
            }
        }
    }
    if !in_prose.is_empty() {
        let rest = in_base64(text, in_prose, levels_left, &mut all);
        let rest = in_cells(text, rest);
        all.extend(quotes::around(text, &rest));
        all.extend(rest);
    }
    all
}

fn overlapping<'w, 'r>(wanted: &'w [Wanted<'r>], span: &Span) -> impl Iterator<Item = &'w Wanted<'r>> {
    let first = wanted.partition_point(|(one, _)| one.end <= span.start);
    wanted.iter().skip(first).take_while(|(one, _)| one.start < span.end)
}

/// Adds the edits for what lies in base64, and returns the rest.
fn in_base64<'r>(
    text: &str,
    wanted: Vec<Wanted<'r>>,
    levels_left: usize,
    all: &mut Vec<Edit>,
) -> Vec<Wanted<'r>> {
    let mut done = Vec::new();
    for run in runs::<6>(text) {
        let inside: Vec<_> = overlapping(&wanted, &run).collect();
        if !inside.is_empty()
            && inside.iter().all(|(one, _)| run.start <= one.start && one.end <= run.end)
            // An encoded placeholder would look like working credentials.
            && !text.part(&(run.start.saturating_sub(6)..run.start)).eq_ignore_ascii_case("basic ")
            && let Some(encoded) = Base64::read(text, run.clone())
        {
            let inner: Vec<_> =
                inside.iter().map(|(one, new)| (encoded.to_decoded(one.clone()), *new)).collect();
            all.extend(
                encoded.encode_lines(&apply(&encoded.text, edits(&encoded.text, &inner, levels_left))),
            );
            done.extend(inside.iter().map(|(one, _)| one.start));
        }
    }
    wanted.into_iter().filter(|(one, _)| done.binary_search(&one.start).is_err()).collect()
}

/// Splits what spans several cells or elements, so that the delimiters and tags between them stay.
fn in_cells(text: &str, wanted: Vec<Wanted<'_>>) -> Vec<Edit> {
    let (cells, mut all) = (LazyCell::new(|| Cells::delimited(text)), Vec::new());
    for (span, replacement) in wanted {
        let mut start = span.start;
        if text.part(&span).contains([',', ';', '\t', '|', '<', '"']) {
            let first = cells.partition_point(|cell| cell.end <= span.start);
            let mut reached = cells.iter().skip(first).take_while(|cell| cell.start < span.end).peekable();
            while let Some(cell) = reached.next() {
                let gap = cell.end..reached.peek().map_or(span.end, |next| next.start);
                let between = text.part(&gap).trim_ascii();
                let is_tags = between.starts_with(['<', '"']) && between.ends_with(['>', '"']);
                if !gap.is_empty() && (is_tags || !between.contains(char::is_alphanumeric)) {
                    all.push(literal((std::mem::replace(&mut start, gap.end)..gap.start, replacement)));
                }
            }
        }
        all.extend((start < span.end).then(|| literal((start..span.end, replacement))));
    }
    all
}
