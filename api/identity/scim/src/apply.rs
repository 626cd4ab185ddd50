//! Makes one change to a copy of a user or a group, so that a request that fails halfway leaves no trace.
//! Source: RFC 7644, 3.5.2.1 to 3.5.2.3.

use serde_json::{Value, json};

use crate::answer::Problem;
use crate::change::{Change, Verb};
use crate::filter::{EQUAL, Filter};
use crate::schema::Attribute;
use crate::store::Group;
use crate::values::{Object, is_nothing, is_primary, items, text};

/// Maximum number of items in one multi-valued attribute of a user.
const ITEMS_MAX: usize = 100;

/// `path` is what remains of the change's path at this object.
pub(crate) fn to_object(object: &mut Object, path: &[&Attribute], change: &Change) -> Result<(), Problem> {
    let Some((first, rest)) = path.split_first() else { return Ok(()) };
    let slot = object.entry(first.name).or_insert(Value::Null);
    *slot = if first.is_list {
        to_list(items(slot), first, rest, change)?.into()
    } else if rest.is_empty() {
        change.value.clone()
    } else {
        let mut inner = slot.as_object_mut().map(std::mem::take).unwrap_or_default();
        to_object(&mut inner, rest, change)?;
        inner.into()
    };
    object.retain(|_, value| !is_nothing(value));
    Ok(())
}

fn to_list(
    before: &[Value],
    of: &Attribute,
    rest: &[&Attribute],
    change: &Change,
) -> Result<Vec<Value>, Problem> {
    let too_many = || Problem::value(format!("{} can contain at most {ITEMS_MAX} items", of.name));
    let given = items(&change.value);
    if given.len() > ITEMS_MAX {
        return Err(too_many());
    }
    let mut list = match change.verb {
        _ if change.filter.is_some() || !rest.is_empty() => to_chosen(before, rest, change)?,
        Verb::Add => {
            before.iter().chain(given.iter().filter(|item| !before.contains(item))).cloned().collect()
        }
        Verb::Replace => given.to_vec(),
        Verb::Remove if change.value.is_null() => Vec::new(),
        Verb::Remove => {
            before.iter().filter(|item| !given.iter().any(|named| means(of, named, item))).cloned().collect()
        }
    };
    list.retain(|item| !is_nothing(item));
    // There is one primary item, and the newer claim wins.
    if let Some(winner) = list.iter().position(|item| is_primary(item) && !before.contains(item)) {
        let others = list.iter_mut().enumerate().filter(|(at, _)| *at != winner);
        others.filter_map(|(_, item)| item.get_mut("primary")).for_each(|primary| *primary = false.into());
    }
    if list.len() > ITEMS_MAX { Err(too_many()) } else { Ok(list) }
}

fn means(of: &Attribute, named: &Value, item: &Value) -> bool {
    let agrees = |part: &Attribute| {
        let found = item.get(part.name).unwrap_or(&Value::Null);
        named.get(part.name).is_none_or(|wanted| EQUAL.holds(part, found, wanted))
    };
    !is_nothing(named) && of.parts.iter().all(agrees)
}

fn to_chosen(before: &[Value], rest: &[&Attribute], change: &Change) -> Result<Vec<Value>, Problem> {
    let is_chosen = |item: &Value| change.filter.as_ref().is_none_or(|filter| filter.matches(item));
    let mut list = before.to_vec();
    if change.verb != Verb::Remove && !list.iter().any(is_chosen) {
        // This is how Entra ID gives a user a first address.
        let item = change.filter.as_ref().map_or(Some(Object::new()), Filter::described).map(Value::Object);
        list.push(
            item.filter(is_chosen).ok_or_else(|| Problem::bad("noTarget", "no item matches the filter"))?,
        );
    }
    for item in list.iter_mut().filter(|item| is_chosen(item)).filter_map(Value::as_object_mut) {
        to_object(item, rest, change)?;
        if let Some(parts) = change.value.as_object() {
            item.extend(parts.clone());
        } else if change.verb == Verb::Remove && rest.first().is_none_or(|part| part.name == "value") {
            // Labels without a value are meaningless.
            item.clear();
        }
    }
    Ok(list)
}

pub(crate) fn to_group(group: &mut Group, change: &Change) -> Result<(), Problem> {
    let text = || change.value.as_str().unwrap_or_default().to_owned();
    match change.path.iter().map(|step| step.name).collect::<Vec<_>>().as_slice() {
        ["displayName"] => group.name = text(),
        ["externalId"] => group.external_id = text(),
        ["members"] => to_members(group, change)?,
        _ => return Err(Problem::bad("mutability", "a member is added or removed as a whole")),
    }
    Ok(())
}

/// The work grows with the change, not with the group.
fn to_members(group: &mut Group, change: &Change) -> Result<(), Problem> {
    match (&change.filter, change.verb) {
        (_, Verb::Add) => {}
        (None, Verb::Remove) if !change.value.is_null() => {}
        (None, _) => group.members.clear(),
        (Some(filter), verb) => {
            let named = filter.pinned(&["value"]).filter(|_| !filter.reads("$ref"));
            let before = group.members.len();
            for id in named.ok_or_else(|| Problem::filter("members must be selected with `value eq`"))? {
                if filter.matches(&json!({"value": id, "type": "User"})) {
                    group.members.remove(id);
                }
            }
            if verb == Verb::Replace && group.members.len() == before {
                return Err(Problem::bad("noTarget", "no member matches the filter"));
            }
        }
    }
    let ids = items(&change.value).iter().filter_map(|member| text(member, "value"));
    for id in ids.clone() {
        if change.verb == Verb::Remove {
            group.members.remove(id);
        } else {
            group.members.insert(id.to_owned());
        }
    }
    // Checked last, so that the removals of a failed request are complete.
    if ids.count() < items(&change.value).len() {
        Err(Problem::value("a member has no value"))
    } else {
        Ok(())
    }
}
