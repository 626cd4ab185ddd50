//! Finds all matches of a tenant's regular expression within a work budget that is linear in the text.
//!
//! One search is linear, but may read far past its match, as `\d.*EUR|\d` does, so repeated searches are quadratic. The
//! fast engine does not report how far it read, and is charged the most that it can have. Once its budget is spent, a
//! slower [`Simulation`] continues, which avoids most rereading and counts its steps.

use std::cell::OnceCell;
use std::ops::Range;
use std::sync::OnceLock;

use only1mcp_content::value_spans;
use regex_automata::Input;
use regex_automata::meta::Regex;
use regex_automata::nfa::thompson::NFA;
use regex_syntax::hir::{Class, Hir, HirKind};

use crate::matches::Match;
use crate::simulation::{Exhausted, Simulation};

/// The kind of a match that stands for the part of a text that a pattern could not search.
pub const NOT_CHECKED: &str = "not_checked";
/// How often the fast engine may read the text.
const PASSES_MAX: usize = 32;
/// How often the text may be read for matches that begin inside exempt ones.
const OVERLAP_PASSES_MAX: usize = 512;
/// The most matches of one pattern in one text. This bounds memory.
const MATCHES_MAX: usize = 65_536;
/// After a match was cut at the end of its value, the next is first sought this near, as it would run as far again.
const NEAR_BYTES: usize = 1024;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RegexError {
    #[error("{0}")]
    Invalid(String),
    #[error("Compiled regex exceeds size limit of {0} bytes.")]
    TooLarge(usize),
}

pub struct BudgetedRegex {
    pattern: String,
    regex: Regex,
    /// The bytes that a match can contain. After its match, a search stops at any other.
    alphabet: [bool; 256],
    match_bytes_max: usize,
    /// The capture group that narrows a match.
    group: Option<usize>,
    /// Few patterns ever need it.
    nfa: OnceLock<Option<NFA>>,
}

impl BudgetedRegex {
    /// `bytes_max` bounds the automaton, and its cache on each thread.
    pub fn new(pattern: &str, bytes_max: usize) -> Result<Self, RegexError> {
        let hir = regex_syntax::parse(pattern).map_err(|error| {
            // The lines before the last repeat the pattern.
            let message = error.to_string();
            RegexError::Invalid(
                message.lines().last().unwrap_or_default().trim_start_matches("error: ").to_owned(),
            )
        })?;
        let config = Regex::config().nfa_size_limit(Some(bytes_max)).hybrid_cache_capacity(bytes_max);
        let regex = Regex::builder().configure(config).build_from_hir(&hir).map_err(|error| {
            error.size_limit().map_or_else(|| RegexError::Invalid(error.to_string()), RegexError::TooLarge)
        })?;
        let mut alphabet = [false; 256];
        add_bytes(&hir, &mut alphabet);
        let match_bytes_max = hir.properties().maximum_len().unwrap_or(usize::MAX);
        Ok(Self {
            pattern: pattern.to_owned(),
            regex,
            alphabet,
            match_bytes_max,
            group: None,
            nfa: OnceLock::new(),
        })
    }

    /// Reports only the group of this name, in matches that have it.
    pub(crate) fn narrowed_to(self, group: &str) -> Self {
        Self { group: self.regex.group_info().to_index(Default::default(), group), ..self }
    }

    pub fn as_str(&self) -> &str {
        &self.pattern
    }

    pub fn is_match(&self, text: &str) -> bool {
        self.regex.is_match(text)
    }

