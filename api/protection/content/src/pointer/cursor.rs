//! The syntax of a pointer, and what each of its steps selects.

/// How often a document may be nested in a string of another.
pub const STRINGS_DEEP_MAX: usize = 4;

const EACH: &str = "*";

/// Source: RFC 6901, with `*` for each member or element.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Pointer(Vec<Step>);

#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Step {
    name: String,
    /// Set if the name is a number.
    index: Option<usize>,
}

impl Pointer {
    pub fn new(text: &str) -> Self {
        let step =
            |name: &str| Step { name: name.replace("~1", "/").replace("~0", "~"), index: name.parse().ok() };
        Self(text.split('/').skip(1).map(step).collect())
    }

    pub fn cursor(&self) -> Cursor<'_> {
        Cursor { rest: &self.0, matching: Matching::Standard }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Matching {
    /// RFC 6901 alone: `*` is a name, and a list needs an index.
    Literal,
    Standard,
    /// Also what the laxest parser could take for the member: names are compared without case, up to a zero byte.
    Lax,
}

impl Matching {
    pub(super) fn is_same(self, name: &str, wanted: &str) -> bool {
        let is_plain = |name: &str| name.bytes().all(|byte| matches!(byte, 1..=0x7f));
        match self {
            Self::Literal | Self::Standard => name == wanted,
            Self::Lax if is_plain(name) && is_plain(wanted) => name.eq_ignore_ascii_case(wanted),
            Self::Lax => folded(name).eq(folded(wanted)),
        }
    }
}

fn folded(name: &str) -> impl Iterator<Item = char> {
    let letters = name.chars().take_while(|c| *c != '\0').map(|c| if c == 'İ' { 'i' } else { c });
    letters.flat_map(char::to_uppercase).flat_map(char::to_lowercase)
}

/// The steps that remain of a pointer at some value.
#[derive(Clone, Copy)]
pub struct Cursor<'p> {
    rest: &'p [Step],
    matching: Matching,
}

impl<'p> Cursor<'p> {
    /// Whether the pointer selects this value.
    pub fn is_at_end(self) -> bool {
        self.rest.is_empty()
    }

    /// Returns the member that the next step names. `None` for `*`, and at the end.
    pub fn next_name(self) -> Option<&'p str> {
        Some(self.rest.first()?.name.as_str())
            .filter(|name| *name != EACH || self.matching == Matching::Literal)
    }

    pub fn to_member(self, name: &str) -> Option<Self> {
        let (_, rest) = self.rest.split_first()?;
        self.next_name()
            .is_none_or(|wanted| self.matching.is_same(name, wanted))
            .then_some(Self { rest, ..self })
    }

    pub fn to_element(self, at: usize) -> Option<Self> {
        let (step, rest) = self.rest.split_first()?;
        let next = Self { rest, ..self };
        match step.index {
            index if self.matching == Matching::Literal => {
                (index == Some(at) && step.name == at.to_string()).then_some(next)
            }
            Some(index) => (index == at).then_some(next),
            None if step.name == EACH => Some(next),
            // A tool that answers with several where the pointer expects one must not get past it.
            None => Some(self),
        }
    }

    pub(super) fn with(self, matching: Matching) -> Self {
        Self { matching, ..self }
    }

    /// Returns the remaining steps that are neither `*` nor an index.
    pub(super) fn names(self) -> impl Iterator<Item = &'p str> {
        self.rest
            .iter()
            .filter(|step| step.index.is_none() && step.name != EACH)
            .map(|step| step.name.as_str())
    }

    pub(super) fn last_index(self) -> Option<usize> {
        self.rest.iter().rev().find_map(|step| step.index)
    }
}
