//! What tools put before each line of a file: numbers, the signs of a diff, and the marks of quotes and comments.

use super::layer::Layer;
use crate::bytes::{Offsets, Span, is_blank, split};

const NUMBER_DIGITS_MAX: usize = 7;
const ORIGIN_BYTES_MAX: usize = 200;
const SEPARATORS: [&str; 8] = ["\t", "→", ":", "-", "|", " |", "│", " │"];

/// Removes the prefixes that cannot hold a sensitive value.
pub(crate) fn strip(text: &str) -> Option<Layer> {
    strip_with(text, None, |_| 0)
}

/// Also removes the file names of `grep` and the authors of `git blame`.
pub(crate) fn strip_with_origins(text: &str) -> Option<Layer> {
    strip_side(text, None)
}

/// Also removes the lines of a diff that have the sign `omitted`, which leaves one version of the file.
pub(crate) fn strip_side(text: &str, omitted: Option<u8>) -> Option<Layer> {
    strip_with(text, omitted, |line| {
        if starts_with_word(line) { 0 } else { grep_origin(line).or_else(|| blame_origin(line)).unwrap_or(0) }
    })
}

/// Returns what follows `@@ … @@`, which is an earlier line of the file.
pub(crate) fn hunk_heading(text: &str, line: &Span) -> Option<Span> {
    let ranges = text.part(line).strip_prefix("@@")?;
    let heading = ranges.split_once("@@ ").map_or("", |(_, heading)| heading);
    Some(line.end - heading.len()..line.end)
}

pub(crate) fn has_diff(text: &str) -> bool {
    memchr::memchr_iter(b'@', text.as_bytes()).any(|at| text.at(at + 1) == b'@')
}

/// Whether the text is a diff or has numbered lines, whose prefixes need no space after them.
pub(crate) fn may_touch_values(text: &str) -> bool {
    has_diff(text) || text.starts_with("--- ") || text.starts_with("```diff") || number(text).is_some()
}

fn strip_with(text: &str, omitted: Option<u8>, origin: impl Fn(&str) -> usize) -> Option<Layer> {
    memchr::memchr(b'\n', text.as_bytes())?;
    let (mut numbering, mut diff) = (Numbering::default(), Diff::default());
    let mut in_diff = Numbering::default();
    let mut headers = memchr::memmem::find_iter(text.as_bytes(), b"@@ -").peekable();
    let prefixes = split(text, 0..text.len(), b'\n').filter_map(|line| {
        let rest = |start: usize| text.part(&(start..line.end));
        let mut end = line.start + origin(rest(line.start));
        if diff.columns == 0
            && end == line.start
            && matches!(text.at(text.skip(end, is_blank)), b'a'..=b'z' | b'A'..=b'K' | b'M'..=b'Z' | b'"')
            && headers.peek().is_none_or(|at| *at >= line.end)
        {
            // Most lines start as no prefix does. An L may precede a number.
            (numbering.previous, numbering.counts_lines) = (rest(end), None);
            return None;
        }
        // In a hunk that is not numbered itself, a space before a number is the sign of an unchanged line.
        if diff.columns == 0 || diff.is_numbered || text.at(end) != b' ' {
            end += numbering.prefix(rest(end), text.part(&(line.end + 1..text.len())));
        }
        if rest(end).starts_with('>') {
            end += mark(rest(end));
        }
        if rest(end).starts_with("--- ") && text.tail(line.end).starts_with(b"\n+++ ") {
            diff.columns = 0;
        }
        if diff.columns == 0 {
            diff.is_numbered = numbering.counts_lines == Some(true);
        }
        let signs = diff.prefix(rest(end));
        if omitted.is_some_and(|sign| rest(end).head(signs).contains(&sign)) {
            return Some((line.start..text.len().min(line.end + 1), None));
        }
        end += signs;
        if signs > 0 {
            end += origin(rest(end));
            end += in_diff.prefix_from_one(rest(end), text.part(&(line.end + 1 + signs..text.len())));
        }
        // A hunk's header need not start its line, since it may start a JSON string.
        while let Some(at) = headers.next_if(|at| *at < line.end) {
            diff.is_numbered = numbering.counts_lines == Some(true);
            diff.columns = 1 + at - text.skip_back(at, |byte| byte == b'@');
        }
        end += mark(rest(end));
        (end > line.start).then_some((line.start..end, None))
    });
    Layer::new(text, prefixes)
}

#[derive(Default)]
struct Numbering<'t> {
    previous: &'t str,
    /// Whether the numbers of the current block of lines count lines; `None` outside of such a block.
    counts_lines: Option<bool>,
    /// Whether this paragraph has had numbers below a header.
    is_table: bool,
}

impl<'t> Numbering<'t> {
    /// In a hunk, other numbers may be the first column of a table whose header is not shown.
    fn prefix_from_one(&mut self, line: &'t str, following: &str) -> usize {
        if self.counts_lines.is_none() && !matches!(number(line), Some((1, ..))) {
            self.previous = line;
            return 0;
        }
        self.prefix(line, following)
    }

