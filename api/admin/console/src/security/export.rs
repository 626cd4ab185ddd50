//! Downloads every event that matches the filter, as CSV or JSON Lines.

use axum::body::Body;
use futures_util::{StreamExt as _, stream};
use maud::{Markup, html};
use only1mcp_client::AdminClient;
use only1mcp_client::audit::{AuditError, Event};
use only1mcp_design::{dialog, format, icon, icons};
use only1mcp_domain::hex;
use only1mcp_files::values::time_text;
use only1mcp_proofs::exported::readable;
use only1mcp_proto::admin as pb;
use only1mcp_text::csv_field;
use serde_json::json;

use super::sentence::Narrator;
use super::{event, filter, period, rows};
use crate::context::Context;
use crate::reply::{Outcome, Reply};
use crate::widgets::ctl_command;

const PAGE_EVENTS: u32 = 1_000;
const PAGE_SEARCH_MS: u32 = 2_000;
const CSV_HEAD: &str = "index,time,kind,severity,actor_tenant,actor,actor_name,via,impersonator,ip_address,action,\
    resource_kind,item,outcome,reason,call,caller,called_item,hash,geo_location,diff,agent\r\n";

pub(super) fn button(ctx: &Context, principal: &str) -> Markup {
    let url = |format: &'static str| {
        let mut query = filter::parameters(&ctx.query, principal, true);
        query.push(("format", format));
        ctx.link("audit/export", &query)
    };
    let (Some(csv), Some(lines)) = (url("csv"), url("jsonl")) else { return Markup::default() };
    let content = html! {
        div.stack {
            p { "The file holds every event that matches the current filter, newest first. The export is itself recorded." }
            p.muted { "A filtered file cannot show that nothing is missing. For that, export the whole chain with ctl." }
            (ctl_command(&["audit", "export", "--tenant", &ctx.tenant, "--file", "audit.jsonl"]))
            div.actions { a.button href=(lines) download { "Download JSON Lines" } a.button.primary href=(csv) download { "Download CSV" } }
        }
    };
    html! {
        button.button type="button" command="show-modal" commandfor="export" { (icon(icons::LuDownload)) "Export" }
        (dialog("export", "Export events", content))
    }
}

/// The pages that are still to be read.
struct Export {
    admin: AdminClient,
    tenant: String,
    request: pb::QueryAuditRequest,
    is_csv: bool,
}

pub(super) async fn download(ctx: &Context) -> Outcome {
    let (from_ms, to_ms) = period::parse(&ctx.calendar, &ctx.query, period::ALL, ctx.now_ms)?;
    let filter = pb::AuditFilter { from_ms, to_ms, ..filter::parse(ctx, ctx.query.get("principal")).await? };
    let request = pb::QueryAuditRequest {
        filter: Some(filter),
        page_size: PAGE_EVENTS,
        search_ms: PAGE_SEARCH_MS,
        export: true,
        ..Default::default()
    };
    let is_csv = ctx.query.get("format") != "jsonl";
    let export = Box::new(Export { admin: ctx.admin.clone(), tenant: ctx.tenant.clone(), request, is_csv });
    // An error of the first page can still be shown. A later one aborts the download, so that it never looks complete.
    let (lines, rest) = Box::pin(next_page(export)).await?;
    let first = if is_csv { format!("\u{feff}{CSV_HEAD}{lines}") } else { lines };
    let rest = stream::try_unfold(rest, |rest: Option<Box<Export>>| async move {
        match rest {
            Some(export) => Box::pin(next_page(export)).await.map(Some),
            None => Ok(None),
        }
    });
    let (extension, content_type) =
        if is_csv { ("csv", "text/csv; charset=utf-8") } else { ("jsonl", "application/jsonl") };
    Ok(Reply::Download {
        file_name: format!("audit-{}-{}.{extension}", ctx.tenant, format::text(ctx.now_ms, "%Y%m%d-%H%M%S")),
        content_type,
        body: Body::from_stream(stream::iter([Ok::<_, AuditError>(first)]).chain(rest)),
    })
}

/// Returns the lines of one page, and the export if more follow.
async fn next_page(mut export: Box<Export>) -> Result<(String, Option<Box<Export>>), AuditError> {
    let page = export.admin.call(export.request.clone()).await?;
    let events = rows::decode(page.records)?;
    let narrator = Narrator::new(&export.admin, &export.tenant, &events).await;
    let line = if export.is_csv { csv_line } else { json_line };
    let lines = events.iter().map(|event| line(&narrator, event)).collect();
    export.request.page_token = page.next_page_token;
    let has_more = !export.request.page_token.is_empty();
    Ok((lines, has_more.then_some(export)))
}

fn hash(event: &Event) -> String {
    event.record.sealed.as_ref().map(|sealed| hex::encode(&sealed.hash)).unwrap_or_default()
}

fn csv_line(narrator: &Narrator, event: &Event) -> String {
    let (content, origin) = (&event.content, event.record.origin.clone().unwrap_or_default());
    let field = |name: &str| content.field(name).into_owned();
    let mut values = vec![event.index.to_string(), time_text(content.log_time.0)];
    values.extend(["kind", "severity", "actor_tenant", "actor"].map(field));
    values.push(narrator.name(&content.actor.tenant, &content.actor.id).to_owned());
    values.extend(["via", "impersonator"].map(field));
    values.push(event::context(event, "ip_address"));
    values.extend(["action", "resource_kind", "item", "outcome", "reason", "call"].map(field));
    values.extend([
        origin.principal,
        origin.item,
        hash(event),
        event::context(event, "geo_location"),
        field("diff"),
        field("agent"),
    ]);
    values.iter().map(|value| csv_field(value)).collect::<Vec<_>>().join(",") + "\r\n"
}

fn json_line(narrator: &Narrator, event: &Event) -> String {
    let (content, origin) = (&event.content, event.record.origin.as_ref());
    let line = json!({
        "index": event.index,
        "time": time_text(content.log_time.0),
        "actor_name": narrator.name(&content.actor.tenant, &content.actor.id),
        "ip_address": event::context(event, "ip_address"),
        "geo_location": event::context(event, "geo_location"),
        "caller": origin.map(|origin| &origin.principal),
        "called_item": origin.map(|origin| &origin.item),
        "hash": hash(event),
        "event": readable(content),
    });
    format!("{line}\n")
}
