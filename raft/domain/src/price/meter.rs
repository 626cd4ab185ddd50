//! The meters on which the usage of a call is counted. They are disjoint: no unit is counted on two of them.

use crate::money::Overflow;

/// The part of a cost that a meter belongs to.
/// Source: specification, "Cost Attribution Engine".
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum CostClass {
    Token,
    Compute,
    Storage,
    Network,
}

macro_rules! meters {
    ($($(#[$doc:meta])* $name:ident = $number:literal, $code:literal, $class:ident;)*) => {
        /// Numbers are persisted and codes are public: append only.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum Meter {
            $($(#[$doc])* $name,)*
        }

        impl Meter {
            pub const ALL: [Self; [$($number,)*].len()] = [$(Self::$name,)*];

            pub fn code(self) -> &'static str {
                match self { $(Self::$name => $code,)* }
            }

            pub fn number(self) -> u32 {
                match self { $(Self::$name => $number,)* }
            }

            pub fn from_number(number: u32) -> Option<Self> {
                match number { $($number => Some(Self::$name),)* _ => None }
            }

            /// Reads what `code` writes.
            pub fn parse(code: &str) -> Option<Self> {
                match code { $($code => Some(Self::$name),)* _ => None }
            }

            pub fn class(self) -> CostClass {
                match self { $(Self::$name => CostClass::$class,)* }
            }
        }
    };
}

meters! {
    /// Input tokens neither read from a cache nor written to one.
    UncachedInput = 1, "uncached_input", Token;
    CacheRead = 2, "cache_read", Token;
    CacheWrite = 3, "cache_write", Token;
    /// Output tokens without reasoning tokens.
    Output = 4, "output", Token;
    Reasoning = 5, "reasoning", Token;
    Call = 6, "call", Compute;
    /// Units: milliseconds; a price for a second is one for 1,000 units.
    Second = 7, "second", Compute;
    Byte = 8, "byte", Network;
    /// Bytes that a call left stored at its upstream, as the response reports them.
    StoredByte = 9, "stored_byte", Storage;
    /// Input tokens written to a cache that keeps them for an hour.
    CacheWrite1h = 10, "cache_write_1h", Token;
    /// Web searches that a model provider ran.
    Search = 11, "search", Compute;
    /// Uncached input tokens of audio.
    AudioInput = 12, "audio_input", Token;
    AudioOutput = 13, "audio_output", Token;
    /// Uncached input tokens of images, if the provider counts them separately.
    ImageInput = 14, "image_input", Token;
    ImageOutput = 15, "image_output", Token;
    /// Containers that a model provider started to run code. Units: gigabytes of their memory.
    Container = 16, "container", Compute;
}

impl Meter {
    /// The meters that exist at every feature level.
    pub const ORIGINAL: [Self; 9] = [
        Self::UncachedInput,
        Self::CacheRead,
        Self::CacheWrite,
        Self::Output,
        Self::Reasoning,
        Self::Call,
        Self::Second,
        Self::Byte,
        Self::StoredByte,
    ];

    /// Whether the meter needs the feature level of model APIs.
    pub fn needs_models_level(self) -> bool {
        !Self::ORIGINAL.contains(&self)
    }

    pub fn needs_level_37(self) -> bool {
        self > Self::Search
    }

    /// Returns the bound on a list of these meters. Rejections state it, so it is unchanged for lists of earlier levels.
    pub fn count_max(listed: impl Iterator<Item = Self>) -> usize {
        match listed.max() {
            Some(last) if last.needs_level_37() => Self::ALL.len(),
            Some(last) if last.needs_models_level() => Self::Search as usize + 1,
            _ => Self::ORIGINAL.len(),
        }
    }

    /// For other tokens than plain input and output, returns which of these two they are a kind of.
    pub fn text_meter(self) -> Option<Self> {
        let text = if self.is_input() { Self::UncachedInput } else { Self::Output };
        (self.is_token() && self != text).then_some(text)
    }

    pub fn is_token(self) -> bool {
        self.class() == CostClass::Token
    }

    /// Whether the meter counts input tokens, cached or not.
    pub fn is_input(self) -> bool {
        matches!(
            self,
            Self::UncachedInput
                | Self::CacheRead
                | Self::CacheWrite
                | Self::CacheWrite1h
                | Self::AudioInput
                | Self::ImageInput
        )
    }

    /// Whether the gateway counts the meter itself, without regard to the response.
    pub fn is_counted(self) -> bool {
        matches!(self, Self::Call | Self::Second | Self::Byte)
    }
}

impl std::fmt::Display for Meter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.code())
    }
}

/// Units by meter. An absent meter is not zero, but unknown or unbounded.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct Amounts([Option<u64>; Meter::ALL.len()]);

