//! The report `tables`: the SQL tables as Parquet files, for engines that run outside the cluster.

use only1mcp_cluster::{FileReceiver, ReportFailure, ReportFile};
use only1mcp_domain::model::Schedule;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_files::values::time_text;
use only1mcp_lake::{ParquetFile, exported_columns};
use only1mcp_proto::admin as pb;
use only1mcp_tables::protocol::Scan;
use only1mcp_tables::{COST_RECORDS, TABLES, TIME_COLUMN, Table};
use only1mcp_totals::CostHistory;
use tokio::task::spawn_blocking;

use super::authority::call_of;
use super::reports::{Run, failed};
use crate::costs::source::PortSource;
use crate::error::AdminError;
use crate::sql::TableReader;

const MEDIA_TYPE: &str = "application/vnd.apache.parquet";
/// The most days of one manual run.
const RUN_DAYS_MAX: u64 = 400;

/// Returns the tables that a schedule names, or all. Views are left out, because they need the engine.
pub(super) fn selected(schedule: &Schedule) -> Result<Vec<&'static Table>, AdminError> {
    let all: Vec<&Table> = TABLES.into_iter().filter(|table| table.view.is_none()).collect();
    if schedule.tables.is_empty() {
        return Ok(all);
    }
    let find = |name: &String| {
        all.iter().copied().find(|table| table.name == name).ok_or_else(|| {
            let names: Vec<&str> = all.iter().map(|table| table.name).collect();
            AdminError::invalid("tables", format!("{name:?} is not one of {}", names.join(", ")))
        })
    };
    schedule.tables.iter().map(find).collect()
}

impl Run<'_> {
    /// Writes every UTC day that the period touches, and the tables of current records once.
    pub(super) async fn tables(&self, files: &mut dyn FileReceiver) -> Result<String, ReportFailure> {
        let view = self.core.ports.cluster.view();
        let days = self.period.from_ms / DAY_MS..self.period.to_ms.min(view.now.0 + 1).div_ceil(DAY_MS);
        if days.end.saturating_sub(days.start) > RUN_DAYS_MAX {
            return Err(ReportFailure::permanent(format!("one run writes at most {RUN_DAYS_MAX} days")));
        }
        let source = PortSource { ports: &self.core.ports, deadline: None };
        let costs = CostHistory::new(&source, &view.state, &self.schedule.tenant);
        let mut summary = Vec::new();
        for table in selected(self.schedule).map_err(failed)? {
            let mut rows = 0;
            if table.position(TIME_COLUMN).is_none() {
                rows = self.write(table, None, files).await?;
            } else {
                for from_ms in days.clone().map(|day| day * DAY_MS) {
                    // What is left of an expired day must not replace the complete files of an earlier run.
                    if table.name != COST_RECORDS.name || costs.expired_since(TimestampMs(from_ms)).is_none()
                    {
                        rows += self.write(table, Some(from_ms), files).await?;
                    }
                }
            }
            summary.push(format!("{}: {rows} rows\n", table.name));
        }
        Ok(summary.concat())
    }

    /// Writes one partition, and returns the number of its rows. A day without rows has no file.
    async fn write(
        &self,
        table: &'static Table,
        day_ms: Option<u64>,
        files: &mut dyn FileReceiver,
    ) -> Result<u64, ReportFailure> {
        let day = day_ms.and_then(|ms| Some(format!("/day={}", time_text(ms).split_once('T')?.0)));
        let directory = format!("{}{}", table.name, day.unwrap_or_default());
        let scan = Scan {
            table: table.name.to_owned(),
            columns: exported_columns(table).map(|column| column.name.to_owned()).collect(),
            from_ms: day_ms.unwrap_or_default(),
            to_ms: day_ms.map_or(u64::MAX, |ms| ms + DAY_MS),
            ..Scan::default()
        };
        let call = call_of(self.schedule, pb::sql_methods::RUN_QUERY.name).map_err(failed)?;
        let (tenant, description) = (self.schedule.tenant.clone(), format!("parquet: {directory}"));
        let mut reader =
            TableReader::open(self.core, call, tenant, scan, description).await.map_err(failed)?;
        let (mut rows, mut parts, mut has_ended) = (0, 0, false);
        while !has_ended {
            let mut file = ParquetFile::new(table);
            while !file.is_full() && !has_ended {
                match reader.next().await.map_err(failed)? {
                    Some(batch) => file.push(batch),
                    None => has_ended = true,
                }
            }
            // An empty table of current records replaces its earlier rows.
            if file.rows() == 0 && (parts > 0 || day_ms.is_some()) {
                break;
            }
            (rows, parts) = (rows + file.rows(), parts + 1);
            let encoded = spawn_blocking(move || file.encode()).await.map_err(ReportFailure::retryable)?;
            let (name, content) =
                (format!("{directory}/part-{parts:05}.parquet"), encoded.map_err(ReportFailure::retryable)?);
            files.receive(ReportFile { name, media_type: MEDIA_TYPE, content }).await?;
        }
        Ok(rows)
    }
}
