//! Parses and fills the path templates of a document. `routing.rs` checks where a filled path leads.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::document::{at, follow, items, text};
use crate::errors::Reason;
use crate::parameter::PARAMETERS_MAX;
use crate::routing::stays;
use crate::style::{decode, encode};

const PATH_BYTES_MAX: usize = 1024;
const MULTI_SEGMENT_FLAGS: [&str; 3] = ["x-multi-segment", "allowReserved", "x-ms-skip-url-encoding"];

#[derive(Debug)]
pub(crate) struct Template {
    pub segments: Vec<Segment>,
    /// The fixed fields of the query, encoded: `beta=true` in `/runs?beta=true`.
    pub query: Vec<String>,
    /// Key and variable of each field such as `q={text}`.
    pub query_variables: Vec<(String, String)>,
}

/// Fixed text, then each variable with the fixed text that follows it.
#[derive(Debug)]
pub(crate) struct Segment {
    pub start: String,
    pub variables: Vec<(String, String)>,
    /// Whether its values are sent with their slashes.
    pub is_multi: bool,
}

impl Template {
    /// A fragment only distinguishes operations in the document, and is not sent.
    pub fn read(path: &str) -> Result<Self, Reason> {
        if path.len() > PATH_BYTES_MAX {
            return Err("its path is longer than 1024 bytes");
        }
        let path = path.split('#').next().unwrap_or_default();
        // `{?a,b}` repeats parameters that are declared anyway.
        let path = path.split_once("{?").map_or(path, |(path, _)| path);
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        let segments = path
            .strip_prefix('/')
            .filter(|_| !path.contains("//"))
            .and_then(|rest| rest.split('/').map(Segment::read).collect())
            .ok_or("its path must begin with / and have no stray brace, or empty or dot segment")?;
        let mut template = Self { segments, query: Vec::new(), query_variables: Vec::new() };
        for field in query.split('&').filter(|field| !field.is_empty()) {
            match field.strip_suffix('}').and_then(|field| field.split_once("={")) {
                Some((key, name)) if !name.contains('{') => {
                    template.query_variables.push((decode(key), name.into()))
                }
                _ if field.contains(['{', '}']) => {
                    return Err("a variable in its query is not a whole value");
                }
                _ => template.query.push(encode(field, b"%!$'()*+,;=:@/")),
            }
        }
        Ok(template)
    }

    /// Applies the multi-segment flags in the parameters of a path item or operation.
    pub fn apply_flags(&mut self, root: &Value, owner: &Value) {
        let parameters = items(at(owner, "parameters")).iter().take(PARAMETERS_MAX);
        for parameter in parameters.filter_map(|parameter| follow(root, parameter).ok()) {
            let is_set =
                |flag: &&str| at(parameter, flag) == true || at(at(parameter, "schema"), flag) == true;
            if text(parameter, "in") == "path" && MULTI_SEGMENT_FLAGS.iter().any(is_set) {
                for segment in &mut self.segments {
                    segment.is_multi |= segment.has(variable_name(text(parameter, "name")));
                }
            }
        }
    }

    /// The variables as they are written, with their operators.
    pub fn variables(&self) -> impl Iterator<Item = &str> {
        self.segments.iter().flat_map(|segment| &segment.variables).map(|(name, _)| name.as_str())
    }

    pub fn is_multi(&self, name: &str) -> bool {
        self.segments.iter().any(|segment| segment.is_multi && segment.has(name))
    }

    /// Whether the template sets this key of the query.
    pub fn fixes(&self, key: &str) -> bool {
        self.query.iter().any(|field| query_key(field) == key)
    }

    /// The segments with `values`, which are encoded already.
    pub fn fill(&self, values: &BTreeMap<&str, String>) -> Vec<String> {
        self.segments.iter().map(|segment| segment.fill(values)).collect()
    }
}

/// The decoded key of `key=value`.
pub(crate) fn query_key(field: &str) -> String {
    decode(field.split('=').next().unwrap_or_default())
}

/// A variable without the operator that lets it span segments, as in `{+path}`, `{path+}` or `{path:.*}`.
pub(crate) fn variable_name(written: &str) -> &str {
    let name = [":path", ":.*", ":.+", "=**", "..."].iter().find_map(|suffix| written.strip_suffix(suffix));
    name.unwrap_or(written).trim_matches(['+', '*'])
}

impl Segment {
    fn read(text: &str) -> Option<Self> {
        if !text.is_empty() && !stays(&decode(text)) {
            return None;
        }
        let fixed = |text: &str| (!text.contains('}')).then(|| decode(text));
        let mut parts = text.split('{');
        let start = fixed(parts.next()?)?;
        let variables = parts.map(|part| {
            let (name, after) = part.split_once('}').filter(|(name, _)| !name.is_empty())?;
            Some((name.to_owned(), fixed(after)?))
        });
        let variables: Vec<_> = variables.collect::<Option<_>>()?;
        let is_multi = variables.iter().any(|(name, _)| variable_name(name) != name);
        Some(Self { start, variables, is_multi })
    }

    fn has(&self, name: &str) -> bool {
        self.variables.iter().any(|(written, _)| variable_name(written) == name)
    }

    fn fill(&self, values: &BTreeMap<&str, String>) -> String {
        let fixed = |text| encode(text, b"!$&'()*+,;=:@");
        let mut filled = fixed(&self.start);
        for (name, after) in &self.variables {
            filled.extend(values.get(variable_name(name)).map(String::as_str));
            filled.push_str(&fixed(after));
        }
        filled
    }
}
