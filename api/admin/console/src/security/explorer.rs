//! The access explorer: who can call a tool, what a person can call, and why, now or in the past.

use std::collections::BTreeMap;

use maud::{Markup, Render as _, html};
use only1mcp_design::{Card, Empty, Field, Tone, callout, format, icons};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::person::{self, Person};
use super::{abilities, explanation, period, rows, search};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::names::Names;
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::widgets::{deferred, panel};

/// The calls from which the empty page takes its suggestions, and how many it shows of each kind.
const RECENT_CALLS: u32 = 200;
const SUGGESTIONS_MAX: usize = 12;

/// What the URL asks. An empty text or 0 is not set.
pub(super) struct Inquiry<'a> {
    pub(super) person: &'a Person,
    pub(super) tool: &'a str,
    pub(super) as_of_ms: u64,
    /// With `as_of_ms`, the end of a period in which access at any time counts.
    pub(super) until_ms: u64,
}

impl Inquiry<'_> {
    pub(super) fn question(&self, ctx: &Context) -> pb::Question {
        pb::Question {
            tenant: ctx.tenant.clone(),
            principal: self.person.id.clone(),
            action: (!self.tool.is_empty()).then(|| pb::question::Action::Execute(self.tool.to_owned())),
            as_of_ms: self.as_of_ms,
            ..Default::default()
        }
    }

    /// Limits and prices have no history, so the past is only about permission.
    pub(super) fn can(&self) -> &'static str {
        if self.as_of_ms == 0 { "can" } else { "had permission to" }
    }

    pub(super) fn when(&self) -> String {
        let time = |ms| format::text(ms, "%F %T %Z");
        match (self.as_of_ms, self.until_ms) {
            (0, _) => "By the current policy".to_owned(),
            (at, 0) => format!("By the policy of {}", time(at)),
            (from, to) => format!("At any time from {} to {}", time(from), time(to)),
        }
    }
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    if let Some(index) = ctx.query.get("event").parse::<u64>().ok().filter(|index| *index > 0) {
        return Box::pin(explanation::of_event(ctx, index)).await;
    }
    let (query, tool) = (&ctx.query, ctx.query.get("tool"));
    let is_about_tool = !tool.is_empty() && query.get("principal").is_empty();
    let filters = ctx.filters(html! {
        (Field::text("tool", "Tool").placeholder("upstream__tool").value(tool))
        (person::field(ctx))
        (period::time_field(query, "as_of", "As of", ctx.now_ms))
        @if is_about_tool { (period::time_field(query, "until", "Or at any time until", ctx.now_ms)) }
        @else if !tool.is_empty() { (explanation::fields(ctx)) }
    });
    let page = Page::new("Access explorer")
        .description("Who can call a tool, what a person can call, and why. Decided like a real call.")
        .add(filters);
    let person = match Person::of_query(ctx).await {
        Ok(person) => person,
        Err(choices) if ctx.is_fragment() => return Ok(Reply::Fragment(choices)),
        Err(choices) => return page.add(choices).reply(),
    };
    if ctx.is_fragment() {
        return Ok(Reply::Fragment(Box::pin(answer(ctx, &person)).await?));
    }
    if tool.is_empty() && person.id.is_empty() {
        return page.add(Box::pin(start(ctx)).await).reply();
    }
    let page = page.add(person.bar(ctx).await);
    // A past policy has to be rebuilt, and upstreams without pinned tools have to be asked for theirs.
    if tool.is_empty() || !query.get("as_of").is_empty() {
        return page.add(deferred("the answer", &ctx.here_with(&[(FRAGMENT_PARAM, "answer")]))).reply();
    }
    match Box::pin(answer(ctx, &person)).await {
        Ok(answer) => page.add(answer).reply(),
        Err(error) => page.status(error.status()).add(error.callout()).reply(),
    }
}

