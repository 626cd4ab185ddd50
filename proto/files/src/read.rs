//! Reads records from the text of a file.

use std::cell::Cell;
use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use only1mcp_domain::secret_reference::starts_reference;
use only1mcp_proto::model as m;
use prost_reflect::{DynamicMessage, FieldDescriptor, MapKey, MessageDescriptor, Value as Wire};

use crate::bounds::Bounds;
use crate::document::{DesiredRecord, Document};
use crate::error::{FileError, Position};
use crate::form::{
    DEFAULTS, Form, Shape, choice_number, choices, fields, is_decimal, is_named_value, may_be_file,
    takes_reference,
};
use crate::kind::{Kind, groups, kinds};
use crate::nearest::did_you_mean;
use crate::tree::{Key, Node, Value, parse};
use crate::{
    audit_storage, authentication, blanks, cases, compliance, cost_reporting, integrations, rbac, values, waf,
};

/// The maximum number of errors reported for one file.
const FAULTS_MAX: usize = 20;

/// Where values come from that a file only names.
pub trait Sources {
    /// Whether a server reads the text for a client. It may then expand only in proportion to its size.
    fn is_request(&self) -> bool {
        false
    }

    /// The value of `${NAME}`. Errors: why there is none.
    fn variable(&self, name: &str) -> Result<String, String>;

    /// The content of `file:PATH`, which a secret can be. A relative path begins at the directory of the file that
    /// names it.
    /// Errors: why it cannot be read.
    fn file(&self, path: &Path) -> Result<String, String>;

    /// Like [`Sources::file`], for an image.
    fn image(&self, path: &Path) -> Result<Vec<u8>, String> {
        self.file(path).map(String::into_bytes)
    }
}

/// Refuses variables and files, for text that does not come from the reader's own host.
pub struct NoSources;

impl Sources for NoSources {
    fn is_request(&self) -> bool {
        true
    }

    fn variable(&self, name: &str) -> Result<String, String> {
        Err(format!("holds the variable {name}"))
    }

    fn file(&self, path: &Path) -> Result<String, String> {
        Err(format!("names the file {}", path.display()))
    }
}

/// Reads the records of a file. Those that name no tenant belong to that of their document, or of the earlier
/// documents, or else to `tenant`.
/// Errors: up to twenty, each with its position.
pub fn read(file: &str, text: &str, tenant: &str, sources: &dyn Sources) -> Result<Document, Vec<FileError>> {
    read_by(file, text, sources, |reader, document| reader.document(document, tenant))
}

/// Reads only the cases of a file, so its records need none of their secrets. Errors: as [`read`].
pub fn read_cases(
    file: &str,
    text: &str,
    tenant: &str,
    sources: &dyn Sources,
) -> Result<Document, Vec<FileError>> {
    read_by(file, text, sources, |reader, document| reader.cases(document, tenant))
}

fn read_by(
    file: &str,
    text: &str,
    sources: &dyn Sources,
    read: impl Fn(&mut Reader<'_>, &Node),
) -> Result<Document, Vec<FileError>> {
    let mut reader = Reader::new(file, text, sources);
    let documents = parse(file, text, reader.bounds).map_err(|fault| vec![fault])?;
    if documents.is_empty() {
        reader.note_blank(Position::default());
    }
    documents.iter().for_each(|document| read(&mut reader, document));
    reader.out.normalize();
    if reader.faults.is_empty() { Ok(reader.out) } else { Err(reader.faults) }
}

/// Checks one text for a field. Errors: what is wrong with it.
pub(crate) fn check_value(field: &FieldDescriptor, text: &str, sources: &dyn Sources) -> Result<(), String> {
    let reader = Reader::new("", text, sources);
    reader.one(field, &Node::text(Position::default(), text)).map(drop).map_err(|error| error.problem)
}

/// The allowed top-level keys of a file.
fn known_groups() -> Vec<&'static str> {
    let others = [
        "tenant",
        "source",
        "rbac",
        "authentication",
        "integrations",
        "audit_storage",
        "cost_reporting",
        "waf",
        "compliance",
        "soc2",
        "tests",
    ];
    groups().into_iter().chain(others).collect()
}

