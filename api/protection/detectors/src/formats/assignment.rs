//! Reads a name and its value in the notations of configuration files, connection strings, commands and source code.

use std::ops::Range;

pub(super) const NAME_BYTES_MAX: usize = 96;
/// Enough for aligned columns.
const BLANKS_MAX: usize = 64;
/// How far the default of a Terraform variable may be from its name.
const BLOCK_BYTES_MAX: usize = 1024;

const BEFORE_COMMAND_BYTES_MIN: usize = 8;

/// How certain it is that a value is data.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Notation {
    /// An environment variable, an option or a part of a connection string.
    Setting,
    /// A quoted string, or the content of an element or a cell.
    Literal,
    /// The unquoted rest of a line: YAML or INI, but possibly an expression.
    Line,
    /// Unquoted, and followed by more: a log's field, but more often an expression or prose.
    Inline,
}

/// Returns the name that contains the byte at `at`.
pub(super) fn name_around(text: &[u8], at: usize) -> Range<usize> {
    let (before, rest) = text.split_at_checked(at).unwrap_or_default();
    let back = before.iter().rev().take(NAME_BYTES_MAX).take_while(|byte| is_in_name(**byte)).count();
    at - back..at + rest.iter().take_while(|byte| is_in_name(**byte)).count()
}

fn is_in_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.')
}

fn is_quote(byte: u8) -> bool {
    matches!(byte, b'"' | b'\'' | b'`')
}

fn skip_blanks(text: &[u8]) -> &[u8] {
    let blanks = text.iter().take(BLANKS_MAX).take_while(|byte| matches!(byte, b' ' | b'\t')).count();
    text.get(blanks..).unwrap_or_default()
}

/// Returns the value that is assigned to the name at `name`.
pub(super) fn value_of(text: &[u8], name: &Range<usize>) -> Option<(Range<usize>, Notation)> {
    let (before, after) = (text.get(..name.start)?, text.get(name.end..)?);
    let (rest, notation) = skip_operator(before, text.get(name.clone())?, after)?;
    // The prefix of a byte string or a raw string.
    let rest = if let [b'b' | b'r', b'"' | b'\'', ..] = rest { rest.get(1..)? } else { rest };
    let rest =
        if let [b'"', b'"', b'"', ..] | [b'\'', b'\'', b'\'', ..] = rest { rest.get(2..)? } else { rest };
    let start = text.len() - rest.len();
    if let [quote, content @ ..] = rest
        && is_quote(*quote)
    {
        let length = quoted_length(content, *quote);
        let notation = match notation {
            _ if content.get(length) != Some(quote) => Notation::Inline,
            Notation::Setting => Notation::Setting,
            _ => Notation::Literal,
        };
        return Some((start + 1..start + 1 + length, notation));
    }
    let starts_line = matches!(before, [] | [.., b'\n']) || before.ends_with(b"export ");
    let length = bare_length(
        rest,
        starts_line && notation == Notation::Setting,
        matches!(before.last(), Some(b';' | b'?' | b'&' | b',')),
    );
    let ends_line = matches!(skip_blanks(rest.get(length..)?), [] | [b'\r' | b'\n' | b'#' | b'"', ..]);
    if after.starts_with(b">") {
        let is_element = rest.get(length..)?.starts_with(b"</");
        return Some((start..start + length, if is_element { Notation::Literal } else { Notation::Inline }));
    }
    if notation == Notation::Line && !ends_line {
        let ends_sentence = rest.get(..length)?.ends_with(b".");
        return Some((start..start + length - usize::from(ends_sentence), Notation::Inline));
    }
    Some((start..start + length, notation))
}

