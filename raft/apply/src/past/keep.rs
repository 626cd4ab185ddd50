//! Records the versions that each entry replaced, and drops those above the age or size limit. Changes are found by
//! diffing the maps, so no command can omit one; an untouched map costs one pointer comparison.

use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    DenyRule, Grant, Lease, LoginPolicy, PolicyHistoryRow, PreviousRecord, Principal, Project, Role, Tenant,
    ToolLabel, ToolPin, ToolRestriction, Upstream, Version,
};
use only1mcp_domain::policy_history::PolicyRecord;
use only1mcp_domain::records::{Key as _, Keyed, Stored};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::{State, Versioned};
use only1mcp_domain::time::TimestampMs;

use crate::change::Change;
use crate::records::fits_row;

type Records<T> = OrdMap<<T as Keyed>::Key, Versioned<T>>;

macro_rules! before {
    ($($field:ident: $kind:ty,)*) => {
        /// The records that affect decisions, as they were before an entry.
        pub(crate) struct Before {
            epoch: u64,
            log_time: TimestampMs,
            $($field: Records<$kind>,)*
        }

        impl Before {
            /// `None` until history recording has started.
            pub(crate) fn of(state: &State) -> Option<Self> {
                state.past.since.map(|_| Self {
                    epoch: epoch(state),
                    log_time: state.log_time,
                    $($field: <$kind>::records(state).clone(),)*
                })
            }

            fn replaced(&self, state: &State) -> Vec<(TenantId, Option<PreviousRecord>)> {
                let mut found = Vec::new();
                $(compare::<$kind>(&self.$field, state, &mut found);)*
                found
            }
        }
    };
}

before! {
    tenants: Tenant,
    principals: Principal,
    roles: Role,
    grants: Grant,
    restrictions: ToolRestriction,
    denies: DenyRule,
    upstreams: Upstream,
    projects: Project,
    login_policies: LoginPolicy,
    pins: ToolPin,
    labels: ToolLabel,
    leases: Lease,
}

fn epoch(state: &State) -> u64 {
    state.cluster.as_ref().map_or(0, |cluster| cluster.epoch)
}

/// Adds the previous version of each record whose policy fields changed; `None` if it would not fit in a row.
fn compare<T: PolicyRecord>(
    before: &Records<T>,
    state: &State,
    found: &mut Vec<(TenantId, Option<PreviousRecord>)>,
) {
    let after = T::records(state);
    if before.ptr_eq(after) {
        return;
    }
    for item in before.diff(after) {
        let (key, tenant, old, new) = match item {
            DiffItem::Add(key, new) => (key, new.value.tenant(), None, Some(new)),
            DiffItem::Remove(key, old) => (key, old.value.tenant(), Some(old), None),
            DiffItem::Update { old: (key, old), new: (_, new) } => {
                (key, old.value.tenant(), Some(old), Some(new))
            }
        };
        let [old, new] = [old, new].map(|record| record.and_then(|record| record.value.deciding_part()));
        if old != new {
            let was = match old {
                Some(old) => fits_row(&old).is_ok().then(|| PreviousRecord::Record(Box::new(old.into()))),
                None => Some(PreviousRecord::Absent { kind: T::NAME.to_owned(), name: key.name() }),
            };
            found.push((tenant.clone(), was));
        }
    }
}

