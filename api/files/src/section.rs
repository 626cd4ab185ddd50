//! What the readers of the specification's sections share: they rewrite them as records.

use crate::fault::Position;
use crate::kind::{Kind, kinds};
use crate::nearest::did_you_mean;
use crate::read::Reader;
use crate::tree::{Key, Node, Value};

pub(crate) fn kind(name: &str) -> Option<&'static Kind> {
    kinds().find(|kind| kind.name == name)
}

pub(crate) fn map(at: Position, entries: impl IntoIterator<Item = (&'static str, Node)>) -> Node {
    let entry = |(name, node): (&str, Node)| (Key { at: node.at, text: name.to_owned() }, node);
    Node { at, value: Value::Map(entries.into_iter().map(entry).collect()) }
}

/// Checks the fields of an item, and returns their values in the order of `known`.
pub(crate) fn take<const N: usize>(
    reader: &mut Reader<'_>,
    item: &Node,
    known: [&'static str; N],
) -> Option<[Option<Node>; N]> {
    let Value::Map(entries) = &item.value else {
        reader.report(item.at, format!("is {}, not a mapping", item.what()));
        return None;
    };
    if let Some((key, _)) = entries.iter().find(|(key, _)| !known.contains(&key.text.as_str())) {
        let near = did_you_mean(&key.text, known);
        reader
            .report(key.at, format!("{:?} is no field here{near}; there are {}", key.text, known.join(", ")));
        return None;
    }
    Some(known.map(|name| item.get(name).cloned()))
}
