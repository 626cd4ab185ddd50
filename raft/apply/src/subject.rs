//! Manages the keys of users and the generations that wrap them: adds keys, wraps them again, and erases users.
//!
//! A generation begins once a majority of voters have reported that they hold its key, so that the loss of one node
//! cannot make all names unreadable. A member reports when it has destroyed the keys of old generations. Once all
//! members have, a user erased under such a generation is unrecoverable, even if a copy of the wrapped key still
//! exists.

use only1mcp_domain::audit::Severity;
use only1mcp_domain::command::AdoptKeys;
use only1mcp_domain::ids::{NodeId, PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    Erased, Erasure, GenerationOffer, HeldGenerations, NodeRole, Personal, Principal, Subject, SubjectKey,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::kinds::tenant::{ensure_not_purged, is_resident, not_found};
use crate::kinds::{incident_holds, principal};
use crate::member;
use crate::validate::{Check, at_most, ensure, erasable_text, invalid, list_of};

/// The longest ciphertext of bounded texts, with a margin.
const SLOT_BYTES_MAX: usize = 4 * limits::LABEL_BYTES_MAX + 2 * limits::EVENT_TEXT_BYTES_MAX;
const WRAPPED_BYTES_MAX: usize = 256;

type PersonId = (TenantId, PrincipalId);

/// Checks that the tenant is below its limit on users. Known users are not checked, so that no event lacks its address
/// because of a limit.
pub(super) fn check_capacity(state: &State, record: &Principal) -> Check {
    let known = state.subjects.contains_key(&(record.tenant.clone(), record.id.clone()));
    if known || state.feature_level() < limits::release_7::GENERATION_KEYS {
        return Ok(());
    }
    let count = state.lookup.subjects_in.get(&record.tenant).copied().unwrap_or(0);
    let max = limits::subjects_per_tenant_max(state.feature_level());
    at_most(count + 1, max, "persons in one tenant, those who are gone included,")
}

/// Returns the principal as it is stored. A key that came with it moves to the user's own row.
pub(super) fn accept_record(change: &mut Change<'_>, record: &Principal) -> Result<Principal, Rejection> {
    let person = (record.tenant.clone(), record.id.clone());
    let known = change.state.subjects.get(&person).cloned().unwrap_or_default();
    ensure(known.erased.is_none(), "id", "was that of a person who was erased, and is not given again")?;
    let resident = is_resident(change.state, &record.tenant);
    let Some(Personal { slot, key, .. }) = &record.personal else {
        ensure(!resident, "personal", "is not sealed, and the tenant's data stays in its region")?;
        return Ok(record.clone());
    };
    ensure(record.display_name.is_empty() && record.email.is_empty(), "personal", "is told besides")?;
    ensure(!resident || record.attributes.is_empty(), "attributes", "are told besides what is sealed")?;
    let (field, max) =
        if resident { ("attributes", limits::RESIDENT_BYTES_MAX) } else { ("personal", SLOT_BYTES_MAX) };
    // The slot also has the attributes, for events.
    let has_attributes = change.state.feature_level() >= limits::release_35::AUTHORITY;
    let max = if has_attributes { limits::RESIDENT_BYTES_MAX } else { max };
    ensure(slot.ciphertext.len() <= max, field, "take too many bytes in all")?;
    if let (None, Some(key)) = (&known.key, key) {
        let key =
            SubjectKey { tenant: record.tenant.clone(), principal: record.id.clone(), key: key.clone() };
        check_key(change.state, &key)?;
        change.put_subject(person.clone(), Subject { key: Some(key.key), ..known });
    }
    let of = change.state.subjects.get(&person).and_then(|subject| subject.key.as_ref());
    ensure(of.is_some_and(|key| key.id == slot.key), "personal", "is not sealed under the person's key")?;
    let personal = Some(Personal { slot: slot.clone(), key: None, ends_invitation: false });
    Ok(Principal { personal, ..record.clone() })
}

/// Adds keys for users that have none, or whose key belongs to a destroyed generation. Others keep theirs.
pub(super) fn add_keys(change: &mut Change<'_>, keys: &[SubjectKey]) -> Result<Report, Rejection> {
    list_of("keys", keys.len(), limits::SUBJECT_KEYS_MAX)?;
    keys.iter().try_for_each(|key| check_key(change.state, key))?;
    let oldest = change.state.oldest_generation_held();
    for key in keys {
        let person = (key.tenant.clone(), key.principal.clone());
        let known = change.state.subjects.get(&person).cloned().unwrap_or_default();
        let lost = known.key.as_ref().is_none_or(|key| key.generation < oldest);
        if lost && known.erased.is_none() && change.state.principals.contains_key(&person) {
            change.put_subject(person, Subject { key: Some(key.key.clone()), ..known });
        }
    }
    Ok(Report::silent())
}

pub(super) fn offer(change: &mut Change<'_>, offer: GenerationOffer) -> Result<Report, Rejection> {
    ensure_encryption_supported(change.state)?;
    let erasure = change.state.erasure.clone();
    ensure(offer.generation == erasure.generation.saturating_add(1), "generation", "is not the next one")?;
    if !change.state.is_member(offer.node) {
        return Err(member::not_found(offer.node));
    }
    change.put_erasure(Erasure { offer: Some(offer), ..erasure });
    Ok(Report::silent())
}

pub(super) fn begin(change: &mut Change<'_>, generation: u32) -> Result<Report, Rejection> {
    let erasure = change.state.erasure.clone();
    let offer = erasure.offer.filter(|offer| offer.generation == generation);
    let Some(offer) = offer else { return Err(invalid("generation", "is not offered")) };
    let voters = change.state.nodes.values().filter(|node| node.value.role == NodeRole::Voter);
    let voters: Vec<NodeId> = voters.map(|node| node.value.id).collect();
    let holds = |node: &&NodeId| {
        let held = erasure.held.get(*node);
        held.is_some_and(|held| held.newest == generation && held.check == offer.check)
    };
    // INVARIANT: P6 (no name is encrypted under a key that only one node has)
    let enough = voters.iter().filter(holds).count() > voters.len() / 2;
    ensure(enough, "generation", "is not held by a majority of voters yet")?;
    let before = erasure.generation;
    let since = change.now();
    change.put_erasure(Erasure {
        generation,
        check: Some(offer.check),
        since,
        offer: None,
        wanted: false,
        ..erasure
    });
    Ok(Report::changed(None, None)
        .detail("generation", generation.to_string())
        .detail("generation_before", before.to_string()))
}

pub(super) fn report_generations(
    change: &mut Change<'_>,
    node: NodeId,
    held: HeldGenerations,
) -> Result<Report, Rejection> {
    ensure(held.oldest <= held.newest, "oldest", "is newer than the newest")?;
    let soon =
        held.destroyed_at.0 <= change.now().0.saturating_add(limits::DELETION_MS_MAX.saturating_mul(2));
    ensure(soon, "destroyed_at", "is too far ahead")?;
    let mut erasure = change.state.erasure.clone();
    let before = erasure.held.insert(node, held);
    change.put_erasure(erasure);
    let unrecoverable = mark_unrecoverable(change);
    let destroyed = before.is_some_and(|before| before.oldest < held.oldest);
    if !destroyed && unrecoverable == 0 {
        return Ok(Report::silent());
    }
    Ok(Report::changed(None, None)
        .detail("oldest_generation_held", held.oldest.to_string())
        .detail("persons_unrecoverable", unrecoverable.to_string()))
}

pub(super) fn rewrap(change: &mut Change<'_>, keys: &[SubjectKey]) -> Result<Report, Rejection> {
    list_of("keys", keys.len(), limits::SUBJECT_KEYS_MAX)?;
    keys.iter().try_for_each(|key| check_key(change.state, key))?;
    for key in keys {
        let person = (key.tenant.clone(), key.principal.clone());
        let Some(known) = change.state.subjects.get(&person).cloned() else { continue };
        if known.key.as_ref().is_some_and(|old| old.id == key.key.id) {
            change.put_subject(person, Subject { key: Some(key.key.clone()), ..known });
        }
    }
    Ok(Report::silent())
}

pub(super) fn erase(
    change: &mut Change<'_>,
    tenant: &TenantId,
    id: &PrincipalId,
) -> Result<Report, Rejection> {
    ensure_not_purged(change.state, tenant)?;
    let person = (tenant.clone(), id.clone());
    let known = find(change.state, &person)?;
    if !known.hold.is_empty() {
        let by = format!("a legal hold: {}", known.hold);
        return Err(Rejection::InUse { kind: "subject".to_owned(), id: id.to_string(), by });
    }
    incident_holds::check_erasure(change.state, tenant, id)?;
    ensure(known.erased.is_none(), "principal", "is erased already")?;
    Ok(destroy_key(change, person, &known).severity(Severity::Warning))
}

/// Erases a user who is not erased yet, without any check.
pub(super) fn destroy_key(change: &mut Change<'_>, person: PersonId, known: &Subject) -> Report {
    let erased = Erased {
        at: change.now(),
        generation: known.key.as_ref().map_or(change.state.erasure.generation, |key| key.generation),
        unrecoverable_since: None,
    };
    mark_erased(change, person, erased)
}

/// Returns the record of a user. A user without a principal, or whose data was never encrypted, can be erased too, and
/// then the id is never used again.
fn find(state: &State, person: &PersonId) -> Result<Subject, Rejection> {
    match state.subjects.get(person) {
        Some(subject) => Ok(subject.clone()),
        None if state.principals.contains_key(person) => Ok(Subject::default()),
        None => Err(not_found("subject", person.1.as_str())),
    }
}

fn mark_erased(change: &mut Change<'_>, person: PersonId, erased: Erased) -> Report {
    let report = Report::changed(None, None).detail("generation", erased.generation.to_string());
    let report = if change.state.principals.contains_key(&person) {
        principal::remove_with_grants_and_keys(change, &person.0, &person.1, report)
    } else {
        report
    };
    crate::stops::forget(change, &person.0, &person.1);
    change.put_subject(person, Subject { erased: Some(erased), ..Subject::default() });
    report
}

pub(super) fn hold(
    change: &mut Change<'_>,
    tenant: &TenantId,
    id: &PrincipalId,
    hold: &str,
) -> Result<Report, Rejection> {
    ensure_not_purged(change.state, tenant)?;
    erasable_text(change.state, "hold", hold, limits::LABEL_BYTES_MAX)?;
    if hold.is_empty() {
        incident_holds::check_release(change.state, tenant, id)?;
    }
    let person = (tenant.clone(), id.clone());
    let known = find(change.state, &person)?;
    ensure(known.erased.is_none(), "principal", "is erased already")?;
    let report = Report::changed(None, None)
        .detail("hold", hold)
        .detail("hold_before", known.hold.as_str())
        .severity(Severity::Warning);
    change.put_subject(person.clone(), Subject { hold: hold.to_owned(), ..known });
    if !change.state.principals.contains_key(&person) || change.state.has_departed_for_good(&person) {
        crate::homes::remove_of_owner(change, &person);
    }
    Ok(report)
}

pub(super) fn request_generation(change: &mut Change<'_>) -> Result<Report, Rejection> {
    ensure_encryption_supported(change.state)?;
    let erasure = change.state.erasure.clone();
    change.put_erasure(Erasure { wanted: true, ..erasure });
    Ok(Report::changed(None, None).detail("generation", change.state.erasure.generation.to_string()))
}

/// Forgets the reports on generation keys after a restore: no member of the new cluster has a key of the old one.
pub(super) fn forget_old_cluster(change: &mut Change<'_>) {
    let old = change.state.erasure.clone();
    if old != Erasure::default() {
        change.put_erasure(Erasure { generation: old.generation, since: old.since, ..Erasure::default() });
    }
}

pub(super) fn adopt(change: &mut Change<'_>, adopt: &AdoptKeys) -> Result<Report, Rejection> {
    list_of("keys", adopt.keys.len().saturating_add(adopt.erased.len()), limits::SUBJECT_KEYS_MAX)?;
    let erasure = change.state.erasure.clone();
    let in_force =
        erasure.check.is_some_and(|check| check == adopt.check && erasure.generation == adopt.generation);
    let lost = erasure.check.is_none() && erasure.generation <= adopt.generation;
    ensure(in_force || lost, "generation", "is not one that this cluster lost")?;
    ensure(adopt.generation > 0, "generation", "is zero")?;
    if lost {
        let since = change.now();
        change.put_erasure(Erasure {
            generation: adopt.generation,
            check: Some(adopt.check),
            since,
            ..Erasure::default()
        });
    }
    adopt.keys.iter().try_for_each(|key| check_key(change.state, key))?;
    let level = change.state.feature_level();
    for SubjectKey { tenant, principal, key } in &adopt.keys {
        let person = (tenant.clone(), principal.clone());
        let known = change.state.subjects.get(&person).cloned().unwrap_or_default();
        // The table may be older than the erasure.
        if known.erased.is_some() && level >= limits::release_17::FINAL_ERASURES {
            continue;
        }
        change.put_subject(person, Subject { key: Some(key.clone()), ..known });
    }
    for (tenant, principal, erased) in &adopt.erased {
        mark_erased(change, (tenant.clone(), principal.clone()), *erased);
    }
    Ok(Report::changed(None, None)
        .severity(Severity::Critical)
        .detail("generation", adopt.generation.to_string())
        .detail("keys", adopt.keys.len().to_string())
        .detail("erased", adopt.erased.len().to_string()))
}

/// Forgets which generations a removed node holds.
pub(super) fn release_node(change: &mut Change<'_>, node: NodeId) {
    let mut erasure = change.state.erasure.clone();
    if erasure.held.remove(&node).is_some() {
        change.put_erasure(erasure);
        mark_unrecoverable(change);
    }
}

/// Marks erased users as unrecoverable if no member holds their generation anymore. Returns how many were marked.
fn mark_unrecoverable(change: &mut Change<'_>) -> usize {
    let (oldest, now) = (change.state.oldest_generation_held(), change.now());
    let reported = change.state.erasure.held.values().map(|held| held.destroyed_at);
    let since = reported.max().unwrap_or_default().max(now);
    let erased = change.state.subjects.iter().filter_map(|(person, subject)| {
        let erased = subject.erased.filter(|e| e.unrecoverable_since.is_none() && e.generation < oldest)?;
        let erased = Some(Erased { unrecoverable_since: Some(since), ..erased });
        Some((person.clone(), Subject { erased, ..subject.clone() }))
    });
    let erased: Vec<(PersonId, Subject)> = erased.collect();
    let count = erased.len();
    erased.into_iter().for_each(|(person, subject)| change.put_subject(person, subject));
    count
}

fn check_key(state: &State, key: &SubjectKey) -> Check {
    let generation = state.erasure.generation;
    ensure(generation > 0 && key.key.generation == generation, "generation", "is not the one in force")?;
    ensure(key.key.bytes.len() <= WRAPPED_BYTES_MAX, "key", "is too long")?;
    let owner = state.lookup.subject_of(key.key.id);
    let free = owner.is_none_or(|(tenant, id)| *tenant == key.tenant && *id == key.principal);
    ensure(free, "key", "is somebody else's")
}

fn ensure_encryption_supported(state: &State) -> Check {
    ensure(
        state.feature_level() >= limits::release_7::SIGNING,
        "feature_level",
        "is too low for personal data to be sealed",
    )
}
