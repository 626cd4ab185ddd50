//! Visits the decoded strings and numbers of a JSON text in one pass, and replaces some. It builds no tree, so all other
//! bytes stay as they are, and a member that occurs twice is visited twice.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

use only1mcp_content::json::string_end;
use only1mcp_content::{
    Base64, Unread, indirect_labels, is_binary, is_encoded_data, is_generic_name, unescape,
};
use only1mcp_domain::limits;
use only1mcp_domain::model::Place;

use crate::pointer::{ANY, push_member};

/// Where the protocol has a number or one of its own words.
const OF_RESULTS: [&str; 4] =
    ["/content/*/type", "/messages/*/role", "/messages/*/content/type", "/resultType"];
const OF_ERRORS: [&str; 3] = ["/code", "/content/*/type", "/resultType"];
const OF_PROGRESS: [&str; 3] = ["/progress", "/total", "/level"];
const PROTOCOL_WORD_BYTES_MAX: usize = 16;
/// The client chose these values.
const ECHOED: [&str; 2] = ["/progressToken", "/requestId"];
/// How the pointers of base64 in content blocks end, and those of their copies.
const ENCODED: [&str; 4] = ["/content/*/data", "/content/data", "/resource/blob", "/contents/*/blob"];
/// The lengths at which a key, written in the place of an image, can pass for base64.
const KEY_BYTES: Range<usize> = 15..256;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    /// The name of a member.
    Name,
    Text,
    Number,
}

#[derive(Clone, Copy)]
pub struct Value<'v> {
    /// It may be recorded: `*` replaces list indexes, and names that could be data.
    pub pointer: &'v str,
    /// The name of the nearest member; empty for a name itself, and outside of any object.
    pub field: &'v str,
    /// What its column, or a sibling such as `name` or `system`, calls it.
    pub labels: &'v [String],
    /// Set for one value of a document that has too many to label them all.
    pub unread: Option<Unread>,
    pub text: &'v str,
    pub part: Part,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the content is not JSON, or is nested too deeply")]
pub struct Unreadable;

/// Calls `visit` with each value of `json`, which is valid JSON or empty. A text that `visit` returns replaces the value,
/// as a string. Returns the new JSON; `None` if nothing was replaced.
///
/// In answers it skips binary data, and visits a blob that holds text as that text.
pub fn rewrite(
    json: &str,
    place: Place,
    visit: &mut dyn FnMut(Value<'_>) -> Option<String>,
) -> Result<Option<String>, Unreadable> {
    if json.is_empty() {
        return Ok(None);
    }
    let skipped: &[&str] = match place {
        Place::Arguments => &[],
        Place::Results => &OF_RESULTS,
        Place::Errors => &OF_ERRORS,
        Place::Progress => &OF_PROGRESS,
    };
    let mut walk = Walk {
        json,
        at: 0,
        pointer: String::new(),
        place,
        skipped,
        labels: None,
        visit,
        changed: None,
        copied: 0,
    };
    walk.value("", limits::JSON_DEPTH_MAX).ok_or(Unreadable)?;
    let rest = json.get(walk.copied..).ok_or(Unreadable)?;
    Ok(walk.changed.map(|changed| changed + rest))
}

struct Walk<'j, 'v> {
    json: &'j str,
    at: usize,
    pointer: String,
    place: Place,
    skipped: &'static [&'static str],
    /// By the offsets of their values. They are read when the first value needs them.
    labels: Option<Vec<(usize, Vec<String>)>>,
    visit: &'v mut dyn FnMut(Value<'_>) -> Option<String>,
    /// The new text, up to `copied` bytes of the old one.
    changed: Option<String>,
    copied: usize,
}

