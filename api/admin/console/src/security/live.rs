//! The live tail: the newest events that match the filter, and further ones as they happen.
//!
//! Every node has the same chain, so the index of the last event that the browser received is all that another node needs
//! to continue. The admin service ends the stream when the viewer's login or permission ends.

use futures_util::StreamExt as _;
use maud::{Markup, html};
use only1mcp_client::AdminClient;
use only1mcp_client::audit::Event;
use only1mcp_design::{Card, Empty, icons};
use only1mcp_proto::admin as pb;
use tonic::Status;

use super::person::Person;
use super::sentence::Narrator;
use super::{filter, rows, search};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::reply::{Outcome, Reply};

/// The past events that the page starts with.
const RECENT_ROWS: u32 = 20;
/// Events that are waiting are sent together, with one lookup of their names.
const BATCH_EVENTS_MAX: usize = 200;

pub(super) async fn show(ctx: &Context) -> Outcome {
    let page = filter::page(ctx).add(filter::form(ctx, false));
    let person = match Person::of_query(ctx).await {
        Ok(person) => person,
        Err(choices) => return page.add(choices).reply(),
    };
    let (bar, tail) = tokio::join!(Box::pin(person.bar(ctx)), Box::pin(tail(ctx, &person.id)));
    match tail {
        Ok(tail) => page.add(bar).add(tail).add(search::hidden_note(ctx)).reply(),
        Err(error) => page.status(error.status()).add(error.callout()).reply(),
    }
}

async fn tail(ctx: &Context, principal: &str) -> Result<Markup, ConsoleError> {
    let request = pb::GetAuditHeadRequest { consistency: ctx.admin.consistency() };
    let head = ctx.admin.call_once(request).await?.index;
    let request = pb::QueryAuditRequest {
        filter: Some(pb::AuditFilter { to_index: head, ..filter::parse(ctx, principal).await? }),
        page_size: RECENT_ROWS,
        search_ms: search::SEARCH_MS,
        ..Default::default()
    };
    let events = rows::decode(ctx.admin.call_once(request).await?.records)?;
    let narrator = Narrator::new(&ctx.admin, &ctx.tenant, &events).await;
    let (after, events_url) = (head.to_string(), ctx.url("audit/events/"));
    let mut query = filter::parameters(&ctx.query, principal, false);
    query.push(("after", &after));
    let mut table = rows::table().live(ctx.url_with("audit/live/rows", &query));
    for event in &events {
        table.push(rows::cells(&narrator, &events_url, event));
    }
    let waiting = Empty::new(
        icons::LuRadio,
        "Waiting for events",
        "Events that match the filter appear here as they happen.",
    );
    let card = Card::new("Newest events")
        .note("New events appear at the top, and the latest 500 stay. Use Search for older ones.")
        .action(html! { span.badge.live-status role="status" data-live-status { "Connecting" } })
        .flush(table)
        .flush(waiting);
    Ok(html! { div.events.live-tail { (card) } })
}

pub(super) async fn rows(ctx: &Context) -> Outcome {
    let last = ctx.headers.get("last-event-id").and_then(|id| id.to_str().ok());
    let after = last.unwrap_or(ctx.query.get("after")).parse::<u64>();
    let filter = filter::parse(ctx, ctx.query.get("principal")).await?;
    let request = pb::WatchAuditRequest {
        tenant: ctx.tenant.clone(),
        from_index: after.map_or(0, |index| index.saturating_add(1)),
        filter: Some(pb::AuditFilter { tenant: String::new(), ..filter }),
    };
    let messages = ctx.admin.call(request).await?;
    let (admin, tenant, events_url) = (ctx.admin.clone(), ctx.tenant.clone(), ctx.url("audit/events/"));
    // After an error the stream ends, and the browser reconnects from the last event that it has.
    let events = messages.scan((), |_, message| std::future::ready(event_of(message)));
    let batches = events
        .ready_chunks(BATCH_EVENTS_MAX)
        .then(move |events| batch(admin.clone(), tenant.clone(), events_url.clone(), events));
    Ok(Reply::Rows(batches.boxed()))
}

fn event_of(message: Result<pb::WatchAuditResponse, Status>) -> Option<Event> {
    Event::decode(message.ok()?.record?).ok()
}

/// Returns the index of the last event, and the rows from the newest to the oldest.
async fn batch(
    admin: AdminClient,
    tenant: String,
    events_url: String,
    events: Vec<Event>,
) -> (String, Markup) {
    let (narrator, table) = (Narrator::new(&admin, &tenant, &events).await, rows::table());
    let markup = html! { @for event in events.iter().rev() { (table.row(rows::cells(&narrator, &events_url, event))) } };
    (events.last().map(|event| event.index.to_string()).unwrap_or_default(), markup)
}
