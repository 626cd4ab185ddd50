//! Maintains exposures: admissions of labeled tools add to them, log time expires them, and administrators delete them.

use crate::activity::Admission;
use crate::apply::change::Change;
use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, LINE_BYTES, sum, texts};
use crate::apply::validate::{Check, invalid};
use crate::audit::EventKind;
use crate::ids::{ApiKeyId, RecordId, TenantId};
use crate::limits;
use crate::lookup::Lookup;
use crate::model::{
    ApiKey, ExposingCall, Exposure, FlowLabels, KindGroup, KindInfo, Permission, ReplayImpact,
};
use crate::state::State;

/// Returns the labels to which the caller is exposed. Nothing is recorded for a caller without a key, so it has all.
pub(in crate::apply) fn of_caller(state: &State, admission: &Admission) -> FlowLabels {
    let caller = &admission.caller;
    caller.key.as_ref().map_or(FlowLabels::SOURCES, |key| state.exposure_of(&caller.tenant, key))
}

/// Whether the caller was exposed to more than the admitting node knew when it decided. INVARIANT: P9
pub(in crate::apply) fn has_grown(state: &State, admission: &Admission) -> bool {
    #[cfg(feature = "mutants")]
    if crate::mutants::is(crate::mutants::Mutant::ExposureNotRechecked) {
        return false;
    }
    admission.rules.flow.decided_on.is_some_and(|known| !known.includes(of_caller(state, admission)))
}

/// Adds the call to its key's exposure. The response leaves its node only after this. INVARIANT: P9
pub(in crate::apply) fn record(change: &mut Change<'_>, admission: &Admission) {
    let (flow, caller, now) = (admission.rules.flow, &admission.caller, change.now());
    let Some(key) = caller.key.as_ref().filter(|_| !flow.sources().is_empty()) else { return };
    let stored = change.state.plain.exposures.get(&(caller.tenant.clone(), RecordId::from(key)));
    let mut calls = stored.map(|record| record.value.calls.clone()).unwrap_or_default();
    calls.retain(|call| call.expires_at > change.state.return_limit());
    for label in flow.sources().iter() {
        let call = ExposingCall {
            label,
            item: truncated(&admission.item),
            call: admission.call,
            called_at: now,
            count: 1,
            expires_at: now.plus_ms(flow.exposure_ms.min(limits::EXPOSURE_MS_MAX)),
        };
        add(&mut calls, call);
    }
    let (tenant, principal) = (caller.tenant.clone(), caller.principal.clone());
    change.put(Exposure { tenant, id: key.into(), principal, calls });
}

/// Adding a call never shortens the exposure: the call that makes room is the one that expires first.
fn add(calls: &mut Vec<ExposingCall>, mut new: ExposingCall) {
    if let Some(position) = calls.iter().position(|old| (old.label, &old.item) == (new.label, &new.item)) {
        let old = calls.remove(position);
        (new.count, new.expires_at) = (old.count.saturating_add(1), new.expires_at.max(old.expires_at));
    }
    let label = new.label;
    calls.push(new);
    let of_label = calls.iter().enumerate().filter(|(_, call)| call.label == label);
    let ends: Vec<_> = of_label.map(|(position, call)| (call.expires_at, position)).collect();
    if ends.len() > limits::EXPOSING_CALLS_MAX
        && let Some((_, position)) = ends.into_iter().min()
    {
        calls.remove(position);
    }
}

fn truncated(item: &str) -> String {
    const MARK: &str = "…";
    if item.len() <= limits::EXPOSING_ITEM_BYTES_MAX {
        return item.to_owned();
    }
    let kept = (0..=limits::EXPOSING_ITEM_BYTES_MAX - MARK.len()).rev().find_map(|end| item.get(..end));
    format!("{}{MARK}", kept.unwrap_or_default())
}

/// Gives a new key the exposure of the key that it replaces or that created it, because the same agent may use it.
pub(in crate::apply) fn inherit(change: &mut Change<'_>, from: &ApiKeyId, new: &ApiKey) {
    let calls: Vec<ExposingCall> = change.state.exposing_calls(&new.tenant, from).cloned().collect();
    if !calls.is_empty() {
        let (tenant, principal) = (new.tenant.clone(), new.principal.clone());
        change.put(Exposure { tenant, id: (&new.id).into(), principal, calls });
    }
}

pub(in crate::apply) fn forget(change: &mut Change<'_>, tenant: &TenantId, key: &ApiKeyId) {
    change.remove::<Exposure>(&(tenant.clone(), key.into()));
}

/// Runs after every entry; there is at least one per second. It leaves no event, because expired calls count for nothing.
pub(in crate::apply) fn expire_due(change: &mut Change<'_>) {
    let now = change.state.return_limit();
    for _ in 0..limits::FORGET_PER_ENTRY_MAX {
        let next = change.state.lookup.exposures_by_end.get_min().filter(|(at, _)| *at <= now);
        let Some(record) = next.and_then(|(_, key)| change.state.plain.exposures.get(key)) else { break };
        let mut exposure = record.value.clone();
        exposure.calls.retain(|call| call.expires_at > now);
        if exposure.calls.is_empty() {
            change.remove::<Exposure>(&exposure.key());
        } else {
            change.put(exposure);
        }
    }
}

/// The bytes of the calls, with what the encoding adds.
pub(super) fn calls_bytes(calls: &[ExposingCall]) -> usize {
    sum(calls.iter().map(|call| sum([texts([call.label.name(), &call.item]), 2 * LINE_BYTES])))
}

/// Describes each call as its label and id. The trail has the rest.
pub(super) fn describe_calls(calls: &[ExposingCall]) -> impl Iterator<Item = String> {
    calls.iter().map(|call| format!("{} {}", call.label.name(), call.call))
}

impl Kind for Exposure {
    const INFO: KindInfo = KindInfo::new("exposure", "exposure")
        .summary("The keys and logins that have read untrusted or private content.")
        .listed(KindGroup::Access, 70)
        .columns("id calls")
        .read_only("Calls of labeled tools create it, and it expires by itself. Delete it to clear the key.")
        .on_delete(
            "Flow rules treat the key as if it had read nothing. Its agent should have started a new \
             conversation.",
        )
        .impact(ReplayImpact::None)
        .not_replayed("Clearing a key affects only its future calls, so there is nothing to replay.");
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    /// A key has one at most. Refusing another would lose what a flow rule must know.
    const BOUND: CountBound = (|_| usize::MAX, "exposures in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_PROTECTION;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.principal.as_str()]),
            calls_bytes(&self.calls),
        ])
    }

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("key", &self.id)
            .text("principal", &self.principal)
            .texts("calls", describe_calls(&self.calls))
            .bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is written by calls of labeled tools: `ctl flow clear` deletes it"))
    }

    /// Nodes read exposures from the state, so no policy has to be compiled again.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let by_end = |one: &Self| Some((one.calls.iter().map(|call| call.expires_at).min()?, one.key()));
        if let Some(place) = old.and_then(by_end) {
            lookup.exposures_by_end.remove(&place);
        }
        if let Some(place) = new.and_then(by_end) {
            lookup.exposures_by_end.insert(place);
        }
    }
}
