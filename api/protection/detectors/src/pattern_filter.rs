//! Finds in one pass which of many patterns may match a text, so that only those search it.

use regex_automata::hybrid::dfa::{Cache, DFA, OverlappingState};
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::util::pool::Pool;
use regex_automata::util::prefilter::Prefilter;
use regex_automata::{Input, MatchKind};
use regex_syntax::hir::{Hir, HirKind, Look, Repetition};

/// Fewer patterns are as fast one by one.
const PATTERNS_MIN: usize = 4;
const NFA_BYTES_MAX: usize = 2 << 20;
/// For each thread.
const CACHE_BYTES_MAX: usize = 4 << 20;
/// Longer repetitions count as unbounded, because counting them needs a state for each combination of patterns.
const REPETITIONS_MAX: u32 = 3;
const BYTES_PER_MATCH_MIN: usize = 16;

type NewCache = Box<dyn Fn() -> Cache + Send + Sync>;

pub struct PatternFilter {
    dfa: DFA,
    caches: Pool<Cache, NewCache>,
}

/// The patterns that may match a text, by their position.
#[derive(Default)]
pub struct Candidates {
    /// Empty if none may match, and `None` if all may.
    flags: Option<Vec<bool>>,
}

impl Candidates {
    pub fn contains(&self, pattern: usize) -> bool {
        self.flags.as_ref().is_none_or(|flags| flags.get(pattern) == Some(&true))
    }

    pub fn is_empty(&self) -> bool {
        self.flags.as_ref().is_some_and(Vec::is_empty)
    }

    /// Adds the candidates of another text, from the same filter.
    pub fn extend(&mut self, more: Self) {
        match (&mut self.flags, more.flags) {
            (Some(own), Some(more)) if !own.is_empty() => {
                own.iter_mut().zip(more).for_each(|(own, more)| *own |= more)
            }
            (own @ Some(_), more) => *own = more,
            (None, _) => {}
        }
    }
}

impl PatternFilter {
    /// `None` if the patterns are too few or too large.
    pub fn new<'p>(patterns: impl IntoIterator<Item = &'p str>) -> Option<Self> {
        let parsed = patterns.into_iter().map(|pattern| Some(widened(&regex_syntax::parse(pattern).ok()?)));
        let patterns = parsed.collect::<Option<Vec<Hir>>>().filter(|all| all.len() >= PATTERNS_MIN)?;
        let config =
            thompson::Config::new().which_captures(WhichCaptures::None).nfa_size_limit(Some(NFA_BYTES_MAX));
        let nfa =
            thompson::Compiler::new().configure(config.utf8(false)).build_many_from_hir(&patterns).ok()?;
        let config = DFA::config()
            .match_kind(MatchKind::All)
            .prefilter(Prefilter::from_hirs_prefix(MatchKind::All, &patterns).filter(Prefilter::is_fast))
            .cache_capacity(CACHE_BYTES_MAX)
            .minimum_cache_clear_count(Some(1))
            .minimum_bytes_per_state(Some(100));
        let dfa = DFA::builder().configure(config).build_from_nfa(nfa).ok()?;
        let own = dfa.clone();
        Some(Self { dfa, caches: Pool::new(Box::new(move || own.create_cache())) })
    }

    pub fn candidates(&self, text: &str) -> Candidates {
        let (mut cache, mut state, mut flags) = (self.caches.get(), OverlappingState::start(), Vec::new());
        // Patterns that match everywhere, or a text that needs too many states, are searched faster one by one.
        for _ in 0..self.dfa.pattern_len() + text.len() / BYTES_PER_MATCH_MIN {
            if self.dfa.try_search_overlapping_fwd(&mut cache, &Input::new(text), &mut state).is_err() {
                break;
            }
            let Some(found) = state.get_match() else { return Candidates { flags: Some(flags) } };
            flags.resize(self.dfa.pattern_len(), false);
            flags.get_mut(found.pattern().as_usize()).into_iter().for_each(|flag| *flag = true);
        }
        Candidates::default()
    }
}

/// Returns a pattern that matches wherever `pattern` does, and suits a DFA. The parser bounds the depth.
fn widened(pattern: &Hir) -> Hir {
    match pattern.kind() {
        HirKind::Look(look) if !matches!(look, Look::Start | Look::End) => Hir::empty(),
        HirKind::Empty | HirKind::Literal(_) | HirKind::Class(_) | HirKind::Look(_) => pattern.clone(),
        HirKind::Capture(group) => widened(&group.sub),
        HirKind::Concat(parts) => Hir::concat(parts.iter().map(widened).collect()),
        HirKind::Alternation(parts) => Hir::alternation(parts.iter().map(widened).collect()),
        HirKind::Repetition(Repetition { min, max, sub, .. }) => Hir::repetition(Repetition {
            min: REPETITIONS_MAX.min(*min),
            max: max.filter(|max| *max <= REPETITIONS_MAX),
            greedy: true,
            sub: Box::new(widened(sub)),
        }),
    }
}
