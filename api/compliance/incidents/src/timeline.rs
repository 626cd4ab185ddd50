//! A timeline of bounded length. Similar events share an entry, and the more there are, the coarser the entries become.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry::{Occupied, Vacant};

use only1mcp_domain::limits;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use only1mcp_proto::admin::incident_report::Entry;

const SEVERAL: &str = "(several)";

/// The length of a time slot, whether actors are kept apart, and whether items are.
type Resolution = (u64, bool, bool);

/// Action and outcome are never merged, so a rare event such as a revocation keeps its own entry.
const RESOLUTIONS: [Resolution; 6] = [
    (MINUTE_MS, true, true),
    (HOUR_MS, true, true),
    (DAY_MS, true, true),
    (DAY_MS, false, true),
    (DAY_MS, false, false),
    (30 * DAY_MS, false, false),
];
const COARSEST: Resolution = (u64::MAX, false, false);

#[derive(Default)]
pub(crate) struct Timeline {
    /// By time slot, action, outcome, actor, key and item.
    entries: BTreeMap<(u64, [String; 5]), Entry>,
    /// A position in [`RESOLUTIONS`], or the one after its end.
    level: usize,
}

impl Timeline {
    pub(crate) fn push(&mut self, entry: Entry) {
        self.insert(entry);
        while self.entries.len() > limits::INCIDENT_TIMELINE_MAX && self.level < RESOLUTIONS.len() {
            self.level += 1;
            for entry in std::mem::take(&mut self.entries).into_values() {
                self.insert(entry);
            }
        }
    }

    fn insert(&mut self, entry: Entry) {
        let (slot_ms, by_actor, by_item) = RESOLUTIONS.get(self.level).copied().unwrap_or(COARSEST);
        let texts = [
            (&entry.action, true),
            (&entry.outcome, true),
            (&entry.actor, by_actor),
            (&entry.api_key, by_actor),
            (&entry.item, by_item),
        ];
        let texts = texts.map(|(text, is_kept)| if is_kept { text.clone() } else { String::new() });
        match self.entries.entry((entry.first_at_ms / slot_ms, texts)) {
            Occupied(known) => merge(known.into_mut(), &entry),
            Vacant(free) => {
                free.insert(entry);
            }
        }
    }

    /// Returns the entries, oldest first.
    pub(crate) fn finish(self) -> Vec<Entry> {
        let mut entries: Vec<Entry> = self.entries.into_values().collect();
        entries.sort_by_key(|entry| entry.first_index);
        entries
    }
}

fn merge(into: &mut Entry, other: &Entry) {
    into.count += other.count;
    into.first_at_ms = into.first_at_ms.min(other.first_at_ms);
    into.last_at_ms = into.last_at_ms.max(other.last_at_ms);
    into.first_index = into.first_index.min(other.first_index);
    into.last_index = into.last_index.max(other.last_index);
    for (own, theirs) in
        [(&mut into.actor, &other.actor), (&mut into.api_key, &other.api_key), (&mut into.item, &other.item)]
    {
        if *own != *theirs {
            SEVERAL.clone_into(own);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(index: u64, at_ms: u64, actor: &str, action: &str) -> Entry {
        Entry {
            first_at_ms: at_ms,
            last_at_ms: at_ms,
            first_index: index,
            last_index: index,
            count: 1,
            actor: actor.to_owned(),
            action: action.to_owned(),
            ..Entry::default()
        }
    }

    #[test]
    fn incident_timeline_max() {
        let one_a_minute = |count: usize| {
            let mut timeline = Timeline::default();
            (0..count as u64).for_each(|n| timeline.push(entry(n, n * MINUTE_MS, "ann", "tools/call")));
            timeline.finish()
        };
        let max = limits::INCIDENT_TIMELINE_MAX;
        assert_eq!(one_a_minute(max).len(), max);
        let hourly = one_a_minute(max + 1);
        assert_eq!(hourly.len(), (max + 1).div_ceil(60));
        assert_eq!((hourly[1].first_index, hourly[1].last_index, hourly[1].count), (60, 119, 60));
    }

    #[test]
    fn rare_event_keeps_its_entry_among_many_callers() {
        let mut timeline = Timeline::default();
        timeline.push(entry(0, 7, "root", "api_key.revoke"));
        (1..=5_000).for_each(|n| timeline.push(entry(n, n, &format!("user-{n}"), "tools/call")));
        let entries = timeline.finish();
        assert_eq!(entries[0], entry(0, 7, "root", "api_key.revoke"));
        assert_eq!((entries.len(), entries[1].actor.as_str(), entries[1].count), (2, SEVERAL, 5_000));
    }
}
