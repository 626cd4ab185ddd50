//! Parses YAML or JSON into a tree that knows where each value stands.

use std::collections::BTreeMap;

use granit_parser::{Event, Marker, Parser, ScalarStyle, Span, StrInput};
use only1mcp_yaml::{KEY_CHARS_MAX, VALUE_BYTES, find_ambiguity, mask_controls, unmask_controls, with_hint};

use crate::bounds::Bounds;
use crate::error::{FileError, Position};

/// The most values of one file, with those that aliases repeat.
const VALUES_MAX: usize = 1_000_000;
/// The deepest nesting.
const DEPTH_MAX: usize = 32;

#[derive(Clone, Debug)]
pub(crate) struct Node {
    pub(crate) at: Position,
    pub(crate) value: Value,
    /// A text without quotes, which may stand for a number or for true or false.
    pub(crate) is_bare: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum Value {
    /// `~`, `null`, or nothing at all.
    Null,
    Text(String),
    List(Vec<Node>),
    /// In the order of the file; each key once.
    Map(Vec<(Key, Node)>),
}

#[derive(Clone, Debug)]
pub(crate) struct Key {
    pub(crate) at: Position,
    pub(crate) text: String,
}

impl Node {
    pub(crate) fn new(at: Position, value: Value) -> Self {
        Self { at, value, is_bare: false }
    }

    pub(crate) fn text(at: Position, text: impl Into<String>) -> Self {
        Self::new(at, Value::Text(text.into()))
    }

    pub(crate) fn what(&self) -> &'static str {
        match self.value {
            Value::Null => "nothing",
            Value::Text(_) => "a text",
            Value::List(_) => "a list",
            Value::Map(_) => "a mapping",
        }
    }

    /// What a copy of the value costs.
    pub(crate) fn size_bytes(&self) -> usize {
        let content = match &self.value {
            Value::Null => 0,
            Value::Text(text) => text.len(),
            Value::List(items) => items.iter().map(Self::size_bytes).sum(),
            Value::Map(entries) => entries.iter().map(|(key, node)| key.text.len() + node.size_bytes()).sum(),
        };
        VALUE_BYTES + content
    }

    /// The number of levels below the value.
    fn height(&self) -> usize {
        let below = match &self.value {
            Value::Null | Value::Text(_) => None,
            Value::List(items) => items.iter().map(Self::height).max(),
            Value::Map(entries) => entries.iter().map(|(_, node)| node.height()).max(),
        };
        below.map_or(0, |height| height + 1)
    }

    /// The value under a key of a mapping.
    pub(crate) fn get(&self, name: &str) -> Option<&Node> {
        match &self.value {
            Value::Map(entries) => entries.iter().find(|(key, _)| key.text == name).map(|(_, node)| node),
            _ => None,
        }
    }
}

fn position(marker: Marker) -> Position {
    Position { line: marker.line(), column: marker.col().saturating_add(1) }
}

/// Returns the documents of a text.
pub(crate) fn parse(file: &str, text: &str, bounds: Bounds) -> Result<Vec<Node>, FileError> {
    let masked = mask_controls(text);
    let options = granit_parser::options! { simple_key_max_lookahead: KEY_CHARS_MAX };
    let mut builder = Builder {
        file,
        events: Parser::new_from_str_with_options(&masked, options),
        bounds,
        values: 0,
        bytes: 0,
        copied_bytes: 0,
        anchors: BTreeMap::new(),
    };
    let documents = match find_ambiguity(text) {
        Some((at, problem)) => Err(builder.fault(position(at), problem)),
        None => builder.documents(),
    };
    documents.map_err(|fault| FileError { problem: with_hint(text, &fault.problem), ..fault })
}

struct Builder<'t> {
    file: &'t str,
    events: Parser<'t, StrInput<'t>>,
    bounds: Bounds,
    values: usize,
    /// The size of the tree so far.
    bytes: usize,
    /// The amount copied for anchors and aliases.
    copied_bytes: usize,
    /// Each with its number of values and its size.
    anchors: BTreeMap<usize, (Node, usize, usize)>,
}

impl<'t> Builder<'t> {
    fn documents(&mut self) -> Result<Vec<Node>, FileError> {
        let mut documents = Vec::new();
        loop {
            match self.next()? {
                (Event::StreamEnd { .. }, _) => break,
                (event, span) if event.is_node() => documents.push(self.node(event, span, 0)?),
                _ => {}
            }
        }
        documents.retain(|document| !matches!(document.value, Value::Null));
        Ok(documents)
    }

    fn fault(&self, at: Position, problem: impl Into<String>) -> FileError {
        FileError { file: self.file.to_owned(), at, problem: problem.into() }
    }

