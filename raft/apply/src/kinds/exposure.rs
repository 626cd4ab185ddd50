//! Maintains exposures: admissions of labeled tools add to them, log time expires them, and administrators delete them.

use only1mcp_domain::activity::Admission;
use only1mcp_domain::audit::EventKind;
use only1mcp_domain::ids::{ApiKeyId, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, ExposingCall, Exposure, FlowLabels, Permission};
use only1mcp_domain::records::{Keyed as _, Record as _};
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, invalid};

/// Returns the labels to which the caller is exposed. Nothing is recorded for a caller without a key, so it has all.
pub(crate) fn of_caller(state: &State, admission: &Admission) -> FlowLabels {
    let caller = &admission.caller;
    caller.key.as_ref().map_or(FlowLabels::SOURCES, |key| state.exposure_of(&caller.tenant, key))
}

/// Whether the caller was exposed to more than the admitting node knew when it decided. INVARIANT: P9
pub(crate) fn has_grown(state: &State, admission: &Admission) -> bool {
    #[cfg(feature = "mutants")]
    if only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::ExposureNotRechecked) {
        return false;
    }
    admission.rules.flow.decided_on.is_some_and(|known| !known.includes(of_caller(state, admission)))
}

/// Adds the call to its key's exposure. The response leaves its node only after this. INVARIANT: P9
pub(crate) fn record(change: &mut Change<'_>, admission: &Admission) {
    let (flow, caller, now) = (admission.rules.flow, &admission.caller, change.now());
    let Some(key) = caller.key.as_ref().filter(|_| !flow.sources().is_empty()) else { return };
    let key = &change.state.root_key(key).clone();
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
pub(crate) fn inherit(change: &mut Change<'_>, from: &ApiKeyId, new: &ApiKey) {
    let calls: Vec<ExposingCall> = change.state.exposing_calls(&new.tenant, from).cloned().collect();
    if !calls.is_empty() {
        let (tenant, principal) = (new.tenant.clone(), new.principal.clone());
        change.put(Exposure { tenant, id: (&new.id).into(), principal, calls });
    }
}

pub(crate) fn forget(change: &mut Change<'_>, tenant: &TenantId, key: &ApiKeyId) {
    change.remove::<Exposure>(&(tenant.clone(), key.into()));
}

/// Runs after every entry; there is at least one per second. It leaves no event, because expired calls count for nothing.
pub(crate) fn expire_due(change: &mut Change<'_>) {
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

/// Describes each call as its label and id. The trail has the rest.
pub(super) fn describe_calls(calls: &[ExposingCall]) -> impl Iterator<Item = String> {
    calls.iter().map(|call| format!("{} {}", call.label.name(), call.call))
}

impl Kind for Exposure {
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const SINCE_LEVEL: u32 = limits::release_24::PROTECTION;

    type Options = ();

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
}
