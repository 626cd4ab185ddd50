//! Closes a month and turns its chargeback statements into files and a summary.

use std::fmt::Write as _;

use only1mcp_cluster::{
    FileReceiver, Period, ReportFailure, ReportFile, StatementFailure, StatementFormat, StatementsPort,
};
use only1mcp_domain::model::Schedule;
use only1mcp_text::visible;

use crate::calendar::Calendar;
use crate::parts::media_type;

/// The statements that a summary lists.
const SUMMARY_STATEMENTS: u32 = 20;
/// The month's records have expired, or a later month is closed. Waiting would hold up all following months.
const NEVER_CLOSABLE: [&str; 2] = ["MONTH_EXPIRED", "MONTH_OUT_OF_ORDER"];

/// Sends each statement with its proof, and returns the summary. The caller has checked the permissions.
pub async fn statements_report(
    port: &dyn StatementsPort,
    schedule: &Schedule,
    calendar: &Calendar,
    period: Period,
    files: &mut dyn FileReceiver,
) -> Result<String, ReportFailure> {
    let month = calendar.label(period);
    if !calendar.is_month(period) {
        return Err(ReportFailure::permanent("statements cover one month: give a period such as 2026-11"));
    }
    let format = match schedule.format() {
        "html" => StatementFormat::Html,
        "csv" => StatementFormat::Csv,
        _ => StatementFormat::Pdf,
    };
    // A run waits for whatever an administrator can fix, such as a missing exchange rate.
    let failed = |failure: StatementFailure| ReportFailure {
        is_permanent: NEVER_CLOSABLE.contains(&failure.code.as_str()),
        message: failure.to_string(),
    };
    let count = port.close_month(&schedule.tenant, &month).await.map_err(failed)?.statements;
    let mut summary = format!("The month {month} is closed. Statements: {count}\n");
    for position in (1..=count).filter(|_| !schedule.sinks.is_empty()) {
        let one = port.render(&schedule.tenant, &month, position, format).await.map_err(failed)?;
        if position <= SUMMARY_STATEMENTS {
            let name = if one.cost_center.is_empty() {
                "(unallocated)".to_owned()
            } else {
                visible(&one.cost_center)
            };
            let _ = writeln!(summary, "  {} {name}: {}", one.number, one.total);
        }
        files
            .receive(ReportFile { name: one.file_name, media_type: one.media_type, content: one.content })
            .await?;
        let content = one.proof.into_bytes();
        files
            .receive(ReportFile { name: one.proof_file_name, media_type: media_type("json"), content })
            .await?;
    }
    if count > SUMMARY_STATEMENTS {
        let _ = writeln!(summary, "  and {} more", count - SUMMARY_STATEMENTS);
    }
    Ok(summary)
}
