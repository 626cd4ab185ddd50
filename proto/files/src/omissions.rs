//! What becomes of the fields that a write does not mention. A *guard* is a stop, condition or limit, marked in the
//! `.proto` files. It keeps its stored value unless the write gives another one or names it in `clear`. INVARIANT: P12
//!
//! A field is named by its path in the record, such as `constraints.ip_allowlist`.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use only1mcp_proto::admin as pb;
use only1mcp_proto::markers::{Markers, Omitted};
use prost_reflect::{DynamicMessage, FieldDescriptor, MessageDescriptor, ReflectMessage as _, Value};

use crate::form::{Shape, fields};
use crate::kind::{POOL, kind_named};
use crate::nearest::did_you_mean;
use crate::write::dynamic;

/// In `clear`: the write is the whole record, as a form has it.
const ALL_FIELDS: &str = "*";

/// Returns a record of a request that keeps no guard of the stored one, because its author has seen them all.
pub fn whole_record(record: pb::Record) -> pb::WantedRecord {
    pb::WantedRecord { record: Some(record), clear: vec![ALL_FIELDS.to_owned()], ..Default::default() }
}

/// The messages that guards consist of, at any depth.
static PARTS_OF_GUARDS: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
    let all = POOL.all_messages().flat_map(|message| message.fields().collect::<Vec<_>>());
    let mut open: Vec<FieldDescriptor> = all.filter(is_marked).collect();
    let mut found = BTreeSet::new();
    while let Some(field) = open.pop() {
        if let Some(message) = field.kind().as_message().filter(|_| !field.is_map())
            && found.insert(message.full_name().to_owned())
        {
            open.extend(message.fields());
        }
    }
    found
});

fn omitted(field: &FieldDescriptor) -> Omitted {
    Markers::of(field.full_name()).omitted
}

fn is_marked(field: &FieldDescriptor) -> bool {
    matches!(omitted(field), Omitted::Guard | Omitted::Guards)
}

/// Whether the field is a guard, or a part of one.
pub fn is_guard(field: &FieldDescriptor) -> bool {
    is_marked(field) || PARTS_OF_GUARDS.contains(field.parent_message().full_name())
}

/// Whether a write can mention the fields of this field's message one by one.
pub fn has_separate_fields(field: &FieldDescriptor) -> bool {
    let is_plain = field.kind().as_message().is_some_and(|inner| matches!(Shape::of(inner), Shape::Fields));
    is_plain && !field.is_list() && !field.is_map() && (omitted(field) == Omitted::Guards || !is_guard(field))
}

/// Whether the field holds more than protobuf's default. An empty `TextList` does: it allows nothing.
pub fn has_value(message: &DynamicMessage, field: &FieldDescriptor) -> bool {
    message.has_field(field)
        && message.get_field(field).as_message().is_none_or(|inner| {
            inner.fields().next().is_some() || matches!(Shape::of(&inner.descriptor()), Shape::Only(_))
        })
}

/// The fields that a write names beside its record.
#[derive(Clone, Debug, Default)]
pub struct Mentions {
    clear: Vec<String>,
    keep: Vec<String>,
}

impl Mentions {
    /// Errors: a record of this kind has no such field.
    pub fn new(kind: &str, clear: &[String], keep: &[String]) -> Result<Self, String> {
        let message = &kind_named(kind)?.message;
        let in_files = |path: &String| match path.as_str() {
            ALL_FIELDS => Ok(path.clone()),
            _ => Ok(resolve(message, path)?.into_iter().map(|(name, _)| name).collect::<Vec<_>>().join(".")),
        };
        let all = |paths: &[String]| paths.iter().map(in_files).collect::<Result<Vec<_>, String>>();
        Ok(Self { clear: all(clear)?, keep: all(keep)? })
    }

