//! Tests of the search with valid histories, and with invalid ones of the kinds that a faulty cluster produces.

use super::*;
use crate::linear::Level;

/// Returns an operation from `invoked` to `returned`; 0 means without an answer.
fn operation(act: Action, reply: Reply, invoked: u64, returned: u64) -> Operation {
    let at = |ms| At { ms, number: ms };
    let from = match act {
        Action::Read(Level::Local { staleness_ms_max }) => at(invoked.saturating_sub(staleness_ms_max)),
        _ => at(invoked),
    };
    let returned = (returned > 0).then_some(at(returned));
    Operation { process: "p".to_owned(), node: 1, act, invoked: at(invoked), from, returned, reply }
}

fn put(value: u64, invoked: u64, returned: u64) -> Operation {
    operation(Action::Put(value), if returned > 0 { Reply::Done } else { Reply::Unknown }, invoked, returned)
}

fn swap(from: u64, to: u64, reply: Reply, invoked: u64, returned: u64) -> Operation {
    operation(Action::Swap { from: Some(from), to }, reply, invoked, returned)
}

fn read(value: u64, invoked: u64, returned: u64) -> Operation {
    let found = (value > 0).then_some(value);
    operation(Action::Read(Level::Linearizable), Reply::Found(found), invoked, returned)
}

fn local(value: u64, invoked: u64, returned: u64) -> Operation {
    let act = Action::Read(Level::Local { staleness_ms_max: 100 });
    operation(act, Reply::Found((value > 0).then_some(value)), invoked, returned)
}

#[track_caller]
fn assert_linearizable(history: &[Operation]) {
    assert_eq!(search(history), Verdict::Linearizable);
}

#[track_caller]
fn assert_not_linearizable(history: &[Operation]) {
    assert!(matches!(search(history), Verdict::Not(..)), "passed for right: {history:?}");
}

#[test]
fn sequential_operations_are_linearizable() {
    assert_linearizable(&[]);
    assert_linearizable(&[read(0, 1, 2), put(1, 3, 4), read(1, 5, 6), put(2, 7, 8), read(2, 9, 10)]);
    assert_not_linearizable(&[read(7, 1, 2)]);
}

#[test]
fn reads_during_a_write_see_either_but_never_go_back() {
    assert_linearizable(&[put(1, 1, 2), put(2, 3, 20), read(1, 4, 5), read(2, 6, 7), read(2, 8, 9)]);
    assert_not_linearizable(&[put(1, 1, 2), put(2, 3, 20), read(2, 4, 5), read(1, 6, 7)]);
}

#[test]
fn a_stale_read_is_detected() {
    assert_not_linearizable(&[put(1, 1, 2), put(2, 3, 4), read(1, 5, 6)]);
}

#[test]
fn a_lost_write_is_detected() {
    assert_not_linearizable(&[put(1, 1, 2), read(0, 3, 4)]);
    assert_not_linearizable(&[put(1, 1, 2), put(2, 3, 4), read(2, 5, 6), read(1, 7, 8)]);
}

/// A retried write took effect twice, and overwrote another client's write in between.
#[test]
fn repeated_write_is_detected() {
    assert_not_linearizable(&[put(1, 1, 4), put(2, 5, 6), read(1, 7, 8)]);
    assert_not_linearizable(&[put(1, 1, 0), read(1, 2, 3), put(2, 4, 5), read(2, 6, 7), read(1, 8, 9)]);
}

#[test]
fn unanswered_write_takes_effect_late_or_never() {
    assert_linearizable(&[put(1, 1, 2), put(2, 3, 0), read(1, 4, 5), read(1, 6, 7)]);
    assert_linearizable(&[put(1, 1, 2), put(2, 3, 0), read(1, 4, 5), read(2, 6, 7)]);
    assert_not_linearizable(&[put(1, 1, 2), read(2, 3, 4), put(2, 5, 0)]);
}

