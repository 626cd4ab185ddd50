//! Follows all pointers through a message at once, and on into its strings. It skips what no pointer leads into.

mod text;

use std::collections::BTreeMap;

use super::cursor::{Cursor, Matching, Pointer};
use super::start::{Origin, Place};
use super::tokens::{Tokens, any_string, quoted};

/// Bounds the stack. Only levels that a pointer leads into count.
const DEPTH_MAX: usize = 128;

/// A partly matched pointer.
#[derive(Clone, Copy)]
pub(super) struct Path<'p> {
    pub(super) cursor: Cursor<'p>,
    /// Its position among the pointers of the search.
    pub(super) pointer: usize,
    pub(super) origin: Origin,
}

impl Path<'_> {
    /// A pointer starts both outside and inside a wrapper. A value that both paths reach is selected once for this key.
    pub(super) fn key(self) -> (usize, Origin) {
        (self.pointer, self.origin)
    }
}

/// Receives what a search finds.
pub(super) trait Collector {
    /// `json` is the selected value. Returns whether it is of use.
    fn value(&mut self, path: Path<'_>, json: &str) -> bool;

    /// Whether pointers start in this part.
    fn wants(&self, _: Origin) -> bool {
        true
    }

    /// A step has matched a member by name, outside of any text.
    fn member(&mut self, _: Path<'_>) {}

    /// An object has two members of the name that the next step wants.
    fn duplicate(&mut self, _: Path<'_>) {}

    /// A bound, or the end of a truncated text, kept the pointer from going on.
    fn unread(&mut self, path: Path<'_>);

    /// Some rows of a list have a value, and others have none.
    fn gap(&mut self) {}

    /// Whether pointers continue into strings.
    fn reads_text(&self) -> bool {
        true
    }

    /// A line stands outside of the records of a text in which the paths with these keys found values.
    fn prose(&mut self, keys: &[(usize, Origin)], line: &str);

    /// A member without values stands beside the records.
    fn sibling(&mut self, _name: &str, _json: &str) {}

    /// The search has passed `structuredContent`, or a member of a content block.
    fn part(&mut self, _name: &str, _json: &str, _has_values: bool) {}
}

pub(super) struct Search<'p, 'c> {
    pointers: &'p [Pointer],
    matching: Matching,
    collector: &'c mut dyn Collector,
    found: usize,
    /// What `found` was after the latest value of each path.
    last_found: BTreeMap<(usize, Origin), usize>,
    /// Counts the JSON documents that were read in texts.
    documents: usize,
    depth: usize,
    texts_deep: usize,
}

impl<'p, 'c> Search<'p, 'c> {
    pub(super) fn new(pointers: &'p [Pointer], matching: Matching, collector: &'c mut dyn Collector) -> Self {
        Self {
            pointers,
            matching,
            collector,
            found: 0,
            last_found: BTreeMap::new(),
            documents: 0,
            depth: 0,
            texts_deep: 0,
        }
    }

    pub(super) fn run(mut self, json: &str, place: Place) {
        // At the top of an answer, `*` would select members of the protocol.
        let applies = |path: &Path<'_>| place != Place::Answer || path.cursor.next_name().is_some();
        let paths: Vec<_> = self.start(Origin::Top).filter(applies).collect();
        self.value(&mut Tokens(json), &paths, place);
    }

    fn start(&self, origin: Origin) -> impl Iterator<Item = Path<'p>> {
        let pointers = if self.collector.wants(origin) { self.pointers } else { &[] };
        let cursors = pointers.iter().map(|pointer| pointer.cursor().with(self.matching));
        cursors.enumerate().map(move |(pointer, cursor)| Path { cursor, pointer, origin })
    }

    /// `None` if the text is malformed.
    fn value(&mut self, tokens: &mut Tokens<'_>, paths: &[Path<'p>], place: Place) -> Option<()> {
        for (at, path) in paths.iter().enumerate().filter(|(_, path)| path.cursor.is_at_end()) {
            if paths.iter().take(at).any(|other| other.cursor.is_at_end() && other.key() == path.key()) {
                continue;
            }
            let mut ahead = *tokens;
            // A number at the end of a truncated text may lack digits.
            let json = ahead.value().filter(|_| !ahead.0.is_empty())?;
            self.select(*path, json);
        }
        let leads_on = paths.iter().any(|path| !path.cursor.is_at_end());
        if !leads_on && place == Place::Inside {
            return tokens.value().map(drop);
        }
        if self.depth == DEPTH_MAX {
            self.unread(paths);
            return tokens.value().map(drop);
        }
        self.depth += 1;
        let read = if tokens.passes(b'{') {
            self.object(tokens, paths, place)
        } else if tokens.passes(b'[') {
            self.list(tokens, b']', paths, place)
        } else if tokens.passes(b'(') {
            self.list(tokens, b')', paths, place)
        } else {
            let leaf = tokens.value();
            if let Some(text) =
                leaf.filter(|_| leads_on && self.matching != Matching::Literal).and_then(any_string)
            {
                let paths: Vec<_> = paths.iter().copied().filter(|path| !path.cursor.is_at_end()).collect();
                self.text(&text, &paths, place);
            }
            leaf.map(drop)
        };
        self.depth -= 1;
        read
    }

    fn object(&mut self, tokens: &mut Tokens<'_>, paths: &[Path<'p>], place: Place) -> Option<()> {
        let (mut next, mut matched, mut is_first) = (Vec::new(), Vec::new(), true);
        let is_map = paths.iter().any(|path| !path.cursor.is_at_end() && path.cursor.next_name().is_none());
        let (mut has_row, mut has_gap) = (false, false);
        let is_document = matches!(place, Place::Document(_));
        let (mut has_records, mut has_own_value, mut skipped) = (false, false, Vec::new());
        let reads_siblings =
            self.matching == Matching::Lax && !matches!(place, Place::Answer | Place::Block(_));
        while !tokens.passes(b'}') {
            let name = tokens.value().filter(|_| tokens.0.trim_start().starts_with(':'))?;
            let name = any_string(name).unwrap_or(name.into());
            next.clear();
            for (at, path) in paths.iter().enumerate() {
                let Some(cursor) = path.cursor.to_member(&name) else { continue };
                next.push(Path { cursor, ..*path });
                if matched.contains(&at) {
                    self.collector.duplicate(*path);
                } else if path.cursor.next_name().is_some() {
                    matched.push(at);
                    if self.texts_deep == 0 {
                        self.collector.member(*path);
                    }
                }
            }
            let mut ahead = *tokens;
            let is_alone = || is_first && ahead.value().is_some() && ahead.passes(b'}');
            let inner = place.of_member(&name, self.matching, is_alone);
            if let Some(origin) = inner.origin() {
                // The other members of an answer are not written for `*` either.
                let applies =
                    |path: &Path<'_>| origin != Origin::OtherMember || path.cursor.names().next().is_some();
                next.extend(self.start(origin).filter(applies));
            }
            let is_row = tokens.peek() == Some(b'{') && is_map;
            let (start, before) = (tokens.0, self.found);
            self.value(tokens, &next, inner)?;
            let has_values = self.found > before;
            if matches!(
                (place, inner),
                (Place::Block(_), Place::Document(_)) | (Place::Answer, Place::Document(Origin::Structured))
            ) {
                self.collector.part(&name, start.get(..start.len() - tokens.0.len())?, has_values);
            }
            if has_values {
                has_records |= is_document || start.starts_with('[');
                has_own_value |= next.iter().any(|path| path.cursor.is_at_end());
            } else if reads_siblings && (is_document || !has_own_value) {
                skipped.push((name, start.get(..start.len() - tokens.0.len())?));
            }
            has_row |= is_row && has_values;
            has_gap |= is_row && !has_values;
            is_first = false;
        }
        // The id at the top of a document may be that of an envelope.
        if has_records && (is_document || !has_own_value) {
            for (name, json) in skipped {
                if self.has_id_member(json, paths) {
                    self.collector.gap();
                } else if !has_own_value {
                    self.collector.sibling(&name, json);
                }
            }
        }
        if has_row && has_gap {
            self.collector.gap();
        }
        Some(())
    }

    /// Whether a member at any depth has the last name of a pointer.
    fn has_id_member(&self, json: &str, paths: &[Path<'p>]) -> bool {
        let is_id = |name: &str| {
            let mut ids = paths.iter().filter_map(|path| path.cursor.names().last());
            ids.any(|id| self.matching.is_same(name.trim_end_matches('\\'), id))
        };
        let pieces = json.split(['"', '\'']);
        pieces
            .clone()
            .zip(pieces.skip(1))
            .any(|(name, next)| next.trim_start().starts_with(':') && is_id(name))
    }

    fn list(&mut self, tokens: &mut Tokens<'_>, end: u8, paths: &[Path<'p>], place: Place) -> Option<()> {
        let (mut next, mut at, mut has_gap, before_list) = (Vec::new(), 0, false, self.found);
        while !tokens.passes(end) {
            next.clear();
            next.extend(
                paths.iter().filter_map(|path| Some(Path { cursor: path.cursor.to_element(at)?, ..*path })),
            );
            let (before, documents) = (self.found, self.documents);
            self.value(tokens, &next, place.of_element())?;
            // Some servers send each row as a block of its own.
            let is_row = if matches!(place, Place::Block(_)) {
                self.documents > documents && (paths.is_empty() || !next.is_empty())
            } else {
                !next.is_empty()
            };
            has_gap |= is_row && self.found == before;
            at += 1;
        }
        if has_gap && self.found > before_list {
            self.collector.gap();
        }
        Some(())
    }

    fn select(&mut self, path: Path<'_>, json: &str) {
        let of_python = json.starts_with('\'').then(|| any_string(json)).flatten().map(|text| quoted(&text));
        if self.collector.value(path, of_python.as_deref().unwrap_or(json)) {
            self.found += 1;
            self.last_found.insert(path.key(), self.found);
        }
    }

    fn unread(&mut self, paths: &[Path<'_>]) {
        paths.iter().for_each(|path| self.collector.unread(*path));
    }
}
