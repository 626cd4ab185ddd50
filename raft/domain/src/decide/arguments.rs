//! Reads fields of a call's arguments by JSON pointer. Each level is parsed once, and only if a condition leads there.
//! What an upstream could read differently is not read at all.

use std::fmt;
use std::ops::Range;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};

use rust_decimal::Decimal;
use serde::de::{Deserializer as _, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;
use smol_str::SmolStr;

use crate::decide::call_input::Memo;
use crate::limits;

/// After this many parsed values, what a `*` leads to is no longer cached. A node is many times larger than its text.
const CACHED_NODES: usize = 1 << 14;

/// The arguments of one call, as JSON text. Text that is no JSON has no fields.
#[derive(Debug)]
pub struct Arguments<'a> {
    text: &'a str,
    root: Node,
    parsed_nodes: AtomicUsize,
    pub(super) memo: Option<Memo<'a>>,
}

#[derive(Debug)]
struct Node {
    place: Range<usize>,
    inner: OnceLock<Inner>,
}

#[derive(Debug)]
enum Inner {
    Members(Members),
    /// The first elements, and how many there are.
    Elements(Vec<Node>, usize),
    /// A string that has escapes, without them.
    Unescaped(String),
    Unreadable,
}

#[derive(Debug)]
struct Members {
    all: Vec<(SmolStr, Node)>,
    /// Of all names, so that a search need not ask each.
    are_ascii: bool,
}

/// The steps of a JSON pointer, without escapes. Most have one.
#[derive(Clone, Debug)]
pub(super) struct Pointer {
    first: SmolStr,
    deeper: Box<[SmolStr]>,
}

impl Pointer {
    pub(super) fn new(text: &str) -> Option<Self> {
        let unescaped = |step: &str| step.replace("~1", "/").replace("~0", "~").into();
        let mut steps = text.strip_prefix('/')?.split('/').map(unescaped);
        Some(Self { first: steps.next()?, deeper: steps.collect() })
    }
}

/// The value of a field.
#[derive(Clone, Copy, Debug)]
pub(super) enum Field<'a> {
    Text(&'a str),
    Number(Decimal),
    Flag(bool),
    /// With its length.
    List(usize),
}

/// Why a pointer selects no value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum NoValue {
    /// The field or one of its parents is missing or null.
    Absent,
    /// It is an object, there twice (also in another case), below a scalar, beyond a bound, or a number that has no exact
    /// decimal form.
    Unreadable,
}

pub(super) type Selected<'a> = Result<Field<'a>, NoValue>;