async fn answer(ctx: &Context, person: &Person) -> Result<Markup, ConsoleError> {
    let moment = |name: &str| period::moment(ctx.query.get(name), ctx.now_ms);
    let until_ms = if person.id.is_empty() { moment("until")? } else { 0 };
    let inquiry = Inquiry { person, tool: ctx.query.get("tool"), as_of_ms: moment("as_of")?, until_ms };
    let invalid = |text: &str| Err(ConsoleError::Invalid(text.to_owned()));
    if inquiry.as_of_ms > ctx.now_ms + 1_000 {
        return invalid("That time is in the future. Leave the field empty to ask about now.");
    }
    if until_ms != 0 && !(1..until_ms).contains(&inquiry.as_of_ms) {
        return invalid("To ask about a period, enter its start in “As of” and a later time as its end.");
    }
    let answer = match (person.id.is_empty(), inquiry.tool.is_empty()) {
        (true, _) => Box::pin(abilities::who_can(ctx, &inquiry)).await,
        (false, true) => Box::pin(abilities::what_can(ctx, &inquiry)).await,
        (false, false) => Box::pin(explanation::explain(ctx, &inquiry)).await,
    };
    match answer {
        Err(error) if error.code() == "PAST_NOT_KEPT" => Ok(callout(Tone::Warning, error.sentence())),
        Err(error) if error.code() == "NOT_FOUND" => {
            let text = format!(
                "There is no such person or service account{}. Check the spelling, or choose another time.",
                if inquiry.as_of_ms == 0 { "" } else { " at that time" }
            );
            Ok(panel(Empty::new(icons::LuUserSearch, "Nobody found", &text)).render())
        }
        other => other,
    }
}

/// The page without a question, with tools and people from recent calls to start from.
async fn start(ctx: &Context) -> Markup {
    let (tools, people) = recent(ctx).await.unwrap_or_default();
    let names = Names::load(ctx, people.iter().cloned().collect()).await;
    let text = "Enter a tool to see who can call it, a person to see what they can call, or both to see why. Add a time to ask about the past.";
    let who = html! { div.actions { @for tool in &tools {
        a.button.small href=(ctx.here_with(&[("tool", tool)])) { code { (visible(tool)) } }
    } } };
    let what = html! { div.actions { @for id in &people {
        a.button.small href=(ctx.here_with(&[("principal", id)])) { bdi { (visible(names.text(id))) } }
    } } };
    html! {
        (panel(Empty::new(icons::LuScanSearch, "Ask about a tool or a person", text)))
        @if !tools.is_empty() {
            div.columns.suggestions {
                (Card::new("Who can call…").note("Recently called tools").body(who))
                (Card::new("What can they call?").note("Recent callers").body(what))
            }
        }
    }
}

/// Returns the most frequent tools and callers of the latest calls.
async fn recent(ctx: &Context) -> Option<(Vec<String>, Vec<String>)> {
    if !ctx.may(&pb::audit_methods::QUERY_AUDIT) {
        return None;
    }
    let fields = [("action", "tools/call"), ("outcome", "success"), ("actor_tenant", ctx.tenant.as_str())];
    let fields = fields.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let request = pb::QueryAuditRequest {
        filter: Some(pb::AuditFilter { tenant: ctx.tenant.clone(), fields, ..Default::default() }),
        page_size: RECENT_CALLS,
        search_ms: search::SEARCH_MS / 2,
        ..Default::default()
    };
    let calls =
        rows::decode(ctx.admin.call_once(crate::progress::without_waiting(request)).await.ok()?.records)
            .ok()?;
    let most_frequent = |field: &str| {
        let mut counts = BTreeMap::<String, usize>::new();
        for call in &calls {
            *counts.entry(call.content.field(field).into_owned()).or_default() += 1;
        }
        let mut counts = Vec::from_iter(counts);
        counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        counts.into_iter().take(SUGGESTIONS_MAX).map(|(value, _)| value).collect::<Vec<String>>()
    };
    Some((most_frequent("item"), most_frequent("actor")))
}
