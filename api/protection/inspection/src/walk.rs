//! Visits the decoded strings and numbers of a JSON text in one pass, and replaces some. It builds no tree, so all other
//! bytes stay as they are, and a member that occurs twice is visited twice.

use std::borrow::Cow;
use std::ops::Range;

use only1mcp_domain::limits;
use only1mcp_domain::model::Place;

use crate::decode::unescape;
use crate::pointer::{ANY, push_member};

/// Values that belong to the protocol, or are binary data in base64.
const OF_RESULTS: [&str; 9] = [
    "/content/*/type",
    "/content/*/data",
    "/content/*/resource/blob",
    "/contents/*/blob",
    "/messages/*/role",
    "/messages/*/content/type",
    "/messages/*/content/data",
    "/messages/*/content/resource/blob",
    "/resultType",
];
const OF_ERRORS: [&str; 5] =
    ["/code", "/content/*/type", "/content/*/data", "/content/*/resource/blob", "/resultType"];
const OF_PROGRESS: [&str; 5] = ["/progressToken", "/progress", "/total", "/level", "/requestId"];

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
    pub text: &'v str,
    pub part: Part,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the content is not JSON, or is nested too deeply")]
pub struct Unreadable;

/// Calls `visit` with each value of `json`, which is valid JSON or empty. A text that `visit` returns replaces the value,
/// as a string. Returns the new JSON; `None` if nothing was replaced.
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
    let mut walk = Walk { json, at: 0, pointer: String::new(), skipped, visit, changed: None, copied: 0 };
    walk.value("", limits::JSON_DEPTH_MAX).ok_or(Unreadable)?;
    let rest = json.get(walk.copied..).ok_or(Unreadable)?;
    Ok(walk.changed.map(|changed| changed + rest))
}

struct Walk<'j, 'v> {
    json: &'j str,
    at: usize,
    pointer: String,
    skipped: &'static [&'static str],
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
                while self.peek()? != b'}' {
                    let start = self.at;
                    let name = decoded(self.string()?);
                    push_member(&mut self.pointer, &name);
                    self.offer(start..self.at, Part::Name, "", &name)?;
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
                let string = self.string()?;
                if !self.is_skipped() {
                    self.offer(start..self.at, Part::Text, field, &decoded(string))?;
                }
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

    /// Passes the string that begins here. Returns its content, and whether that has escapes.
    fn string(&mut self) -> Option<(&'j str, bool)> {
        let rest = self.json.get(self.at..)?.strip_prefix('"')?;
        let (bytes, mut len, mut has_escapes) = (rest.as_bytes(), 0, false);
        loop {
            len += memchr::memchr2(b'"', b'\\', bytes.get(len..)?)?;
            if bytes.get(len) == Some(&b'"') {
                self.at += len + 2;
                return Some((rest.get(..len)?, has_escapes));
            }
            (len, has_escapes) = (len + 2, true);
        }
    }

    fn is_skipped(&self) -> bool {
        self.skipped.iter().any(|skipped| *skipped == self.pointer)
    }

    fn offer(&mut self, source: Range<usize>, part: Part, field: &str, text: &str) -> Option<()> {
        if let Some(replacement) = (self.visit)(Value { pointer: &self.pointer, field, text, part }) {
            let changed = self.changed.get_or_insert_default();
            changed.push_str(self.json.get(self.copied..source.start)?);
            changed.push_str(&serde_json::to_string(&replacement).ok()?);
            self.copied = source.end;
        }
        Some(())
    }
}

fn decoded((content, has_escapes): (&str, bool)) -> Cow<'_, str> {
    if has_escapes { unescape(content).into() } else { content.into() }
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