/// Returns the text from the value on, and the notation that applies if it has no quotes.
fn skip_operator<'t>(before: &[u8], name: &[u8], after: &'t [u8]) -> Option<(&'t [u8], Notation)> {
    let is_option = name.starts_with(b"--");
    let is_variable = !name.iter().any(u8::is_ascii_lowercase);
    let closed = match after {
        [b'"' | b'\'', b')', rest @ ..] if fallback(skip_blanks(rest)).is_some() => rest,
        [b'"' | b'\'', b']', rest @ ..] | [b'"' | b'\'' | b'`', rest @ ..] | [b'*', b'*', rest @ ..] => rest,
        _ => after,
    };
    let operator = skip_blanks(closed);
    let (is_quoted, is_adjacent) = (closed.len() < after.len(), operator.len() == after.len());
    let starts_with_quote = |text: &[u8]| skip_blanks(text).first().copied().is_some_and(is_quote);
    if let Some(rest) = fallback(operator).filter(|_| !is_adjacent && name.iter().any(u8::is_ascii_uppercase))
    {
        return Some((rest, Notation::Literal));
    }
    Some(match operator {
        [b'?', b'=', rest @ ..] => (skip_blanks(rest), Notation::Line),
        [b'{', block @ ..] if before.ends_with(b"variable \"") => (default_in(block)?, Notation::Line),
        // The next element of a list in YAML.
        [b'\n', rest @ ..] | [b'\r', b'\n', rest @ ..] if is_option => (
            skip_blanks(rest)
                .strip_prefix(b"- ")
                .filter(|next| !matches!(next, [b'-', ..] | [b'"' | b'\'', b'-', ..]))?,
            Notation::Line,
        ),
        [b'=', b'=', next, ..] if is_variable && is_adjacent && next.is_ascii_alphanumeric() => {
            (operator.get(1..)?, Notation::Inline)
        }
        [b'=', b'=', ..] | [b':', b':', ..] => return None,
        [b'=', rest @ ..]
            if is_adjacent
                && !rest.starts_with(b">'")
                && !starts_with_quote(rest.strip_prefix(b" ").unwrap_or_default()) =>
        {
            let is_setting = is_variable || is_option || matches!(before.last(), Some(b';' | b'?' | b'&'));
            (rest, if is_setting { Notation::Setting } else { Notation::Line })
        }
        [b'=', b'>', rest @ ..] if !starts_with_quote(rest) => return None,
        [b'=', b'>', rest @ ..]
        | [b':', b'=', rest @ ..]
        | [b':', b'*', b'*', rest @ ..]
        | [b'=', rest @ ..] => (skip_blanks(rest), Notation::Line),
        // As in a URL, an ARN or the output of grep.
        [b':', next, ..] if is_adjacent && !matches!(next, b' ' | b'\t' | b'"' | b'\'') => return None,
        [b':', rest @ ..] => (skip_type(skip_blanks(rest)), Notation::Line),
        [b'>', rest @ ..] if before.ends_with(b"<") && !rest.starts_with(b"<") => (rest, Notation::Line),
        [b',', rest @ ..] if is_quoted && starts_with_quote(rest) => {
            let is_call = is_variable && matches!(before, [.., b'(', _]);
            (is_option || is_call).then_some((skip_blanks(rest), Notation::Literal))?
        }
        _ if is_quoted => (operator.strip_prefix(b"value=")?, Notation::Line),
        [b'|', b' ', rest @ ..] => (skip_blanks(rest), Notation::Inline),
        [b'-', ..] => return None,
        _ if is_adjacent => return None,
        _ if before.ends_with(b"ENV ") || name == b"requirepass" => (operator, Notation::Setting),
        [b'\'', ..] if name.eq_ignore_ascii_case(b"password") => (operator, Notation::Literal),
        _ => is_option.then_some((operator, Notation::Inline))?,
    })
}

/// Returns the string in `|| "…"`, with which source code gives a variable its default.
fn fallback(text: &[u8]) -> Option<&[u8]> {
    let rest = [b"|| ", b"?? ", b"?: ", b"or "].iter().find_map(|operator| text.strip_prefix(*operator))?;
    matches!(rest, [b'"' | b'\'', ..]).then_some(rest)
}

/// Returns the text from the default of a Terraform variable on.
fn default_in(block: &[u8]) -> Option<&[u8]> {
    let near = block.get(..BLOCK_BYTES_MAX).unwrap_or(block);
    let inside = near.get(..memchr::memchr2(b'{', b'}', near).unwrap_or(near.len()))?;
    memchr::memmem::find_iter(inside, b"default")
        .find_map(|at| skip_blanks(block.get(at + "default".len()..)?).strip_prefix(b"="))
        .map(skip_blanks)
}

