//! The spans of MCP calls, and the export of all spans to a collector.

use std::sync::Arc;

use http::header::CONTENT_TYPE;
use http::{HeaderValue, Method, Request};
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::decide::Reason;
use only1mcp_mcp_protocol::json::{Line, RawObject, string};
use only1mcp_mcp_protocol::trace::PARENT;
use only1mcp_mcp_runtime::Collector;
use only1mcp_mcp_upstreams::HttpClient;
use only1mcp_services::{Attributes, Span, SpanKind, Tracer};
use tokio::time::{Duration, timeout};
use tokio_util::sync::CancellationToken;

use crate::request::GatewayCall;

const INTERVAL: Duration = Duration::from_millis(500);
const SEND_WITHIN: Duration = Duration::from_secs(2);

/// Begins a span, and makes it the upstream's parent. `None` without a collector, or if the client does not sample.
pub(crate) fn begin_span(tracer: &Tracer, params: &mut RawObject) -> Option<Span> {
    let span = tracer.begin(|| params.object("_meta")?.text(PARENT))?;
    params.set_meta(PARENT, string(&span.as_parent()));
    Some(span)
}

pub(crate) fn end_span(
    tracer: &Tracer,
    span: &Span,
    call: &GatewayCall,
    outcome: Result<CallOutcome, Reason>,
) {
    let (target, method) = (&call.target, call.target.method.name());
    let named = |kind| (target.kind == kind).then_some(target.item.as_str());
    let attributes = Attributes::default()
        .text("mcp.method.name", method)
        .text("gen_ai.tool.name", named(ItemKind::Tool))
        .text("gen_ai.prompt.name", named(ItemKind::Prompt))
        .text("only1mcp.tenant", call.caller.tenant.as_str())
        .text("only1mcp.upstream", target.upstream.as_ref().map(|id| id.as_str()))
        .text("only1mcp.request_id", call.caller.request_id.as_str());
    let name = if target.kind == ItemKind::Resource {
        method.to_owned()
    } else {
        format!("{method} {}", target.item)
    };
    tracer.end(span, &name, SpanKind::Server, attributes, outcome);
}

/// Sends spans until `stop` is cancelled, and then the last ones.
pub(crate) async fn export(
    tracer: Arc<Tracer>,
    collector: Collector,
    client: HttpClient,
    stop: CancellationToken,
) {
    let (mut has_stopped, mut worked) = (false, true);
    while !has_stopped {
        has_stopped = timeout(INTERVAL, stop.cancelled()).await.is_ok();
        let Some(body) = tracer.take_export() else { continue };
        let mut request = Request::new(Line::from(body));
        (*request.method_mut(), *request.uri_mut()) = (Method::POST, collector.url.clone());
        *request.headers_mut() = collector.headers.clone();
        request.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        request.extensions_mut().insert(only1mcp_outbound::Requester::Operator);
        let answer =
            timeout(SEND_WITHIN, client.send(request)).await.map(|sent| sent.map(|answer| answer.status()));
        let works = matches!(answer, Ok(Ok(status)) if status.is_success());
        if std::mem::replace(&mut worked, works) && !works {
            tracing::warn!(
                ?answer,
                "the trace collector is not accepting spans; dropping them until it recovers"
            );
        }
    }
}
