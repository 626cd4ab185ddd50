//! Reads YAML into the tree that the same document would give as JSON, with a bound on what aliases copy.

use std::collections::BTreeMap;

use only1mcp_text::{YAML_EXPANSION_BYTES_MAX, YAML_TOO_LARGE, YAML_VALUE_BYTES, check_yaml_aliases};
use saphyr_parser::{Event, Parser, ScalarStyle, ScanError, StrInput, Tag};
use serde_json::{Map, Number, Value};

use crate::lenient_yaml;

const DEPTH_MAX: usize = 128;
const TOO_DEEP: &str = "it is nested deeper than 128 levels";

pub(crate) fn parse(text: &str) -> Result<Value, String> {
    check_tag_directives(text)?;
    parse_strictly_or_leniently(text).or_else(|error| {
        if error.contains("Unicode character escape") {
            parse_strictly_or_leniently(&join_surrogates(text))
        } else {
            Err(error)
        }
    })
}

/// Both parsers search the `%TAG` directives for each tag, and copy a prefix into it. The lenient one keeps all copies.
fn check_tag_directives(text: &str) -> Result<(), String> {
    if !text.contains("%TAG") {
        return Ok(());
    }
    let words = text.split_ascii_whitespace();
    let directives = words.clone().zip(words.skip(2)).filter(|(word, _)| word.ends_with("%TAG"));
    let bytes_per_tag: usize = directives.map(|(_, prefix)| YAML_VALUE_BYTES + prefix.len()).sum();
    if bytes_per_tag.saturating_mul(text.matches('!').count()) > YAML_EXPANSION_BYTES_MAX {
        return Err("its %TAG directives expand to more than 64 MiB: remove them (YAML_TOO_LARGE)".into());
    }
    Ok(())
}

fn parse_strictly_or_leniently(text: &str) -> Result<Value, String> {
    let mut reader = Reader { events: Parser::new_from_str(text), anchors: BTreeMap::new(), copied_bytes: 0 };
    let mut root = match reader.document() {
        Ok(root) => root,
        Err(Failure::Limit(message)) => return Err(message.to_owned()),
        Err(Failure::Syntax(error)) if error.info().contains("recursion limit") => {
            return Err(TOO_DEEP.into());
        }
        Err(Failure::Syntax(error)) => {
            drop(reader);
            check_yaml_aliases(text)?;
            lenient_yaml::parse(text).ok_or_else(|| error.to_string())?
        }
    };
    apply_merge_keys(&mut root);
    Ok(root)
}

/// Rewrites JSON's escaped surrogate pairs, which some generators also put into YAML, as one escape.
fn join_surrogates(mut rest: &str) -> String {
    let pair = |escape: &str| {
        let unit = |at| u16::from_str_radix(escape.get(at..at + 6)?.strip_prefix("\\u")?, 16).ok();
        char::decode_utf16([unit(0)?, unit(6)?]).next()?.ok().filter(|c| c.len_utf16() == 2)
    };
    let mut joined = String::with_capacity(rest.len());
    while let Some((before, escape)) = rest.find('\\').and_then(|at| rest.split_at_checked(at)) {
        let (replacement, length) = match pair(escape) {
            Some(c) => (format!("\\U{:08X}", u32::from(c)), 12),
            None if escape.starts_with("\\\\") => ("\\\\".to_owned(), 2),
            None => ("\\".to_owned(), 1),
        };
        joined.extend([before, &replacement]);
        rest = escape.get(length..).unwrap_or_default();
    }
    joined + rest
}

enum Failure {
    Syntax(ScanError),
    Limit(&'static str),
}

#[derive(Clone, Default)]
struct Node {
    value: Value,
    bytes: usize,
    height: usize,
}

impl Node {
    /// Accounts for a child and returns its value.
    fn adopt(&mut self, child: Node) -> Value {
        self.bytes += child.bytes;
        self.height = self.height.max(child.height + 1);
        child.value
    }
}

struct Reader<'t> {
    events: Parser<'t, StrInput<'t>>,
    anchors: BTreeMap<usize, Node>,
    copied_bytes: usize,
}

