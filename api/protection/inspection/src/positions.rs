//! Tells a caller where in its texts a rule has found something. Findings hold no positions, because they are recorded.

use only1mcp_detectors::Match;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::{InspectionAction, InspectionRule};

use crate::walk::{Part, Value};

/// The findings that one objection names.
const NAMED_MAX: usize = 5;

/// The first match of each kind at each pointer, for the rules that can object.
#[derive(Clone, Debug, Default)]
pub(crate) struct Positions(Vec<Position>);

#[derive(Clone, Debug)]
struct Position {
    rule: RecordId,
    kind: String,
    pointer: String,
    /// From 1, in characters. `None` at the start of a text that has one line.
    line_and_column: Option<(usize, usize)>,
}

impl Positions {
    /// `matches` are of one kind.
    pub(crate) fn add(&mut self, rule: &InspectionRule, value: Value<'_>, matches: &[Match<'_>]) {
        let can_object = matches!(rule.action, InspectionAction::Refuse | InspectionAction::RequireApproval);
        let Some(first) = matches.first().filter(|_| can_object && value.part == Part::Text) else { return };
        if self.find(&rule.id, first.kind, value.pointer).is_some()
            || self.0.iter().filter(|known| known.rule == rule.id).count() == NAMED_MAX
        {
            return;
        }
        let before = value.text.get(..first.range.start).unwrap_or_default();
        let column = before.chars().rev().take_while(|one| *one != '\n').count() + 1;
        let is_needed = !before.is_empty() || value.text.contains('\n');
        self.0.push(Position {
            rule: rule.id.clone(),
            kind: first.kind.to_owned(),
            pointer: value.pointer.to_owned(),
            line_and_column: is_needed.then(|| (before.matches('\n').count() + 1, column)),
        });
    }

    fn find(&self, rule: &RecordId, kind: &str, pointer: &str) -> Option<&Position> {
        self.0.iter().find(|one| one.rule == *rule && one.kind == kind && one.pointer == pointer)
    }

    pub(crate) fn describe(&self, found: &[&Finding]) -> String {
        let describe = |Finding { rule, kind, pointer, .. }: &Finding| {
            let at = if pointer.is_empty() { "" } else { " at " };
            match self.find(rule, kind, pointer).and_then(|position| position.line_and_column) {
                Some((line, column)) => format!("{kind}{at}{pointer} on line {line}, column {column}"),
                None => format!("{kind}{at}{pointer}"),
            }
        };
        let named: Vec<String> = found.iter().copied().take(NAMED_MAX).map(describe).collect();
        let more = if found.len() > NAMED_MAX { ", and more" } else { "" };
        format!("found {}{more}", named.join(", "))
    }
}
