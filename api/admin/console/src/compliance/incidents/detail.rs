//! The page of one incident: its deadline, holds and report, and the forms that record its progress.

use axum::body::Body;
use maud::{Markup, html};
use only1mcp_client::incident::{scope_of, unheld, write_request};
use only1mcp_design::{Card, Field, Tone, callout, facts, format};
use only1mcp_domain::model;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::Incident;
use only1mcp_text::visible;
use tonic::Status;

use super::list::{deadline_badge, path_of, status_badge};
use super::{LIST, report};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::names::Names;
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::security::period::moment;
use crate::widgets::{ctl_command, deferred};

async fn load(ctx: &Context) -> Result<(Incident, u64), ConsoleError> {
    Ok(ctx.admin.get_incident(&ctx.tenant, ctx.params.get("id")).await?)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let (incident, _) = load(ctx).await?;
    if ctx.is_fragment() {
        let result = Box::pin(result(ctx, &incident)).await;
        return Ok(Reply::Fragment(result.unwrap_or_else(|error| error.callout())));
    }
    let (id, path) = (incident.id.as_str(), path_of(&incident.id));
    let mut page = Page::new(&visible(&incident.title))
        .parent("Incidents", ctx.url(LIST))
        .description(incident.description.as_str())
        .badge(status_badge(&incident))
        .action(html! { a.button href=(ctx.url(&format!("{path}/pdf"))) download { "Download PDF" } })
        .action(ctx.advanced("incident", id));
    if incident.notified_at_ms == 0 {
        let time = crate::zone::time_input("at", "Notified at", None).hint("Empty: now.");
        let question = "Did you notify the authority?";
        page =
            page.action(ctx.confirm(&format!("{path}/notified"), "", "Record notification", question, time));
    }
    if incident.closed_at_ms == 0 {
        let content = html! {
            p { "Its legal holds are lifted and its tickets are closed. This cannot be undone." }
            (Field::text("resolution", "Resolution").required().hint("If you did not notify the authority, say why."))
        };
        let question = "Close this incident?";
        page =
            page.action(ctx.confirm(&format!("{path}/close"), "danger", "Close incident", question, content));
    }
    let names = Names::load(ctx, incident.legal_holds.iter().cloned().collect()).await;
    page.add(overview(ctx, &incident, &names))
        .add(deferred("the report", &ctx.here_with(&[(FRAGMENT_PARAM, "report")])))
        .add(ctl_command(&[
            "compliance",
            "incident",
            "show",
            id,
            "--tenant",
            &ctx.tenant,
            "--evidence",
            "evidence",
        ]))
        .reply()
}

fn overview(ctx: &Context, incident: &Incident, names: &Names) -> Card {
    let time = |at_ms: u64| html! { @if at_ms > 0 { (format::time(at_ms)) } };
    let deadline = html! {
        (time(model::Incident::deadline_ms(incident.aware_at_ms))) " " (deadline_badge(incident, ctx.now_ms))
    };
    let holds = html! {
        @for (position, id) in incident.legal_holds.iter().enumerate() {
            @if position > 0 { ", " }
            (names.link(ctx, id))
        }
    };
    Card::new("").body(facts([
        ("Aware since", time(incident.aware_at_ms)),
        ("72-hour deadline", deadline),
        ("Authority notified", time(incident.notified_at_ms)),
        ("Closed", time(incident.closed_at_ms)),
        ("Resolution", html! { (visible(&incident.resolution)) }),
        (if incident.closed_at_ms == 0 { "Legal hold" } else { "Lifted holds" }, holds),
        (
            "Tickets",
            html! { @if !incident.sinks.is_empty() { (ctx.anchor("sinks", incident.sinks.join(", "))) } },
        ),
    ]))
}

async fn result(ctx: &Context, incident: &Incident) -> Result<Markup, ConsoleError> {
    let found = Box::pin(report::load(ctx, scope_of(incident))).await?;
    let unheld = unheld(incident, &found).join(", ");
    let warning = html! {
        @if !unheld.is_empty() {
            (callout(Tone::Warning, format!("Not held by this incident: {unheld}. Edit it to add them.")))
        }
    };
    Ok(Box::pin(report::render(ctx, &found, warning)).await)
}

pub(super) async fn download(ctx: &Context) -> Outcome {
    let (incident, _) = load(ctx).await?;
    let found = Box::pin(report::load(ctx, scope_of(&incident))).await?;
    let document = only1mcp_incidents::document(Some(&incident), &found);
    let rendered = tokio::task::spawn_blocking(move || document.pdf().ok()).await;
    let pdf = rendered.ok().flatten().ok_or_else(|| Status::internal("the PDF could not be rendered"))?;
    let file_name = format!("incident-{}.pdf", incident.id);
    Ok(Reply::Download { file_name, content_type: "application/pdf", body: Body::from(pdf) })
}

pub(super) async fn notified(ctx: &Context) -> Outcome {
    let (incident, revision) = load(ctx).await?;
    let notified_at_ms = match moment(ctx.form.get("at"), ctx.now_ms)? {
        // The form may have been submitted twice.
        0 if incident.notified_at_ms > 0 => incident.notified_at_ms,
        0 => ctx.now_ms.max(incident.aware_at_ms),
        at_ms => at_ms,
    };
    store(ctx, Incident { notified_at_ms, ..incident }, revision, "The notification is recorded.").await
}

pub(super) async fn close(ctx: &Context) -> Outcome {
    let (incident, revision) = load(ctx).await?;
    if incident.closed_at_ms > 0 {
        return Reply::redirect(ctx.url(&path_of(&incident.id)), "The incident is already closed.");
    }
    let closed_at_ms = ctx.now_ms.max(incident.aware_at_ms);
    let closed = Incident { closed_at_ms, resolution: ctx.form.get("resolution").to_owned(), ..incident };
    store(ctx, closed, revision, "The incident is closed, and its legal holds are lifted.").await
}

async fn store(ctx: &Context, incident: Incident, revision: u64, notice: &str) -> Outcome {
    let url = ctx.url(&path_of(&incident.id));
    // Without the form's command id: a form that is submitted again has a later time, and so is another request.
    let request =
        write_request(incident, pb::WriteOptions { if_revision: Some(revision), ..Default::default() });
    ctx.admin.call_once(request).await?;
    Reply::redirect(url, notice)
}
