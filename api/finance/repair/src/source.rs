//! Where a repair reads from.

use std::collections::BTreeMap;

use only1mcp_totals::Source;

/// A period has more corrected records than one request keeps in memory.
#[derive(Debug, thiserror::Error)]
#[error("has more than {max} corrected records: choose a shorter one")]
pub struct PeriodTooLong {
    pub(crate) max: usize,
}

/// Cost records, and the audit events behind them.
pub trait RepairSource: Source<Error: From<PeriodTooLong>> {
    /// Returns the durations of the calls that the events `first..=last` complete, by audit index. It is 0 for other
    /// events, and for those that have expired.
    fn durations_ms(
        &self,
        first: u64,
        last: u64,
    ) -> impl Future<Output = Result<BTreeMap<u64, u64>, Self::Error>> + Send;
}
