//! Finds the places in structured content at which pointers begin besides its top: the value inside a wrapper such as
//! the Python SDK's `{"result": …}`, and every copy of a content block.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};

use only1mcp_content::pointer::{Json, WRAPPERS};

/// The roots in and below one value.
#[derive(Default, Debug)]
pub(super) struct Roots {
    pub(super) is_root: bool,
    /// The fingerprint of the content block that the value repeats.
    pub(super) copy_of: Option<u64>,
    /// By position in the list or object. Children without roots are left out.
    pub(super) children: BTreeMap<usize, Roots>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    /// The top, or the value in a wrapper.
    Root,
    /// An element of a list at a root.
    Row,
    Other,
}

/// Fingerprints of an answer's content blocks. They ignore white space, escapes and the order of members.
#[derive(Default)]
pub(super) struct BlockFingerprints {
    hasher: RandomState,
    of_blocks: BTreeSet<u64>,
    /// The fingerprints that the structured content repeats.
    pub(super) found: BTreeSet<u64>,
}

impl BlockFingerprints {
    /// Notes the strings of a content block, and the JSON inside them.
    pub(super) fn add_block(&mut self, block: &Json<'_>) {
        let resource = block.get("resource");
        let strings = [block.get("text"), block.get("data")].into_iter();
        let strings = strings.chain(["text", "blob"].map(|name| resource?.get(name))).flatten();
        let fingerprints: Vec<u64> = strings.flat_map(|string| self.fingerprints(string)).collect();
        self.of_blocks.extend(fingerprints);
    }

    /// Returns the fingerprint of a non-empty string, and that of the object or list that it holds.
    pub(super) fn fingerprints(&self, string: &Json<'_>) -> Vec<u64> {
        let Some(text) = string.text().filter(|text| !text.is_empty()) else { return Vec::new() };
        let inner = Json::parse(&text).filter(|inner| inner.leaf().is_none());
        let values = [Some(string), inner.as_ref()].into_iter().flatten();
        values.map(|value| self.scan(value, Position::Other, &mut |_, _, _| None).0).collect()
    }

    pub(super) fn roots_of(&mut self, structured: &Json<'_>) -> Roots {
        if self.of_blocks.is_empty() {
            return wrappers_of(structured);
        }
        let mut found = BTreeSet::new();
        let mut copy_of = |value: &Json<'_>, place: Position, fingerprint: u64| {
            let known = |fingerprint: &u64| self.of_blocks.contains(fingerprint);
            let copy = Some(fingerprint).filter(known).or_else(|| match (value.leaf()?, value.text()) {
                // The same JSON, formatted differently.
                (_, Some(text)) if text.trim_start().starts_with(['{', '[']) => {
                    self.fingerprints(value).into_iter().find(known)
                }
                // The Python SDK sends each number of a list as a text.
                (scalar, None) if place == Position::Row => Some(self.of_string(scalar)).filter(known),
                _ => None,
            });
            found.extend(copy);
            copy
        };
        let (_, roots) = self.scan(structured, Position::Root, &mut copy_of);
        self.found = found;
        roots
    }

    fn of_string(&self, text: &str) -> u64 {
        self.hasher.hash_one(("string", text))
    }

    /// `copy_of` gets each value with its fingerprint, and returns that of the block which it repeats.
    fn scan(
        &self,
        value: &Json<'_>,
        place: Position,
        copy_of: &mut dyn FnMut(&Json<'_>, Position, u64) -> Option<u64>,
    ) -> (u64, Roots) {
        let (mut children, is_root) = (BTreeMap::new(), place == Position::Root);
        let mut child = |at: usize, child: &Json<'_>, place: Position| {
            let (fingerprint, roots) = self.scan(child, place, copy_of);
            children.extend((roots.is_root || !roots.children.is_empty()).then_some((at, roots)));
            fingerprint
        };
        let fingerprint = match value {
            Json::Leaf(raw) => match value.text() {
                Some(text) => self.of_string(&text),
                None => self.hasher.hash_one(("scalar", raw)),
            },
            Json::List(elements) => {
                let place = if is_root { Position::Row } else { Position::Other };
                elements.iter().enumerate().fold(self.hasher.hash_one("list"), |all, (at, one)| {
                    self.hasher.hash_one((all, child(at, one, place)))
                })
            }
            Json::Object(members) => {
                let place =
                    if is_root && wrapped(value).is_some() { Position::Root } else { Position::Other };
                members.iter().enumerate().fold(self.hasher.hash_one("object"), |all, (at, (name, one))| {
                    all.wrapping_add(self.hasher.hash_one((name, child(at, one, place))))
                })
            }
        };
        let copy_of = copy_of(value, place, fingerprint);
        (fingerprint, Roots { is_root: is_root || copy_of.is_some(), copy_of, children })
    }
}

/// Returns the top of a value and what its wrappers hold.
pub(super) fn wrappers_of(value: &Json<'_>) -> Roots {
    let children = wrapped(value).map(|inner| (0, wrappers_of(inner))).into_iter().collect();
    Roots { is_root: true, copy_of: None, children }
}

fn wrapped<'v, 't>(value: &'v Json<'t>) -> Option<&'v Json<'t>> {
    let Json::Object(members) = value else { return None };
    let [(name, inner)] = members.as_slice() else { return None };
    WRAPPERS.contains(&&**name).then_some(inner)
}
