//! The tools of an upstream.

use maud::{Markup, html};
use only1mcp_design::{Empty, Tone, badge, format, icons};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::detail::Subject;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::tools;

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
pub(super) fn switch(ctx: &Context, subject: &Subject, tool: &str, enable: bool, button: &Markup) -> Markup {
    let fields = html! { input type="hidden" name="tool" value=(tool); input type="hidden" name="enabled" value=(enable); (button) };
    if subject.is_own { ctx.post_form(&subject.action("tools"), fields) } else { Markup::default() }
}

pub(super) async fn table(ctx: &Context, subject: &Subject) -> Result<Markup, ConsoleError> {
    let upstream = &subject.upstream;
    let list = tools::survey(
        ctx,
        pb::SurveyToolsRequest { upstream: upstream.id.clone(), ..tools::table_request(ctx) },
    )
    .await?;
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
    let table = Box::pin(tools::table(ctx, &list, empty)).await;
    let left_out =
        subject.record.health.as_ref().map(|health| health.left_out.as_slice()).unwrap_or_default();
    Ok(html! {
        (table)
        @if !left_out.is_empty() {
            div.card-body { details open {
                summary { (format::quantity(left_out.len() as u64, "item is", "items are")) " invalid and cannot be offered" }
                ul { @for item in left_out { li { (visible(item)) } } }
            } }
        }
    })
}
