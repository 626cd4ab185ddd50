//! Follows all rules through one JSON value at once, so that every pointer means a place in what the upstream sent.

use std::collections::BTreeMap;

use only1mcp_content::pointer::{Cursor, Json, STRINGS_DEEP_MAX, selects_in_text};
use only1mcp_mcp_protocol::older::WRAPPER;

use super::plan::{MaskAction, Plan, Rule};
use super::roots::{Roots, wrappers_of};

const MASKED: &str = "[masked]";
const WITHHELD: &str = "[withheld]";

pub(super) const ROWS: &str = "rows";

/// What was masked, and how often. The names come from rules or from this crate, never from an answer.
pub(super) type Tally<'p> = BTreeMap<&'p str, u64>;

pub(super) fn count<'p>(tally: &mut Tally<'p>, what: &'p str, times: usize) {
    if times > 0 {
        *tally.entry(what).or_default() += times as u64;
    }
}

/// What became of the copies of content blocks, by fingerprint: the masked JSON, or `None` where nothing was taken out.
/// Copies that were removed whole have no entry.
pub(super) type MaskedCopies = BTreeMap<u64, Option<String>>;

/// Masks `value`. All pointers begin at each of `roots`. `is_bare`: older clients get the value in a wrapper, for which
/// a pointer may have been written.
pub(super) fn mask<'p>(
    plan: &'p Plan,
    value: &mut Json<'_>,
    roots: &Roots,
    is_bare: bool,
) -> (Tally<'p>, MaskedCopies) {
    let wrapped = plan
        .rules
        .iter()
        .map(RuleCursor::new)
        .filter(|cursor| is_bare && cursor.rest.next_name() == Some(WRAPPER));
    let unwrapped: Vec<_> = wrapped.filter_map(|cursor| cursor.to_member(WRAPPER)).collect();
    let mut walk =
        Walk { plan, tally: Tally::new(), copies: MaskedCopies::new(), changes: 0, strings_deep: 0 };
    walk.value(value, &unwrapped, Some(roots), plan.rows_max);
    (walk.tally, walk.copies)
}

/// A partly matched rule. Lists of cursors keep the order of the plan's rules.
#[derive(Clone, Copy)]
struct RuleCursor<'p> {
    rule: &'p Rule,
    rest: Cursor<'p>,
    /// False after `*` has led to a member of an object: most of those are not what the rule is about.
    is_meant: bool,
    /// `rest` is the rule's fallback, which matches at any depth and in any case.
    is_searching: bool,
}

impl<'p> RuleCursor<'p> {
    fn new(rule: &'p Rule) -> Self {
        Self { rule, rest: rule.pointer.cursor(), is_meant: true, is_searching: false }
    }

    /// Turns to the rule's fallback in an object that lacks the next name.
    fn in_object(self, has_member: impl Fn(&str) -> bool) -> Self {
        let is_lost = || !self.is_searching && self.rest.next_name().is_some_and(|name| !has_member(name));
        match &self.rule.fallback {
            Some(fallback) if is_lost() => Self { rest: fallback.cursor(), is_searching: true, ..self },
            Some(_) | None => self,
        }
    }

    fn to_member(self, member: &str) -> Option<Self> {
        if self.is_searching {
            let name = self.rest.next_name().filter(|name| name.eq_ignore_ascii_case(member));
            return Some(Self {
                rest: name.and_then(|name| self.rest.to_member(name)).unwrap_or(self.rest),
                ..self
            });
        }
        Some(Self { rest: self.rest.to_member(member)?, is_meant: self.rest.next_name().is_some(), ..self })
    }

    fn to_element(self, at: usize) -> Option<Self> {
        Some(Self { rest: self.rest.to_element(at)?, ..self })
    }
}

struct Walk<'p> {
    plan: &'p Plan,
    tally: Tally<'p>,
    copies: MaskedCopies,
    changes: usize,
    strings_deep: usize,
}

impl<'p> Walk<'p> {
    fn count(&mut self, what: &'p str, times: usize) {
        self.changes += times;
        count(&mut self.tally, what, times);
    }

