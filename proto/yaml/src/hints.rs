//! Explains YAML errors that parsers describe badly.

use std::fmt::Display;

/// Returns a parser's error, with the first line that has a common mistake: tab indentation, a special space copied
/// from a web page, or a code fence.
pub fn with_hint(text: &str, error: impl Display) -> String {
    let found = text.lines().enumerate().find_map(|(index, line)| Some((index + 1, line_fault(line)?)));
    match found {
        Some((line, fault)) => format!("{error}; line {line} {fault}"),
        None => error.to_string(),
    }
}

fn line_fault(line: &str) -> Option<&'static str> {
    let is_special = |c: char| c.is_whitespace() && !c.is_ascii();
    let after_colon = |(_, rest): (&str, &str)| rest.starts_with(is_special);
    match line.chars().take_while(|c| c.is_whitespace()).find(|c| *c != ' ') {
        Some('\t') => Some("is indented with a tab: YAML takes spaces only"),
        Some(_) => Some("is indented with a character that only looks like a space: YAML takes spaces only"),
        None if line.starts_with("```") => Some("is the fence of a code block: leave it out"),
        None if line.split_once(':').is_some_and(after_colon) => {
            Some("has a character after the colon that only looks like a space: type a space")
        }
        None => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_line_that_is_no_yaml_is_named() {
        let fault = |text| with_hint(text, "bad");
        assert_eq!(
            fault("a:\n  b: 1\n \tc: 2\n\td: 3\n"),
            "bad; line 3 is indented with a tab: YAML takes spaces only"
        );
        assert!(
            fault("a:\n\u{a0}\u{a0}b: 1\n")
                .contains("line 2 is indented with a character that only looks like")
        );
        assert!(fault("```yaml\na: 1\n```\n").contains("line 1 is the fence of a code block"));
        assert!(fault("a: 1\nb:\u{a0}2\n").contains("line 2 has a character after the colon"));
        assert_eq!(fault("a:\tb\n  c: 1\n"), "bad", "tabs between words are fine");
    }
}
