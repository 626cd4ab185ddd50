//! Adds the quotes that keep a replaced value a scalar: in YAML and TOML a bracket would start a list.

use super::edits::Edit;
use crate::bytes::{Offsets, Span, is_blank, shifted, split};
use crate::structure::pairs::without_properties;

/// Returns the insertions that the sorted `edits` need. A text without a line break is taken for prose.
pub(super) fn around(text: &str, edits: &[Edit]) -> Vec<Edit> {
    let mut all = Vec::new();
    if !text.contains('\n') {
        return all;
    }
    let mut pending = edits.iter().map(|(span, _)| span).peekable();
    let (mut block_column, mut open_column) = (None, None);
    for span in split(text, 0..text.len(), b'\n') {
        let line = text.part(&span).trim_ascii_end();
        let inside = std::iter::from_fn(|| pending.next_if(|edit| edit.start <= span.end));
        let inside: Vec<Span> = inside.map(|edit| edit.start - span.start..edit.end - span.start).collect();
        if line.is_empty() || block_column.is_some_and(|column| line.skip(0, is_blank) > column) {
            continue;
        }
        block_column = None;
        let indent = line.skip(0, is_blank);
        let below_key =
            open_column.take().filter(|column| indent > *column).map(|column| (column, b'-', indent));
        let Some((column, separator, written)) = entry(line).or(below_key) else { continue };
        let start = without_properties(line, written..line.len()).start;
        let start =
            inside.iter().map(|edit| edit.start).find(|at| (written..start).contains(at)).unwrap_or(start);
        open_column = (start == line.len()).then_some(column);
        let key = column..line.skip_back(written, is_blank).saturating_sub(1);
        let is_key_replaced = separator == b':'
            && inside.first().is_some_and(|edit| edit.start == key.start)
            && inside.iter().all(|edit| edit.end <= key.end || edit.start >= written);
        if matches!(line.at(start), b'|' | b'>') {
            block_column = Some(column);
        }
        for scalar in
            is_key_replaced.then_some(key).into_iter().chain(scalars(line, separator, start, &inside))
        {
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
        [b':'] | [b':', b' ', ..] if end > key => Some((key, b':', line.skip(sign + 1, is_blank))),
        [b'=', b' ', ..] if sign > end => Some((key, b'=', line.skip(sign + 1, is_blank))),
        _ => (key > indent).then_some((indent, b'-', key)),
    }
}

/// Returns the unquoted elements with an edit in the `[…]` or `{…}` that opens at `at`.
fn elements(line: &str, mut at: usize, edits: &[Span]) -> Vec<Span> {
    let (mut all, mut start, mut depth, mut quote, mut is_edited) = (Vec::new(), at, 0_usize, None, false);
    let mut edits = edits.iter().skip_while(move |edit| edit.start < at).peekable();
    while at < line.len() {
        if let Some(edit) = edits.next_if(|edit| edit.start <= at) {
            (at, is_edited) = (at.max(edit.end), true);
            continue;
        }
        match line.at(at) {
            b'\\' => at += 1,
            byte if quote.is_some() => quote = quote.filter(|open| *open != byte),
            byte @ (b'"' | b'\'') => quote = Some(byte),
            b':' if line.at(at + 1) != b' ' => {}
            byte @ (b'[' | b'{' | b']' | b'}' | b',' | b':') => {
                let element = line.trimmed(std::mem::replace(&mut start, at + 1)..at);
                if std::mem::take(&mut is_edited) && !line.part(&element).contains(['"', '\'']) {
                    all.push(element);
                }
                depth = depth + usize::from(b"[{".contains(&byte)) - usize::from(b"]}".contains(&byte));
                if depth == 0 {
                    break;
                }
            }
            _ => {}
        }
        at += 1;
    }
    all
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
        None if matches!(line.at(start), b'[' | b'{') => return elements(line, start, edits),
        _ => None,
    };
    whole.into_iter().collect()
}
