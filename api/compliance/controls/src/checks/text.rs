//! Decides whether a text field is filled in.

/// Characters that count as printable but show nothing: Hangul fillers, the empty Braille cell and placeholders.
const FILLERS: [char; 7] =
    ['\u{115f}', '\u{1160}', '\u{2800}', '\u{3164}', '\u{ffa0}', '\u{fffc}', '\u{1d159}'];

/// Whether the text has no visible character.
pub(super) fn is_blank(text: &str) -> bool {
    !text.chars().any(is_visible)
}

fn is_visible(c: char) -> bool {
    // `escape_debug` escapes control, format, separator, unassigned and combining characters.
    c.is_ascii_graphic() || (!c.is_whitespace() && c.escape_debug().len() == 1 && !FILLERS.contains(&c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_needs_one_visible_character() {
        for text in [
            "",
            " \t\n\0",
            "\u{200b}\u{feff}\u{ad}",
            "\u{a0}\u{3000}",
            "\u{3164}\u{2800}",
            "\u{fe0f}\u{e0041}",
        ] {
            assert!(is_blank(text), "{text:?}");
        }
        for text in ["none", "-", "\"", "\u{200b}é", "无", "नहीं"] {
            assert!(!is_blank(text), "{text:?}");
        }
    }
}
