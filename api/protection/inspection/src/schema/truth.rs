//! Three-valued logic. A part that cannot be checked leaves the whole unknown only if the other parts do not decide it.

use std::ops::RangeInclusive;

use super::verdict::Undecided;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Truth {
    Yes,
    No,
    Unknown(Undecided),
}

impl From<bool> for Truth {
    fn from(holds: bool) -> Self {
        if holds { Self::Yes } else { Self::No }
    }
}

impl Truth {
    pub(super) fn and(self, other: Self) -> Self {
        if self == Self::Yes || other == Self::No { other } else { self }
    }

    pub(super) fn negated(self) -> Self {
        self.doubt().map_or((self == Self::No).into(), Self::Unknown)
    }

    pub(super) fn doubt(self) -> Option<Undecided> {
        if let Self::Unknown(why) = self { Some(why) } else { None }
    }

    /// A schema fails a value only if there is no doubt that it applies.
    pub(super) fn unless(self, doubt: Option<Undecided>) -> Self {
        doubt.filter(|_| self == Self::No).map_or(self, Self::Unknown)
    }
}

/// How many of several schemas or elements hold.
#[derive(Default)]
pub(super) struct Tally {
    least: u64,
    most: u64,
    pub(super) doubt: Option<Undecided>,
}

impl Tally {
    pub(super) fn add(&mut self, truth: Truth) {
        self.least += u64::from(truth == Truth::Yes);
        self.most += u64::from(truth != Truth::No);
        self.doubt = self.doubt.or(truth.doubt());
    }

    pub(super) fn is_within(&self, allowed: RangeInclusive<u64>) -> Truth {
        let is_possible = self.least <= *allowed.end() && self.most >= *allowed.start();
        Truth::from(allowed.contains(&self.least) && allowed.contains(&self.most))
            .unless(self.doubt.filter(|_| is_possible))
    }
}
