//! What inspection rules have found in calls, newest first.

use maud::{Markup, html};
use only1mcp_client::inspection::{FindingFilter, RecordedFinding};
use only1mcp_design::{Card, Empty, Field, Table, format, icons};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::{InspectionAction, Place};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::inspection_rules::{action_badge, is_built_in, page, pointer, rule_link};
use super::person::{self, Person};
use super::search::{DEFERRED_SEARCH_MS, NARROW_ADVICE, SEARCH_MS, unfinished};
use super::{period, rows};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::names::Names;
use crate::reply::{Outcome, Reply};
use crate::widgets::{PAGE_PARAM, PAGE_ROWS, panel};

const DEFAULT_PERIOD: &str = "24h";

pub(super) async fn show(ctx: &Context) -> Outcome {
    let page = page(ctx).add(filters(ctx));
    let person = match Person::of_query(ctx).await {
        Ok(person) => person,
        Err(choices) => return page.add(choices).reply(),
    };
    match Box::pin(results(ctx, &person.id)).await {
        results if ctx.is_fragment() => Ok(Reply::Fragment(results?)),
        Ok(results) => page.add(results).reply(),
        Err(error) => page.status(error.status()).add(error.callout()).reply(),
    }
}

fn filters(ctx: &Context) -> Markup {
    let query = &ctx.query;
    let any_of = |name: &str, label: &str, values: Vec<&'static str>| {
        let options = values.into_iter().map(|value| (value, value.replace('_', " ")));
        Field::select(name, label, [("", "Any".to_owned())].into_iter().chain(options)).value(query.get(name))
    };
    ctx.filters(html! {
        (period::presets(ctx, DEFAULT_PERIOD))
        (any_of("action", "Action", InspectionAction::ALL.iter().map(|action| action.name()).collect()))
        (any_of("place", "In", Place::ALL.iter().map(|place| place.name()).collect()))
        (Field::text("rule", "Rule").value(query.get("rule")))
        (Field::text("kind", "Kind").placeholder("payment_card").value(query.get("kind")))
        (person::field(ctx))
        (Field::text("item", "Tool").placeholder("crm__*").value(query.get("item")))
    })
}

async fn results(ctx: &Context, principal: &str) -> Result<Markup, ConsoleError> {
    let query = &ctx.query;
    // A page token is valid for one filter only, so all pages count their period from the time of the first.
    let (started, page_token) = query.get(PAGE_PARAM).split_once('.').unwrap_or_default();
    let started_ms = started.parse().unwrap_or(ctx.now_ms);
    let (from_ms, to_ms) = period::parse(&ctx.calendar, query, DEFAULT_PERIOD, started_ms)?;
    let [rule, action, place, kind] = ["rule", "action", "place", "kind"].map(|name| query.get(name));
    let wanted = FindingFilter { rule, action, place, kind };
    let (tenant, principal, item) = (ctx.tenant.clone(), principal.to_owned(), query.get("item").to_owned());
    let request = pb::QueryAuditRequest {
        consistency: ctx.admin.consistency(),
        filter: Some(wanted.narrow(pb::AuditFilter {
            tenant,
            principal,
            item,
            from_ms,
            to_ms,
            ..Default::default()
        })),
        page_size: PAGE_ROWS,
        page_token: page_token.to_owned(),
        search_ms: if ctx.is_fragment() { DEFERRED_SEARCH_MS } else { SEARCH_MS },
        ..Default::default()
    };
    let response = ctx.admin.call_once(request).await?;
    let events = rows::decode(response.records)?;
    let found = wanted.select(&events);
    let callers = found.iter().map(|one| one.principal.to_owned()).collect();
    let names = Names::load(ctx, callers).await;
    let next = match response.next_page_token.as_str() {
        "" => String::new(),
        token => format!("{started_ms}.{token}"),
    };
    let is_unfinished = !next.is_empty() && events.len() < PAGE_ROWS as usize;
    let (title, text) = match is_unfinished {
        true => ("No findings so far", "Older calls may still have some."),
        false => ("No findings", "No inspection rule found anything that matches the filter in this period."),
    };
    let mut table = Table::new("Findings")
        .column("Time")
        .column("Action")
        .column("Found")
        .column("Where")
        .column("Tool")
        .column("Caller")
        .column("Rule")
        .number("Count")
        .actions()
        .empty(Empty::new(icons::LuShieldCheck, title, text));
    found.iter().for_each(|one| table.push(cells(ctx, &names, one)));
    let summary = match found.len() {
        0 => String::new(),
        count => format!(
            "{} on this page, newest first. Values are never recorded.",
            format::quantity(count as u64, "finding", "findings")
        ),
    };
    let longer = (is_unfinished && !ctx.is_fragment()).then(|| ctx.here_with(&[(FRAGMENT_PARAM, "results")]));
    Ok(html! {
        div.stack data-load=[&longer] {
            @if is_unfinished { (unfinished(ctx, response.reached_ms, &next, longer.is_some(), NARROW_ADVICE)) }
            (panel(table).flush(ctx.pagination(&summary, if is_unfinished { "" } else { &next })))
        }
    })
}

fn cells(ctx: &Context, names: &Names, one: &RecordedFinding<'_>) -> [Markup; 9] {
    let RecordedFinding { event, principal_tenant, principal, item, finding } = one;
    let url = ctx.url(&format!("audit/events/{}", event.index));
    [
        html! { span.muted { (format::time(event.content.log_time.0)) } },
        action_badge(finding.action),
        html! { a href=(url) data-panel { code { (visible(&finding.kind)) } } },
        location(finding),
        html! { code { (visible(item)) } },
        html! { @if *principal_tenant == ctx.tenant { (names.link(ctx, principal)) } @else { (principal) " of " (principal_tenant) } },
        rule_of(ctx, finding),
        html! { (format::count(finding.count)) },
        super::exempt::button(ctx, item, finding),
    ]
}

fn rule_of(ctx: &Context, finding: &Finding) -> Markup {
    let id = finding.rule.as_str();
    if is_built_in(finding) {
        html! { code { (id) } span.subtext { "Built in" } }
    } else {
        rule_link(ctx, id)
    }
}

fn location(finding: &Finding) -> Markup {
    let cause = finding.cause().filter(|cause| !cause.is_empty()).map(|cause| cause.replace('_', " "));
    html! {
        @if let Some(cause) = cause { "Cause: " (visible(&cause)) } @else { (pointer(&finding.pointer)) }
        span.subtext { (finding.place.name()) }
    }
}

/// The findings of one event or trial; nothing if there are none.
pub(super) fn card(ctx: &Context, findings: &[Finding]) -> Markup {
    let mut table = Table::new("Findings")
        .column("Rule")
        .column("Action")
        .column("Found")
        .column("Where")
        .number("Count");
    for finding in findings {
        table.push([
            rule_of(ctx, finding),
            action_badge(finding.action),
            html! { code { (visible(&finding.kind)) } },
            location(finding),
            html! { (format::count(finding.count)) },
        ]);
    }
    html! { @if !findings.is_empty() { (Card::new("Findings").flush(table)) } }
}
