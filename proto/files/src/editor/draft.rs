//! What a person has entered for a record: texts by path, as the fields of an HTML form hold them. A draft may be
//! incomplete or invalid.
//!
//! | control | paths |
//! |---|---|
//! | group | `scope.project` |
//! | oneof | `subject` names the variant, and `subject.role` is its value |
//! | list | `lines.0`, `lines.0.meter`; the numbers of rows may have gaps |
//! | map | `headers.0.key`, `headers.0.value` |

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_proto::admin as pb;
use serde_json::Value;

use super::field::{Control, Field};
use super::record_file::RecordFile;
use crate::kind::Kind;
use crate::write::{SecretPlaceholder, to_value};

/// Below the path of a list that may be absent: it is present, although it has no rows.
pub const NO_ITEMS: &str = "none";
/// The text of a group that is present, although none of its fields is set.
pub(super) const EMPTY_GROUP: &str = "{}";

#[derive(Clone, PartialEq, Eq, Default)]
pub struct Draft(BTreeMap<String, String>);

/// Returns the path of `name` below `parent`, which is empty for the record itself.
pub fn join(parent: &str, name: impl std::fmt::Display) -> String {
    if parent.is_empty() { name.to_string() } else { format!("{parent}.{name}") }
}

impl Draft {
    /// Returns the draft of a new record, with the defaults of files.
    pub fn new(kind: &Kind) -> Self {
        let defaults = kind.fields().iter().filter_map(|field| {
            Some((field.name.clone(), field.default.filter(|default| *default != "id")?.to_owned()))
        });
        Self(defaults.collect())
    }

    /// Returns the draft of a record. Secrets that the server has hidden are left empty.
    pub fn of(kind: &Kind, record: &pb::Record) -> Self {
        let mut draft = Self::new(kind);
        if let Some((_, value)) = to_value(record, SecretPlaceholder::Nothing) {
            draft.add_fields(kind.fields(), "", &value);
        }
        draft
    }

    /// Like [`Draft::of`], but `None` if a form would alter the record. It cannot hold an empty text in a list, for
    /// example, or spaces around a name.
    pub fn exactly(kind: &'static Kind, tenant: &str, record: &pb::Record) -> Option<Self> {
        let draft: Self = Self::of(kind, record).iter().collect();
        let again = RecordFile::of_draft(kind, tenant, &draft).0.record().ok()?;
        let written = |record: &pb::Record| to_value(record, SecretPlaceholder::Nothing);
        (written(&again) == written(record)).then_some(draft)
    }

    /// Like [`Draft::raw`], but a single line has no white space around it.
    pub fn text(&self, path: &str) -> &str {
        let text = self.raw(path);
        if text.contains('\n') { text } else { text.trim() }
    }

    pub fn raw(&self, path: &str) -> &str {
        self.0.get(path).map_or("", String::as_str)
    }

    /// Line breaks become LF.
    pub fn set(&mut self, path: &str, text: &str) {
        let text = if text.trim().is_empty() && text.contains(['\r', '\n']) { "" } else { text };
        self.0.insert(path.to_owned(), text.replace("\r\n", "\n").replace('\r', "\n"));
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(path, text)| (path.as_str(), text.as_str()))
    }

    /// Returns the paths below `path`, relative to it, with their texts.
    fn below<'d>(&'d self, path: &str) -> impl Iterator<Item = (&'d str, &'d str)> + use<'d> {
        let prefix = format!("{path}.");
        let rest = self.0.range(prefix.clone()..);
        rest.map_while(move |(path, text)| Some((path.strip_prefix(prefix.as_str())?, text.as_str())))
    }

    /// Returns whether anything was entered at or below `path`.
    pub fn has_input(&self, path: &str) -> bool {
        !["", EMPTY_GROUP].contains(&self.text(path)) || self.below(path).any(|(_, text)| !text.is_empty())
    }

    /// Returns the numbers of the rows of a list or map, in their order.
    pub fn rows(&self, path: &str) -> Vec<u32> {
        let numbers = self.below(path).filter_map(|(rest, _)| rest.split('.').next()?.parse().ok());
        numbers.collect::<BTreeSet<u32>>().into_iter().collect()
    }

    /// Appends an empty row to a list or map, and returns its path.
    pub fn add_row(&mut self, path: &str) -> String {
        let row = join(path, self.rows(path).last().map_or(0, |last| last.saturating_add(1)));
        self.0.entry(row.clone()).or_default();
        row
    }

    /// Removes what was entered at or below `path`.
    pub fn remove(&mut self, path: &str) {
        let prefix = format!("{path}.");
        self.0.retain(|other, _| other != path && !other.starts_with(&prefix));
    }

    fn add_fields(&mut self, fields: &[Field], path: &str, object: &Value) {
        for field in fields {
            let value = match field.control {
                Control::OneOf { is_inline: true, .. } => Some(object),
                _ => object.get(&field.name),
            };
            if let Some(value) = value {
                self.add(&field.control, join(path, &field.name), value);
            }
        }
    }

    fn add(&mut self, control: &Control, path: String, value: &Value) {
        match control {
            Control::Scalar(_) => drop(self.0.insert(path, text_of(value))),
            Control::Group(_) if value.as_object().is_some_and(|fields| fields.is_empty()) => {
                self.0.insert(path, EMPTY_GROUP.to_owned());
            }
            Control::Group(fields) => self.add_fields(fields, &path, value),
            Control::OneOf { variants, .. } => {
                let is_chosen = |variant: &&Field| {
                    value.as_str() == Some(variant.name.as_str()) || value.get(&variant.name).is_some()
                };
                let Some(variant) = variants.iter().find(is_chosen) else { return };
                if let Some(inner) = value.get(&variant.name).filter(|_| !variant.control.is_bare()) {
                    self.add(&variant.control, join(&path, &variant.name), inner);
                }
                self.0.insert(path, variant.name.clone());
            }
            Control::List { item, may_be_absent } => {
                let items = value.as_array().map(Vec::as_slice).unwrap_or_default();
                if items.is_empty() && *may_be_absent {
                    self.0.insert(join(&path, NO_ITEMS), "true".to_owned());
                }
                for (row, value) in items.iter().enumerate() {
                    self.add(item, join(&path, row), value);
                }
            }
            Control::Map(_) => {
                for (row, (key, value)) in value.as_object().into_iter().flatten().enumerate() {
                    self.0.insert(format!("{path}.{row}.key"), key.clone());
                    self.0.insert(format!("{path}.{row}.value"), text_of(value));
                }
            }
        }
    }
}

fn text_of(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

/// Collects the submitted fields of a form.
impl<'a> FromIterator<(&'a str, &'a str)> for Draft {
    fn from_iter<I: IntoIterator<Item = (&'a str, &'a str)>>(pairs: I) -> Self {
        let mut draft = Self::default();
        pairs.into_iter().for_each(|(path, text)| draft.set(path, text));
        draft
    }
}