pub(crate) struct Reader<'r> {
    file: &'r str,
    name: Arc<str>,
    pub(crate) sources: &'r dyn Sources,
    faults: Vec<FileError>,
    out: Document,
    bounds: Bounds,
    /// What has been counted towards `bounds`.
    shared_bytes: Cell<usize>,
    records: usize,
    remarked: BTreeSet<String>,
    /// The tenants that the documents so far have named.
    tenants: BTreeSet<String>,
    /// The current document names no tenant, and could mean several.
    is_tenant_ambiguous: bool,
}

impl<'r> Reader<'r> {
    fn new(file: &'r str, text: &str, sources: &'r dyn Sources) -> Self {
        let bounds = if sources.is_request() { Bounds::of_request(text) } else { Bounds::LOCAL };
        let (faults, out, shared_bytes, records, remarked, tenants, is_tenant_ambiguous) = Default::default();
        let name = file.into();
        Self {
            file,
            name,
            sources,
            faults,
            out,
            bounds,
            shared_bytes,
            records,
            remarked,
            tenants,
            is_tenant_ambiguous,
        }
    }

    fn is_beyond_bounds(&self) -> bool {
        self.shared_bytes.get() > self.bounds.shared_bytes || self.records > self.bounds.records
    }

    /// Whether reading on is pointless, because the file has failed and no further error would be reported.
    pub(crate) fn has_given_up(&self) -> bool {
        self.faults.len() >= FAULTS_MAX || (self.is_beyond_bounds() && !self.faults.is_empty())
    }

    fn count_copy(&self, at: Position, bytes: usize) -> Result<(), FileError> {
        self.shared_bytes.set(self.shared_bytes.get().saturating_add(bytes));
        if self.is_beyond_bounds() { Err(self.fault(at, self.bounds.problem)) } else { Ok(()) }
    }

    /// Must be called before a value is copied into one of several records. If it returns false, the file has failed.
    pub(crate) fn may_copy(&mut self, at: Position, bytes: usize) -> bool {
        !self.has_given_up() && self.count_copy(at, bytes).map_err(|fault| self.faults.push(fault)).is_ok()
    }

    /// Like [`Self::may_copy`], for a further record or case of `tenant`.
    pub(crate) fn may_add(&mut self, at: Position, tenant: &str) -> bool {
        self.records += 1;
        self.may_copy(at, tenant.len())
    }

    fn fault(&self, at: Position, problem: impl Into<String>) -> FileError {
        FileError { file: self.file.to_owned(), at, problem: problem.into() }
    }

    pub(crate) fn report(&mut self, at: Position, problem: impl Into<String>) {
        if !self.has_given_up() {
            let fault = self.fault(at, problem);
            self.faults.push(fault);
        }
    }

    pub(crate) fn remark(&mut self, at: Position, what: impl Into<String>) {
        self.out.remarks.push(self.fault(at, what).to_string());
    }

    pub(crate) fn remark_once(&mut self, at: Position, what: &str) {
        if self.remarked.insert(what.to_owned()) {
            self.remark(at, what);
        }
    }

    /// Notes a place that may have held records, so that nothing is pruned.
    pub(crate) fn note_blank(&mut self, at: Position) {
        if self.out.blanks.is_empty() {
            self.out.blanks.push((self.file.to_owned(), at));
        }
    }

    /// Returns the tenant of a document's records. `given` is that of the command.
    fn tenant_of(&mut self, document: &Node, given: &str) -> String {
        let own = document.get("tenant").and_then(|node| self.name_in(node));
        self.tenants.extend(own.clone());
        let earlier = self.tenants.first().filter(|_| given.is_empty()).map_or(given, String::as_str);
        self.is_tenant_ambiguous = own.is_none() && self.tenants.iter().any(|other| other != earlier);
        own.unwrap_or_else(|| earlier.to_owned())
    }

    fn name_in(&mut self, node: &Node) -> Option<String> {
        let name = self.plain_text(node)?;
        if name.trim().is_empty() {
            self.report(node.at, blanks::PROBLEM);
        }
        Some(name)
    }

