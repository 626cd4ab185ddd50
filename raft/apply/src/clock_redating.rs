//! The corrections that release 35 adds to those of `clock_rewind.rs`.
//!
//! An incident keeps its creation time, by which sinks identify it. A closed month keeps the date on its statements.

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    AccessOffer, ApiKey, Budget, ClockRewind, Credential, Erasure, Issuer, NodeRecord, Principal, Role,
    ScheduleState, ScimGroup, Upstream, Webhook,
};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::change::Change;
use crate::clock_rewind::{cap, shift, update};
use crate::grant_usage;
use crate::people::ending::is_shared_login;

/// When the level is reached, corrects what earlier rewinds have left in the future.
pub(super) fn catch_up(change: &mut Change<'_>, level_before: u32) {
    let rewinds = &change.state.clock.rewinds;
    if level_before < limits::release_35::REDATING && !rewinds.is_empty() {
        let rewind = ClockRewind { index: rewinds.last_index(), from: change.now(), to: change.now() };
        redate(change, rewind);
    }
}

/// Must run before the other corrections, because it reads the wrong dates of keys.
pub(super) fn redate(change: &mut Change<'_>, rewind: ClockRewind) {
    if change.state.feature_level() < limits::release_35::REDATING {
        return;
    }
    principals(change, rewind);
    shared_logins(change, rewind);
    records(change, rewind);
    erasure(change, rewind.to);
    ledger(change, rewind);
    grant_usage::redate(change, rewind.to);
    change.policy_changed(None);
}

fn principals(change: &mut Change<'_>, rewind: ClockRewind) {
    let old = change.state.clone();
    update(change, |principal: &mut Principal| {
        principal.created_at = created_at(&old, principal, rewind.to);
        principal.updated_at = principal.updated_at.min(rewind.to.max(principal.created_at));
    });
    let correct = |issuer: Option<&mut Issuer>| {
        if let Some(issuer) = issuer {
            redate_issuer(&old, issuer, rewind);
        }
    };
    update(change, |key: &mut ApiKey| correct(key.terms.as_mut().and_then(|terms| terms.issued_by.as_mut())));
    update(change, |credential: &mut Credential| correct(credential.issued_by.as_deref_mut()));
    update(change, |offer: &mut AccessOffer| correct(offer.issued_by.as_deref_mut()));
}

/// All history of the wrong time counts at `to`. The next holder of an id begins after that, or it could read the calls of
/// its predecessor.
fn created_at(old: &State, principal: &Principal, to: TimestampMs) -> TimestampMs {
    let is_successor = old.vacated_at(&principal.tenant, &principal.id).is_some_and(|at| at >= to);
    principal.created_at.min(to.plus_ms(u64::from(is_successor)))
}

/// An issuer names the same holder of its id afterwards, or still none. INVARIANT: P10
fn redate_issuer(old: &State, issuer: &mut Issuer, rewind: ClockRewind) {
    let Some(holder) = old.principals.get(&(issuer.tenant.clone(), issuer.principal.clone())) else { return };
    let corrected = created_at(old, &holder.value, rewind.to);
    if issuer.principal_created_at == holder.value.created_at {
        issuer.principal_created_at = corrected;
    } else if issuer.principal_created_at == corrected {
        issuer.principal_created_at = TimestampMs(0);
    }
    let is_misdated = old
        .keys_of(&issuer.tenant, &issuer.principal)
        .any(|key| key.created_at > rewind.to && key.renewable_until() == issuer.until);
    if is_misdated {
        issuer.until.iter_mut().for_each(|at| shift(rewind, &mut at.0));
    }
}

/// Until a shared login that ended under the wrong time expires, new tokens could not start another.
fn shared_logins(change: &mut Change<'_>, rewind: ClockRewind) {
    let rewinds = change.state.clock.rewinds.clone();
    let is_misdated = |at: TimestampMs| at > rewind.to || rewinds.0.iter().any(|earlier| earlier.to == at);
    update(change, |key: &mut ApiKey| {
        if is_shared_login(key) && key.revoked_at.is_some_and(is_misdated) {
            key.expires_at.iter_mut().for_each(|at| cap(rewind, &mut at.0));
        }
    });
}

fn records(change: &mut Change<'_>, rewind: ClockRewind) {
    update(change, |role: &mut Role| cap(rewind, &mut role.created_at.0));
    update(change, |budget: &mut Budget| cap(rewind, &mut budget.created_at.0));
    update(change, |upstream: &mut Upstream| {
        cap(rewind, &mut upstream.created_at.0);
        cap(rewind, &mut upstream.updated_at.0);
    });
    update(change, |group: &mut ScimGroup| {
        cap(rewind, &mut group.created_at_ms);
        cap(rewind, &mut group.updated_at_ms);
    });
    update(change, |webhook: &mut Webhook| {
        cap(rewind, &mut webhook.created_at.0);
        webhook.disabled.iter_mut().for_each(|disabled| cap(rewind, &mut disabled.since.0));
    });
    update(change, |progress: &mut ScheduleState| {
        for delivery in &mut progress.deliveries {
            cap(rewind, &mut delivery.last_run_at_ms);
            cap(rewind, &mut delivery.last_success_at_ms);
        }
    });
    for (_, node) in change.state.nodes.clone() {
        if node.value.joined_at > rewind.to {
            change.put_node(NodeRecord { joined_at: rewind.to, ..node.value });
        }
    }
}

fn erasure(change: &mut Change<'_>, to: TimestampMs) {
    let old = change.state.erasure.clone();
    // Until then a key service can restore a destroyed key.
    let latest = old.held.values().map(|held| held.destroyed_at).fold(to, Ord::max);
    for (person, mut subject) in change.state.subjects.clone() {
        if let Some(erased) = subject.erased.as_mut().filter(|one| one.unrecoverable_since > Some(latest)) {
            erased.unrecoverable_since = Some(latest);
            change.put_subject(person, subject);
        }
    }
    if old.since > to {
        change.put_erasure(Erasure { since: to, ..old });
    }
}

fn ledger(change: &mut Change<'_>, rewind: ClockRewind) {
    for (place, mut waiter) in change.state.ledger.waiters.clone() {
        shift(rewind, &mut waiter.until.0);
        change.state.ledger.waiters.insert(place, waiter);
        change.touch_waiter(place);
    }
    for ((tenant, index, part), posted_at) in change.state.corrected.clone() {
        if posted_at > rewind.to {
            change.put_corrected(&tenant, CostPosition { at: rewind.to, index, part });
        }
    }
}
