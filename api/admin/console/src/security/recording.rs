//! The recorded content of a call. Each read is an audit event, so a story only links to it.

use maud::{Markup, Render as _, html};
use only1mcp_client::audit::Event;
use only1mcp_design::{Card, Tone, badge, callout, code_block, facts, format};
use only1mcp_domain::ids::CallId;
use only1mcp_proto::admin as pb;
use only1mcp_text::{Layout, visible, visible_json};

use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::reply::Outcome;
use crate::widgets::ctl_command;

/// Offers the recording in the story of a call. Empty unless `admission` says that the call was recorded.
pub(super) fn card(ctx: &Context, admission: &Event) -> Markup {
    let Some(until_ms) = admission.recorded_until_ms() else { return Markup::default() };
    let (path, index) = (format!("audit/calls/{}/recording", admission.call()), admission.index.to_string());
    let body = html! {
        (facts([("Retention ends", format::time(until_ms))]))
        @if let Some(url) = ctx.link(&path, &[("index", index.as_str())]) {
            div.actions { a.button href=(url) data-panel { "Show the content" } }
            span.subtext { "The audit trail records that you read it." }
        } @else {
            p.muted { "Reading it needs the permission " code { "RecordingView" } "." }
        }
    };
    Card::new("Recorded content").body(body).render()
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let call = CallId::parse_hex(ctx.params.get("id")).ok_or(ConsoleError::NotFound)?.to_string();
    let request = pb::ReadRecordingRequest {
        tenant: ctx.tenant.clone(),
        call: call.clone(),
        admission_index: ctx.query.get("index").parse().unwrap_or(0),
        ..Default::default()
    };
    let found = ctx.admin.call_once(request).await?;
    let description = html! {
        "The call to " code { (visible(&found.item)) } " at " (format::time(found.admitted_at_ms)) "."
    };
    Page::new("Recorded content")
        .parent("Audit trail", ctx.url("audit"))
        .parent("Story of the call", ctx.url(&format!("audit/calls/{call}")))
        .description(description)
        .add(part("Arguments", &found.arguments.unwrap_or_default()))
        .add(part("Result", &found.result.unwrap_or_default()))
        .add(ctl_command(&["recording", "show", &call, "--tenant", &ctx.tenant]))
        .reply()
}

fn part(title: &str, content: &pb::RecordedContent) -> Card {
    let is_recorded = content.status == "recorded";
    let (tone, label) = match if is_recorded { content.proof.as_str() } else { content.status.as_str() } {
        "verified" => (Tone::Success, "Verified"),
        "masked" => (Tone::Info, "Masked"),
        "truncated" => (Tone::Warning, "Truncated"),
        "unverified" => (Tone::Warning, "Not verified"),
        "differs" => (Tone::Danger, "Differs from the audit chain"),
        "missing" => (Tone::Danger, "Missing"),
        "unavailable" | "sealed" => (Tone::Warning, "Unavailable"),
        _ => (Tone::Info, "No content"),
    };
    let card = Card::new(title).action(badge(tone, label));
    if !is_recorded {
        return card.body(callout(tone, content.explanation.as_str()));
    }
    // A streamed answer is not JSON.
    let shown = if content.text.trim_start().starts_with(['{', '[']) {
        visible_json(&content.text, Layout { indented: true, ascii: false })
    } else {
        content.text.lines().map(visible).collect::<Vec<_>>().join("\n")
    };
    card.body(html! {
        (code_block(title, &shown))
        (facts([
            ("Proof", html! { (content.explanation) }),
            ("Size", html! { (format::bytes(content.bytes)) }),
            ("Retention ends", format::time(content.expires_at_ms)),
        ]))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recorded_text_stays_text() {
        let text = "{\"a\":\"<script>\u{202e}\"}".to_owned();
        let content = pb::RecordedContent { status: "recorded".into(), text, ..Default::default() };
        let html = part("Arguments", &content).render().into_string();
        assert!(html.contains("&lt;script&gt;\\u202e") && !html.contains("<script>"), "{html}");
    }
}