    fn source(&mut self, node: &Node) {
        let Some(source) = self.name_in(node) else { return };
        if let Some(earlier) = self.out.source.replace(source.clone()).filter(|earlier| *earlier != source) {
            self.report(node.at, format!("names the source {source:?}, an earlier document {earlier:?}"));
        }
    }

    fn document(&mut self, document: &Node, tenant: &str) {
        let Value::Map(entries) = &document.value else {
            let problem = format!("is {}; a file holds groups of records, such as `roles:`", document.what());
            return self.report(document.at, problem);
        };
        let tenant = &self.tenant_of(document, tenant);
        for (key, node) in entries {
            match key.text.as_str() {
                "tenant" => {}
                "source" => self.source(node),
                "rbac" => rbac::read(self, node, tenant),
                "authentication" => authentication::read(self, node, tenant),
                "integrations" => integrations::read(self, node, tenant),
                "audit_storage" => audit_storage::read(self, node, tenant),
                "cost_reporting" => cost_reporting::read(self, node, tenant),
                "waf" => waf::read(self, node, tenant),
                "compliance" => compliance::read(self, node, tenant),
                "soc2" => compliance::read_soc2(self, node, tenant),
                "tests" => self.keep_cases(node, tenant),
                // For anchors that records share.
                other if other.starts_with("x-") => {}
                group => self.group(key, group, node, tenant),
            }
        }
    }

    fn cases(&mut self, document: &Node, tenant: &str) {
        let Value::Map(entries) = &document.value else {
            return self.report(document.at, format!("is {}; cases belong under `tests:`", document.what()));
        };
        let tenant = &self.tenant_of(document, tenant);
        for (key, node) in entries {
            match key.text.as_str() {
                "tests" => self.keep_cases(node, tenant),
                other if other.starts_with("x-") || known_groups().contains(&other) => {}
                _ => self.unknown_group(key),
            }
        }
    }

    fn keep_cases(&mut self, list: &Node, tenant: &str) {
        let file = self.name.clone();
        let cases = cases::read(self, &file, list, tenant);
        self.out.cases.extend(cases);
    }

    fn unknown_group(&mut self, key: &Key) {
        if self.has_given_up() {
            return;
        }
        let (group, known) = (&key.text, known_groups());
        let near = did_you_mean(group, known.iter().copied());
        self.report(
            key.at,
            format!("{group:?} is not a group of records{near}; expected one of {}", known.join(", ")),
        );
    }

    fn group(&mut self, key: &Key, group: &str, node: &Node, tenant: &str) {
        let Some(kind) = kinds().find(|kind| kind.group == group) else {
            return self.unknown_group(key);
        };
        let items = match &node.value {
            Value::Null => return self.note_blank(key.at),
            Value::List(items) => items,
            _ => return self.report(node.at, format!("is {}; {group} must be a list", node.what())),
        };
        items.iter().for_each(|item| self.record(kind, item, tenant, false));
    }

    /// Reads a record and keeps it.
    pub(crate) fn record(&mut self, kind: &Kind, node: &Node, tenant: &str, only_if_missing: bool) {
        if !self.may_add(node.at, tenant) {
            return;
        }
        match self.build(kind, node, tenant) {
            Ok(record) => self.out.records.push(DesiredRecord { only_if_missing, ..record }),
            Err(fault) => self.faults.push(fault),
        }
    }

