//! Reads what a call used from its response, and adds what the gateway counted. The gateway parses the JSON; only
//! numbers are passed here.

use std::time::Duration;

use crate::limits::UNITS_MAX;
use crate::price::{Amounts, Meter, Metering, UsageSource};

/// The token meters, from the usually dearest to the usually cheapest.
const DEAREST_FIRST: [Meter; 10] = [
    Meter::ImageOutput,
    Meter::AudioOutput,
    Meter::AudioInput,
    Meter::Output,
    Meter::Reasoning,
    Meter::CacheWrite1h,
    Meter::CacheWrite,
    Meter::ImageInput,
    Meter::UncachedInput,
    Meter::CacheRead,
];

/// The usage of one call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Usage {
    /// Lacks the meters that are unknown.
    pub amounts: Amounts,
    /// True if the response's numbers contradict each other, or a total was split among several meters.
    pub estimated: bool,
}

/// What the gateway itself counts of a call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Counted {
    pub duration: Duration,
    pub result_bytes: u64,
}

impl Counted {
    /// Returns the meters that need no response. A millisecond counts once it has begun.
    pub fn amounts(self) -> Amounts {
        let ms = u64::try_from(self.duration.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX);
        let amounts = Amounts::default().with(Meter::Call, 1).with(Meter::Second, ms);
        amounts.with(Meter::Byte, self.result_bytes)
    }
}

/// Returns the usage of one call: what is counted, and what `metering` reads through `number_at`. That function looks
/// up a JSON pointer in the result, and returns `None` for anything but a whole number from 0.
///
/// The gateway's own count never replaces a number that the metering expects, so that an upstream cannot lower a charge
/// by leaving it out. INVARIANT: P1
pub fn read_usage(
    metering: Option<&Metering>,
    counted: Counted,
    number_at: impl Fn(&str) -> Option<u64>,
) -> Usage {
    let number = |pointer: &str| number_at(pointer).filter(|units| *units <= UNITS_MAX);
    let mut usage = Usage { amounts: Amounts::default(), estimated: false };
    let counted = counted.amounts();
    for meter in Meter::ALL {
        let units = match metering.and_then(|metering| metering.source(meter)) {
            None | Some(UsageSource::Counted) => counted.get(meter).filter(|units| *units <= UNITS_MAX),
            Some(UsageSource::Pointer(pointer)) => number(pointer).or_else(|| {
                // An absent part of a reported number is not subtracted from it, so its units are counted there.
                let includes_it = |(_, source): &(Meter, UsageSource)| {
                    matches!(source, UsageSource::Difference { of, minus } if minus.contains(pointer) && number(of).is_some())
                };
                metering?.usage.iter().any(includes_it).then_some(0)
            }),
            Some(UsageSource::Difference { of, minus }) => number(of).map(|whole| {
                let rest = minus.iter().filter_map(|pointer| number(pointer)).try_fold(whole, u64::checked_sub);
                // A number that is smaller than its parts does not include them.
                usage.estimated |= rest.is_none();
                rest.unwrap_or(whole)
            }),
        };
        if let Some(units) = units {
            usage.amounts.set(meter, units);
        }
    }
    if let Some(metering) = metering
        && let Some(total) = metering.total_pointer.as_deref().and_then(number)
    {
        usage.settle(metering, total);
    }
    usage
}

