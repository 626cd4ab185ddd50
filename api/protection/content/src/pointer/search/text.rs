//! Continues a search in a string: as JSON if it is JSON, and otherwise with the content reader.

use serde_json::value::RawValue;

use super::{Path, Search};
use crate::Base64;
use crate::decode::layer::Layers;
use crate::decode::{characters, prefixes};
use crate::pointer::cursor::{Matching, STRINGS_DEEP_MAX};
use crate::pointer::labeled;
use crate::pointer::start::Place;
use crate::pointer::tokens::Tokens;

/// A content block and its base64 encoding are two strings around the document.
const TEXTS_DEEP_MAX: usize = STRINGS_DEEP_MAX + 2;
const DOCUMENT_STARTS: [&str; 5] = ["{\"", "{'", "[{", "{\n", "[\n"];

impl<'p> Search<'p, '_> {
    /// Goes on in the decoded content of a string.
    pub(in crate::pointer) fn text(&mut self, text: &str, paths: &[Path<'p>], place: Place) {
        if !self.collector.reads_text() {
            return;
        }
        if self.texts_deep == TEXTS_DEEP_MAX {
            return self.unread(paths);
        }
        self.texts_deep += 1;
        match Base64::of(text) {
            Some(decoded) => self.text(&decoded.text, paths, place),
            None => {
                let before = self.found;
                let rest = self.leading_json(text, paths, place);
                if !rest.trim().is_empty() {
                    let prose = self.other_formats(rest, paths, place);
                    self.report_prose(prose.as_deref().unwrap_or(rest), before);
                }
            }
        }
        self.texts_deep -= 1;
    }

    /// Reports the words around the values that were found since the count was `before`.
    fn report_prose(&mut self, prose: &str, before: usize) {
        let keys: Vec<_> =
            self.last_found.iter().filter(|(_, at)| **at > before).map(|(key, _)| *key).collect();
        if keys.is_empty() {
            return;
        }
        let is_fence = |line: &str| {
            line.trim().strip_prefix("```").is_some_and(|language| language.chars().all(char::is_lowercase))
        };
        for line in prose.lines().filter(|line| line.contains(char::is_alphanumeric) && !is_fence(line)) {
            self.collector.prose(&keys, line);
        }
    }

    /// Searches the JSON documents that `text` begins with, and returns what follows them.
    fn leading_json<'t>(&mut self, mut text: &'t str, paths: &[Path<'p>], place: Place) -> &'t str {
        let (before_text, mut has_gap) = (self.found, false);
        while text.trim_start().starts_with(['{', '[', '"']) {
            let is_string = text.trim_start().starts_with('"');
            let mut stream = serde_json::Deserializer::from_str(text).into_iter::<&RawValue>();
            let (next, rest) = (stream.next(), text.get(stream.byte_offset()..).unwrap_or_default());
            let json;
            (json, text) = match next {
                // CSV can begin with a quoted header.
                Some(Ok(json)) if !is_string || rest.trim().is_empty() => (json.get(), rest),
                Some(Err(error)) if error.is_eof() && !is_string => {
                    self.unread(paths);
                    (text, "")
                }
                _ => break,
            };
            let before = self.found;
            self.value(&mut Tokens(json), paths, place);
            self.documents += 1;
            has_gap |= self.found == before;
        }
        if has_gap && self.found > before_text {
            self.collector.gap();
        }
        text
    }

    /// Returns the text outside of the records that have values; `None` if it was not read.
    fn other_formats(&mut self, text: &str, paths: &[Path<'p>], place: Place) -> Option<String> {
        let is_python_list = ["[(", "['"].iter().any(|start| text.starts_with(start));
        // Without a name, a pointer would select any bracket of prose, such as a footnote's `[1]`.
        let is_specific = |path: &Path<'_>| is_python_list || path.cursor.names().next().is_some();
        // Most prose lacks the names, and need not be read.
        let may_match = |path: &Path<'_>| {
            self.matching == Matching::Lax || path.cursor.names().all(|name| text.contains(name))
        };
        let paths: Vec<_> = paths.iter().copied().filter(is_specific).filter(may_match).collect();
        if paths.is_empty() {
            return None;
        }
        // Terminal colors, line numbers and the signs of a diff are not part of a document.
        let layers = Layers::new(text).with(characters::without_controls).with(prefixes::strip);
        let text = layers.text();
        let mut documents = crate::documents(text);
        let (mut around, mut done, mut has_empty_document) = (String::new(), 0, false);
        documents.retain(|range| {
            let Some(document) =
                text.get(range.clone()).filter(|document| is_python_list || document.contains('{'))
            else {
                return false;
            };
            let before = self.found;
            let label = text.get(..range.start).and_then(label_at_end);
            let named = paths.iter().filter(|path| path.cursor.names().nth(1).is_some());
            let entered =
                named.filter_map(|path| Some(Path { cursor: path.cursor.to_member(label?)?, ..*path }));
            let all: Vec<_> = entered.chain(paths.iter().copied()).collect();
            let is_read = self.value(&mut Tokens(document), &all, place).is_some();
            if !is_read && self.found > before {
                self.unread(&paths);
            }
            if self.found > before {
                let lead = text.get(done..range.start).unwrap_or_default().trim_end();
                let own_label = label.filter(|_| all.len() > paths.len());
                let without_label =
                    own_label.and_then(|label| lead.strip_suffix([':', '='])?.strip_suffix(label));
                around.extend([without_label.unwrap_or(lead), "\n"]);
                done = range.end;
            } else {
                has_empty_document |= is_read
                    && label.is_none()
                    && text.get(..range.start).is_some_and(|lead| lead.ends_with('\n'));
            }
            is_read || self.found > before
        });
        around.push_str(text.get(done..).unwrap_or_default());
        if documents.first().is_some_and(|range| range.len() == text.trim().len()) {
            return Some(around);
        }
        let (matching, before) = (self.matching, self.found);
        // The reader looks for labels in whole lines.
        let lines = format!("{text}\n");
        let read = labeled::search(&lines, &documents, &paths, matching, &mut |path, json| {
            // Words after a label may be prose rather than its value.
            if json.contains(' ') {
                self.collector.gap();
            }
            self.select(path, json);
        });
        if self.found > before && (has_empty_document || read.as_ref().is_ok_and(|rest| rest.has_gap)) {
            self.collector.gap();
        }
        let is_cut_off = DOCUMENT_STARTS.iter().any(|start| text.starts_with(start))
            && documents.first().is_none_or(|range| range.start > 0);
        if read.is_err() || is_cut_off {
            self.unread(&paths);
        }
        Some(read.ok().filter(|_| self.found > before).map_or(around, |rest| rest.prose))
    }
}

/// Returns `usage` for the text before the document in `usage: {…}`.
fn label_at_end(text: &str) -> Option<&str> {
    text.trim_end().strip_suffix([':', '='])?.rsplit(|c: char| !c.is_alphanumeric() && c != '_').next()
}
