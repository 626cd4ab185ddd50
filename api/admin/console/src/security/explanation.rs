//! The explorer's answer for one person and one tool: the decision, each role path, and what would change it.

use maud::{Markup, html};
use only1mcp_design::{Card, Field, Table, Tone, badge, callout, code_block, facts};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::outlook::Status;

use super::abilities::{command, role_path};
use super::explorer::Inquiry;
use super::person::Person;
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::text::capitalized;
use crate::widgets::deferred;
use crate::{outlook, reasons};

/// The circumstances of the call, which conditions can ask for.
pub(super) fn fields(ctx: &Context) -> Markup {
    html! {
        (Field::text("ip", "Client address").placeholder("None").value(ctx.query.get("ip")))
        (Field::text("project", "Project").placeholder("None").value(ctx.query.get("project")))
        (Field::text("agent", "Agent").placeholder("None").value(ctx.query.get("agent")))
        (Field::checkbox("mfa", "Second factor", !ctx.query.get("mfa").is_empty()))
    }
}

pub(super) async fn explain(ctx: &Context, inquiry: &Inquiry<'_>) -> Result<Markup, ConsoleError> {
    let (ip, project, mfa) =
        (ctx.query.get("ip"), ctx.query.get("project"), !ctx.query.get("mfa").is_empty());
    let agent = ctx.query.get("agent");
    let question = pb::Question {
        agent: agent.to_owned(),
        ip: ip.to_owned(),
        project: project.to_owned(),
        mfa,
        ..inquiry.question(ctx)
    };
    let mut options = [["--ip", ip], ["--project", project], ["--agent", agent]]
        .into_iter()
        .filter(|[_, value]| !value.is_empty())
        .flatten()
        .collect::<Vec<_>>();
    options.extend(mfa.then_some("--mfa"));
    let response = Box::pin(ask(ctx, question, 0)).await?;
    let answer = Box::pin(answer(ctx, inquiry, response)).await;
    Ok(html! { (answer) (command(ctx, inquiry, "explain", &options)) })
}

/// Explains the call that an audit event admitted or refused.
pub(super) async fn of_event(ctx: &Context, index: u64) -> Outcome {
    if !ctx.is_fragment() {
        return Page::new("Explanation of a call")
            .parent("Access explorer", ctx.url("access"))
            .description("What the gateway decided, and why.")
            .action(ctx.link_button(&format!("audit/events/{index}"), "", "Open the event"))
            .add(deferred("the answer", &ctx.here_with(&[(FRAGMENT_PARAM, "answer")])))
            .reply();
    }
    let question = pb::Question { tenant: ctx.tenant.clone(), ..Default::default() };
    let mut response = Box::pin(ask(ctx, question, index)).await?;
    let question = response
        .question
        .take()
        .filter(|question| question.principal_tenant == ctx.tenant)
        .unwrap_or_default();
    let Some(pb::question::Action::Execute(tool)) = &question.action else {
        return Err(ConsoleError::NotFound);
    };
    let person = Person::get(ctx, &question.principal).await;
    let inquiry = Inquiry { person: &person, tool, as_of_ms: question.as_of_ms, until_ms: 0 };
    let answer = Box::pin(answer(ctx, &inquiry, response)).await;
    let same = [
        ("principal", &question.principal),
        ("tool", tool),
        ("project", &question.project),
        ("agent", &question.agent),
        ("ip", &question.ip),
    ];
    let now = ctx.url_with("access", &same.map(|(name, value)| (name, value.as_str())));
    Ok(Reply::Fragment(html! { (answer) div.actions { a.button href=(now) { "Check the same call now" } } }))
}

async fn ask(
    ctx: &Context,
    question: pb::Question,
    event_index: u64,
) -> Result<Box<pb::ExplainResponse>, ConsoleError> {
    let request =
        pb::ExplainRequest { consistency: ctx.admin.consistency(), question: Some(question), event_index };
    Ok(Box::new(ctx.admin.call_once(request).await?))
}

