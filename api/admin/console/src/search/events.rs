//! The audit events that mention an id. They outlast the record, so they also resolve the id of something deleted.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone, callout};
use only1mcp_domain::ids::CallId;
use only1mcp_proto::admin as pb;

use super::sources::HITS;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::security::event_table;

/// How long the trail is searched, newest first.
const SEARCH_MS: u32 = 3_000;
/// The trail records what it is searched for, and a secret can have the form of an id. So only its end is searched for.
const SEARCHED_BYTES: usize = 12;

/// Nothing if the whole trail was searched in vain.
pub(super) async fn card(ctx: &Context, id: &str) -> Result<Markup, ConsoleError> {
    let part = id.get(id.len().saturating_sub(SEARCHED_BYTES)..).unwrap_or_default();
    let filter = pb::AuditFilter {
        tenant: ctx.tenant.clone(),
        text: part.to_owned(),
        // Earlier searches for the id are events that mention it.
        fields: [("action".to_owned(), "!audit.query".to_owned())].into(),
        join_calls: true,
        ..Default::default()
    };
    let request = pb::QueryAuditRequest {
        filter: Some(filter),
        page_size: HITS,
        search_ms: SEARCH_MS,
        ..Default::default()
    };
    let found = ctx.admin.call_once(request).await?;
    let all = ctx.url_with("audit", &[("show", "all"), ("q", part)]);
    if found.records.is_empty() {
        let advice = html! {
            "Only the newest part of the audit trail was searched. " a href=(all) { "Search older events" } "."
            // Calls have an index, so one of any age is found at once.
            @if CallId::parse_hex(id).is_some() { " If it is the ID of a call, " (ctx.anchor(&format!("audit/calls/{id}"), "open that call")) "." }
        };
        return Ok(html! { @if !found.next_page_token.is_empty() { (callout(Tone::Warning, advice)) } });
    }
    let more = html! { a.button.small href=(all) { "All events" } };
    let table = event_table(ctx, found.records).await?;
    Ok(html! { div.events { (Card::new("Audit trail").action(more).flush(table)) } })
}
