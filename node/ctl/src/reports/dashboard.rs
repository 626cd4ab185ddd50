//! `ctl dashboard`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context as _, bail, ensure};
use clap::{Args, Subcommand};
use only1mcp_client::decode_dashboard;
use only1mcp_dashboards::{DashboardView, parameters, with_built_in};
use only1mcp_domain::model::Dashboard;
use serde_json::{Value, json};

use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::conventions::time::QueryPeriodArgs;
use crate::output::line;
use crate::record::{RecordArgs, TenantArgs};

const HELP: &str =
    "The built-in dashboard `usage` shows what fills the context of models, and what the spend returns.
Any other is a record, which `ctl apply -f FILE` creates:
  dashboards:
    - id: spend
      widgets:
        - {id: total, type: metric, query: 'SELECT SUM(total_cost) AS spend FROM cost_records'}

Widget types: metric, pie_chart, line_chart, bar_chart, table";

const SHOW_EXAMPLE: &str = "Examples:
  only1mcp ctl dashboard show usage
  only1mcp ctl dashboard show team_lead --param project_id=alpha --html team.html

The queries run with your permissions. If one fails, the others are still shown, and the exit status is 1.";

#[derive(Subcommand, Debug)]
#[command(after_help = HELP)]
pub(crate) enum Command {
    /// Lists dashboards with their widgets.
    List(TenantArgs),
    /// Runs the queries of a dashboard, and prints it or writes it as an HTML page.
    #[command(after_help = SHOW_EXAMPLE)]
    Show(ShowArgs),
}

#[derive(Args, Debug)]
pub(crate) struct ShowArgs {
    #[command(flatten)]
    record: RecordArgs,
    /// The value of $NAME in the queries. May be repeated.
    #[arg(long = "param", value_name = "NAME=VALUE", value_parser = parameter)]
    params: Vec<(String, String)>,
    #[command(flatten)]
    period: QueryPeriodArgs,
    /// Write a self-contained HTML page to this file.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

pub(super) fn parameter(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("write NAME=VALUE, such as project_id=alpha")?;
    Ok((name.to_owned(), value.to_owned()))
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::List(TenantArgs { tenant }) => {
            let mut rows = Vec::new();
            let own = crate::records::list(session, "dashboard", &tenant).await?;
            let own = own.into_iter().map(decode_dashboard).collect::<Result<_, _>>()?;
            for Dashboard { id, title, widgets, .. } in
                with_built_in(&session.tenant_or_own(&tenant).await?, own)
            {
                let widgets: Vec<String> = widgets.into_iter().map(|widget| widget.id).collect();
                rows.push(json!({"id": id.as_str(), "title": title, "widgets": widgets}));
            }
            session.printer.list(&[("ID", "id"), ("TITLE", "title"), ("WIDGETS", "widgets")], rows)
        }
        Command::Show(args) => show(session, args).await,
    }
}

async fn show(session: &Session, args: ShowArgs) -> anyhow::Result<()> {
    ensure!(
        !session.printer.is_csv(),
        "a dashboard has several tables, which do not fit into CSV: use --output json"
    );
    let RecordArgs { id, tenant } = args.record;
    let dashboard = session.dashboard(&tenant, &id).await?;
    let mut given: BTreeMap<String, String> = args.params.into_iter().collect();
    let queries: Vec<&str> = dashboard.widgets.iter().map(|widget| widget.query.as_str()).collect();
    args.period.bind(session, &tenant, &queries, &mut given).await?;
    let used: Vec<_> =
        dashboard.widgets.iter().flat_map(|widget| parameters(&widget.query, &given).into_keys()).collect();
    if let Some(name) = given.keys().find(|name| !used.contains(name)) {
        bail!("no query of dashboard {} uses ${name}", dashboard.id);
    }
    let mut view = DashboardView::new(&dashboard, &given, only1mcp_tls::host::HostClock.now_ms());
    for widget in &dashboard.widgets {
        let running = session.run_widget(&view, widget);
        let shown = showing_progress(|| format!("running the query of {}", widget.id), running).await;
        view.widgets.push(shown);
    }
    match args.html {
        Some(file) => {
            std::fs::write(&file, view.page()).with_context(|| format!("cannot write {}", file.display()))?;
            let sentence = format!("dashboard {} is written to {}", dashboard.id, file.display());
            session.printer.done(&sentence, &json!({"file": file.display().to_string()}))?;
        }
        None if session.printer.is_table() => line(&view.text())?,
        None => session.printer.record(&to_json(&view))?,
    }
    let failed = view.widgets.iter().find_map(|widget| Some((&widget.id, widget.result.as_ref().err()?)));
    failed.map_or(Ok(()), |(id, error)| bail!("the query of widget {id} has failed: {error}"))
}

fn to_json(view: &DashboardView) -> Value {
    let widgets = view.widgets.iter().map(|widget| {
        let result = widget.result.clone().unwrap_or_default();
        let columns = result.columns.iter().map(|column| json!({"name": column.name, "type": column.r#type}));
        json!({
            "id": widget.id, "title": widget.title, "type": widget.kind.name(), "error": widget.result.as_ref().err(),
            "columns": columns.collect::<Vec<_>>(), "rows": result.rows, "rows_dropped": result.rows_dropped,
        })
    });
    json!({"title": view.title, "tenant": view.tenant, "params": view.params, "widgets": widgets.collect::<Vec<_>>()})
}