    fn build(&self, kind: &Kind, node: &Node, tenant: &str) -> Result<DesiredRecord, FileError> {
        if !matches!(node.value, Value::Map(_)) {
            return Err(
                self.fault(node.at, format!("is {}; a record is a mapping with its fields", node.what()))
            );
        }
        let mut message = self.message(&kind.message, node)?;
        let clear = blanks::cleared(&message, node, "");
        if let Some(field) =
            kind.message.get_field_by_name("tenant").filter(|field| !message.has_field(field))
        {
            if self.is_tenant_ambiguous {
                let problem =
                    "names no tenant, and could belong to several: begin its document with `tenant: NAME`";
                return Err(self.fault(node.at, problem));
            }
            let _ = message.try_set_field(&field, Wire::String(tenant.to_owned()));
        }
        let mut keep = Vec::new();
        let id = node.get("id").and_then(|id| self.text(id, None).ok()).unwrap_or_default();
        for (of, name, default) in DEFAULTS.iter().filter(|(of, ..)| *of == kind.message.name()) {
            let said = node.get(name).is_some_and(|node| !matches!(node.value, Value::Null));
            let Some(field) = kind.message.get_field_by_name(name).filter(|_| !said) else { continue };
            if blanks::has_open_default(&field) {
                keep.push((*name).to_owned());
            }
            let default = if *default == "id" { id.as_str() } else { default };
            let value = self.one(&field, &Node::text(node.at, default));
            debug_assert!(value.is_ok(), "{of}.{name}");
            if let Ok(value) = value {
                let _ = message.try_set_field(&field, value);
            }
        }
        let record = kind.record(message).ok_or_else(|| self.fault(node.at, "cannot be read as a record"))?;
        Ok(DesiredRecord { clear, keep, ..DesiredRecord::new(record, self.name.clone(), node.at) })
    }

    fn message(&self, message: &MessageDescriptor, node: &Node) -> Result<DynamicMessage, FileError> {
        let mut out = DynamicMessage::new(message.clone());
        let mut set = |field: &FieldDescriptor, value: Wire| {
            let other =
                field.containing_oneof().and_then(|of| of.fields().find(|other| out.has_field(other)));
            if let Some(other) =
                other.filter(|other| !other.containing_oneof().is_some_and(|of| of.is_synthetic()))
            {
                return Err(self.fault(node.at, format!("has both {} and {}", other.name(), field.name())));
            }
            out.try_set_field(field, value).map_err(|error| self.fault(node.at, error.to_string()))
        };
        let shape = Shape::of(message);
        if let Shape::Only(field) = &shape {
            // The value may also stand under the field's name.
            let named = node.get(field.name());
            if let (Some(_), Value::Map(entries)) = (named, &node.value)
                && let Some((key, _)) = entries.iter().find(|(key, _)| key.text != field.name())
            {
                let problem = format!("{:?} is not a known field; expected only {}", key.text, field.name());
                return Err(self.fault(key.at, problem));
            }
            let value = self.value(field, named.unwrap_or(node))?;
            if let Some(value) = value {
                set(field, value)?;
            }
            return Ok(out);
        }
        let known: Vec<(String, FieldDescriptor)> = fields(message).collect();
        let names = || known.iter().map(|(name, _)| name.as_str());
        let unknown = |at: Position, name: &str| {
            let near = did_you_mean(name, names());
            self.fault(
                at,
                format!(
                    "{name:?} is not a known field{near}; expected one of {}",
                    names().collect::<Vec<_>>().join(", ")
                ),
            )
        };
        match &node.value {
            Value::Map(entries) => {
                // A section can have two names for one field.
                let mut seen = BTreeSet::new();
                for (key, value) in entries {
                    if !seen.insert(&key.text) {
                        return Err(self.fault(key.at, format!("{:?} appears twice", key.text)));
                    }
                    let field = known.iter().find(|(name, _)| *name == key.text);
                    let (_, field) = field.ok_or_else(|| unknown(key.at, &key.text))?;
                    let read = self.value(field, value)?;
                    blanks::check(field, value, read.as_ref())
                        .map_err(|problem| self.fault(key.at, format!("{} {problem}", key.text)))?;
                    if let Some(value) = read {
                        set(field, value)?;
                    }
                }
            }
            // The name of a choice that holds nothing more.
            Value::Text(text) if matches!(shape, Shape::OneOf) => {
                let empty = |field: &FieldDescriptor| match Form::of(field) {
                    Form::Message(message) if message.fields().len() == 0 => {
                        Some(DynamicMessage::new(message))
                    }
                    _ => None,
                };
                let chosen = known.iter().find(|(name, _)| name == text);
                let (field, value) = chosen
                    .and_then(|(_, field)| Some((field, empty(field)?)))
                    .ok_or_else(|| unknown(node.at, text))?;
                set(field, Wire::Message(value))?;
            }
            _ => return Err(self.fault(node.at, format!("is {}, not a mapping", node.what()))),
        }
        Ok(out)
    }

