//! The explorer's lists: the people who can call a tool, and the tools that a person can call.

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Table, Tone, badge, callout, format, icons};
use only1mcp_files::values::time_text;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::ability::Answer;

use super::disable_person_button;
use super::explorer::Inquiry;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::names::Names;
use crate::outlook;
use crate::params::segment;
use crate::text::capitalized;
use crate::widgets::{PAGE_PARAM, ctl_command};

/// The granted role, and the roles that it inherits the permission from.
pub(super) fn role_path(ctx: &Context, path: Option<&pb::RolePath>) -> Markup {
    html! {
        @if let Some(path) = path {
            span title={ "Grant " (path.grant) } {
                @for (position, role) in path.roles.iter().enumerate() {
                    @if position > 0 { span.muted { " › " } }
                    (ctx.anchor(&format!("roles/{}", segment(role)), role))
                }
                @if path.roles.is_empty() { "Grant " code { (path.grant) } }
            }
        }
    }
}

fn conditions(conditions: &[String], approval_rules: &[String]) -> Markup {
    html! {
        @for condition in conditions { div { (capitalized(&visible(condition))) } }
        @for rule in approval_rules { div { "An approval under rule " code { (rule) } } }
        @if conditions.is_empty() && approval_rules.is_empty() { span.muted { "None" } }
    }
}

/// The cells "Access", "Through role" and "Conditions".
fn cells(ctx: &Context, ability: Option<&pb::Ability>) -> [Markup; 3] {
    let Some(ability) = ability else { return Default::default() };
    if let Some(outlook) = &ability.outlook {
        let details = if outlook.reason.is_empty() {
            conditions(&outlook.conditions, &outlook.approval_rules)
        } else {
            html! { (outlook::summary(outlook)) }
        };
        return [outlook::badge(outlook), role_path(ctx, ability.path.as_ref()), details];
    }
    let answer = match ability.answer() {
        Answer::Yes => badge(Tone::Neutral, "Had permission"),
        Answer::WithApproval => badge(Tone::Info, "With approval"),
        Answer::Conditional | Answer::Unspecified => badge(Tone::Warning, "Conditional"),
    };
    [answer, role_path(ctx, ability.path.as_ref()), conditions(&ability.conditions, &ability.approval_rules)]
}

fn table(label: &str, first: &str) -> Table {
    Table::new(label).column(first).column("Access").column("Through role").column("Conditions")
}

/// Leads to the explanation for one person and one tool.
fn why(ctx: &Context, principal: &str, tool: &str, as_of: &str) -> Markup {
    let url = ctx.url_with("access", &[("tool", tool), ("principal", principal), ("as_of", as_of)]);
    html! { a.button.small href=(url) { "Why?" } }
}

/// What stands for a page without rows, which may be followed by others.
fn nothing(ctx: &Context, next_page_token: &str, title: &str, text: &str) -> Empty {
    match (next_page_token.is_empty(), ctx.query.get(PAGE_PARAM).is_empty()) {
        (false, _) => Empty::new(
            icons::LuHourglass,
            "No matches on this page",
            "Go to the next page to check the rest.",
        ),
        (true, false) => {
            Empty::new(icons::LuSearchX, "No further matches", "The earlier pages have all of them.")
        }
        (true, true) => Empty::new(icons::LuSearchX, title, text),
    }
}

pub(super) fn command(ctx: &Context, inquiry: &Inquiry<'_>, name: &str, more: &[&str]) -> Markup {
    let time = |ms: u64| if ms == 0 { String::new() } else { time_text(ms) };
    let (as_of, until) = (time(inquiry.as_of_ms), time(inquiry.until_ms));
    let options = [
        ["--tenant", ctx.tenant.as_str()],
        ["--principal", inquiry.person.id.as_str()],
        ["--tool", inquiry.tool],
        [if until.is_empty() { "--as-of" } else { "--from" }, as_of.as_str()],
        ["--to", until.as_str()],
    ];
    let mut arguments = vec!["decide", name];
    arguments.extend(options.into_iter().filter(|[_, value]| !value.is_empty()).flatten());
    arguments.extend(more);
    ctl_command(&arguments)
}

