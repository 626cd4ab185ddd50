//! Merges two edits of one record, field by field, given the version from which both began.

use only1mcp_proto::admin as pb;
use serde_json::{Map, Value};

use super::draft::join;
use super::field::{Control, Field};
use super::record_file::{RecordFile, is_displayable_reference, visit_secrets, visit_value};
use crate::kind::Kind;
use crate::write::{SecretPlaceholder, to_value};

/// Lists in which an item's meaning depends on its position.
const ORDERED_LISTS: [&str; 3] = ["args", "patterns", "targets"];
/// How the names of fields end that decide where a secret is sent.
const DESTINATIONS: [&str; 7] = ["endpoint", "issuer", "preset", "replicas", "transport", "type", "url"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Side {
    Mine,
    Theirs,
}

/// A field for which the person has to choose. Its values are YAML without secrets, and empty if not set.
#[derive(PartialEq, Eq, Debug)]
pub struct Conflict {
    pub path: String,
    pub mine: String,
    pub theirs: String,
    /// Their value would redirect a secret that the person has entered.
    pub redirects_secret: bool,
}

/// One value in the base, in my version and in theirs.
type Versions<'v> = [Option<&'v Value>; 3];

/// Returns the merged record and all conflicts, each resolved by `choose` from its path. Without `base`, every
/// difference is a conflict.
pub fn merge(
    kind: &'static Kind,
    tenant: &str,
    base: Option<&pb::Record>,
    [mine, theirs]: [&pb::Record; 2],
    choose: &dyn Fn(&str) -> Side,
) -> (RecordFile, Vec<Conflict>) {
    let written = |record: &pb::Record| to_value(record, SecretPlaceholder::Nothing).map(|(_, value)| value);
    let (base, mine, theirs) = (base.and_then(written), written(mine), written(theirs));
    let secrets = |value: &Option<Value>| {
        let (mut all, mut value) = (Vec::new(), value.clone().unwrap_or_default());
        visit_secrets(kind.fields(), "", &mut value, &mut |_, secret| all.push(secret.clone()));
        all
    };
    let known = secrets(&base);
    let has_new_secret = secrets(&mine).iter().any(|secret| !known.contains(secret));
    let mut merger = Merger { choose, has_base: base.is_some(), has_new_secret, conflicts: Vec::new() };
    let merged = merger.fields(kind.fields(), "", [base.as_ref(), mine.as_ref(), theirs.as_ref()]);
    (RecordFile::new(kind, tenant, Value::Object(merged)), merger.conflicts)
}

struct Merger<'c> {
    choose: &'c dyn Fn(&str) -> Side,
    has_base: bool,
    has_new_secret: bool,
    conflicts: Vec<Conflict>,
}

