//! The list of a tenant's own and shared upstreams.

use maud::{Markup, html};
use only1mcp_design::{Empty, Field, Table, Tone, badge, format, icon, icons};
use only1mcp_proto::admin as pb;

use super::detail::{RecentCalls, path};
use super::health::{Health, tool_count};
use crate::context::Context;
use crate::list::WINDOW_ROWS;
use crate::page::Page;
use crate::reply::Outcome;
use crate::widgets::{PAGE_PARAM, panel};

pub(super) async fn show(ctx: &Context) -> Outcome {
    let request = pb::ListUpstreamsRequest {
        tenant: ctx.tenant.clone(),
        all_nodes: true,
        needing_attention: !ctx.query.get("attention").is_empty(),
        search: ctx.query.get("q").to_owned(),
        page_size: WINDOW_ROWS,
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        ..Default::default()
    };
    let list = ctx.admin.call(request.clone());
    let (list, recent) = tokio::join!(Box::pin(list), Box::pin(RecentCalls::load(ctx)));
    let list = list?;
    let mut table = Table::new("Upstreams").column("Upstream").column("Status").number("Tools");
    if recent.is_some() {
        table = table.number("Calls, 24 h").number("Errors, 24 h");
    }
    for record in &list.records {
        table.push(row(ctx, record, recent.as_ref()));
    }
    let add = |class| ctx.link_button("add-server", class, html! { (icon(icons::LuPlus)) "Add upstream" });
    let empty = match (request.search.is_empty(), request.needing_attention) {
        (true, false) => Empty::new(
            icons::LuServer,
            "No upstreams yet",
            "Register an MCP server to offer its tools through the gateway.",
        )
        .action(add("")),
        (true, true) => Empty::new(
            icons::LuCircleCheck,
            "No upstream needs attention",
            "None is failing, and no tool change is pending.",
        ),
        (false, _) => Empty::new(
            icons::LuSearchX,
            "No upstream matches",
            "Try another part of its name or description.",
        ),
    };
    let filters = html! {
        (Field::input("search", "q", "Search").placeholder("Name or description").value(&request.search))
        (Field::checkbox("attention", "Needs attention", request.needing_attention))
    };
    Page::new("Upstreams")
        .description("The MCP servers and model providers behind the gateway.")
        .action(add("primary"))
        .add(ctx.filters(filters))
        .add(panel(ctx.list(table.empty(empty)).nouns("upstream", "upstreams").next(&list.next_page_token)))
        .reply()
}

fn row(ctx: &Context, record: &pb::UpstreamRecord, recent: Option<&RecentCalls>) -> Vec<Markup> {
    let Some(upstream) = &record.upstream else { return Vec::new() };
    let mut cells = vec![
        html! {
            (ctx.anchor(&path(&upstream.id), &upstream.id))
            @if upstream.tenant != ctx.tenant { " " (badge(Tone::Neutral, "Shared")) }
            bdi.subtext.clamp { (upstream.description) }
        },
        html! {
            (Health::of(record).badge())
            @if record.pending_tools > 0 { " " (badge(Tone::Warning, &format::quantity(record.pending_tools.into(), "tool change", "tool changes"))) }
        },
        html! { @if let Some(count) = tool_count(record) { (format::count(count)) } @else if upstream.models.is_none() { span.muted title="Not listed yet" { "–" } } },
    ];
    cells.extend(recent.into_iter().flat_map(|recent| recent.cells(ctx, &upstream.id)));
    cells
}
