//! Goes through a schema and a value together, with a budget of steps that is linear in the value's size.

use std::collections::HashSet;

use serde_json::{Map, Value};

use super::leaves::{self, has_all, one_or_all};
use super::patterns::Patterns;
use super::verdict::Undecided;
use super::violation::{Failure, Step, Violation};

const STEPS_BASE: usize = 500_000;
const STEPS_PER_BYTE: usize = 16;
/// Schemas within schemas, also by reference.
const DEPTH_MAX: usize = 200;

/// Returns how `value`, whose text has `bytes` bytes, breaks the schema `root`; `None` if it does not.
pub(super) fn check(root: &Value, value: &Value, bytes: usize) -> Result<Option<Violation>, Undecided> {
    let (steps_left, patterns) = (STEPS_BASE + STEPS_PER_BYTE * bytes, Patterns::default());
    let mut check = Check { base: root, steps_left, depth: 0, patterns, failure: Failure::default() };
    let is_valid = check.alone(root, value)?;
    Ok((!is_valid).then(|| check.failure.into_violation(root, value)))
}

/// Whether a value is valid. Errors: why that cannot be determined.
type Validity = Result<bool, Undecided>;
/// The places of the members or elements that some schema has looked at, for `unevaluated…`.
type Evaluated = Vec<usize>;

struct Check<'s> {
    /// What `#` stands for.
    base: &'s Value,
    steps_left: usize,
    depth: usize,
    patterns: Patterns<'s>,
    failure: Failure<'s>,
}

impl<'s> Check<'s> {
    fn spend(&mut self, steps: usize) -> Result<(), Undecided> {
        let left = self.steps_left.checked_sub(steps);
        self.steps_left = left.ok_or(Undecided::TooManySteps)?;
        Ok(())
    }

    fn alone(&mut self, schema: &'s Value, value: &Value) -> Validity {
        self.schema(schema, value, &mut Evaluated::new())
    }

    fn schema(&mut self, schema: &'s Value, value: &Value, seen: &mut Evaluated) -> Validity {
        self.spend(1)?;
        self.failure.clear();
        let Value::Object(keywords) = schema else { return Ok(*schema != Value::Bool(false)) };
        if self.depth == DEPTH_MAX {
            return Err(Undecided::Circular);
        }
        self.spend(keywords.len())?;
        let (base, mut own) = (self.base, Evaluated::new());
        if keywords.get("$id").and_then(Value::as_str).is_some_and(|id| !id.starts_with('#')) {
            self.base = schema;
        }
        self.depth += 1;
        let mut failed = None;
        let is_last = |(keyword, _): &(&String, &Value)| keyword.starts_with("unevaluated");
        for (keyword, wanted) in
            keywords.iter().filter(|one| !is_last(one)).chain(keywords.iter().filter(is_last))
        {
            if !self.keyword(keywords, keyword, wanted, value, &mut own)? {
                failed = Some(keyword.as_str());
                break;
            }
        }
        (self.base, self.depth) = (base, self.depth - 1);
        match failed {
            Some(keyword) => self.failure.at_keyword(keywords, keyword),
            None => {
                own.sort_unstable();
                own.dedup();
                self.spend(own.len() / 8)?;
                seen.append(&mut own);
            }
        }
        Ok(failed.is_none())
    }

