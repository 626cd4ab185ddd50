//! Finds conditions on arguments that no value can pass, or that test less than they seem to.

use only1mcp_domain::model::{ArgumentCondition, CallConditions, prefix_warning};

use super::check::covers;

/// Returns which field no value can satisfy; `None` if each may be.
pub(super) fn conflict(all: &[&ArgumentCondition]) -> Option<String> {
    // An empty list or an absent field can satisfy these, whatever their tests.
    let needs_value = |one: &&ArgumentCondition| !one.has_wildcard() && one.if_absent.is_none();
    let all: Vec<&ArgumentCondition> = all.iter().copied().filter(needs_value).collect();
    let is_impossible = |one: &&&ArgumentCondition| {
        // Those that apply wherever this one does.
        let applies = |other: &&ArgumentCondition| match (&other.tools, &one.tools) {
            (None, _) => true,
            (Some(wide), Some(narrow)) => covers(wide, narrow),
            (Some(_), None) => false,
        };
        let same_field = all.iter().copied().filter(|other| other.pointer == one.pointer);
        let (must_not, must): (Vec<_>, Vec<_>) = same_field.filter(applies).partition(|other| other.not);
        is_empty(&must) || lists_nothing(&must, &must_not) || is_contradicted(&must, &must_not)
    };
    let one = all.iter().find(is_impossible)?;
    let of_tools = one.tools.as_ref().map(|tools| format!(" of {tools}")).unwrap_or_default();
    Some(format!("no value of {}{of_tools} fits", one.pointer))
}

/// Warns of `prefix` on paths and URLs.
pub(super) fn unsafe_prefixes(conditions: Option<&CallConditions>) -> impl Iterator<Item = String> {
    let all = conditions.into_iter().flat_map(|conditions| &conditions.arguments);
    let unguarded = all.filter(|one| one.within.is_none() && one.hosts.is_empty());
    unguarded.filter_map(|one| prefix_warning(&one.pointer, one.prefix.as_ref()?))
}

/// Rounding keeps the order, so a number that is greater here is greater exactly.
fn number(text: &str) -> Option<f64> {
    text.parse::<f64>().ok().filter(|number| number.is_finite())
}

fn length(text: &str) -> u64 {
    u64::try_from(text.chars().count()).unwrap_or(u64::MAX)
}

/// Whether types, bounds and prefixes leave no value.
fn is_empty(must: &[&ArgumentCondition]) -> bool {
    let excludes = |one: &ArgumentCondition, other: &ArgumentCondition| {
        let is_number = one.min.is_some() || one.max.is_some();
        let has_length = other.length_min.is_some() || other.length_max.is_some();
        let is_no_number = other.prefix.is_some() || other.pattern.is_some() || has_length;
        let bounds = one.min.as_deref().and_then(number).zip(other.max.as_deref().and_then(number));
        let shortest = one.length_min.max(one.prefix.as_deref().map(length));
        let prefixes = one.prefix.as_deref().zip(other.prefix.as_deref());
        (is_number && is_no_number)
            || bounds.is_some_and(|(min, max)| min > max)
            || shortest.zip(other.length_max).is_some_and(|(min, max)| min > max)
            || prefixes.is_some_and(|(a, b)| !a.starts_with(b) && !b.starts_with(a))
    };
    must.iter().any(|one| must.iter().any(|other| excludes(one, other)))
}

/// Whether a condition lists the values, and none of them passes all.
fn lists_nothing(must: &[&ArgumentCondition], must_not: &[&ArgumentCondition]) -> bool {
    let Some(listing) = must.iter().find(|one| one.equals.is_some() || !one.one_of.is_empty()) else {
        return false;
    };
    !listing.equals.iter().chain(&listing.one_of).any(|value| {
        must.iter().all(|one| may_pass(one, value)) && !must_not.iter().any(|one| is_listed_alone(one, value))
    })
}

fn may_pass(one: &ArgumentCondition, value: &str) -> bool {
    let is_equal =
        |other: &String| other == value || number(other).is_some_and(|other| Some(other) == number(value));
    let is_within = |bound: &Option<String>, holds: fn(f64, f64) -> bool| {
        bound
            .as_deref()
            .and_then(number)
            .is_none_or(|bound| number(value).is_some_and(|value| holds(value, bound)))
    };
    one.equals.iter().all(is_equal)
        && (one.one_of.is_empty() || one.one_of.iter().any(is_equal))
        && one.prefix.as_ref().is_none_or(|prefix| value.starts_with(prefix))
        && is_within(&one.min, |value, min| value >= min)
        && is_within(&one.max, |value, max| value <= max)
        && (one.length_min.unwrap_or(0)..=one.length_max.unwrap_or(u64::MAX)).contains(&length(value))
        && one.pattern.as_ref().is_none_or(|pattern| pattern.matches(value) != Some(false))
}

/// The tests of a condition, without what it is about.
fn tests(one: &ArgumentCondition) -> ArgumentCondition {
    ArgumentCondition { tools: None, pointer: String::new(), not: false, ..one.clone() }
}

/// Whether the condition does nothing but list values, and this is one.
fn is_listed_alone(one: &ArgumentCondition, value: &String) -> bool {
    let by_equals = ArgumentCondition { equals: Some(value.clone()), ..Default::default() };
    let by_list = ArgumentCondition { one_of: one.one_of.clone(), ..Default::default() };
    tests(one) == by_equals || (one.one_of.contains(value) && tests(one) == by_list)
}

/// Whether a condition forbids all that another one asks for.
fn is_contradicted(must: &[&ArgumentCondition], must_not: &[&ArgumentCondition]) -> bool {
    must_not.iter().map(|one| tests(one)).any(|forbidden| {
        let by_prefix = ArgumentCondition { prefix: forbidden.prefix.clone(), ..Default::default() };
        let only_prefix = forbidden.prefix.as_deref().filter(|_| forbidden == by_prefix);
        must.iter().any(|one| {
            tests(one) == forbidden
                || one.prefix.as_deref().zip(only_prefix).is_some_and(|(a, b)| a.starts_with(b))
        })
    })
}
