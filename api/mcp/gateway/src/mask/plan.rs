//! All masks of one call as one set of rules, so that their order does not matter.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_content::pointer::Pointer;
use only1mcp_domain::model::Mask;
use only1mcp_mcp_sessions::hides_data;

/// Where several rules end at one value, the first of these is done.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum MaskAction {
    Remove,
    Mask,
    Cut { rows_max: usize },
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Rule {
    pub(super) does: MaskAction,
    /// Its name for the client and the audit trail.
    pub(super) label: String,
    pub(super) pointer: Pointer,
    /// Its last name, which is searched for below an object that lacks the next one. See [`Plan::widen`].
    pub(super) fallback: Option<Pointer>,
}

#[derive(Default, Debug)]
pub(super) struct Plan {
    pub(super) rules: BTreeSet<Rule>,
    /// The cap on the outermost lists.
    pub(super) rows_max: Option<usize>,
    pub(super) bytes_max: Option<usize>,
    pub(super) checks_schema: bool,
    pub(super) hides_data: bool,
}

fn cap(set: impl Into<u64>) -> Option<usize> {
    Some(usize::try_from(set.into()).unwrap_or(usize::MAX)).filter(|cap| *cap > 0)
}

impl Plan {
    pub(super) fn of(masks: &[Arc<Mask>]) -> Self {
        let mut rules = BTreeSet::new();
        for mask in masks {
            rules.extend(mask.remove.iter().map(|pointer| Rule::new(MaskAction::Remove, "remove", pointer)));
            rules.extend(mask.mask.iter().map(|pointer| Rule::new(MaskAction::Mask, "mask", pointer)));
            if let Some(rows_max) = cap(mask.rows_max) {
                rules.extend(
                    mask.rows.iter().map(|pointer| Rule::new(MaskAction::Cut { rows_max }, "rows", pointer)),
                );
            }
        }
        Self {
            rules,
            rows_max: masks
                .iter()
                .filter(|mask| mask.rows.is_empty())
                .filter_map(|mask| cap(mask.rows_max))
                .min(),
            bytes_max: masks.iter().filter_map(|mask| cap(mask.bytes_max)).min(),
            checks_schema: masks.iter().any(|mask| mask.check_schema),
            hides_data: hides_data(masks),
        }
    }

    /// A pointer that selects nothing in `body` may be mistyped, or the tool may have changed its shape. So it gets a
    /// fallback. Returns whether that could change the outcome.
    pub(super) fn widen(&mut self, taken_out: &[(String, u64)], body: &str) -> bool {
        let body = LazyCell::new(|| body.to_lowercase());
        let widen = |rule: Rule| {
            let is_unmatched = taken_out.iter().all(|(label, _)| *label != rule.label);
            // JSON may spell other names with escapes.
            let is_mentioned = |name: &&str| {
                !name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-'))
                    || body.contains(&name.to_lowercase())
            };
            let name = rule.hidden_name().filter(|_| is_unmatched).filter(is_mentioned);
            Rule { fallback: name.map(|name| Pointer::new(&format!("/{name}"))), ..rule }
        };
        self.rules = std::mem::take(&mut self.rules).into_iter().map(widen).collect();
        self.rules.iter().any(|rule| rule.fallback.is_some())
    }
}

impl Rule {
    fn new(does: MaskAction, verb: &str, pointer: &str) -> Self {
        Self { does, label: format!("{verb} {pointer}"), pointer: Pointer::new(pointer), fallback: None }
    }

    /// Returns the member that it hides; `None` if its pointer ends otherwise, or it only cuts a list.
    fn hidden_name(&self) -> Option<&str> {
        let (_, name) = self.label.rsplit_once('/')?;
        let hides = matches!(self.does, MaskAction::Remove | MaskAction::Mask);
        (hides && name != "*" && name.parse::<usize>().is_err()).then_some(name)
    }
}
