//! A precompiled condition on an argument: its pointer is split, its bounds are parsed, and only the tests that it has
//! use memory. In a large tenant, loading a condition costs more than testing it.

use std::collections::BTreeMap;

use rust_decimal::Decimal;
use smol_str::SmolStr;

use crate::decide::arguments::{Field, NoValue, Pointer, Selected, number};
use crate::decide::directory::Directory;
use crate::decide::guard::{Facts, Failures, ItemTarget};
use crate::decide::url_host::{HostPattern, host_of};
use crate::model::{ArgumentCondition, Glob, IfAbsent, Pattern, Quantifier};

/// Patterns by their text, so that one which many roles have is compiled and kept once.
pub(super) type RegexCache = BTreeMap<String, Pattern>;

#[derive(Clone, Debug)]
pub(super) struct FieldCheck {
    tools: Option<Glob>,
    /// `None` if it is no pointer.
    pointer: Option<Pointer>,
    tests: Box<[Test]>,
    not: bool,
    elements: Option<Quantifier>,
    if_absent: Option<IfAbsent>,
}

#[derive(Clone, Debug)]
enum Test {
    Equals(SmolStr),
    OneOf(Box<[SmolStr]>),
    Prefix(SmolStr),
    /// `None` if it is no directory.
    Within(Option<Box<Directory>>),
    /// `None` if one is no host.
    Hosts(Option<Box<[HostPattern]>>),
    /// `None` if the bound is no number.
    Min(Option<Decimal>),
    Max(Option<Decimal>),
    Length(u64, u64),
    Pattern(Pattern),
}

impl FieldCheck {
    pub(super) fn new(condition: &ArgumentCondition) -> Self {
        let ArgumentCondition {
            tools,
            pointer,
            equals,
            one_of,
            prefix,
            min,
            max,
            length_min,
            length_max,
            pattern,
            not,
            within,
            hosts,
            elements,
            if_absent,
        } = condition;
        let tests = [
            equals.as_ref().map(|value| Test::Equals(value.into())),
            (!one_of.is_empty()).then(|| Test::OneOf(one_of.iter().map(SmolStr::from).collect())),
            prefix.as_ref().map(|prefix| Test::Prefix(prefix.into())),
            within.as_deref().map(|directory| Test::Within(Directory::new(directory).map(Box::new))),
            (!hosts.is_empty())
                .then(|| Test::Hosts(hosts.iter().map(|host| HostPattern::new(host)).collect())),
            min.as_deref().map(|min| Test::Min(number(min))),
            max.as_deref().map(|max| Test::Max(number(max))),
            length_min
                .or(*length_max)
                .map(|_| Test::Length(length_min.unwrap_or(0), length_max.unwrap_or(u64::MAX))),
            pattern.clone().map(Test::Pattern),
        ];
        let tests = tests.into_iter().flatten().collect();
        Self {
            tools: tools.clone(),
            pointer: Pointer::new(pointer),
            tests,
            not: *not,
            elements: *elements,
            if_absent: *if_absent,
        }
    }

    /// Takes its pattern from `known`, or adds it there.
    pub(super) fn share(&mut self, known: &mut RegexCache) {
        if let Some(Test::Pattern(own)) = self.tests.last_mut() {
            *own = known.entry(own.as_str().to_owned()).or_insert_with(|| own.clone()).clone();
        }
    }

    pub(super) fn concerns(&self, target: &ItemTarget<'_>) -> bool {
        self.tools.as_ref().is_none_or(|tools| tools.restricts(target.item))
    }

