//! Deletes records some time after they have ended: see `Record::lifetime`. Until then they can be listed and renewed.
//!
//! A sweep leaves no event, because it changes no decision and no price. The events that wrote the record describe it.

use only1mcp_domain::limits;
use only1mcp_domain::model::{AnyRecord, RecordName};
use only1mcp_domain::records::Key as _;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::change::Change;
use crate::records::{Kind, KindVisitor, RecordVisitor, visit_kind, visit_record};

/// Runs after every accepted entry; there is at least one per second.
pub(crate) fn sweep_due(change: &mut Change<'_>) {
    for _ in 0..limits::FORGET_PER_ENTRY_MAX {
        let next = change
            .state
            .lookup
            .lifetimes
            .first(change.state.feature_level())
            .filter(|(end, _)| is_due(change.state, *end));
        let Some((_, record)) = next.cloned() else { break };
        visit_kind(&record.kind, Sweep(&mut *change, &record));
    }
}

pub(crate) fn sweep_one<T: Kind>(change: &mut Change<'_>, key: &T::Key) {
    let Some(record) = T::records(change.state).get(key).map(|stored| stored.value.clone()) else { return };
    change.remove::<T>(key);
    record.after_sweep(change);
    T::announce(change, record.tenant());
}

/// Returns the record that makes room when `written` is stored: of its kind and tenant, the one that has been kept
/// longest after its end. There is none while the tenant has less than half of `count_max`.
pub(crate) fn displaced_by<T: Kind>(state: &State, written: &T, count_max: usize) -> Option<T::Key> {
    let tenant = written.tenant();
    if state.count_of::<T>(tenant) < count_max / 2 {
        return None;
    }
    let own_name = written.key().name();
    let due = state.lookup.lifetimes.kept(state.feature_level(), |end| is_due(state, end));
    due.filter(|record| record.kind == T::NAME && record.tenant == *tenant && record.name != own_name)
        .filter_map(|record| T::Key::parse(tenant, &record.name))
        .find(|key| T::records(state).get(key).is_none_or(|stored| stored.value.is_obsolete(state)))
}

fn is_due(state: &State, end: TimestampMs) -> bool {
    state.feature_level() >= limits::release_24::GROWTH
        && end.plus_ms(limits::ENDED_RECORD_AGE_MS) <= state.horizon()
}

struct Sweep<'s, 'c>(&'s mut Change<'c>, &'s RecordName);

impl KindVisitor for Sweep<'_, '_> {
    type Output = ();

    fn visit<T: Kind>(self) {
        let Self(change, record) = self;
        if let Some(key) = T::Key::parse(&record.tenant, &record.name) {
            sweep_one::<T>(change, &key);
        }
    }
}

/// Whether the record has ended so long ago that it would be swept at once. A file that still describes it needs no
/// change.
pub fn would_sweep(state: &State, record: &AnyRecord) -> bool {
    struct End<'s>(&'s State);
    impl RecordVisitor for End<'_> {
        type Output = Option<TimestampMs>;

        fn visit<T: Kind>(self, record: &T) -> Option<TimestampMs> {
            let lifetime = record.lifetime().filter(|_| record.is_obsolete(self.0))?;
            self.0.lookup.lifetimes.end_of(RecordName::of::<T>(&record.key(), record.tenant()), lifetime)
        }
    }
    visit_record(record, End(state)).is_some_and(|end| is_due(state, end))
}