/// `is_accepted`: the entry's command was not rejected. A rejection drops nothing.
pub(crate) fn keep(change: &mut Change<'_>, before: Option<Before>, is_accepted: bool) {
    let (log_index, until) = (change.log_index, change.now());
    let Some(before) = before else {
        if change.state.feature_level() >= limits::RELEASE_17 {
            put(change, PolicyHistoryRow::Since(until));
        }
        return;
    };
    // Log time follows the clock of the new epoch only with the next entry.
    let begun = until.max(change.entry.observed_at);
    if before.epoch != epoch(change.state) && before.log_time < begun {
        put(change, PolicyHistoryRow::Gap { from: before.log_time, to: begun });
    }
    let mut replaced = before.replaced(change.state);
    replaced.retain(|(tenant, _)| change.state.purge_of(tenant).is_none());
    // Drops at least as many as were added, so that the limit holds for entries of any size.
    let most = limits::FORGET_PER_ENTRY_MAX.saturating_add(replaced.len());
    for (ordinal, (tenant, was)) in (0..).zip(replaced) {
        match was {
            Some(was) => {
                put(
                    change,
                    PolicyHistoryRow::Version(Arc::new(Version { tenant, log_index, ordinal, until, was })),
                );
            }
            None => note_dropped(change, &tenant, until),
        }
    }
    if is_accepted {
        super::erase::follow_erasures(change);
        trim(change, most);
    }
}

fn trim(change: &mut Change<'_>, most: usize) {
    for _ in 0..most {
        let Some(version) = next_to_drop(change.state).cloned() else { break };
        drop_version(change, version);
    }
}

/// Drops up to `most` versions of a tenant that is being purged. Returns how many.
pub(crate) fn forget(change: &mut Change<'_>, tenant: &TenantId, most: usize) -> usize {
    let now = change.now();
    note_dropped(change, tenant, now);
    let versions: Vec<_> = change.state.past.of_tenant(tenant).take(most).cloned().collect();
    let count = versions.len();
    versions.into_iter().for_each(|version| drop_version(change, version));
    count
}

/// Dates the whole history no later than `latest`, to which log time has been set back.
pub(crate) fn redate(change: &mut Change<'_>, latest: TimestampMs) {
    let old = change.state.past.clone();
    if old.since.is_some_and(|since| since > latest) {
        put(change, PolicyHistoryRow::Since(latest));
    }
    for (from, to) in old.gaps.into_iter().filter(|(_, to)| *to > latest) {
        if from < latest {
            put(change, PolicyHistoryRow::Gap { from, to: latest });
        } else {
            change.state.past.gaps.remove(&from);
            change.erase(PolicyHistoryRow::Gap { from, to }.key());
        }
    }
    for (tenant, _) in old.dropped.into_iter().filter(|(_, until)| *until > latest) {
        put(change, PolicyHistoryRow::Dropped { tenant, until: latest });
    }
    for version in old.versions.values().filter(|version| version.until > latest) {
        change.state.past.unset(version);
        put(
            change,
            PolicyHistoryRow::Version(Arc::new(Version { until: latest, ..Version::clone(version) })),
        );
    }
}

fn drop_version(change: &mut Change<'_>, version: Arc<Version>) {
    change.state.past.unset(&version);
    note_dropped(change, &version.tenant, version.until);
    change.erase(PolicyHistoryRow::Version(version).key());
}

fn next_to_drop(state: &State) -> Option<&Arc<Version>> {
    let (past, now) = (&state.past, state.horizon());
    let max = limits::past_bytes_per_tenant_max(state.feature_level());
    let is_over = |tenant: &&TenantId| past.bytes.get(*tenant).is_some_and(|bytes| *bytes > max);
    if let Some(tenant) = past.large.iter().find(is_over) {
        return past.of_tenant(tenant).next();
    }
    let (_, place) = past.by_age.get_min().filter(|(until, _)| now.since_ms(*until) > limits::PAST_MS_MAX)?;
    past.versions.get(place)
}

fn note_dropped(change: &mut Change<'_>, tenant: &TenantId, until: TimestampMs) {
    if change.state.past.dropped.get(tenant).is_none_or(|known| *known < until) {
        put(change, PolicyHistoryRow::Dropped { tenant: tenant.clone(), until });
    }
}

pub(super) fn put(change: &mut Change<'_>, row: PolicyHistoryRow) {
    change.write(RowValue::Past(row.clone()));
    change.state.past.set(row);
}
