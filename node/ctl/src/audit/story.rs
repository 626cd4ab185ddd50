//! `ctl audit story`: joins the events that belong together, by several queries, and says what each has to do with it.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use clap::{ArgGroup, Args};
use only1mcp_domain::limits;
use only1mcp_proto::admin::AuditFilter;
use only1mcp_text::visible;
use only1mcp_tls::host::HostClock;
use serde_json::Value;

use super::command::{Trail, find};
use crate::client::session::Session;
use crate::parse::past_time;

const HOUR_MS: u64 = 3_600_000;
/// Of each query.
const EVENTS_MAX: usize = 5_000;
/// Changes of the same thing that are shown before and after an event.
const NEIGHBOURS: usize = 5;
const CHANGES: &str = "!AccessGranted|AccessDenied|DataAccess|AuditLogAccess";

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("about").required(true))]
pub(crate) struct StoryArgs {
    #[command(flatten)]
    trail: Trail,
    /// The id of a call.
    #[arg(long, group = "about")]
    call: Option<String>,
    /// The audit index of any event, as a receipt or an alert names it.
    #[arg(long, group = "about")]
    index: Option<u64>,
    /// The id of an approval or a break-glass.
    #[arg(long, group = "about")]
    approval: Option<String>,
    /// A person or service.
    #[arg(long, group = "about")]
    principal: Option<String>,
    /// When the principal's hour begins, as 2026-12-31T09:00Z or 3h; by default an hour ago.
    #[arg(long, value_parser = past_time, requires = "principal")]
    from: Option<u64>,
}

struct Story<'s> {
    session: &'s Session,
    /// The filter that all its queries share.
    within: AuditFilter,
    events: BTreeMap<u64, Value>,
}

fn text<'v>(event: &'v Value, path: &str) -> &'v str {
    event.pointer(path).and_then(Value::as_str).unwrap_or_default()
}

fn number(event: &Value, path: &str) -> u64 {
    event.pointer(path).and_then(Value::as_u64).unwrap_or_default()
}

fn detail<'v>(event: &'v Value, name: &str) -> &'v str {
    let mut details = event.pointer("/event/details").and_then(Value::as_array).into_iter().flatten();
    details.find(|pair| text(pair, "/0") == name).map_or("", |pair| text(pair, "/1"))
}

pub(crate) async fn run(session: &Session, args: StoryArgs) -> anyhow::Result<()> {
    let mut story = Story {
        session,
        within: AuditFilter { tenant: args.trail.name(), ..Default::default() },
        events: BTreeMap::new(),
    };
    if let Some(principal) = &args.principal {
        let principal = session.id_of(&story.within.tenant, principal).await?;
        story
            .of_person(&principal, args.from.unwrap_or_else(|| HostClock.now_ms().saturating_sub(HOUR_MS)))
            .await?;
        if story.events.is_empty() {
            super::command::require_actor(session, &AuditFilter { principal, ..story.within.clone() })
                .await?;
        }
    } else if let Some(id) = &args.approval {
        story.of_approval(id).await?;
    } else {
        let index = args.index.map_or(0, |index| index.max(1));
        let fields = args.call.map(|call| ("call".to_owned(), call)).into_iter().collect();
        let found = find(
            session,
            AuditFilter { from_index: index, to_index: index, fields, ..story.within.clone() },
            false,
            1,
        )
        .await?
        .pop();
        story
            .of_event(
                found.context("there is no such event in this tenant's trail: name another with --tenant")?,
            )
            .await?;
    }
    let columns = [
        ("INDEX", "index"),
        ("TIME", "time"),
        ("PART", "part"),
        ("ACTOR", "actor"),
        ("ACTION", "action"),
        ("RESOURCE", "resource"),
        ("OUTCOME", "outcome"),
        ("REASON", "reason"),
    ];
    session.list_with_names(&story.within.tenant, &columns, story.events.into_values().collect()).await
}

