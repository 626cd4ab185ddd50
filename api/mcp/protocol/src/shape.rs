//! Fits JSON values to the shapes that a schema defines, by leaving out what is optional and does not match.

use serde_json::value::RawValue;

use crate::json::{RawObject, raw, string_of};

#[derive(Debug)]
pub(crate) enum Shape {
    Text,
    Boolean,
    /// An integer that is not negative.
    Count,
    /// A number from 0 to 1.
    Fraction,
    /// A date and time with an offset. Source: RFC 3339.
    Time,
    /// One of these strings.
    OneOf(&'static [&'static str]),
    ListOf(&'static Self),
    Object(&'static [MemberShape]),
}

#[derive(Debug)]
pub(crate) struct MemberShape {
    name: &'static str,
    shape: Shape,
    is_required: bool,
}

pub(crate) const fn required(name: &'static str, shape: Shape) -> MemberShape {
    MemberShape { name, shape, is_required: true }
}

pub(crate) const fn optional(name: &'static str, shape: Shape) -> MemberShape {
    MemberShape { name, shape, is_required: false }
}

impl Shape {
    /// Returns `value` without the elements and optional members that do not match; `None` if it has no such parts.
    /// Errors: why the value itself does not match, as the rest of a sentence that begins with its name.
    fn fit(&self, value: &RawValue) -> Result<Option<Box<RawValue>>, String> {
        let demand = |holds: bool, what: &str| if holds { Ok(None) } else { Err(format!("is not {what}")) };
        let text = value.get();
        match self {
            Self::Text => demand(text.starts_with('"'), "a string"),
            Self::Boolean => demand(matches!(text, "true" | "false"), "true or false"),
            Self::Count => demand(text.parse::<u64>().is_ok(), "a count"),
            Self::Fraction => {
                demand(text.parse().is_ok_and(|number: f64| (0.0..=1.0).contains(&number)), "a fraction")
            }
            Self::Time => demand(string_of(value).is_some_and(|time| is_time(&time)), "a time"),
            Self::OneOf(texts) => {
                demand(string_of(value).is_some_and(|text| texts.contains(&text.as_str())), "a known value")
            }
            Self::ListOf(shape) => {
                let Ok(elements) = serde_json::from_str::<Vec<&RawValue>>(text) else {
                    return demand(false, "an array");
                };
                let fitted: Vec<_> = elements.iter().map(|element| shape.fit(element)).collect();
                let is_changed = fitted.iter().any(|one| !matches!(one, Ok(None)));
                let kept = fitted.iter().zip(elements);
                let kept = kept.filter_map(|(new, own)| Some(new.as_ref().ok()?.as_deref().unwrap_or(own)));
                Ok(is_changed.then(|| raw(&kept.collect::<Vec<_>>())))
            }
            Self::Object(members) => {
                let Some(mut object) = RawObject::of(value) else { return demand(false, "an object") };
                let is_changed =
                    fit_members(*members, &mut object).map_err(|why| format!("is not valid: {why}"))?;
                Ok(is_changed.then(|| object.to_raw()))
            }
        }
    }
}

impl MemberShape {
    pub(crate) fn name(&self) -> &'static str {
        self.name
    }
}

/// Returns whether the object was changed. Errors: which required member is missing or does not match.
pub(crate) fn fit_members<'m>(
    members: impl IntoIterator<Item = &'m MemberShape>,
    object: &mut RawObject,
) -> Result<bool, String> {
    let mut is_changed = false;
    for MemberShape { name, shape, is_required } in members {
        match object.get(name).map(|value| shape.fit(value)) {
            None if *is_required => return Err(format!("{name} is missing")),
            Some(Err(why)) if *is_required => return Err(format!("{name} {why}")),
            None | Some(Ok(None)) => continue,
            Some(Ok(Some(fitted))) => object.set(name, fitted),
            Some(Err(_)) => object.remove(name),
        }
        is_changed = true;
    }
    Ok(is_changed)
}

/// Parsers of times also accept other forms of ISO 8601, which the TypeScript SDK does not.
fn is_time(text: &str) -> bool {
    let form = text.replace(|c: char| c.is_ascii_digit(), "0");
    let Some(rest) = form.strip_prefix("0000-00-00T00:00:00") else { return false };
    let offset = rest.strip_prefix(".0").map_or(rest, |fraction| fraction.trim_start_matches('0'));
    let is_within =
        |at: usize, max: &str| text.get(at..at + 2).is_some_and(|part| ("01"..=max).contains(&part));
    matches!(offset, "Z" | "+00:00" | "-00:00") && is_within(5, "12") && is_within(8, "31")
}