impl<'a> Arguments<'a> {
    pub fn as_json(&self) -> &'a str {
        self.text
    }

    pub fn new(text: &'a str) -> Self {
        let text = text.trim_matches([' ', '\t', '\r', '\n']);
        Self { text, root: Node::at(0..text.len()), parsed_nodes: AtomicUsize::new(0), memo: None }
    }

    pub(super) fn with_memo(self, memo: Memo<'a>) -> Self {
        Self { memo: Some(memo), ..self }
    }

    /// Calls `visit` for each value that the pointer selects: once, unless it has a `*`.
    pub(super) fn select(&self, pointer: &Pointer, visit: &mut impl FnMut(Selected<'_>)) {
        self.descend(&self.root, (&pointer.first, &pointer.deeper), visit);
    }

    fn descend(
        &self,
        node: &Node,
        (step, rest): (&SmolStr, &[SmolStr]),
        visit: &mut impl FnMut(Selected<'_>),
    ) {
        if self.is_null(node) {
            return visit(Err(NoValue::Absent));
        }
        let mut enter = |child: Result<&Node, NoValue>| match (child, rest.split_first()) {
            (Ok(child), Some(next)) => self.descend(child, next, visit),
            (Ok(child), None) if self.is_null(child) => visit(Err(NoValue::Absent)),
            (Ok(child), None) => visit(self.field(child).ok_or(NoValue::Unreadable)),
            (Err(why), _) => visit(Err(why)),
        };
        let enter_each = |child: &Node| {
            if child.inner.get().is_some() || self.parsed_nodes.load(Ordering::Relaxed) < CACHED_NODES {
                enter(Ok(child));
            } else {
                enter(Ok(&Node::at(child.place.clone())));
            }
        };
        match (self.inner(node), step == "*") {
            (Inner::Members(members), true) => {
                members.all.iter().map(|(_, child)| child).for_each(enter_each)
            }
            (Inner::Members(members), false) => enter(members.get(step)),
            (Inner::Elements(elements, count), true) if elements.len() == *count => {
                elements.iter().for_each(enter_each);
            }
            (Inner::Elements(elements, count), false) => enter(match position(step) {
                Some(index) if index >= *count => Err(NoValue::Absent),
                index => index.and_then(|index| elements.get(index)).ok_or(NoValue::Unreadable),
            }),
            (Inner::Elements(..) | Inner::Unescaped(_) | Inner::Unreadable, _) => {
                enter(Err(NoValue::Unreadable))
            }
        }
    }

    /// A call without arguments has empty text.
    fn is_null(&self, node: &Node) -> bool {
        matches!(self.text.get(node.place.clone()), Some("" | "null"))
    }

    fn field<'n>(&'n self, node: &'n Node) -> Option<Field<'n>> {
        let text = self.text.get(node.place.clone())?;
        match text.as_bytes().first()? {
            // The level above has checked it.
            b'"' if !text.bytes().any(|byte| byte == b'\\') => {
                text.get(1..text.len().checked_sub(1)?).map(Field::Text)
            }
            b'"' | b'[' => match self.inner(node) {
                Inner::Unescaped(text) => Some(Field::Text(text)),
                Inner::Elements(_, count) => Some(Field::List(*count)),
                Inner::Members(_) | Inner::Unreadable => None,
            },
            b't' | b'f' => text.parse().ok().map(Field::Flag),
            _ => number(text).map(Field::Number),
        }
    }

    fn inner<'n>(&self, node: &'n Node) -> &'n Inner {
        node.inner.get_or_init(|| {
            let mut parser =
                serde_json::Deserializer::from_str(self.text.get(node.place.clone()).unwrap_or(""));
            let inner = (&mut parser).deserialize_any(JsonLevel { whole: self.text });
            let inner = inner.ok().filter(|_| parser.end().is_ok()).unwrap_or(Inner::Unreadable);
            let nodes = match &inner {
                Inner::Members(members) => members.all.capacity(),
                Inner::Elements(elements, _) => elements.capacity(),
                Inner::Unescaped(_) | Inner::Unreadable => 0,
            };
            self.parsed_nodes.fetch_add(nodes, Ordering::Relaxed);
            inner
        })
    }
}

impl Node {
    fn at(place: Range<usize>) -> Self {
        Self { place, inner: OnceLock::new() }
    }
}

/// Reads a decimal number, with or without an exponent. `None` where that would round.
pub fn number(text: &str) -> Option<Decimal> {
    const BYTES_MAX: usize = 64;
    let is_plain = |byte: u8| byte.is_ascii_digit() || b"+-.eE".contains(&byte);
    (text.len() <= BYTES_MAX && text.bytes().all(is_plain)).then_some(())?;
    if let Ok(whole) = text.parse::<i64>() {
        return Some(whole.into());
    }
    let Some((digits, exponent)) = text.split_once(['e', 'E']) else {
        return Decimal::from_str_exact(text).ok();
    };
    let digits = Decimal::from_str_exact(digits).ok()?;
    let scale = i64::from(digits.scale()).checked_sub(exponent.parse().ok()?)?;
    let factor = 10i128.checked_pow(u32::try_from(scale.checked_neg()?.max(0)).ok()?)?;
    Decimal::try_from_i128_with_scale(
        digits.mantissa().checked_mul(factor)?,
        u32::try_from(scale.max(0)).ok()?,
    )
    .ok()
}