impl Story<'_> {
    fn keep(&mut self, part: &str, mut event: Value) {
        // The reason that a user gave, if the event has none of its own.
        let why = Some(visible(detail(&event, "why")))
            .filter(|why| !why.is_empty() && text(&event, "/reason").is_empty());
        if let Some(fields) = event.as_object_mut() {
            fields.insert("part".to_owned(), part.into());
            fields.extend(why.map(|why| ("reason".to_owned(), why.into())));
        }
        self.events.entry(number(&event, "/index")).or_insert(event);
    }

    /// Adds what has these fields: from the start of `range` if it has one, else from its end.
    async fn add(
        &mut self,
        part: &str,
        fields: &[(&str, &str)],
        range: &AuditFilter,
        limit: usize,
    ) -> anyhow::Result<()> {
        // Nothing is related by a field that is not set, or that no pattern can name.
        if fields.iter().any(|(_, value)| {
            value.split('|').any(|one| only1mcp_domain::model::Glob::new(one.trim()).is_err())
        }) {
            return Ok(());
        }
        let fields = fields.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let found =
            find(self.session, AuditFilter { fields, ..range.clone() }, range.from_index > 0, limit).await?;
        if found.len() >= EVENTS_MAX {
            eprintln!(
                "warning: only {EVENTS_MAX} events of the part {part:?} are shown; `ctl audit query` has all"
            );
        }
        found.into_iter().for_each(|event| self.keep(part, event));
        Ok(())
    }

    async fn of_event(&mut self, mut event: Value) -> anyhow::Result<()> {
        let (index, at_ms) = (number(&event, "/index"), number(&event, "/event/log_time_ms"));
        text(&event, "/tenant").clone_into(&mut self.within.tenant);
        let near = AuditFilter {
            to_index: index,
            from_ms: at_ms.saturating_sub(limits::CALL_TIMEOUT_MS_MAX),
            ..self.within.clone()
        };
        let after = AuditFilter {
            from_index: index + 1,
            to_ms: at_ms + limits::CALL_TIMEOUT_MS_MAX,
            ..self.within.clone()
        };
        for range in [&near, &after] {
            self.add("the call", &[("call", text(&event, "/event/call"))], range, EVENTS_MAX).await?;
        }
        self.keep("the event", event.clone());
        // Only the admission says who called.
        event = self.events.values().next().cloned().unwrap_or(event);
        let before = AuditFilter { to_index: number(&event, "/index"), ..self.within.clone() };
        let (kind, item) = (text(&event, "/event/resource/kind"), text(&event, "/event/resource/id"));
        let key = text(&event, "/event/actor/via").strip_prefix("key:").unwrap_or_default();
        for (kind, id) in
            [("api_key", key), ("grant", detail(&event, "grant")), ("upstream", detail(&event, "upstream"))]
        {
            self.add(
                &format!("its {kind}"),
                &[("resource_kind", kind), ("item", id), ("outcome", "success")],
                &before,
                1,
            )
            .await?;
        }
        let by_grant = detail(&event, "grant").strip_prefix("approved:");
        for id in detail(&event, "approval").split(' ').chain(by_grant) {
            self.add("its approval", &[("resource_kind", "approval"), ("item", id)], &before, EVENTS_MAX)
                .await?;
        }
        if let ("tool_pin", Some((upstream, _))) = (kind, item.split_once('/')) {
            self.add("what was approved", &[("action", "tool_pin.see"), ("item", upstream)], &before, 1)
                .await?;
        }
        for (range, close) in [(&before, &near), (&after, &after)] {
            self.add(
                "its session",
                &[("resource_kind", "session"), ("item", text(&event, "/event/session_id"))],
                range,
                1,
            )
            .await?;
            self.add(
                "same request",
                &[
                    ("request_id", text(&event, "/event/request_id")),
                    ("actor", text(&event, "/event/actor/id")),
                ],
                close,
                EVENTS_MAX,
            )
            .await?;
            self.add(
                &format!("same {kind}"),
                &[("resource_kind", kind), ("item", item), ("kind", CHANGES)],
                range,
                NEIGHBOURS,
            )
            .await?;
        }
        Ok(())
    }

    async fn of_person(&mut self, id: &str, from_ms: u64) -> anyhow::Result<()> {
        let hour = AuditFilter { from_ms, to_ms: from_ms + HOUR_MS, ..self.within.clone() };
        self.add("did", &[], &AuditFilter { principal: id.to_owned(), ..hour.clone() }, EVENTS_MAX).await?;
        self.add_results(hour.to_ms + HOUR_MS).await?;
        self.add("done to them", &[("resource_kind", "principal"), ("item", id)], &hour, EVENTS_MAX).await?;
        self.add(
            "done to them",
            &[],
            &AuditFilter { text: format!("\"principal\":\"{id}\""), ..hour },
            EVENTS_MAX,
        )
        .await
    }

    async fn of_approval(&mut self, id: &str) -> anyhow::Result<()> {
        anyhow::ensure!(
            id.bytes().all(|byte| byte.is_ascii_alphanumeric()),
            "the id of an approval is letters and digits"
        );
        let all = self.within.clone();
        self.add("the approval", &[("resource_kind", "approval"), ("item", id)], &all, EVENTS_MAX).await?;
        let steps: Vec<Value> =
            self.events.values().filter(|step| text(step, "/outcome") == "success").cloned().collect();
        let first = steps
            .first()
            .context("there is no such approval in this tenant's trail: name another with --tenant")?;
        text(first, "/tenant").clone_into(&mut self.within.tenant);
        let step = |action: &str| steps.iter().find(|step| text(step, "/action") == action);
        let Some(given) = step("approval.approve").or(step("approval.break_glass")) else { return Ok(()) };
        let after: Value = serde_json::from_str(text(given, "/event/after_state")).unwrap_or_default();
        let lasts = AuditFilter {
            from_index: number(given, "/index") + 1,
            to_index: step("approval.end").map_or(0, |end| number(end, "/index")),
            to_ms: number(&after, "/ends_at_ms"),
            ..self.within.clone()
        };
        if text(&after, "/status") == "granted" {
            // Administrative events do not record the grant that allowed them, so all events of that period are shown.
            let of_tool =
                matches!(detail(given, "wanted"), "call" | "tool").then(|| ("item", detail(given, "name")));
            let by_asker = AuditFilter { principal: detail(given, "principal").to_owned(), ..lasts };
            self.add("meanwhile", of_tool.as_slice(), &by_asker, EVENTS_MAX).await?;
        } else {
            self.add("the call", &[("details.approval", &format!("*{id}*"))], &lasts, EVENTS_MAX).await?;
        }
        let last_ms = self.events.values().map(|event| number(event, "/event/log_time_ms")).max();
        self.add_results(last_ms.unwrap_or_default() + limits::CALL_TIMEOUT_MS_MAX).await
    }

    /// Adds how the calls of the story have ended, before `to_ms`.
    async fn add_results(&mut self, to_ms: u64) -> anyhow::Result<()> {
        let calls: BTreeSet<_> = self
            .events
            .values()
            .map(|event| (number(event, "/index"), text(event, "/event/call").to_owned()))
            .filter(|(_, call)| !call.is_empty())
            .collect();
        for some in Vec::from_iter(calls).chunks(limits::LIST_MAX) {
            let later = AuditFilter {
                from_index: some.first().map_or(0, |(index, _)| *index),
                to_ms,
                ..self.within.clone()
            };
            self.add(
                "result",
                &[("call", &some.iter().map(|(_, call)| call.as_str()).collect::<Vec<_>>().join("|"))],
                &later,
                EVENTS_MAX,
            )
            .await?;
        }
        Ok(())
    }
}
