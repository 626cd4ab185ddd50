//! Applies the nodes' activity batches: in order, each once, with every record checked again against the current state.

use only1mcp_domain::activity::{
    Admission, Batch, ItemKind, Record, RecordApplied, Unauthenticated, keeps_open_calls,
};
use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::ids::{ApiKeyId, AuditIndex, Digest, Incarnation, NodeId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{NodeRole, SealMode};
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::state::{BatchSeen, NodeActivity, Versioned};
use only1mcp_domain::time::TimestampMs;

use crate::audit::Report;
use crate::change::Change;
use crate::data_event::{self, with_data};
use crate::kinds::exposure;
use crate::member::not_found;
use crate::people::run;
use crate::validate::{Check, ensure, invalid, list_of};
use crate::{
    activity_event as event, approvals, cost, delivered_tokens, grant_usage, key_event, ledger, open_calls,
    recheck,
};

/// The longest exposed name: an upstream's id, two underscores, and the item's own name or address.
const ITEM_BYTES_MAX: usize = limits::SLUG_BYTES_MAX + 2 + limits::RESOURCE_URI_BYTES_MAX;

/// Opens a new incarnation of the node's journal, fences the one before and returns its last sequence. The window of
/// applied batches stays: a node may crash before its journal records this opening, and at its next start it learns
/// from the window what was posted.
/// INVARIANT: P3
pub(super) fn open_incarnation(change: &mut Change<'_>, node: NodeId) -> Result<Report, Rejection> {
    refuse_removed(change, node)?;
    let old = change.state.activity.get(&node).cloned().unwrap_or_default();
    let incarnation = Incarnation(change.log_index.max(old.incarnation.0.saturating_add(1)));
    let last_sequence = old.last_sequence;
    let opened = NodeActivity {
        incarnation,
        window: old.window,
        unjournaled: old.unjournaled,
        ..NodeActivity::default()
    };
    change.put_activity(node, opened);
    ledger::free_permits(change, node);
    Ok(Report::silent().answering(Outcome::IncarnationOpened { incarnation, last_sequence }))
}

pub(super) fn seal_journal(change: &mut Change<'_>, node: NodeId) -> Result<Report, Rejection> {
    refuse_removed(change, node)?;
    let old = change.state.activity.get(&node).cloned().unwrap_or_default();
    let last_sequence = old.last_sequence.to_string();
    change.put_activity(node, NodeActivity { journal_closed: true, ..old });
    Ok(Report::changed(None, None).detail("last_sequence", last_sequence))
}

/// Applies a batch if its sequence is the next one of the open incarnation. A duplicate is answered; every other batch
/// is refused. INVARIANT: P3
pub(super) fn apply_batch(change: &mut Change<'_>, batch: &Batch) -> Result<Report, Rejection> {
    refuse_removed(change, batch.node)?;
    let activity = change.state.activity.get(&batch.node).cloned().unwrap_or_default();
    if activity.incarnation != batch.incarnation || activity.incarnation == Incarnation::default() {
        return Err(Rejection::Fenced { incarnation: activity.incarnation.0 });
    }
    ensure(batch.sequence > 0, "sequence", "is zero")?;
    #[cfg(feature = "mutants")]
    if batch.sequence == activity.last_sequence
        && only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::BatchTwice)
    {
        let records = (0..).zip(&batch.records);
        let records =
            records.map(|(ordinal, record)| apply_record(change, batch.node, record, ordinal)).collect();
        return Ok(Report::silent().answering(Outcome::BatchApplied { records }));
    }
    if batch.sequence <= activity.last_sequence {
        return first_index_of_duplicate(&activity, batch)
            .map(|first| Report::silent().answering(Outcome::BatchDuplicate { first_index: first.0 }));
    }
    let expected = activity.last_sequence.saturating_add(1);
    #[cfg(feature = "mutants")]
    let expected = if only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::GapAccepted) {
        batch.sequence
    } else {
        expected
    };
    if batch.sequence != expected {
        return Err(Rejection::Gap { expected, found: batch.sequence });
    }
    ensure(!activity.journal_closed, "batch", "comes after the journal was sealed")?;
    // A call may have been admitted before a rewind.
    let latest = change.state.clock.rewinds.0.iter().fold(change.now(), |at, rewind| at.max(rewind.from));
    check(batch, change.state.feature_level(), latest)?;
    let is_known = change.state.feature_level() >= limits::release_17::ALONE;
    ensure(is_known || !keeps_open_calls(&batch.records), "batch", "needs a higher feature level")?;

    let first_index = AuditIndex(change.state.chain.index.0.saturating_add(1));
    remember_batch(change, batch, activity, first_index);
    open_calls::follow(change, batch);
    let records = (0..).zip(&batch.records);
    let records =
        records.map(|(ordinal, record)| apply_record(change, batch.node, record, ordinal)).collect();
    Ok(Report::silent().answering(Outcome::BatchApplied { records }))
}

