//! Shows what a call meets in the whole admission.

use maud::{Markup, Render as _, html};
use only1mcp_dashboards::money_text;
use only1mcp_design::{Card, Table, Tone, format, meter};
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::ledger::LimitId;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::outlook::{Limit, Status};

use crate::context::Context;
use crate::finance::money::share;
use crate::names::Names;
use crate::params::segment;
use crate::reasons;
use crate::text::as_sentence;
use crate::time::relative_or_never;

pub(crate) fn badge(outlook: &pb::Outlook) -> Markup {
    let (tone, text) = match (outlook.status(), outlook.reason.as_str()) {
        (Status::Allowed, _) => (Tone::Success, "Allowed"),
        (Status::Conditional, _) => (Tone::Info, "Conditions apply"),
        (Status::NeedsApproval, _) => (Tone::Warning, "Needs approval"),
        (Status::Unknown | Status::Unspecified, _) => (Tone::Neutral, "Unknown"),
        (Status::Refused, _) if lacks_role(outlook) => (Tone::Neutral, "No access"),
        (Status::Refused, "no_price") => (Tone::Danger, "No price"),
        (Status::Refused, "no_bound") => (Tone::Danger, "No usage bound"),
        (Status::Refused, "budget_exceeded" | "concurrency_exceeded") => (Tone::Danger, "Limit reached"),
        (Status::Refused, "tool_changed") => (Tone::Warning, "Held back"),
        (Status::Refused, "tool_disabled" | "upstream_disabled") => (Tone::Neutral, "Disabled"),
        (Status::Refused, _) => (Tone::Danger, "Blocked"),
    };
    only1mcp_design::badge(tone, text)
}

/// Whether a request for access could help.
pub(crate) fn lacks_role(outlook: &pb::Outlook) -> bool {
    matches!(
        outlook.reason.as_str(),
        "no_permission"
            | "tool_restricted"
            | "grant_expired"
            | "annotation_not_allowed"
            | "upstream_not_allowed"
            | "environment_not_allowed"
    )
}

/// Says why a call is refused, or else what it depends on. Empty if it is simply allowed.
pub(crate) fn summary(outlook: &pb::Outlook) -> String {
    match (outlook.reason.as_str(), outlook.limits.iter().find(|limit| limit.refuses)) {
        ("", _) if outlook.conditions.is_empty() => String::new(),
        ("", _) => as_sentence(&visible(&outlook.conditions.join("; "))),
        ("budget_exceeded", Some(limit)) if outlook.recorded => {
            format!("{} had too little left.", limit_name(limit))
        }
        ("budget_exceeded", Some(limit)) => match limit.used.as_ref().zip(limit.amount.as_ref()) {
            Some((used, whole)) => format!(
                "{} has too little left: {} of {} used.",
                limit_name(limit),
                amount(limit, used),
                amount(limit, whole)
            ),
            None => format!("{} has too little left.", limit_name(limit)),
        },
        ("no_price", Some(limit)) => format!("{} refuses calls that have no price.", limit_name(limit)),
        (reason, _) => reasons::sentence(reason),
    }
}

/// The badge above its summary, for a table.
pub(crate) fn cell(outlook: &pb::Outlook) -> Markup {
    let text = if lacks_role(outlook) { String::new() } else { summary(outlook) };
    html! { (badge(outlook)) @if !text.is_empty() { span.subtext { (text) } } }
}

fn limit_name(limit: &Limit) -> String {
    match limit.limit.parse::<LimitId>() {
        Ok(LimitId::Budget(id)) => format!("Budget “{id}”"),
        Ok(LimitId::Run(id)) => format!("The budget of run “{id}”"),
        Ok(LimitId::QuotaRequests) => "The request quota".to_owned(),
        Ok(LimitId::QuotaTokens) => "The token quota".to_owned(),
        Ok(LimitId::QuotaConcurrency) => "The quota of concurrent calls".to_owned(),
        Ok(LimitId::QuotaConnections) => "The quota of MCP sessions".to_owned(),
        Ok(LimitId::TenantRequests) => "The tenant’s rate limit".to_owned(),
        Ok(LimitId::TenantCost) => "The tenant’s cost limit".to_owned(),
        Ok(LimitId::RoleRequests(id)) => format!("The rate limit of role “{id}”"),
        Ok(LimitId::RoleCost(id)) => format!("The cost limit of role “{id}”"),
        Ok(LimitId::GrantRequests(id)) => format!("The rate limit of grant “{id}”"),
        Ok(LimitId::GrantCost(id)) => format!("The cost limit of grant “{id}”"),
        Ok(LimitId::RuleRate(id)) => format!("The rate limit of restriction “{id}”"),
        Err(_) => format!("Limit {}", limit.limit),
    }
}