#[test]
fn only_one_of_two_swaps_wins() {
    let both = |second| [put(1, 1, 2), swap(1, 2, Reply::Done, 3, 9), swap(1, 3, second, 4, 10)];
    assert_linearizable(&both(Reply::Refused));
    assert_not_linearizable(&both(Reply::Done));
    assert_not_linearizable(&[put(1, 1, 2), swap(1, 2, Reply::Refused, 3, 4)]);
    assert_linearizable(&[put(1, 1, 2), swap(1, 2, Reply::Unknown, 3, 0), read(1, 4, 5), read(2, 6, 7)]);
    assert_linearizable(&[put(1, 1, 2), swap(1, 2, Reply::Unknown, 3, 0), put(3, 4, 5), read(3, 6, 7)]);
    assert_linearizable(&[swap(1, 2, Reply::Unknown, 1, 0), put(1, 2, 3), read(1, 4, 5), read(2, 6, 7)]);
    assert_not_linearizable(&[
        put(1, 1, 2),
        swap(1, 2, Reply::Unknown, 3, 0),
        put(3, 4, 5),
        read(3, 6, 7),
        read(2, 8, 9),
    ]);
}

#[test]
fn a_local_read_is_stale_within_its_bound_only() {
    assert_linearizable(&[put(1, 1, 2), put(2, 300, 301), local(1, 400, 402)]);
    assert_not_linearizable(&[put(1, 1, 2), put(2, 300, 301), local(1, 402, 403)]);
    assert_linearizable(&[put(1, 1, 2), put(2, 300, 301), local(2, 402, 403)]);
}

/// The verdict contains the operations that could not be placed.
#[test]
fn verdict_contains_the_operations_that_do_not_fit() {
    let Verdict::Not(stuck, value) = search(&[put(1, 1, 2), put(2, 3, 4), read(1, 5, 6)]) else {
        panic!("passed for right");
    };
    assert_eq!((stuck, value), (vec![read(1, 5, 6)], Some(2)));
}

/// Each write without an answer doubles the number of positions, unless visited ones are remembered.
#[test]
fn many_unanswered_writes_are_judged() {
    let mut history: Vec<Operation> = (1..=9).map(|value| put(value, value, 0)).collect();
    history.extend((0..60).map(|n| put(100 + n, 100 + 10 * n, 105 + 10 * n)));
    history.extend((0..60).map(|n| read(100 + n, 106 + 10 * n, 108 + 10 * n)));
    assert_linearizable(&history);
    history.push(read(100, 2_000, 2_001));
    assert!(matches!(search(&history), Verdict::Not(..) | Verdict::TooHard));
}

/// Forty unread writes without an answer would give two to the power of forty positions.
#[test]
fn unread_unanswered_writes_are_judged_quickly() {
    let unseen = (1..=40).map(|value| put(value, value, 0));
    let answered =
        [put(100, 50, 51), read(100, 52, 53), read(7, 54, 55), put(101, 56, 57), read(101, 58, 59)];
    let mut history: Vec<Operation> = unseen.chain(answered).collect();
    assert_linearizable(&history);
    history.push(read(100, 60, 61));
    assert_not_linearizable(&history);
}

#[test]
fn unanswered_write_may_explain_a_swaps_result() {
    assert_linearizable(&[put(1, 1, 2), put(2, 3, 0), swap(1, 5, Reply::Refused, 4, 6), read(2, 7, 8)]);
    assert_linearizable(&[put(1, 1, 2), put(2, 3, 0), swap(2, 5, Reply::Done, 4, 6), read(5, 7, 8)]);
    assert_linearizable(&[put(1, 1, 2), put(2, 3, 0), swap(2, 3, Reply::Unknown, 4, 0), read(3, 7, 8)]);
    assert_not_linearizable(&[put(1, 1, 2), put(2, 7, 0), swap(1, 5, Reply::Refused, 4, 6)]);
}
