//! Selects every string and number that some reader could take a pointer to mean: both members of one name, and names
//! in another case.

use std::collections::BTreeSet;

use super::attribution::Attribution;
use super::cursor::{Cursor, Matching, Pointer};
use super::search::{Collector, Path, Search};
use super::start::{Origin, Place, STRUCTURED};
use super::tokens::{Tokens, any_string, quoted};
use crate::bytes::is_one_of;

/// The content of logs, progress, elicitation and sampling.
const MESSAGE_CONTENT: &[&str] = &["data", "message", "messages"];

/// Returns the JSON texts of the selected strings and numbers, and whether there may be more than could be read.
/// `json` is a result or an error.
pub fn scalars_in_answer(json: &str, pointers: &[&str]) -> (BTreeSet<String>, bool) {
    scalars(json, pointers, Place::Answer)
}

/// Like [`scalars_in_answer`], for the parameters of an upstream's notification or request. Content without an id is
/// incomplete, since the ids of the later answer do not account for it.
pub fn scalars_in_message(json: &str, pointers: &[&str]) -> (BTreeSet<String>, bool) {
    let (ids, is_incomplete) = scalars_in_answer(json, pointers);
    let mut tokens = Tokens(json);
    if is_incomplete || !ids.is_empty() || !tokens.passes(b'{') {
        return (ids, is_incomplete);
    }
    let without_ids = std::iter::from_fn(|| tokens.value().zip(tokens.value()))
        .filter(|(name, _)| any_string(name).is_some_and(|name| is_one_of(&name, MESSAGE_CONTENT)))
        .map(|(_, json)| json.to_owned())
        .collect();
    let is_complete = Attribution { without_ids, ..Attribution::default() }.is_complete(&ids);
    (ids, !is_complete)
}

/// Like [`scalars_in_answer`], but pointers start only at the top.
pub fn scalars_in_arguments(json: &str, pointers: &[&str]) -> (BTreeSet<String>, bool) {
    scalars(json, pointers, Place::Inside)
}

/// Whether one of the cursors leads to a string or number in a text of any format.
pub fn selects_in_text<'p>(text: &str, cursors: impl Iterator<Item = Cursor<'p>>) -> bool {
    let paths: Vec<_> = cursors.map(|cursor| Path { cursor, pointer: 0, origin: Origin::Text }).collect();
    let mut found = Scalars::default();
    if !paths.is_empty() {
        Search::new(&[], Matching::Standard, &mut found).text(text, &paths, Place::Inside);
    }
    !found.all.is_empty()
}

fn scalars(json: &str, pointers: &[&str], place: Place) -> (BTreeSet<String>, bool) {
    let pointers: Vec<_> = pointers.iter().copied().map(Pointer::new).collect();
    let mut found = Scalars::default();
    Search::new(&pointers, Matching::Lax, &mut found).run(json, place);
    // An answer without any id is unknown as a whole.
    let is_incomplete =
        found.is_incomplete || (!found.all.is_empty() && !found.attribution.is_complete(&found.all));
    (found.all, is_incomplete)
}

#[derive(Default)]
struct Scalars {
    all: BTreeSet<String>,
    is_incomplete: bool,
    attribution: Attribution,
}

impl Scalars {
    fn add(&mut self, json: &str) -> bool {
        let json = match any_string(json) {
            Some(text) if text.trim().is_empty() => return false,
            Some(text) if json.starts_with('\'') => quoted(&text),
            None if !json.starts_with(|first: char| first == '-' || first.is_ascii_digit()) => return false,
            Some(_) | None => json.to_owned(),
        };
        self.all.insert(json);
        true
    }
}

impl Collector for Scalars {
    /// A pointer to a list needs no `*` at its end.
    fn value(&mut self, _: Path<'_>, json: &str) -> bool {
        let mut tokens = Tokens(json);
        tokens.passes(b'[');
        let (mut has_id, mut has_record) = (false, false);
        while let Some(json) = tokens.value() {
            has_id |= self.add(json);
            has_record |= json.starts_with(['{', '[']);
        }
        self.is_incomplete |= has_id && has_record;
        has_id
    }

    fn prose(&mut self, _: &[(usize, Origin)], line: &str) {
        self.attribution.prose.extend([line, "\n"]);
    }

    fn sibling(&mut self, name: &str, json: &str) {
        self.attribution.add_sibling(name, json);
    }

    fn part(&mut self, name: &str, json: &str, has_values: bool) {
        let is = |known| Matching::Lax.is_same(name, known);
        if is("type") {
            self.is_incomplete |=
                matches!(any_string(json).as_deref(), Some("image" | "audio" | "resource_link"));
        } else if has_values {
            self.attribution.with_ids.push(json.to_owned());
        } else if is("blob") {
            self.is_incomplete = true;
        } else if is("text") || is(STRUCTURED) {
            self.attribution.without_ids.push(json.to_owned());
        }
    }

    fn unread(&mut self, _: Path<'_>) {
        self.is_incomplete = true;
    }

    fn gap(&mut self) {
        self.is_incomplete = true;
    }
}
