//! `ctl compliance report` and `ctl compliance frameworks`.

use std::collections::BTreeMap;

use anyhow::{Context as _, anyhow};
use clap::{Args, Subcommand};
use serde_json::json;

use crate::client::session::Session;
use crate::conventions::time::QueryPeriodArgs;
use crate::parse::{self, time_text};
use crate::record::{RecordArgs, TenantArgs};

const RUN_EXAMPLES: &str = "Examples:
  only1mcp ctl compliance report run access_review --output csv > access-review.csv
  only1mcp ctl compliance report run data_access --param user_id=ann

The query runs with your permissions, for one minute or with --timeout for up to ten. To deliver a scheduled report to its
sinks instead, use `ctl schedule run`.";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Lists the reports with their parameters and next runs.
    List(ListArgs),
    /// Runs a report now, and prints its rows.
    #[command(after_help = RUN_EXAMPLES)]
    Run(RunArgs),
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    #[command(flatten)]
    scope: TenantArgs,
}

#[derive(Args, Debug)]
pub(crate) struct RunArgs {
    #[command(flatten)]
    report: RecordArgs,
    /// The value of `$NAME` in the report's query. It is bound as a value, never parsed as SQL. May be repeated.
    #[arg(long = "param", value_name = "NAME=VALUE", value_parser = parse::pair)]
    parameters: Vec<(String, String)>,
    #[command(flatten)]
    period: QueryPeriodArgs,
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::List(args) => Box::pin(list(session, args)).await,
        Command::Run(args) => Box::pin(print_rows(session, args)).await,
    }
}

async fn list(session: &Session, args: ListArgs) -> anyhow::Result<()> {
    let frameworks = session.frameworks(&args.scope.tenant).await?;
    let reports = session.framework_reports(&frameworks, None).await?;
    let rows = reports.iter().map(|report| {
        let next_run = (report.next_run_at_ms > 0).then(|| time_text(report.next_run_at_ms));
        json!({
            "id": report.id, "framework": report.framework, "frequency": report.frequency,
            "parameters": report.parameter_names(), "sinks": report.sinks, "next_run": next_run,
            "problem": report.problem, "query": report.query,
        })
    });
    let columns = [
        ("ID", "id"),
        ("FRAMEWORK", "framework"),
        ("FREQUENCY", "frequency"),
        ("PARAMETERS", "parameters"),
        ("NEXT RUN", "next_run"),
        ("PROBLEM", "problem"),
    ];
    session.printer.list(&columns, rows.collect())
}

async fn print_rows(session: &Session, args: RunArgs) -> anyhow::Result<()> {
    let RecordArgs { id, tenant } = args.report;
    let frameworks = session.frameworks(&tenant).await?;
    let report = session.framework_reports(&frameworks, Some(&id)).await?.into_iter().next();
    let report = report.with_context(|| {
        format!("no framework has a report {id:?}; `ctl compliance report list` lists the reports")
    })?;
    let mut given: BTreeMap<String, String> = args.parameters.into_iter().collect();
    args.period.bind(session, &tenant, &[report.query.as_str()], &mut given).await?;
    let parameters = report
        .parameters(&given)
        .map_err(|problem| anyhow!("{problem}; give each value as --param NAME=VALUE"))?;
    Box::pin(crate::sql::print_query(session, tenant, report.query, parameters)).await
}

/// Lists the controls of all frameworks, with the tenant's numbers and the standard's.
pub(super) async fn frameworks(session: &Session, args: ListArgs) -> anyhow::Result<()> {
    let mut rows = Vec::new();
    for framework in session.frameworks(&args.scope.tenant).await? {
        let (id, standard) = (framework.id.as_str(), framework.standard());
        if framework.controls.is_empty() {
            rows.push(json!({"framework": id, "standard": standard}));
        }
        rows.extend(framework.controls.iter().map(|control| {
            json!({
                "framework": id, "standard": standard, "control": control.id,
                "standard_ids": control.ids_in_standard(), "category": control.category,
                "description": control.description, "implementation": control.implementation,
                "evidence": control.evidence,
            })
        }));
    }
    let columns = [
        ("FRAMEWORK", "framework"),
        ("CONTROL", "control"),
        ("STANDARD", "standard"),
        ("IN THE STANDARD", "standard_ids"),
        ("DESCRIPTION", "description"),
    ];
    session.printer.list(&columns, rows)
}
