//! Goes through a schema and a value together, with a budget of steps that is linear in the value's size.

use std::collections::HashSet;

use serde_json::{Map, Value};

use super::leaves::{self, has_all, one_or_all};
use super::patterns::Patterns;
use super::truth::{Tally, Truth};
use super::verdict::{Undecided, Verdict};
use super::violation::{Failure, Step};

const STEPS_BASE: usize = 500_000;
const STEPS_PER_BYTE: usize = 16;
/// The matcher's steps are much shorter.
const PATTERN_STEPS_PER_STEP: usize = 32;
/// Schemas within schemas, also by reference.
const DEPTH_MAX: usize = 200;

/// Checks `value`, whose text has `bytes` bytes, against the schema `root`.
pub(super) fn check(root: &Value, value: &Value, bytes: usize) -> Verdict {
    let steps_left = STEPS_BASE + STEPS_PER_BYTE * bytes;
    let (patterns, failure) = (Patterns::new(), Failure::default());
    let mut check = Check { base: root, steps_left, depth: 0, is_lenient: false, patterns, failure };
    match check.alone(root, value) {
        Ok(Truth::Yes) => Verdict::Valid,
        Ok(Truth::No) => Verdict::Breaks(check.failure.into_violation(root, value)),
        Ok(Truth::Unknown(why)) => match (Check { is_lenient: true, steps_left, ..check }).alone(root, value)
        {
            Ok(Truth::Yes) => Verdict::Incomplete(why),
            Ok(Truth::No) => Verdict::Unknown(why),
            Ok(Truth::Unknown(why)) | Err(why) => Verdict::Unknown(why),
        },
        Err(why) => Verdict::Unknown(why),
    }
}

/// Whether a value is valid. Errors: a bound ends the whole check.
type Validity = Result<Truth, Undecided>;

/// The places of the members or elements that some schema has looked at, for `unevaluated…`.
#[derive(Default)]
struct Evaluated {
    places: Vec<usize>,
    /// Why there may be more.
    doubt: Option<Undecided>,
}

impl Evaluated {
    /// Returns the places that `keyword` skips, and why it might skip others.
    fn skipped_by(&self, keyword: &str) -> (HashSet<usize>, Option<Undecided>) {
        match keyword.starts_with("unevaluated") {
            true => (self.places.iter().copied().collect(), self.doubt),
            false => Default::default(),
        }
    }

    fn unknown(&mut self, why: Undecided) -> Truth {
        self.doubt = Some(why);
        Truth::Unknown(why)
    }
}

/// A schema for a member: its name in the enclosing schema, itself, and why it might not apply.
type OfMember<'s> = (Option<&'s str>, &'s Value, Option<Undecided>);

struct Check<'s> {
    /// What `#` stands for.
    base: &'s Value,
    steps_left: usize,
    depth: usize,
    /// Makes the assumptions of [`Verdict::Incomplete`].
    is_lenient: bool,
    patterns: Patterns<'s>,
    failure: Failure<'s>,
}

impl<'s> Check<'s> {
    fn spend(&mut self, steps: usize) -> Result<(), Undecided> {
        let left = self.steps_left.checked_sub(steps);
        self.steps_left = left.ok_or(Undecided::TooManySteps)?;
        Ok(())
    }

    /// Ends a lenient check at an unknown part for which it has no assumption.
    fn cannot_assume(&self, truth: Truth) -> Validity {
        truth.doubt().filter(|_| self.is_lenient).map_or(Ok(truth), Err)
    }

    fn alone(&mut self, schema: &'s Value, value: &Value) -> Validity {
        self.schema(schema, value, &mut Evaluated::default())
    }

