//! Finds all keywords in one pass, ignoring ASCII case.
//!
//! A shift-or filter over pairs of bytes rules out most positions. Unlike the steps of an automaton, its lookups do not
//! wait for each other, which makes it faster.

/// Five bits of each of two bytes. Those of a letter are the same in both cases.
const PAIR_BITS: usize = 0x1f1f;
/// How many overlapping pairs at the start of a keyword the filter knows.
const PAIRS: usize = 4;
/// How many verdicts fit in the filter's state, beside the unfinished ones.
const STEP: usize = 5;

#[derive(Clone, Copy)]
pub(crate) struct Hit {
    /// The keyword's position in the list.
    pub(super) index: usize,
    pub(super) start: usize,
}

pub(super) struct Keywords {
    /// For each pair, bit `8 * offset + group` is set if no keyword of the group has it at that offset.
    misses: Box<[u32; PAIR_BITS + 1]>,
    /// Each keyword with its first pair and its index, sorted.
    entries: Vec<(usize, usize, &'static str)>,
    /// Where the entries of each pair start.
    firsts: Vec<usize>,
}

#[inline]
fn pair_at(text: &[u8], at: usize) -> Option<usize> {
    Some(usize::from(u16::from_le_bytes(*text.get(at..)?.first_chunk()?)) & PAIR_BITS)
}

impl Keywords {
    /// Each keyword has at least two bytes.
    pub(super) fn new(keywords: &[&'static str]) -> Self {
        let (mut misses, mut entries, mut ended) = (Box::new([u32::MAX; PAIR_BITS + 1]), Vec::new(), 0);
        for (index, keyword) in keywords.iter().enumerate() {
            let first = pair_at(keyword.as_bytes(), 0).unwrap_or(0);
            entries.push((first, index, *keyword));
            // Any pair may follow a short keyword, so each short length has a group of its own.
            let group = if keyword.len() <= PAIRS { keyword.len() - 2 } else { 3 + first % 5 };
            for offset in 0..PAIRS {
                let bit = 1_u32 << (8 * offset + group);
                match pair_at(keyword.as_bytes(), offset).and_then(|pair| misses.get_mut(pair)) {
                    Some(bits) => *bits &= !bit,
                    None => ended |= bit,
                }
            }
        }
        misses.iter_mut().for_each(|bits| *bits &= !ended);
        entries.sort_unstable();
        let firsts = (0..=PAIR_BITS).map(|pair| entries.partition_point(|entry| entry.0 < pair)).collect();
        Self { misses, entries, firsts }
    }

    /// Visits all occurrences, also overlapping ones, in the order of their starts.
    pub(super) fn find(&self, text: &[u8], visit: &mut dyn FnMut(Hit)) {
        let (mut state, mut rest, misses) = (u64::MAX, text, &*self.misses);
        let shift = |state: u64, pair: Option<usize>| {
            state << 8 | u64::from(misses.get(pair.unwrap_or(0)).copied().unwrap_or(0))
        };
        let candidates = |state: u64| !state >> (8 * (PAIRS - 1));
        while let Some(window) = rest.first_chunk::<{ STEP + 1 }>() {
            state = state << (8 * STEP) | (0..STEP).fold(0, |bits, at| shift(bits, pair_at(window, at)));
            rest = rest.get(STEP..).unwrap_or_default();
            if candidates(state) != 0 {
                self.verify(text, text.len() - rest.len(), candidates(state), visit);
            }
        }
        for at in text.len() - rest.len()..text.len() + PAIRS - 2 {
            state = shift(state, pair_at(text, at));
            if candidates(state) & 0xff != 0 {
                self.verify(text, at + 1, 1, visit);
            }
        }
    }

    /// `candidates` has a byte for each of the last starts that `pairs_read` pairs decide, the earliest highest.
    #[cold]
    fn verify(&self, text: &[u8], pairs_read: usize, mut candidates: u64, visit: &mut dyn FnMut(Hit)) {
        while let Some(bit) = candidates.checked_ilog2() {
            let age = bit as usize / 8;
            candidates &= !(0xff << (8 * age));
            let start = pairs_read - PAIRS - age;
            let Some(pair) = pair_at(text, start) else { return };
            let entries =
                self.firsts.get(pair).and_then(|first| self.entries.get(*first..)).unwrap_or_default();
            for &(_, index, keyword) in entries.iter().take_while(|entry| entry.0 == pair) {
                // From the end, where keywords with one start differ.
                let is_same = |part: &[u8]| {
                    part.iter()
                        .zip(keyword.as_bytes())
                        .rev()
                        .all(|(one, other)| one.eq_ignore_ascii_case(other))
                };
                if text.get(start..start + keyword.len()).is_some_and(is_same) {
                    visit(Hit { index, start });
                }
            }
        }
    }
}
