//! Reads a pattern into a tree. `None` always means that the pattern is invalid, unsupported or too large.

use regex_syntax::hir::ClassUnicode;

use super::class::{Class, LINE_ENDS, set_of};

/// Groups within groups. It bounds all recursion.
const DEPTH_MAX: usize = 50;
/// Each keeps one bit for every byte of a text.
const LOOKAROUNDS_MAX: usize = 64;

pub(super) enum Node {
    /// An index into the classes.
    Char(usize),
    Assert(Assertion),
    Sequence(Vec<Node>),
    Either(Vec<Node>),
    /// `usize::MAX` stands for no maximum.
    Repeat {
        node: Box<Node>,
        min: usize,
        max: usize,
    },
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Assertion {
    Start,
    End,
    LineStart,
    LineEnd,
    WordBoundary(bool),
    Lookaround { index: usize, must_match: bool },
}

#[derive(Clone, Copy, Default)]
struct Flags {
    ignores_case: bool,
    multiline: bool,
    dot_all: bool,
    verbose: bool,
}

pub(super) struct Parser<'p> {
    pub(super) rest: &'p str,
    pub(super) classes: Vec<Class>,
    /// Each with whether it looks ahead. Inner ones come first.
    pub(super) lookarounds: Vec<(Node, bool)>,
    flags: Flags,
    size_left: &'p mut usize,
}

impl<'p> Parser<'p> {
    pub(super) fn new(pattern: &'p str, size_left: &'p mut usize) -> Self {
        Self {
            rest: pattern,
            classes: Vec::new(),
            lookarounds: Vec::new(),
            flags: Flags::default(),
            size_left,
        }
    }

    pub(super) fn whole(&mut self) -> Option<Node> {
        self.grow(self.rest.len())?;
        self.alternatives(0).filter(|_| self.rest.is_empty())
    }

    fn alternatives(&mut self, depth: usize) -> Option<Node> {
        let (mut either, mut sequence) = (Vec::new(), Vec::new());
        loop {
            self.skip_comments();
            if !self.rest.is_empty() && !self.rest.starts_with(['|', ')']) {
                let atom = self.atom(depth)?;
                sequence.push(self.repeated(atom)?);
                continue;
            }
            either.push(only_or(std::mem::take(&mut sequence), Node::Sequence));
            if !self.eat("|") {
                return Some(only_or(either, Node::Either));
            }
        }
    }

    fn atom(&mut self, depth: usize) -> Option<Node> {
        let assertion = match self.take()? {
            '(' if depth < DEPTH_MAX => return self.group(depth + 1),
            '(' | '*' | '+' | '?' => return None,
            // A repetition of nothing, or `{,5}`, which languages read differently.
            '{' if self.rest.starts_with(|c: char| c.is_ascii_digit() || c == ',') => return None,
            '^' if self.flags.multiline => Assertion::LineStart,
            '$' if self.flags.multiline => Assertion::LineEnd,
            '^' => Assertion::Start,
            '$' => Assertion::End,
            '\\' if self.eat("A") => Assertion::Start,
            '\\' if self.eat("z") || self.eat("Z") => Assertion::End,
            '\\' if self.rest.starts_with("b{") => return None,
            '\\' if self.eat("b") => Assertion::WordBoundary(true),
            '\\' if self.eat("B") => Assertion::WordBoundary(false),
            '\\' => return self.escape().map(|member| self.class(member.into_set(), false)),
            '[' => {
                let is_negated = self.eat("^");
                return self.bracket().map(|set| self.class(set, is_negated));
            }
            '.' => return Some(self.class(set_of(if self.flags.dot_all { &[] } else { LINE_ENDS }), true)),
            c => return Some(self.class(set_of(&[(c, c)]), false)),
        };
        Some(Node::Assert(assertion))
    }

    fn class(&mut self, set: ClassUnicode, is_negated: bool) -> Node {
        self.classes.push(Class { set, is_negated, ignores_case: self.flags.ignores_case });
        Node::Char(self.classes.len() - 1)
    }

    fn group(&mut self, depth: usize) -> Option<Node> {
        let outer = self.flags;
        let lookaround = ["?=", "?!", "?<=", "?<!"].into_iter().find(|opening| self.eat(opening));
        if lookaround.is_none() {
            if self.eat("?<") || self.eat("?P<") {
                self.until('>')?;
            } else if self.eat("?") && self.set_flags()? == ')' {
                // They last to the end of the enclosing group.
                return Some(Node::Sequence(Vec::new()));
            }
        }
        let node = self.alternatives(depth).filter(|_| self.eat(")"))?;
        self.flags = outer;
        let Some(opening) = lookaround else { return Some(node) };
        let (index, must_match) = (self.lookarounds.len(), opening.ends_with('='));
        self.lookarounds.push((node, !opening.contains('<')));
        (index < LOOKAROUNDS_MAX).then_some(Node::Assert(Assertion::Lookaround { index, must_match }))
    }

    /// Returns the character that ends them.
    fn set_flags(&mut self) -> Option<char> {
        let mut is_set = true;
        loop {
            match self.take()? {
                end @ (':' | ')') => return Some(end),
                '-' => is_set = false,
                'i' => self.flags.ignores_case = is_set,
                'm' => self.flags.multiline = is_set,
                's' => self.flags.dot_all = is_set,
                'x' => self.flags.verbose = is_set,
                'u' | 'U' | 'R' => {}
                _ => return None,
            }
        }
    }

    fn repeated(&mut self, node: Node) -> Option<Node> {
        self.skip_comments();
        let before = self.rest;
        let (min, max) = match self.take() {
            Some('*') => (0, usize::MAX),
            Some('+') => (1, usize::MAX),
            Some('?') => (0, 1),
            Some('{') if self.rest.starts_with(|c: char| c.is_ascii_digit()) => {
                let bounds = self.until('}')?;
                let (min, max) = bounds.split_once(',').unwrap_or((bounds, bounds));
                (min.trim().parse().ok()?, if max.is_empty() { usize::MAX } else { max.trim().parse().ok()? })
            }
            _ => {
                self.rest = before;
                return Some(node);
            }
        };
        // Laziness changes which match is found, not whether there is one.
        self.eat("?");
        (min <= max).then(|| Node::Repeat { node: Box::new(node), min, max })
    }

    fn skip_comments(&mut self) {
        while self.flags.verbose {
            self.rest = self.rest.trim_start();
            if !self.eat("#") {
                break;
            }
            self.rest = self.rest.trim_start_matches(|c| c != '\n');
        }
    }

    pub(super) fn grow(&mut self, size: usize) -> Option<()> {
        *self.size_left = self.size_left.checked_sub(size)?;
        Some(())
    }

    pub(super) fn eat(&mut self, prefix: &str) -> bool {
        self.rest.strip_prefix(prefix).inspect(|rest| self.rest = rest).is_some()
    }

    pub(super) fn take(&mut self) -> Option<char> {
        let mut chars = self.rest.chars();
        let first = chars.next();
        self.rest = chars.as_str();
        first
    }

    pub(super) fn until(&mut self, end: char) -> Option<&'p str> {
        let (before, after) = self.rest.split_once(end)?;
        self.rest = after;
        Some(before)
    }
}

fn only_or(nodes: Vec<Node>, join: fn(Vec<Node>) -> Node) -> Node {
    <[Node; 1]>::try_from(nodes).map_or_else(join, |[only]| only)
}