    fn schema(&mut self, schema: &'s Value, value: &Value, seen: &mut Evaluated) -> Validity {
        self.spend(1)?;
        self.failure.clear();
        let Value::Object(keywords) = schema else {
            return Ok(match schema {
                Value::Bool(holds) => Truth::from(*holds),
                _ if self.is_lenient || schema.is_null() => Truth::Yes,
                _ => seen.unknown(Undecided::UnsupportedKeyword),
            });
        };
        if self.depth == DEPTH_MAX {
            return Err(Undecided::Circular);
        }
        self.spend(keywords.len())?;
        let (base, mut own) = (self.base, Evaluated::default());
        if is_base(keywords) {
            self.base = schema;
        }
        self.depth += 1;
        let mut truth = Truth::Yes;
        let is_last = |(keyword, _): &(&String, &Value)| keyword.starts_with("unevaluated");
        for (keyword, wanted) in
            keywords.iter().filter(|one| !is_last(one)).chain(keywords.iter().filter(is_last))
        {
            truth = truth.and(self.keyword(keywords, keyword, wanted, value, &mut own)?);
            if truth == Truth::No {
                self.failure.at_keyword(keywords, keyword);
                break;
            }
        }
        (self.base, self.depth) = (base, self.depth - 1);
        if truth == Truth::Yes {
            own.places.sort_unstable();
            own.places.dedup();
            self.spend(own.places.len() / 8)?;
            seen.places.append(&mut own.places);
            seen.doubt = seen.doubt.or(own.doubt);
        }
        seen.doubt = seen.doubt.or(truth.doubt());
        Ok(truth)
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
            _ if !self.is_lenient && !leaves::is_supported(keyword, wanted) => {
                Ok(seen.unknown(Undecided::UnsupportedKeyword))
            }
            ("$ref", _) => {
                self.spend(wanted.as_str().map_or(0, str::len) / 16)?;
                match wanted.as_str().and_then(|reference| resolve(self.base, reference)) {
                    Some(found) => self.schema(found, value, seen),
                    None => self.cannot_assume(seen.unknown(Undecided::OutsideReference)),
                }
            }
            ("$dynamicRef" | "$recursiveRef", _) => {
                self.cannot_assume(seen.unknown(Undecided::DynamicReference))
            }
            ("allOf", _) => self.each(one_or_all(wanted), |check, one| check.schema(one, value, seen)),
            ("anyOf" | "oneOf", _) => {
                let mut holding = Tally::default();
                for one in one_or_all(wanted) {
                    holding.add(self.schema(one, value, seen)?);
                }
                self.failure.clear();
                Ok(holding.is_within(1..=if keyword == "anyOf" { u64::MAX } else { 1 }))
            }
            ("not", _) => {
                let holds = self.alone(wanted, value)?;
                self.failure.clear();
                Ok(holds.negated())
            }
            ("if", _) => self.conditional(all, wanted, value, seen),
            ("pattern", Value::String(text)) => {
                let matches = self.matches(wanted.as_str().unwrap_or_default(), text)?;
                Ok(if self.is_lenient { Truth::from(matches != Truth::No) } else { matches })
            }
            (
                "properties" | "patternProperties" | "additionalProperties" | "unevaluatedProperties",
                Value::Object(members),
            ) => {
                let (before, doubt) = seen.skipped_by(keyword);
                self.each(members.iter().enumerate(), |check, (at, (name, member))| {
                    check.spend(name.len() / 64)?;
                    let schemas = if before.contains(&at) {
                        Vec::new()
                    } else {
                        check.of_member(all, keyword, wanted, name)?
                    };
                    check.each(schemas, |check, (step, schema, by_name)| {
                        seen.places.extend(by_name.is_none().then_some(at));
                        seen.doubt = seen.doubt.or(by_name);
                        let holds = check.alone(schema, member)?.unless(doubt.or(by_name));
                        if holds == Truth::No {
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
                    _ if !members.contains_key(name) => Ok(Truth::Yes),
                    Value::Array(names) => check.spend(names.len()).map(|()| has_all(members, then).into()),
                    _ => check.schema(then, value, seen),
                })
            }
            ("prefixItems" | "items" | "additionalItems" | "unevaluatedItems", Value::Array(elements)) => {
                let (before, doubt) = seen.skipped_by(keyword);
                let listed = |name: &str| all.get(name).and_then(Value::as_array).map(Vec::len);
                let from = match keyword {
                    "items" if !wanted.is_array() => listed("prefixItems").unwrap_or(0),
                    "additionalItems" => listed("items").unwrap_or(usize::MAX),
                    _ => 0,
                };
                self.each(elements.iter().enumerate().skip(from), |check, (at, element)| {
                    let schema = wanted.as_array().map_or(Some(wanted), |each| each.get(at));
                    let Some(schema) = schema.filter(|_| !before.contains(&at)) else {
                        return Ok(Truth::Yes);
                    };
                    seen.places.push(at);
                    let holds = check.alone(schema, element)?.unless(doubt);
                    check.failure.path.extend((holds == Truth::No).then_some(Step::Element(at)));
                    Ok(holds)
                })
            }
            ("contains", Value::Array(elements)) => {
                let mut holding = Tally::default();
                for (at, element) in elements.iter().enumerate() {
                    let holds = self.alone(wanted, element)?;
                    seen.places.extend((holds == Truth::Yes).then_some(at));
                    holding.add(holds);
                }
                seen.doubt = seen.doubt.or(holding.doubt);
                self.failure.clear();
                let bound = |name: &str| all.get(name).and_then(Value::as_u64);
                let allowed = bound("minContains").unwrap_or(1)..=bound("maxContains").unwrap_or(u64::MAX);
                Ok(holding.is_within(allowed))
            }
            _ => {
                let (holds, steps) = leaves::holds(all, keyword, wanted, value);
                self.spend(steps).map(|()| holds.into())
            }
        }
    }

    fn conditional(
        &mut self,
        all: &'s Map<String, Value>,
        condition: &'s Value,
        value: &Value,
        seen: &mut Evaluated,
    ) -> Validity {
        let branch = |name: &str| all.get(name).unwrap_or(&Value::Bool(true));
        match self.schema(condition, value, seen)? {
            Truth::Yes => self.schema(branch("then"), value, seen),
            Truth::No => self.schema(branch("else"), value, seen),
            unknown @ Truth::Unknown(_) => {
                let then = self.alone(branch("then"), value)?;
                let agree = then == self.alone(branch("else"), value)?;
                Ok(if agree { then } else { unknown })
            }
        }
    }

    fn each<T>(
        &mut self,
        all: impl IntoIterator<Item = T>,
        mut holds: impl FnMut(&mut Self, T) -> Validity,
    ) -> Validity {
        let mut truth = Truth::Yes;
        for one in all {
            self.spend(1)?;
            truth = truth.and(holds(self, one)?);
            if truth == Truth::No {
                break;
            }
        }
        Ok(truth)
    }

    /// Returns the schemas that `keyword` has for the member `name`.
    fn of_member(
        &mut self,
        all: &'s Map<String, Value>,
        keyword: &str,
        wanted: &'s Value,
        name: &str,
    ) -> Result<Vec<OfMember<'s>>, Undecided> {
        let mut found = Vec::new();
        if matches!(keyword, "properties" | "additionalProperties") {
            let named =
                all.get("properties").and_then(Value::as_object).and_then(|all| all.get_key_value(name));
            found.extend(named.map(|(name, schema)| (Some(name.as_str()), schema, None)));
        }
        if matches!(keyword, "patternProperties" | "additionalProperties") {
            for (pattern, schema) in
                all.get("patternProperties").and_then(Value::as_object).into_iter().flatten()
            {
                let matches = self.matches(pattern, name)?;
                if self.cannot_assume(matches)? != Truth::No {
                    found.push((Some(pattern.as_str()), schema, matches.doubt()));
                }
            }
        }
        Ok(match keyword {
            "properties" | "patternProperties" => found,
            _ if found.iter().all(|(.., doubt)| doubt.is_some()) => {
                vec![(None, wanted, found.first().and_then(|(.., doubt)| *doubt))]
            }
            _ => Vec::new(),
        })
    }

    fn matches(&mut self, pattern: &'s str, text: &str) -> Validity {
        self.spend(1 + pattern.len() / 64)?;
        let Some(program) = self.patterns.get(pattern) else {
            return Ok(Truth::Unknown(Undecided::UnsupportedPattern));
        };
        let mut steps_left = self.steps_left.saturating_mul(PATTERN_STEPS_PER_STEP);
        let matches = program.is_match(text, &mut steps_left).ok_or(Undecided::TooManySteps)?;
        self.steps_left = steps_left / PATTERN_STEPS_PER_STEP;
        Ok(matches.into())
    }
}

/// Whether `#` stands for this schema in the references within it.
pub(super) fn is_base(keywords: &Map<String, Value>) -> bool {
    keywords.get("$id").and_then(Value::as_str).is_some_and(|id| !id.starts_with('#'))
}

/// Finds what a reference such as `#/$defs/row` stands for.
pub(super) fn resolve<'s>(base: &'s Value, reference: &str) -> Option<&'s Value> {
    base.pointer(&percent_encoding::percent_decode_str(reference.strip_prefix('#')?).decode_utf8().ok()?)
}
