//! A file with one record, whose secrets are kept apart so that its text can be shown.

use std::collections::BTreeMap;
use std::path::Path;

use only1mcp_domain::secret_reference::Template;
use only1mcp_proto::admin as pb;
use serde_json::{Map, Value, json};

use super::build::{Problems, build};
use super::draft::{Draft, join};
use super::field::{Control, Field, Input};
use crate::error::FileError;
use crate::kind::Kind;
use crate::read::{Sources, read};
use crate::write::{SecretPlaceholder, to_value};

/// The secrets that a person has entered, by the names of the variables that stand for them.
#[derive(Clone, Default)]
pub struct Secrets(pub BTreeMap<String, String>);

/// An editor runs on a server, whose environment and files must stay out of reach.
impl Sources for Secrets {
    fn is_request(&self) -> bool {
        true
    }

    fn variable(&self, name: &str) -> Result<String, String> {
        let missing = || {
            format!(
                "the variable {name} has no value here; enter the value itself, or write $${{ for a literal ${{"
            )
        };
        self.0.get(name).cloned().ok_or_else(missing)
    }

    fn file(&self, _path: &Path) -> Result<String, String> {
        Err("a file cannot be read from here; paste its content instead".to_owned())
    }
}

pub struct RecordFile {
    kind: &'static Kind,
    tenant: String,
    content: Value,
    pub secrets: Secrets,
}

impl RecordFile {
    pub fn of_record(kind: &'static Kind, tenant: &str, record: &pb::Record) -> Self {
        let mut value = to_value(record, SecretPlaceholder::Nothing).map_or(Value::Null, |(_, value)| value);
        value.as_object_mut().and_then(|fields| fields.shift_remove("tenant"));
        Self::new(kind, tenant, value)
    }

    /// The file holds invalid texts as they were entered.
    pub fn of_draft(kind: &'static Kind, tenant: &str, draft: &Draft) -> (Self, Problems) {
        let (value, problems) = build(kind.fields(), draft);
        (Self::new(kind, tenant, value), problems)
    }

    pub(super) fn new(kind: &'static Kind, tenant: &str, mut value: Value) -> Self {
        let mut entered = Vec::new();
        visit_secrets(kind.fields(), "", &mut value, &mut |_, secret| entered.push(secret.clone()));
        escape_all(&mut value);
        let (mut entered, mut secrets) = (entered.into_iter(), BTreeMap::new());
        visit_secrets(kind.fields(), "", &mut value, &mut |path, secret| {
            let text = entered.next().unwrap_or_default();
            if is_displayable_reference(&text) {
                *secret = text;
                return;
            }
            let mut name = path.to_uppercase().replace(|letter: char| !letter.is_ascii_alphanumeric(), "_");
            while secrets.contains_key(&name) {
                name += &secrets.len().to_string();
            }
            *secret = format!("${{{name}}}");
            secrets.insert(name, text);
        });
        let mut file = Map::new();
        if kind.message.get_field_by_name("tenant").is_some() && !tenant.is_empty() {
            file.insert("tenant".to_owned(), json!(tenant));
        }
        file.insert(kind.group.clone(), Value::Array(vec![value]));
        Self { kind, tenant: tenant.to_owned(), content: Value::Object(file), secrets: Secrets(secrets) }
    }

    /// Returns the text, in which each secret is `${NAME}`.
    pub fn yaml(&self) -> String {
        crate::write::yaml_of(&self.content).unwrap_or_default()
    }

    pub fn record(&self) -> Result<pb::Record, FileError> {
        read_record(self.kind, &self.tenant, &self.content.to_string(), &self.secrets)
    }
}

/// Reads a text that must hold one record of this kind and tenant, and nothing else. Errors: the first that is found.
pub fn read_record(
    kind: &Kind,
    tenant: &str,
    text: &str,
    secrets: &Secrets,
) -> Result<pb::Record, FileError> {
    let whole = |problem: String| FileError::of_file("", problem);
    let not_one = || whole(format!("the text must hold exactly one record, under `{}:`", kind.group));
    let mut document = read("", text, tenant, secrets)
        .map_err(|errors| errors.into_iter().next().unwrap_or_else(not_one))?;
    if document.source.is_some() || !document.cases.is_empty() {
        return Err(whole("`source` and `tests` only work with `ctl apply`; remove them".to_owned()));
    }
    let record = document.records.pop().filter(|_| document.records.is_empty()).ok_or_else(not_one)?.record;
    let written = to_value(&record, SecretPlaceholder::Nothing).filter(|(group, _)| *group == kind.group);
    match written.ok_or_else(not_one)?.1.get("tenant").and_then(Value::as_str) {
        Some(other) if other != tenant => {
            Err(whole(format!("the record belongs to the tenant {other}, but this page is for {tenant}")))
        }
        _ => Ok(record),
    }
}

/// Keeps a text from naming a variable.
pub(super) fn escape(text: &str) -> String {
    text.replace("${", "$${")
}

fn escape_all(value: &mut Value) {
    match value {
        Value::String(text) => *text = escape(text),
        Value::Array(items) => items.iter_mut().for_each(escape_all),
        Value::Object(fields) => fields.values_mut().for_each(escape_all),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Whether the text has a secret reference, and nothing else that could be a secret.
pub fn is_displayable_reference(text: &str) -> bool {
    Template::parse(text)
        .is_ok_and(|template| template.references().next().is_some() && template.displayable().is_some())
}

type SecretVisitor<'v> = dyn FnMut(&str, &mut String) + 'v;

/// Calls `visit` with the path and the text of each secret in a record as a file holds it.
pub(super) fn visit_secrets(fields: &[Field], path: &str, object: &mut Value, visit: &mut SecretVisitor<'_>) {
    for field in fields {
        if let Control::OneOf { variants, is_inline: true } = &field.control {
            visit_secrets(variants, path, object, visit);
        } else if let Some(value) = object.get_mut(&field.name) {
            visit_value(&field.control, &join(path, &field.name), value, visit);
        }
    }
}

pub(super) fn visit_value(control: &Control, path: &str, value: &mut Value, visit: &mut SecretVisitor<'_>) {
    match (control, value) {
        (Control::Scalar(scalar), Value::String(text)) if scalar.input == Input::Secret => visit(path, text),
        (Control::Group(fields) | Control::OneOf { variants: fields, .. }, object) => {
            visit_secrets(fields, path, object, visit);
        }
        (Control::List { item, .. }, Value::Array(items)) => {
            for (row, value) in items.iter_mut().enumerate() {
                visit_value(item, &join(path, row), value, visit);
            }
        }
        (Control::Map(scalar), Value::Object(entries)) if scalar.input == Input::Secret => {
            for (key, value) in entries {
                if let Value::String(text) = value {
                    visit(&join(path, key), text);
                }
            }
        }
        _ => {}
    }
}
