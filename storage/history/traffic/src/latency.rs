//! A histogram of call durations, with 32 buckets for each power of two.

const PRECISION_BITS: u32 = 5;
const BUCKETS_PER_POWER: u64 = 1 << PRECISION_BITS;
/// Longer durations count as this one, which is about 50 days.
const DURATION_MS_MAX: u64 = (1 << 32) - 1;

#[derive(Clone, PartialEq, prost::Message)]
pub struct Histogram {
    #[prost(uint64, repeated, tag = "1")]
    buckets: Vec<u64>,
}

impl Histogram {
    pub(crate) fn record(&mut self, duration_ms: u64) {
        let duration_ms = duration_ms.min(DURATION_MS_MAX);
        let shift = duration_ms.max(1).ilog2().saturating_sub(PRECISION_BITS);
        let bucket = u64::from(shift) * BUCKETS_PER_POWER + (duration_ms >> shift);
        let bucket = usize::try_from(bucket).unwrap_or_default();
        self.buckets.resize(self.buckets.len().max(bucket + 1), 0);
        if let Some(count) = self.buckets.get_mut(bucket) {
            *count += 1;
        }
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.buckets.resize(self.buckets.len().max(other.buckets.len()), 0);
        self.buckets.iter_mut().zip(&other.buckets).for_each(|(count, more)| *count += more);
    }

    /// Returns the middle of the bucket that holds the percentile, by the nearest-rank method. `None` if it is empty.
    pub fn percentile_ms(&self, percent: u64) -> Option<u64> {
        let rank = (self.buckets.iter().sum::<u64>() * percent).div_ceil(100).max(1);
        let mut seen = 0;
        let (bucket, _) = (0_u64..).zip(&self.buckets).find(|(_, count)| {
            seen += **count;
            seen >= rank
        })?;
        let shift = (bucket / BUCKETS_PER_POWER).saturating_sub(1);
        Some(((bucket - shift * BUCKETS_PER_POWER) << shift) + (1 << shift) / 2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(durations: impl IntoIterator<Item = u64>) -> Histogram {
        let mut histogram = Histogram::default();
        durations.into_iter().for_each(|duration| histogram.record(duration));
        histogram
    }

    #[test]
    fn a_duration_is_exact_below_64_ms_and_otherwise_within_two_percent() {
        for duration in (0..5_000).chain([59_999, 3_600_000, DURATION_MS_MAX]) {
            let error = of([duration]).percentile_ms(50).unwrap().abs_diff(duration);
            assert!(if duration < 64 { error == 0 } else { error * 50 <= duration }, "{duration}");
        }
        assert_eq!(of([u64::MAX]), of([DURATION_MS_MAX]));
    }

    #[test]
    fn percentiles_of_a_sum_are_those_of_all_durations() {
        let mut histogram = of(1..=10);
        histogram.add(&of(11..=40));
        assert_eq!((histogram.percentile_ms(50), histogram.percentile_ms(95)), (Some(20), Some(38)));
        assert_eq!(Histogram::default().percentile_ms(50), None);
    }
}