impl Merger<'_> {
    fn fields(&mut self, fields: &[Field], parent: &str, objects: Versions<'_>) -> Map<String, Value> {
        let mut merged = Map::new();
        for field in fields {
            let path = join(parent, &field.name);
            if let Control::OneOf { variants, is_inline: true } = &field.control {
                let chosen = objects.map(|object| {
                    let entry = variants
                        .iter()
                        .find_map(|one| Some((one.name.clone(), object?.get(&one.name)?.clone())));
                    entry.map(|entry| Value::Object(Map::from_iter([entry])))
                });
                if let Some(Value::Object(entry)) =
                    self.value(&field.control, &path, chosen.each_ref().map(Option::as_ref))
                {
                    merged.extend(entry);
                }
                continue;
            }
            let versions @ [base, mine, theirs] = objects.map(|object| object?.get(&field.name));
            let is_destination = DESTINATIONS.iter().any(|end| field.name.ends_with(end));
            let value = match self.has_new_secret
                && is_destination
                && address(theirs) != address(base)
                && theirs != mine
            {
                true => self.conflict(&field.control, &path, versions, true),
                false => self.value(&field.control, &path, versions),
            };
            merged.extend(value.map(|value| (field.name.clone(), value)));
        }
        merged
    }

    fn value(&mut self, control: &Control, path: &str, versions: Versions<'_>) -> Option<Value> {
        let [base, mine, theirs] = versions;
        let merged = match control {
            _ if mine == theirs => return mine.cloned(),
            _ if !self.has_base => None,
            _ if theirs == base => return mine.cloned(),
            _ if mine == base => return theirs.cloned(),
            Control::Scalar(_) => None,
            Control::Group(fields) => Some(Value::Object(self.fields(fields, path, versions))),
            Control::OneOf { variants, .. } => {
                let is_common = |one: &Field| {
                    versions.iter().all(|value| value.is_some_and(|value| value.get(&one.name).is_some()))
                };
                variants.iter().any(is_common).then(|| Value::Object(self.fields(variants, path, versions)))
            }
            Control::Map(scalar) => self.map(&Control::Scalar(scalar.clone()), path, versions),
            Control::List { item, .. } => self.list(item, path, versions).map(Value::Array),
        };
        merged.or_else(|| self.conflict(control, path, versions, false))
    }

    fn map(&mut self, item: &Control, path: &str, versions: Versions<'_>) -> Option<Value> {
        let [_, mine, theirs] = versions.map(|value| value.and_then(Value::as_object));
        let added = mine
            .into_iter()
            .flat_map(Map::keys)
            .filter(|key| theirs.is_none_or(|map| !map.contains_key(*key)));
        let mut merged = Map::new();
        for key in theirs.into_iter().flat_map(Map::keys).chain(added) {
            let value = self.value(item, &join(path, key), versions.map(|map| map?.get(key)));
            merged.extend(value.map(|value| (key.clone(), value)));
        }
        // An empty filter matches everything, which neither edit asked for.
        (!merged.is_empty() || mine.is_none() || theirs.is_none()).then_some(Value::Object(merged))
    }

    /// Returns `None` if the lists conflict as a whole.
    fn list(&mut self, item: &Control, path: &str, versions: Versions<'_>) -> Option<Vec<Value>> {
        let lists @ [base, mine, theirs] =
            versions.map(|list| list.and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default());
        if let Control::Group(fields) = item {
            // The first field identifies a row, as the meter does in a price.
            let first = &fields.first()?.name;
            let [in_base, in_mine, in_theirs] =
                lists.map(|rows| rows.iter().map(|row| row.get(first)).collect::<Vec<_>>());
            if in_base == in_mine && in_base == in_theirs {
                let row = |index: usize| {
                    self.value(item, &join(path, index + 1), lists.map(|rows| rows.get(index)))
                };
                return Some((0..base.len()).filter_map(row).collect());
            }
        }
        if ORDERED_LISTS.contains(&path.rsplit('.').next()?) { None } else { merge_items(base, mine, theirs) }
    }

    fn conflict(
        &mut self,
        control: &Control,
        path: &str,
        versions: Versions<'_>,
        redirects_secret: bool,
    ) -> Option<Value> {
        let [_, mine, theirs] = versions;
        self.conflicts.push(Conflict {
            path: path.to_owned(),
            mine: shown(control, mine),
            theirs: shown(control, theirs),
            redirects_secret,
        });
        match (self.choose)(path) {
            Side::Mine => mine.cloned(),
            Side::Theirs => theirs.cloned(),
        }
    }
}

/// Returns a destination without the environment of a process, which merges like headers do.
fn address(destination: Option<&Value>) -> Option<Value> {
    let mut value = destination?.clone();
    value.get_mut("stdio").and_then(Value::as_object_mut).and_then(|process| process.shift_remove("env"));
    Some(value)
}