fn refuse_removed(change: &Change<'_>, node: NodeId) -> Check {
    let record = change.state.nodes.get(&node).map(|record| &record.value).ok_or_else(|| not_found(node))?;
    match record.role {
        NodeRole::Learner | NodeRole::Voter => Ok(()),
        NodeRole::Removed => Err(Rejection::NodeBarred { name: record.name.clone() }),
    }
}

/// Returns the first audit index of a batch that was applied before, or 0 if that is forgotten.
fn first_index_of_duplicate(activity: &NodeActivity, batch: &Batch) -> Result<AuditIndex, Rejection> {
    // The window holds the latest sequences without gaps, oldest first.
    let age = activity.last_sequence.saturating_sub(batch.sequence);
    let age = usize::try_from(age).unwrap_or(usize::MAX);
    let at = activity.window.len().checked_sub(1).and_then(|last| last.checked_sub(age));
    let seen = at.and_then(|at| activity.window.get(at)).filter(|seen| seen.sequence == batch.sequence);
    match seen {
        Some(seen) if seen.digest != batch.digest => {
            Err(Rejection::BatchMismatch { sequence: batch.sequence })
        }
        Some(seen) => Ok(seen.first_index),
        None => Ok(AuditIndex(0)),
    }
}

fn remember_batch(
    change: &mut Change<'_>,
    batch: &Batch,
    mut activity: NodeActivity,
    first_index: AuditIndex,
) {
    let Batch { node, incarnation, sequence, digest, .. } = *batch;
    let seen = BatchSeen { incarnation, sequence, digest, first_index };
    activity.last_sequence = sequence;
    activity.unjournaled = match batch.records.first() {
        Some(Record::Alone { journaled: false }) => activity.unjournaled.saturating_add(1),
        _ => 0,
    };
    activity.window.push_back(seen);
    while activity.window.len() > limits::BATCH_WINDOW_MAX {
        if let Some(oldest) = activity.window.pop_front() {
            change.erase_batch_row(node, &oldest);
        }
    }
    change.put_batch_row(node, seen);
    change.put_activity(node, activity);
}

