//! The playground's first page, on which a tool is chosen.

use maud::{Markup, html};
use only1mcp_design::{Empty, Field, Table, Tone, badge, callout, icons};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::tools::annotation_badges;
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::widgets::{PAGE_PARAM, deferred, panel};

/// Returns the tool that stands in for those of an upstream at which the caller has to log in.
pub(super) fn login_tool(upstream: &pb::UnavailableUpstream) -> Option<pb::ListedTool> {
    upstream.login_required.then(|| pb::ListedTool {
        name: format!("{}__only1mcp_log_in", upstream.upstream),
        description: format!(
            "Returns a link with which you log in at {}. Its tools are listed after that.",
            upstream.upstream
        ),
        read_only: Some(true),
        callable: true,
        ..Default::default()
    })
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    if ctx.is_fragment() {
        return Ok(Reply::Fragment(list(ctx).await?));
    }
    Page::new("Playground")
        .description("Choose a tool and call it as yourself. The call is real: it is authorized, charged and audited like one from your MCP client.")
        .add(ctx.filters(Field::input("search", "q", "Search").placeholder("Name or description").value(ctx.query.get("q"))))
        .add(deferred("tools", &ctx.here_with(&[(FRAGMENT_PARAM, "tools")])))
        .reply()
}

async fn list(ctx: &Context) -> Result<Markup, ConsoleError> {
    let request = pb::ListToolsRequest {
        tenant: ctx.tenant.clone(),
        query: ctx.query.get("q").to_owned(),
        page_size: WINDOW_ROWS,
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        ..Default::default()
    };
    let mut list = ctx.admin.call(request.clone()).await?;
    list.tools.extend(list.unavailable.iter().filter_map(login_tool));
    let mut table = Table::new("Tools").column("Tool").column("Description").column("Behavior");
    for tool in &list.tools {
        table.push([
            html! { a href=(ctx.url_with("playground", &[("tool", &tool.name)])) { (visible(&tool.name)) } },
            html! { bdi.clamp.muted { (tool.description) } },
            html! { (annotation_badges(tool)) @if !tool.callable { (badge(Tone::Neutral, "No access")) } },
        ]);
    }
    let empty = match request.query.is_empty() {
        true => Empty::new(
            icons::LuWrench,
            "You have no tools yet",
            "Tools appear here when one of your roles allows them.",
        )
        .action(ctx.link_button("me/access", "", "Request access")),
        false => Empty::new(icons::LuSearchX, "No tool matches your search", "Try other words."),
    };
    let failed: Vec<&str> =
        list.unavailable.iter().filter(|one| !one.login_required).map(|one| one.upstream.as_str()).collect();
    Ok(html! {
        @if !failed.is_empty() { (callout(Tone::Warning, html! { "Tools are missing from upstreams that did not respond: " (failed.join(", ")) "." })) }
        (panel(ctx.list(table.empty(empty)).nouns("tool", "tools").total(Some(list.total.into())).next(&list.next_page_token)))
    })
}
