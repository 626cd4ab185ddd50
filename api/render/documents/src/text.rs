//! Keeps untrusted text from changing the page around it.

pub(crate) fn code_point(c: char) -> String {
    format!("[U+{:04X}]", u32::from(c))
}

/// Replaces the characters with which a name could reorder or hide the text around it.
pub fn plain(text: &str) -> String {
    let shown = |c: char| match c {
        '\n' => c.to_string(),
        '\t' => " ".to_owned(),
        '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => code_point(c),
        _ if c.is_control() => code_point(c),
        _ => c.to_string(),
    };
    text.chars().map(shown).collect()
}

/// Appends text to an HTML page.
pub fn escape(text: &str, page: &mut String) {
    for c in text.chars() {
        match c {
            '&' => page.push_str("&amp;"),
            '<' => page.push_str("&lt;"),
            '>' => page.push_str("&gt;"),
            '"' => page.push_str("&quot;"),
            '\'' => page.push_str("&#39;"),
            '\n' => page.push_str("<br>"),
            c => page.push(c),
        }
    }
}
