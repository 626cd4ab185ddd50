//! The reports that are made of SQL queries.

use std::collections::BTreeMap;

use only1mcp_cluster::{FileReceiver, ReportFailure};
use only1mcp_dashboards::{Column, DashboardView, QueryResult, WidgetView, parameters};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits;
use only1mcp_proto::admin as pb;
use only1mcp_reports::{QueryFiles, dashboard_report, query_parameters};

use super::authority::call_of;
use super::reports::{Run, failed};
use crate::error::AdminError;
use crate::sql::{Query, RunningQuery};

impl Run<'_> {
    async fn start(
        &self,
        text: &str,
        all: &BTreeMap<String, String>,
    ) -> Result<(RunningQuery, Vec<Column>), AdminError> {
        let call = call_of(self.schedule, pb::sql_methods::RUN_QUERY.name)?;
        let (tenant, parameters) = (self.schedule.tenant.clone(), parameters(text, all));
        let query =
            Query { tenant, text: text.to_owned(), parameters, time_limit_ms: limits::SQL_TIME_MS_MAX };
        let running = RunningQuery::start(self.core.clone(), call, query).await?;
        let columns = running
            .columns
            .iter()
            .map(|one| Column { name: one.name.clone(), r#type: one.kind().name().into() });
        let columns = columns.collect();
        Ok((running, columns))
    }

    pub(super) async fn sql(&self, files: &mut dyn FileReceiver) -> Result<String, ReportFailure> {
        let all = query_parameters(self.schedule, self.period);
        let (mut running, columns) = self.start(&self.schedule.query, &all).await.map_err(failed)?;
        let mut out = QueryFiles::new(files, self.name.clone(), self.schedule.format(), &columns);
        while let Some(rows) = running.next_rows().await.map_err(failed)? {
            for row in rows {
                out.row(row.cells.into_iter().map(|cell| cell.text).collect()).await?;
            }
        }
        drop(running);
        out.finish().await
    }

    pub(super) async fn dashboard(&self, files: &mut dyn FileReceiver) -> Result<String, ReportFailure> {
        let view = self.core.ports.cluster.view();
        let key = RecordId::new(&self.schedule.dashboard).ok().map(|id| (self.schedule.tenant.clone(), id));
        let found =
            key.and_then(|key| view.state.plain.dashboards.get(&key)).map(|found| found.value.clone());
        let found = found.or_else(|| {
            only1mcp_dashboards::built_in(self.schedule.tenant.as_str(), &self.schedule.dashboard)
        });
        let dashboard = found.ok_or_else(|| ReportFailure::retryable("the dashboard is deleted"))?;
        let mut page = DashboardView::new(&dashboard, &self.schedule.params, view.now.0);
        let of_run = query_parameters(self.schedule, self.period);
        let mut errors = Vec::new();
        for widget in &dashboard.widgets {
            // The page shows the period of the run, not the dashboard's default for it.
            page.params.extend(parameters(&widget.query, &of_run));
            let result = self.collect(&widget.query, &page.params).await;
            errors.extend(result.as_ref().err().cloned());
            page.widgets.push(WidgetView::new(widget, result.map_err(|error| error.to_string())));
        }
        if errors.len() == dashboard.widgets.len()
            && let Some(first) = errors.into_iter().next()
        {
            return Err(failed(first));
        }
        dashboard_report(&page, &self.name, files).await
    }

    async fn collect(&self, text: &str, all: &BTreeMap<String, String>) -> Result<QueryResult, AdminError> {
        let (mut running, columns) = self.start(text, all).await?;
        let mut result = QueryResult::new(columns);
        while let Some(rows) = running.next_rows().await? {
            rows.into_iter()
                .for_each(|row| result.push(row.cells.into_iter().map(|cell| cell.text).collect()));
        }
        Ok(result)
    }
}
