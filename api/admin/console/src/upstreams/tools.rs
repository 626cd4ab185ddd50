//! The tools of an upstream, with the buttons that enable and disable them.

use maud::{Markup, html};
use only1mcp_design::{Empty, Table, Tone, badge, format, icons};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::detail::Subject;
use crate::error::ConsoleError;
use crate::visit::Visit;
use crate::widgets::{PAGE_PARAM, PAGE_ROWS};

/// Shows what the upstream says about a tool's behavior.
pub(crate) fn annotation_badges(tool: &pb::ListedTool) -> Markup {
    let writes = tool.read_only != Some(true);
    let traits = [
        (tool.read_only, Tone::Info, "Read-only"),
        (tool.destructive.filter(|_| writes), Tone::Danger, "Destructive"),
        (tool.idempotent.filter(|_| writes), Tone::Neutral, "Idempotent"),
        (tool.open_world, Tone::Neutral, "Open world"),
    ];
    html! { @for (stated, tone, label) in traits { @if stated == Some(true) { (badge(tone, label)) " " } } }
}

/// A form with one button, which enables or disables `tool`.
pub(super) fn switch(visit: &Visit, subject: &Subject, tool: &str, enable: bool, button: &Markup) -> Markup {
    let fields = html! { input type="hidden" name="tool" value=(tool); input type="hidden" name="enabled" value=(enable); (button) };
    if subject.is_own { visit.post_form(&subject.action("tools"), fields) } else { Markup::default() }
}

pub(super) async fn table(visit: &Visit, subject: &Subject) -> Result<Markup, ConsoleError> {
    let upstream = &subject.upstream;
    let request = pb::ListToolsRequest {
        tenant: visit.tenant.clone(),
        upstream: upstream.id.clone(),
        include_hidden: subject.record.may_change,
        page_size: PAGE_ROWS,
        page_token: visit.query.get(PAGE_PARAM).to_owned(),
        ..Default::default()
    };
    let mut list =
        visit.admin.repeat(|| async { visit.admin.tools().list_tools(request.clone()).await }).await?;
    // A disabled tool that is not listed still needs its button.
    let is_listed = upstream.enabled && list.unavailable.is_empty();
    if is_listed
        && list.next_page_token.is_empty()
        && (!request.include_hidden || request.page_token.is_empty())
    {
        for own_name in &upstream.disabled_tools {
            if list.tools.iter().all(|tool| tool.own_name != *own_name) {
                list.tools.push(pb::ListedTool {
                    own_name: own_name.clone(),
                    hidden: true,
                    ..Default::default()
                });
            }
        }
    }
    let mut table = Table::new("Tools").column("Tool").column("Status").actions();
    for tool in &list.tools {
        table.push(row(visit, subject, tool));
    }
    let empty = match list.unavailable.first() {
        _ if !upstream.enabled => Empty::new(
            icons::LuWrench,
            "The upstream is disabled",
            "Its tools are listed once it is enabled.",
        ),
        Some(one) if one.login_required => Empty::new(
            icons::LuKeyRound,
            "Log in to see its tools",
            "This upstream lists tools for each person. Log in from the playground.",
        ),
        Some(one) => {
            Empty::new(icons::LuServerCrash, "Its tools could not be listed", &format!("It {}.", one.error))
        }
        None => {
            Empty::new(icons::LuWrench, "No tools", "The upstream lists none that your roles let you see.")
        }
    };
    let summary = if list.total > PAGE_ROWS {
        format::quantity(list.total.into(), "tool", "tools")
    } else {
        String::new()
    };
    let left_out =
        subject.record.health.as_ref().map(|health| health.left_out.as_slice()).unwrap_or_default();
    Ok(html! {
        (table.empty(empty))
        (visit.pagination(&summary, &list.next_page_token))
        @if !left_out.is_empty() {
            div.card-body { details {
                summary { (format::quantity(left_out.len() as u64, "item violates", "items violate")) " the protocol and cannot be offered" }
                ul { @for item in left_out { li { (visible(item)) } } }
            } }
        }
    })
}

fn row(visit: &Visit, subject: &Subject, tool: &pb::ListedTool) -> [Markup; 3] {
    let is_disabled = subject.upstream.disabled_tools.contains(&tool.own_name);
    let is_pending = subject
        .tool_changes
        .iter()
        .any(|pin| pin.kind.is_empty() && pin.tool == tool.own_name && !pin.seen.is_empty());
    let status = match (is_disabled, is_pending) {
        (true, _) => badge(Tone::Neutral, "Disabled"),
        (false, true) if tool.hidden => badge(Tone::Warning, "Held back"),
        (false, true) => badge(Tone::Warning, "Change pending"),
        (false, false) => badge(Tone::Success, "Enabled"),
    };
    let (name, verb) = (visible(&tool.own_name), if is_disabled { "Enable" } else { "Disable" });
    let button = html! { button.button.small aria-label={ (verb) " " (name) } { (verb) } };
    [
        html! { strong { (name) } " " (annotation_badges(tool)) bdi.subtext.clamp title=(tool.description) { (tool.description) } },
        status,
        html! {
            @if let Some(url) = visit.link("playground", &[("tool", &tool.name)]).filter(|_| tool.callable) {
                a.button.small href=(url) aria-label={ "Try " (name) } { "Try" }
            }
            (switch(visit, subject, &tool.own_name, is_disabled, &button))
        },
    ]
}
