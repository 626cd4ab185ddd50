//! Searches for an order of operations in which one register would have given a history's answers, each at an instant
//! between request and answer.
//!
//! Source: Wing and Gong, "Testing and verifying concurrent objects" (1993), for the search; Lowe, "Testing for
//! linearizability" (2017), for remembering visited positions. Reads, and writes that change nothing, are placed as
//! soon as they fit, because they cannot block others.

use std::collections::BTreeSet;

use super::history::{Action, At, Operation, Reply};

/// The number of positions to visit before a history counts as too hard to judge.
const POSITIONS_MAX: usize = 100_000;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    Linearizable,
    /// The operations of which none can come next, at the position where most were placed, and the register's value
    /// there.
    Not(Vec<Operation>, Option<u64>),
    TooHard,
}

/// A position of the search: the operations placed so far, and the register's value after them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    placed: Vec<u64>,
    count: usize,
    value: Option<u64>,
}

impl Position {
    fn has(&self, at: usize) -> bool {
        self.placed.get(at / 64).is_some_and(|word| word & (1 << (at % 64)) != 0)
    }

    fn with(&self, at: usize, value: Option<u64>) -> Self {
        let mut next = Self { value, count: self.count.saturating_add(1), ..self.clone() };
        if let Some(word) = next.placed.get_mut(at / 64) {
            *word |= 1 << (at % 64);
        }
        next
    }
}

/// Judges the history of a register that is empty at first.
pub fn search(history: &[Operation]) -> Verdict {
    let mut operations = history.to_vec();
    operations.sort_by_key(|operation| operation.from);
    let words = operations.len().div_ceil(64);
    let mut waiting = vec![Position { placed: vec![0; words], count: 0, value: None }];
    let mut visited: BTreeSet<Position> = BTreeSet::new();
    let mut deepest: Option<Position> = None;
    while let Some(position) = waiting.pop() {
        let position = settle(position, &operations);
        let must = |at: usize, operation: &Operation| operation.returned.is_some() && !position.has(at);
        if !operations.iter().enumerate().any(|(at, operation)| must(at, operation)) {
            return Verdict::Linearizable;
        }
        if visited.contains(&position) {
            continue;
        }
        if visited.len() >= POSITIONS_MAX {
            return Verdict::TooHard;
        }
        if deepest.as_ref().is_none_or(|deepest| deepest.count < position.count) {
            deepest = Some(position.clone());
        }
        // The last position pushed is tried first. Operations with an answer come first, in the order of their answers.
        let mut next: Vec<_> = candidates(&position, &operations).collect();
        next.sort_by_key(|(_, operation)| {
            std::cmp::Reverse((operation.returned.is_none(), operation.returned))
        });
        let steps = next.iter().filter_map(|(at, operation)| {
            let value = step(position.value, operation)?;
            let is_relevant = operation.returned.is_some()
                || next.iter().any(|(_, other)| depends(other, position.value, value));
            is_relevant.then(|| position.with(*at, value))
        });
        waiting.extend(steps);
        visited.insert(position);
    }
    let Some(deepest) = deepest else { return Verdict::Linearizable };
    let stuck = candidates(&deepest, &operations).map(|(_, operation)| operation.clone()).collect();
    Verdict::Not(stuck, deepest.value)
}

/// Places every operation that fits and does not change the value.
fn settle(mut position: Position, operations: &[Operation]) -> Position {
    loop {
        let value = position.value;
        let idle = candidates(&position, operations)
            .filter(|(_, operation)| operation.returned.is_some())
            .find(|(_, operation)| step(value, operation).is_some_and(|after| after == value));
        let Some((at, _)) = idle else { return position };
        position = position.with(at, value);
    }
}

/// Returns the operations that may come next: no unplaced operation was answered before they could take effect.
fn candidates<'a>(
    position: &Position,
    operations: &'a [Operation],
) -> impl Iterator<Item = (usize, &'a Operation)> + use<'a> {
    let left: Vec<(usize, &Operation)> =
        operations.iter().enumerate().filter(|(at, _)| !position.has(*at)).collect();
    let first: Option<At> = left.iter().filter_map(|(_, operation)| operation.returned).min();
    left.into_iter().filter(move |(_, operation)| first.is_none_or(|first| operation.from <= first))
}

/// Whether the operation fits where the register holds `after`, but not where it holds `before`. A write with an
/// unknown result is placed right before such an operation, because it may take effect arbitrarily late. If it is
/// overwritten without being read, it need not be placed.
fn depends(operation: &Operation, before: Option<u64>, after: Option<u64>) -> bool {
    match (operation.act, operation.reply) {
        (Action::Read(_), Reply::Found(found)) => found == after,
        (Action::Swap { from, .. }, Reply::Done | Reply::Unknown) => from == after,
        (Action::Swap { from, .. }, Reply::Refused) => from == before,
        (Action::Put(_) | Action::Swap { .. } | Action::Read(_), _) => false,
    }
}

/// Returns the register's value after the operation; `None` if the answer does not fit.
fn step(value: Option<u64>, operation: &Operation) -> Option<Option<u64>> {
    match (operation.act, operation.reply) {
        (Action::Put(to), Reply::Done | Reply::Unknown) => Some(Some(to)),
        // An operation without effect may also stay unplaced.
        (Action::Swap { from, to }, Reply::Done | Reply::Unknown) => (value == from).then_some(Some(to)),
        (Action::Swap { from, .. }, Reply::Refused) => (value != from).then_some(value),
        (Action::Read(_), Reply::Found(found)) => (value == found).then_some(value),
        (Action::Put(_) | Action::Swap { .. } | Action::Read(_), _) => None,
    }
}

#[cfg(test)]
mod tests;