    /// Reads the value of a field; `None` if the file holds nothing there.
    fn value(&self, field: &FieldDescriptor, node: &Node) -> Result<Option<Wire>, FileError> {
        if matches!(node.value, Value::Null) {
            return Ok(None);
        }
        if blanks::is_unlimited(field, node) {
            // A tenant without `quotas` would get those of its tier.
            return Ok((field.name() == "quotas").then(|| Wire::default_value_for_field(field)));
        }
        let wrong = |wanted: &str| self.fault(node.at, format!("is {}, not {wanted}", node.what()));
        if field.is_map() {
            let Value::Map(entries) = &node.value else { return Err(wrong("a mapping")) };
            let Form::Message(entry) = Form::of(field) else { return Err(wrong("a mapping")) };
            let of = entry.map_entry_value_field();
            let pairs = entries
                .iter()
                .map(|(key, node)| Ok((MapKey::String(key.text.clone()), self.one(&of, node)?)));
            return Ok(Some(Wire::Map(pairs.collect::<Result<HashMap<_, _>, FileError>>()?)));
        }
        if !field.is_list() {
            return self.one(field, node).map(Some);
        }
        let items = match (&node.value, Form::of(field)) {
            (Value::Map(entries), Form::Message(message)) if is_named_value(&message) => {
                let item = |(key, node): &(Key, Node)| self.named_value(&message, key, node);
                entries.iter().map(item).collect::<Result<Vec<_>, FileError>>()?
            }
            (Value::List(items), _) => {
                items.iter().map(|item| self.one(field, item)).collect::<Result<Vec<_>, FileError>>()?
            }
            _ => return Err(wrong("a list")),
        };
        Ok(Some(Wire::List(items)))
    }

    fn named_value(&self, message: &MessageDescriptor, key: &Key, node: &Node) -> Result<Wire, FileError> {
        let mut out = DynamicMessage::new(message.clone());
        for field in message.fields() {
            let value = match field.name() {
                "name" => Some(Wire::String(key.text.clone())),
                _ => self.value(&field, node)?,
            };
            if let Some(value) = value {
                out.try_set_field(&field, value).map_err(|error| self.fault(node.at, error.to_string()))?;
            }
        }
        Ok(Wire::Message(out))
    }

    /// Reads one value, or one item of a list.
    fn one(&self, field: &FieldDescriptor, node: &Node) -> Result<Wire, FileError> {
        let form = Form::of(field);
        if let Form::Message(message) = &form {
            return self.message(message, node).map(Wire::Message);
        }
        let invalid = |problem: String| self.fault(node.at, problem);
        if let Value::Text(text) = &node.value
            && let Some(path) = text.strip_prefix("file:").filter(|_| field.name() == "logo")
        {
            let path = self.beside_file(path);
            let url = self.sources.image(&path).and_then(|bytes| crate::image::data_url(&path, &bytes));
            return url.map(Wire::String).map_err(invalid);
        }
        let text = self.text(node, Some(field))?;
        let number = |text: &str| {
            only1mcp_text::whole_number(text)
                .ok_or_else(|| invalid(format!("{text:?} is not a whole number")))
        };
        Ok(match form {
            Form::Text if is_decimal(field) => Wire::String(values::plain_decimal(text)),
            Form::Text | Form::Secret => Wire::String(text),
            Form::Bool => match text.to_lowercase().as_str() {
                "true" | "yes" | "on" => Wire::Bool(true),
                "false" | "no" | "off" => Wire::Bool(false),
                _ => return Err(invalid(format!("{text:?} is neither true nor false"))),
            },
            Form::Choice(values) => {
                let number = choice_number(&values, &text).ok_or_else(|| {
                    let names: Vec<String> = choices(&values).map(|(name, _)| name).collect();
                    let near = did_you_mean(&text, names.iter().map(String::as_str));
                    invalid(format!("{text:?} is not one of {}{near}", names.join(", ")))
                });
                Wire::EnumNumber(number?)
            }
            Form::Usd => {
                let pico = values::usd(&text).map_err(invalid)?;
                Wire::Bytes(Bytes::copy_from_slice(&pico.to_be_bytes()))
            }
            Form::Duration => Wire::U64(values::duration(&text).map_err(invalid)?),
            Form::Time => Wire::U64(values::unambiguous_time_ms(&text).map_err(invalid)?),
            Form::Number => match field.kind() {
                prost_reflect::Kind::Uint32 => {
                    let number = u32::try_from(number(&text)?);
                    Wire::U32(number.map_err(|_| invalid(format!("{text:?} is too large")))?)
                }
                _ => Wire::U64(number(&text)?),
            },
            Form::Window => self.typed(node, &values::window(&text).map_err(invalid)?, field)?,
            Form::Rate => self.typed::<m::RateLimit>(node, &values::rate(&text).map_err(invalid)?, field)?,
            Form::Message(_) => return Err(invalid("is not text".to_owned())),
        })
    }

