//! Finds the records of one person, project or tool in the stored columns, so that a list need not read the others.

use std::collections::VecDeque;
use std::ops::Range;

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_totals::{Attribute, Condition, CostHistory, Dimension, Locator, first_position, round_down};

use super::part::{ColumnSource, Content, PartFile};
use super::row::COST_RECORDS;
use crate::Malformed;

/// Reading this many records in between costs about as much as another search.
const GAP_ROWS_MAX: usize = 16;

pub struct ColumnLocator<'a> {
    /// The positions of columns, and the texts that they must have.
    conditions: Vec<(usize, &'a str)>,
    /// What is left of the current part, and where that ends.
    ranges: VecDeque<Range<CostPosition>>,
    end: CostPosition,
}

impl<'a> ColumnLocator<'a> {
    pub fn new(filter: &[Condition<'a>]) -> Self {
        let conditions = filter
            .iter()
            .filter(|one| !one.value.is_empty())
            .filter_map(|one| Some((COST_RECORDS.position(column_of(one.dimension)?)?, one.value)));
        Self {
            conditions: conditions.collect(),
            ranges: VecDeque::new(),
            end: first_position(TimestampMs(0)),
        }
    }

    fn ranges_in(&self, file: &PartFile) -> Result<VecDeque<Range<CostPosition>>, Malformed> {
        let mut rows: Vec<usize> = (0..file.rows()).collect();
        for &(position, value) in &self.conditions {
            let matches = file.column(position)?.matches(file.rows(), |text| text == value)?;
            rows.retain(|row| matches.get(*row) == Some(&true));
            if rows.is_empty() {
                return Ok(VecDeque::new());
            }
        }
        let runs = rows.chunk_by(|row, next| next - row <= GAP_ROWS_MAX);
        let ends = file.positions(runs.flat_map(|run| run.first().into_iter().chain(run.last())).copied())?;
        Ok(ends.as_chunks::<2>().0.iter().map(|[first, last]| *first..last.following()).collect())
    }
}

impl<S: ColumnSource> Locator<S> for ColumnLocator<'_> {
    async fn locate(
        &mut self,
        history: &CostHistory<'_, S>,
        from: CostPosition,
    ) -> Option<Range<CostPosition>> {
        if self.conditions.is_empty() {
            return None;
        }
        while self.end <= from {
            history.source().yield_now().await;
            let start = self.end.max(first_position(round_down(from.at, DAY_MS)));
            let file = PartFile::open(history, start, Content::Columns)?;
            if file.head.next() > from {
                self.ranges = self.ranges_in(&file).ok()?;
            }
            self.end = file.head.next();
        }
        while self.ranges.front().is_some_and(|range| range.end <= from) {
            self.ranges.pop_front();
        }
        Some(self.ranges.front().map_or(self.end..self.end, |range| range.start.max(from)..range.end))
    }
}

/// Returns the column that holds the keys of a dimension.
fn column_of(dimension: Dimension<'_>) -> Option<&'static str> {
    Some(match dimension {
        Dimension::Kind => "kind",
        Dimension::Basis => "cost_basis",
        Dimension::Attribute(Attribute::Principal) => "user_id",
        Dimension::Attribute(Attribute::Project) => "project_id",
        Dimension::Attribute(Attribute::Tool) => "tool_name",
        Dimension::Attribute(Attribute::Upstream) => "backend_server",
        Dimension::Attribute(Attribute::Provider) => "model_provider",
        Dimension::Attribute(Attribute::CostCenter) => "cost_center",
        Dimension::Attribute(Attribute::RequestType) => "request_type",
        Dimension::Attribute(Attribute::Team) => "team",
        Dimension::Attribute(Attribute::Agent) => "agent_id",
        Dimension::Attribute(Attribute::Session) => "agent_session",
        Dimension::Attribute(Attribute::RunChain) => "run_chain",
        Dimension::Attribute(Attribute::Model | Attribute::Run)
        | Dimension::None
        | Dimension::CallerGroup(_)
        | Dimension::Period { .. }
        | Dimension::Tag(_) => return None,
    })
}
