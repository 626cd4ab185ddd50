//! Finds the parts of tools' schemas that cannot be checked, before any call meets them.

use std::collections::{HashMap, HashSet};

use only1mcp_domain::model::{InspectionRule, Mask};
use serde_json::value::RawValue;

use super::check::{is_base, resolve};
use super::leaves::{is_supported, one_or_all};
use super::patterns;
use super::regexp::Program;
use super::verdict::{Schema, Undecided};

/// The work on the distinct patterns of all tools of one list.
const SIZE_MAX: usize = 10 * patterns::SIZE_MAX;

/// A tool whose schema cannot be fully checked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SchemaGap {
    pub tool: String,
    is_output: bool,
    pub why: Undecided,
}

impl SchemaGap {
    /// Takes the names and JSON definitions of tools. Returns at most one gap for each schema.
    pub fn find<'t>(tools: impl IntoIterator<Item = (&'t str, &'t str)>) -> Vec<Self> {
        let (mut survey, mut gaps) = (Survey { supported: HashMap::new(), size_left: SIZE_MAX }, Vec::new());
        for (tool, definition) in tools {
            let members: HashMap<String, &RawValue> = serde_json::from_str(definition).unwrap_or_default();
            for (member, is_output) in [("inputSchema", false), ("outputSchema", true)] {
                let why = members.get(member).and_then(|text| survey.of(&Schema::new(text.get())).err());
                gaps.extend(why.map(|why| Self { tool: tool.to_owned(), is_output, why }));
            }
        }
        gaps
    }

    pub fn affects_rule(&self, rule: &InspectionRule) -> bool {
        !self.is_output && rule.input_schema && rule.tools.matches(&self.tool)
    }

    pub fn affects_mask(&self, mask: &Mask) -> bool {
        self.is_output && mask.check_schema && mask.tools.matches(&self.tool)
    }

    pub fn describe(&self) -> String {
        self.why.describe(if self.is_output { "output" } else { "input" })
    }
}

struct Survey {
    supported: HashMap<String, bool>,
    size_left: usize,
}

impl Survey {
    /// Visits each schema that a value can reach, once.
    fn of(&mut self, schema: &Schema) -> Result<(), Undecided> {
        let root = schema.root.as_ref().ok_or(Undecided::TooLarge)?;
        let (mut open, mut visited) = (vec![(root, root)], HashSet::new());
        while let Some((base, schema)) = open.pop() {
            if schema.is_boolean() || schema.is_null() || !visited.insert(std::ptr::from_ref(schema)) {
                continue;
            }
            let keywords = schema.as_object().ok_or(Undecided::UnsupportedKeyword)?;
            let base = if is_base(keywords) { schema } else { base };
            for (keyword, wanted) in keywords {
                match keyword.as_str() {
                    _ if !is_supported(keyword, wanted) => return Err(Undecided::UnsupportedKeyword),
                    "$dynamicRef" | "$recursiveRef" => return Err(Undecided::DynamicReference),
                    "$ref" => {
                        let target = wanted.as_str().and_then(|reference| resolve(base, reference));
                        open.push((base, target.ok_or(Undecided::OutsideReference)?));
                    }
                    "pattern" => self.pattern(wanted.as_str().unwrap_or_default())?,
                    "properties" | "patternProperties" | "dependencies" | "dependentSchemas" => {
                        for (name, inner) in wanted.as_object().into_iter().flatten() {
                            if keyword == "patternProperties" {
                                self.pattern(name)?;
                            }
                            open.extend((!inner.is_array()).then_some((base, inner)));
                        }
                    }
                    "allOf"
                    | "anyOf"
                    | "oneOf"
                    | "not"
                    | "if"
                    | "then"
                    | "else"
                    | "contains"
                    | "items"
                    | "prefixItems"
                    | "additionalItems"
                    | "unevaluatedItems"
                    | "propertyNames"
                    | "additionalProperties"
                    | "unevaluatedProperties" => {
                        open.extend(one_or_all(wanted).iter().map(|inner| (base, inner)));
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }

    fn pattern(&mut self, pattern: &str) -> Result<(), Undecided> {
        let compiles = || Program::new(pattern, &mut self.size_left).is_some();
        let is_supported = *self.supported.entry(pattern.to_owned()).or_insert_with(compiles);
        is_supported.then_some(()).ok_or(Undecided::UnsupportedPattern)
    }
}
