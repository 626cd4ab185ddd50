//! The page of one audit event: what happened, what changed, who did it, and its place in the chain.

use maud::{Markup, Render as _, html};
use only1mcp_client::audit::{Event, find};
use only1mcp_design::{Card, Tone, badge, copyable, diff, facts, format, icon, icons};
use only1mcp_domain::audit::EventOutcome;
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::SlotPart;
use only1mcp_proto::admin as pb;
use only1mcp_text::{Layout, visible, visible_json};

use super::person::Person;
use super::sentence::{Narrator, acting_node};
use super::{chain, disable_person_button, findings, keys, rows};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::names::Names;
use crate::page::Page;
use crate::params::segment;
use crate::reasons;
use crate::reply::Outcome;

/// Returns the index in the path.
pub(super) fn index(ctx: &Context) -> Result<u64, ConsoleError> {
    ctx.params.get("index").parse().ok().filter(|index| *index > 0).ok_or(ConsoleError::NotFound)
}

/// Reads the event of the path. Errors: it is of another tenant, or retention has dropped it.
pub(super) async fn load(ctx: &Context) -> Result<Event, ConsoleError> {
    let (tenant, index) = (ctx.tenant.clone(), index(ctx)?);
    let filter = pb::AuditFilter {
        tenant,
        from_index: index,
        to_index: index,
        join_calls: true,
        ..Default::default()
    };
    Box::pin(find(&ctx.admin, filter, false, 1)).await?.pop().ok_or(ConsoleError::NotFound)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let event = load(ctx).await?;
    let (narrator, actor, place) = tokio::join!(
        Box::pin(Narrator::new(&ctx.admin, &ctx.tenant, std::slice::from_ref(&event))),
        Box::pin(actor_card(ctx, &event)),
        Box::pin(chain::place_card(ctx, &event)),
    );
    let story = match event.content.call {
        Some(call) => format!("audit/calls/{call}"),
        None => format!("audit/events/{}/story", event.index),
    };
    Page::new(&format!("Event {}", event.index))
        .parent("Audit trail", ctx.url("audit"))
        .badge(rows::outcome(&event))
        .description(narrator.sentence(&event))
        .action(ctx.link_button(&story, "", html! { (icon(icons::LuWaypoints)) "Open the story" }))
        .add(html! {
            div.with-aside[!actor.0.is_empty()] {
                (summary(ctx, &narrator, &event))
                (actor)
            }
        })
        .add(findings::card(ctx, &Finding::of_details(&event.content.details).collect::<Vec<_>>()))
        .add(change(&event))
        .add(place)
        .reply()
}

fn text(value: &str) -> Markup {
    html! { (visible(value)) }
}

fn id(value: &str) -> Markup {
    if value.is_empty() { Markup::default() } else { copyable(&visible(value)) }
}

/// Returns the actor's `ip_address`, `geo_location` or `user_agent`, which is encrypted if the actor is a person.
pub(super) fn context(event: &Event, name: &str) -> String {
    let mut parts = event.record.event.iter().flat_map(|event| &event.personal);
    let Some(part) = parts.find(|part| part.part == u32::from(SlotPart::Context.number())) else {
        return event.content.field(name).into_owned();
    };
    match part.inside.iter().find(|field| field.name == name) {
        Some(field) => field.value.clone(),
        None if part.status == "open" => String::new(),
        None => format!("({})", part.status),
    }
}

/// Returns the page that explains a refused call.
pub(super) fn explain_url(ctx: &Context, event: &Event) -> Option<String> {
    let content = &event.content;
    let is_refusal = content.outcome == EventOutcome::Denied && content.actor.tenant == ctx.tenant;
    ctx.link("access", &[("event", &event.index.to_string())]).filter(|_| is_refusal && event.decides_call())
}

fn summary(ctx: &Context, narrator: &Narrator, event: &Event) -> Card {
    let content = &event.content;
    let (kind, item) = match &event.record.origin {
        Some(origin) => (origin.item_kind.as_str(), origin.item.as_str()),
        None => (content.resource.kind.as_str(), content.resource.id.as_str()),
    };
    let why = explain_url(ctx, event);
    let reason = html! {
        @if content.outcome != EventOutcome::Success {
            (reasons::sentence(&content.reason)) " " code.muted { (content.reason) }
            @if let Some(url) = why { " " a href=(url) { "Explain" } }
            span.subtext { (reasons::advice(&content.reason)) (visible(event.detail("rejection"))) }
        }
    };
    let resource = html! {
        @if !item.is_empty() {
            span.muted { (kind.replace('_', " ")) } " "
            a href=(ctx.url_with("audit", &[("item", item)])) title="All events about it" { code { (visible(item)) } }
        }
    };
    let allowed_by = html! {
        @if !event.detail("role_path").is_empty() {
            "Role " (event.detail("role_path").replace(" > ", " › ")) span.subtext { "Grant " (event.detail("grant")) }
        }
    };
    let number =
        |name: &str, show: fn(u64) -> String| text(&event.detail(name).parse().map(show).unwrap_or_default());
    let main = facts([
        ("Time", format::time(content.log_time.0)),
        ("Action", html! { code { (visible(&content.action)) } }),
        ("Resource", resource),
        ("Reason", reason),
        ("Alert", text(&narrator.alert(event))),
        ("Allowed by", allowed_by),
        ("Stated reason", text(event.detail("why"))),
        ("Project", text(event.detail("project"))),
        ("Duration", number("duration_ms", format::duration)),
        ("Result size", number("result_bytes", format::bytes)),
        ("Call", id(&event.call())),
    ]);
    let technical = [
        ("Kind", text(content.kind.name())),
        ("Severity", text(content.severity.name())),
        ("Node", html! { @if content.node.0 != 0 { (content.node.0) } }),
        ("Policy revision", text(&content.field("revision"))),
        ("Decision", id(&content.field("decision"))),
        ("Request", id(&content.request_id)),
        ("MCP session", id(&content.session_id)),
        ("Diff", text(&content.field("diff"))),
    ];
    let details: Vec<_> = content.details.iter().map(|(name, value)| (visible(name), value)).collect();
    let details = details.iter().map(|(name, value)| (name.as_str(), html! { code { (visible(value)) } }));
    Card::new("What happened").body(html! {
        (main)
        details { summary { "All recorded fields" } (facts(technical.into_iter().chain(details))) }
    })
}

