//! A tenant's sinks with their progress, and tests of them.

use std::time::Duration;

use maud::{Markup, html};
use only1mcp_design::{Empty, Table, Tone, badge, callout, format, icons};
use only1mcp_proto::admin as pb;

use super::findings::sentence;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::segment;
use crate::reply::{Outcome, Reply};
use crate::widgets::{ctl_command, panel};

/// A receiver may be slower than a node. Load balancers usually wait a minute.
const TEST_TIMEOUT: Duration = Duration::from_secs(45);
/// A sink counts as behind if its oldest event is overdue for longer.
const LAG_MS_MAX: u64 = 60_000;

pub(super) async fn list(ctx: &Context) -> Outcome {
    page(ctx, Markup::default()).await?.reply()
}

async fn page(ctx: &Context, notice: Markup) -> Result<Page, ConsoleError> {
    let sinks = crate::notify::sinks(ctx).await?;
    let text =
        "Add a sink to stream the audit trail to a SIEM, or to send alerts and reports by email or chat.";
    let empty = Empty::new(icons::LuSend, "No sinks yet", text).action(ctx.link_button(
        "notify",
        "",
        "Send alerts to a chat",
    ));
    let table = Table::new("Sinks")
        .column("Sink")
        .column("Status")
        .column("Personal data")
        .column("Delivery guarantee");
    let mut table = table.number("Waiting events").actions().empty(empty);
    for sink in &sinks {
        let personal = match sink.personal.as_str() {
            "omit" => "Omitted",
            "pseudonym" => "Pseudonymized",
            "clear" => "In clear text",
            "sealed" => "Encrypted",
            other => other,
        };
        table.push([
            html! { (ctx.anchor(&format!("records/sink/{}", segment(&sink.id)), &sink.id)) span.subtext { (sink.r#type) } },
            state(sink),
            html! { (personal) },
            html! { span.muted { (sentence(&sink.guarantee)) } },
            html! { (format::count(sink.lag)) @if sink.lag_ms > 0 { span.subtext { (format::duration(sink.lag_ms)) " overdue" } } },
            test_button(ctx, sink),
        ]);
    }
    Ok(Page::new("Sinks")
        .description("Sinks receive audit events, alerts and reports.")
        .action(ctx.advanced("sink", ""))
        .add(notice)
        .add(panel(ctx.list(table).nouns("sink", "sinks"))))
}

fn state(sink: &pb::SinkStatus) -> Markup {
    let (tone, text) = match sink {
        _ if !sink.enabled => (Tone::Neutral, "Disabled"),
        _ if sink.attempts > 0 => (Tone::Danger, "Failing"),
        _ if sink.node == 0 => (Tone::Neutral, "Starting"),
        _ if sink.lag_ms > LAG_MS_MAX => (Tone::Warning, "Behind"),
        _ => (Tone::Success, "Healthy"),
    };
    html! { (badge(tone, text)) @if !sink.last_error.is_empty() { span.subtext { (crate::advice::plain(&sink.last_error.replace("`ctl sink test`", "Send test"))) } } }
}

fn test_button(ctx: &Context, sink: &pb::SinkStatus) -> Markup {
    let content = html! {
        p { "The receiver gets one message that is marked as a test. An incident or ticket is opened and closed again." }
        (ctl_command(&["sink", "test", &sink.id, "--tenant", &ctx.tenant]))
    };
    let path = format!("sinks/{}/test", segment(&sink.id));
    html! { @if sink.enabled { (ctx.confirm(&path, "small", "Send test", &format!("Test {}?", sink.id), content)) } }
}

pub(super) async fn test(ctx: &Context) -> Outcome {
    let id = ctx.params.get("id");
    let mut request = tonic::Request::new(pb::TestSinkRequest {
        tenant: ctx.tenant.clone(),
        sink: id.to_owned(),
        definition: None,
    });
    request.set_timeout(TEST_TIMEOUT);
    let problem = ctx.admin.call_once(request).await?.problem;
    if problem.is_empty() {
        return Reply::redirect(ctx.url("sinks"), format!("{id} accepted the test."));
    }
    let notice = callout(
        Tone::Danger,
        html! { "The test of " strong { (id) } " failed: " (crate::advice::render(ctx, &problem)) },
    );
    Box::pin(page(ctx, notice)).await?.reply()
}
