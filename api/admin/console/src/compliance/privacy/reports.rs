//! Shows the record of processing and the input for an impact assessment, or sends them as files.

use axum::body::Body;
use maud::{Markup, html};
use only1mcp_design::{Card, Table, Tone, callout, facts, icon, icons};
use only1mcp_privacy::report::{document, is_wide};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::privacy_report::Section;
use tonic::Status;

use crate::context::Context;
use crate::reply::{Outcome, Reply};
use crate::widgets::ctl_command;

pub(super) async fn processing(ctx: &Context) -> Outcome {
    let request =
        pb::GetProcessingRecordRequest { consistency: ctx.admin.consistency(), tenant: ctx.tenant.clone() };
    let answer = ctx.admin.call_once(request).await?;
    reply(ctx, "processing", answer.report.unwrap_or_default()).await
}

pub(super) async fn impact(ctx: &Context) -> Outcome {
    let request =
        pb::GetImpactInputRequest { consistency: ctx.admin.consistency(), tenant: ctx.tenant.clone() };
    let answer = ctx.admin.call_once(request).await?;
    reply(ctx, "impact", answer.report.unwrap_or_default()).await
}

/// `name` is that of the report's command and files.
async fn reply(ctx: &Context, name: &str, report: pb::PrivacyReport) -> Outcome {
    let format = ctx.query.get("format");
    let (content_type, bytes) = match format {
        "html" => ("text/html; charset=utf-8", document(&report).html().into_bytes()),
        "pdf" => {
            let rendered = tokio::task::spawn_blocking(move || document(&report).pdf().ok()).await;
            (
                "application/pdf",
                rendered.ok().flatten().ok_or_else(|| Status::internal("the PDF could not be rendered"))?,
            )
        }
        _ => return show(ctx, name, &report),
    };
    let file_name = format!("{name}-{}.{format}", ctx.tenant);
    Ok(Reply::Download { file_name, content_type, body: Body::from(bytes) })
}

fn show(ctx: &Context, name: &str, report: &pb::PrivacyReport) -> Outcome {
    let mut page = super::page(ctx, &report.notice).action(ctx.advanced("processing_activity", ""));
    for (format, label) in [("html", "HTML"), ("pdf", "PDF")] {
        let url = ctx.here_with(&[("format", format)]);
        page = page.action(html! { a.button href=(url) download { (icon(icons::LuDownload)) (label) } });
    }
    if !report.gaps.is_empty() {
        let gaps = html! { strong { "To be completed" } @for gap in &report.gaps { span.subtext { (visible(gap)) } } };
        page = page.add(callout(Tone::Warning, gaps));
    }
    for section in &report.sections {
        page = page.add(card(section));
    }
    page.add(ctl_command(&["compliance", name, "--tenant", ctx.tenant.as_str()])).reply()
}

fn text(cell: &str) -> Markup {
    html! { (visible(&cell.replace('\n', " "))) }
}

fn card(section: &Section) -> Card {
    let mut card = Card::new(&section.title).note(&section.note);
    if section.rows.is_empty() {
        return card.body(html! { p.muted { "None." } });
    }
    if is_wide(section) {
        for row in &section.rows {
            let mut cells =
                section.columns.iter().zip(&row.cells).map(|(name, cell)| (name.as_str(), text(cell)));
            let heading = cells.next().map(|(_, heading)| heading).unwrap_or_default();
            card = card.body(html! { h3 { (heading) } (facts(cells)) });
        }
        return card;
    }
    let mut table = section.columns.iter().fold(Table::new(&section.title), |table, name| table.column(name));
    for row in &section.rows {
        table.push(row.cells.iter().map(|cell| text(cell)));
    }
    card.flush(table)
}
