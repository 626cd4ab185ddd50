//! The story of a call, an event or a person, as a timeline. It takes several searches, so it is loaded after its page.

use std::collections::BTreeMap;
use std::time::Duration;

use maud::{Markup, html};
use only1mcp_client::audit::{AuditError, Event, Story};
use only1mcp_design::{Card, Empty, Stat, Tone, callout, format, icons, stats};
use only1mcp_domain::agent_session::AGENT_SESSION_DETAIL;
use only1mcp_domain::audit::{EventKind, EventOutcome};
use only1mcp_domain::ids::{CallId, PrincipalId};
use only1mcp_domain::model::RUN_CHAIN_DETAIL;
use tokio::time::error::Elapsed;

use super::person::Person;
use super::sentence::Narrator;
use super::{event, period, recording, rows};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::page::Page;
use crate::progress::timeout;
use crate::reply::{Outcome, Reply};
use crate::widgets::{ctl_command, deferred};

/// Of each part of a story.
const EVENTS_MAX: usize = 1_000;
/// After this time without progress, a story shows what it has found.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(8);
const PERIOD_DEFAULT: &str = "24h";

fn placeholder(ctx: &Context) -> Markup {
    deferred("the story", &ctx.here_with(&[(FRAGMENT_PARAM, "story")]))
}

fn frame(ctx: &Context, title: &str, option: &str, value: &str) -> Outcome {
    Page::new(title)
        .parent("Audit trail", ctx.url("audit"))
        .description("What led up to it and what followed: the key, the grant, approvals, the session and related changes.")
        .add(placeholder(ctx))
        .add(ctl_command(&["audit", "story", "--tenant", &ctx.tenant, option, value]))
        .reply()
}

pub(super) async fn of_call(ctx: &Context) -> Outcome {
    let id = CallId::parse_hex(ctx.params.get("id")).ok_or(ConsoleError::NotFound)?.to_string();
    if !ctx.is_fragment() {
        return frame(ctx, "Story of a call", "--call", &id);
    }
    let mut story = Story::new(&ctx.admin, ctx.tenant.clone(), EVENTS_MAX);
    let ended = timeout(ctx, SEARCH_TIMEOUT, Box::pin(story.of_call(&id))).await;
    Box::pin(around_event(ctx, story, ended)).await
}

pub(super) async fn of_event(ctx: &Context) -> Outcome {
    let index = event::index(ctx)?;
    if !ctx.is_fragment() {
        return frame(ctx, &format!("Story of event {index}"), "--index", &index.to_string());
    }
    let mut story = Story::new(&ctx.admin, ctx.tenant.clone(), EVENTS_MAX);
    let ended = timeout(ctx, SEARCH_TIMEOUT, Box::pin(story.of_index(index))).await;
    Box::pin(around_event(ctx, story, ended)).await
}

type Ended = Result<Result<(), AuditError>, Elapsed>;

/// Says so if the story lacks events.
fn warning(story: &Story<'_>, ended: Ended) -> Result<Markup, ConsoleError> {
    let text = match ended {
        Ok(Err(error)) => return Err(error.into()),
        Ok(Ok(())) if story.truncated.is_empty() => return Ok(Markup::default()),
        Ok(Ok(())) => {
            format!("It has only {} events of each kind. The audit trail has all.", format::count(EVENTS_MAX))
        }
        Err(_) => "The search took too long. Use the command below, which has no time limit.".to_owned(),
    };
    Ok(callout(Tone::Warning, html! { strong { "This story is incomplete." } " " (text) }))
}

fn is_focus(part: &str) -> bool {
    matches!(part, "the call" | "the event")
}

/// Says what an event has to do with the subject.
fn caption(part: &str) -> String {
    match part {
        "the call" => "This call".to_owned(),
        "the event" => "This event".to_owned(),
        "its api_key" => "The key that was used".to_owned(),
        "its grant" => "The grant that allowed it".to_owned(),
        "its upstream" => "The upstream’s last change".to_owned(),
        "its approval" => "The approval".to_owned(),
        "its session" => "The MCP session".to_owned(),
        "what was approved" => "What was approved".to_owned(),
        "done to them" => "Concerns them".to_owned(),
        other => other
            .strip_prefix("same ")
            .map(|kind| format!("Same {}", kind.replace('_', " ")))
            .unwrap_or_default(),
    }
}

/// One step of a timeline. `result` is the event that ended its call.
fn step(ctx: &Context, narrator: &Narrator, part: &str, event: &Event, result: Option<&Event>) -> Markup {
    let decisive = result.filter(|result| result.content.outcome != EventOutcome::Success).unwrap_or(event);
    let session = event.content.detail(AGENT_SESSION_DETAIL).map(|id| format!("Session {id}"));
    let notes = [
        caption(part),
        session.unwrap_or_default(),
        event.content.detail(RUN_CHAIN_DETAIL).map(|chain| format!("Run {chain}")).unwrap_or_default(),
        rows::note(narrator, event),
        result.map(|result| rows::note(narrator, result)).unwrap_or_default(),
    ];
    let notes: Vec<_> = notes.into_iter().filter(|note| !note.is_empty()).collect();
    html! {
        li class=(rows::verdict(decisive).0.class()) aria-current=[is_focus(part).then_some("step")] {
            (format::time(event.content.log_time.0))
            div { (rows::link(narrator, &ctx.url("audit/events/"), event)) span.subtext { (notes.join(" · ")) } }
            (rows::outcome(decisive))
        }
    }
}

