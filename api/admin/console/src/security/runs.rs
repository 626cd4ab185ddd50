//! Runs as trees, with their current spend: those of the tenant, and the caller's own.

use maud::{Markup, html};
use only1::own::{RunRow, run_tree};
use only1mcp_connect::to_json;
use only1mcp_design::{Empty, Table, Tone, badge, format, icons};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::revoke::{report, revoke_key};
use crate::bulk::return_field;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::ServerOrder;
use crate::names::Names;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::widgets::{ctl_command, panel};

pub(crate) const DESCRIPTION: &str = "Tasks of agents, each with its own credential and budget. The figures of a run include the runs nested in it.";

/// Sorting by a column would separate runs from their parents.
const TREE_ORDER: ServerOrder = ServerOrder { columns: &[], default: "" };

pub(super) async fn show(ctx: &Context) -> Outcome {
    let request = pb::ListKeysRequest { tenant: ctx.tenant.clone(), runs: true, ..Default::default() };
    let rows = tree(ctx.admin.list_all(request).await?)?;
    let names = Names::load(ctx, rows.iter().map(|row| row.principal.clone()).collect()).await;
    Page::new("Runs")
        .parent("API keys", ctx.url("keys"))
        .description(DESCRIPTION)
        .add(table(ctx, &rows, Some(&names)))
        .add(ctl_command(&["runs", "list", "--tenant", &ctx.tenant]))
        .reply()
}

async fn own_rows(ctx: &Context) -> Result<Vec<RunRow>, ConsoleError> {
    tree(ctx.admin.call(pb::ListOwnKeysRequest { runs: true, ..Default::default() }).await?.records)
}

fn tree(records: Vec<pb::KeyRecord>) -> Result<Vec<RunRow>, ConsoleError> {
    Ok(run_tree(&to_json("ListKeysResponse", &pb::ListKeysResponse { records, ..Default::default() })?))
}

pub(crate) async fn own(ctx: &Context) -> Result<Markup, ConsoleError> {
    Ok(table(ctx, &own_rows(ctx).await?, None))
}

/// `owners` is `None` on the caller's own page.
fn table(ctx: &Context, rows: &[RunRow], owners: Option<&Names>) -> Markup {
    let empty = Empty::new(icons::LuBot, "No runs", "Start one with: only1 run --budget 5USD -- COMMAND");
    let table = Table::new("Runs").column("Run").column("Status").column("Spend").column("Calls");
    let mut table = table.column("Started").column("Ends").actions().empty(empty);
    for row in rows {
        let name = html! {
            strong { bdi { (visible(if row.name.is_empty() { &row.id } else { &row.name })) } }
            span.subtext {
                code { (row.id) }
                @if let Some(names) = owners.filter(|_| row.depth == 0) { " · " (names.link(ctx, &row.principal)) }
            }
        };
        table.push([
            (0..row.depth).fold(name, |inner, _| html! { div.nested { (inner) } }),
            match row.status {
                "running" => badge(Tone::Success, "Running"),
                "ended" => badge(Tone::Neutral, "Ended"),
                _ => badge(Tone::Neutral, "Expired"),
            },
            html! { (row.spend()) },
            html! {
                (format::count(row.model_calls)) " to models, " (format::count(row.tool_calls)) " to tools"
                @if row.refusals > 0 { span.subtext { (format::count(row.refusals)) " refused" } }
            },
            format::relative(row.created_at_ms, ctx.now_ms),
            format::relative(row.ended_at_ms.or(row.expires_at_ms).unwrap_or_default(), ctx.now_ms),
            html! { @if row.is_running() { (stop_button(ctx, &row.id, if owners.is_some() { "runs" } else { "me/runs" })) } },
        ]);
    }
    let note = "Ended runs are listed for 15 minutes, and stay in cost reports.";
    html! { div data-refresh { (panel(ctx.list(table).nouns("run", "runs").sorted_by_server(Some(&TREE_ORDER)).note(note))) } }
}

fn stop_button(ctx: &Context, id: &str, page: &str) -> Markup {
    let content = html! {
        p { "Every node refuses the calls of " code { (id) } " and of the runs nested in it. Their processes keep running." }
        (return_field(ctx))
        (ctl_command(&["runs", "stop", id]))
    };
    ctx.confirm(&format!("{page}/{}/stop", segment(id)), "small danger", "Stop", "Stop this run?", content)
}

pub(crate) async fn stop_own(ctx: &Context) -> Outcome {
    let is_own = own_rows(ctx).await?.iter().any(|row| row.id == ctx.params.get("id"));
    if is_own { stop(ctx).await } else { Err(ConsoleError::NotFound) }
}

pub(super) async fn stop(ctx: &Context) -> Outcome {
    let id = only1mcp_domain::secret::without_secret(ctx.params.get("id"));
    let (_, wait) = revoke_key(ctx, id).await?;
    report(ctx, wait, &format!("Run {id} is stopped"))
}