impl Usage {
    /// Assigns the rest of `total` to the absent token meters, each up to its bound. The dearest takes any excess.
    fn settle(&mut self, metering: &Metering, total: u64) {
        let is_absent =
            |meter: &Meter| metering.source(*meter).is_some() && self.amounts.get(*meter).is_none();
        let absent: Vec<Meter> = DEAREST_FIRST.into_iter().filter(is_absent).collect();
        let reported = self.amounts.tokens().unwrap_or(u64::MAX);
        let mut rest = total.saturating_sub(reported);
        self.estimated |= reported > total || (rest > 0 && absent.len() != 1);
        for meter in &absent {
            let units = rest.min(metering.bounds.get(*meter).unwrap_or(rest));
            self.amounts.set(*meter, units);
            rest -= units;
        }
        if let Some(dearest) = absent.first() {
            self.amounts.set(*dearest, self.amounts.get(*dearest).unwrap_or(0).saturating_add(rest));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::price::metering::tests::{at, metering};

    const COUNTED: Counted = Counted { duration: Duration::from_micros(1_001), result_bytes: 77 };

    /// A metering of a response with 100 input tokens, 60 of them cached, and 30 output tokens, 10 of them for
    /// reasoning.
    fn inclusive() -> Metering {
        let less =
            |of: &str, minus: &str| UsageSource::Difference { of: of.into(), minus: vec![minus.into()] };
        let usage = [
            (Meter::UncachedInput, less("/in", "/cached")),
            (Meter::CacheRead, at("/cached")),
            (Meter::Output, less("/out", "/thought")),
            (Meter::Reasoning, at("/thought")),
            (Meter::Byte, UsageSource::Counted),
        ];
        Metering { total_pointer: Some("/total".into()), ..metering(&usage, Amounts::default()) }
    }

    fn answer(changed: &str, value: Option<u64>) -> impl Fn(&str) -> Option<u64> {
        move |pointer| match pointer {
            pointer if pointer == changed => value,
            "/in" => Some(100),
            "/cached" => Some(60),
            "/out" => Some(30),
            "/thought" => Some(10),
            "/total" => Some(130),
            _ => None,
        }
    }

    #[test]
    fn inclusive_token_counts_become_disjoint_meters() {
        let read = read_usage(Some(&inclusive()), COUNTED, answer("", None)).amounts;
        let expected = COUNTED.amounts().with(Meter::UncachedInput, 40).with(Meter::CacheRead, 60);
        assert_eq!(read, expected.with(Meter::Output, 20).with(Meter::Reasoning, 10));
        assert_eq!(read.tokens(), Ok(130));
    }

    #[test]
    fn reported_counts_are_used_whatever_else_is_absent_or_wrong() {
        for (changed, value, expected, estimated) in [
            ("/total", Some(131), [40, 60, 20, 10], true),
            ("/total", Some(1), [40, 60, 20, 10], true),
            ("/total", None, [40, 60, 20, 10], false),
            ("/cached", None, [100, 0, 20, 10], false),
            ("/cached", Some(101), [100, 101, 20, 10], true),
            ("/out", None, [40, 60, 20, 10], false),
            ("/in", Some(u64::MAX), [40, 60, 20, 10], false),
        ] {
            let read = read_usage(Some(&inclusive()), COUNTED, answer(changed, value));
            let tokens: Vec<u64> = read.amounts.iter().take(4).map(|(_, units)| units).collect();
            assert_eq!((tokens, read.estimated), (expected.to_vec(), estimated), "{changed} {value:?}");
        }
    }

    #[test]
    fn total_is_split_among_absent_meters_dearest_first() {
        let usage =
            [(Meter::UncachedInput, at("/in")), (Meter::CacheRead, at("/a")), (Meter::Output, at("/b"))];
        let bounds = Amounts::default().with(Meter::CacheRead, 50).with(Meter::Output, 20);
        let metering = Metering { total_pointer: Some("/total".into()), ..metering(&usage, bounds) };
        let read = |total| {
            let Usage { amounts, estimated } = read_usage(Some(&metering), COUNTED, answer("/total", total));
            assert_eq!(amounts.get(Meter::UncachedInput), Some(100));
            (amounts.get(Meter::Output), amounts.get(Meter::CacheRead), estimated)
        };
        assert_eq!(read(Some(100)), (Some(0), Some(0), false));
        assert_eq!(read(Some(130)), (Some(20), Some(10), true));
        assert_eq!(read(Some(200)), (Some(50), Some(50), true));
        assert_eq!(read(None), (None, None, false));
    }

    #[test]
    fn units_max() {
        let one = metering(&[(Meter::Output, at("/out"))], Amounts::default());
        let read =
            |units| read_usage(Some(&one), COUNTED, answer("/out", Some(units))).amounts.get(Meter::Output);
        assert_eq!((read(UNITS_MAX), read(UNITS_MAX + 1)), (Some(UNITS_MAX), None));
    }

    #[test]
    fn counted_meters_need_no_metering() {
        let all: Vec<_> = read_usage(None, COUNTED, answer("", None)).amounts.iter().collect();
        assert_eq!(all, [(Meter::Call, 1), (Meter::Second, 2), (Meter::Byte, 77)]);
        let endless = Counted { duration: Duration::MAX, ..COUNTED };
        assert_eq!(read_usage(None, endless, answer("", None)).amounts.get(Meter::Second), None);
    }
}