fn amount(limit: &Limit, amount: &str) -> String {
    measured(&limit.measure, amount)
}

/// Returns an amount of `cost`, `tokens` or `calls` with its unit.
pub(crate) fn measured(measure: &str, amount: &str) -> String {
    match measure {
        "cost" => money_text(amount),
        unit if amount == "1" => format!("1 {}", unit.trim_end_matches('s')),
        unit => format!("{} {unit}", format::count(amount)),
    }
}

/// The card of the limits that count the call; nothing if there are none.
pub(crate) async fn limits(ctx: &Context, outlook: &pb::Outlook) -> Markup {
    if outlook.limits.is_empty() {
        return Markup::default();
    }
    let subjects = outlook.limits.iter().map(|limit| limit.subject.clone());
    let names = Names::load(ctx, subjects.filter(|id| PrincipalId::new(id).is_ok()).collect()).await;
    let mut table = Table::new("Budgets and limits")
        .column("Limit")
        .number("Used")
        .number("Amount")
        .column("Share used")
        .column("Period ends");
    for limit in &outlook.limits {
        let name = limit_name(limit);
        let title = crate::text::capitalized(name.trim_start_matches("The "));
        let shown = |value: Option<&String>| html! { @if let Some(value) = value { (amount(limit, value)) } @else { span.muted { "Not available" } } };
        let percent = limit
            .used
            .as_ref()
            .zip(limit.amount.as_ref())
            .map(|(used, whole)| share(used, whole, 100).unwrap_or(100));
        table.push([
            html! {
                @if let Some(id) = limit.limit.strip_prefix("budget/").filter(|_| !limit.measure.is_empty()) {
                    (ctx.anchor(&format!("budgets/{}", segment(id)), title.as_str()))
                } @else { (title) }
                @if limit.refuses { " " (only1mcp_design::badge(Tone::Danger, if outlook.recorded { "Refused it" } else { "Refuses it" })) }
                @if !limit.subject.is_empty() { span.subtext { "For " bdi { (visible(names.text(&limit.subject))) } } }
                @if limit.measure.is_empty() { span.subtext { "Removed since" } }
                @else if !limit.hard { span.subtext { "Only reports when used up" } }
            },
            shown(limit.used.as_ref()),
            html! {
                (shown(limit.amount.as_ref()))
                @if limit.amount.is_some() && limit.period != "total" { " " span.muted { "per " (limit.period) } }
            },
            percent.map(|percent| meter(&title, percent)).unwrap_or_default(),
            relative_or_never(limit.period_end_ms, ctx.now_ms),
        ]);
    }
    let note = if outlook.recorded {
        "The current amount, and the usage in the call’s period so far."
    } else {
        "Usage of the current period, without running calls."
    };
    Card::new("Budgets and limits").note(note).flush(table).render()
}

/// The card of conditions and notes; nothing if there are none.
pub(crate) fn conditions(outlook: &pb::Outlook) -> Markup {
    let approvals = outlook.approval_rules.iter().map(|rule| format!("an approval under rule {rule}"));
    let all: Vec<String> =
        approvals.chain(outlook.conditions.iter().chain(&outlook.notes).cloned()).collect();
    let list = html! { ul.remedies { @for text in &all { li { (as_sentence(&crate::advice::plain(&visible(text)))) } } } };
    html! { @if !all.is_empty() { (Card::new("Checked for each call").body(list)) } }
}
