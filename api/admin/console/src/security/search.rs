//! The audit trail: a page of the events that match the filter, newest first.

use maud::{Markup, Render as _, html};
use only1mcp_design::{Empty, Tone, callout, format, icon, icons};
use only1mcp_proto::admin as pb;

use super::person::Person;
use super::sentence::Narrator;
use super::{export, filter, period, rows};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::reply::{Outcome, Reply};
use crate::widgets::{PAGE_PARAM, PAGE_ROWS, panel};

/// How long a page searches before it shows what it has.
pub(super) const SEARCH_MS: u32 = 120;
/// How long the script then lets it search again, before the user has to choose to continue.
pub(super) const DEFERRED_SEARCH_MS: u32 = 3_000;
pub(super) const NARROW_ADVICE: &str = "An exact person or tool is faster.";

pub(super) async fn show(ctx: &Context) -> Outcome {
    let page = filter::page(ctx).add(filter::form(ctx, true));
    let person = match Person::of_query(ctx).await {
        Ok(person) => person,
        Err(choices) => return page.add(choices).reply(),
    };
    if ctx.is_fragment() {
        return Ok(Reply::Fragment(Box::pin(results(ctx, &person.id)).await?));
    }
    let (bar, results) = tokio::join!(Box::pin(person.bar(ctx)), Box::pin(results(ctx, &person.id)));
    match results {
        Ok(results) => page.action(export::button(ctx, &person.id)).add(bar).add(results).reply(),
        Err(error) => page.status(error.status()).add(error.callout()).reply(),
    }
}

async fn results(ctx: &Context, principal: &str) -> Result<Markup, ConsoleError> {
    // A page token is valid for one filter only, so all pages count their period from the time of the first.
    let (started, page_token) = ctx.query.get(PAGE_PARAM).split_once('.').unwrap_or_default();
    let started_ms = started.parse().unwrap_or(ctx.now_ms);
    let (from_ms, to_ms) = period::parse(&ctx.calendar, &ctx.query, period::ALL, started_ms)?;
    let request = pb::QueryAuditRequest {
        consistency: ctx.admin.consistency(),
        filter: Some(pb::AuditFilter { from_ms, to_ms, ..filter::parse(ctx, principal).await? }),
        page_size: PAGE_ROWS,
        page_token: page_token.to_owned(),
        search_ms: if ctx.is_fragment() { DEFERRED_SEARCH_MS } else { SEARCH_MS },
        ..Default::default()
    };
    let response = ctx.admin.call(request).await?;
    let events = rows::decode(response.records)?;
    let narrator = Narrator::new(&ctx.admin, &ctx.tenant, &events).await;
    let next = match response.next_page_token.as_str() {
        "" => String::new(),
        token => format!("{started_ms}.{token}"),
    };
    let is_unfinished = !next.is_empty() && events.len() < PAGE_ROWS as usize;
    let mut table = rows::table().empty(empty(ctx, is_unfinished, !page_token.is_empty()));
    let events_url = ctx.url("audit/events/");
    for event in &events {
        table.push(rows::cells(&narrator, &events_url, event));
    }
    let count = format::quantity(events.len() as u64, "event", "events");
    let summary = match (events.is_empty(), next.is_empty()) {
        (true, _) => String::new(),
        (false, true) => format!("{count}. There are no older matches."),
        (false, false) => format!("{count} on this page, newest first"),
    };
    let longer = (is_unfinished && !ctx.is_fragment()).then(|| ctx.here_with(&[(FRAGMENT_PARAM, "results")]));
    Ok(html! {
        div.stack.events data-load=[&longer] {
            @if is_unfinished { (unfinished(ctx, response.reached_ms, &next, longer.is_some(), NARROW_ADVICE)) }
            (panel(table).flush(ctx.pagination(&summary, if is_unfinished { "" } else { &next })))
            (hidden_note(ctx))
        }
    })
}

/// `is_running`: the script is loading the results of a longer search.
pub(crate) fn unfinished(
    ctx: &Context,
    reached_ms: u64,
    next: &str,
    is_running: bool,
    advice: &str,
) -> Markup {
    let button = html! {
        a.button.small rel="next" href=(ctx.here_with(&[(PAGE_PARAM, next)])) { (icon(icons::LuSearch)) "Continue search" }
    };
    let content = html! {
        div.unfinished {
            span {
                strong { @if is_running { "Still searching…" } @else { "This search is not finished." } } " "
                @if reached_ms == 0 { "Older events were" } @else { "Events before " (format::time(reached_ms)) " were" }
                " not searched yet."
                @if !is_running { " " (advice) }
            }
            @if is_running { noscript { (button) } } @else { (button) }
        }
    };
    callout(if is_running { Tone::Info } else { Tone::Warning }, content)
}

fn empty(ctx: &Context, is_unfinished: bool, is_later_page: bool) -> Markup {
    let (symbol, title, text) = match (is_unfinished, is_later_page, filter::is_set(&ctx.query)) {
        (true, ..) => (icons::LuHourglass, "No matches so far", "Older events may still match."),
        (false, true, _) => {
            (icons::LuSearchX, "No older matches", "The search has reached the start of the period.")
        }
        (false, false, true) => (
            icons::LuSearchX,
            "No events match",
            "The whole period was searched. Choose a longer one, or remove a filter.",
        ),
        (false, false, false) => {
            (icons::LuScrollText, "No events yet", "Calls, logins and changes appear here as they happen.")
        }
    };
    Empty::new(symbol, title, text).render()
}

/// Says what the default view leaves out.
pub(super) fn hidden_note(ctx: &Context) -> Markup {
    html! {
        @if filter::hides_routine(&ctx.query) {
            p.subtext {
                "This view leaves out the results of successful calls, and reads of the trail and of costs. "
                a href=(ctx.here_with(&[("show", "all"), (PAGE_PARAM, "")])) { "Show every event" }
            }
        }
    }
}
