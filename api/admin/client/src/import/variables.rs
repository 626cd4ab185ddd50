//! The variables that stand in the records in place of secrets and of what the other product's file does not hold.

use std::collections::{BTreeMap, BTreeSet};

use super::text::{Piece, Text, is_in_name};

/// Begins every name that is made here, so that none is `PATH` or another that a shell acts on.
const PREFIX: &str = "MCP_";

#[derive(PartialEq, Eq)]
pub enum Origin {
    /// It stood in the file, or was typed.
    Known(String),
    /// The user has to supply it.
    Asked,
    /// The other product took it from its environment too.
    Environment,
}

pub struct Variable {
    pub name: String,
    pub what: String,
    pub origin: Origin,
}

pub struct Variables {
    pub all: Vec<Variable>,
    taken: BTreeSet<String>,
    /// The names of those that several servers may share, by what they stand for.
    shared: BTreeMap<String, String>,
}

impl Variables {
    /// Makes no name that occurs in `source`.
    pub(super) fn beside(source: &str) -> Self {
        let words = source.split(|c| !is_in_name(c)).filter(|word| word.starts_with(PREFIX));
        Self { all: Vec::new(), taken: words.map(str::to_owned).collect(), shared: BTreeMap::new() }
    }

    pub fn has_own(&self) -> bool {
        self.all.iter().any(|variable| variable.origin != Origin::Environment)
    }

    /// Returns the text as a file of records has it. `id` and `part` name the upstream and the place in it.
    pub(super) fn write(&mut self, text: &Text, id: &str, part: &str) -> String {
        let mut out = String::new();
        for (index, piece) in text.0.iter().enumerate() {
            let name = match piece {
                // A `$` before a variable would make plain text of that.
                Piece::Plain(plain) if !plain.ends_with('$') || index + 1 == text.0.len() => {
                    out += &escaped(plain);
                    continue;
                }
                Piece::Plain(value) | Piece::Secret(value) => {
                    self.add(&format!("{id} {part}"), format!("{id}: {part}"), Origin::Known(value.clone()))
                }
                Piece::Asked { key: None, what } => {
                    self.add(&format!("{id} {part}"), format!("{id}: {what}"), Origin::Asked)
                }
                Piece::Asked { key: Some(key), what } => {
                    let name = self.shared.get(what).cloned();
                    let name = name.unwrap_or_else(|| self.add(key, what.clone(), Origin::Asked));
                    self.shared.insert(what.clone(), name.clone());
                    name
                }
                Piece::Variable { name, default, hides_default } => {
                    let remark = match (default, hides_default) {
                        (Some(_), _) => "; it has a default",
                        (None, true) => "; its default is omitted, because it may be a secret",
                        (None, false) => "",
                    };
                    let what = format!("{id}: {part}{remark}");
                    self.all.push(Variable { name: name.clone(), what, origin: Origin::Environment });
                    default.as_ref().map_or_else(|| name.clone(), |default| format!("{name}:-{default}"))
                }
            };
            out += &format!("${{{name}}}");
        }
        out
    }

    fn add(&mut self, words: &str, what: String, origin: Origin) -> String {
        let words = words.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let base = format!("{PREFIX}{}", words.collect::<Vec<_>>().join("_").to_ascii_uppercase());
        let (mut name, mut number) = (base.clone(), 1);
        while !self.taken.insert(name.clone()) {
            number += 1;
            name = format!("{base}_{number}");
        }
        self.all.push(Variable { name: name.clone(), what, origin });
        name
    }
}

/// Returns a text that `ctl apply` reads as it is.
pub(super) fn escaped(text: &str) -> String {
    text.replace("${", "$${")
}
