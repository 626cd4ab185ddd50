//! Compiles a pattern into nondeterministic automata: one for each lookaround, and one for the whole.

use super::class::Class;
use super::parse::{Assertion, Node, Parser};

/// Of one pattern. Units: its bytes, the ranges of its named classes, and its nodes after groups are repeated.
const SIZE_MAX: usize = 100_000;

pub(in crate::schema) struct Program {
    pub(super) classes: Vec<Class>,
    pub(super) lookarounds: Vec<Automaton>,
    pub(super) main: Automaton,
}

pub(super) struct Automaton {
    pub(super) states: Vec<State>,
    pub(super) start: usize,
    pub(super) counters: usize,
    /// It reads from the end of the text. That finds all positions at which a lookahead holds, in one pass.
    pub(super) is_reversed: bool,
}

#[derive(Clone, Copy)]
pub(super) enum State {
    Match,
    Char {
        class: usize,
        next: usize,
    },
    /// A repeated class, which is one state whatever its bounds.
    Counted {
        class: usize,
        min: usize,
        max: usize,
        counter: usize,
        next: usize,
    },
    Assert {
        assertion: Assertion,
        next: usize,
    },
    Split(usize, usize),
}

impl Program {
    /// Takes the work from `size_left`, also if it returns `None` for a pattern that is not supported.
    pub(in crate::schema) fn new(pattern: &str, size_left: &mut usize) -> Option<Self> {
        let mut share = SIZE_MAX.min(*size_left);
        *size_left -= share;
        let program = Self::compile(Parser::new(pattern, &mut share));
        *size_left += share;
        program
    }

    fn compile(mut parser: Parser<'_>) -> Option<Self> {
        let main = Automaton::new(&parser.whole()?, false, &mut parser)?;
        let lookarounds = std::mem::take(&mut parser.lookarounds)
            .iter()
            .map(|(node, is_ahead)| Automaton::new(node, *is_ahead, &mut parser))
            .collect::<Option<_>>()?;
        Some(Self { classes: parser.classes, lookarounds, main })
    }
}

impl Automaton {
    fn new(node: &Node, is_reversed: bool, parser: &mut Parser<'_>) -> Option<Self> {
        let mut automaton = Self { states: vec![State::Match], start: 0, counters: 0, is_reversed };
        automaton.start = automaton.emit(node, 0, parser)?;
        Some(automaton)
    }

    /// Returns the state that matches `node` and continues at `next`.
    fn emit(&mut self, node: &Node, next: usize, parser: &mut Parser<'_>) -> Option<usize> {
        parser.grow(1)?;
        match node {
            Node::Char(class) => Some(self.push(State::Char { class: *class, next })),
            Node::Assert(assertion) => Some(self.push(State::Assert { assertion: *assertion, next })),
            Node::Sequence(nodes) if self.is_reversed => {
                nodes.iter().try_fold(next, |next, node| self.emit(node, next, parser))
            }
            Node::Sequence(nodes) => nodes.iter().try_rfold(next, |next, node| self.emit(node, next, parser)),
            Node::Either(nodes) => {
                let starts: Option<Vec<_>> = nodes.iter().map(|node| self.emit(node, next, parser)).collect();
                starts?.into_iter().reduce(|one, other| self.push(State::Split(one, other)))
            }
            Node::Repeat { node, min, max } => self.repeat(node, (*min, *max), next, parser),
        }
    }

    fn repeat(
        &mut self,
        node: &Node,
        (min, max): (usize, usize),
        next: usize,
        parser: &mut Parser<'_>,
    ) -> Option<usize> {
        if let Node::Char(class) = *node {
            // A counter holds up to `min` positions.
            parser.grow(min / 4)?;
            self.counters += 1;
            return Some(self.push(State::Counted { class, min, max, counter: self.counters - 1, next }));
        }
        let (mut start, mut required) = (next, min);
        if max == usize::MAX {
            let again = self.push(State::Match);
            let body = self.emit(node, again, parser)?;
            *self.states.get_mut(again)? = State::Split(body, next);
            (start, required) = if min == 0 { (again, 0) } else { (body, min - 1) };
        } else {
            for _ in min..max {
                let body = self.emit(node, start, parser)?;
                start = self.push(State::Split(body, next));
            }
        }
        (0..required).try_fold(start, |next, _| self.emit(node, next, parser))
    }

    fn push(&mut self, state: State) -> usize {
        self.states.push(state);
        self.states.len() - 1
    }
}
