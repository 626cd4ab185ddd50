//! A client sees one tool and never the document, so each input schema carries all that it refers to.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

use crate::binary::{Upload, is_file};
use crate::document::{at, follow, items, members, target};
use crate::errors::Reason;
use crate::file;
use crate::names::plain;

const SCHEMA_BYTES_MAX: usize = 1 << 20;
const DEPTH_MAX: usize = 32;
const TYPES: [&str; 7] = ["string", "integer", "number", "boolean", "object", "array", "null"];

/// Converts the schemas of one tool to JSON Schema 2020-12.
pub(crate) struct Schemas<'a> {
    root: &'a Value,
    names: BTreeMap<&'a str, String>,
    waiting: Vec<(String, &'a Value)>,
    spent_bytes: usize,
    accepts_files: bool,
    /// Fields that take files although no schema of theirs says so, by their schema's address, and whether each is a list.
    uploads: BTreeMap<*const Value, (Upload, bool)>,
}

impl<'a> Schemas<'a> {
    pub fn new(root: &'a Value) -> Self {
        let (names, waiting, uploads) = Default::default();
        Self { root, names, waiting, spent_bytes: 0, accepts_files: false, uploads }
    }

    /// From now on, a schema of raw bytes becomes that of a file argument.
    pub fn accept_files(&mut self) {
        self.accepts_files = true;
    }

    /// Makes the schema of this field offer a file, or a list of files.
    pub fn offer_upload(&mut self, field: &'a Value, upload: Upload, is_list: bool) {
        self.uploads.insert(field, (upload, is_list));
    }

    /// Whether the document follows OpenAPI 3.1 or later, where bytes have no type.
    pub fn is_untyped_binary(&self) -> bool {
        let version = at(self.root, "openapi");
        let is_later = |text: &str| !text.starts_with("3.0");
        version.as_str().map_or_else(|| version.as_f64().is_some_and(|number| number > 3.0), is_later)
    }