pub(super) async fn who_can(ctx: &Context, inquiry: &Inquiry<'_>) -> Result<Markup, ConsoleError> {
    let is_period = inquiry.until_ms != 0;
    let (as_of_ms, from_ms) = if is_period { (0, inquiry.as_of_ms) } else { (inquiry.as_of_ms, 0) };
    let request = pb::WhoCanRequest {
        consistency: ctx.admin.consistency(),
        question: Some(pb::Question { as_of_ms, ..inquiry.question(ctx) }),
        page_size: WINDOW_ROWS,
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        from_ms,
        to_ms: inquiry.until_ms,
    };
    let page = ctx.admin.call_once(request).await?;
    let ids = page.entries.iter().map(|entry| entry.principal.clone()).collect();
    let names = Names::load(ctx, ids).await;
    let (can, next) = (inquiry.can(), page.next_page_token.as_str());
    let advice = "Check the name, which has the form upstream__tool. Add a person to see what they lack.";
    let mut table = table("People with access", "Person");
    if is_period {
        table = table.column("When");
    }
    table = table.actions().empty(nothing(ctx, next, &format!("Nobody {can} call this tool"), advice));
    for entry in &page.entries {
        let id = entry.principal.as_str();
        for period in &entry.periods {
            let mut row = vec![names.link(ctx, id)];
            row.extend(cells(ctx, period.ability.as_ref()));
            row.extend(
                is_period
                    .then(|| html! { (format::time(period.from_ms)) " to " (format::time(period.to_ms)) }),
            );
            let as_of =
                if is_period { period.from_ms.to_string() } else { ctx.query.get("as_of").to_owned() };
            row.push(html! {
                (why(ctx, id, inquiry.tool, &as_of))
                // Whoever can call now is enabled.
                @if inquiry.as_of_ms == 0 { (disable_person_button(ctx, id, names.text(id), true)) }
            });
            table.push(row);
        }
    }
    let calls = ctx.link("audit", &[("item", inquiry.tool)]);
    let card = Card::new(&format!("Who {can} call {}", visible(inquiry.tool)))
        .note(&inquiry.when())
        .action(html! { @if let Some(url) = calls { a.button.small href=(url) { "Show calls" } } })
        .flush(ctx.list(table).nouns("account", "accounts").next(next));
    Ok(html! { div.quiet-actions { (card) } (command(ctx, inquiry, "who-can", &[])) })
}

pub(super) async fn what_can(ctx: &Context, inquiry: &Inquiry<'_>) -> Result<Markup, ConsoleError> {
    let request = pb::WhatCanRequest {
        consistency: ctx.admin.consistency(),
        question: Some(inquiry.question(ctx)),
        page_size: WINDOW_ROWS,
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
    };
    let page = ctx.admin.call_once(request).await?;
    let (can, person, next) = (inquiry.can(), inquiry.person, page.next_page_token.as_str());
    let empty = nothing(ctx, next, "No known tools", "Enter a tool to see what they lack to call it.");
    let mut tools = table("Tools", "Tool").actions().empty(empty);
    for tool in &page.tools {
        let url = ctx.url_with("access", &[("tool", &tool.name), ("as_of", ctx.query.get("as_of"))]);
        let mut row =
            vec![html! { a href=(url) title="Who else can call it" { code { (visible(&tool.name)) } } }];
        row.extend(cells(ctx, tool.ability.as_ref()));
        row.push(why(ctx, &person.id, &tool.name, ctx.query.get("as_of")));
        tools.push(row);
    }
    let mut permissions =
        Table::new("Permissions").column("Permission").column("Through role").column("Conditions");
    for held in &page.permissions {
        let permission = html! { code { (visible(&held.permission)) } };
        permissions.push([permission, role_path(ctx, held.path.as_ref()), conditions(&held.conditions, &[])]);
    }
    let note = match page.permissions_left_out {
        0 => "Deny rules and restrictions apply on top of these.".to_owned(),
        count => format!(
            "Deny rules and restrictions apply on top of these. {} more are not shown.",
            format::count(count)
        ),
    };
    let when = match inquiry.as_of_ms {
        0 => inquiry.when(),
        _ => format!(
            "{}. For past times, only pinned tools and those that a permission names are known.",
            inquiry.when()
        ),
    };
    let card = Card::new(&format!("What {} {can} call", person.name))
        .note(&when)
        .flush(ctx.list(tools).nouns("tool", "tools").next(next));
    Ok(html! {
        @if !page.upstreams_not_listed.is_empty() {
            (callout(Tone::Warning, format!("Tools may be missing. These upstreams did not list their tools: {}.", page.upstreams_not_listed.join(", "))))
        }
        (card)
        @if !page.permissions.is_empty() { (Card::new("Permissions").note(&note).flush(permissions)) }
        (command(ctx, inquiry, "what-can", &[]))
    })
}
