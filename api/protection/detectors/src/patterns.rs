//! A tenant's own patterns.

use aho_corasick::{AhoCorasick, AhoCorasickKind};

use crate::budgeted::BudgetedRegex;
use crate::error::CompileError;
use crate::matches::Match;

/// The most memory for one compiled pattern, and for its cache on each thread.
const COMPILED_BYTES_MAX: usize = 2 << 20;
/// Building a DFA takes time quadratic in the length of a keyword, so longer ones are searched with an NFA.
const DFA_KEYWORD_BYTES_MAX: usize = 64;
/// The capture group that narrows a match.
pub(crate) const SECRET_GROUP: &str = "secret";

/// A regular expression whose matches are reported under its name.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Pattern {
    pub name: String,
    /// `\w`, `\d`, `\s` and `\b` are ASCII, as in RE2. If a group is named `secret`, only that group is reported.
    pub regex: String,
    /// If there are any, only texts that contain one of them are searched. ASCII case is ignored.
    pub keywords: Vec<String>,
}

pub(crate) struct Patterns {
    compiled: Vec<Compiled>,
    keywords: Option<AhoCorasick>,
    /// The index in `compiled` of each keyword's pattern.
    owners: Vec<usize>,
}

struct Compiled {
    name: String,
    regex: BudgetedRegex,
    needs_keyword: bool,
    /// A pattern that matches every text in which this one is searched and found.
    condition: String,
}

impl Patterns {
    pub(crate) fn new(patterns: &[Pattern]) -> Result<Self, CompileError> {
        let compiled = patterns.iter().map(Compiled::new).collect::<Result<_, _>>()?;
        let (owners, keywords): (Vec<usize>, Vec<&String>) = patterns
            .iter()
            .enumerate()
            .flat_map(|(index, pattern)| pattern.keywords.iter().map(move |keyword| (index, keyword)))
            .unzip();
        let has_long = keywords.iter().any(|keyword| keyword.len() > DFA_KEYWORD_BYTES_MAX);
        let kind = has_long.then_some(AhoCorasickKind::NoncontiguousNFA);
        let build = || AhoCorasick::builder().kind(kind).ascii_case_insensitive(true).build(&keywords);
        Ok(Self { compiled, keywords: (!keywords.is_empty()).then(build).transpose()?, owners })
    }

    /// Returns a pattern for each one, for a [`crate::PatternFilter`].
    pub(crate) fn conditions(&self) -> impl ExactSizeIterator<Item = &str> {
        self.compiled.iter().map(|pattern| pattern.condition.as_str())
    }

    /// `may_match` takes the position of a pattern.
    pub(crate) fn find<'s>(
        &'s self,
        text: &str,
        may_match: impl Fn(usize) -> bool,
        is_exempt: &dyn Fn(&str, &str) -> bool,
        found: &mut Vec<Match<'s>>,
    ) {
        if !(0..self.compiled.len()).any(&may_match) {
            return;
        }
        let mut has_keyword = Vec::new();
        for hit in self.keywords.iter().flat_map(|keywords| keywords.find_overlapping_iter(text)) {
            has_keyword.resize(self.compiled.len(), false);
            let owner = self.owners.get(hit.pattern().as_usize());
            if let Some(flag) = owner.and_then(|owner| has_keyword.get_mut(*owner)) {
                *flag = true;
            }
        }
        for (index, pattern) in self.compiled.iter().enumerate() {
            if may_match(index) && (!pattern.needs_keyword || has_keyword.get(index) == Some(&true)) {
                pattern.regex.find_except(&pattern.name, text, is_exempt, found);
            }
        }
    }
}

impl Compiled {
    fn new(pattern: &Pattern) -> Result<Self, CompileError> {
        let regex = BudgetedRegex::new(&with_ascii_classes(&pattern.regex), COMPILED_BYTES_MAX)
            .map_err(|error| CompileError::of_pattern(&pattern.name, error))?
            .narrowed_to(SECRET_GROUP);
        let needs_keyword = !pattern.keywords.is_empty();
        let keywords = Vec::from_iter(pattern.keywords.iter().map(|keyword| regex_syntax::escape(keyword)));
        let condition =
            if needs_keyword { format!("(?i){}", keywords.join("|")) } else { regex.as_str().to_owned() };
        Ok(Self { name: pattern.name.clone(), regex, needs_keyword, condition })
    }
}

/// Rewrites Perl classes to their ASCII forms. The Unicode forms are hundreds of times larger, and a Unicode word
/// boundary takes the search off the DFA at the first non-ASCII byte.
pub(crate) fn with_ascii_classes(regex: &str) -> String {
    let (mut rewritten, mut characters) = (String::with_capacity(regex.len()), regex.chars().peekable());
    while let Some(character) = characters.next() {
        let escaped = if character == '\\' { characters.next() } else { None };
        match escaped {
            Some('d') => rewritten.push_str("[0-9]"),
            Some('D') => rewritten.push_str("[^0-9]"),
            Some('w') => rewritten.push_str("[[:word:]]"),
            Some('W') => rewritten.push_str("[[:^word:]]"),
            Some('s') => rewritten.push_str("[[:space:]]"),
            Some('S') => rewritten.push_str("[[:^space:]]"),
            Some('b') if characters.peek() != Some(&'{') => rewritten.push_str(r"(?-u:\b)"),
            Some('B') => rewritten.push_str(r"(?-u:\B)"),
            other => rewritten.extend([character].into_iter().chain(other)),
        }
    }
    rewritten
}