    /// Adds the matches that are not empty. If a bound is reached, the rest of the text is one of kind [`NOT_CHECKED`].
    pub fn find<'k>(&self, kind: &'k str, text: &str, found: &mut Vec<Match<'k>>) {
        let (mut at, mut reread, mut simulation, known) = (0, 0, None, found.len());
        let (values, mut cut_bytes, mut is_cut) = (OnceCell::new(), 0, false);
        while at < text.len() {
            let near = is_cut.then(|| {
                self.regex.search(&Input::new(text).range(at..text.ceil_char_boundary(at + NEAR_BYTES)))
            });
            let near = near.flatten().and_then(|next| self.within_value(text, &next.range(), &values));
            is_cut = near.is_some();
            let next = if is_cut {
                Ok(near)
            } else if reread <= PASSES_MAX * text.len() {
                let next = self.regex.search(&Input::new(text).range(at..));
                reread += next.map_or(0, |next| self.reach(text, next.end()));
                Ok(next.map(|next| next.range()))
            } else if let Some(nfa) = self.nfa.get_or_init(|| NFA::new(&self.pattern).ok()) {
                simulation.get_or_insert_with(|| Simulation::new(nfa, text)).find_from(at)
            } else {
                Err(Exhausted)
            };
            match next {
                Ok(None) => return,
                Ok(Some(whole)) if whole.is_empty() => at = text.ceil_char_boundary(whole.end + 1),
                Ok(Some(mut whole)) if found.len() - known < MATCHES_MAX => {
                    if cut_bytes <= PASSES_MAX * text.len()
                        && let Some(part) = self.within_value(text, &whole, &values)
                    {
                        cut_bytes += whole.end - part.end;
                        (whole, is_cut) = (part, true);
                    }
                    at = whole.end;
                    found.push(Match { kind, range: self.group_in(text, &whole).unwrap_or(whole) });
                }
                Ok(Some(_)) | Err(Exhausted) => {
                    return found.push(Match { kind: NOT_CHECKED, range: at..text.len() });
                }
            }
        }
    }

    /// Like [`Self::find`], without exempt matches. Those that begin inside one and end after it are added.
    pub fn find_except<'k>(
        &self,
        kind: &'k str,
        text: &str,
        is_exempt: &dyn Fn(&str, &str) -> bool,
        found: &mut Vec<Match<'k>>,
    ) {
        let is_exempt =
            |range: &Range<usize>| text.get(range.clone()).is_some_and(|value| is_exempt(kind, value));
        let (mut all, mut reread) = (Vec::new(), 0);
        self.find(kind, text, &mut all);
        for one in all {
            if one.kind == NOT_CHECKED || !is_exempt(&one.range) {
                found.push(one);
                continue;
            }
            let mut at = text.ceil_char_boundary(one.range.start + 1);
            while let Some(next) = self.regex.search(&Input::new(text).range(at..)) {
                reread += next.end() - at + self.reach(text, next.end());
                if reread > OVERLAP_PASSES_MAX * text.len() {
                    return found.push(Match { kind: NOT_CHECKED, range: one.range.start..text.len() });
                }
                if next.start() >= one.range.end {
                    break;
                }
                let range = self.group_in(text, &next.range()).unwrap_or(next.range());
                if range.end > one.range.end && !is_exempt(&range) {
                    found.push(Match { kind, range });
                    break;
                }
                at = text.ceil_char_boundary(next.start() + 1);
            }
        }
    }

    /// A pattern that stops at a space, such as `pin=\S+`, also stops at the end of a value in which it matches.
    fn within_value(
        &self,
        text: &str,
        whole: &Range<usize>,
        values: &OnceCell<Vec<Range<usize>>>,
    ) -> Option<Range<usize>> {
        let allows = |byte: &u8| self.alphabet.get(usize::from(*byte)) == Some(&true);
        // A pattern for an amount or a list names its separators, and means them.
        if allows(&b' ')
            || !b"<>|".iter().all(allows)
            || !text.get(whole.clone())?.contains(['"', '\'', ',', ';', '<', '|'])
        {
            return None;
        }
        let values = values.get_or_init(|| value_spans(text));
        let value = values.get(values.partition_point(|value| value.end <= whole.start))?;
        let part = whole.start..value.end;
        let group_start = |range| self.group_in(text, range).map(|group| group.start);
        (value.contains(&whole.start)
            && value.end < whole.end
            && self.regex.search(&Input::new(text).range(part.clone()))?.range() == part
            && group_start(&part) == group_start(whole))
        .then_some(part)
    }

    /// Returns the most bytes that a search can have read after a match that ends at `end`.
    fn reach(&self, text: &str, end: usize) -> usize {
        let rest = text.as_bytes().get(end..).unwrap_or_default().iter().take(self.match_bytes_max);
        rest.take_while(|byte| self.alphabet.get(usize::from(**byte)) == Some(&true)).count()
    }

    fn group_in(&self, text: &str, whole: &Range<usize>) -> Option<Range<usize>> {
        let (group, mut captures) = (self.group?, self.regex.create_captures());
        self.regex.search_captures(&Input::new(text).range(whole.clone()), &mut captures);
        captures.get_group(group).map(|span| span.range()).filter(|range| !range.is_empty())
    }
}

/// The parser bounds the depth.
fn add_bytes(hir: &Hir, alphabet: &mut [bool; 256]) {
    let mut add = |first: u8, last: u8| {
        alphabet.get_mut(usize::from(first)..=usize::from(last)).unwrap_or_default().fill(true);
    };
    let ascii = |character: char| u8::try_from(character).ok().filter(u8::is_ascii);
    match hir.kind() {
        HirKind::Literal(literal) => literal.0.iter().for_each(|byte| add(*byte, *byte)),
        HirKind::Class(Class::Bytes(class)) => class.iter().for_each(|range| add(range.start(), range.end())),
        HirKind::Class(Class::Unicode(class)) => {
            class.iter().for_each(|range| {
                add(ascii(range.start()).unwrap_or(0x80), ascii(range.end()).unwrap_or(0xff))
            });
        }
        other => other.subs().iter().for_each(|part| add_bytes(part, alphabet)),
    }
}
