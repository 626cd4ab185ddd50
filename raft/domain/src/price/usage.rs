//! Reads what a call used from its response, and adds what the gateway counted. The gateway parses the JSON; only
//! numbers are passed here.

use std::time::Duration;

use crate::limits::UNITS_MAX;
use crate::price::{Amounts, Meter, Metering, UsageSource};

/// Why the usage of a call is unknown. The call then costs its hold.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum UsageError {
    #[error("the answer has no whole number at {pointer}")]
    Missing { pointer: String },
    #[error("what is taken off {meter} is more than there is")]
    Negative { meter: Meter },
    #[error("{meter} is more than {UNITS_MAX}")]
    TooLarge { meter: Meter },
    #[error("the tokens do not make the total of the answer")]
    Total,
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
/// Errors: `UsageError`. `Counted::amounts` is still valid then.
pub fn read_usage(
    metering: Option<&Metering>,
    counted: Counted,
    number_at: impl Fn(&str) -> Option<u64>,
) -> Result<Amounts, UsageError> {
    let number = |pointer: &str| number_at(pointer).ok_or_else(|| missing(pointer));
    let mut amounts = counted.amounts();
    let sources = metering.map(|metering| metering.usage.as_slice()).unwrap_or_default();
    for (meter, source) in sources {
        let meter = *meter;
        let units = match source {
            UsageSource::Counted => continue,
            UsageSource::Pointer(pointer) => number(pointer)?,
            UsageSource::Difference { of, minus } => {
                let mut units = number(of)?;
                for pointer in minus {
                    units = units.checked_sub(number(pointer)?).ok_or(UsageError::Negative { meter })?;
                }
                units
            }
        };
        amounts.set(meter, units);
    }
    if let Some((meter, _)) = amounts.iter().find(|(_, units)| *units > UNITS_MAX) {
        return Err(UsageError::TooLarge { meter });
    }
    match metering.and_then(|metering| metering.total_pointer.as_deref()) {
        Some(pointer) if amounts.tokens() != Ok(number(pointer)?) => Err(UsageError::Total),
        _ => Ok(amounts),
    }
}

fn missing(pointer: &str) -> UsageError {
    UsageError::Missing { pointer: pointer.to_owned() }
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
        let read = read_usage(Some(&inclusive()), COUNTED, answer("", None)).unwrap();
        let expected = COUNTED.amounts().with(Meter::UncachedInput, 40).with(Meter::CacheRead, 60);
        assert_eq!(read, expected.with(Meter::Output, 20).with(Meter::Reasoning, 10));
        assert_eq!(read.tokens(), Ok(130));
    }

    #[test]
    fn inconsistent_answer_gives_unknown_usage() {
        let read =
            |changed, value| read_usage(Some(&inclusive()), COUNTED, answer(changed, value)).unwrap_err();
        assert_eq!(read("/total", Some(131)), UsageError::Total);
        assert_eq!(read("/total", None), missing("/total"));
        assert_eq!(read("/cached", None), missing("/cached"));
        assert_eq!(read("/cached", Some(101)), UsageError::Negative { meter: Meter::UncachedInput });
        assert_eq!(read("/in", Some(u64::MAX)), UsageError::TooLarge { meter: Meter::UncachedInput });
    }

    #[test]
    fn units_max() {
        let read = |units| {
            let one = metering(&[(Meter::Output, at("/out"))], Amounts::default());
            read_usage(Some(&one), COUNTED, answer("/out", Some(units)))
        };
        assert_eq!(read(UNITS_MAX).unwrap().get(Meter::Output), Some(UNITS_MAX));
        assert_eq!(read(UNITS_MAX + 1), Err(UsageError::TooLarge { meter: Meter::Output }));
    }

    #[test]
    fn counted_meters_need_no_metering() {
        let read = read_usage(None, COUNTED, answer("", None)).unwrap();
        let all: Vec<_> = read.iter().collect();
        assert_eq!(all, [(Meter::Call, 1), (Meter::Second, 2), (Meter::Byte, 77)]);
        let endless = Counted { duration: Duration::MAX, ..COUNTED };
        let over = UsageError::TooLarge { meter: Meter::Second };
        assert_eq!(read_usage(None, endless, answer("", None)), Err(over));
    }
}
