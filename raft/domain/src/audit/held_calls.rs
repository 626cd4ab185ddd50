//! Extends a legal hold to the events that a node records about a held person's calls. A completion names its call, but
//! not the caller, so only the admission shows whose it is.

use std::collections::BTreeMap;

use crate::audit::{AuditEvent, DropRule, RetentionClass};
use crate::ids::{AuditIndex, CallId};

/// Some events of one segment.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct EventSet {
    /// The event of the first bit; 0 in an empty set.
    pub first: AuditIndex,
    /// One bit for each event from `first`, the least significant first.
    pub bits: Vec<u8>,
}

impl EventSet {
    fn place(&self, index: AuditIndex) -> Option<(usize, u8)> {
        let offset = index.0.checked_sub(self.first.0)?;
        Some((usize::try_from(offset / 8).ok()?, 1 << (offset % 8)))
    }

    pub fn contains(&self, index: AuditIndex) -> bool {
        self.place(index).is_some_and(|(at, bit)| self.bits.get(at).is_some_and(|byte| byte & bit != 0))
    }

    /// Whether it is empty, or all its bytes begin within these events.
    pub fn is_within(&self, first: AuditIndex, last: AuditIndex) -> bool {
        *self == Self::default()
            || (self.first >= first && self.place(last).is_some_and(|(at, _)| self.bits.len() <= at + 1))
    }

    /// Adds an event that follows all others.
    fn push(&mut self, index: AuditIndex) {
        if self.bits.is_empty() {
            self.first = index;
        }
        let Some((at, bit)) = self.place(index) else { return };
        self.bits.resize(self.bits.len().max(at + 1), 0);
        if let Some(byte) = self.bits.get_mut(at) {
            *byte |= bit;
        }
    }
}

/// Finds [`DropRule::held_call_events`] in the events of one segment.
pub struct HeldCalls<'r> {
    rule: &'r DropRule,
    /// What the segment's last drop kept, if admissions have been dropped from it.
    kept_before: Option<&'r EventSet>,
    /// Whether each admission is held.
    admissions: BTreeMap<CallId, bool>,
    found: EventSet,
}

impl<'r> HeldCalls<'r> {
    /// `earlier` are the rules of the segment's drops, in order. Returns `None` if `rule` has no holds.
    pub fn new(rule: &'r DropRule, earlier: &[&'r DropRule]) -> Option<Self> {
        let lacks_admissions = earlier.iter().any(|rule| rule.classes.contains(&RetentionClass::Default));
        rule.has_holds().then(|| Self {
            rule,
            kept_before: earlier.last().filter(|_| lacks_admissions).map(|last| &last.held_call_events),
            admissions: BTreeMap::new(),
            found: EventSet::default(),
        })
    }

    /// Takes the segment's next readable event.
    pub fn add(&mut self, index: AuditIndex, event: &AuditEvent) {
        let Some(call) = event.call else { return };
        if !event.actor.is_node() {
            *self.admissions.entry(call).or_default() |= self.rule.holds(event);
            return;
        }
        // An admission in an earlier segment is not read. It counts as held if it can be.
        let may_be_held = || {
            self.rule.holds_a_caller_of(&event.tenant)
                && !self.rule.purged.contains(&event.tenant)
                && self.kept_before.is_none_or(|kept| kept.contains(index))
        };
        if self.admissions.get(&call).copied().unwrap_or_else(may_be_held) {
            self.found.push(index);
        }
    }

    pub fn finish(self) -> EventSet {
        self.found
    }
}