fn is_plain_ascii(name: &str) -> bool {
    name.bytes().all(|byte| matches!(byte, 1..=0x7f))
}

fn position(step: &str) -> Option<usize> {
    let is_plain = step.bytes().all(|byte| byte.is_ascii_digit()) && (step == "0" || !step.starts_with('0'));
    step.parse().ok().filter(|_| is_plain)
}

/// Returns a member's name as the laxest parsers compare it: without case, and only up to a zero byte.
pub fn folded_name(name: &str) -> impl Iterator<Item = char> {
    let letters = name.chars().take_while(|c| *c != '\0').map(|c| if c == 'İ' { 'i' } else { c });
    letters.flat_map(char::to_uppercase).flat_map(char::to_lowercase)
}

impl Members {
    /// Some readers take the first of two equal names, some the last, and Go's ignores case.
    fn get(&self, wanted: &SmolStr) -> Result<&Node, NoValue> {
        let is_ascii = wanted.is_ascii();
        let mut found = None;
        for (name, node) in &self.all {
            let is_alike = match is_ascii && (self.are_ascii || is_plain_ascii(name)) {
                true => name.eq_ignore_ascii_case(wanted),
                false => folded_name(name).eq(folded_name(wanted)),
            };
            if is_alike && (name != wanted || found.replace(node).is_some()) {
                return Err(NoValue::Unreadable);
            }
        }
        found.ok_or(NoValue::Absent)
    }
}

/// Parses one level. What lies below stays text.
struct JsonLevel<'a> {
    whole: &'a str,
}

impl JsonLevel<'_> {
    fn node(&self, value: &RawValue) -> Node {
        let start = value.get().as_ptr().addr().saturating_sub(self.whole.as_ptr().addr());
        Node::at(start..start.saturating_add(value.get().len()))
    }
}

impl<'a> Visitor<'a> for JsonLevel<'a> {
    type Value = Inner;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object, a list or a string")
    }

    fn visit_str<E>(self, text: &str) -> Result<Inner, E> {
        Ok(Inner::Unescaped(text.to_owned()))
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut list: A) -> Result<Inner, A::Error> {
        let (mut first, mut count) = (Vec::new(), 0usize);
        while let Some(value) = list.next_element::<&RawValue>()? {
            count = count.saturating_add(1);
            if count <= limits::ARGUMENT_MEMBERS_MAX {
                first.push(self.node(value));
            }
        }
        Ok(Inner::Elements(first, count))
    }

    fn visit_map<A: MapAccess<'a>>(self, mut object: A) -> Result<Inner, A::Error> {
        let mut members = Vec::with_capacity(8);
        while let Some((name, value)) = object.next_entry::<SmolStr, &RawValue>()? {
            if members.len() == limits::ARGUMENT_MEMBERS_MAX {
                return Ok(Inner::Unreadable);
            }
            members.push((name, self.node(value)));
        }
        let are_ascii = members.iter().all(|(name, _)| is_plain_ascii(name));
        Ok(Inner::Members(Members { all: members, are_ascii }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_reads_every_value_and_caches_only_the_first() {
        let row = format!("[{}]", ["1"; 1_024].join(","));
        let text = format!("[{}]", [row.as_str(); 65].join(","));
        let (arguments, mut values) = (Arguments::new(&text), Vec::new());
        arguments.select(&Pointer::new("/*/*").unwrap(), &mut |one| values.push(one.is_ok()));
        assert_eq!(values, vec![true; 65 * 1_024]);
        let Inner::Elements(rows, _) = arguments.inner(&arguments.root) else { panic!("not a list") };
        assert_eq!(rows.iter().filter(|row| row.inner.get().is_some()).count(), 16);
    }
}
