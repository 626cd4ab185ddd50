//! Tests of when batches are made, sent and forgotten.

use only1mcp_domain::activity::{CallOutcome, Completion, NoticeKind};
use only1mcp_domain::ids::{Digest, TenantId};
use only1mcp_domain::time::TimestampMs;

use super::*;

fn begun(now: Instant) -> Batches {
    Batches::new(Recovered { incarnation: Incarnation(1), position: 0, batches: Vec::new() }, now)
}

fn notice(urgent: bool) -> Item {
    let record = Record::NodeNotice { kind: NoticeKind::Alarm, detail: "x".to_owned() };
    Item { record, urgent, progress: None }
}

/// Forms the batch that is due at `now`, writes it at `position` and returns its number.
fn journal(batches: &mut Batches, now: Instant, position: u64) -> u64 {
    let formed = batches.form(now, || false).unwrap();
    let sequence = formed.batch.sequence;
    batches.keep(formed, Some(position));
    batches.journaled();
    sequence
}

#[test]
fn urgent_records_go_at_once_and_others_linger() {
    let start = Instant::now();
    let mut batches = begun(start);
    batches.queue(notice(false), start);
    assert_eq!(batches.due_at(), Some(start + LINGER));
    assert!(batches.form(start + LINGER - Duration::from_nanos(1), || false).is_none());
    batches.queue(notice(true), start + Duration::from_millis(1));
    assert_eq!(batches.due_at(), Some(start));
    assert_eq!(batches.form(start + Duration::from_millis(1), || false).unwrap().records.len(), 2);
    assert_eq!(batches.due_at(), None);
}

/// Returns the batches after a round of `calls` urgent records that took `took`, and the end of that round.
fn after_round(calls: usize, took: Duration) -> (Batches, Instant) {
    let start = Instant::now();
    let mut batches = begun(start);
    (0..calls).for_each(|_| batches.queue(notice(true), start));
    let sequence = journal(&mut batches, start, 1);
    batches.next_to_send(start).unwrap();
    assert_eq!(batches.rest(start), (WakeBy::Nothing, Some(start + GATHER_TIME)));
    batches.applied(sequence, &[], start + took).unwrap();
    batches.forget_applied();
    (batches, start + took)
}

#[test]
fn a_batch_waits_for_company_only_after_a_busy_round() {
    let took = Duration::from_millis(1);
    for (round, waits) in [(*BATCH_TARGET.start() - 1, false), (*BATCH_TARGET.start(), true)] {
        let (mut batches, now) = after_round(round, took);
        let lingered = now - took + LINGER;
        assert_eq!(batches.rest(now), (WakeBy::Urgent(1), Some(lingered)));
        assert_eq!(batches.rest(lingered), (WakeBy::Any, None));
        batches.queue(notice(true), now);
        assert_eq!(batches.due_at(), Some(if waits { now + took } else { now }));
        (1..round).for_each(|_| batches.queue(notice(true), now));
        assert_eq!(batches.due_at(), Some(now));
    }
}

#[test]
fn the_wait_for_company_is_bounded_and_counts_from_the_busy_round() {
    let (mut batches, ended) = after_round(*BATCH_TARGET.end(), BATCH_TARGET_WAIT * 2);
    let limit = ended + BATCH_TARGET_WAIT;
    batches.queue(notice(true), limit - Duration::from_nanos(1));
    assert!(batches.form(limit - Duration::from_nanos(1), || false).is_none());
    assert!(batches.form(limit, || false).is_some());
}

#[test]
fn an_unjournaled_batch_has_none_before_it_and_none_behind_it() {
    let start = Instant::now();
    let (mut batches, later) = (begun(start), start + LINGER);
    batches.queue(notice(true), start);
    let formed = batches.form(start, || true).unwrap();
    assert!(!formed.needs_journal());
    batches.keep(formed, None);
    batches.next_to_send(start).unwrap();
    batches.queue(notice(true), start);
    assert!(batches.form(later, || false).is_none());
    batches.applied(1, &[], Instant::now()).unwrap();
    batches.forget_applied();
    assert!(batches.must_journal(&[], start + JOURNAL_INTERVAL));
    journal(&mut batches, later, 1);
    assert!(batches.must_journal(&[], later));
}

#[test]
fn one_batch_is_in_flight_until_several_wait() {
    let start = Instant::now();
    let mut batches = begun(start);
    let mut now = start;
    for position in 1..=2 {
        batches.queue(notice(true), now);
        now += Duration::from_millis(100);
        journal(&mut batches, now, position);
        assert_eq!(batches.next_to_send(now).is_some(), position == 1, "batch {position}");
    }
    batches.queue(notice(true), now);
    now += Duration::from_millis(100);
    journal(&mut batches, now, 3);
    let sent = batches.next_to_send(now).unwrap();
    assert_eq!(sent.batch.sequence, 2);
    assert!(sent.before.is_some(), "it follows the first");
    assert_eq!(batches.next_to_send(now).unwrap().batch.sequence, 3, "the cluster is known to be slow");
}

#[test]
fn batches_grow_while_earlier_ones_are_not_applied() {
    let start = Instant::now();
    let (mut batches, mut formed) = (begun(start), 0);
    for now in (0..1_000).map(|ms| start + Duration::from_millis(ms)) {
        batches.queue(notice(true), now);
        if batches.due_at().is_some_and(|due| due <= now) {
            formed += 1;
            journal(&mut batches, now, formed);
            while batches.next_to_send(now).is_some() {}
        }
    }
    assert!((20..=26).contains(&formed), "{formed} batches in a second");
}

/// INVARIANT: P1, P3 (a restart closes the call only if it finds its admission)
#[test]
fn the_journal_keeps_what_a_restart_needs() {
    let now = Instant::now();
    let mut batches = begun(now);
    assert_eq!(batches.needed_from(), 0);
    batches.open_calls.insert(CallId([1; 16]), 7);
    let end = Completion {
        call: CallId([1; 16]),
        tenant: TenantId::system(),
        outcome: CallOutcome::Success,
        result_digest: Digest::default(),
        result_bytes: 0,
        duration_ms: 0,
        observed_at: TimestampMs(1),
        charges: Vec::new(),
        cost: None,
        taken_out: Vec::new(),
        tokens: None,
        findings: Vec::new(),
        data: None,
        model: None,
    };
    batches.queue(Item { record: Record::Completion(end), urgent: true, progress: None }, now);
    let sequence = journal(&mut batches, now, 9);
    assert!(batches.next_to_send(now).is_some());
    assert_eq!(batches.needed_from(), 7, "the end is not applied yet");
    assert_eq!(batches.applied(sequence, &[], Instant::now()).unwrap().over, [CallId([1; 16])]);
    assert_eq!(batches.needed_from(), 9);
    batches.forget_applied();
    assert!(batches.is_idle() && batches.needed_from() == 9);
}
