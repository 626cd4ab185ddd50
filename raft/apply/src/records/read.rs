//! Answers questions about the rules of record kinds, and runs changes as a dry run.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::AnyRecord;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::state::State;

use crate::authority::Required;
use crate::change::Change;
use crate::records::{
    EachKind, Kind, KindVisitor, RecordVisitor, apply_all, apply_one, each_kind, visit_kind, visit_record,
};

/// A kind of record, for one tenant.
#[derive(Clone, Debug)]
pub struct KindSummary {
    pub name: &'static str,
    pub count: usize,
    /// The least authority that is needed to create a record.
    pub needed_to_create: Required,
}

/// Returns the kinds that the feature level supports.
pub fn kind_summaries(state: &State, tenant: &TenantId) -> Vec<KindSummary> {
    struct Summaries<'s>(&'s State, &'s TenantId, Vec<KindSummary>);
    impl EachKind for Summaries<'_> {
        fn visit<T: Kind>(&mut self) {
            let Self(state, tenant, out) = self;
            if state.feature_level() >= T::SINCE_LEVEL {
                let (count, needed_to_create) = (state.count_of::<T>(tenant), T::needed_to_create(tenant));
                out.push(KindSummary { name: T::NAME, count, needed_to_create });
            }
        }
    }
    let mut summaries = Summaries(state, tenant, Vec::new());
    each_kind(&mut summaries);
    summaries.2
}

/// Applies an entry with changes of records to a copy of the state, and returns the copy with the outcome. The
/// actor's authority is checked only if `authorize` is set.
pub fn dry_run(state: &State, entry: &Entry, authorize: bool) -> (State, Result<Outcome, Rejection>) {
    let mut copy = state.clone();
    let log_index = copy.last_applied.saturating_add(1);
    let mut change = Change::new(&mut copy, entry, log_index);
    change.is_judged = authorize;
    let outcome = match &entry.command {
        Command::Change(changes) => apply_all(&mut change, changes),
        Command::Record(command) => apply_one(&mut change, command).map(|_| Outcome::Done { log_index }),
        _ => Ok(Outcome::Done { log_index }),
    };
    (copy, outcome)
}

/// The feature level that the record needs.
pub fn since_level(record: &AnyRecord) -> u32 {
    struct LevelVisitor;
    impl RecordVisitor for LevelVisitor {
        type Output = u32;

        fn visit<T: Kind>(self, record: &T) -> u32 {
            record.required_level()
        }
    }
    visit_record(record, LevelVisitor)
}

/// The feature level from which there are records of the kind with this name.
pub fn first_level_of(kind: &str) -> Option<u32> {
    struct FirstLevelVisitor;
    impl KindVisitor for FirstLevelVisitor {
        type Output = u32;

        fn visit<T: Kind>(self) -> u32 {
            T::SINCE_LEVEL
        }
    }
    visit_kind(kind, FirstLevelVisitor)
}