    fn typed<T: prost::Message>(
        &self,
        node: &Node,
        value: &T,
        field: &FieldDescriptor,
    ) -> Result<Wire, FileError> {
        let unreadable = || self.fault(node.at, "cannot be read");
        let prost_reflect::Kind::Message(message) = field.kind() else { return Err(unreadable()) };
        let mut out = DynamicMessage::new(message);
        out.transcode_from(value).map_err(|_| unreadable())?;
        Ok(Wire::Message(out))
    }

    pub(crate) fn plain_text(&mut self, node: &Node) -> Option<String> {
        match self.text(node, None) {
            Ok(text) => Some(text),
            Err(fault) => {
                self.report(fault.at, fault.problem);
                None
            }
        }
    }

    fn beside_file(&self, path: &str) -> PathBuf {
        Path::new(self.file).parent().unwrap_or(Path::new("")).join(path.trim())
    }

    /// Returns the text of a value, with what it names: `${NAME}`, and `file:PATH` for a secret or document.
    fn text(&self, node: &Node, field: Option<&FieldDescriptor>) -> Result<String, FileError> {
        let Value::Text(text) = &node.value else {
            return Err(self.fault(node.at, format!("is {}, not a string", node.what())));
        };
        if let Some(path) = text.strip_prefix("file:").filter(|_| field.is_some_and(may_be_file)) {
            let content = self.sources.file(&self.beside_file(path));
            return content
                .map(|text| text.trim_end().to_owned())
                .map_err(|problem| self.fault(node.at, problem));
        }
        let (mut out, mut rest) = (String::with_capacity(text.len()), text.as_str());
        while let Some((before, after)) = rest.split_once("${") {
            // `$${` stands for `${` itself. Secret references, also escaped ones, are left to the server.
            let is_for_server = starts_reference(after) && field.is_some_and(takes_reference);
            if let Some(before) = if is_for_server { Some(before) } else { before.strip_suffix('$') } {
                out += before;
                out += "${";
                rest = after;
                continue;
            }
            let Some((name, after)) = after.split_once('}') else { break };
            if starts_reference(name) {
                return Err(self.fault(
                    node.at,
                    "has a secret reference, which only a field for a secret can have".to_owned(),
                ));
            }
            let (name, default) =
                name.split_once(":-").map_or((name, None), |(name, default)| (name, Some(default)));
            // Looking a variable up copies it.
            self.count_copy(node.at, 0)?;
            let value = match (self.sources.variable(name), default) {
                // What a person has entered into a form may be empty.
                (Ok(value), _) if !value.trim().is_empty() || self.sources.is_request() => value,
                (_, Some(default)) => default.to_owned(),
                (Ok(_), None) => {
                    let problem = format!("the variable {name} is empty; write `${{{name}:-}}` if it may be");
                    return Err(self.fault(node.at, problem));
                }
                (Err(problem), None) => return Err(self.fault(node.at, problem)),
            };
            self.count_copy(node.at, value.len())?;
            out += before;
            out += &value;
            rest = after;
        }
        out += rest;
        Ok(out)
    }
}
