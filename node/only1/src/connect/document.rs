//! An agent's file as a tree of keys. Setting a key keeps the comments, order and layout of the rest.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context as _, anyhow, ensure};
use jsonc_parser::cst::{CstInputValue, CstRootNode};
use only1mcp_text::JSON_WITH_COMMENTS;
use serde_json::{Map, Value};
use toml_edit::{DocumentMut, InlineTable, Item, Table, TableLike};

const BYTE_ORDER_MARK: &str = "\u{feff}";

/// The names that lead to a value.
pub(super) type Key = Vec<String>;

pub(super) struct Document {
    content: Content,
    has_byte_order_mark: bool,
    has_crlf: bool,
}

enum Content {
    Json(CstRootNode),
    Toml(DocumentMut),
    /// Lines of `NAME=VALUE`. A value includes its quotes.
    Variables(Vec<String>),
    /// One string, whose key is empty.
    Text(String),
}

/// Reads a file of JSON with comments, or of TOML. A missing file has no settings.
pub fn read_settings(path: &Path) -> anyhow::Result<Value> {
    Ok(Document::parse(path, read(path)?.as_deref())?.value())
}

/// Reads a text of JSON or TOML. Any other text has no settings.
pub(crate) fn parse_settings(text: &str) -> Value {
    let parse = |name| Document::parse(Path::new(name), Some(text)).ok();
    parse("settings.json")
        .or_else(|| parse("settings.toml"))
        .map(|document| document.value())
        .unwrap_or_default()
}

pub(super) fn read(path: &Path) -> anyhow::Result<Option<String>> {
    match std::fs::read_to_string(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        text => text.map(Some).with_context(|| format!("cannot read {}", path.display())),
    }
}

pub(super) fn get<'v>(value: &'v Value, key: &[String]) -> Option<&'v Value> {
    key.iter().try_fold(value, |value, name| value.get(name))
}

/// Returns every value that is not an object, with its key.
pub(crate) fn leaves(value: &Value) -> Vec<(Key, &Value)> {
    let Some(fields) = value.as_object() else { return vec![(Key::new(), value)] };
    let below = fields.iter().flat_map(|(name, inner)| {
        leaves(inner).into_iter().map(move |(key, leaf)| ([vec![name.clone()], key].concat(), leaf))
    });
    below.collect()
}

/// Returns the text of a new file with these settings.
pub(super) fn render(path: impl AsRef<Path>, settings: &Value) -> anyhow::Result<String> {
    let mut document = Document::parse(path.as_ref(), None)?;
    document.merge(settings)?;
    Ok(document.text())
}

impl Document {
    /// The file's name decides the format. An error names a line, and quotes nothing, since the file may hold secrets.
    pub(super) fn parse(path: &Path, text: Option<&str>) -> anyhow::Result<Self> {
        let whole = text.unwrap_or_default();
        let text = whole.trim_start_matches(BYTE_ORDER_MARK);
        let invalid = |format, offset: usize| {
            let line = text.bytes().take(offset).filter(|byte| *byte == b'\n').count() + 1;
            anyhow!("{} is not valid {format} at line {line}", path.display())
        };
        let content = match path.to_string_lossy().rsplit('.').next() {
            Some("json" | "jsonc") => {
                let root = CstRootNode::parse(text, &JSON_WITH_COMMENTS)
                    .map_err(|error| invalid("JSON", error.range().start))?;
                ensure!(root.object_value_or_create().is_some(), "{} is not a JSON object", path.display());
                Content::Json(root)
            }
            Some("toml") => Content::Toml(text.parse().map_err(|error: toml_edit::TomlError| {
                invalid("TOML", error.span().map_or(0, |span| span.start))
            })?),
            Some("env" | "npmrc") => Content::Variables(text.lines().map(str::to_owned).collect()),
            _ => Content::Text(text.to_owned()),
        };
        Ok(Self { content, has_byte_order_mark: text.len() < whole.len(), has_crlf: text.contains("\r\n") })
    }

    pub(super) fn value(&self) -> Value {
        match &self.content {
            Content::Json(root) => root.to_serde_value().unwrap_or_default(),
            Content::Toml(document) => from_toml(document.as_item()),
            Content::Variables(lines) => lines.iter().filter_map(|line| assignment(line)).collect(),
            Content::Text(text) if text.is_empty() => Map::new().into(),
            Content::Text(text) => text.as_str().into(),
        }
    }

    pub(super) fn text(&self) -> String {
        let text = match &self.content {
            Content::Json(root) => root.to_string(),
            Content::Toml(document) => document.to_string(),
            Content::Variables(lines) => lines.iter().flat_map(|line| [line, "\n"]).collect(),
            Content::Text(text) => text.clone(),
        };
        let text = if self.has_crlf { text.replace("\r\n", "\n").replace('\n', "\r\n") } else { text };
        format!("{}{text}", if self.has_byte_order_mark { BYTE_ORDER_MARK } else { "" })
    }