    /// The schema with all that it refers to or combines, and with `through_items` also what it has as items.
    pub fn variants(&mut self, schema: &'a Value, through_items: bool) -> Result<Vec<&'a Value>, Reason> {
        let (mut found, mut seen, mut pending) = (Vec::new(), BTreeSet::new(), vec![schema]);
        while let Some(schema) = pending.pop() {
            self.spend(0)?;
            found.push(schema);
            pending.extend(["allOf", "anyOf", "oneOf"].iter().flat_map(|key| items(at(schema, key))));
            pending.extend(schema.get("items").filter(|_| through_items));
            if let Some(reference) = at(schema, "$ref").as_str().filter(|reference| seen.insert(*reference)) {
                pending.push(target(self.root, reference)?);
            }
        }
        Ok(found)
    }

    pub fn spent_bytes(&self) -> usize {
        self.spent_bytes
    }

    /// Charges an examined or copied value against the budget, at about its size as JSON.
    pub fn spend(&mut self, bytes: usize) -> Result<(), Reason> {
        self.spent_bytes += bytes + 3;
        if self.spent_bytes > SCHEMA_BYTES_MAX {
            Err("its input schema is larger than 1 MiB")
        } else {
            Ok(())
        }
    }

    /// The `$defs` of all that was converted. Each is converted once, which is what ends a recursion.
    pub fn definitions(&mut self) -> Result<Map<String, Value>, Reason> {
        let mut definitions = Map::new();
        while let Some((name, schema)) = self.waiting.pop() {
            definitions.insert(name, self.convert(schema, 0)?);
        }
        Ok(definitions)
    }

    pub fn convert(&mut self, schema: &'a Value, depth: usize) -> Result<Value, Reason> {
        let Some((upload, is_list)) = self.uploads.get(&std::ptr::from_ref(schema)).copied() else {
            return self.convert_declared(schema, depth);
        };
        let file = if upload == Upload::Always { file::schema(schema) } else { file::object_schema() };
        let files = if is_list { json!({"type": "array", "items": file}) } else { file };
        self.spend(files.to_string().len())?;
        Ok(match upload {
            Upload::Always => files,
            Upload::Optional | Upload::Never => {
                json!({"anyOf": [self.convert_declared(schema, depth)?, files]})
            }
        })
    }

    fn convert_declared(&mut self, schema: &'a Value, depth: usize) -> Result<Value, Reason> {
        if depth > DEPTH_MAX {
            return Err("a schema is nested deeper than 32");
        }
        self.spend(0)?;
        if schema.is_boolean() {
            return Ok(schema.clone());
        }
        if self.accepts_files && is_file(schema) {
            let file = file::schema(schema);
            self.spend(file.to_string().len())?;
            return Ok(file);
        }
        let mut out = Map::new();
        for (key, value) in members(schema) {
            self.spend(key.len())?;
            out.extend(self.keyword(key, value, depth + 1)?.map(|value| (key.clone(), value)));
        }
        for (exclusive, bound) in [("exclusiveMinimum", "minimum"), ("exclusiveMaximum", "maximum")] {
            if at(schema, exclusive) == true
                && let Some(bound) = out.shift_remove(bound)
            {
                out.insert(exclusive.into(), bound);
            }
        }
        if out.contains_key("required") || out.contains_key("allOf") {
            release(&mut out, &self.read_only(schema)?);
        }
        let is_swagger_nullable = self.root.get("swagger").is_some() && at(schema, "x-nullable") == true;
        Ok(if at(schema, "nullable") == true || is_swagger_nullable { nullable(out) } else { out.into() })
    }

    /// Only known keywords of the right shape are kept: one bad schema can make a client refuse the whole list.
    fn keyword(&mut self, key: &str, value: &'a Value, depth: usize) -> Result<Option<Value>, Reason> {
        Ok(Some(match (key, value) {
            ("$ref", Value::String(reference)) => self.refer(reference)?,
            ("properties" | "patternProperties" | "dependentSchemas", Value::Object(map)) => {
                let mut out = Map::new();
                for (name, schema) in map {
                    self.spend(name.len())?;
                    out.insert(name.clone(), self.convert(schema, depth)?);
                }
                out.into()
            }
            ("allOf" | "anyOf" | "oneOf" | "prefixItems", Value::Array(all)) if !all.is_empty() => {
                all.iter().map(|schema| self.convert(schema, depth)).collect::<Result<_, _>>()?
            }
            ("items" | "contains" | "not" | "if" | "then" | "else" | "propertyNames", _)
            | ("additionalProperties" | "unevaluatedProperties" | "unevaluatedItems", _) => {
                self.convert(value, depth)?
            }
            ("type", Value::String(name)) if !TYPES.contains(&name.as_str()) => return Ok(None),
            ("type" | "title" | "description" | "format" | "pattern", Value::String(_))
            | ("contentEncoding" | "contentMediaType", Value::String(_))
            | ("type" | "enum" | "required" | "examples", Value::Array(_))
            | (
                "minimum" | "maximum" | "exclusiveMinimum" | "exclusiveMaximum" | "multipleOf",
                Value::Number(_),
            )
            | ("minLength" | "maxLength" | "minItems" | "maxItems", Value::Number(_))
            | ("minProperties" | "maxProperties" | "minContains" | "maxContains", Value::Number(_))
            | ("uniqueItems" | "readOnly" | "writeOnly" | "deprecated", Value::Bool(_))
            | ("dependentRequired", Value::Object(_))
            | ("const" | "default", _) => {
                self.spend(value.to_string().len())?;
                value.clone()
            }
            _ => return Ok(None),
        }))
    }

    fn refer(&mut self, reference: &'a str) -> Result<Value, Reason> {
        self.spend(reference.len())?;
        let schema = target(self.root, reference)?;
        // A cycle of pure references would hang a validator.
        follow(self.root, schema)?;
        let count = self.names.len();
        let name = self.names.entry(reference).or_insert_with(|| {
            // A preserved name has no colon, so the two kinds cannot collide.
            let prefix =
                if self.root.get("openapi").is_some() { "#/components/schemas/" } else { "#/definitions/" };
            let kept = reference.strip_prefix(prefix).filter(|name| plain(name, "_-.") == *name);
            let name = kept.map_or_else(|| format!("schema:{count}"), str::to_owned);
            self.waiting.push((name.clone(), schema));
            name
        });
        Ok(format!("#/$defs/{name}").into())
    }

    /// The properties that only the server writes, with the inherited ones.
    fn read_only(&mut self, schema: &'a Value) -> Result<BTreeSet<&'a str>, Reason> {
        let (mut names, mut seen, mut waiting) = (BTreeSet::new(), BTreeSet::new(), vec![schema]);
        while let Some(schema) = waiting.pop() {
            self.spend(0)?;
            waiting.extend(items(at(schema, "allOf")));
            if let Some(reference) = at(schema, "$ref").as_str()
                && seen.insert(reference)
            {
                waiting.push(target(self.root, reference)?);
            }
            for (name, property) in members(at(schema, "properties")) {
                self.spend(0)?;
                if at(property, "readOnly") == true || at(follow(self.root, property)?, "readOnly") == true {
                    names.insert(name.as_str());
                }
            }
        }
        Ok(names)
    }
}

fn release(schema: &mut Map<String, Value>, names: &BTreeSet<&str>) {
    if let Some(Value::Array(required)) = schema.get_mut("required") {
        required.retain(|name| name.as_str().is_some_and(|name| !names.contains(name)));
    }
    if let Some(Value::Array(parts)) = schema.get_mut("allOf") {
        parts.iter_mut().filter_map(Value::as_object_mut).for_each(|part| release(part, names));
    }
}

fn nullable(mut schema: Map<String, Value>) -> Value {
    if ["$ref", "allOf", "anyOf", "oneOf"].iter().any(|key| schema.contains_key(*key)) {
        return json!({"anyOf": [schema, {"type": "null"}]});
    }
    if let Some(name @ Value::String(_)) = schema.get_mut("type") {
        *name = json!([name]);
    }
    for (key, null) in [("type", json!("null")), ("enum", Value::Null)] {
        if let Some(Value::Array(allowed)) = schema.get_mut(key)
            && !allowed.contains(&null)
        {
            allowed.push(null);
        }
    }
    schema.into()
}