/// Skips the type in a declaration such as `password: str = "…"`.
fn skip_type(text: &[u8]) -> &[u8] {
    let types = ["str = ", "&str = ", "string = ", "String = "];
    types.iter().find_map(|name| text.strip_prefix(name.as_bytes())).unwrap_or(text)
}

/// Escapes are already decoded, so a quote ends a value only before a delimiter.
fn is_delimiter(next: Option<&u8>) -> bool {
    next.is_none_or(|byte| byte.is_ascii_whitespace() || b",;.:)]}>/<+\"'`\\".contains(byte))
}

pub(super) fn quoted_length(content: &[u8], quote: u8) -> usize {
    let ends = |(at, byte): (usize, &u8)| {
        let is_doubled =
            || at > 0 && content.get(at + 1) == Some(&quote) && !is_delimiter(content.get(at + 2));
        matches!(byte, b'\r' | b'\n')
            || (*byte == quote && is_delimiter(content.get(at + 1)) && !is_doubled())
    };
    content.iter().enumerate().position(ends).unwrap_or(content.len())
}

/// Unless the value `fills_line`, punctuation at its end belongs to the surrounding text.
fn bare_length(text: &[u8], fills_line: bool, may_be_in_row: bool) -> usize {
    let ends = |at: &usize| match text.get(*at..).unwrap_or_default() {
        [b' ' | b'\t' | b'\r' | b'\n' | 0, ..] | [b'<', b'/', ..] | [b',', b'"', ..] => true,
        rest @ [b';' | b'&' | b'|', ..] if ends_command(rest, *at) => true,
        [b'"' | b'\'' | b'`', rest @ ..] => is_delimiter(rest.first()),
        [b',' | b';', rest @ ..] if may_be_in_row && starts_cell(rest) => true,
        [b';' | b'&' | b',', rest @ ..] => !fills_line && starts_parameter(rest),
        _ => false,
    };
    let mut value = text.get(..(0..text.len()).find(ends).unwrap_or(text.len())).unwrap_or_default();
    let has_bracket = value.iter().any(|byte| b"([{".contains(byte));
    while let [head @ .., last] = value
        && !fills_line
        && (b",;".contains(last) || (!has_bracket && b")]}".contains(last)))
    {
        value = head;
    }
    value.len()
}

/// Whether the text starts with an operator of the shell. A password can contain the same bytes, so without a blank,
/// a command must follow a value that is long enough by itself.
fn ends_command(text: &[u8], value_bytes: usize) -> bool {
    let (rest, is_double) = match text {
        [b'&', b'&', rest @ ..] | [b'|', b'|', rest @ ..] => (rest, true),
        [b';', rest @ ..] => (rest, false),
        _ => return false,
    };
    let is_in_command = |byte: &&u8| byte.is_ascii_lowercase() || b"./_-".contains(byte);
    let length = rest.iter().take_while(is_in_command).count();
    let is_command = length > 1
        && match rest.get(length..).unwrap_or_default() {
            [b' ', next, ..] if !b" #".contains(next) => true,
            [] | [b' ' | b'\r' | b'\n' | b'"' | b'\'', ..] | [b'&', b'&', ..] => {
                is_double || rest.starts_with(b"./")
            }
            _ => false,
        };
    rest.starts_with(b" ") || (is_command && value_bytes >= BEFORE_COMMAND_BYTES_MIN)
}

/// Whether a word, a number or a date fills the text up to the next separator or blank.
fn starts_cell(text: &[u8]) -> bool {
    let rest =
        text.split_first().filter(|(first, _)| first.is_ascii_uppercase()).map_or(text, |(_, rest)| rest);
    [u8::is_ascii_lowercase, u8::is_ascii_digit].iter().any(|class| {
        let end = rest.iter().find(|byte| !class(byte) && !b"-_.:@".contains(byte));
        end.is_none_or(|byte| matches!(byte, b',' | b';') || byte.is_ascii_whitespace())
    })
}

fn starts_parameter(text: &[u8]) -> bool {
    let length = text.iter().take_while(|byte| byte.is_ascii_alphabetic() || b"_- ".contains(byte)).count();
    length > 0 && text.get(length) == Some(&b'=')
}
