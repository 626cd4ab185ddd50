//! Members that stand between a label and its value: indexes of rows, types, versions and the operators of queries.

use super::labels::{describes, holds_value};
use super::tree::{Branch, Kind};
use crate::bytes::{Offsets, has_digit, is_one_of};

const VERSIONS: [&str; 10] =
    ["old", "new", "before", "after", "from", "to", "previous", "current", "original", "default"];
const TYPES: [&str; 11] =
    ["SS", "NS", "L", "string", "long", "int64", "$numberLong", "$numberInt", "data", "raw", "plaintext"];
const OPERATORS: [&str; 6] = ["eq", "equals", "$eq", "$ne", "$in", "$nin"];

pub(super) fn is_wrapper(name: &str) -> bool {
    let is_index = name.at(0).is_ascii_digit()
        || (name.at(0).is_ascii_uppercase() && name.contains('-') && name.ends_with(char::is_numeric));
    is_index || [&VERSIONS[..], &TYPES, &OPERATORS].iter().any(|words| is_one_of(name, words))
}

/// Whether a member takes the labels of its object. Phrases are the captions of a form.
pub(super) fn wraps(text: &str, member: Branch<'_>) -> bool {
    let name = text.part(&member.node.name);
    let value = if member.is_leaf() { text.part(&member.node.span) } else { "" };
    let is_address = || is_one_of(name, &["from", "to"]) && value.contains('@') && value.contains('.');
    is_wrapper(name)
        && (name.at(0).is_ascii_digit() || !value.contains(' ') || has_digit(value))
        && !is_address()
}

/// Returns the member that names the field in the record of a change, or the series of a data frame.
pub(super) fn subject<'n>(text: &str, object: Branch<'n>) -> Option<Branch<'n>> {
    let member = |names: &[&str]| object.children().find(|one| is_one_of(text.part(&one.node.name), names));
    member(&["field", "fieldName", "field_name", "column", "attribute", "property"])
        .or_else(|| member(&["index", "old", "before"]).and_then(|_| member(&["name", "key"])))
        .filter(|one| one.is_leaf())
}

/// Whether all members are objects with the same keys, as the columns of a data frame are.
pub(super) fn is_frame(text: &str, object: Branch<'_>) -> bool {
    let name = |one: Branch<'_>| text.part(&one.node.name);
    let mut pairs = object.children().zip(object.children().skip(1)).peekable();
    pairs.peek().is_some()
        && pairs.all(|(left, right)| {
            left.node.kind == Kind::Object && left.children().map(name).eq(right.children().map(name))
        })
}

/// Whether the members are several values of one kind, and not the properties of one thing.
pub(super) fn is_column(text: &str, object: Branch<'_>) -> bool {
    let is_plain = |one: Branch<'_>| {
        let name = text.part(&one.node.name);
        one.is_leaf() && !name.is_empty() && !describes(name) && !holds_value(name)
    };
    let values = object.children().map(|one| text.part(&one.node.span));
    let mut values = values.filter(|value| !is_one_of(value, &["", "null", "none", "nan"]));
    let shortest = values.clone().map(str::len).min().unwrap_or(0);
    object.children().nth(1).is_some()
        && object.children().all(is_plain)
        && values.all(|value| has_digit(value) && value.len() <= 3 * shortest)
}