/// Applies my additions and removals to their list.
fn merge_items(base: &[Value], mine: &[Value], theirs: &[Value]) -> Option<Vec<Value>> {
    let added = |list: &[Value]| list.iter().filter(|item| !base.contains(item)).cloned().collect::<Vec<_>>();
    let is_replaced_twice = base.iter().any(|item| !mine.contains(item) && !theirs.contains(item))
        && added(mine) != added(theirs);
    let is_reordered =
        mine.iter().filter(|item| base.contains(item)).ne(base.iter().filter(|item| mine.contains(item)));
    let mut merged: Vec<Value> =
        theirs.iter().filter(|item| mine.contains(item) || !base.contains(item)).cloned().collect();
    for (index, item) in mine.iter().enumerate() {
        if !base.contains(item) && !theirs.contains(item) {
            merged.insert(index.min(merged.len()), item.clone());
        }
    }
    // An empty list often stands for everything, so it is more than the removal of its items.
    let has_empty = merged.is_empty() || mine.is_empty() || theirs.is_empty();
    (!is_replaced_twice && !is_reordered && !has_empty).then_some(merged)
}

fn shown(control: &Control, value: Option<&Value>) -> String {
    let Some(mut value) = value.cloned() else { return String::new() };
    visit_value(control, "", &mut value, &mut |_, secret| {
        if !is_displayable_reference(secret) {
            "(new secret)".clone_into(secret);
        }
    });
    match value {
        Value::Null => "(stored secret)".to_owned(),
        Value::String(text) => text,
        other => serde_norway::to_string(&other).unwrap_or_default().trim_end().to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::editor::{Secrets, read_record};

    /// Each line: the group, the base, mine, theirs, the result if theirs is chosen, and the conflicts.
    const CASES: &str = "\
roles | name: a | name: b | name: a, description: d | name: b, description: d |
roles | name: a | name: b | name: c | name: c | name=b/c
roles | inherits_from: [a, b] | inherits_from: [a, b, c] | inherits_from: [b] | inherits_from: [b, c] |
roles | inherits_from: [a] | inherits_from: [b] | inherits_from: [c] | inherits_from: [c] | inherits_from=- b/- c
roles | inherits_from: [a, b] | inherits_from: [a] | inherits_from: [b] | inherits_from: [b] | inherits_from=- a/- b
budgets | zone: UTC | scope: {project: p} | scope: {upstream: u} | scope: {project: p, upstream: u} |
denies | subject: {role: a} | subject: {role: b} | subject: {principal: p} | subject: {principal: p} | subject=role: b/principal: p
prices | lines: [{meter: calls, price: 1}] | lines: [{meter: calls, price: 2}] | lines: [{meter: calls, price: 3}] | lines: [{meter: calls, price: 3}] | lines.1.price=2/3
upstreams | headers: {A: ~} | headers: {A: ~, B: hush} | headers: {C: ~}, enabled: false | headers: {C: ~, B: hush}, enabled: false |
upstreams | enabled: true | headers: {A: hush} | headers: {A: ~} | headers: {A: ~} | headers.A=(new secret)/(stored secret)
sinks | url: a | url: a, secret: hush | url: b | url: b, secret: hush | url=a/b";

    #[test]
    fn edits_merge_unless_they_change_the_same_value() {
        for case in CASES.lines() {
            let parts: Vec<&str> = case.split('|').map(str::trim).collect();
            let kind = crate::kind_named(parts[0]).unwrap();
            let [base, mine, theirs, expected] = [1, 2, 3, 4].map(|part| {
                let text = format!("{}: [{{id: x, {}}}]", parts[0], parts[part]);
                read_record(kind, "acme", &text, &Secrets::default()).unwrap()
            });
            let (file, conflicts) = merge(kind, "acme", Some(&base), [&mine, &theirs], &|_| Side::Theirs);
            let conflicts: String =
                conflicts.iter().map(|one| format!("{}={}/{}", one.path, one.mine, one.theirs)).collect();
            assert_eq!((file.record().unwrap(), conflicts.as_str()), (expected, parts[5]), "{case}");
            let (file, conflicts) = merge(kind, "acme", None, [&mine, &theirs], &|_| Side::Mine);
            assert!(file.record() == Ok(mine) && !conflicts.is_empty(), "{case}");
        }
    }
}
