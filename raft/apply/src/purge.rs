//! Purges a closed tenant: deletes its records, erases its people, expires its costs, and has its events dropped.
//!
//! The work is spread over entries, and [`Purge`] says how far it is. The tenant's id stays, so it is never used again.

use std::ops::Bound;

use only1mcp_domain::audit::Severity;
use only1mcp_domain::command::{Actor, Command, Via};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::records_of_tenant;
use only1mcp_domain::model::{
    IsolationMode, PayloadDrop, Purge, ReviewCampaign, Tenant, TenantRetention, TenantStatus,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::{Key as _, Record as _};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::audit::Report;
use crate::change::Change;
use crate::kinds::{incident_holds, tenant};
use crate::records::{EachKind, Kind, each_kind};
use crate::validate::{Check, ensure};
use crate::{past, subject};

/// The records, earlier versions and persons that one step handles.
const ITEMS_PER_STEP: usize = 1_024;
const STEP_MS: u64 = 250;

/// Whether a restore repeats a purge that its key table lists. The tenant was closed and its holds were released after
/// the backup, so neither is required again.
pub(super) fn is_by_restore(state: &State, actor: &Actor) -> bool {
    actor.via == Via::LocalSocket && state.feature_level() >= limits::release_35::SUCCESSION
}

pub(super) fn begin(change: &mut Change<'_>, id: &TenantId) -> Result<Report, Rejection> {
    let is_supported = change.state.feature_level() >= limits::release_35::AUTHORITY;
    ensure(is_supported, "feature_level", "is below 25, which a purge needs")?;
    let is_closed = tenant::find(change.state, id)?.value.status == TenantStatus::Closed;
    let is_repeated = is_by_restore(change.state, change.actor());
    ensure(is_closed || is_repeated, "tenant", "is not closed: close it first")?;
    if change.state.purge_of(id).is_some() {
        return Ok(Report::silent());
    }
    if !is_repeated {
        check_not_held(change.state, id)?;
    } else if !is_closed {
        tenant::set_status(change, id, TenantStatus::Closed, None).map(drop)?;
    }
    set_stage(change, id, Purge::Records { last_erased: None });
    let persons = change.state.lookup.subjects_in.get(id).copied().unwrap_or(0);
    Ok(Report::changed(None, None).detail("persons", persons.to_string()).severity(Severity::Critical))
}

fn check_not_held(state: &State, id: &TenantId) -> Check {
    let by = if let Some(incident) = incident_holds::open_incidents(state, id).next() {
        format!("the open incident {}: close it first", incident.id)
    } else if let Some(((_, person), _)) =
        records_of_tenant(&state.subjects, id).find(|(_, one)| !one.hold.is_empty())
    {
        format!("a legal hold on {person}: release it first")
    } else {
        return Ok(());
    };
    Err(Rejection::InUse { kind: Tenant::NAME.to_owned(), id: id.to_string(), by })
}

fn set_stage(change: &mut Change<'_>, id: &TenantId, stage: Purge) {
    let retention = TenantRetention { costs_expired_before: change.now(), purge: Some(stage) };
    change.put_tenant_retention(id, retention);
}

/// Runs after every accepted entry, and takes a step of one purge if that is due.
pub(super) fn advance(change: &mut Change<'_>, time_before: TimestampMs) {
    let is_requested = matches!(change.entry.command, Command::PurgeTenant { .. });
    if !is_requested && time_before.0 / STEP_MS == change.now().0 / STEP_MS {
        return;
    }
    let next = change.state.tenant_retention.iter().find_map(|(id, own)| match &own.purge {
        Some(Purge::Records { last_erased }) => Some((id.clone(), last_erased.clone())),
        Some(Purge::Events { .. } | Purge::Done { .. }) | None => None,
    });
    let Some((id, last_erased)) = next else { return };
    let left = ITEMS_PER_STEP - past::forget(change, &id, ITEMS_PER_STEP);
    let mut deletion = Deletion { change: &mut *change, tenant: &id, left };
    // An open campaign would record an outcome for each deleted grant.
    deletion.visit::<ReviewCampaign>();
    each_kind(&mut deletion);
    let left = deletion.left;
    if left == 0 {
        return;
    }
    let stage = match erase_persons(change, &id, last_erased, left) {
        Some(last) => Purge::Records { last_erased: Some(last) },
        None => {
            clear_tenant(change, &id);
            Purge::Events { last: change.state.chain.index }
        }
    };
    set_stage(change, &id, stage);
}

/// Deletes up to `left` records of the tenant, whatever refers to them.
struct Deletion<'d, 'c> {
    change: &'d mut Change<'c>,
    tenant: &'d TenantId,
    left: usize,
}

impl EachKind for Deletion<'_, '_> {
    fn visit<T: Kind>(&mut self) {
        if T::NAME == Tenant::NAME || self.left == 0 || self.change.state.count_of::<T>(self.tenant) == 0 {
            return;
        }
        let all = T::Key::of_tenant(T::records(self.change.state), self.tenant).map(|(_, one)| &one.value);
        let records: Vec<T> =
            all.filter(|one| one.tenant() == self.tenant).take(self.left).cloned().collect();
        self.left -= records.len();
        for record in records {
            self.change.remove::<T>(&record.key());
            record.after_delete(self.change, Report::silent());
        }
        T::announce(self.change, self.tenant);
    }
}

/// Erases up to `most` persons that follow `after`. Returns the last of them if there may be more.
fn erase_persons(
    change: &mut Change<'_>,
    id: &TenantId,
    after: Option<PrincipalId>,
    most: usize,
) -> Option<PrincipalId> {
    let subjects = change.state.subjects.clone();
    let start = match after {
        Some(after) => Bound::Excluded((id.clone(), after)),
        None => Bound::Included(records_of_tenant(&subjects, id).next()?.0.clone()),
    };
    let rest = subjects.range((start, Bound::Unbounded)).take_while(|((tenant, _), _)| tenant == id);
    for (count, (person, known)) in (1..).zip(rest) {
        if known.erased.is_none() {
            subject::destroy_key(change, person.clone(), known);
        }
        if most == count {
            return Some(person.1.clone());
        }
    }
    None
}

/// Leaves no text in the tenant's record but its id. Every field is listed, so that a new one cannot be missed.
fn clear_tenant(change: &mut Change<'_>, id: &TenantId) {
    let Some(old) = change.state.tenants.get(id).map(|record| &record.value) else { return };
    let cleared = Tenant {
        id: id.clone(),
        name: id.to_string(),
        tier: old.tier,
        isolation_mode: IsolationMode::Logical { namespace: id.to_string(), database_schema: String::new() },
        quotas: old.quotas.clone(),
        network_config: Default::default(),
        data_region: String::new(),
        encryption_key_id: String::new(),
        key: None,
        custom_domain: None,
        branding: None,
        billing_account: Default::default(),
        cost_center: String::new(),
        created_at: old.created_at,
        updated_at: change.now(),
        status: TenantStatus::Closed,
        seal_mode: old.seal_mode,
        tool_seal_modes: Default::default(),
        shared_upstreams: None,
        constraints: Default::default(),
        cost_tags: Default::default(),
        count_tokens: None,
        reporting_zone: None,
        fiscal_year_start: None,
    };
    change.put(cleared);
    change.policy_changed(Some(id));
}

/// Completes the purges whose last segment `drop` covers. The retention job takes the segments in order.
pub(super) fn note_drop(change: &mut Change<'_>, drop: &PayloadDrop) {
    for id in &drop.rule.purged {
        if let Some(&Purge::Events { last }) = change.state.purge_of(id)
            && last <= drop.last
        {
            set_stage(change, id, Purge::Done { last });
        }
    }
}