fn headline(ctx: &Context, inquiry: &Inquiry<'_>, verdict: &pb::Verdict, outlook: &pb::Outlook) -> Markup {
    // The outlook leaves the project and the agent open, which this form states.
    let is_denied =
        !verdict.allowed && verdict.depends_on.is_empty() && verdict.reason != "approval_required";
    let status = if is_denied { Status::Refused } else { outlook.status() };
    let (tone, before, after) = match status {
        Status::Allowed if outlook.recorded => (Tone::Success, "’s call to ", " was admitted."),
        Status::Refused if outlook.recorded => (Tone::Warning, "’s call to ", " was refused."),
        Status::Refused if inquiry.as_of_ms != 0 => (Tone::Warning, " could not call ", "."),
        Status::Refused => (Tone::Warning, " cannot call ", "."),
        Status::Allowed => (Tone::Success, " can call ", "."),
        Status::Conditional => (Tone::Info, "’s calls to ", " depend on their content or circumstances."),
        Status::NeedsApproval => (Tone::Info, " needs an approval to call ", "."),
        Status::Unknown | Status::Unspecified => (Tone::Info, " had a role for ", "."),
    };
    let calls = ctx.link("audit", &[("principal", &inquiry.person.id), ("item", inquiry.tool)]);
    let text = html! {
        strong { bdi { (inquiry.person.name) } (before) code { (visible(inquiry.tool)) } (after) } " "
        @if !outlook.reason.is_empty() { (outlook::summary(outlook)) }
        @else if is_denied { (reasons::sentence(&verdict.reason)) }
        @else if status == Status::Unknown {
            "A budget, a limit, a missing price or an inspection rule may still have refused a call. "
            @if let Some(url) = calls { a href=(url) { "Show the real calls" } }
        }
    };
    callout(tone, text)
}

async fn answer(ctx: &Context, inquiry: &Inquiry<'_>, mut response: Box<pb::ExplainResponse>) -> Markup {
    let mut verdict = response.verdict.take().unwrap_or_default();
    let outlook = verdict.outlook.take().unwrap_or_default();
    let limits = Box::pin(outlook::limits(ctx, &outlook)).await;
    let (reason, rule) = if outlook.reason.is_empty() {
        (&verdict.reason, &verdict.rule)
    } else {
        (&outlook.reason, &outlook.rule)
    };
    let code = |text: &str| html! { @if !text.is_empty() { code { (visible(text)) } } };
    let decision = facts([
        (
            if verdict.permission.is_empty() { "Nearest role" } else { "Through role" },
            role_path(ctx, verdict.path.as_ref()),
        ),
        ("Grant", verdict.path.as_ref().map(|path| code(&path.grant)).unwrap_or_default()),
        ("Permission", code(&verdict.permission)),
        ("Reason code", code(reason)),
        ("Refused by rule", code(rule)),
        ("Detail", html! { @if verdict.clause.is_empty() { (visible(&outlook.detail)) } }),
        ("Failed condition", html! { (visible(&verdict.clause)) }),
        (
            "Also depends on",
            html! { @if !verdict.depends_on.is_empty() { "The call’s " (verdict.depends_on.join(" and ")) } },
        ),
        ("Second factor", html! { @if verdict.mfa_waived { "Waived by the grant" } }),
        ("Observing rules that would refuse", code(&verdict.would_refuse.join(", "))),
        ("Policy revision", html! { (verdict.policy_revision) }),
    ]);
    html! {
        (headline(ctx, inquiry, &verdict, &outlook))
        (limits)
        div.columns {
            (Card::new("Decision").note(&inquiry.when()).body(decision))
            @if inquiry.as_of_ms == 0 && !response.remedies.is_empty() { (remedies(ctx, &response)) }
            (outlook::conditions(&outlook))
        }
        @if !response.paths.is_empty() { (paths(ctx, &response.paths)) }
    }
}

fn remedies(ctx: &Context, response: &pb::ExplainResponse) -> Card {
    Card::new("What would allow it").body(html! {
        ul.remedies { @for remedy in &response.remedies { li { (crate::advice::render(ctx, &capitalized(&visible(remedy)))) } } }
        @if let Some(grant) = &response.smallest_grant {
            p.muted { "The smallest grant" @if grant.needs_approval { ", with which each call still needs an approval" } ":" }
            (code_block("Commands for the smallest grant", &grant.commands.join("\n")))
        }
    })
}

fn paths(ctx: &Context, paths: &[pb::explain_response::Path]) -> Card {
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
            role_path(ctx, path.path.as_ref()),
            result,
            html! { code { (visible(&path.permission)) } },
            html! { @for reason in &path.failed { div { (reasons::sentence(reason)) } } },
        ]);
    }
    Card::new("Roles that were considered")
        .note("Deny rules and restrictions apply on top of these.")
        .flush(table)
}
