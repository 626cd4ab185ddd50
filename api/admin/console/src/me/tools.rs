//! The tools that the caller's MCP clients get.

use maud::{Markup, Render as _, html};
use only1mcp_design::{Empty, Field, Table, Tone, callout, icons};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::outlook;
use crate::page::Page;
use crate::params::segment;
use crate::reply::{Outcome, Reply};
use crate::widgets::{PAGE_PARAM, deferred, panel};

pub(super) const DESCRIPTION: &str = "The tools that your MCP clients get through the gateway.";

/// Asks what the caller's call of each tool would meet.
pub(super) async fn outlooks(
    ctx: &Context,
    tools: &[pb::ListedTool],
) -> Result<Vec<pb::Outlook>, ConsoleError> {
    let question = |tool: &pb::ListedTool| pb::Question {
        tenant: ctx.tenant.clone(),
        action: Some(pb::question::Action::Execute(tool.name.clone())),
        key_id: ctx.caller.key_id.clone(),
        annotations: Some(pb::ToolHints {
            read_only: tool.read_only,
            destructive: tool.destructive,
            open_world: tool.open_world,
        }),
        ..Default::default()
    };
    let request = pb::CheckManyRequest {
        consistency: None,
        with_outlook: true,
        questions: tools.iter().map(question).collect(),
    };
    Ok(ctx
        .admin
        .call(request)
        .await?
        .verdicts
        .into_iter()
        .map(|verdict| verdict.outlook.unwrap_or_default())
        .collect())
}

pub(super) fn request_access(ctx: &Context, tool: &str, class: &str) -> Markup {
    html! {
        @if let Some(url) = ctx.link("me/access", &[("tool", tool)]) {
            a class={ "button " (class) } href=(url) { "Request access" }
        }
    }
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    if ctx.is_fragment() {
        return Ok(Reply::Fragment(list(ctx).await?));
    }
    let search = Field::input("search", "q", "Search").placeholder("Name or description");
    Page::new("My tools")
        .description(DESCRIPTION)
        .action(ctx.link_button("me/access", "", "Request access"))
        .add(crate::start_page::pointer(ctx))
        .add(ctx.filters(search.value(ctx.query.get("q"))))
        .add(deferred("tools", &ctx.here_with(&[(FRAGMENT_PARAM, "list")])))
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
    let listed = ctx.admin.call(request).await?;
    let outlooks = outlooks(ctx, &listed.tools).await?;
    let mut table = Table::new("Tools").column("Tool").column("Description").column("Access").actions();
    for (tool, outlook) in listed.tools.iter().zip(&outlooks) {
        table.push([
            html! {
                a href=(ctx.url(&format!("me/tools/{}", segment(&tool.name)))) data-panel { (visible(&tool.name)) }
                @if !tool.title.is_empty() { bdi.subtext { (tool.title) } }
            },
            html! { bdi.clamp.muted { (tool.description) } },
            outlook::cell(outlook),
            html! { @if outlook::lacks_role(outlook) { (request_access(ctx, &tool.name, "small")) } },
        ]);
    }
    let card = panel(
        ctx.list(table.empty(empty(ctx)))
            .nouns("tool", "tools")
            .total(Some(listed.total.into()))
            .next(&listed.next_page_token),
    );
    Ok(html! { (unavailable(ctx, &listed.unavailable)) (card) })
}

fn empty(ctx: &Context) -> Markup {
    let state = if ctx.query.get("q").is_empty() {
        Empty::new(
            icons::LuWrench,
            "You have no tools yet",
            "Tools appear here when one of your roles allows them.",
        )
    } else {
        let text = "Try other words. Tools that your roles do not allow are not listed.";
        Empty::new(icons::LuSearchX, "No tool matches your search", text)
    };
    state.action(ctx.link_button("me/access", "", "Request access")).render()
}

/// Names the upstreams whose tools are missing.
fn unavailable(ctx: &Context, upstreams: &[pb::UnavailableUpstream]) -> Markup {
    let names = |login_required: bool| {
        let matching = upstreams.iter().filter(|one| one.login_required == login_required);
        matching.map(|one| one.upstream.as_str()).collect::<Vec<_>>().join(", ")
    };
    let (to_connect, down) = (names(true), names(false));
    html! {
        @if !to_connect.is_empty() {
            (callout(Tone::Info, html! {
                (ctx.anchor("me/logins", "Connect your account")) " to get the tools of " strong { (to_connect) } "."
            }))
        }
        @if !down.is_empty() {
            (callout(Tone::Warning, html! { "The tools of " strong { (down) } " could not be listed. Try again later." }))
        }
    }
}
