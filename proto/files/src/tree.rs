//! Parses YAML or JSON into a tree that knows where each value stands.

use std::collections::BTreeMap;

use only1mcp_text::{YAML_VALUE_BYTES, looks_like_json, yaml_fault};
use saphyr_parser::{Event, Parser, ScalarStyle, Span};

use crate::bounds::Bounds;
use crate::error::{FileError, Position};
use crate::json_tree;

/// The most values of one file, with those that aliases repeat.
pub(crate) const VALUES_MAX: usize = 1_000_000;
const NO_YAML: &str = "is not valid YAML";
/// The deepest nesting.
pub(crate) const DEPTH_MAX: usize = 32;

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
        YAML_VALUE_BYTES + content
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

fn position(span: Span) -> Position {
    Position { line: span.start.line(), column: span.start.col().saturating_add(1) }
}

/// Returns the documents of a text.
pub(crate) fn parse(file: &str, text: &str, bounds: Bounds) -> Result<Vec<Node>, FileError> {
    match looks_like_json(text).then(|| json_tree::check(file, text)) {
        Some(Ok(())) => json_tree::parse(file, text),
        // YAML also reads JSON with comments or trailing commas.
        Some(Err(as_json)) => parse_yaml(file, text, bounds)
            .map_err(|as_yaml| if as_yaml.problem.starts_with(NO_YAML) { as_json } else { as_yaml }),
        None => parse_yaml(file, text, bounds)
            .map_err(|fault| FileError { problem: yaml_fault(text, &fault.problem), ..fault }),
    }
}

fn parse_yaml(file: &str, text: &str, bounds: Bounds) -> Result<Vec<Node>, FileError> {
    if text.bytes().filter(|byte| b",[]{}:?&*!#\"'".contains(byte)).nth(bounds.indicators).is_some() {
        return Err(FileError::of_file(file, bounds.problem));
    }
    // JSON may be indented with tabs, which YAML does not take.
    let is_json = text.trim_start().starts_with(['{', '[']);
    let spaced = is_json.then(|| text.replace('\t', " "));
    let mut builder = Builder {
        file,
        events: Parser::new_from_str(spaced.as_deref().unwrap_or(text)),
        bounds,
        values: 0,
        bytes: 0,
        copied_bytes: 0,
        anchors: BTreeMap::new(),
    };
    let mut documents = Vec::new();
    loop {
        match builder.next()? {
            (Event::StreamEnd, _) => break,
            (Event::StreamStart | Event::DocumentStart(_) | Event::DocumentEnd | Event::Nothing, _) => {}
            (event, span) => documents.push(builder.node(event, span, 0)?),
        }
    }
    documents.retain(|document| !matches!(document.value, Value::Null));
    Ok(documents)
}

struct Builder<'t> {
    file: &'t str,
    events: Parser<'t, saphyr_parser::StrInput<'t>>,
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
    fn fault(&self, at: Position, problem: impl Into<String>) -> FileError {
        FileError { file: self.file.to_owned(), at, problem: problem.into() }
    }

    fn next(&mut self) -> Result<(Event<'t>, Span), FileError> {
        match self.events.next() {
            Some(Ok((event, span))) => {
                // The parser copies the prefix of a `%TAG` directive into each tag.
                if let Event::Scalar(.., Some(tag))
                | Event::SequenceStart(_, Some(tag))
                | Event::MappingStart(_, Some(tag)) = &event
                {
                    self.count_copy(tag.handle.len(), position(span))?;
                    // Dropping it would leave another value than the author wrote.
                    if !tag.is_yaml_core_schema() {
                        let problem =
                            "has a YAML tag, which files do not support: quote a text that begins with `!`";
                        return Err(self.fault(position(span), problem));
                    }
                }
                Ok((event, span))
            }
            Some(Err(error)) => {
                let marker = error.marker();
                let at = Position { line: marker.line(), column: marker.col().saturating_add(1) };
                Err(self.fault(at, format!("{NO_YAML}: {}", error.info())))
            }
            None => Ok((Event::StreamEnd, Span::default())),
        }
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
        let at = position(span);
        self.check_depth(depth, at)?;
        let (before, bytes_before) = (self.values, self.bytes);
        self.count(1, at)?;
        self.bytes += YAML_VALUE_BYTES;
        let is_bare = matches!(event, Event::Scalar(_, ScalarStyle::Plain, _, None));
        let (anchor, value) = match event {
            Event::Scalar(text, style, anchor, _) => {
                self.bytes += text.len();
                let is_null =
                    style == ScalarStyle::Plain && matches!(&*text, "" | "~" | "null" | "Null" | "NULL");
                (anchor, if is_null { Value::Null } else { Value::Text(text.into_owned()) })
            }
            Event::SequenceStart(anchor, _) => {
                let mut items = Vec::new();
                loop {
                    match self.next()? {
                        (Event::SequenceEnd, _) => break,
                        (event, span) => items.push(self.node(event, span, depth + 1)?),
                    }
                }
                (anchor, Value::List(items))
            }
            Event::MappingStart(anchor, _) => (anchor, Value::Map(self.entries(depth)?)),
            Event::Alias(anchor) => {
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
            let at = position(span);
            let text = match event {
                Event::MappingEnd => {
                    // The mapping's own fields win, wherever they stand.
                    inherited.retain(|(key, _)| seen.insert(key.text.clone(), key.at).is_none());
                    entries.append(&mut inherited);
                    return Ok(entries);
                }
                Event::Scalar(text, ..) => text.into_owned(),
                _ => return Err(self.fault(at, "is not a valid field name")),
            };
            self.bytes += text.len();
            let (event, span) = self.next()?;
            let node = self.node(event, span, depth + 1)?;
            // `<<: *anchor` includes the fields of another mapping.
            if text == "<<" {
                let Value::Map(included) = node.value else {
                    return Err(self.fault(at, "`<<` includes mappings only"));
                };
                inherited.extend(included);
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