/// Checks every record. One bad record refuses the whole batch.
fn check(batch: &Batch, level: u32, now: TimestampMs) -> Check {
    list_of("records", batch.records.len(), limits::BATCH_RECORDS_MAX)?;
    batch.records.iter().try_for_each(|record| match record {
        Record::Admission(admission) => {
            check_item(&admission.item)?;
            ensure(!admission.role_path.is_empty(), "role_path", "is empty")?;
            list_of("role_path", admission.role_path.len(), limits::ROLE_DEPTH_MAX)?;
            let accounts = admission.holds.len().saturating_add(admission.counts.len());
            list_of("counts", accounts, limits::CALL_ACCOUNTS_MAX)?;
            list_of("approvals", admission.rules.approvals.len(), limits::APPROVALS_PER_PRINCIPAL_MAX)?;
            list_of("conditional", admission.rules.conditional.len(), limits::RULES_OF_CALL_MAX)?;
            list_of("observed", admission.rules.observed.len(), limits::RULES_OF_CALL_MAX)?;
            list_of("findings", admission.rules.findings.len(), limits::FINDINGS_MAX)?;
            list_of("provider_tools", admission.rules.provider_tools.len(), limits::PROVIDER_TOOLS_MAX)?;
            for access in &admission.rules.provider_tools {
                ensure(access.tool.len() <= limits::PROVIDER_TOOL_BYTES_MAX, "tool", "is too long")?;
                list_of("role_path", access.role_path.len(), limits::ROLE_DEPTH_MAX)?;
            }
            data_event::check(admission.rules.data.as_deref())?;
            list_of("tags", admission.tags.len(), limits::COST_TAGS_MAX)?;
            let owner = admission.owner.iter().flat_map(|owner| [&owner.cost_center, &owner.team]);
            ensure(owner.map(String::len).all(|len| len <= limits::LABEL_BYTES_MAX), "owner", "is too long")?;
            list_of("holds", admission.holds.len(), limits::CALL_ACCOUNTS_MAX)
        }
        Record::Refusal(refusal) => {
            ensure(refusal.count > 0, "count", "is zero")?;
            list_of("findings", refusal.findings.len(), limits::FINDINGS_MAX)?;
            let fits = only1mcp_domain::erasable::caller_text_fits(level, &refusal.item, ITEM_BYTES_MAX);
            if fits { Ok(()) } else { check_item(&refusal.item) }
        }
        Record::Unauthenticated(failures) => {
            list_of("sources", failures.sources.len(), Unauthenticated::SOURCES_MAX)
        }
        Record::Completion(completion) => {
            list_of("charges", completion.charges.len(), limits::CALL_ACCOUNTS_MAX)?;
            list_of("taken_out", completion.taken_out.len(), limits::TAKEN_OUT_MAX)?;
            list_of("findings", completion.findings.len(), limits::FINDINGS_MAX)?;
            data_event::check(completion.data.as_deref())?;
            cost::check(completion, now)
        }
        Record::Delivered(delivered) => delivered_tokens::check(delivered, level, now),
        Record::Ask(ask) => list_of("parts", ask.parts.len(), limits::ASK_PARTS_MAX),
        Record::Return(parts) => list_of("parts", parts.len(), limits::ASK_PARTS_MAX),
        Record::AuditRead(read) => ensure(read.count > 0, "count", "is zero"),
        Record::Restarted { .. }
        | Record::Alone { .. }
        | Record::SettledThrough(_)
        | Record::SessionOpened(_)
        | Record::SessionClosed(_)
        | Record::KeyUsed { .. }
        | Record::NodeNotice { .. } => Ok(()),
    })
}

pub(super) fn check_item(item: &str) -> Check {
    if item.len() <= ITEM_BYTES_MAX {
        return Ok(());
    }
    Err(invalid("item", format!("has {} bytes; at most {ITEM_BYTES_MAX} are allowed", item.len())))
}