    /// Whether the field, or one that contains it, is cleared.
    pub fn clears(&self, path: &str) -> bool {
        let contains = |outer: &String| {
            path.strip_prefix(outer.as_str()).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        self.clear.iter().any(|outer| outer == ALL_FIELDS || contains(outer))
    }

    /// Gives `record` what it keeps of `stored`, and returns the paths of the guards among that.
    pub fn keep_omitted(&self, record: &mut pb::Record, stored: &pb::Record) -> Vec<String> {
        let mut kept = Vec::new();
        if let Some(((kind, mut message), (_, stored))) = dynamic(record).zip(dynamic(stored))
            && message.descriptor() == stored.descriptor()
        {
            self.keep_in(&mut message, &stored, "", false, &mut kept);
            record.kind = kind.record(message).and_then(|record| record.kind);
        }
        kept
    }

    fn keep_in(
        &self,
        message: &mut DynamicMessage,
        stored: &DynamicMessage,
        parent: &str,
        all_are_guards: bool,
        kept: &mut Vec<String>,
    ) {
        for (name, field) in fields(&stored.descriptor()) {
            let (path, old) = (crate::editor::join(parent, name), stored.get_field(&field));
            let is_guard = all_are_guards || is_marked(&field);
            let is_default = self.keep.contains(&path) && !self.clears(&path);
            if is_default && message.get_field(&field) != old {
                kept.push(path);
            } else if !has_value(stored, &field) {
                continue;
            } else if let Some(old) = old.as_message().filter(|_| has_separate_fields(&field)) {
                let mut inner = message.get_field(&field).as_message().cloned();
                // Without the message, the record is of another sort, such as an upstream that serves no models.
                if let Some(inner) = inner.as_mut().filter(|_| is_guard || message.has_field(&field)) {
                    self.keep_in(inner, old, &path, is_guard, kept);
                    if inner.fields().next().is_some() {
                        message.set_field(&field, Value::Message(inner.clone()));
                    }
                }
                continue;
            } else if has_value(message, &field) {
                continue;
            } else if is_guard && !self.clears(&path) && still_applies(message, &field) {
                kept.push(path);
            } else if omitted(&field) != Omitted::Kept {
                continue;
            }
            message.set_field(&field, old.into_owned());
        }
    }
}

/// Evaluates the field's `+while` marker.
fn still_applies(message: &DynamicMessage, field: &FieldDescriptor) -> bool {
    let condition = Markers::of(field.full_name()).kept_while;
    match condition.split_once(':') {
        Some((other, values)) => {
            let value = crate::references::text(message, other);
            values.split(',').any(|one| one == value)
        }
        None => condition.is_empty() || message.has_field_by_name(condition),
    }
}

/// Returns the fields along a path, with their names in files. The path may have those names or the API's.
fn resolve(message: &MessageDescriptor, path: &str) -> Result<Vec<(String, FieldDescriptor)>, String> {
    let (mut steps, mut known) = (Vec::new(), Vec::from_iter(fields(message)));
    for step in path.split('.') {
        let is_named = |(name, field): &&(String, FieldDescriptor)| {
            [name.as_str(), field.name(), field.json_name()].contains(&step)
        };
        let Some((name, field)) = known.iter().find(is_named).cloned() else {
            let names: Vec<&str> = known.iter().map(|(name, _)| name.as_str()).collect();
            let near = did_you_mean(step, names.iter().copied());
            return Err(match steps.last().filter(|_| names.is_empty()) {
                Some((whole, _)) => format!("{whole} can only be named as a whole"),
                None => format!("{step:?} is not a known field{near}; expected one of {}", names.join(", ")),
            });
        };
        let inner = field.kind().as_message().filter(|_| has_separate_fields(&field)).map(fields);
        known = inner.into_iter().flatten().collect();
        steps.push((name, field));
    }
    Ok(steps)
}

/// Removes fields from the message of a record, for a command that reads, changes and writes it. Errors: as
/// [`Mentions::new`].
pub fn without_fields<T: prost::Message + Default>(
    kind: &str,
    record: &T,
    paths: &[String],
) -> Result<T, String> {
    let mut message = DynamicMessage::new(kind_named(kind)?.message.clone());
    message.transcode_from(record).map_err(|error| error.to_string())?;
    for path in paths {
        let steps = resolve(&message.descriptor(), path)?;
        remove(&mut message, &steps);
    }
    message.transcode_to().map_err(|error| error.to_string())
}

fn remove(message: &mut DynamicMessage, steps: &[(String, FieldDescriptor)]) {
    match steps {
        [(_, last)] => message.clear_field(last),
        [(_, first), rest @ ..] if message.has_field(first) => {
            message.get_field_mut(first).as_message_mut().into_iter().for_each(|inner| remove(inner, rest));
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests;
