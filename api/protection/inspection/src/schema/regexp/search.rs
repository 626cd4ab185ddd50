//! Runs a program. Each automaton reads the text once, and enters each state at most once for each character.

use std::collections::VecDeque;

use super::class::{LINE_ENDS, WORD};
use super::parse::Assertion;
use super::program::{Automaton, Program, State};

struct Search<'s> {
    program: &'s Program,
    text: &'s str,
    /// For each lookaround, one bit for each byte offset: whether it matches there.
    tables: Vec<Vec<u8>>,
    steps_left: &'s mut usize,
}

impl Program {
    /// Whether it matches anywhere in `text`; `None` if the steps run out.
    pub(in crate::schema) fn is_match(&self, text: &str, steps_left: &mut usize) -> Option<bool> {
        let mut search = Search { program: self, text, tables: Vec::new(), steps_left };
        for lookaround in &self.lookarounds {
            search.spend(text.len() / 64)?;
            let mut table = vec![0u8; text.len() / 8 + 1];
            search.run(lookaround, &mut |at| {
                if let Some(bits) = table.get_mut(at / 8) {
                    *bits |= 1 << (at % 8);
                }
                false
            })?;
            search.tables.push(table);
        }
        search.run(&self.main, &mut |_| true)
    }
}

impl Search<'_> {
    fn spend(&mut self, steps: usize) -> Option<()> {
        *self.steps_left = self.steps_left.checked_sub(steps)?;
        Some(())
    }

    /// Calls `is_done` with each offset at which a match ends, until that returns true. Returns whether it did.
    fn run(&mut self, automaton: &Automaton, is_done: &mut dyn FnMut(usize) -> bool) -> Option<bool> {
        let Automaton { ref states, start, counters, is_reversed } = *automaton;
        self.spend(16 + states.len() / 16 + counters / 2)?;
        let (mut at, edge) =
            if is_reversed { (self.text.len(), Assertion::End) } else { (0, Assertion::Start) };
        let is_anchored = matches!(states.get(start)?, State::Assert { assertion, .. } if *assertion == edge);
        // A position counts the characters that were read, from 1.
        let (mut chars, mut position) = (self.text.chars(), 1);
        let (mut entered_at, mut counters) = (vec![0; states.len()], vec![Counter::default(); counters]);
        let (mut entering, mut waiting, mut reading) = (vec![start], Vec::new(), Vec::new());
        loop {
            while let Some(id) = entering.pop() {
                self.spend(1)?;
                if std::mem::replace(entered_at.get_mut(id)?, position) == position {
                    continue;
                }
                match *states.get(id)? {
                    State::Match if is_done(at) => return Some(true),
                    State::Match => {}
                    State::Char { .. } => waiting.push(id),
                    State::Counted { min, counter, next, .. } => {
                        let Counter(entries) = counters.get_mut(counter)?;
                        waiting.extend(entries.is_empty().then_some(id));
                        entries.push_back(position);
                        entering.extend((min == 0).then_some(next));
                    }
                    State::Assert { assertion, next } => {
                        entering.extend(self.holds(assertion, at)?.then_some(next))
                    }
                    State::Split(one, other) => entering.extend([one, other]),
                }
            }
            let read = if is_reversed { chars.next_back() } else { chars.next() };
            let Some(c) = read.filter(|_| !is_anchored || !waiting.is_empty()) else { return Some(false) };
            at = if is_reversed { at - c.len_utf8() } else { at + c.len_utf8() };
            position += 1;
            self.spend(waiting.len())?;
            std::mem::swap(&mut waiting, &mut reading);
            let fits = |class: usize| self.program.classes.get(class).is_some_and(|class| class.contains(c));
            while let Some(id) = reading.pop() {
                match *states.get(id)? {
                    State::Char { class, next } => entering.extend(fits(class).then_some(next)),
                    State::Counted { class, min, max, counter, next } if fits(class) => {
                        if let Some(longest) = counters.get_mut(counter)?.advance(position, min, max) {
                            waiting.push(id);
                            entering.extend((longest >= min).then_some(next));
                        }
                    }
                    State::Counted { counter, .. } => counters.get_mut(counter)?.0.clear(),
                    State::Match | State::Assert { .. } | State::Split(..) => {}
                }
            }
            entering.extend((!is_anchored).then_some(start));
        }
    }

    fn holds(&self, assertion: Assertion, at: usize) -> Option<bool> {
        let (before, after) = self.text.split_at_checked(at)?;
        let among = |ranges: &'static [(char, char)]| {
            move |c: char| ranges.iter().any(|(start, end)| (*start..=*end).contains(&c))
        };
        Some(match assertion {
            Assertion::Start => before.is_empty(),
            Assertion::End => after.is_empty(),
            Assertion::LineStart => before.is_empty() || before.ends_with(among(LINE_ENDS)),
            Assertion::LineEnd => after.is_empty() || after.starts_with(among(LINE_ENDS)),
            Assertion::WordBoundary(wanted) => {
                (before.ends_with(among(WORD)) != after.starts_with(among(WORD))) == wanted
            }
            Assertion::Lookaround { index, must_match } => {
                (self.tables.get(index)?.get(at / 8)? & (1 << (at % 8)) != 0) == must_match
            }
        })
    }
}

/// The positions at which paths entered a repeated class, oldest first.
#[derive(Clone, Default)]
struct Counter(VecDeque<usize>);

impl Counter {
    /// Returns the most repetitions of a remaining path. Of the paths that have reached `min`, the youngest suffices.
    fn advance(&mut self, position: usize, min: usize, max: usize) -> Option<usize> {
        while position - self.0.front()? > max || self.0.get(1).is_some_and(|entry| position - entry >= min) {
            self.0.pop_front();
        }
        Some(position - self.0.front()?)
    }
}