    fn next(&mut self) -> Result<(Event<'t>, Span), FileError> {
        let next = self.events.next().unwrap_or_else(|| Ok((Event::stream_end(), Span::default())));
        next.map_err(|error| {
            self.fault(position(*error.marker()), format!("is not valid YAML or JSON: {}", error.info()))
        })
    }

    fn count(&mut self, more: usize, at: Position) -> Result<(), FileError> {
        self.values = self.values.saturating_add(more);
        if self.values > VALUES_MAX {
            return Err(self.fault(at, format!("more than {VALUES_MAX} values")));
        }
        Ok(())
    }

    /// Must be called before the copy is made.
    fn count_copy(&mut self, bytes: usize, at: Position) -> Result<(), FileError> {
        self.copied_bytes = self.copied_bytes.saturating_add(bytes);
        if self.copied_bytes > self.bounds.alias_bytes {
            Err(self.fault(at, self.bounds.problem))
        } else {
            Ok(())
        }
    }

    fn check_depth(&self, depth: usize, at: Position) -> Result<(), FileError> {
        if depth > DEPTH_MAX {
            return Err(self.fault(at, format!("is nested more than {DEPTH_MAX} deep")));
        }
        Ok(())
    }

    fn node(&mut self, event: Event<'t>, span: Span, depth: usize) -> Result<Node, FileError> {
        let at = position(span.start);
        self.check_depth(depth, at)?;
        let (before, bytes_before) = (self.values, self.bytes);
        self.count(1, at)?;
        self.bytes += VALUE_BYTES;
        let is_bare = matches!(event, Event::Scalar { style: ScalarStyle::Plain { .. }, tag: None, .. });
        let (anchor, value) = match event {
            Event::Scalar { value: text, style, anchor_id: anchor, .. } => {
                self.bytes += text.len();
                let is_null = matches!(style, ScalarStyle::Plain { .. })
                    && matches!(&*text, "" | "~" | "null" | "Null" | "NULL");
                (anchor, if is_null { Value::Null } else { Value::Text(unmask_controls(&text).into_owned()) })
            }
            Event::SequenceStart { anchor_id: anchor, .. } => {
                let mut items = Vec::new();
                loop {
                    match self.next()? {
                        (Event::SequenceEnd { .. }, _) => break,
                        (event, span) => items.push(self.node(event, span, depth + 1)?),
                    }
                }
                (anchor, Value::List(items))
            }
            Event::MappingStart { anchor_id: anchor, .. } => (anchor, Value::Map(self.entries(depth)?)),
            Event::Alias { anchor_id: anchor, .. } => {
                let (values, bytes) =
                    self.anchors.get(&anchor).map_or((0, 0), |(_, values, bytes)| (*values, *bytes));
                self.count(values, at)?;
                self.count_copy(bytes, at)?;
                self.bytes += bytes;
                let (node, ..) =
                    self.anchors.get(&anchor).ok_or_else(|| self.fault(at, "names an unknown anchor"))?;
                self.check_depth(depth + node.height(), at)?;
                return Ok(Node { at, ..node.clone() });
            }
            _ => return Err(self.fault(at, "ends too early")),
        };
        let node = Node { at, value, is_bare };
        if anchor > 0 {
            let bytes = self.bytes - bytes_before;
            self.count_copy(bytes, at)?;
            self.anchors.insert(anchor, (node.clone(), self.values.saturating_sub(before), bytes));
        }
        Ok(node)
    }

