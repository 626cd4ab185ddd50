//! The tasks that lead from an empty tenant to its first call.

use futures_util::future::try_join_all;
use maud::html;
use only1mcp_design::{Card, Tone, badge};
use only1mcp_domain::price::FREE_CALLS;
use only1mcp_files::to_complete_value;
use only1mcp_proto::admin as pb;
use serde_json::Value;

use super::period::{Period, summarize};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::reply::Outcome;

/// So many records of a kind are examined for one that completes a step.
const EXAMINED_RECORDS: u32 = 200;

struct Step {
    title: &'static str,
    text: &'static str,
    path: &'static str,
    action: &'static str,
    /// The kind of the records that `is_done` gets. They are the tenant's own, so a shared upstream does not count.
    kind: &'static str,
    is_done: fn(&[Value]) -> bool,
}

const STEPS: [Step; 8] = [
    Step {
        title: "Add a server",
        text: "Paste its URL or your mcp.json. Its tools appear behind the gateway.",
        path: "add-server",
        action: "Add server",
        kind: "upstream",
        is_done: |upstreams| {
            upstreams.iter().any(|upstream| !upstream.get("models").is_some_and(Value::is_object))
        },
    },
    Step {
        title: "Set up single sign-on",
        text: "People log in with their company account, and their groups decide their roles.",
        path: "sso",
        action: "Set up single sign-on",
        kind: "provider",
        is_done: |providers| providers.iter().any(|provider| text(provider, "type") != "password"),
    },
    Step {
        title: "Give a group its tools",
        text: "Nobody can call a tool until one of their roles allows it.",
        path: "tools",
        action: "Choose tools",
        kind: "role",
        is_done: |roles| roles.iter().flat_map(|role| list(role, "permissions")).any(names_one_tool),
    },
    Step {
        title: "Require approval for risky tools",
        text: "A call waits until a second person approves it.",
        path: "tools",
        action: "Require approval",
        kind: "restriction",
        is_done: |rules| rules.iter().any(|rule| rule.get("require_approval") == Some(&Value::Bool(true))),
    },
    Step {
        title: "Set prices",
        text: "Cost reports and budgets count what each call costs.",
        path: "tools",
        action: "Set prices",
        kind: "price",
        is_done: |prices| prices.iter().any(|price| text(price, "id") != FREE_CALLS),
    },
    Step {
        title: "Send alerts to your team",
        text: "Alerts and approval requests reach Slack or another channel.",
        path: "notify",
        action: "Send alerts",
        kind: "alert",
        is_done: |alerts| alerts.iter().any(|alert| list(alert, "sinks").next().is_some()),
    },
    Step {
        title: "Invite a person",
        text: "Give a colleague a role, such as a second administrator who can approve your calls.",
        path: "invite",
        action: "Invite a person",
        kind: "grant",
        is_done: |grants| {
            grants.iter().zip(grants.iter().skip(1)).any(|(a, b)| a.get("principal") != b.get("principal"))
        },
    },
    Step {
        title: "Make the first call",
        text: "Call a tool as yourself, from your editor or in the playground. Every rule applies.",
        path: "playground",
        action: "Open the playground",
        kind: "",
        is_done: |_| false,
    },
];

fn text<'r>(record: &'r Value, field: &str) -> &'r str {
    record.get(field).and_then(Value::as_str).unwrap_or_default()
}

fn list<'r>(record: &'r Value, field: &str) -> impl Iterator<Item = &'r str> + use<'r> {
    record.get(field).and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str)
}

/// The roles of a new tenant have only patterns.
fn names_one_tool(permission: &str) -> bool {
    permission.starts_with("ToolExecute(") && !permission.contains('*')
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let has_calls = summarize(ctx, Period::MONTH.days)
        .await?
        .period
        .and_then(|period| period.counts)
        .is_some_and(|counts| counts.calls > 0);
    Page::new("First steps")
        .description("From an empty tenant to its first call. Only the server is required.")
        .add(html! { div.narrow { (card(ctx, "", has_calls).await?) } })
        .reply()
}

pub(super) async fn card(ctx: &Context, title: &str, has_calls: bool) -> Result<Card, ConsoleError> {
    let records = try_join_all(STEPS.map(|step| Box::pin(records(ctx, step.kind)))).await?;
    let is_done = |step: &Step, records: &[Value]| {
        if step.kind.is_empty() { has_calls } else { (step.is_done)(records) }
    };
    let steps: Vec<_> =
        STEPS.iter().zip(&records).map(|(step, records)| (step, is_done(step, records))).collect();
    let next = steps.iter().position(|(step, is_done)| !is_done && ctx.link(step.path, &[]).is_some());
    Ok(Card::new(title).flush(html! {
        ol.first-steps {
            @for (index, (step, is_done)) in steps.into_iter().enumerate() {
                li {
                    div { strong { (step.title) } @if is_done { " " (badge(Tone::Success, "Done")) } p.muted { (step.text) } }
                    @if step.kind.is_empty() { (ctx.link_button("me/connect", "", "Connect a client")) }
                    (ctx.link_button(step.path, if next == Some(index) { "primary" } else { "" }, step.action))
                }
            }
        }
    }))
}

/// Empty for a viewer who may not read the kind.
async fn records(ctx: &Context, kind: &str) -> Result<Vec<Value>, ConsoleError> {
    if !ctx.kinds.iter().any(|known| known.name == kind && known.count > 0) {
        return Ok(Vec::new());
    }
    let request = pb::ListRecordsRequest {
        tenant: ctx.tenant.clone(),
        kind: kind.to_owned(),
        page_size: EXAMINED_RECORDS,
        ..Default::default()
    };
    let page = ctx.admin.call_once(request).await?;
    Ok(page.records.iter().filter_map(|known| to_complete_value(known.record.as_ref()?)).collect())
}
