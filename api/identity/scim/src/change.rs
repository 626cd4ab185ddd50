//! Parses POST, PUT and PATCH into one list of changes, so that all three are equally lenient. Unknown and read-only
//! attributes are ignored: a stray mapping in the directory must not block deprovisioning.
//! Source: RFC 7644, 3.5.2.

use serde_json::{Value, json};

use crate::answer::Problem;
use crate::filter::Filter;
use crate::grammar;
use crate::schema::{Kind, Path, Type, resolve};
use crate::values::{canonical, get, is_nothing, items, operations, text};

/// Operations of a request, and attributes that they change.
const CHANGES_MAX: usize = 1000;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Verb {
    Add,
    Replace,
    Remove,
}

pub(crate) struct Change {
    pub verb: Verb,
    pub path: Path,
    /// Chooses among the items of the list that the path begins with.
    pub filter: Option<Filter>,
    /// Canonical. Null only with `Remove`.
    pub value: Value,
}

/// The changes that create this resource from scratch.
pub(crate) fn of_resource(kind: Kind, body: &Value) -> Result<Vec<Change>, Problem> {
    let mut reader = Reader { kind, changes: Vec::new(), skips_invalid_items: false };
    reader.each(Verb::Add, "", body)?;
    Ok(reader.changes)
}

pub(crate) fn of_patch(kind: Kind, body: &Value) -> Result<Vec<Change>, Problem> {
    let mut reader = Reader { kind, changes: Vec::new(), skips_invalid_items: false };
    operations(body, CHANGES_MAX)?.iter().try_for_each(|operation| reader.operation(operation))?;
    Ok(reader.changes)
}

/// The changes of one attribute in a PUT or PATCH that is invalid as a whole. Whatever cannot be read is skipped.
pub(crate) fn of_attribute(kind: Kind, body: &Value, is_patch: bool, attribute: &str) -> Vec<Change> {
    let whole = [json!({"op": "replace", "value": body})];
    let all = if is_patch { get(body, "Operations").map_or(&[][..], items) } else { &whole };
    let mut found = Vec::new();
    for operation in all {
        let Ok(verb) = verb_of(operation) else { continue };
        let targets = match (text(operation, "path"), get(operation, "value")) {
            (None, Some(Value::Object(members))) => {
                members.iter().map(|(path, value)| (Some(path.as_str()), Some(value))).collect()
            }
            target => vec![target],
        };
        for (path, value) in targets {
            let mut reader = Reader { kind, changes: Vec::new(), skips_invalid_items: true };
            if reader.at(verb, path, value).is_ok() {
                let concerns =
                    |change: &Change| change.path.first().is_some_and(|first| first.name == attribute);
                found.extend(reader.changes.into_iter().filter(concerns));
            }
        }
    }
    found
}

fn verb_of(operation: &Value) -> Result<Verb, Problem> {
    match text(operation, "op").unwrap_or_default().to_ascii_lowercase().as_str() {
        "add" => Ok(Verb::Add),
        "replace" => Ok(Verb::Replace),
        "remove" => Ok(Verb::Remove),
        _ => Err(Problem::syntax("op must be one of add, replace and remove")),
    }
}

struct Reader {
    kind: Kind,
    changes: Vec<Change>,
    skips_invalid_items: bool,
}

impl Reader {
    fn operation(&mut self, operation: &Value) -> Result<(), Problem> {
        self.at(verb_of(operation)?, text(operation, "path"), get(operation, "value"))
    }

    fn at(&mut self, verb: Verb, path: Option<&str>, value: Option<&Value>) -> Result<(), Problem> {
        match path.filter(|path| !path.is_empty()) {
            Some(path) => self.one(verb, path.trim(), value),
            None if verb == Verb::Remove => Err(Problem::bad("noTarget", "remove needs a path")),
            None => self.each(verb, "", value.unwrap_or(&Value::Null)),
        }
    }