    fn entries(&mut self, depth: usize) -> Result<Vec<(Key, Node)>, FileError> {
        let mut entries: Vec<(Key, Node)> = Vec::new();
        let mut inherited: Vec<(Key, Node)> = Vec::new();
        let mut seen: BTreeMap<String, Position> = BTreeMap::new();
        loop {
            let (event, span) = self.next()?;
            let at = position(span.start);
            let is_bare = matches!(event, Event::Scalar { style: ScalarStyle::Plain { .. }, .. });
            let text = match event {
                Event::MappingEnd { .. } => {
                    // The mapping's own fields win, wherever they stand.
                    inherited.retain(|(key, _)| seen.insert(key.text.clone(), key.at).is_none());
                    entries.append(&mut inherited);
                    return Ok(entries);
                }
                Event::Scalar { value, .. } => unmask_controls(&value).into_owned(),
                _ => return Err(self.fault(at, "is not a valid field name")),
            };
            self.bytes += text.len();
            let (event, span) = self.next()?;
            let node = self.node(event, span, depth + 1)?;
            // `<<: *anchor` includes the fields of another mapping. Of a list of mappings, the earlier ones win.
            if text == "<<" && is_bare {
                let nodes = if let Value::List(nodes) = node.value { nodes } else { vec![node] };
                for node in nodes {
                    let Value::Map(included) = node.value else {
                        return Err(self.fault(at, "`<<` includes mappings only"));
                    };
                    inherited.extend(included);
                }
                continue;
            }
            if let Some(first) = seen.insert(text.clone(), at) {
                return Err(self.fault(at, format!("{text:?} appears twice, first at {first}")));
            }
            entries.push((Key { at, text }, node));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(file: &str, text: &str) -> Result<Vec<Node>, FileError> {
        super::parse(file, text, Bounds::LOCAL)
    }

    #[test]
    fn values_know_their_places() {
        let text = "a: 1\nb:\n  - x\n  - {c: ~}\n---\n\"d\": 'null'\n";
        let documents = parse("f", text).unwrap();
        assert_eq!(documents.len(), 2);
        let Some(Node { at, value: Value::List(items), .. }) = documents[0].get("b") else {
            panic!("{documents:?}")
        };
        assert_eq!((at.line, items[0].at, items.len()), (3, Position { line: 3, column: 5 }, 2));
        assert!(matches!(items[1].get("c").unwrap().value, Value::Null));
        assert!(matches!(&documents[1].get("d").unwrap().value, Value::Text(text) if text == "null"));
    }

    #[test]
    fn json_with_tabs_and_anchors_are_read() {
        assert!(parse("f", "{\n\t\"a\": [1,\n\t\t2]\n}").unwrap()[0].get("a").is_some());
        let merged = parse("f", "base: &b {x: 1, y: 2}\none:\n  y: 3\n  <<: *b\nsame: *b\n").unwrap();
        let one = merged[0].get("one").unwrap();
        assert!(matches!(&one.get("y").unwrap().value, Value::Text(text) if text == "3"));
        assert!(one.get("x").is_some() && merged[0].get("same").unwrap().get("y").is_some());
    }

    #[test]
    fn earlier_mappings_of_a_merged_list_win() {
        let text = "a: &a {x: 1}\nb: &b {x: 2, y: 2}\nboth: {<<: [*a, *b], '<<': quoted}\n";
        let documents = parse("f", text).unwrap();
        for (name, expected) in [("x", "1"), ("y", "2"), ("<<", "quoted")] {
            let found = &documents[0].get("both").unwrap().get(name).unwrap().value;
            assert!(matches!(found, Value::Text(text) if text == expected), "{name}: {found:?}");
        }
    }

    #[test]
    fn comments_and_missing_commas_in_json_do_not_become_values() {
        for text in [
            "{\"a\": [ // prod\n \"prod\"]}",
            "{\"a\": 4711 // finance\n}",
            "{\"a\": [\"b\", //old\n]}",
            "{\"a\": 1/*one*/}",
            "{ // note\n \"a\": 1}",
            "{\"a\": [1 \"b\"]}",
            "{\"a\": [1 2]}",
            "[{\"a\": 1 // note\n}]",
            "# Köln\n{\"a\": 1 // note\n}",
            "a: b\n---\n{\"a\": 1 // note\n}",
        ] {
            let problem = parse("f", text).unwrap_err().problem;
            assert!(problem.starts_with("is not valid"), "{text}: {problem}");
        }
        for text in ["{a: [/data/*, two words]}", "{\"a\": [-1.5e3, null]}\n---\na: two words"] {
            assert!(parse("f", text).is_ok(), "{text}");
        }
    }

    #[test]
    fn what_is_no_yaml_is_refused_with_its_place() {
        for (text, line, part) in [
            ("a: [1\nb: 2\n", 2, "not valid YAML"),
            ("a: 1\na: 2\n", 2, "twice"),
            ("a: *none\n", 1, ""),
            ("? [x]\n: 1\n", 1, "not a valid field name"),
        ] {
            let fault = parse("f", text).unwrap_err();
            assert!(fault.at.line == line && fault.problem.contains(part), "{text}: {fault}");
        }
    }

    #[test]
    fn repeated_aliases_end_at_values_max() {
        let mut text = "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n".to_owned();
        for n in 1..8 {
            let aliases = vec![format!("*a{}", n - 1); 10].join(", ");
            text += &format!("a{n}: &a{n} [{aliases}]\n");
        }
        assert!(parse("f", &text).unwrap_err().problem.contains("values"));
        let deep = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
        assert!(parse("f", &deep(DEPTH_MAX)).is_ok() && parse("f", &deep(DEPTH_MAX + 2)).is_err());
    }
}
