//! Selects the one count or name that a result reports at a pointer. Results repeat themselves, and a caller can often
//! have text echoed, so each pointer is read from only one part: the one that a caller can influence least.
//! Prose and the text of an error report nothing.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use super::cursor::{Cursor, Matching, Pointer};
use super::search::{Collector, Path, Search};
use super::start::{BLOCKS, Origin, Place, STRUCTURED};
use super::tokens::{Tokens, unquoted};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Reported {
    /// The sum of the selected whole numbers.
    Count(u64),
    Text(String),
    /// The value is missing, ambiguous, or of another type.
    Unknown,
}

impl Reported {
    /// Also reads a number in a string, which is how Protobuf's JSON writes 64-bit integers.
    pub fn count(&self) -> Option<u64> {
        match self {
            Self::Count(count) => Some(*count),
            Self::Text(text) => whole_number(text),
            Self::Unknown => None,
        }
    }
}

/// Reads `100`, `100.0` and `1e2`, without rounding.
fn whole_number(text: &str) -> Option<u64> {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let fraction = fraction.trim_end_matches('0');
    let zeros = exponent.parse::<u32>().ok()?.checked_sub(u32::try_from(fraction.len()).ok()?)?;
    [whole, fraction].concat().parse::<u64>().ok()?.checked_mul(10u64.checked_pow(zeros)?)
}

/// Returns what `result` reports at each pointer.
pub fn reported(result: &str, pointers: &[&str]) -> Vec<Reported> {
    let pointers: Vec<_> = pointers.iter().copied().map(Pointer::new).collect();
    let is_error = LazyCell::new(|| is_error(result));
    let search = |matching, place, last_origin| {
        let reads_text = matching != Matching::Literal && !*is_error;
        let mut parts = Parts { found: BTreeMap::new(), last_origin, reads_text };
        Search::new(&pointers, matching, &mut parts).run(result, place);
        parts
    };
    // Each search runs only if those before it leave a pointer open.
    let literal = search(Matching::Literal, Place::Inside, Origin::Top);
    let structured = LazyCell::new(|| search(Matching::Standard, Place::Answer, Origin::Structured));
    let blocks = LazyCell::new(|| search(Matching::Standard, Place::Answer, Origin::Resource));
    let read = |(at, pointer)| {
        literal.get(at, Origin::Top).or_else(|| match structured.origin_of(at, pointer) {
            Some(origin) => structured.get(at, origin),
            None => [Origin::Text, Origin::Resource]
                .into_iter()
                .filter_map(|origin| blocks.get(at, origin))
                .max_by_key(|found| (found.count().is_none(), found.count(), *found)),
        })
    };
    pointers.iter().enumerate().map(read).map(|found| found.cloned().unwrap_or(Reported::Unknown)).collect()
}

fn is_error(result: &str) -> bool {
    let mut tokens = Tokens(result);
    tokens.passes(b'{')
        && std::iter::from_fn(|| tokens.value().zip(tokens.value()))
            .any(|(name, value)| value == "true" && unquoted(name).as_deref() == Some("isError"))
}

/// What each pointer selects in each part.
struct Parts {
    /// `None` where the part has the beginning of the pointer, but no value.
    found: BTreeMap<(usize, Origin), Option<Reported>>,
    last_origin: Origin,
    reads_text: bool,
}

impl Parts {
    fn get(&self, at: usize, origin: Origin) -> Option<&Reported> {
        self.found.get(&(at, origin))?.as_ref()
    }

    /// Returns the part that the pointer was written for. `None` for the content blocks.
    fn origin_of(&self, at: usize, pointer: &Pointer) -> Option<Origin> {
        let first = pointer.cursor().next_name().unwrap_or_default();
        let begins_in = |origin| self.found.contains_key(&(at, origin));
        // A document can have a member `content` too, but `/content/0` is a block.
        let second = pointer.cursor().to_member(first).and_then(Cursor::next_name).unwrap_or_default();
        let is_ambiguous = BLOCKS.contains(&first) && second.parse::<usize>().is_err();
        let is_from_top = [STRUCTURED, "_meta"].contains(&first)
            || self.get(at, Origin::Top).is_some()
            || (begins_in(Origin::Top) && !is_ambiguous);
        if is_from_top {
            Some(Origin::Top)
        } else {
            begins_in(Origin::Structured).then_some(Origin::Structured)
        }
    }

    fn of(&mut self, path: Path<'_>) -> &mut Option<Reported> {
        self.found.entry(path.key()).or_default()
    }
}

impl Collector for Parts {
    fn value(&mut self, path: Path<'_>, json: &str) -> bool {
        let text = || unquoted(json).map_or(Reported::Unknown, |text| Reported::Text(text.into_owned()));
        let known = self.of(path);
        let new = whole_number(json).map_or_else(text, Reported::Count);
        let counts = known.as_ref().and_then(Reported::count).zip(new.count());
        *known = Some(match (known.take(), counts) {
            (_, Some((sum, more))) => sum.checked_add(more).map_or(Reported::Unknown, Reported::Count),
            (Some(old), None) if old != new => Reported::Unknown,
            (_, None) => new,
        });
        true
    }

    fn wants(&self, origin: Origin) -> bool {
        origin <= self.last_origin
    }

    fn reads_text(&self) -> bool {
        self.reads_text
    }

    fn prose(&mut self, keys: &[(usize, Origin)], _: &str) {
        self.found.extend(keys.iter().map(|key| (*key, Some(Reported::Unknown))));
    }

    fn member(&mut self, path: Path<'_>) {
        self.of(path);
    }

    fn duplicate(&mut self, path: Path<'_>) {
        self.unread(path);
    }

    fn unread(&mut self, path: Path<'_>) {
        *self.of(path) = Some(Reported::Unknown);
    }
}
