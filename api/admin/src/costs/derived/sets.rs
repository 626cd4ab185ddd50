//! What differs between totals and columns.

use only1mcp_cluster::derived::{KindInfo, Value};
use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::time::TimestampMs;
use only1mcp_tables::costs as columns;
use only1mcp_totals::{FileSet, TOTALS_FORMAT, TotalsCursor, TotalsKey, first_position};

use super::kind::CostKind;
use super::source::{Failure, History};
use crate::ports::Ports;

/// Keeps this node's cost totals up to date. It never returns.
pub async fn maintain_cost_totals(ports: Ports) {
    Box::pin(ports.derived.clone().keep(CostKind::<TotalsCursor>::new(ports))).await;
}

/// Keeps this node's columns of `cost_records` up to date. It never returns.
pub async fn maintain_cost_columns(ports: Ports) {
    Box::pin(ports.derived.clone().keep(CostKind::<ColumnsCursor>::new(ports))).await;
}

/// How far one set of files is built for one day.
pub(super) trait DayCursor: Copy + Send + Sync + 'static {
    const SET: FileSet;
    const INFO: KindInfo;

    fn format() -> u64;

    /// Returns the keys of files that a complete day has.
    fn day_keys(history: &History<'_>, day: TimestampMs) -> Vec<TotalsKey>;

    fn start(day: TimestampMs) -> Self;

    /// Builds some of the day. Returns whether there is more to do.
    fn advance(&mut self, history: &History<'_>) -> impl Future<Output = Result<bool, Failure>> + Send;
}

impl DayCursor for TotalsCursor {
    const SET: FileSet = FileSet::Totals;
    const INFO: KindInfo = KindInfo {
        name: "cost_totals",
        code: "COST_TOTALS_BEHIND",
        value: Value::Totals,
        position: |key| Self::SET.day_of(key),
    };

    fn format() -> u64 {
        TOTALS_FORMAT
    }

    fn day_keys(history: &History<'_>, day: TimestampMs) -> Vec<TotalsKey> {
        history.day_keys(day)
    }

    fn start(day: TimestampMs) -> Self {
        Self::new(day)
    }

    async fn advance(&mut self, history: &History<'_>) -> Result<bool, Failure> {
        history.build_ahead(self).await
    }
}

#[derive(Clone, Copy)]
struct ColumnsCursor {
    day: TimestampMs,
    from: CostPosition,
}

impl DayCursor for ColumnsCursor {
    const SET: FileSet = FileSet::Columns;
    const INFO: KindInfo = KindInfo {
        name: "cost_columns",
        code: "COST_TOTALS_BEHIND",
        value: Value::Columns,
        position: |key| Self::SET.day_of(key),
    };

    fn format() -> u64 {
        *columns::COLUMNS_FORMAT
    }

    fn day_keys(history: &History<'_>, day: TimestampMs) -> Vec<TotalsKey> {
        columns::day_keys(history, day)
    }

    fn start(day: TimestampMs) -> Self {
        Self { day, from: first_position(day) }
    }

    async fn advance(&mut self, history: &History<'_>) -> Result<bool, Failure> {
        columns::build_ahead(history, self.day, &mut self.from).await
    }
}