    /// Returns whether the value stays. `rows_max` is set as long as no list was entered.
    fn value(
        &mut self,
        value: &mut Json<'_>,
        cursors: &[RuleCursor<'p>],
        roots: Option<&Roots>,
        rows_max: Option<usize>,
    ) -> bool {
        let Some(root) = roots.filter(|roots| roots.is_root) else {
            return self.follow(value, cursors, roots, rows_max);
        };
        let begun = self.plan.rules.iter().map(RuleCursor::new);
        let mut cursors: Vec<RuleCursor<'p>> = begun.chain(cursors.iter().copied()).collect();
        cursors.sort_by_key(|cursor| cursor.rule);
        // A text is an answer of its own, also where a list holds its copy.
        let rows_max = if value.is_string() { self.plan.rows_max } else { rows_max };
        let before = self.changes;
        let stays = self.follow(value, &cursors, roots, rows_max);
        if let Some(fingerprint) = root.copy_of.filter(|_| stays) {
            let masked =
                (self.changes > before).then(|| value.text().map_or_else(|| value.to_text(), Into::into));
            // Where the answer repeats a block several times, the block gets the least of them.
            let length = |text: &Option<String>| text.as_ref().map_or(usize::MAX, String::len);
            if self.copies.get(&fingerprint).is_none_or(|known| length(&masked) < length(known)) {
                self.copies.insert(fingerprint, masked);
            }
        }
        stays
    }

    fn follow(
        &mut self,
        value: &mut Json<'_>,
        cursors: &[RuleCursor<'p>],
        roots: Option<&Roots>,
        rows_max: Option<usize>,
    ) -> bool {
        let mut cut = rows_max.map(|rows_max| (rows_max, ROWS));
        if let Some(RuleCursor { rule, .. }) = cursors.iter().find(|cursor| cursor.rest.is_at_end()) {
            match rule.does {
                MaskAction::Remove | MaskAction::Mask => {
                    self.count(&rule.label, 1);
                    *value = Json::string(MASKED);
                    return rule.does == MaskAction::Mask;
                }
                MaskAction::Cut { rows_max } => cut = cut.into_iter().chain([(rows_max, &*rule.label)]).min(),
            }
        }
        if cursors.is_empty() && cut.is_none() && roots.is_none() {
            return true;
        }
        let (mut next, mut at) = (Vec::new(), 0);
        let roots_at = |at: usize| roots.and_then(|roots| roots.children.get(&at));
        match value {
            Json::List(elements) => {
                if let Some((rows_max, label)) = cut {
                    self.count(label, elements.len().saturating_sub(rows_max));
                    elements.truncate(rows_max);
                }
                elements.retain_mut(|element| {
                    next.clear();
                    next.extend(cursors.iter().filter_map(|cursor| cursor.to_element(at)));
                    at += 1;
                    self.value(element, &next, roots_at(at - 1), None)
                });
            }
            Json::Object(members) => {
                let has_member = |wanted: &str| members.iter().any(|(name, _)| name == wanted);
                let may_turn = cursors.iter().any(|cursor| cursor.rule.fallback.is_some());
                let turned: Option<Vec<_>> =
                    may_turn.then(|| cursors.iter().map(|cursor| cursor.in_object(has_member)).collect());
                let cursors = turned.as_deref().unwrap_or(cursors);
                members.retain_mut(|(name, member)| {
                    next.clear();
                    next.extend(cursors.iter().filter_map(|cursor| cursor.to_member(name)));
                    at += 1;
                    self.value(member, &next, roots_at(at - 1), rows_max)
                });
            }
            Json::Leaf(_) => {
                if let Some(changed) =
                    self.leaf(value, cursors, roots.is_some_and(|roots| roots.is_root), rows_max)
                {
                    *value = changed;
                }
            }
        }
        true
    }

    /// Goes on in a string that holds JSON. Returns what takes its place, if anything does. A root that is no object or list
    /// cannot be masked, and is withheld as such a content block is.
    fn leaf(
        &mut self,
        value: &Json<'_>,
        cursors: &[RuleCursor<'p>],
        is_root: bool,
        rows_max: Option<usize>,
    ) -> Option<Json<'static>> {
        value.leaf().filter(|raw| (is_root || value.is_string()) && !["\"\"", "null"].contains(raw))?;
        let text = value.text();
        let may_be_json = text.as_ref().is_none_or(|text| text.trim_start().starts_with(['{', '[', '"']));
        let readable = text.as_deref().filter(|_| may_be_json && self.strings_deep < STRINGS_DEEP_MAX);
        let Some(mut inner) = readable.and_then(Json::parse) else {
            let has_field = |text: &str| selects_in_text(text, cursors.iter().map(|cursor| cursor.rest));
            let is_meant = is_root
                || cursors.iter().any(|cursor| !cursor.is_searching && (cursor.is_meant || may_be_json));
            (is_meant || text.as_deref().is_some_and(has_field)).then_some(())?;
            self.count("withheld text", 1);
            return Some(Json::string(WITHHELD));
        };
        let before = self.changes;
        self.strings_deep += 1;
        let roots = is_root.then(|| wrappers_of(&inner));
        self.follow(&mut inner, cursors, roots.as_ref(), rows_max);
        self.strings_deep -= 1;
        (self.changes > before).then(|| Json::string(&inner.to_text()))
    }
}
