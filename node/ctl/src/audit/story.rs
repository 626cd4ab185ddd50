//! `ctl audit story`: prints the events that belong together, and what each has to do with the subject.

use clap::{ArgGroup, Args};
use only1mcp_client::audit::{Event, Story};
use only1mcp_domain::agent_session::AGENT_SESSION_DETAIL;
use only1mcp_domain::model::RUN_CHAIN_DETAIL;
use only1mcp_domain::time::HOUR_MS;
use only1mcp_proto::admin::AuditFilter;
use only1mcp_text::period::TimeRange;
use only1mcp_text::visible;
use only1mcp_tls::host::HostClock;
use serde_json::Value;

use super::command::{Trail, failure, require_actor, to_json};
use crate::client::session::Session;
use crate::conventions::time::TimeArgs;

/// Of each query.
const EVENTS_MAX: usize = 5_000;

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("about").required(true))]
#[command(mut_group("time_range", |time| time.requires("principal")))]
pub(crate) struct StoryArgs {
    #[command(flatten)]
    trail: Trail,
    /// The id of a call, or the `decision` of a refusal.
    #[arg(long, group = "about")]
    call: Option<String>,
    /// The audit index of any event, as a receipt or an alert names it.
    #[arg(long, group = "about")]
    index: Option<u64>,
    /// The id of an approval or a break-glass.
    #[arg(long, group = "about")]
    approval: Option<String>,
    /// A person or service account. Shows one hour of activity, the last by default, unless both ends are given.
    #[arg(long, group = "about")]
    principal: Option<String>,
    #[command(flatten)]
    time: TimeArgs,
}

/// An open end lies an hour from the other one.
fn closed(start_ms: Option<u64>, end_ms: Option<u64>) -> TimeRange {
    let from_ms =
        start_ms.unwrap_or_else(|| end_ms.unwrap_or_else(|| HostClock.now_ms()).saturating_sub(HOUR_MS));
    TimeRange { from_ms, to_ms: end_ms.unwrap_or(from_ms.saturating_add(HOUR_MS)) }
}

pub(crate) async fn run(session: &Session, args: StoryArgs) -> anyhow::Result<()> {
    let mut story = Story::new(session, args.trail.name(), EVENTS_MAX);
    if let Some(principal) = &args.principal {
        let principal = session.id_of(&story.tenant, principal).await?;
        let time =
            args.time.resolve_with(session, &story.tenant, |start, end| Some(closed(start, end))).await?;
        let TimeRange { from_ms, to_ms } = closed(time.start_ms(), time.end_ms());
        story.of_person(&principal, from_ms, to_ms).await.map_err(failure)?;
        if story.events.is_empty() {
            let filter = AuditFilter { tenant: story.tenant.clone(), principal, ..Default::default() };
            require_actor(session, &filter).await?;
        }
    } else if let Some(id) = &args.approval {
        story.of_approval(id).await.map_err(failure)?;
    } else if let Some(id) = &args.call {
        story.of_call(id).await.map_err(failure)?;
    } else {
        story.of_index(args.index.unwrap_or_default()).await.map_err(failure)?;
    }
    for part in &story.truncated {
        eprintln!(
            "warning: only {EVENTS_MAX} events of the part {part:?} are shown; `ctl audit query` has all"
        );
    }
    let mut columns = vec![
        ("INDEX", "index"),
        ("TIME", "time"),
        ("PART", "part"),
        ("ACTOR", "actor"),
        ("ACTION", "action"),
        ("RESOURCE", "resource"),
        ("OUTCOME", "outcome"),
        ("REASON", "reason"),
    ];
    let is_used =
        |(_, name): &(&str, &str)| story.events.values().any(|(_, event)| !event.detail(name).is_empty());
    columns.extend(OPTIONAL_COLUMNS.into_iter().filter(is_used));
    let rows = story.events.values().map(|(part, event)| row(part, event)).collect::<anyhow::Result<_>>()?;
    session.list_with_names(&story.tenant, &columns, rows).await
}

const OPTIONAL_COLUMNS: [(&str, &str); 2] = [("SESSION", AGENT_SESSION_DETAIL), ("RUN", RUN_CHAIN_DETAIL)];

fn row(part: &str, event: &Event) -> anyhow::Result<Value> {
    let mut row = to_json(&event.record)?;
    // The reason that a user gave, if the event has none of its own.
    let why =
        Some(visible(event.detail("why"))).filter(|why| !why.is_empty() && event.content.reason.is_empty());
    if let Some(fields) = row.as_object_mut() {
        fields.insert("part".to_owned(), part.into());
        for (_, name) in OPTIONAL_COLUMNS {
            fields.extend(event.content.detail(name).map(|value| (name.to_owned(), value.into())));
        }
        fields.extend(why.map(|why| ("reason".to_owned(), why.into())));
    }
    Ok(row)
}
