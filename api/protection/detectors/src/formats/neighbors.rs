//! Secrets that have no mark of their own, and are recognized by what stands next to them.

use std::ops::Range;

use super::checks::{
    AWS_SECRET_BYTES, has_key_material, has_random_case, is_aws_secret, is_base64, is_mixed,
};

/// How far a secret access key may be from its ID.
const AWS_DISTANCE_BYTES_MAX: usize = 256;
/// PEM wraps at 64 characters, OpenSSH at 70.
const FULL_LINE_BYTES_MIN: usize = 64;

/// Returns the secret access keys near an access key ID.
pub(super) fn aws_secrets(text: &[u8], id: &Range<usize>) -> Vec<Range<usize>> {
    let reach = AWS_DISTANCE_BYTES_MAX + AWS_SECRET_BYTES;
    let (mut start, mut found) = (id.start.saturating_sub(reach), Vec::new());
    let window = text.get(start..text.len().min(id.end + reach)).unwrap_or_default();
    for run in window.split(|byte| !is_base64(byte)) {
        let end = start + run.len();
        let is_cut =
            [start.checked_sub(1), Some(end)].iter().flatten().filter_map(|at| text.get(*at)).any(is_base64);
        // An added line of a diff starts with a plus.
        let key = run.strip_prefix(b"+").filter(|key| key.len() == AWS_SECRET_BYTES).unwrap_or(run);
        if !is_cut && is_aws_secret(key) {
            found.push(end - AWS_SECRET_BYTES..end);
        }
        start = end + 1;
    }
    found
}

/// Whether a short text is a whole line of base64, and neither a word nor the end of an abridged sample.
fn is_last_line(above: &[u8], line: &[u8]) -> bool {
    let (above, symbols) = (above.trim_ascii_end(), line.trim_ascii_end());
    line.contains(&b'\n')
        && symbols.len().is_multiple_of(4)
        && (symbols.ends_with(b"=") || is_mixed(symbols) || has_random_case(symbols))
        && !above.ends_with(b"..")
        && !above.ends_with(b"KEY-----")
}

/// Returns where the lines of a private key start, given the text before its footer. The header may be cut off.
pub(super) fn key_start(before: &[u8]) -> Option<usize> {
    let skip_back = |end: usize, class: fn(&u8) -> bool| {
        end - before.get(..end).unwrap_or_default().iter().rev().take_while(|byte| class(byte)).count()
    };
    let mut start = before.len();
    loop {
        let end = skip_back(start, |byte| byte.is_ascii_whitespace() || b"-+>".contains(byte));
        let line = skip_back(end, |byte| is_base64(byte) || *byte == b'=');
        // Only the last line is short. A plus at the end of a line was skipped as a diff's.
        let is_short = start - line < FULL_LINE_BYTES_MIN || end - line < FULL_LINE_BYTES_MIN / 2;
        if line == end || (is_short && start < before.len()) {
            let (above, lines) = before.split_at_checked(start)?;
            return (has_key_material(lines) || is_last_line(above, lines)).then_some(start);
        }
        start = line;
    }
}