impl<'j> Walk<'j, '_> {
    /// Goes to the next value or bracket. In valid JSON, commas and colons say nothing new.
    fn peek(&mut self) -> Option<u8> {
        loop {
            match *self.json.as_bytes().get(self.at)? {
                b' ' | b'\t' | b'\n' | b'\r' | b',' | b':' => self.at += 1,
                byte => return Some(byte),
            }
        }
    }

    fn value(&mut self, field: &str, depth_left: usize) -> Option<()> {
        let (first, parent_len) = (self.peek()?, self.pointer.len());
        let start = self.at;
        match first {
            b'{' => {
                self.at += 1;
                let mut renamed = BTreeMap::new();
                while self.peek()? != b'}' {
                    let start = self.at;
                    let name = self.string()?;
                    push_member(&mut self.pointer, &name);
                    self.name(start..self.at, &name, &mut renamed)?;
                    self.value(&name, depth_left.checked_sub(1)?)?;
                    self.pointer.truncate(parent_len);
                }
                self.at += 1;
            }
            b'[' => {
                self.at += 1;
                self.pointer.push_str(ANY);
                while self.peek()? != b']' {
                    self.value(field, depth_left.checked_sub(1)?)?;
                }
                self.pointer.truncate(parent_len);
                self.at += 1;
            }
            b'"' => {
                let text = self.string()?;
                self.text(start..self.at, field, &text)?;
            }
            _ => {
                let rest = self.json.get(start..)?;
                let len = rest.bytes().position(|byte| b",]} \t\n\r".contains(&byte)).unwrap_or(rest.len());
                let scalar = rest.get(..len).filter(|scalar| !scalar.is_empty())?;
                self.at += len;
                if (first == b'-' || first.is_ascii_digit()) && !self.is_skipped() {
                    self.offer(start..self.at, Part::Number, field, scalar)?;
                }
            }
        }
        Some(())
    }

    /// Passes the string that begins here, and returns its decoded content.
    fn string(&mut self) -> Option<Cow<'j, str>> {
        let open = self.at;
        self.at = string_end(self.json, open)?;
        let content = self.json.get(open + 1..self.at - 1)?;
        Some(unescape(content).map_or(content.into(), Cow::Owned))
    }

    fn is_skipped(&self) -> bool {
        self.skipped.iter().any(|skipped| *skipped == self.pointer) || self.is_echoed()
    }

    fn is_echoed(&self) -> bool {
        self.place == Place::Progress && ECHOED.contains(&self.pointer.as_str())
    }

    fn text(&mut self, source: Range<usize>, field: &str, text: &str) -> Option<()> {
        if self.place == Place::Arguments {
            return self.offer(source, Part::Text, field, text);
        }
        let is_word = || {
            text.len() <= PROTOCOL_WORD_BYTES_MAX
                && text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'_'))
        };
        if self.is_echoed() || (self.is_skipped() && is_word()) || is_binary(text) {
            return Some(());
        }
        if matches!(field, "data" | "blob") {
            let is_block = ENCODED.iter().any(|ending| self.pointer.ends_with(ending));
            if let Some(encoded) = is_block.then(|| Base64::of(text)).flatten() {
                let value = Value {
                    pointer: &self.pointer,
                    field,
                    labels: &[],
                    unread: None,
                    text: &encoded.text,
                    part: Part::Text,
                };
                let replacement = (self.visit)(value).map(|changed| encoded.encode(&changed));
                return self.replace(source, replacement);
            }
            let is_data = if is_block {
                !KEY_BYTES.contains(&text.len())
            } else {
                text.len() >= KEY_BYTES.end && text.contains('+')
            };
            if is_data && !text.contains(['-', '_']) && is_encoded_data(text) {
                return Some(());
            }
        }
        self.offer(source, Part::Text, field, text)
    }

    /// Numbers equal replacements in one object, since a parser keeps only one member of a name.
    fn name(
        &mut self,
        source: Range<usize>,
        text: &str,
        renamed: &mut BTreeMap<String, usize>,
    ) -> Option<()> {
        let value =
            Value { pointer: &self.pointer, field: "", labels: &[], unread: None, text, part: Part::Name };
        let replacement = (self.visit)(value).map(|name| {
            let count = renamed.entry(name.clone()).or_default();
            *count += 1;
            if *count == 1 { name } else { format!("{name} ({count})") }
        });
        self.replace(source, replacement)
    }

    fn offer(&mut self, source: Range<usize>, part: Part, field: &str, text: &str) -> Option<()> {
        let (mut labels, mut unread): (&[String], _) = (&[], None);
        if is_generic_name(field) || self.pointer.ends_with("/*/*") {
            if self.labels.is_none() {
                let (all, why) = indirect_labels(self.json);
                (self.labels, unread) = (Some(all), why);
            }
            let all = self.labels.as_deref().unwrap_or_default();
            let next = all.get(all.partition_point(|(start, _)| *start < source.start));
            labels = next.filter(|(start, _)| *start < source.end).map_or(&[], |(_, labels)| labels);
        }
        let replacement = (self.visit)(Value { pointer: &self.pointer, field, labels, unread, text, part });
        self.replace(source, replacement)
    }

    fn replace(&mut self, source: Range<usize>, replacement: Option<String>) -> Option<()> {
        if let Some(replacement) = replacement {
            let changed = self.changed.get_or_insert_default();
            changed.push_str(self.json.get(self.copied..source.start)?);
            changed.push_str(&serde_json::to_string(&replacement).ok()?);
            self.copied = source.end;
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn visited(json: &str, place: Place) -> Vec<String> {
        let mut all = Vec::new();
        let mut visit = |value: Value<'_>| {
            if value.part != Part::Name {
                all.push(format!("{} {} {}", value.pointer, value.field, value.text));
            }
            None
        };
        assert_eq!(rewrite(json, place, &mut visit), Ok(None));
        all
    }

    #[test]
    fn every_value_is_visited_decoded() {
        let json = r#"{"a": "\u0078", "a": [1.5e3, true, {"b@c": null, "d": "q\"\\"}], "e": {}}"#;
        assert_eq!(visited(json, Place::Arguments), ["/a a x", "/a/* a 1.5e3", r#"/a/*/d d q"\"#]);
        assert_eq!(visited(r#""file:///a""#, Place::Arguments), ["  file:///a"]);
        assert!(visited("", Place::Arguments).is_empty());
    }

    #[test]
    fn protocol_values_are_skipped_only_in_answers() {
        let json = r#"{"content":[{"type":"image","data":"AAAA"}]}"#;
        assert!(visited(json, Place::Results).is_empty());
        assert_eq!(visited(json, Place::Arguments).len(), 2);
    }

    #[test]
    fn binary_data_is_skipped_wherever_it_stands_and_hides_no_text() {
        let noise = "q83v+/8A".repeat(32);
        let copies = serde_json::json!({"a": {"data": noise}, "b": format!("data:image/png;base64,iVBORw0KGgoA{noise}")});
        assert!(visited(&copies.to_string(), Place::Results).is_empty());
        let json =
            r#"{"content":[{"type":"Ann Lee","data":"a key"},{"type":"image","data":"YSBzZWNyZXQ="}]}"#;
        assert_eq!(
            visited(json, Place::Results),
            ["/content/*/type type Ann Lee", "/content/*/data data a key", "/content/*/data data a secret"]
        );
        let changed =
            rewrite(json, Place::Results, &mut |value| (value.text == "a secret").then(|| "x".into()));
        assert_eq!(changed.unwrap().unwrap(), json.replace("YSBzZWNyZXQ=", "eA=="));
    }

    #[test]
    fn siblings_and_columns_label_values() {
        let json = r#"{"value": "1", "type": {"coding": [{"code": "MR"}]}, "rows": [[2, "3"]], "columns": ["a", "b"]}"#;
        let mut all = Vec::new();
        let mut visit = |value: Value<'_>| {
            all.extend(value.labels.first().map(|label| format!("{label} {}", value.text)));
            None
        };
        assert_eq!(rewrite(json, Place::Results, &mut visit), Ok(None));
        assert_eq!(all, ["MRN 1", "a 2", "b 3"]);
    }

    #[test]
    fn replaced_names_stay_distinct() {
        let mut visit = |value: Value<'_>| (value.part == Part::Name).then(|| "x".to_owned());
        let changed = rewrite(r#"{"a":{"b":1},"c":2}"#, Place::Results, &mut visit);
        assert_eq!(changed.unwrap().unwrap(), r#"{"x":{"x":1},"x (2)":2}"#);
    }

    #[test]
    fn only_replaced_values_change() {
        let mut visit = |value: Value<'_>| (value.text == "7").then(|| "\"x\"".to_owned());
        let changed = rewrite(r#"{ "n" : 7, "7": [ "7" ,1.0] }"#, Place::Results, &mut visit);
        assert_eq!(changed.unwrap().unwrap(), r#"{ "n" : "\"x\"", "\"x\"": [ "\"x\"" ,1.0] }"#);
    }

    #[test]
    fn json_depth_max_is_met_on_both_sides() {
        let nested = |depth: usize| {
            rewrite(&format!("{}1{}", "[".repeat(depth), "]".repeat(depth)), Place::Results, &mut |_| None)
        };
        assert_eq!(nested(limits::JSON_DEPTH_MAX), Ok(None));
        assert_eq!(nested(limits::JSON_DEPTH_MAX + 1), Err(Unreadable));
        for broken in ["{", "[}", "{1}", "\"a\\"] {
            assert_eq!(rewrite(broken, Place::Results, &mut |_| None), Err(Unreadable), "{broken}");
        }
    }
}