    /// `default` applies to a `*` for which the condition does not say how many values must match.
    pub(super) fn failures(
        &self,
        facts: &Facts<'_>,
        target: &ItemTarget<'_>,
        default: Quantifier,
    ) -> Failures {
        let Some(arguments) = facts.call.arguments else {
            return Failures::when(!facts.call.lenient && !target.is_listed, Failures::ARGUMENT_MISSING);
        };
        let Some(pointer) = &self.pointer else { return Failures::ARGUMENT_MISSING };
        // Every value is tested, so that an unreadable one is found whatever the others say.
        let (mut every, mut any, mut errors) = (true, false, Failures::NONE);
        arguments.select(pointer, &mut |selected| match self.matches(selected, facts) {
            Ok(matches) => (every, any) = (every && matches, any || matches),
            Err(error) => errors = errors.with(error),
        });
        let holds = match self.elements.unwrap_or(default) {
            Quantifier::Every => every,
            Quantifier::Any => any,
        };
        if errors.is_empty() { Failures::when(!holds, Failures::ARGUMENT) } else { errors }
    }

    fn matches(&self, selected: Selected<'_>, facts: &Facts<'_>) -> Result<bool, Failures> {
        match (selected, self.if_absent) {
            // Every test runs, so that a field of the wrong type is found whatever the others say.
            (Ok(field), _) => {
                let holds =
                    self.tests.iter().try_fold(true, |all, test| Ok(test.holds(field, facts)? && all));
                holds.map(|holds| holds != self.not)
            }
            (Err(NoValue::Absent), Some(result)) => Ok(result == IfAbsent::Match),
            (Err(NoValue::Absent), None) | (Err(NoValue::Unreadable), _) => Err(Failures::ARGUMENT_MISSING),
        }
    }
}

impl Test {
    /// Errors: the field is of another type, or the test is broken.
    fn holds(&self, field: Field<'_>, facts: &Facts<'_>) -> Result<bool, Failures> {
        let unreadable = Failures::ARGUMENT_MISSING;
        let text = || if let Field::Text(text) = field { Ok(text) } else { Err(unreadable) };
        let value = || if let Field::Number(value) = field { Ok(value) } else { Err(unreadable) };
        match self {
            Self::Equals(wanted) => is_among(field, std::slice::from_ref(wanted)).ok_or(unreadable),
            Self::OneOf(values) => is_among(field, values).ok_or(unreadable),
            Self::Prefix(prefix) => Ok(text()?.starts_with(prefix.as_str())),
            Self::Within(directory) => {
                directory.as_ref().ok_or(Failures::BROKEN)?.contains(text()?).ok_or(unreadable)
            }
            Self::Hosts(patterns) => {
                let host = host_of(text()?).ok_or(unreadable)?;
                Ok(patterns.as_ref().ok_or(Failures::BROKEN)?.iter().any(|pattern| pattern.matches(&host)))
            }
            Self::Min(min) => Ok(value()? >= min.ok_or(Failures::BROKEN)?),
            Self::Max(max) => Ok(value()? <= max.ok_or(Failures::BROKEN)?),
            Self::Length(min, max) => {
                let length = if let Field::List(length) = field { length } else { text()?.chars().count() };
                Ok((*min..=*max).contains(&(length as u64)))
            }
            Self::Pattern(pattern) => facts.matched.test(pattern, text()?),
        }
    }
}

/// `None` if no value is of the field's type: a server might take 1 for `true`.
fn is_among(field: Field<'_>, values: &[SmolStr]) -> Option<bool> {
    let any = |found: bool, is_equal: bool| found || is_equal;
    let values = values.iter().map(SmolStr::as_str);
    match field {
        Field::Text(text) if values.clone().any(|value| value == text) => Some(true),
        // Nor is it known what a server makes of "yes" for a boolean, or of "1e2" for 100.
        Field::Text(text) => {
            let is_flag = |text: &str| text.parse::<bool>().is_ok();
            let is_other_form = |found| values.clone().any(|value| number(value) == Some(found));
            let is_unclear = (values.clone().all(is_flag) && !is_flag(text))
                || number(text.trim()).is_some_and(is_other_form);
            (!is_unclear).then_some(false)
        }
        Field::Number(found) => values.filter_map(|value| Some(number(value)? == found)).reduce(any),
        Field::Flag(found) => {
            values.filter_map(|value| Some(value.parse::<bool>().ok()? == found)).reduce(any)
        }
        Field::List(_) => None,
    }
}