    fn keyword(
        &mut self,
        all: &'s Map<String, Value>,
        keyword: &str,
        wanted: &'s Value,
        value: &Value,
        seen: &mut Evaluated,
    ) -> Validity {
        self.failure.clear();
        match (keyword, value) {
            ("$ref", _) => {
                self.spend(wanted.as_str().map_or(0, str::len) / 16)?;
                let found = wanted.as_str().and_then(|reference| resolve(self.base, reference));
                self.schema(found.ok_or(Undecided::OutsideReference)?, value, seen)
            }
            ("$dynamicRef" | "$recursiveRef", _) => Err(Undecided::DynamicReference),
            ("allOf", _) => self.each(one_or_all(wanted), |check, one| check.schema(one, value, seen)),
            ("anyOf" | "oneOf", _) => {
                let mut holding = 0;
                for one in one_or_all(wanted) {
                    holding += usize::from(self.schema(one, value, seen)?);
                }
                self.failure.clear();
                Ok(holding == 1 || (holding > 1 && keyword == "anyOf"))
            }
            ("not", _) => {
                let holds = self.alone(wanted, value)?;
                self.failure.clear();
                Ok(!holds)
            }
            ("if", _) => {
                let branch = if self.schema(wanted, value, seen)? { "then" } else { "else" };
                all.get(branch).map_or(Ok(true), |branch| self.schema(branch, value, seen))
            }
            ("pattern", Value::String(text)) => {
                Ok(self.matches(wanted.as_str().unwrap_or_default(), text)?.unwrap_or(true))
            }
            (
                "properties" | "patternProperties" | "additionalProperties" | "unevaluatedProperties",
                Value::Object(members),
            ) => {
                let before: HashSet<usize> =
                    seen.iter().copied().filter(|_| keyword.starts_with('u')).collect();
                self.each(members.iter().enumerate(), |check, (at, (name, member))| {
                    check.spend(name.len() / 64)?;
                    let schemas = if before.contains(&at) {
                        Vec::new()
                    } else {
                        check.of_member(all, keyword, wanted, name)?
                    };
                    check.each(schemas, |check, (step, schema)| {
                        seen.push(at);
                        let holds = check.alone(schema, member)?;
                        if !holds {
                            check.failure.way.extend(step);
                            check.failure.path.push(Step::Member(name.clone()));
                        }
                        Ok(holds)
                    })
                })
            }
            ("propertyNames", Value::Object(members)) => self.each(members.keys(), |check, name| {
                check.spend(name.len() / 64)?;
                let holds = check.alone(wanted, &Value::from(name.as_str()))?;
                // What failed is the name, not the value.
                check.failure.innermost = None;
                Ok(holds)
            }),
            ("dependencies" | "dependentRequired" | "dependentSchemas", Value::Object(members)) => {
                self.each(wanted.as_object().into_iter().flatten(), |check, (name, then)| match then {
                    _ if !members.contains_key(name) => Ok(true),
                    Value::Array(names) => check.spend(names.len()).map(|()| has_all(members, then)),
                    _ => check.schema(then, value, seen),
                })
            }
            ("prefixItems" | "items" | "additionalItems" | "unevaluatedItems", Value::Array(elements)) => {
                let before: HashSet<usize> =
                    seen.iter().copied().filter(|_| keyword.starts_with('u')).collect();
                let listed = |name: &str| all.get(name).and_then(Value::as_array).map(Vec::len);
                let from = match keyword {
                    "items" if !wanted.is_array() => listed("prefixItems").unwrap_or(0),
                    "additionalItems" => listed("items").unwrap_or(usize::MAX),
                    _ => 0,
                };
                self.each(elements.iter().enumerate().skip(from), |check, (at, element)| {
                    let schema = wanted.as_array().map_or(Some(wanted), |each| each.get(at));
                    let Some(schema) = schema.filter(|_| !before.contains(&at)) else { return Ok(true) };
                    seen.push(at);
                    let holds = check.alone(schema, element)?;
                    check.failure.path.extend((!holds).then_some(Step::Element(at)));
                    Ok(holds)
                })
            }
            ("contains", Value::Array(elements)) => {
                let before = seen.len();
                for (at, element) in elements.iter().enumerate() {
                    seen.extend(self.alone(wanted, element)?.then_some(at));
                }
                self.failure.clear();
                let bound = |name: &str| all.get(name).and_then(Value::as_u64);
                let allowed = bound("minContains").unwrap_or(1)..=bound("maxContains").unwrap_or(u64::MAX);
                Ok(allowed.contains(&((seen.len() - before) as u64)))
            }
            _ => {
                let (holds, steps) = leaves::holds(all, keyword, wanted, value);
                self.spend(steps).map(|()| holds)
            }
        }
    }

    fn each<T>(
        &mut self,
        all: impl IntoIterator<Item = T>,
        mut holds: impl FnMut(&mut Self, T) -> Validity,
    ) -> Validity {
        for one in all {
            self.spend(1)?;
            if !holds(self, one)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the schemas that `keyword` has for the member `name`, each with its name in the schema.
    fn of_member(
        &mut self,
        all: &'s Map<String, Value>,
        keyword: &str,
        wanted: &'s Value,
        name: &str,
    ) -> Result<Vec<(Option<&'s str>, &'s Value)>, Undecided> {
        let mut found = Vec::new();
        if matches!(keyword, "properties" | "additionalProperties") {
            let named =
                all.get("properties").and_then(Value::as_object).and_then(|all| all.get_key_value(name));
            found.extend(named.map(|(name, schema)| (Some(name.as_str()), schema)));
        }
        if matches!(keyword, "patternProperties" | "additionalProperties") {
            for (pattern, schema) in
                all.get("patternProperties").and_then(Value::as_object).into_iter().flatten()
            {
                if self.matches(pattern, name)?.ok_or(Undecided::UnsupportedPattern)? {
                    found.push((Some(pattern.as_str()), schema));
                }
            }
        }
        Ok(match keyword {
            "properties" | "patternProperties" => found,
            _ if found.is_empty() => vec![(None, wanted)],
            _ => Vec::new(),
        })
    }

    /// `None` for a pattern that cannot be used.
    fn matches(&mut self, pattern: &'s str, text: &str) -> Result<Option<bool>, Undecided> {
        let steps_per_byte = self.patterns.get(pattern).map_or(0, |(_, steps)| *steps);
        self.spend(1 + pattern.len() / 64 + steps_per_byte * text.len())?;
        Ok(self.patterns.get(pattern).map(|(regex, _)| regex.is_match(text)))
    }
}

/// Finds what a reference such as `#/$defs/row` stands for.
fn resolve<'s>(base: &'s Value, reference: &str) -> Option<&'s Value> {
    let mut pieces = reference.strip_prefix('#')?.split('%');
    let mut pointer = pieces.next()?.as_bytes().to_vec();
    for piece in pieces {
        let (digits, rest) = piece.split_at_checked(2)?;
        pointer.push(u8::from_str_radix(digits, 16).ok()?);
        pointer.extend(rest.as_bytes());
    }
    base.pointer(std::str::from_utf8(&pointer).ok()?)
}
