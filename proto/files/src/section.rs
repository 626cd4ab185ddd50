//! Helpers for the readers that rewrite the specification's sections as records.

use std::collections::BTreeSet;

use crate::error::Position;
use crate::kind::{Kind, kinds};
use crate::nearest::did_you_mean;
use crate::read::Reader;
use crate::tree::{Key, Node, Value};

pub(crate) fn kind(name: &str) -> Option<&'static Kind> {
    kinds().find(|kind| kind.name == name)
}

pub(crate) fn map(at: Position, entries: impl IntoIterator<Item = (&'static str, Node)>) -> Node {
    let entry = |(name, node): (&str, Node)| (Key { at: node.at, text: name.to_owned() }, node);
    Node::new(at, Value::Map(entries.into_iter().map(entry).collect()))
}

/// Checks the fields of an item, and returns their values in the order of `known`.
pub(crate) fn take<const N: usize>(
    reader: &mut Reader<'_>,
    item: &Node,
    known: [&'static str; N],
) -> Option<[Option<Node>; N]> {
    if reader.has_given_up() {
        return None;
    }
    let Value::Map(entries) = &item.value else {
        reader.report(item.at, format!("is {}, not a mapping", item.what()));
        return None;
    };
    if let Some((key, _)) = entries.iter().find(|(key, _)| !known.contains(&key.text.as_str())) {
        let near = did_you_mean(&key.text, known);
        reader.report(
            key.at,
            format!("{:?} is not a known field{near}; expected one of {}", key.text, known.join(", ")),
        );
        return None;
    }
    Some(known.map(|name| item.get(name).cloned()))
}

/// An item of the specification on its way to a record. Fields that are not taken out pass as they are.
#[derive(Clone)]
pub(crate) struct Draft {
    pub(crate) at: Position,
    entries: Vec<(Key, Node)>,
}

impl Draft {
    pub(crate) fn of(reader: &mut Reader<'_>, node: &Node) -> Self {
        let mut draft = Self { at: node.at, entries: Vec::new() };
        draft.add(reader, [node]);
        draft
    }

    /// Adds the fields of several mappings.
    pub(crate) fn add<'n>(&mut self, reader: &mut Reader<'_>, nodes: impl IntoIterator<Item = &'n Node>) {
        let mut names: BTreeSet<String> = self.entries.iter().map(|(key, _)| key.text.clone()).collect();
        for node in nodes {
            let Value::Map(entries) = &node.value else {
                reader.report(node.at, format!("is {}, not a mapping", node.what()));
                continue;
            };
            if let Some((key, _)) = entries.iter().find(|(key, _)| !names.insert(key.text.clone())) {
                reader.report(key.at, format!("{} is given twice for one bucket", key.text));
            }
            self.entries.extend_from_slice(entries);
        }
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.entries.iter().any(|(key, _)| key.text == name)
    }

    pub(crate) fn take(&mut self, name: &str) -> Option<Node> {
        Some(self.entries.remove(self.entries.iter().position(|(key, _)| key.text == name)?).1)
    }

    pub(crate) fn take_text(&mut self, reader: &mut Reader<'_>, name: &str) -> Option<String> {
        reader.plain_text(&self.take(name)?)
    }

    /// Sets a field unless the file does.
    pub(crate) fn set(&mut self, name: &str, text: &str) {
        if !self.has(name) {
            self.entries.push((
                Key { at: self.at, text: name.to_owned() },
                Node::text(self.at, text.replace("${", "$${")),
            ));
        }
    }

    /// Adds a field that the draft does not have.
    pub(crate) fn put(&mut self, name: &str, value: Node) {
        self.entries.push((Key { at: value.at, text: name.to_owned() }, value));
    }

    pub(crate) fn into_node(self) -> Node {
        Node::new(self.at, Value::Map(self.entries))
    }

    /// Turns the field `theirs` into `ours`.
    pub(crate) fn turn(
        &mut self,
        reader: &mut Reader<'_>,
        theirs: &str,
        ours: &str,
        into: impl FnOnce(&str) -> String,
    ) {
        if let Some(text) = self.take_text(reader, theirs) {
            if self.has(ours) {
                reader.report(self.at, format!("has both {theirs} and {ours}, which mean the same"));
            }
            self.set(ours, &into(&text));
        }
    }

    /// Keeps it as a sink, which is disabled until it has the credentials that the specification leaves out.
    pub(crate) fn keep_sink(mut self, reader: &mut Reader<'_>, id: &str, of_type: &str, tenant: &str) {
        let needs = match of_type {
            "s3" if !self.has("node_identity") => "`user` and `secret`, or `node_identity`",
            "jira" | "servicenow" | "postgres" => "`user` and `secret`",
            _ => "",
        };
        if !needs.is_empty() && !self.has("user") && !self.has("secret") {
            reader.remark(self.at, format!("sink {id} is disabled until it has {needs}"));
            self.set("enabled", "false");
        }
        self.set("type", of_type);
        self.keep(reader, "sink", id, tenant);
    }

    pub(crate) fn keep(mut self, reader: &mut Reader<'_>, of_kind: &str, id: &str, tenant: &str) {
        self.set("id", id);
        if let Some(kind) = kind(of_kind) {
            reader.record(kind, &self.into_node(), tenant, false);
        }
    }
}

/// The items of a list that may be absent.
pub(crate) fn items(reader: &mut Reader<'_>, list: Option<Node>) -> Vec<Node> {
    match list {
        Some(Node { value: Value::List(items), .. }) => return items,
        Some(Node { value: Value::Null, at, .. }) => reader.note_blank(at),
        None => {}
        Some(other) => reader.report(other.at, format!("is {}, not a list", other.what())),
    }
    Vec::new()
}

/// The entries of a mapping that may be empty.
pub(crate) fn entries(reader: &mut Reader<'_>, node: Node) -> Vec<(Key, Node)> {
    match node.value {
        Value::Map(entries) => return entries,
        Value::Null => {}
        _ => reader.report(node.at, format!("is {}, not a name with its fields", node.what())),
    }
    Vec::new()
}

/// Returns the items of a list in which each is `NAME: {FIELDS}`.
pub(crate) fn named_items(reader: &mut Reader<'_>, list: Option<Node>) -> Vec<(Key, Node)> {
    items(reader, list).into_iter().flat_map(|item| entries(reader, item)).collect()
}

/// Creates a disabled sink unless one of that id exists. The specification's files name no addresses.
pub(crate) fn disabled_sink(reader: &mut Reader<'_>, at: Position, id: &str, of_type: &str, tenant: &str) {
    let fields = [("id", id), ("type", of_type), ("enabled", "false")]
        .map(|(name, text)| (name, Node::text(at, text)));
    if let Some(sink) = kind("sink") {
        reader.record(sink, &map(at, fields), tenant, true);
    }
}