    /// Every key is a path.
    fn each(&mut self, verb: Verb, prefix: &str, value: &Value) -> Result<(), Problem> {
        let object = value.as_object().ok_or_else(|| Problem::value("an object of attributes is needed"))?;
        object.iter().try_for_each(|(name, value)| self.one(verb, &format!("{prefix}{name}"), Some(value)))
    }

    fn one(&mut self, verb: Verb, name: &str, given: Option<&Value>) -> Result<(), Problem> {
        let value = given.unwrap_or(&Value::Null);
        if name.eq_ignore_ascii_case(self.kind.urn()) {
            return self.each(verb, &format!("{name}:"), value);
        }
        let Some((path, filter)) = self.target(name)? else { return Ok(()) };
        let Some(&last) = path.last() else { return Ok(()) };
        if given.is_none() && verb != Verb::Remove {
            return Err(Problem::value(format!("the value for {} is missing", last.name)));
        }
        // Sub-attributes that are not named stay, except that a new manager inherits nothing from the previous one.
        let is_whole = last.is_list || (last.part("value").is_some() && get(value, "value").is_some());
        if verb != Verb::Remove && last.of == Type::Complex && value.is_object() && !is_whole {
            // Padding would be copied for each sub-attribute.
            return self.each(verb, &format!("{}.", name.trim_end()), value);
        }
        let value = if last.is_list && filter.is_none() && !value.is_null() {
            let all = items(value).iter().map(|item| canonical(last, item));
            all.filter(|item| item.is_ok() || !self.skips_invalid_items).collect::<Result<_, _>>()?
        } else if verb == Verb::Remove {
            Value::Null
        } else {
            canonical(last, value)?
        };
        let verb = match verb {
            Verb::Add if is_nothing(&value) && (last.is_list || given.is_some_and(is_nothing)) => {
                return Ok(());
            }
            // Omitting the value must not reactivate a deprovisioned user.
            Verb::Add | Verb::Replace if value.is_null() && last.name == "active" => return Ok(()),
            _ if value.is_null() => Verb::Remove,
            _ => verb,
        };
        if verb == Verb::Remove && last.of == Type::Name {
            return Err(Problem::bad("mutability", format!("{} cannot be removed", last.name)));
        }
        if self.changes.len() == CHANGES_MAX {
            return Err(Problem::too_large(CHANGES_MAX, "changes"));
        }
        self.changes.push(Change { verb, path, filter, value });
        Ok(())
    }

    /// Reads `name`, `name[filter]` or `name[filter].part`. None: nothing that can be written.
    fn target(&self, text: &str) -> Result<Option<(Path, Option<Filter>)>, Problem> {
        let (name, rest) = text.split_once('[').map_or((text, None), |(name, rest)| (name, Some(rest)));
        let is_writable = |path: &Path| !path.iter().any(|step| step.is_read_only);
        let Some(mut path) = self.kind.resolve(name.trim_end()).filter(is_writable) else { return Ok(None) };
        let Some(rest) = rest else { return Ok(Some((path, None))) };
        let invalid =
            || Problem::bad("invalidPath", "a path with a filter must be list[filter] or list[filter].part");
        let list = *path.last().filter(|last| last.is_list).ok_or_else(invalid)?;
        let (filter, part) = rest.rsplit_once(']').ok_or_else(invalid)?;
        if !part.is_empty() {
            let Some(part) = list.part(part.strip_prefix('.').ok_or_else(invalid)?) else { return Ok(None) };
            path.push(part);
        }
        match (grammar::parse(filter, &|name| resolve(list.parts, name))?, self.kind) {
            ((filter, None), _) => Ok(Some((path, Some(filter)))),
            (_, Kind::User) => Ok(None),
            // Ignoring this would leave a user in a group while reporting success to the directory.
            ((_, Some(unknown)), Kind::Group) => Err(Problem::filter(format!("members have no {unknown}"))),
        }
    }
}
