//! Finds who could do something during a past time span, and when. The state is rolled back entry by entry; a principal
//! is re-evaluated only when an entry affects it, or a grant or deny starts or expires.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use crate::decide::scan::of_tenant;
use crate::decide::{Ability, CompiledPolicy, Request, ability, split_item, with_pinned_hints};
use crate::ids::{GrantId, PrincipalId, RecordId, TenantId, UpstreamId};
use crate::model::{AnyRecord, PreviousRecord, Rewind, Version};
use crate::state::State;
use crate::time::TimestampMs;

/// Maximum number of periods of one walk.
const PERIODS_MAX: usize = 100_000;

/// A period in which a principal had access. `to` is exclusive, and equals `from` if log time did not advance.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AccessPeriod {
    pub from: TimestampMs,
    pub to: TimestampMs,
    pub ability: Ability,
}

/// Returns the ids after `after` of all principals that the tenant has, or had during `rewind`, ascending.
pub fn principals_during(
    rewind: &Rewind,
    tenant: &TenantId,
    after: Option<&PrincipalId>,
) -> Vec<PrincipalId> {
    let earlier = rewind.left().iter().filter_map(|version| match &version.was {
        PreviousRecord::Record(record) => match &**record {
            AnyRecord::Principal(principal) if principal.tenant == *tenant => Some(&principal.id),
            _ => None,
        },
        PreviousRecord::Absent { .. } => None,
    });
    let all = rewind.state().principals_of(tenant).map(|principal| &principal.id).chain(earlier);
    all.filter(|id| Some(*id) > after).collect::<BTreeSet<_>>().into_iter().cloned().collect()
}

/// Returns when each of `principals` could make the request, oldest first; those who never could are omitted. `policy`
/// was built from the state of `rewind`, which goes back to the start of `span`. `None`, never a partial result, if
/// there are too many periods or `is_wanted` returns false.
pub fn could_during(
    policy: &CompiledPolicy,
    mut rewind: Rewind,
    request: &Request<'_>,
    principals: &[PrincipalId],
    span: Range<TimestampMs>,
    is_wanted: &dyn Fn() -> bool,
) -> Option<BTreeMap<PrincipalId, Vec<AccessPeriod>>> {
    let next_time = |rewind: &Rewind| rewind.next_step().first().map(|version| version.until);
    while next_time(&rewind).is_some_and(|until| until >= span.end) {
        rewind.step();
    }
    // For each principal the time back to which it is decided, and its periods, newest first.
    let mut all: BTreeMap<&PrincipalId, (TimestampMs, Vec<AccessPeriod>)> =
        principals.iter().map(|id| (id, (span.end, Vec::new()))).collect();
    let (mut policy, mut count) = (policy.clone(), 0);
    loop {
        let (state, until) = (rewind.state(), next_time(&rewind));
        let named = until.and_then(|_| concerned(state, request, rewind.next_step()));
        let due: Vec<&PrincipalId> = match &named {
            Some(named) => named.iter().filter(|id| all.contains_key(id)).collect(),
            None => principals.iter().collect(),
        };
        if !due.is_empty() {
            policy = policy.rebuild(state, Some(rewind.tenants()));
            let request = with_pinned_hints(state, request);
            let (from, denies) = (until.unwrap_or(span.start), times_of_denies(state, &request));
            for principal in due {
                let (done, periods) = all.get_mut(principal)?;
                let before = periods.len();
                add_periods(&policy, state, &Request { principal, ..request }, from..*done, &denies, periods);
                (*done, count) = (from, count + periods.len() - before);
                if count > PERIODS_MAX || !is_wanted() {
                    return None;
                }
            }
        }
        if until.is_none() {
            break;
        }
        rewind.step();
    }
    let could = all.into_iter().filter(|(_, (_, periods))| !periods.is_empty());
    Some(could.map(|(id, (_, periods))| (id.clone(), periods.into_iter().rev().collect())).collect())
}

/// Returns the principals whose result the versions of one entry can change; `None`: all. `state` is that after it.
fn concerned(
    state: &State,
    request: &Request<'_>,
    versions: &[std::sync::Arc<Version>],
) -> Option<BTreeSet<PrincipalId>> {
    let item = request.action.item().and_then(split_item);
    let upstream = item.and_then(|(id, _)| UpstreamId::new(id).ok());
    let pin = upstream.as_ref().zip(item).map(|(upstream, (_, tool))| RecordId::under(upstream, tool));
    let mut found = BTreeSet::new();
    for version in versions {
        let (kind, name) = match &version.was {
            PreviousRecord::Absent { kind, name } => (kind.as_str(), name.as_str()),
            PreviousRecord::Record(record) => match &**record {
                AnyRecord::Principal(old) => ("principal", old.id.as_str()),
                AnyRecord::Upstream(old) => ("upstream", old.id.as_str()),
                AnyRecord::ToolPin(old) => ("tool_pin", old.id.as_str()),
                AnyRecord::Grant(old) => {
                    found.insert(old.principal.clone());
                    ("grant", old.id.as_str())
                }
                _ => return None,
            },
        };
        match kind {
            "principal" => drop(found.insert(PrincipalId::new(name).ok()?)),
            "grant" => {
                let new = state.grants.get(&(version.tenant.clone(), GrantId::new(name).ok()?));
                found.extend(new.map(|new| new.value.principal.clone()));
            }
            "upstream" if upstream.as_ref().is_none_or(|id| id.as_str() != name) => {}
            "tool_pin" if pin.as_ref().is_none_or(|id| id.as_str() != name) => {}
            _ => return None,
        }
    }
    Some(found)
}

fn times_of_denies(state: &State, request: &Request<'_>) -> Vec<TimestampMs> {
    let denies = of_tenant(&state.denies, request.tenant).map(|(_, deny)| deny);
    let denies = denies.filter(|deny| request.action.item().is_some_and(|item| deny.tools.restricts(item)));
    denies.flat_map(|deny| [deny.starts_at, deny.expires_at]).flatten().collect()
}

/// Adds the periods of `span`, in which no record that concerns the principal changed, before those that are there.
fn add_periods(
    policy: &CompiledPolicy,
    state: &State,
    request: &Request<'_>,
    span: Range<TimestampMs>,
    denies: &[TimestampMs],
    periods: &mut Vec<AccessPeriod>,
) {
    let grants = state.lookup.grants_of(request.caller_tenant, request.principal);
    let grants = grants.filter_map(|id| state.grants.get(&(request.caller_tenant.clone(), id.clone())));
    let times = grants.flat_map(|grant| [grant.value.starts_at, grant.value.expires_at]).flatten();
    let times = times.chain(denies.iter().copied()).filter(|time| span.contains(time));
    let starts: BTreeSet<TimestampMs> = times.chain([span.start]).collect();
    let mut to = span.end;
    for from in starts.into_iter().rev() {
        let mut request = *request;
        request.context.now = from;
        match (ability(policy, state, &request), periods.last_mut()) {
            (Some(ability), Some(later)) if later.from == to && later.ability == ability => later.from = from,
            (Some(ability), _) => periods.push(AccessPeriod { from, to, ability }),
            (None, _) => {}
        }
        to = from;
    }
}
