//! Checks JSON values against the shapes that a schema defines.

use serde_json::value::RawValue;

use crate::json::{RawObject, string_of};

#[derive(Debug)]
pub(super) enum Shape {
    Text,
    /// A string that begins with a URI scheme.
    Uri,
    Boolean,
    Integer,
    /// A number from 0 to 1.
    Fraction,
    /// One of these strings.
    OneOf(&'static [&'static str]),
    ListOf(&'static Self),
    /// An object whose members are all of one shape.
    MapOf(&'static Self),
    Object(&'static [MemberShape]),
}

#[derive(Debug)]
pub(super) struct MemberShape {
    name: &'static str,
    shape: Shape,
    is_required: bool,
}

/// Why a value does not match its shape, and the path of the part that does not.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Mismatch {
    path: Vec<String>,
    why: String,
}

impl std::fmt::Display for Mismatch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.path.is_empty() {
            true => write!(f, "it {}", self.why),
            false => {
                write!(f, "{} {}", self.path.iter().rev().cloned().collect::<Vec<_>>().join("."), self.why)
            }
        }
    }
}

pub(super) const fn required(name: &'static str, shape: Shape) -> MemberShape {
    MemberShape { name, shape, is_required: true }
}

pub(super) const fn optional(name: &'static str, shape: Shape) -> MemberShape {
    MemberShape { name, shape, is_required: false }
}

impl Shape {
    /// Checks `value`. Many servers write `null` for a missing optional member, which the schema does not allow. In
    /// that case the value is returned without those members, otherwise `None`.
    pub(super) fn check(&self, value: &RawValue) -> Result<Option<Box<RawValue>>, Mismatch> {
        let demand = |holds: bool, why: &str| {
            if holds { Ok(None) } else { Err(Mismatch { path: Vec::new(), why: why.to_owned() }) }
        };
        match self {
            Self::Text => demand(value.get().starts_with('"'), "is not a string"),
            Self::Uri => {
                demand(string_of(value).is_some_and(|uri| has_scheme(&uri)), "is not a URI with a scheme")
            }
            Self::Boolean => demand(matches!(value.get(), "true" | "false"), "is neither true nor false"),
            Self::Integer => demand(is_integer(value.get()), "is not an integer"),
            Self::Fraction => {
                let is_fraction =
                    value.get().parse::<f64>().is_ok_and(|number| (0.0..=1.0).contains(&number));
                demand(is_fraction, "is not a number from 0 to 1")
            }
            Self::OneOf(texts) => {
                let holds = string_of(value).is_some_and(|text| texts.contains(&text.as_str()));
                let texts: Vec<String> = texts.iter().map(|text| format!("{text:?}")).collect();
                demand(holds, &format!("is not {}", texts.join(" or ")))
            }
            Self::ListOf(shape) => {
                let Ok(elements) = serde_json::from_str::<Vec<&RawValue>>(value.get()) else {
                    return demand(false, "is not an array");
                };
                let mut changed = false;
                let mut checked = Vec::with_capacity(elements.len());
                for (at, element) in elements.into_iter().enumerate() {
                    let new = shape.check(element).map_err(|mismatch| mismatch.within(&at.to_string()))?;
                    changed |= new.is_some();
                    checked.push(new.unwrap_or_else(|| element.to_owned()));
                }
                Ok(changed.then(|| crate::json::raw(&checked)))
            }
            Self::MapOf(shape) => {
                let Some(object) = RawObject::of(value) else { return demand(false, "is not an object") };
                for name in object.names() {
                    let member = object.get(name).unwrap_or(RawValue::NULL);
                    shape.check(member).map_err(|mismatch| mismatch.within(name))?;
                }
                Ok(None)
            }
            Self::Object(members) => {
                let Some(object) = RawObject::of(value) else { return demand(false, "is not an object") };
                Ok(check_members(members, &object)?.map(|object| object.to_raw()))
            }
        }
    }
}

fn check_members(members: &[MemberShape], object: &RawObject) -> Result<Option<RawObject>, Mismatch> {
    let mut changed = None::<RawObject>;
    for MemberShape { name, shape, is_required } in members {
        match object.get(name) {
            None if *is_required => {
                return Err(Mismatch { path: vec![(*name).to_owned()], why: "is missing".to_owned() });
            }
            None => {}
            Some(value) if !is_required && value.get() == "null" => {
                changed = Some(without(changed.as_ref().unwrap_or(object), name));
            }
            Some(value) => {
                if let Some(new) = shape.check(value).map_err(|mismatch| mismatch.within(name))? {
                    changed.get_or_insert_with(|| object.clone()).set(name, new);
                }
            }
        }
    }
    Ok(changed)
}

fn without(object: &RawObject, name: &str) -> RawObject {
    let others = object.names().filter(|known| *known != name);
    others.fold(RawObject::default(), |others, known| {
        others.with(known, object.get(known).unwrap_or(RawValue::NULL).to_owned())
    })
}

impl Mismatch {
    fn within(mut self, name: &str) -> Self {
        self.path.push(name.to_owned());
        self
    }
}

/// Source: RFC 3986, section 3.1.
fn has_scheme(uri: &str) -> bool {
    uri.split_once(':').is_some_and(|(scheme, _)| {
        scheme.starts_with(|c: char| c.is_ascii_alphabetic())
            && scheme.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c))
    })
}

fn is_integer(number: &str) -> bool {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    let digits = whole.strip_prefix('-').unwrap_or(whole);
    !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit()) && fraction.bytes().all(|b| b == b'0')
}