fn apply_record(change: &mut Change<'_>, node: NodeId, record: &Record, ordinal: u32) -> RecordApplied {
    let silent = RecordApplied { audit: None, revoked_in_flight: false };
    // The hash is filled in when the event is linked.
    let recorded = |index: AuditIndex| RecordApplied { audit: Some((index, Digest::default())), ..silent };
    let event = match record {
        Record::Admission(admission) => {
            let standing = standing(change, admission);
            let revoked_in_flight = standing == event::AuthorityStatus::Revoked;
            if standing == event::AuthorityStatus::Stands {
                approvals::use_up(change, admission);
                grant_usage::record_call(change, admission);
            }
            run::count_admission(change, admission);
            let event = event::admission(change, node, admission, standing);
            if !revoked_in_flight {
                exposure::record(change, admission);
            }
            let index = change.seal(&with_data(event, admission.rules.data.as_deref()));
            return RecordApplied { revoked_in_flight, ..recorded(index) };
        }
        Record::Completion(completion) => {
            let posted = ledger::charge(change, node, completion);
            run::count_completion(change, completion);
            let over = cost::count_usage(change, completion);
            let event = event::completion(change, node, completion, &over);
            let event = with_data(event, completion.data.as_deref());
            let index = change.seal(&event);
            cost::record_call(change, node, completion, &posted, index);
            ledger::report_postings(change, node, completion, &posted);
            return recorded(index);
        }
        Record::Delivered(delivered) => return recorded(delivered_tokens::apply(change, node, delivered)),
        Record::Ask(ask) => {
            ledger::lend_or_queue(change, node, ask, ordinal);
            return silent;
        }
        Record::Return(parts) => {
            ledger::return_allowances(change, node, parts);
            return silent;
        }
        Record::Restarted { complete } => {
            let forfeits = ledger::settle_restart(change, node, *complete);
            if forfeits.is_empty() {
                return silent;
            }
            event::unattributed(change, node, &forfeits)
        }
        Record::SettledThrough(at) => {
            ledger::set_settled_through(change, node, *at);
            return silent;
        }
        Record::Alone { .. } => return silent,
        Record::Refusal(refusal) if refusal.kind == ItemKind::ApiKey => {
            key_event::refused(change, node, refusal)
        }
        Record::Refusal(refusal) => {
            run::count_refusal(change, refusal);
            event::refusal(change, node, refusal)
        }
        Record::SessionOpened(session) => event::session(change, node, session, true),
        Record::SessionClosed(session) => event::session(change, node, session, false),
        Record::Unauthenticated(failures) => event::unauthenticated(change, node, failures),
        Record::NodeNotice { kind, detail } => event::notice(change, node, *kind, detail),
        Record::AuditRead(read) => {
            grant_usage::record_read(change, read);
            event::audit_read(change, node, read)
        }
        Record::KeyUsed { key, at } => {
            // A login is not idle while one of its runs works.
            let root = change.state.root_key(key).clone();
            let resumed = (root != *key).then(|| record_key_use(change, node, &root, *at)).flatten();
            let Some(event) = record_key_use(change, node, key, *at).or(resumed) else { return silent };
            event
        }
    };
    recorded(change.seal(&event))
}

/// Checks whether the admission is still authorized. INVARIANT: P4
fn standing(change: &Change<'_>, admission: &Admission) -> event::AuthorityStatus {
    #[cfg(feature = "mutants")]
    if only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::NoRevokedInFlight) {
        return event::AuthorityStatus::Stands;
    }
    if !approvals::are_open(change.state, admission) || exposure::has_grown(change.state, admission) {
        return event::AuthorityStatus::Revoked;
    }
    if recheck::stands(change.state, admission) {
        return event::AuthorityStatus::Stands;
    }
    match admission.mode {
        // In this mode the response may have left the node before this entry.
        SealMode::Journaled => event::AuthorityStatus::RevokedLate,
        SealMode::Sealed | SealMode::BeforeDispatch | SealMode::Completion => event::AuthorityStatus::Revoked,
    }
}

/// Records when a key was last used: never later than log time, whatever the node's clock says, and never backwards.
/// Returns an event if the key had been idle for long.
fn record_key_use(
    change: &mut Change<'_>,
    node: NodeId,
    key: &ApiKeyId,
    at: TimestampMs,
) -> Option<AuditEvent> {
    let at = at.min(change.now());
    let minute = TimestampMs(at.0 - at.0 % limits::KEY_USE_PRECISION_MS);
    let record = change.state.api_keys.get(key).cloned()?;
    if record.value.last_used_at.is_some_and(|last| last >= minute) {
        return None;
    }
    let event = key_event::resumed(change, node, &record.value, at);
    let mut value = record.value;
    value.last_used_at = Some(minute);
    change.put_unchanged(Versioned { revision: record.revision, value });
    event
}
