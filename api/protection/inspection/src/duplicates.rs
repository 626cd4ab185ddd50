//! Finds members that occur twice. A schema is checked against the last of them, but a server may read the first.

use only1mcp_domain::model::Place;
use serde_json::Value as Json;

use crate::walk::{Part, Value, rewrite};

pub(crate) fn has_duplicate_member(json: &str) -> bool {
    let mut names = 0;
    let walked = rewrite(json, Place::Arguments, &mut |value: Value<'_>| {
        names += usize::from(value.part == Part::Name);
        None
    });
    walked.is_ok() && serde_json::from_str::<Json>(json).is_ok_and(|parsed| members(&parsed) != names)
}

/// Counts the members of all objects in `value`.
fn members(value: &Json) -> usize {
    match value {
        Json::Object(all) => all.len() + all.values().map(members).sum::<usize>(),
        Json::Array(all) => all.iter().map(members).sum(),
        Json::Null | Json::Bool(_) | Json::Number(_) | Json::String(_) => 0,
    }
}
