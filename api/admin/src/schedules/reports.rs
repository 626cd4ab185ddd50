//! Produces the reports of schedules by calling the handlers of the corresponding RPCs as the schedule's principal. So
//! they are authorized, limited and audited like any other request.

use std::sync::Arc;

use only1mcp_cluster::{FileReceiver, Period, ReportAnswer, ReportFailure, ReportPort};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ReportKind, Schedule};
use only1mcp_proto::admin as pb;
use only1mcp_reports::{
    Calendar, CostReport, ExportFormat, ExportWriter, Parts, caveats, dimensions, export_summary,
    statements_report,
};
use pb::export_costs_response::Part;

use super::authority::{authorize, call_of, refusal};
use crate::core::Core;
use crate::costs;
use crate::error::AdminError;
use crate::ports::Ports;
use crate::progress::Progress;
use crate::sql::SqlError;
use crate::statements::NodeStatements;

/// It has its own limit on concurrent long reads, so schedules that are due at the same time do not crowd out
/// administrators.
pub struct ScheduledReports {
    core: Arc<Core>,
    statements: NodeStatements,
    /// Runs wait here instead of being refused.
    turns: tokio::sync::Semaphore,
}

impl ScheduledReports {
    pub fn new(ports: Ports) -> Self {
        Self {
            statements: NodeStatements::new(ports.clone()),
            core: Arc::new(Core::new(ports)),
            turns: tokio::sync::Semaphore::new(crate::long_read::PLACES - 1),
        }
    }
}

impl ReportPort for ScheduledReports {
    fn run<'a>(
        &'a self,
        schedule: &'a Schedule,
        period: Period,
        files: &'a mut dyn FileReceiver,
    ) -> ReportAnswer<'a, String> {
        Box::pin(Progress::unwatched().waiting_scope(async move {
            let _turn = self.turns.acquire().await.map_err(ReportFailure::retryable)?;
            let calendar = Calendar::of(schedule).map_err(ReportFailure::retryable)?;
            let name = format!("{}-{}", schedule.id, calendar.file_label(period));
            let run = Run { core: &self.core, schedule, calendar, period, name };
            run.authorize().await?;
            match schedule.report() {
                ReportKind::CostReport => run.cost_report(files).await,
                ReportKind::CostExport => run.cost_export(files).await,
                ReportKind::Sql => run.sql(files).await,
                ReportKind::Dashboard => run.dashboard(files).await,
                ReportKind::Tables => run.tables(files).await,
                ReportKind::PriceImport => run.price_import(files).await,
                ReportKind::Statements => {
                    statements_report(&self.statements, schedule, &run.calendar, period, files).await
                }
            }
        }))
    }
}

pub(super) fn failed(error: AdminError) -> ReportFailure {
    // The engine's messages quote values, and this text goes into the chain, the log and the schedule's state.
    let text = match &error {
        AdminError::Sql(SqlError::Invalid(_) | SqlError::Failed(_)) => {
            "the query failed: run it with `ctl sql` to see why".to_owned()
        }
        other => other.to_string(),
    };
    ReportFailure::retryable(format!("{text} ({})", error.code()))
}

pub(super) struct Run<'r> {
    pub(super) core: &'r Arc<Core>,
    pub(super) schedule: &'r Schedule,
    calendar: Calendar,
    pub(super) period: Period,
    /// The name of its files, without an extension.
    pub(super) name: String,
}

impl Run<'_> {
    async fn authorize(&self) -> Result<(), ReportFailure> {
        let call = call_of(self.schedule, pb::schedules_methods::RUN_SCHEDULE.name).map_err(failed)?;
        let view = self.core.view(&call, None).await.map_err(failed)?;
        // Unlike the error, the description is the same in every attempt, and says what to change in the schedule.
        authorize(self.core, &call, &view, self.schedule).map_err(|error| {
            refusal(self.core, &call, &view, self.schedule)
                .map_or_else(|| failed(error), ReportFailure::retryable)
        })
    }

    async fn cost_report(&self, files: &mut dyn FileReceiver) -> Result<String, ReportFailure> {
        let call = call_of(self.schedule, pb::costs_methods::REPORT_COSTS.name).map_err(failed)?;
        let names =
            if self.schedule.by.is_empty() { vec!["principal".to_owned()] } else { self.schedule.by.clone() };
        let mut by = dimensions(&names).map_err(ReportFailure::retryable)?.into_iter();
        let first = by.next().unwrap_or_default();
        let request = pb::ReportCostsRequest {
            tenant: self.schedule.tenant.to_string(),
            from_ms: self.period.from_ms,
            to_ms: self.period.to_ms,
            by: first.by,
            tag: first.tag,
            then_by: by.collect(),
            zone: self.schedule.zone.clone(),
            groups_max: u32::try_from(limits::REPORT_GROUPS_MAX).unwrap_or(u32::MAX),
            ..Default::default()
        };
        let response = costs::report::report(self.core, &call, request).await.map_err(failed)?;
        let report = CostReport { by: &names, zone: self.calendar.zone(), response: &response };
        files.receive(report.file(&self.name)).await?;
        Ok(report.summary() + &self.caveats(response.expired_before_ms))
    }

    async fn cost_export(&self, files: &mut dyn FileReceiver) -> Result<String, ReportFailure> {
        let call = call_of(self.schedule, pb::costs_methods::EXPORT_COSTS.name).map_err(failed)?;
        let mut request =
            pb::ExportCostsRequest { tenant: self.schedule.tenant.to_string(), ..Default::default() };
        (request.from_ms, request.to_ms) = (self.period.from_ms, self.period.to_ms);
        let mut stream = costs::export::export(self.core.clone(), call, request).await.map_err(failed)?;
        let format = ExportFormat::of(self.schedule);
        let (mut writer, mut header) =
            (ExportWriter::new(format, self.calendar.zone(), self.period), Vec::new());
        writer.header(&mut header).map_err(ReportFailure::retryable)?;
        let (mut parts, mut caveats) =
            (Parts::new(files, self.name.clone(), format.extension(), header), String::new());
        while let Some(message) = stream.recv().await {
            match message.map_err(|status| ReportFailure::retryable(status.message()))?.part {
                Some(Part::Header(header)) => caveats = self.caveats(header.expired_before_ms),
                Some(Part::Record(record)) => {
                    writer.record(parts.content(), &record).map_err(ReportFailure::retryable)?;
                    parts.send_if_full().await?;
                }
                Some(Part::Footer(footer)) => {
                    writer.finish(parts.content()).map_err(ReportFailure::retryable)?;
                    parts.finish().await?;
                    return Ok(export_summary(&footer.cost, footer.records, &footer.shares) + &caveats);
                }
                None => {}
            }
        }
        Err(ReportFailure::retryable("the export ended early"))
    }

    fn caveats(&self, expired_before_ms: u64) -> String {
        caveats(self.core.ports.cluster.view().now.0 < self.period.to_ms, expired_before_ms)
    }
}
