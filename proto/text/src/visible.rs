//! Escapes untrusted text for an approver, so that it cannot move the cursor, change the text direction, or hide
//! content. Names in any script stay as they are written.

use crate::spelling::{has_shape, is_right_to_left, is_spelling};

/// Deeper values are not indented further, so that they stay on the screen.
const INDENTS_MAX: usize = 8;

/// Appends the character, or its escape as JSON writes it.
fn push(shown: &mut String, c: char, is_plain: bool) {
    if is_plain {
        return shown.push(c);
    }
    for unit in c.encode_utf16(&mut [0; 2]) {
        shown.push_str(&format!("\\u{unit:04x}"));
    }
}

/// Returns whether `c` is a directional mark beside right-to-left text, where keyboards and directories put them.
fn is_mark_in_name(before: &str, c: char, after: &str) -> bool {
    let is_letter = |c: char| is_right_to_left(c) && c.is_alphabetic();
    matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}')
        && (before.ends_with(is_letter) || after.starts_with(is_letter))
}

/// Returns each character, and whether it can be shown as it is. With `is_code`, nothing may attach to ASCII: there,
/// `rm` before a no-break space must not pass for `rm` before a space.
fn classified(text: &str, is_code: bool) -> impl Iterator<Item = (char, bool)> {
    let mut plain_from = 0;
    text.char_indices().map(move |(at, c)| {
        let end = at + c.len_utf8();
        let (before, after) =
            (text.get(plain_from..at).unwrap_or_default(), text.get(end..).unwrap_or_default());
        let may_attach = !is_code || before.ends_with(|c: char| !c.is_ascii());
        let is_plain = has_shape(c)
            || (may_attach && is_spelling(before, c, after))
            || (!is_code && is_mark_in_name(before, c, after));
        if !is_plain {
            plain_from = end;
        }
        (c, is_plain)
    })
}

/// Returns the text as one line in which nothing is hidden.
pub fn visible(text: &str) -> String {
    let mut shown = String::new();
    classified(text, false).for_each(|(c, is_plain)| push(&mut shown, c, is_plain));
    shown
}

/// Like [`visible`], for a name in a sentence of plain text: a right-to-left name cannot reorder the words around it.
/// The result must not be escaped again.
pub fn isolated(name: &str) -> String {
    let shown = visible(name);
    if shown.contains(is_right_to_left) { format!("\u{2068}{shown}\u{2069}") } else { shown }
}

#[derive(Clone, Copy, Debug)]
pub struct Layout {
    /// One line per value, instead of a single line.
    pub indented: bool,
    /// Escapes all non-ASCII characters, because letters of other scripts can be homoglyphs.
    pub ascii: bool,
}

/// Returns JSON of the same meaning in which every character can be seen. It is not parsed: that would drop one of two
/// members with the same name, and round long numbers, and the upstream gets them as they are.
pub fn visible_json(json: &str, layout: Layout) -> String {
    let mut shown = String::new();
    let (mut depth, mut in_string, mut escaped) = (0_usize, false, false);
    let new_line = |shown: &mut String, depth: usize| {
        if layout.indented {
            shown.push('\n');
            shown.push_str(&"  ".repeat(depth.min(INDENTS_MAX)));
        }
    };
    let mut just_opened = false;
    for (c, is_plain) in classified(json, true) {
        let is_plain = is_plain && (c.is_ascii() || !layout.ascii);
        if in_string {
            in_string = escaped || c != '"';
            escaped = !escaped && c == '\\';
            push(&mut shown, c, is_plain);
            continue;
        }
        if c.is_ascii_whitespace() {
            continue;
        }
        let closes = matches!(c, '}' | ']');
        depth = depth.saturating_sub(usize::from(closes));
        if closes != just_opened {
            new_line(&mut shown, depth);
        }
        push(&mut shown, c, is_plain);
        just_opened = matches!(c, '{' | '[');
        depth += usize::from(just_opened);
        match c {
            '"' => in_string = true,
            ',' => new_line(&mut shown, depth),
            ':' if layout.indented => shown.push(' '),
            _ => {}
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    const SCOTLAND: &str = "🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}";

    #[test]
    fn names_stay_as_written() {
        for name in [
            "森川\u{3000}太郎",
            "葛\u{e0100}城",
            "علی\u{200c}رضا",
            "مُحَمَّد",
            "שָׂרָה",
            "कृष्ण",
            "ශ්\u{200d}රී",
            "രാമന്\u{200d}",
            "สมศักดิ์",
            "សុខ\u{200b}សាន",
            "Nguye\u{302}\u{303}n",
            "de\u{a0}Gaulle",
            "ᠨᠠᠷ\u{180e}ᠠ",
            "👩🏽\u{200d}💻",
            "🏳\u{fe0f}\u{200d}🌈",
            "#\u{fe0f}\u{20e3}",
            SCOTLAND,
        ] {
            assert_eq!(visible(name), name);
        }
    }

    #[test]
    fn what_hides_or_reorders_is_escaped() {
        for hidden in "\n\u{9b}\u{ad}\u{34f}\u{61c}\u{200b}\u{200c}\u{200d}\u{200f}\u{2028}\u{202e}\u{2066}\u{3164}\u{fe0f}\u{e0061}\u{e0100}".chars() {
            assert!(visible(&format!("ad{hidden}min")).bytes().all(|byte| byte.is_ascii_graphic()), "{hidden:?}");
        }
        assert_eq!(visible("ی\u{200c}\u{200c}"), "ی\u{200c}\\u200c");
        assert_eq!(visible("❤\u{fe0f}\u{fe0f}"), "❤\u{fe0f}\\ufe0f");
        assert_eq!(visible("🏴\u{e0067}\u{e007f}"), r"🏴\udb40\udc67\udb40\udc7f");
        assert_eq!(visible(&format!("{SCOTLAND}\u{e0067}")), format!(r"{SCOTLAND}\udb40\udc67"));
        assert_eq!(visible(&format!("e{}", "\u{301}".repeat(20))).matches('\u{301}').count(), 6);
    }

    #[test]
    fn arguments_keep_names_but_not_lookalikes_of_ascii() {
        let shown = visible_json("[\"森\u{3000}कृ\",\"rm\u{a0}x\"]", Layout { indented: false, ascii: false });
        assert_eq!(shown, "[\"森\u{3000}कृ\",\"rm\\u00a0x\"]");
    }

    #[test]
    fn directional_marks_stay_in_names_but_not_in_arguments() {
        for name in ["שרה\u{200f}", "\u{200f}علي", "علي\u{61c}", "שרה\u{200e} (IT)"] {
            assert_eq!(visible(name), name);
            assert!(
                visible_json(&format!("\"{name}\""), Layout { indented: false, ascii: false })
                    .contains("\\u")
            );
        }
        assert_eq!(visible("שרה\u{200f}\u{200f}"), "שרה\u{200f}\\u200f");
    }

    #[test]
    fn only_right_to_left_names_are_isolated() {
        assert_eq!([isolated("Zoë"), isolated("שרה\u{2069}")], ["Zoë", "\u{2068}שרה\\u2069\u{2069}"]);
    }
}
