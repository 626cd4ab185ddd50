//! The explorer's answer for one person and one tool: the decision, each role path, and what would change it.

use maud::{Markup, html};
use only1mcp_design::{Card, Field, Table, Tone, badge, callout, code_block, facts};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::abilities::{command, role_path};
use super::explorer::Inquiry;
use crate::error::ConsoleError;
use crate::reasons;
use crate::visit::Visit;

/// The circumstances of the call, which conditions can ask for.
pub(super) fn fields(visit: &Visit) -> Markup {
    html! {
        (Field::text("ip", "Client address").placeholder("None").value(visit.query.get("ip")))
        (Field::text("project", "Project").placeholder("None").value(visit.query.get("project")))
        (Field::text("agent", "Agent").placeholder("None").value(visit.query.get("agent")))
        (Field::checkbox("mfa", "Second factor", !visit.query.get("mfa").is_empty()))
    }
}

pub(super) async fn explain(visit: &Visit, inquiry: &Inquiry<'_>) -> Result<Markup, ConsoleError> {
    let (ip, project, mfa) =
        (visit.query.get("ip"), visit.query.get("project"), !visit.query.get("mfa").is_empty());
    let agent = visit.query.get("agent");
    let question = pb::Question {
        agent: agent.to_owned(),
        ip: ip.to_owned(),
        project: project.to_owned(),
        mfa,
        ..inquiry.question(visit)
    };
    let request = pb::ExplainRequest { consistency: visit.admin.consistency(), question: Some(question) };
    let mut response = visit.admin.decisions().explain(request).await?.into_inner();
    let verdict = response.verdict.take().unwrap_or_default();
    let (tone, can) = match (verdict.allowed, inquiry.as_of_ms) {
        (true, _) => (Tone::Success, inquiry.can()),
        (false, 0) => (Tone::Warning, "cannot"),
        (false, _) => (Tone::Warning, "could not"),
    };
    let headline = html! {
        strong { bdi { (inquiry.person.name) } " " (can) " call " code { (visible(inquiry.tool)) } "." } " "
        (reasons::sentence(&verdict.reason))
    };
    let code = |text: &str| html! { @if !text.is_empty() { code { (visible(text)) } } };
    let decision = facts([
        (
            if verdict.allowed { "Through role" } else { "Nearest role" },
            role_path(visit, verdict.path.as_ref()),
        ),
        ("Grant", verdict.path.as_ref().map(|path| code(&path.grant)).unwrap_or_default()),
        ("Permission", code(&verdict.permission)),
        ("Reason code", code(&verdict.reason)),
        ("Refused by rule", code(&verdict.rule)),
        ("Failed condition", html! { (visible(&verdict.clause)) }),
        (
            "Also depends on",
            html! { @if !verdict.depends_on.is_empty() { "The call’s " (verdict.depends_on.join(" and ")) } },
        ),
        ("Second factor", html! { @if verdict.mfa_waived { "Waived by the grant" } }),
        ("Observing rules that would refuse", code(&verdict.would_refuse.join(", "))),
        ("Policy revision", html! { (verdict.policy_revision) }),
    ]);
    let mut options = [["--ip", ip], ["--project", project], ["--agent", agent]]
        .into_iter()
        .filter(|[_, value]| !value.is_empty())
        .flatten()
        .collect::<Vec<_>>();
    options.extend(mfa.then_some("--mfa"));
    Ok(html! {
        (callout(tone, headline))
        div.columns {
            (Card::new("Decision").note(&inquiry.when()).body(decision))
            @if inquiry.as_of_ms == 0 && !response.remedies.is_empty() { (remedies(&response)) }
        }
        @if !response.paths.is_empty() { (paths(visit, &response.paths)) }
        (command(visit, inquiry, "explain", &options))
    })
}

fn remedies(response: &pb::ExplainResponse) -> Card {
    Card::new("What would allow it").body(html! {
        ul.remedies { @for remedy in &response.remedies { li { (visible(remedy)) } } }
        @if let Some(grant) = &response.smallest_grant {
            p.muted { "The smallest grant" @if grant.needs_approval { ", with which each call still needs an approval" } ":" }
            (code_block("Commands for the smallest grant", &grant.commands.join("\n")))
        }
    })
}

fn paths(visit: &Visit, paths: &[pb::explain_response::Path]) -> Card {
    let mut table = Table::new("Role paths")
        .column("Role")
        .column("Result")
        .column("Permission")
        .column("Failed conditions");
    for path in paths {
        let result = match (path.permission.is_empty(), path.failed.is_empty()) {
            (true, _) => badge(Tone::Neutral, "Does not cover it"),
            (false, true) => badge(Tone::Success, "Covers it"),
            (false, false) => badge(Tone::Warning, "Conditions not met"),
        };
        table.push([
            role_path(visit, path.path.as_ref()),
            result,
            html! { code { (visible(&path.permission)) } },
            html! { @for reason in &path.failed { div { (reasons::sentence(reason)) } } },
        ]);
    }
    Card::new("Roles that were considered")
        .note("Deny rules and restrictions apply on top of these.")
        .flush(table)
}
