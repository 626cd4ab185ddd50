//! Adds the quotes that keep a replaced value a scalar: in YAML and TOML a bracket would start a list.

use super::edits::Edit;
use crate::bytes::{Offsets, Span, is_blank, shifted, split};

/// Returns the insertions that the sorted `edits` need. A text without a line break is taken for prose.
pub(super) fn around(text: &str, edits: &[Edit]) -> Vec<Edit> {
    let mut all = Vec::new();
    if !text.contains('\n') {
        return all;
    }
    let mut pending = edits.iter().map(|(span, _)| span).peekable();
    let mut block_column = None;
    for span in split(text, 0..text.len(), b'\n') {
        let line = text.part(&span).trim_ascii_end();
        let inside = std::iter::from_fn(|| pending.next_if(|edit| edit.start <= span.end));
        let inside: Vec<Span> = inside.map(|edit| edit.start - span.start..edit.end - span.start).collect();
        if line.is_empty() || block_column.is_some_and(|column| line.skip(0, is_blank) > column) {
            continue;
        }
        block_column = None;
        let Some((column, separator, start)) = entry(line) else { continue };
        if matches!(line.at(start), b'|' | b'>') {
            block_column = Some(column);
        }
        for scalar in scalars(line, separator, start, &inside) {
            let written = line.part(&scalar);
            let quote =
                if written.contains(['"', '\\']) && inside.first() != Some(&scalar) { "'" } else { "\"" };
            let Span { start, end } = shifted(scalar, span.start);
            all.extend([(start..start, quote.to_owned()), (end..end, quote.to_owned())]);
        }
    }
    all
}

/// For `key: value`, `- value` and `key = value`, returns the entry's column, its separator, and where the value starts.
fn entry(line: &str) -> Option<(usize, u8, usize)> {
    let indent = line.skip(0, is_blank);
    let mut key = indent;
    while line.tail(key).starts_with(b"- ") {
        key = line.skip(key + 1, is_blank);
    }
    let end =
        line.skip(key, |byte| byte.is_ascii_alphanumeric() || b"_-./\"'".contains(&byte) || byte > 0x7f);
    let sign = line.skip(end, is_blank);
    match line.tail(sign) {
        [b':', b' ', ..] if end > key => Some((key, b':', line.skip(sign + 1, is_blank))),
        [b'=', b' ', ..] if sign > end => Some((key, b'=', line.skip(sign + 1, is_blank))),
        _ => (key > indent).then_some((indent, b'-', key)),
    }
}

/// Returns the scalars in the value at `start` that need quotes after the `edits` of this line.
fn scalars(line: &str, separator: u8, start: usize, edits: &[Span]) -> Vec<Span> {
    let Some(last) = edits.last().filter(|last| last.end <= line.len()) else { return Vec::new() };
    let first = edits.iter().find(|edit| edit.start == start);
    let is_number = |edit: &Span| line.part(edit).bytes().all(|byte| byte.is_ascii_digit());
    let rest = line.part(&(last.end..line.len()));
    let end = last.end + rest.split(" #").next().unwrap_or(rest).trim_ascii_end().len();
    let whole = match first {
        Some(edit) if is_number(edit) && matches!(line.part(&(edit.end..end)), "" | ",") => {
            Some(edit.clone())
        }
        Some(_) if separator != b'=' && !rest.contains(": ") => Some(start..end),
        None if matches!(line.at(start), b'[' | b'{') && !line.contains(['"', '\'']) => {
            let is_element = |edit: &&Span| {
                b"[,:".contains(&line.before(line.skip_back(edit.start, is_blank)))
                    && b"]},".contains(&line.at(line.skip(edit.end, is_blank)))
            };
            return edits.iter().filter(is_element).cloned().collect();
        }
        _ => None,
    };
    whole.into_iter().collect()
}