fn change(event: &Event) -> Markup {
    let lines = |json: &Option<String>, part: SlotPart| {
        let Some(json) = json else { return String::new() };
        let parts = event.record.event.iter().flat_map(|event| &event.personal);
        let personal = parts.filter(|one| one.part == u32::from(part.number())).flat_map(|one| &one.inside);
        let personal = personal.filter(|field| !field.value.is_empty());
        let personal = personal.map(|field| format!("{}: {}\n", visible(&field.name), visible(&field.value)));
        [visible_json(json, Layout { indented: true, ascii: false }) + "\n"]
            .into_iter()
            .chain(personal)
            .collect::<String>()
    };
    let before = lines(&event.content.before_state, SlotPart::Before);
    let after = lines(&event.content.after_state, SlotPart::After);
    if before == after {
        return Markup::default();
    }
    Card::new("What changed").body(diff("Change of the record", &before, &after)).render()
}

/// Says who acted and with which key, with the buttons that stop either. Empty for what a node did.
pub(super) async fn actor_card(ctx: &Context, event: &Event) -> Markup {
    let actor = &event.content.actor;
    let (tenant, principal) = match &event.record.origin {
        Some(origin) => (origin.principal_tenant.as_str(), origin.principal.as_str()),
        None if acting_node(actor).is_some() => return Markup::default(),
        None => (actor.tenant.as_str(), actor.id.as_str()),
    };
    // The address says why nothing of the context is shown.
    let country =
        Some(context(event, "geo_location")).filter(|text| !text.starts_with('(')).unwrap_or_default();
    let origin = [
        ("Address", text(&context(event, "ip_address"))),
        ("Country", text(&country)),
        ("Client", text(&context(event, "user_agent"))),
    ];
    if tenant != ctx.tenant {
        let who = [("Caller", text(principal)), ("Tenant", text(tenant)), ("Credential", text(&actor.via))];
        return Card::new("Who did it").body(facts(who.into_iter().chain(origin))).render();
    }
    let person = Person::get(ctx, principal).await;
    let (is_enabled, key) =
        tokio::join!(Box::pin(person.is_enabled(ctx)), Box::pin(keys::get(ctx, event.key())));
    let account = html! {
        (ctx.anchor(&format!("audit/people/{}", segment(principal)), html! { bdi { (person.name) } }))
        @if is_enabled == Some(false) { " " (badge(Tone::Danger, "Disabled")) }
        @if person.name != principal { span.subtext { (principal) } }
    };
    let credential = html! {
        @if let Some(key) = &key {
            a href=(ctx.url_with("audit", &[("key", event.key())])) { bdi { (visible(&keys::label(key))) } } " " (keys::status(key))
            span.subtext { (event.key()) }
        } @else if event.record.origin.is_none() && !actor.via.starts_with("node:") { code { (actor.via) } }
    };
    let impersonator =
        html! { @if let Some(by) = &event.content.impersonator { (by.id) " of " (by.tenant) } };
    let buttons = html! {
        @if let Some(key) = &key { (keys::revoke_button(ctx, key)) }
        @if let Some(is_enabled) = is_enabled { (disable_person_button(ctx, principal, &person.name, is_enabled)) }
    };
    let agent = event.content.detail("agent").unwrap_or_default();
    let names = Names::load(ctx, [agent.to_owned()].into()).await;
    let agent = html! { @if !agent.is_empty() { bdi title=(agent) { (visible(names.text(agent))) } } };
    let who = [
        ("Caller", account),
        ("Agent", agent),
        ("Impersonated by", impersonator),
        ("Credential", credential),
    ];
    let body = html! { (facts(who.into_iter().chain(origin))) @if !buttons.0.is_empty() { div.actions { (buttons) } } };
    Card::new("Who did it").body(body).render()
}
