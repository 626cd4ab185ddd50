//! Decides from its neighbors whether a character without a shape of its own is part of a spelling, or hides something.
//! Source: Unicode UAX #31, 2.3 (joiners), UTS #37 (ideographic variants) and UTS #51 (emoji).

/// Marks, joiners and special spaces in a row. No script needs more, and a pile of marks covers other lines.
const LONGEST_RUN: usize = 6;
/// The regions whose flags are written with tag characters. Any other tags are hidden text.
const FLAG_REGIONS: [&str; 3] = ["gbeng", "gbsct", "gbwls"];
const BLACK_FLAG: char = '\u{1f3f4}';

/// Returns whether the character can be seen wherever it stands.
pub(crate) fn has_shape(c: char) -> bool {
    // `escape_debug` detects control, format, separator, unassigned and combining characters.
    if c.is_ascii() { !c.is_control() } else { c.escape_debug().len() == 1 && !is_blank(c) }
}

/// Returns whether `c` belongs between `before`, all of which is shown as written, and `after`.
pub(crate) fn is_spelling(before: &str, c: char, after: &str) -> bool {
    if before.chars().rev().take_while(|c| !has_shape(*c)).nth(LONGEST_RUN - 1).is_some() {
        return false;
    }
    let previous = before.chars().next_back().unwrap_or(' ');
    let next = after.chars().next().unwrap_or(' ');
    match c {
        '\u{a0}' | '\u{1680}' | '\u{2000}'..='\u{2009}' | '\u{202f}' | '\u{205f}' | '\u{3000}' => true,
        '\u{200b}' => has_no_spaces(previous) && has_no_spaces(next),
        '\u{200c}' => uses_joiners(previous),
        '\u{200d}' => {
            uses_joiners(previous) || ((is_emoji(previous) || previous == '\u{fe0f}') && is_emoji(next))
        }
        '\u{fe0e}' | '\u{fe0f}' => {
            is_emoji(previous) || (matches!(previous, '0'..='9' | '#' | '*') && next == '\u{20e3}')
        }
        '\u{fe00}'..='\u{fe02}' | '\u{e0100}'..='\u{e011f}' => has_variants(previous),
        '\u{180b}'..='\u{180f}' => {
            matches!((previous, c), ('\u{1820}'..='\u{18aa}', _) | ('\u{180b}'..='\u{180d}', '\u{180e}'))
        }
        '\u{e0061}'..='\u{e007f}' => is_in_flag(before, c, after),
        _ => is_mark(c) && !previous.is_whitespace() && !previous.is_ascii_punctuation(),
    }
}

pub(crate) fn is_right_to_left(c: char) -> bool {
    matches!(u32::from(c), 0x590..=0x8ff | 0xfb1d..=0xfdff | 0xfe70..=0xfefc | 0x1_0800..=0x1_0fff | 0x1_e800..=0x1_efff)
}

/// Letters and marks that count as printable but are invisible.
fn is_blank(c: char) -> bool {
    matches!(u32::from(c), 0x34f | 0x115f | 0x1160 | 0x17b4 | 0x17b5 | 0x2800 | 0x3164 | 0xfe00..=0xfe0f | 0xffa0 | 0x1_6fe4 | 0xe_0000..)
}

fn is_mark(c: char) -> bool {
    // In a string, `escape_debug` leaves a combining character alone unless it comes first.
    !is_blank(c) && String::from_iter(['a', c]).escape_debug().count() == 2
}

/// The right-to-left, Indic and Southeast Asian scripts, Mongolian and Tifinagh.
fn uses_joiners(c: char) -> bool {
    is_right_to_left(c)
        || matches!(u32::from(c), 0x900..=0xdff | 0xf00..=0x109f | 0x1780..=0x1c4f | 0x2d30..=0x2d7f | 0xa800..=0xaaff)
}

/// Thai, Lao, Myanmar and Khmer, which separate words with a zero-width space.
fn has_no_spaces(c: char) -> bool {
    matches!(u32::from(c), 0xe00..=0xeff | 0x1000..=0x109f | 0x1780..=0x17ff)
}

/// Ideographs and Myanmar.
fn has_variants(c: char) -> bool {
    matches!(u32::from(c), 0x1000..=0x109f | 0x3400..=0x9fff | 0xaa60..=0xaa7f | 0xf900..=0xfaff | 0x2_0000..=0x3_ffff)
}

fn is_emoji(c: char) -> bool {
    has_shape(c)
        && matches!(u32::from(c), 0xa9 | 0xae | 0x203c..=0x2b55 | 0x3030 | 0x303d | 0x3297 | 0x3299 | 0x1_f000..=0x1_faff)
}

fn is_in_flag(before: &str, c: char, after: &str) -> bool {
    let base = before.trim_end_matches(|c| matches!(c, '\u{e0061}'..='\u{e007a}'));
    let tags = before.get(base.len()..).unwrap_or_default().chars().chain([c]).chain(after.chars());
    base.ends_with(BLACK_FLAG)
        && FLAG_REGIONS.iter().any(|region| {
            let expected = region.bytes().chain([0x7f]).map(|byte| 0xe_0000 + u32::from(byte));
            tags.clone().take(region.len() + 1).map(u32::from).eq(expected)
        })
}
