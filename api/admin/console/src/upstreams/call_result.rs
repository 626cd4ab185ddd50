//! The result of a call in the playground. All of it may come from the upstream, so it is shown only as text.

use maud::{Markup, html};
use only1mcp_dashboards::money_text;
use only1mcp_design::{Card, Tone, badge, callout, code_block, facts, format};
use only1mcp_proto::admin as pb;
use only1mcp_text::{Layout, visible, visible_json};
use pb::call_tool_response::Outcome;
use serde_json::Value;

use crate::context::Context;
use crate::params::segment;
use crate::reasons::sentence;
use crate::widgets::ctl_command;

/// The JSON-RPC code of the gateway's refusals.
const REFUSED: i64 = -32003;
const TEXT_BYTES_MAX: usize = 100_000;
const BLOCKS_MAX: usize = 20;

pub(super) fn card(ctx: &Context, call: &pb::CallToolRequest, response: &pb::CallToolResponse) -> Card {
    let (status, content) = match &response.outcome {
        Some(Outcome::ResultJson(json)) => result(json),
        Some(Outcome::Error(error)) => failure(ctx, &call.name, error),
        None => Default::default(),
    };
    let receipt = response.receipt.clone().unwrap_or_default();
    let details = facts([
        ("Time", html! { (format::duration(response.duration_ms)) }),
        ("Cost", html! { @if !response.cost.is_empty() { (money_text(&response.cost)) } }),
        (
            "Call",
            html! { @if !receipt.call.is_empty() { (ctx.anchor(&format!("audit/calls/{}", segment(&receipt.call)), html! { code { (receipt.call) } })) } },
        ),
        (
            "Receipt",
            html! {
                @if receipt.audit_index > 0 {
                    (ctx.anchor(&format!("audit/events/{}", receipt.audit_index), html! { "Audit event " (receipt.audit_index) }))
                    span.subtext title=(receipt.event_hash) { "Hash " (format!("{:.16}", receipt.event_hash)) "…" }
                }
            },
        ),
    ]);
    let mut command = vec!["call", call.name.as_str(), call.arguments_json.as_str()];
    command.extend(["--project", call.project.as_str()].into_iter().filter(|_| !call.project.is_empty()));
    command.extend(["--purpose", call.purpose.as_str()].into_iter().filter(|_| !call.purpose.is_empty()));
    Card::new("Result").action(status).body(content).body(html! { (details) (ctl_command(&command)) })
}

/// Shows a text, indented if it is JSON.
fn text_block(label: &str, text: &str) -> Markup {
    let head = (0..=TEXT_BYTES_MAX.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default();
    let is_json = text.starts_with(['{', '[']) && serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
    let shown =
        if is_json { visible_json(head, Layout { indented: true, ascii: false }) } else { head.to_owned() };
    html! {
        (code_block(label, &shown))
        @if head.len() < text.len() { p.muted { "Shortened from " (format::bytes(text.len() as u64)) ". The command line prints all of it." } }
    }
}

fn result(json: &str) -> (Markup, Markup) {
    let result: Value = serde_json::from_str(json).unwrap_or_default();
    let status = match result.get("isError") {
        Some(Value::Bool(true)) => badge(Tone::Danger, "The tool reported an error"),
        _ => badge(Tone::Success, "Succeeded"),
    };
    let blocks = result.get("content").and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
    let text =
        |block: &Value, pointer: &str| block.pointer(pointer).and_then(Value::as_str).map(str::to_owned);
    let content = html! {
        @for block in blocks.iter().take(BLOCKS_MAX) {
            @if let Some(text) = text(block, "/text").or_else(|| text(block, "/resource/text")) { (text_block("Content", &text)) }
            @else { p.muted { "Content of the type " code { (visible(&text(block, "/mimeType").or_else(|| text(block, "/type")).unwrap_or_default())) } " is not displayed." } }
        }
        @if blocks.len() > BLOCKS_MAX { p.muted { (format::quantity((blocks.len() - BLOCKS_MAX) as u64, "more part is", "more parts are")) " in the full response." } }
        @if blocks.is_empty() {
            @if let Some(structured) = result.get("structuredContent") { (text_block("Content", &structured.to_string())) }
            @else { p.muted { "The tool returned no content." } }
        }
        details { summary { "Full response" } (text_block("Full response", json)) }
    };
    (status, content)
}

fn failure(ctx: &Context, tool: &str, error: &pb::ToolCallError) -> (Markup, Markup) {
    let data: Value = serde_json::from_str(&error.data_json).unwrap_or_default();
    let approval = data.pointer("/approval/id").and_then(Value::as_str);
    let is_refusal = error.code == REFUSED;
    let waits = is_refusal && error.reason == "approval_required" && approval.is_some();
    let (tone, label) = match (is_refusal, waits) {
        (_, true) => (Tone::Info, "Waiting for approval"),
        (true, false) => (Tone::Warning, "Refused"),
        (false, false) => (Tone::Danger, "Failed"),
    };
    let access =
        ctx.link("me/access", &[("tool", tool)]).filter(|_| is_refusal && error.reason == "no_permission");
    let content = html! {
        (callout(tone, html! {
            @if waits { "The tool has not run. An approver was asked. Once they approve, call it again with the same arguments." }
            @else { strong { (sentence(&error.reason)) } p { bdi { (error.message) } } }
        }))
        @if let Some(id) = approval { div.actions { (ctx.link_button(&format!("approvals/{}", segment(id)), "", "View the request")) } }
        @if let Some(url) = access { div.actions { a.button href=(url) { "Request access" } } }
        @if !error.data_json.is_empty() { details { summary { "Error details" } (text_block("Error details", &error.data_json)) } }
    };
    (badge(tone, label), content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_stays_text() {
        let (_, content) = result(r#"{"content":[{"type":"text","text":"<img src=x>"},{"type":"<b>"}]}"#);
        assert!(
            content.0.contains("&lt;img src=x&gt;")
                && !content.0.contains("<img")
                && !content.0.contains("<b>")
        );
    }

    #[test]
    fn a_text_beyond_text_bytes_max_is_shortened_between_characters() {
        let is_shortened = |text: &str| text_block("", text).0.contains("Shortened");
        let full = "é".repeat(TEXT_BYTES_MAX / 2);
        assert!(!is_shortened(&full) && is_shortened(&format!("a{full}")));
    }
}