impl Reader<'_> {
    fn document(&mut self) -> Result<Value, Failure> {
        Ok(self.node(0, false)?.unwrap_or_default().value)
    }

    /// The next node, or `None` at the end of a collection. A key keeps its spelling: `200` and `true` are text.
    fn node(&mut self, depth: usize, is_key: bool) -> Result<Option<Node>, Failure> {
        if depth > DEPTH_MAX {
            return Err(Failure::Limit(TOO_DEEP));
        }
        let Some((event, _)) = self.events.next().transpose().map_err(Failure::Syntax)? else {
            return Ok(None);
        };
        let mut node = Node { bytes: YAML_VALUE_BYTES, ..Node::default() };
        let anchor = match event {
            Event::StreamStart | Event::DocumentStart(_) => return self.node(depth, is_key),
            Event::Alias(anchor) => return self.alias(anchor, depth).map(Some),
            Event::Scalar(text, style, anchor, tag) => {
                let typed = (!is_key && is_typed(style, tag.as_deref())).then(|| resolve(&text)).flatten();
                node.bytes += text.len();
                node.value = typed.unwrap_or_else(|| text.into());
                anchor
            }
            Event::SequenceStart(anchor, _) => {
                let mut items = Vec::new();
                while let Some(item) = self.node(depth + 1, false)? {
                    items.push(node.adopt(item));
                }
                node.value = items.into();
                anchor
            }
            Event::MappingStart(anchor, _) => {
                let mut map = Map::new();
                while let Some(key) = self.node(depth + 1, true)? {
                    let key = match node.adopt(key) {
                        Value::String(key) => key,
                        Value::Array(_) | Value::Object(_) => {
                            return Err(Failure::Limit("a key is a list or a mapping"));
                        }
                        scalar => scalar.to_string(),
                    };
                    map.insert(key, node.adopt(self.node(depth + 1, false)?.unwrap_or_default()));
                }
                node.value = map.into();
                anchor
            }
            _ => return Ok(None),
        };
        if anchor != 0 {
            charge(&mut self.copied_bytes, &node)?;
            self.anchors.insert(anchor, node.clone());
        }
        Ok(Some(node))
    }

    fn alias(&mut self, anchor: usize, depth: usize) -> Result<Node, Failure> {
        let node = self.anchors.get(&anchor).ok_or(Failure::Limit("an alias contains itself: use $ref"))?;
        if depth + node.height > DEPTH_MAX {
            return Err(Failure::Limit(TOO_DEEP));
        }
        charge(&mut self.copied_bytes, node)?;
        Ok(node.clone())
    }
}

fn charge(copied_bytes: &mut usize, node: &Node) -> Result<(), Failure> {
    *copied_bytes += node.bytes;
    if *copied_bytes > YAML_EXPANSION_BYTES_MAX { Err(Failure::Limit(YAML_TOO_LARGE)) } else { Ok(()) }
}

/// Whether a scalar may be something other than a string. Application-specific tags are ignored.
fn is_typed(style: ScalarStyle, tag: Option<&Tag>) -> bool {
    match tag.filter(|tag| tag.is_yaml_core_schema()) {
        Some(tag) => matches!(tag.suffix.as_str(), "int" | "float" | "bool" | "null"),
        None => style == ScalarStyle::Plain,
    }
}

/// Source: YAML 1.2, section 10.3. JSON has no infinity or NaN, and its writers put `null` there.
fn resolve(text: &str) -> Option<Value> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    match (text, unsigned) {
        ("" | "~" | "null" | "Null" | "NULL" | ".nan" | ".NaN" | ".NAN", _)
        | (_, ".inf" | ".Inf" | ".INF") => Some(Value::Null),
        ("true" | "True" | "TRUE", _) => Some(true.into()),
        ("false" | "False" | "FALSE", _) => Some(false.into()),
        _ if unsigned.starts_with(|c: char| c.is_ascii_digit() || c == '.') => {
            number(text, unsigned).map(Value::from)
        }
        _ => None,
    }
}

fn number(text: &str, unsigned: &str) -> Option<Number> {
    for (prefix, radix) in [("0x", 16), ("0o", 8), ("0b", 2)] {
        if let Some(digits) = unsigned.strip_prefix(prefix) {
            let magnitude = i128::from(u64::from_str_radix(digits, radix).ok()?);
            return Number::from_i128(if text.starts_with('-') { -magnitude } else { magnitude });
        }
    }
    // Digits with a leading zero, such as a postal code, stay text.
    let float = || text.parse().ok().filter(|_| text.contains(['.', 'e', 'E'])).and_then(Number::from_f64);
    text.trim_start_matches('+').parse().ok().or_else(float)
}

/// Applies `<<` keys. Values are moved, so merging adds nothing to what the aliases copied.
fn apply_merge_keys(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(apply_merge_keys),
        Value::Object(map) => {
            map.values_mut().for_each(apply_merge_keys);
            let sources = match map.shift_remove("<<") {
                Some(Value::Array(sources)) => sources,
                source => Vec::from_iter(source),
            };
            for source in sources {
                let Value::Object(source) = source else { continue };
                for (key, value) in source {
                    map.entry(key).or_insert(value);
                }
            }
        }
        _ => {}
    }
}
