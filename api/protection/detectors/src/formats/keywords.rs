//! Finds all keywords in one pass, ignoring ASCII case.
//!
//! A table of their first three bytes rules out most positions. Unlike the steps of an automaton, its lookups do not
//! wait for each other, which makes it faster.

/// Five bits of each of three bytes. Those of a letter are the same in both cases.
const SLOTS: usize = 1 << 15;

#[derive(Clone, Copy)]
pub(super) struct Hit {
    /// The keyword's position in the list.
    pub(super) index: usize,
    pub(super) start: usize,
}

pub(super) struct Keywords {
    is_used: Box<[bool; SLOTS]>,
    /// For each slot, the position of its first entry.
    firsts: Vec<usize>,
    /// Each keyword with its slot and its index, sorted.
    entries: Vec<(usize, usize, &'static str)>,
}

fn shift(slot: usize, byte: u8) -> usize {
    (slot << 5) | (byte & 31) as usize
}

impl Keywords {
    /// Each keyword has at least two bytes.
    pub(super) fn new(keywords: &[&'static str]) -> Self {
        let (mut is_used, mut entries) = (Box::new([false; SLOTS]), Vec::new());
        for (index, keyword) in keywords.iter().enumerate() {
            let start = keyword.bytes().take(2).fold(0, shift);
            for third in keyword.as_bytes().get(2).map_or(0..=31, |byte| *byte..=*byte) {
                let slot = shift(start, third);
                entries.push((slot, index, *keyword));
                if let Some(is_used) = is_used.get_mut(slot) {
                    *is_used = true;
                }
            }
        }
        entries.sort_unstable();
        let mut firsts = vec![0; SLOTS];
        for (position, (slot, ..)) in entries.iter().enumerate().rev() {
            if let Some(first) = firsts.get_mut(*slot) {
                *first = position;
            }
        }
        Self { is_used, firsts, entries }
    }

    /// Visits all occurrences, also overlapping ones, in the order of their starts.
    pub(super) fn find(&self, text: &[u8], visit: &mut dyn FnMut(Hit)) {
        let is_used = &*self.is_used;
        let [first, second, rest @ ..] = text else { return };
        let (mut recent, mut start) = (shift(shift(0, *first), *second), 0);
        let (blocks, tail) = rest.as_chunks::<8>();
        for block in blocks {
            // One branch for the whole block.
            let mut used = 0_u32;
            for byte in block {
                recent = shift(recent, *byte);
                used = (used << 1) | u32::from(is_used.get(recent % SLOTS) == Some(&true));
            }
            while let Some(back) = used.checked_ilog2() {
                used ^= 1 << back;
                self.verify(text, start + 7 - back as usize, visit);
            }
            start += block.len();
        }
        (start..=start + tail.len()).for_each(|start| self.verify(text, start, visit));
    }

    #[inline(never)]
    fn verify(&self, text: &[u8], start: usize, visit: &mut dyn FnMut(Hit)) {
        let slot = (start..start + 3).map(|at| text.get(at).copied().unwrap_or(0)).fold(0, shift);
        let candidates =
            self.firsts.get(slot).and_then(|first| self.entries.get(*first..)).unwrap_or_default().iter();
        for &(_, index, keyword) in candidates.take_while(|entry| entry.0 == slot) {
            if text
                .get(start..start + keyword.len())
                .is_some_and(|part| part.eq_ignore_ascii_case(keyword.as_bytes()))
            {
                visit(Hit { index, start });
            }
        }
    }
}