    /// Applies a JSON merge patch (RFC 7386), in which null removes a key.
    pub(super) fn merge(&mut self, patch: &Value) -> anyhow::Result<()> {
        let (before, wanted) = (self.value(), leaves(patch));
        let differs =
            |settings: &Value, key: &Key, value| get(settings, key).unwrap_or(&Value::Null) != value;
        for (key, value) in wanted.iter().filter(|(key, value)| differs(&before, key, *value)) {
            self.set(key, Some(*value).filter(|value| !value.is_null()));
        }
        let after = self.value();
        wanted.iter().find(|(key, value)| differs(&after, key, *value)).map_or(Ok(()), |(key, _)| {
            Err(anyhow!("cannot set {}: a part of that key is repeated, or is not a table", key.join(".")))
        })
    }

    /// `None` removes the key. Nothing happens below a value that has no keys.
    pub(super) fn set(&mut self, key: &[String], value: Option<&Value>) -> Option<()> {
        let text = value.and_then(Value::as_str);
        match (&mut self.content, key.split_last()) {
            (Content::Json(root), Some((name, parents))) => {
                let object = parents.iter().try_fold(root.object_value()?, |object, name| match value {
                    Some(_) => object.object_value_or_create(name),
                    None => object.object_value(name),
                })?;
                match (object.get(name), value.map(to_json)) {
                    (Some(property), Some(value)) => property.set_value(value),
                    (None, Some(value)) => drop(object.append(name, value)),
                    (property, None) => property?.remove(),
                }
            }
            (Content::Toml(document), Some((name, parents))) => {
                let mut table: &mut dyn TableLike = document.as_table_mut();
                for (depth, parent) in parents.iter().enumerate() {
                    if value.is_some() && !table.contains_key(parent) {
                        let mut section = Table::new();
                        section.set_implicit(true);
                        table.insert(
                            parent,
                            if depth < 2 { section.into() } else { InlineTable::new().into() },
                        );
                    }
                    table = table.get_mut(parent)?.as_table_like_mut()?;
                }
                match (table.get_mut(name).and_then(Item::as_value_mut), value.map(to_toml)) {
                    (Some(old), Some(mut new)) => {
                        *new.decor_mut() = old.decor().clone();
                        *old = new;
                    }
                    (None, Some(new)) => drop(table.insert(name, new.into())),
                    (_, None) => drop(table.remove(name)),
                }
            }
            (Content::Variables(lines), Some((name, _))) => {
                let at = lines.iter().rposition(|line| assignment(line).is_some_and(|(own, _)| own == name));
                let replaced = at.map_or(lines.len()..lines.len(), |at| at..at + 1);
                lines.splice(replaced, text.map(|text| format!("{name}={text}")));
            }
            (content, _) => *content = Content::Text(text.unwrap_or_default().to_owned()),
        }
        Some(())
    }
}

fn assignment(line: &str) -> Option<(&str, &str)> {
    let (name, value) = line.trim().trim_start_matches("export ").split_once('=')?;
    Some((name.trim(), value.trim()))
}

fn to_json(value: &Value) -> CstInputValue {
    match value {
        Value::Null => CstInputValue::Null,
        Value::Bool(flag) => (*flag).into(),
        Value::Number(number) => CstInputValue::Number(number.to_string()),
        Value::String(text) => text.into(),
        Value::Array(items) => CstInputValue::Array(items.iter().map(to_json).collect()),
        Value::Object(fields) => {
            CstInputValue::Object(fields.iter().map(|(name, value)| (name.clone(), to_json(value))).collect())
        }
    }
}

fn to_toml(value: &Value) -> toml_edit::Value {
    match value {
        Value::String(text) => text.into(),
        Value::Array(items) => items.iter().map(to_toml).collect(),
        Value::Object(fields) => fields.iter().map(|(name, value)| (name, to_toml(value))).collect(),
        // Numbers and booleans are spelled alike in both.
        other => other.to_string().parse().unwrap_or_else(|_| "".into()),
    }
}

/// Dates and arrays of tables, which no known setting has, become null.
fn from_toml(item: &Item) -> Value {
    if let Some(table) = item.as_table_like() {
        return table.iter().map(|(name, item)| (name, from_toml(item))).collect();
    }
    match item.as_value() {
        Some(toml_edit::Value::String(text)) => text.value().as_str().into(),
        Some(toml_edit::Value::Integer(number)) => (*number.value()).into(),
        Some(toml_edit::Value::Float(number)) => (*number.value()).into(),
        Some(toml_edit::Value::Boolean(flag)) => (*flag.value()).into(),
        Some(toml_edit::Value::Array(items)) => {
            items.iter().map(|one| from_toml(&one.clone().into())).collect()
        }
        _ => Value::Null,
    }
}
