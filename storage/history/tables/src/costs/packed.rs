//! The stored form of a column. Times, indexes and money become smaller numbers, which compress better.

use prost::Message;

use crate::{Dictionary, Malformed, NULL, Vector};

#[derive(Clone, PartialEq, Message)]
pub(super) struct Packed {
    #[prost(message, required, tag = "1")]
    vector: Vector,
    /// If set, each number is the difference from the row before, which begins with this.
    #[prost(uint64, optional, tag = "2")]
    start: Option<u64>,
    /// If set, each number was divided by this.
    #[prost(uint64, optional, tag = "3")]
    divisor: Option<u64>,
    /// If set, the column equals the one at this position.
    #[prost(uint64, optional, tag = "4")]
    pub(super) same_as: Option<u64>,
}

impl Packed {
    pub(super) fn plain(vector: Vector) -> Self {
        Self { vector, ..Self::default() }
    }

    pub(super) fn copy_of(position: usize) -> Self {
        Self { same_as: Some(position as u64), ..Self::default() }
    }

    /// All numbers must fit into a `u64`.
    pub(super) fn ascending(numbers: &[i128]) -> Self {
        let start = numbers.first().and_then(|first| u64::try_from(*first).ok()).unwrap_or_default();
        let mut last = i128::from(start);
        let steps: Vec<i128> =
            numbers.iter().map(|number| number - std::mem::replace(&mut last, *number)).collect();
        Self { start: Some(start), ..Self::plain(encode(&steps)) }
    }

    /// Prices are round numbers of pico-USD, so amounts usually have a large common divisor.
    pub(super) fn money(numbers: &[i128]) -> Self {
        let divisor = numbers.iter().try_fold(0, |divisor, number| {
            Some(common_divisor(u64::try_from(number.unsigned_abs()).ok()?, divisor))
                .filter(|divisor| *divisor != 1)
        });
        let Some(divisor) = divisor.filter(|_| numbers.iter().any(|number| Some(number) != numbers.first()))
        else {
            return Self::plain(encode(numbers));
        };
        let quotients: Vec<i128> = numbers.iter().map(|number| number / i128::from(divisor)).collect();
        Self { divisor: Some(divisor), ..Self::plain(encode(&quotients)) }
    }

    pub(super) fn unpack(self, rows: usize) -> Result<Vector, Malformed> {
        let numbers = match (self.start.map(i128::from), self.divisor.map(i128::from)) {
            (Some(mut last), _) => {
                let mut numbers = self.vector.map(rows, Option::unwrap_or_default)?;
                for number in &mut numbers {
                    last = last.wrapping_add(*number);
                    *number = last;
                }
                numbers
            }
            (None, Some(divisor)) => {
                self.vector.map(rows, |number| number.map_or(NULL, |number| number.wrapping_mul(divisor)))?
            }
            (None, None) => return self.vector.number(rows.saturating_sub(1)).map(|_| self.vector),
        };
        Ok(encode(&numbers))
    }
}

fn encode(numbers: &[i128]) -> Vector {
    Vector::encode(numbers, Dictionary::default())
}

fn common_divisor(mut one: u64, mut other: u64) -> u64 {
    while other != 0 {
        (one, other) = (other, one % other);
    }
    one
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_round_trip() {
        let max = i128::from(u64::MAX);
        for (numbers, divisor) in [
            ([0, 0, 0], None),
            ([6, 6, 6], None),
            ([0, -4_000, 6_000], Some(2_000)),
            ([4, 6, 7], None),
            ([max, -max, 0], Some(u64::MAX)),
            ([2, max + 1, i128::MAX], None),
            ([2, NULL, 4], None),
        ] {
            let packed = Packed::money(&numbers);
            assert_eq!((packed.divisor, packed.unpack(3)), (divisor, Ok(encode(&numbers))));
        }
        for numbers in [[5, 5, 5], [1, 2, 3], [max, 0, max]] {
            assert_eq!(Packed::ascending(&numbers).unpack(3), Ok(encode(&numbers)));
        }
    }
}
