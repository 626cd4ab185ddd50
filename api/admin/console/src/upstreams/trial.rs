//! Tests an upstream that is not saved yet, and shows the results of tests.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone, callout, format};
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_text::visible;
use tokio::time::Duration;
use tonic::{Request, Status};

use crate::advice;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::text::as_sentence;

/// A review waits for its test.
const REVIEW_TIMEOUT: Duration = Duration::from_secs(15);

pub(super) async fn run(
    ctx: &Context,
    definition: &m::Upstream,
    timeout: Duration,
) -> Result<pb::TryUpstreamResponse, Status> {
    let definition = Some(definition.clone());
    let mut request = Request::new(pb::TryUpstreamRequest {
        tenant: ctx.tenant.clone(),
        upstream: String::new(),
        definition,
    });
    request.set_timeout(timeout);
    ctx.admin.call_once(request).await
}

/// Returns how many tools or models a test found, in words.
pub(super) fn listed(result: &pb::TryUpstreamResponse) -> String {
    match result.models.len() {
        0 if result.tools == 0 => "nothing".to_owned(),
        0 => format::quantity(result.tools.into(), "tool", "tools"),
        models => format::quantity(models as u64, "model", "models"),
    }
}

/// `field` is as for [`advice::render_with`].
pub(super) fn report(
    ctx: &Context,
    id: &str,
    result: &pb::TryUpstreamResponse,
    field: &dyn Fn(&str, &str) -> Markup,
) -> Markup {
    if !result.works {
        let content = html! {
            strong { "The test failed. " } "The upstream " (advice::render_with(ctx, &result.error, field)) "."
            p { (advice::render_with(ctx, &as_sentence(&result.advice), field)) }
        };
        return callout(Tone::Danger, content);
    }
    let more = (result.tools as usize).saturating_sub(result.tool_names.len());
    html! {
        (callout(Tone::Success, html! { strong { "The connection works. " } "It lists " (listed(result)) "." }))
        @if !result.tool_names.is_empty() {
            ul.found-tools aria-label={ "Tools of " (id) } {
                @for name in &result.tool_names { li { code { (visible(name)) } } }
                @if more > 0 { li { "and " (format::count(more)) " more" } }
            }
        }
        @for item in &result.left_out { p.field-hint { "Left out: " (visible(item)) } }
    }
}

fn upstream_in(record: Option<&pb::Record>) -> Option<&m::Upstream> {
    if let pb::record::Kind::Upstream(upstream) = record?.kind.as_ref()? { Some(upstream) } else { None }
}

/// The settings on which a connection depends. In a difference, secrets are fingerprints.
fn connection(upstream: &m::Upstream) -> impl PartialEq {
    let m::Upstream { enabled, transport, headers, oauth, tls, sandbox, openapi, replicas, .. } = upstream;
    (enabled, transport, headers, oauth, tls, sandbox, openapi, replicas)
}

/// The test in the generated editor's review. Nothing unless the change affects the connection of an enabled upstream.
pub(crate) async fn review_test(
    ctx: &Context,
    record: Option<&pb::Record>,
    difference: Option<&pb::RecordDifference>,
    field: fn(&str, &str) -> Markup,
) -> Markup {
    let is_due = difference.is_some_and(|difference| {
        let [before, after] =
            [&difference.before, &difference.after].map(|side| upstream_in(side.as_ref()).map(connection));
        !difference.forbidden && before != after && ctx.may(&pb::upstreams_methods::TRY_UPSTREAM)
    });
    let Some(upstream) = upstream_in(record).filter(|upstream| is_due && upstream.enabled) else {
        return Markup::default();
    };
    let content = if upstream.oauth.as_ref().is_some_and(|oauth| oauth.flow != "client_credentials") {
        callout(Tone::Info, "Not tested, because each person connects with credentials of their own.")
    } else {
        match Box::pin(run(ctx, upstream, REVIEW_TIMEOUT)).await {
            Ok(result) => report(ctx, &upstream.id, &result, &field),
            Err(status) => ConsoleError::from(status).callout(),
        }
    };
    html! { (Card::new("Connection test").body(content)) }
}
