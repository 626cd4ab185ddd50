//! Skips text in which none of many literals starts, at a cost that hardly depends on their number.

const PREFIX_BYTES: usize = 8;
const PROBE_BYTES: usize = 4;
/// Wherever a prefix stands, it contains a whole probe.
const STEP: usize = PREFIX_BYTES - PROBE_BYTES + 1;

pub(crate) struct PrefixFilter {
    /// By hash, whether a prefix may contain a probe.
    probes: Vec<bool>,
    /// Sorted.
    prefixes: Vec<u64>,
}

impl PrefixFilter {
    /// `None` if a literal is shorter than a prefix.
    pub(crate) fn new<'l>(literals: impl Iterator<Item = &'l [u8]>) -> Option<Self> {
        let (mut probes, mut prefixes) = (vec![false; 1 << 16], Vec::new());
        for literal in literals {
            prefixes.push(prefix_at(literal, 0)?);
            for at in 0..STEP {
                *probes.get_mut(probe_at(literal, at)?)? = true;
            }
        }
        prefixes.sort_unstable();
        Some(Self { probes, prefixes })
    }

    /// Returns the offset of the first prefix in `text`.
    pub(crate) fn find(&self, text: &[u8]) -> Option<usize> {
        let is_prefix =
            |at: &usize| prefix_at(text, *at).is_some_and(|one| self.prefixes.binary_search(&one).is_ok());
        let mut first = 0;
        loop {
            if *self.probes.get(probe_at(text, first + STEP - 1)?)?
                && let Some(start) = (first..first + STEP).find(is_prefix)
            {
                return Some(start);
            }
            first += STEP;
        }
    }
}

fn prefix_at(text: &[u8], at: usize) -> Option<u64> {
    Some(u64::from_le_bytes(*text.get(at..)?.first_chunk()?))
}

fn probe_at(text: &[u8], at: usize) -> Option<usize> {
    Some((u32::from_le_bytes(*text.get(at..)?.first_chunk()?).wrapping_mul(0x9e37_79b1) >> 16) as usize)
}
