//! Sets of characters, and their syntax: brackets and escapes.

use regex_syntax::hir::{self, ClassUnicode, ClassUnicodeRange, HirKind};

use super::parse::Parser;

pub(super) const WORD: &[(char, char)] = &[('0', '9'), ('A', 'Z'), ('_', '_'), ('a', 'z')];
pub(super) const LINE_ENDS: &[(char, char)] = &[('\n', '\n'), ('\r', '\r'), ('\u{2028}', '\u{2029}')];
const SPACES: &[(char, char)] = &[
    ('\t', '\r'),
    (' ', ' '),
    ('\u{a0}', '\u{a0}'),
    ('\u{1680}', '\u{1680}'),
    ('\u{2000}', '\u{200a}'),
    ('\u{2028}', '\u{2029}'),
    ('\u{202f}', '\u{202f}'),
    ('\u{205f}', '\u{205f}'),
    ('\u{3000}', '\u{3000}'),
    ('\u{feff}', '\u{feff}'),
];
/// What looking up a named class counts towards the size of a pattern, besides its ranges.
const LOOKUP_SIZE: usize = 100;

pub(super) struct Class {
    pub(super) set: ClassUnicode,
    pub(super) is_negated: bool,
    pub(super) ignores_case: bool,
}

impl Class {
    pub(super) fn contains(&self, c: char) -> bool {
        let ranges = self.set.ranges();
        let has = |c: char| {
            ranges
                .get(ranges.partition_point(|range| range.end() < c))
                .is_some_and(|range| range.start() <= c)
        };
        let has_other_case = || {
            let (mut lower, mut upper) = (c.to_lowercase(), c.to_uppercase());
            (lower.len() == 1 && lower.any(has)) || (upper.len() == 1 && upper.any(has))
        };
        (has(c) || (self.ignores_case && has_other_case())) != self.is_negated
    }
}

pub(super) enum Member {
    One(char),
    Set(ClassUnicode),
}

impl Member {
    pub(super) fn into_set(self) -> ClassUnicode {
        match self {
            Self::One(c) => set_of(&[(c, c)]),
            Self::Set(set) => set,
        }
    }
}

pub(super) fn set_of(ranges: &[(char, char)]) -> ClassUnicode {
    ClassUnicode::new(ranges.iter().map(|(start, end)| ClassUnicodeRange::new(*start, *end)))
}

impl Parser<'_> {
    /// Reads from after `[` or `[^` to the closing bracket.
    pub(super) fn bracket(&mut self) -> Option<ClassUnicode> {
        let mut ranges = Vec::new();
        let mut is_literal = self.begins_with_literal_bracket();
        while std::mem::take(&mut is_literal) || !self.eat("]") {
            // Operations on sets in Java and Rust, but literals in ECMA-262.
            if ["&&[", "&&\\", "--["].iter().any(|operator| self.rest.starts_with(operator)) {
                return None;
            }
            let first = self.member()?;
            if self.rest.starts_with("-]") || !self.eat("-") {
                ranges.extend(first.into_set().iter());
                continue;
            }
            match (first, self.member()?) {
                (Member::One(start), Member::One(end)) => {
                    ranges.push((start <= end).then(|| ClassUnicodeRange::new(start, end))?);
                }
                (first, last) => {
                    for member in [first, Member::One('-'), last] {
                        ranges.extend(member.into_set().iter());
                    }
                }
            }
        }
        Some(ClassUnicode::new(ranges))
    }

    /// `[^]` is a whole class in ECMA-262, and `[^]]` is one elsewhere. A further closing bracket tells them apart.
    fn begins_with_literal_bracket(&self) -> bool {
        let Some(after) = self.rest.strip_prefix(']') else { return false };
        let mut is_escaped = false;
        let next_bracket = after.chars().find(|c| {
            let is_bracket = !is_escaped && matches!(c, '[' | ']');
            is_escaped = !is_escaped && *c == '\\';
            is_bracket
        });
        next_bracket == Some(']') || after.starts_with("[]")
    }

    fn member(&mut self) -> Option<Member> {
        if let Some(after) = self.rest.strip_prefix("[:")
            && let Some((name, rest)) = after.split_once(':')
            && let Some(rest) = rest.strip_prefix(']')
            && name.chars().all(|c| c.is_ascii_lowercase() || c == '^')
        {
            self.rest = rest;
            return self.named(&format!("[[:{name}:]]")).map(Member::Set);
        }
        match self.take()? {
            '\\' => self.escape(),
            c => Some(Member::One(c)),
        }
    }

    /// Reads what follows a backslash, unless that is an anchor.
    pub(super) fn escape(&mut self) -> Option<Member> {
        let letter = self.take()?;
        let mut set = match letter.to_ascii_lowercase() {
            'd' => set_of(&[('0', '9')]),
            'w' => set_of(WORD),
            's' => set_of(SPACES),
            'p' => {
                let name = if self.eat("{") { self.until('}')?.to_owned() } else { self.take()?.to_string() };
                match name.as_str() {
                    // No text has any.
                    "Cs" | "Surrogate" => ClassUnicode::empty(),
                    _ => self.named(&format!("\\p{{{name}}}"))?,
                }
            }
            _ => return self.escaped_char(letter).map(Member::One),
        };
        if letter.is_ascii_uppercase() {
            set.negate();
        }
        Some(Member::Set(set))
    }

    fn escaped_char(&mut self, letter: char) -> Option<char> {
        char::from_u32(match letter {
            '0' if !self.rest.starts_with(|c: char| c.is_ascii_digit()) => 0,
            'a' => 7,
            'b' => 8,
            't' => 9,
            'n' => 10,
            'v' => 11,
            'f' => 12,
            'r' => 13,
            'c' => u32::from(self.take().filter(char::is_ascii_alphabetic)?) % 32,
            'x' | 'u' | 'U' if self.eat("{") => u32::from_str_radix(self.until('}')?, 16).ok()?,
            'x' => self.hex(2)?,
            'U' => self.hex(8)?,
            'u' => match self.hex(4)? {
                high @ 0xd800..0xdc00 if self.eat("\\u") => {
                    let low = self.hex(4).filter(|low| (0xdc00..0xe000).contains(low))?;
                    0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00)
                }
                unit => unit,
            },
            _ if letter.is_ascii_alphanumeric() => return None,
            _ => letter.into(),
        })
    }

    fn hex(&mut self, digits: usize) -> Option<u32> {
        (0..digits).try_fold(0, |number, _| Some(number * 16 + self.take()?.to_digit(16)?))
    }

    fn named(&mut self, class: &str) -> Option<ClassUnicode> {
        self.grow(LOOKUP_SIZE)?;
        let set = match regex_syntax::parse(class).ok()?.into_kind() {
            HirKind::Class(hir::Class::Unicode(set)) => set,
            HirKind::Literal(one) => Member::One(str::from_utf8(&one.0).ok()?.chars().next()?).into_set(),
            _ => return None,
        };
        self.grow(set.ranges().len())?;
        Some(set)
    }
}
