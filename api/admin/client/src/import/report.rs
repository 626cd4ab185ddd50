//! Reports the result of an import, as text or as structured output. It names positions in the file, never values.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::found::ImportedConfig;
use super::records::Records;
use super::variables::{Origin, Variable, Variables};

pub struct Report<'r> {
    found: &'r ImportedConfig,
    records: &'r Records,
    variables: &'r [Variable],
}

impl<'r> Report<'r> {
    pub(super) fn new(found: &'r ImportedConfig, records: &'r Records, variables: &'r Variables) -> Self {
        Self { found, records, variables: &variables.all }
    }

    pub fn lines(&self) -> Vec<String> {
        let counts =
            self.records.counts().into_iter().filter(|(kind, count)| *count > 0 || *kind == "upstream");
        let counts = counts.map(|(kind, count)| match count {
            1 => format!("1 {kind}"),
            _ if kind.ends_with('s') => format!("{count} {kind}es"),
            _ => format!("{count} {kind}s"),
        });
        let mut lines = vec![format!("Imported: {}", counts.collect::<Vec<_>>().join(", "))];
        let mut section = |heading: &str, items: Vec<String>| {
            if !items.is_empty() {
                lines.extend([String::new(), format!("{heading}:")]);
                lines.extend(items.iter().map(|item| format!("  {}", printable(item))));
            }
        };
        let held = self.records.held.iter().map(|(id, fields)| format!("{id}: {}", fields.join(", ")));
        section("Disabled (enabled: false) until you have resolved these fields", held.collect());
        section("Not imported", self.left());
        for (heading, origin) in [
            ("Variables that you must set", "asked"),
            ("Variables whose values are known and not shown", "known"),
            ("Variables from your environment, as before", "environment"),
        ] {
            let some = self.variables.iter().filter(|variable| origin_name(variable) == origin);
            section(heading, some.map(|variable| format!("{}  {}", variable.name, variable.what)).collect());
        }
        section("Notes", self.found.notes.clone());
        lines
    }

    /// Each reason once, with its fields below it.
    fn left(&self) -> Vec<String> {
        let mut by_reason: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (place, why) in &self.found.left {
            by_reason.entry(why).or_default().push(place);
        }
        let lines = by_reason.into_iter().flat_map(|(why, places)| {
            std::iter::once(why.to_owned()).chain(places.into_iter().map(|place| format!("  {place}")))
        });
        lines.collect()
    }

    pub fn to_json(&self) -> Value {
        let held = self.records.held.iter().map(|(id, fields)| json!({"upstream": id, "fields": fields}));
        let left = self.found.left.iter().map(|(field, why)| json!({"field": field, "why": why}));
        let variables = self
            .variables
            .iter()
            .map(|one| json!({"name": one.name, "value": origin_name(one), "for": one.what}));
        json!({
            "switched_off": held.collect::<Vec<_>>(),
            "not_taken_over": left.collect::<Vec<_>>(),
            "variables": variables.collect::<Vec<_>>(),
            "notes": self.found.notes,
        })
    }
}

fn origin_name(variable: &Variable) -> &'static str {
    match variable.origin {
        Origin::Known(_) => "known",
        Origin::Asked => "asked",
        Origin::Environment => "environment",
    }
}

/// Names come from the file. None may end a comment or steer a terminal.
pub fn printable(text: &str) -> String {
    text.replace(|c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}'), " ")
}
