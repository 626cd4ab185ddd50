//! Finds what the parser would accept, but read differently than its author meant.

use granit_parser::{Event, Marker, Parser, ScalarStyle, StructureStyle};

use crate::controls::mask_controls;
use crate::parser::KEY_CHARS_MAX;

const TAG: &str = "has a YAML tag, which files do not support: quote a text that begins with `!`";
const NOT_JSON: &str = "is not valid JSON: remove the comment, add the missing comma, or quote the text";
const COMMENT: &str = "is not valid YAML: start a comment with `#`, or quote the text";
const MERGED_TWICE: &str = "repeats `<<`: write `<<: [*first, *second]`, where the first mapping wins";

/// A list or mapping that has not ended yet.
#[derive(Clone, Copy, Default)]
struct Collection {
    is_bracketed: bool,
    is_json: bool,
    has_merge: bool,
}

/// Returns the first ambiguity and its place. Syntax errors are left to the caller's parser.
pub fn find_ambiguity(text: &str) -> Option<(Marker, &'static str)> {
    let text = mask_controls(text);
    let options = granit_parser::options! { simple_key_max_lookahead: KEY_CHARS_MAX };
    let mut open: Vec<Collection> = Vec::new();
    for (event, span) in Parser::new_from_str_with_options(&text, options).map_while(Result::ok) {
        if event.tag().is_some_and(|tag| !tag.is_yaml_core_schema()) {
            return Some((span.start, TAG));
        }
        match event {
            Event::SequenceStart { style, .. } | Event::MappingStart { style, .. } => {
                let rest = || span.start.byte_offset().and_then(|start| text.get(start..));
                let is_json =
                    open.last().map_or_else(|| rest().is_some_and(begins_like_json), |outer| outer.is_json);
                open.push(Collection {
                    is_bracketed: style == StructureStyle::Flow,
                    is_json,
                    has_merge: false,
                });
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => {
                open.truncate(open.len().saturating_sub(1))
            }
            Event::Scalar { value, style: ScalarStyle::Plain { .. }, .. } => {
                if let Some(problem) = open.last_mut().and_then(|outer| outer.check_unquoted(&value)) {
                    return Some((span.start, problem));
                }
            }
            _ => {}
        }
    }
    None
}

impl Collection {
    /// YAML takes a JavaScript comment, or two values without a comma, for one text.
    fn check_unquoted(&mut self, text: &str) -> Option<&'static str> {
        let is_joined = || text.contains(['/', '"']) || text.contains(char::is_whitespace);
        if self.is_json && (is_joined() || matches!(text, "None" | "undefined" | "NaN")) {
            Some(NOT_JSON)
        } else if self.is_bracketed && has_comment(text) {
            Some(COMMENT)
        } else {
            // Parsers disagree on which of two merges wins.
            (text == "<<" && std::mem::replace(&mut self.has_merge, true)).then_some(MERGED_TWICE)
        }
    }
}

fn begins_like_json(text: &str) -> bool {
    let inside = text.trim_start_matches(|c: char| matches!(c, '{' | '[') || c.is_whitespace());
    text.starts_with(['{', '[']) && inside.starts_with(['"', '/'])
}

/// URLs and patterns such as `/home/*/.ssh/*` have no space or quote beside these marks.
fn has_comment(text: &str) -> bool {
    let text = text.replace('\t', " ");
    text.starts_with("//")
        || [" //", "// ", " /*", "/* ", "*/ ", "*/\"", "*/'"].iter().any(|mark| text.contains(mark))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_would_be_misread_is_found() {
        for (text, line, problem) in [
            ("{ denies: [{ tools: /* risky */ \"a__b\" }] }", 1, COMMENT),
            ("{'tools': [/*risky*/'a__b']}", 1, COMMENT),
            ("{\n  name: null\t// none yet\n}", 2, COMMENT),
            ("a: b\nwhen: {\"env\": [ //old\n  \"prod\"]}", 2, COMMENT),
            ("{\"name\": None}", 1, NOT_JSON),
            ("{\"data_dir\": /* c */ \"node-1\"}", 1, NOT_JSON),
            ("data_dir: !env DATA_DIR", 1, TAG),
            ("a: &a {x: 1}\nb: &b {x: 2}\nc:\n  <<: *a\n  d: {}\n  <<: *b", 6, MERGED_TWICE),
        ] {
            let found = find_ambiguity(text).map(|(at, problem)| (at.line(), problem));
            assert_eq!(found, Some((line, problem)), "{text}");
            assert!(crate::from_str::<serde::de::IgnoredAny>(text).is_err(), "{text}");
        }
    }

    #[test]
    fn ordinary_yaml_is_not() {
        for text in [
            "a: [\"b\", /*, /home/*/.ssh/*, https://example.com//x, 0 */5 * * *, None]",
            "title: Sales // EMEA\ncommand: ls /* ",
            "a: &a {x: !!str 1}\nb: {<<: *a, c: {<<: *a}, '<<': 1}\nd: {<<: *a}",
            "{\"a\": \"/* b */\"} # note",
        ] {
            assert_eq!(find_ambiguity(text), None, "{text}");
        }
    }
}
