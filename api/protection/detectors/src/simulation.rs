//! Runs an NFA over a text for one match after another, and counts its steps.
//!
//! The threads that outranked a final match have all failed later. The next search inherits them, so that a new thread
//! which reaches one of their states is dropped at once instead of reading the same text again.

use std::ops::Range;

use regex_automata::nfa::thompson::{NFA, State};
use regex_automata::util::primitives::StateID;

/// The states that may be visited for each byte of the text. Usual patterns need fewer than 20.
const STEPS_PER_BYTE: usize = 128;

pub(crate) struct Exhausted;

#[derive(Clone, Copy)]
struct Thread {
    state: StateID,
    /// Where its match would start, or `None` if it is known to fail.
    start: Option<usize>,
}

pub(crate) struct Simulation<'a> {
    nfa: &'a NFA,
    text: &'a str,
    steps: usize,
    /// For each state, the last round that visited it. A round handles one position.
    visited: Vec<usize>,
    round: usize,
    stack: Vec<StateID>,
    /// The threads that outranked the last match, and where it ended.
    failed: Vec<Thread>,
    failed_at: usize,
}

impl<'a> Simulation<'a> {
    pub(crate) fn new(nfa: &'a NFA, text: &'a str) -> Self {
        let visited = vec![0; nfa.states().len()];
        Self { nfa, text, steps: 0, visited, round: 0, stack: Vec::new(), failed: Vec::new(), failed_at: 0 }
    }

    /// Returns the leftmost match from `from` on, which must not lie before the end of the previous match.
    pub(crate) fn find_from(&mut self, from: usize) -> Result<Option<Range<usize>>, Exhausted> {
        let first = if self.failed.is_empty() { from } else { self.failed_at };
        let (mut arrived, mut threads, mut best) = (self.failed.clone(), Vec::new(), None);
        for at in first..=self.text.len() {
            if best.is_none() && at >= from && self.text.is_char_boundary(at) {
                arrived.push(Thread { state: self.nfa.start_anchored(), start: Some(at) });
            }
            self.round += 1;
            if let Some(start) = arrived.drain(..).find_map(|thread| self.expand(thread, at, &mut threads)) {
                (best, self.failed_at) = (Some(start..at), at);
                self.failed.clear();
                self.failed.extend(threads.iter().map(|thread| Thread { start: None, ..*thread }));
            }
            if self.steps > STEPS_PER_BYTE * self.text.len() {
                return Err(Exhausted);
            }
            arrived.extend(threads.drain(..).filter_map(|thread| self.advance(thread, at)));
            if best.is_some() && arrived.iter().all(|thread| thread.start.is_none()) {
                break;
            }
        }
        Ok(best)
    }

    /// Adds the states that `thread` reaches without reading, by rank. Stops at a match, and returns its start.
    fn expand(&mut self, thread: Thread, at: usize, threads: &mut Vec<Thread>) -> Option<usize> {
        self.stack.clear();
        self.stack.push(thread.state);
        while let Some(state) = self.stack.pop() {
            self.steps += 1;
            if std::mem::replace(self.visited.get_mut(state.as_usize())?, self.round) == self.round {
                continue;
            }
            match self.nfa.state(state) {
                State::ByteRange { .. } | State::Sparse(_) | State::Dense(_) => {
                    threads.push(Thread { state, ..thread })
                }
                State::Look { look, next } => {
                    self.stack.extend(
                        self.nfa.look_matcher().matches(*look, self.text.as_bytes(), at).then_some(*next),
                    );
                }
                State::Union { alternates } => self.stack.extend(alternates.iter().rev()),
                State::BinaryUnion { alt1, alt2 } => self.stack.extend([alt2, alt1]),
                State::Capture { next, .. } => self.stack.push(*next),
                State::Fail => {}
                State::Match { .. } => return thread.start,
            }
        }
        None
    }

    fn advance(&self, thread: Thread, at: usize) -> Option<Thread> {
        let byte = *self.text.as_bytes().get(at)?;
        let state = match self.nfa.state(thread.state) {
            State::ByteRange { trans } => trans.matches_byte(byte).then_some(trans.next),
            State::Sparse(transitions) => transitions.matches_byte(byte),
            State::Dense(transitions) => transitions.matches_byte(byte),
            _ => None,
        }?;
        Some(Thread { state, ..thread })
    }
}
