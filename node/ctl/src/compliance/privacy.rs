//! `ctl compliance processing` and `ctl compliance impact`.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use clap::Args;
use only1mcp_privacy::report::{document, is_wide, to_json};
use only1mcp_proto::admin as pb;
use serde_json::json;

use crate::client::session::Session;
use crate::output::{line, new_table, printable};

pub(super) const PROCESSING_HELP: &str = "Upstreams, sinks, regions, retention and declared data come from the configuration. Purposes are the
records `processing_activities`, which `ctl apply` or the console adds. The report lists what is still missing.

Example:
  only1mcp ctl compliance processing --tenant acme --file processing.pdf";

pub(super) const IMPACT_HELP: &str =
    "It adds the scale of the last 30 days, the safeguards of tools with declared data, and points to assess
to the record of processing. It rates no risk.

Example:
  only1mcp ctl compliance impact --tenant acme --file impact.html";

#[derive(Args, Debug)]
pub(crate) struct ReportArgs {
    /// Write the report to a file whose name ends in .html, .pdf or .json, instead of printing it.
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(super) async fn processing(session: &Session, args: ReportArgs) -> anyhow::Result<()> {
    let request = pb::GetProcessingRecordRequest { consistency: session.consistency(), tenant: args.tenant };
    output(session, session.call(request).await?, args.file.as_deref())
}

pub(super) async fn impact(session: &Session, args: ReportArgs) -> anyhow::Result<()> {
    let request = pb::GetImpactInputRequest { consistency: session.consistency(), tenant: args.tenant };
    output(session, session.call(request).await?, args.file.as_deref())
}

fn output(
    session: &Session,
    answer: pb::GetPrivacyReportResponse,
    file: Option<&Path>,
) -> anyhow::Result<()> {
    let report = answer.report.context("the node's answer is incomplete")?;
    let Some(path) = file else {
        return if session.printer.is_table() {
            print(&report)
        } else {
            session.printer.record(&to_json(&report))
        };
    };
    let bytes = match path.extension().and_then(|extension| extension.to_str()) {
        Some("html") => document(&report).html().into_bytes(),
        Some("pdf") => document(&report).pdf()?,
        Some("json") => format!("{:#}\n", to_json(&report)).into_bytes(),
        _ => bail!(
            "cannot determine the format of {}: the name must end in .html, .pdf or .json",
            path.display()
        ),
    };
    std::fs::write(path, bytes).with_context(|| format!("cannot write {}", path.display()))?;
    let sentence =
        format!("the report is in {}; points to be completed: {}", path.display(), report.gaps.len());
    session.printer.done(&sentence, &json!({"file": path.display().to_string(), "gaps": report.gaps}))
}

fn print(report: &pb::PrivacyReport) -> anyhow::Result<()> {
    line(&printable(&format!("{} of {}\n{}", report.title, report.tenant, report.notice)))?;
    for section in &report.sections {
        line(&printable(&format!("\n{}", section.title)))?;
        let headings = section.columns.iter().map(|column| column.to_uppercase());
        let rows = section.rows.iter().map(|row| row.cells.iter().map(|cell| printable(cell)));
        if section.rows.is_empty() {
            line("none")?;
        } else if is_wide(section) {
            for row in rows {
                let mut table = new_table();
                for (heading, cell) in headings.clone().zip(row) {
                    table.add_row([heading, cell]);
                }
                line(&format!("{table}\n "))?;
            }
        } else {
            let mut table = new_table();
            table.set_header(headings.collect::<Vec<_>>());
            for row in rows {
                table.add_row(row.collect::<Vec<_>>());
            }
            line(&table.to_string())?;
        }
    }
    if !report.gaps.is_empty() {
        line(&printable(&format!("\nTo be completed\n- {}", report.gaps.join("\n- "))))?;
    }
    Ok(())
}
