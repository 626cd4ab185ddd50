//! Turns the results of SQL queries into files and summaries.

use std::collections::BTreeMap;

use only1mcp_cluster::{FileReceiver, Period, ReportFailure, ReportFile};
use only1mcp_dashboards::{Column, DashboardView, Row};
use only1mcp_domain::model::Schedule;
use only1mcp_text::csv_line;
use serde_json::{Map, Value};

use crate::parts::{Parts, media_type};

/// Returns the schedule's parameters with `period_start` and `period_end`. Unlike `NOW()`, these also select the right
/// rows in a run that is caught up.
pub fn query_parameters(schedule: &Schedule, period: Period) -> BTreeMap<String, String> {
    crate::calendar::range(period).query_parameters().into_iter().chain(schedule.params.clone()).collect()
}

/// Writes the rows of one query as CSV or JSON Lines. Numbers stay exact, so in JSON they are strings.
pub struct QueryFiles<'f> {
    parts: Parts<'f>,
    names: Vec<String>,
    is_csv: bool,
    rows: u64,
}

impl<'f> QueryFiles<'f> {
    pub fn new(files: &'f mut dyn FileReceiver, name: String, format: &str, columns: &[Column]) -> Self {
        let names: Vec<String> = columns.iter().map(|column| column.name.clone()).collect();
        let is_csv = format == "csv";
        let (extension, header) = if is_csv {
            ("csv", csv_line(names.iter().map(String::as_str)))
        } else {
            ("jsonl", String::new())
        };
        Self { parts: Parts::new(files, name, extension, header.into_bytes()), names, is_csv, rows: 0 }
    }

    pub async fn row(&mut self, row: Row) -> Result<(), ReportFailure> {
        let line = if self.is_csv {
            csv_line(row.iter().map(|cell| cell.as_deref().unwrap_or_default()))
        } else {
            let fields: Map<String, Value> =
                self.names.iter().cloned().zip(row.into_iter().map(Value::from)).collect();
            format!("{}\n", Value::Object(fields))
        };
        self.rows += 1;
        self.parts.content().extend_from_slice(line.as_bytes());
        self.parts.send_if_full().await
    }

    /// Returns the summary.
    pub async fn finish(self) -> Result<String, ReportFailure> {
        self.parts.finish().await?;
        Ok(format!("Rows: {}\n", self.rows))
    }
}

/// Sends a dashboard as one HTML page, and returns its summary.
/// Errors: no widget has a result, which suggests a cause that a retry can overcome.
pub async fn dashboard_report(
    view: &DashboardView,
    name: &str,
    files: &mut dyn FileReceiver,
) -> Result<String, ReportFailure> {
    let errors: Option<Vec<&String>> =
        view.widgets.iter().map(|widget| widget.result.as_ref().err()).collect();
    if let Some(error) = errors.unwrap_or_default().first() {
        return Err(ReportFailure::retryable(error));
    }
    let content = view.page().into_bytes();
    files
        .receive(ReportFile { name: format!("{name}.html"), media_type: media_type("html"), content })
        .await?;
    Ok(view.summary())
}
