//! Escapes untrusted text for an approver, so that it cannot move the cursor, change the text direction, or hide
//! content.

/// Deeper values are not indented further, so that they stay on the screen.
const INDENTS_MAX: usize = 8;
/// Characters that count as printable but are invisible.
const BLANKS: [char; 5] = ['\u{115f}', '\u{1160}', '\u{2800}', '\u{3164}', '\u{ffa0}'];

/// Appends the character, or its escape as JSON writes it.
fn push(shown: &mut String, c: char, ascii: bool) {
    // `escape_debug` detects control, format, separator, unassigned and combining characters.
    let is_plain = if c.is_ascii() {
        !c.is_control()
    } else {
        !ascii && c.escape_debug().len() == 1 && !BLANKS.contains(&c)
    };
    if is_plain {
        return shown.push(c);
    }
    for unit in c.encode_utf16(&mut [0; 2]) {
        shown.push_str(&format!("\\u{unit:04x}"));
    }
}

/// Returns the text as one line in which every character can be seen.
pub fn visible(text: &str) -> String {
    let mut shown = String::new();
    text.chars().for_each(|c| push(&mut shown, c, false));
    shown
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
    for c in json.chars() {
        if in_string {
            in_string = escaped || c != '"';
            escaped = !escaped && c == '\\';
            push(&mut shown, c, layout.ascii);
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
        push(&mut shown, c, layout.ascii);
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