impl Amounts {
    pub fn get(&self, meter: Meter) -> Option<u64> {
        self.0.get(meter as usize).copied().flatten()
    }

    pub fn set(&mut self, meter: Meter, units: u64) {
        if let Some(slot) = self.0.get_mut(meter as usize) {
            *slot = Some(units);
        }
    }

    pub fn with(mut self, meter: Meter, units: u64) -> Self {
        self.set(meter, units);
        self
    }

    /// Moves up to `units` from one meter to another.
    pub fn moved(self, from: Meter, to: Meter, units: u64) -> Self {
        let Some(all) = self.get(from) else { return self };
        let units = units.min(all);
        self.with(from, all - units).with(to, self.get(to).unwrap_or(0).saturating_add(units))
    }

    /// Returns the smaller number of each meter. A number that only one of them has is taken.
    pub fn smaller_of(&self, other: &Self) -> Self {
        self.iter().fold(*other, |all, (meter, units)| {
            all.with(meter, units.min(other.get(meter).unwrap_or(u64::MAX)))
        })
    }

    /// Returns the larger number of each meter that `self` has.
    pub fn larger_of(&self, other: &Self) -> Self {
        self.iter().fold(Self::default(), |all, (meter, units)| {
            all.with(meter, units.max(other.get(meter).unwrap_or(0)))
        })
    }

    /// Returns the meters that are present, in their order.
    pub fn iter(&self) -> impl Iterator<Item = (Meter, u64)> + '_ {
        Meter::ALL.into_iter().zip(self.0).filter_map(|(meter, units)| Some((meter, units?)))
    }

    /// Returns the sum of all tokens.
    pub fn tokens(&self) -> Result<u64, Overflow> {
        self.sum_of(Meter::is_token)
    }

    /// Returns the sum of all input tokens, cached or not.
    pub fn input_tokens(&self) -> Result<u64, Overflow> {
        self.sum_of(Meter::is_input)
    }

    fn sum_of(&self, which: impl Fn(Meter) -> bool) -> Result<u64, Overflow> {
        let mut units = self.iter().filter(|(meter, _)| which(*meter)).map(|(_, units)| units);
        units.try_fold(0_u64, u64::checked_add).ok_or(Overflow)
    }
}

impl FromIterator<(Meter, u64)> for Amounts {
    fn from_iter<I: IntoIterator<Item = (Meter, u64)>>(units: I) -> Self {
        units.into_iter().fold(Self::default(), |all, (meter, units)| all.with(meter, units))
    }
}

impl std::fmt::Debug for Amounts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Persisted and public: a change here breaks logs and clients.
    #[test]
    fn meter_numbers_and_codes_are_stable() {
        let all: Vec<_> = Meter::ALL.iter().map(|meter| (meter.number(), meter.code())).collect();
        let expected = [
            (1, "uncached_input"),
            (2, "cache_read"),
            (3, "cache_write"),
            (4, "output"),
            (5, "reasoning"),
            (6, "call"),
            (7, "second"),
            (8, "byte"),
            (9, "stored_byte"),
            (10, "cache_write_1h"),
            (11, "search"),
            (12, "audio_input"),
            (13, "audio_output"),
            (14, "image_input"),
            (15, "image_output"),
            (16, "container"),
        ];
        assert_eq!(all, expected);
        for (position, meter) in Meter::ALL.into_iter().enumerate() {
            assert_eq!(meter as usize, position);
            assert_eq!(Meter::from_number(meter.number()), Some(meter));
            assert_eq!(Meter::parse(meter.code()), Some(meter));
        }
        assert_eq!((Meter::from_number(0), Meter::from_number(17), Meter::parse("Call")), (None, None, None));
    }

    #[test]
    fn absent_amount_is_not_zero() {
        let amounts = Amounts::default().with(Meter::Output, 0).with(Meter::CacheRead, 7);
        assert_eq!(amounts.get(Meter::Output), Some(0));
        assert_eq!(amounts.get(Meter::Reasoning), None);
        assert_eq!(amounts.iter().collect::<Vec<_>>(), [(Meter::CacheRead, 7), (Meter::Output, 0)]);
    }

    #[test]
    fn totals_count_tokens_only_and_detect_overflow() {
        let all = Meter::ALL.into_iter().fold(Amounts::default(), |all, meter| all.with(meter, 10));
        assert_eq!((all.tokens(), all.input_tokens()), (Ok(100), Ok(60)));
        let over = all.with(Meter::Output, u64::MAX);
        assert_eq!((over.tokens(), over.input_tokens()), (Err(Overflow), Ok(60)));
    }
}