async fn around_event(ctx: &Context, story: Story<'_>, ended: Ended) -> Outcome {
    let warning = warning(&story, ended)?;
    let (parts, events): (Vec<String>, Vec<Event>) = story.events.into_values().unzip();
    let narrator = Narrator::new(&ctx.admin, &ctx.tenant, &events).await;
    let focus = parts.iter().position(|part| is_focus(part)).and_then(|position| events.get(position));
    let Some(focus) = focus else { return Ok(Reply::Fragment(warning)) };
    let actor = Box::pin(event::actor_card(ctx, focus)).await;
    let explain = html! { @if let Some(url) = event::explain_url(ctx, focus) { a.button.small href=(url) { "Explain" } } };
    let steps = html! {
        ol.story { @for (part, event) in parts.iter().zip(&events) { (step(ctx, &narrator, part, event, None)) } }
    };
    Ok(Reply::Fragment(html! {
        (warning)
        div.with-aside { (Card::new("Timeline").note("Oldest first").action(explain).flush(steps)) div.stack { (recording::card(ctx, focus)) (actor) } }
    }))
}

pub(super) async fn of_person(ctx: &Context) -> Outcome {
    let id = ctx.params.get("id");
    PrincipalId::new(id).map_err(|_| ConsoleError::NotFound)?;
    let (from_ms, to_ms) = period::parse(&ctx.calendar, &ctx.query, PERIOD_DEFAULT, ctx.now_ms)?;
    if ctx.is_fragment() {
        let mut story = Story::new(&ctx.admin, ctx.tenant.clone(), EVENTS_MAX);
        // Log time may be slightly ahead of this node's clock.
        let to_ms = if to_ms == 0 { ctx.now_ms + 60_000 } else { to_ms };
        let ended = timeout(ctx, SEARCH_TIMEOUT, Box::pin(story.of_person(id, from_ms, to_ms))).await;
        return Box::pin(around_person(ctx, story, ended)).await;
    }
    let person = Person::get(ctx, id).await;
    let filters = ctx.filters(html! {
        (period::presets(ctx, PERIOD_DEFAULT))
        (period::time_field(&ctx.query, "from", "From", ctx.now_ms))
        (period::time_field(&ctx.query, "to", "To", ctx.now_ms))
    });
    let bar = person.bar(ctx).await;
    Page::new(&format!("Story of {}", person.name))
        .parent("Audit trail", ctx.url("audit"))
        .description("What they did, how their calls ended, and what was changed about them.")
        .add(bar)
        .add(filters)
        .add(placeholder(ctx))
        .add(ctl_command(&["audit", "story", "--tenant", &ctx.tenant, "--principal", id]))
        .reply()
}

async fn around_person(ctx: &Context, story: Story<'_>, ended: Ended) -> Outcome {
    let warning = warning(&story, ended)?;
    let (mut parts, mut events, mut results) = (Vec::new(), Vec::new(), BTreeMap::new());
    for (part, event) in story.events.into_values().rev() {
        if event.content.action == "call.complete" {
            results.insert(event.call(), event);
        } else {
            parts.push(part);
            events.push(event);
        }
    }
    let narrator = Narrator::new(&ctx.admin, &ctx.tenant, &events).await;
    if events.is_empty() {
        let empty = Empty::new(
            icons::LuHistory,
            "Nothing in this period",
            "Choose a longer period to see earlier activity.",
        );
        return Ok(Reply::Fragment(html! { (warning) (Card::new("").flush(empty)) }));
    }
    let is_call = |event: &Event| event.content.kind == EventKind::AccessGranted;
    // One event can stand for several refusals. Those in the other parts were of somebody else's requests.
    let own = parts.iter().zip(&events).filter(|(part, _)| *part == "did").map(|(_, event)| event);
    let refused = own.filter(|event| event.content.outcome == EventOutcome::Denied);
    let refusals: usize = refused.map(|event| event.detail("count").parse::<usize>().unwrap_or(1)).sum();
    let figure = |label: &str, count: usize| Stat::new(label, format::count(count));
    let figures = stats([
        figure("Calls", events.iter().filter(|event| is_call(event)).count()),
        figure(
            "Failed calls",
            results.values().filter(|result| result.content.outcome == EventOutcome::Failure).count(),
        ),
        figure("Refusals", refusals),
        figure("Events about them", parts.iter().filter(|part| *part == "done to them").count()),
    ]);
    let steps = html! {
        ol.story {
            @for (part, event) in parts.iter().zip(&events) {
                (step(ctx, &narrator, part, event, results.get(&event.call()).filter(|_| is_call(event))))
            }
        }
    };
    Ok(Reply::Fragment(
        html! { (warning) (figures) (Card::new("Timeline").note("Newest first").flush(steps)) },
    ))
}
