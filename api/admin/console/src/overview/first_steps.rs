//! The tasks that lead from an empty tenant to its first call.

use futures_util::future::try_join_all;
use maud::html;
use only1mcp_design::{Card, Tone, badge, copyable};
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

const STEPS: [Step; 7] = [
    Step {
        title: "Add an upstream",
        text: "Paste an MCP server's URL or your mcp.json. Its tools appear behind the gateway.",
        path: "add-server",
        action: "Add upstream",
        kind: "upstream",
        is_done: |upstreams| upstreams.iter().any(|upstream| !is_model_provider(upstream)),
    },
    Step {
        title: "Add a model provider",
        text: "Enter its API key, which callers never see, and import the prices of its models.",
        path: "models/-/new",
        action: "Add model provider",
        kind: "upstream",
        is_done: |upstreams| upstreams.iter().any(is_model_provider),
    },
    Step {
        title: "Set up single sign-on",
        text: "People log in with their company account, and connect their own clients.",
        path: "sso",
        action: "Set up single sign-on",
        kind: "provider",
        is_done: |providers| providers.iter().any(|provider| text(provider, "type") != "password"),
    },
    Step {
        title: "Give a group its tools, models and budget",
        text: "Nobody can call anything until one of their groups or roles allows it.",
        path: "groups",
        action: "Choose a group",
        kind: "group",
        is_done: |groups| groups.iter().any(gives_access),
    },
    Step {
        title: "Connect an agent",
        text: "Follow the page for developers, make the first call, and send its address to your colleagues.",
        path: "me/connect",
        action: "Connect a client",
        kind: "",
        is_done: |_| false,
    },
    Step {
        title: "Optional: require approval for risky tools",
        text: "A call waits until a second person approves it.",
        path: "tools",
        action: "Require approval",
        kind: "restriction",
        is_done: |rules| rules.iter().any(|rule| rule.get("require_approval") == Some(&Value::Bool(true))),
    },
    Step {
        title: "Optional: send alerts to your team",
        text: "Alerts and approval requests reach Slack or another channel.",
        path: "notify",
        action: "Send alerts",
        kind: "alert",
        is_done: |alerts| alerts.iter().any(|alert| list(alert, "sinks").next().is_some()),
    },
];
/// The only step in `system`, which is for operators.
const TENANT_STEP: [Step; 1] = [Step {
    title: "Create a tenant for your company",
    text: "This tenant is for the operators of the cluster. People, upstreams and budgets belong in one of their own.",
    path: "tenants/-/new",
    action: "Create a tenant",
    kind: "",
    is_done: |_| false,
}];

fn text<'r>(record: &'r Value, field: &str) -> &'r str {
    record.get(field).and_then(Value::as_str).unwrap_or_default()
}

fn list<'r>(record: &'r Value, field: &str) -> impl Iterator<Item = &'r str> + use<'r> {
    record.get(field).and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str)
}

fn is_model_provider(upstream: &Value) -> bool {
    upstream.get("models").is_some_and(Value::is_object)
}

fn gives_access(group: &Value) -> bool {
    ["tools", "models", "roles"].into_iter().any(|field| list(group, field).next().is_some())
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let has_calls = summarize(ctx, Period::MONTH.days)
        .await?
        .period
        .and_then(|period| period.counts)
        .is_some_and(|counts| counts.calls > 0);
    Page::new("First steps")
        .description("From an empty tenant to a company whose agents use its tools and models.")
        .add(html! { div.narrow { (card(ctx, "", has_calls).await?) } })
        .reply()
}

pub(super) async fn card(ctx: &Context, title: &str, has_calls: bool) -> Result<Card, ConsoleError> {
    let all: &[Step] = if ctx.tenant == "system" { &TENANT_STEP } else { &STEPS };
    let records = try_join_all(all.iter().map(|step| Box::pin(records(ctx, step.kind)))).await?;
    let is_done = |step: &Step, records: &[Value]| {
        if step.path == "me/connect" { has_calls } else { (step.is_done)(records) }
    };
    let steps: Vec<_> =
        all.iter().zip(&records).map(|(step, records)| (step, is_done(step, records))).collect();
    let next = steps.iter().position(|(step, is_done)| !is_done && ctx.link(step.path, &[]).is_some());
    Ok(Card::new(title).flush(html! {
        ol.first-steps {
            @for (index, (step, is_done)) in steps.into_iter().enumerate() {
                li {
                    div {
                        strong { (step.title) }
                        @if is_done { " " (badge(Tone::Success, "Done")) }
                        p.muted { (step.text) }
                        @if step.path == "me/connect" { (copyable(&crate::start_page::url(ctx))) }
                    }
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