    fn prefix(&mut self, line: &'t str, following: &str) -> usize {
        let previous = std::mem::replace(&mut self.previous, line);
        let Some((value, separator, length)) = number(line) else {
            self.counts_lines = None;
            self.is_table &= !line.trim_ascii().is_empty();
            return 0;
        };
        let counts_lines = *self.counts_lines.get_or_insert_with(|| {
            let next = number(following).map(|(next, ..)| next);
            let has_header =
                previous.split_once(separator).is_some_and(|(name, _)| !name.ends_with(char::is_numeric));
            match separator {
                ":" => next.is_some_and(|next| next > value),
                "-" => next == Some(value + 1) && !line.at(length).is_ascii_digit(),
                "→" => true,
                // Below a header or a rule, the numbers are the first column of a table.
                _ => {
                    self.is_table = has_header || (self.is_table && value > 1);
                    next == Some(value + 1)
                        && !self.is_table
                        && !previous.contains("-+-")
                        && !previous.contains("-|")
                }
            }
        });
        if counts_lines { length } else { 0 }
    }
}

/// Returns the number at the start of a line, its separator, and the length of both.
fn number(line: &str) -> Option<(u32, &'static str, usize)> {
    let start = if line.at(0) == b'L' { 1 } else { line.skip(0, |byte| byte == b' ') };
    let end = line.skip(start, |byte| byte.is_ascii_digit());
    if end == start {
        return None;
    }
    let value = line.get(start..end).filter(|digits| digits.len() <= NUMBER_DIGITS_MAX)?.parse().ok()?;
    let separator = SEPARATORS.into_iter().find(|one| line.tail(end).starts_with(one.as_bytes()))?;
    Some((value, separator, end + separator.len()))
}

#[derive(Default)]
struct Diff {
    /// One for each parent of the commit; zero outside of a hunk.
    columns: usize,
    is_numbered: bool,
}

impl Diff {
    fn prefix(&mut self, line: &str) -> usize {
        let signs = line.head(self.columns);
        if !signs.is_empty() && signs.iter().all(|sign| matches!(sign, b' ' | b'+' | b'-')) {
            return self.columns;
        }
        if !matches!(line.at(0), 0 | b'\\' | b'\r') {
            self.columns = usize::from(
                line.starts_with("@@") || line.starts_with("+++ ") || line.starts_with("```diff"),
            );
        }
        0
    }
}

/// Returns the length of the mark of a quote or comment.
fn mark(line: &str) -> usize {
    let start = line.skip(0, is_blank);
    match line.tail(start) {
        [b'>', ..] => {
            let end = line.skip_back(line.skip(start, |byte| matches!(byte, b'>' | b' ')), is_blank);
            if start == 0 && line.at(end) == b' ' { end + 1 } else { 0 }
        }
        [b'#' | b'*' | b'<' | b';', b' ', next, ..] if *next != b'|' => start + 2,
        [b'/', b'/', b' ', ..] => start + 3,
        [b'-', b'-', b' ', next, ..] if *next != b' ' => start + 3,
        [b'/', b'/', b'/' | b'!', b' ', ..] => start + 4,
        _ => 0,
    }
}

/// Returns the length of `path:12:` or `path-12-`.
fn grep_origin(line: &str) -> Option<usize> {
    let mut is_path = false;
    for (at, byte) in line.bytes().enumerate().take(ORIGIN_BYTES_MAX) {
        if is_path && matches!(byte, b':' | b'-') {
            let end = line.skip(at + 1, |byte| byte.is_ascii_digit());
            if (1..=NUMBER_DIGITS_MAX).contains(&(end - at - 1)) && line.at(end) == byte {
                return Some(end + 1);
            }
        }
        match byte {
            b'.' | b'/' => is_path = true,
            b'_' | b'-' => {}
            _ if byte.is_ascii_alphanumeric() => {}
            _ => return None,
        }
    }
    None
}

/// Returns the length of `commit (author date 12) `.
fn blame_origin(line: &str) -> Option<usize> {
    let commit = line.skip(0, |byte| byte.is_ascii_hexdigit() || byte == b'^');
    if commit < 8 || !line.tail(commit).starts_with(b" (") {
        return None;
    }
    line.find(") ").filter(|end| line.before(*end).is_ascii_digit()).map(|end| end + 2)
}

/// Rules out a path or a commit for most prose, with no branch for each byte.
fn starts_with_word(line: &str) -> bool {
    /// Set in letters, and not in digits, spaces, dots or slashes.
    const LETTER_BITS: u128 = u128::from_le_bytes([0x40; 16]);
    line.as_bytes().first_chunk().is_some_and(|head| {
        let end = (!u128::from_le_bytes(*head) & LETTER_BITS).trailing_zeros() as usize / 8;
        line.at(end) == b' ' && line.at(end + 1) != b'('
    })
}
