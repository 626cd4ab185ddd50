//! Sends a span of each call to a collector, as OTLP in JSON. Spans name no person, argument or URI, and are dropped rather
//! than hold up a call.

use std::sync::Arc;

use http::header::CONTENT_TYPE;
use http::{HeaderValue, Method, Request};
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::decide::Reason;
use parking_lot::Mutex;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use tokio::time::{Duration, Instant, timeout};

use super::context::{PARENT, parse};
use crate::call::GatewayCall;
use crate::config::{Collector, Config};
use crate::crypto::random;
use crate::json::{Line, RawObject, raw, string};
use crate::lifecycle::Lifecycle;
use crate::metrics::outcome_name;
use crate::ports::ClusterView;
use crate::shared::Shared;
use crate::upstream::HttpClient;

const WAITING_MAX: usize = 4_096;
const INTERVAL: Duration = Duration::from_millis(500);
const SEND_WITHIN: Duration = Duration::from_secs(2);
const SAMPLED: u8 = 1;
const KIND_SERVER: u8 = 2;
const KIND_CLIENT: u8 = 3;
const STATUS_ERROR: u8 = 2;

/// A span that has begun.
pub struct Span {
    trace: u128,
    parent: Option<u64>,
    id: u64,
    since_epoch: Duration,
    began: Instant,
}

impl Span {
    /// Returns the `traceparent` that makes this span the parent.
    pub fn as_parent(&self) -> String {
        format!("00-{:032x}-{:016x}-{SAMPLED:02x}", self.trace, self.id)
    }
}

fn attributes<'a>(all: impl IntoIterator<Item = (&'a str, Option<&'a str>)>) -> Vec<Value> {
    all.into_iter()
        .filter_map(|(key, text)| Some(json!({"key": key, "value": {"stringValue": text?}})))
        .collect()
}

/// Records a span for each call.
pub struct Tracer {
    /// Finished spans that wait for export.
    spans: Mutex<Vec<Box<RawValue>>>,
    config: Arc<Config>,
    lifecycle: Arc<Lifecycle>,
    client: HttpClient,
    cluster: Arc<dyn ClusterView>,
}

impl Tracer {
    pub(crate) fn new(shared: &Shared) -> Arc<Self> {
        Arc::new(Self {
            spans: Mutex::default(),
            config: shared.config.clone(),
            lifecycle: shared.lifecycle.clone(),
            client: shared.client.clone(),
            cluster: shared.cluster.clone(),
        })
    }

    /// Begins a span, and makes it the upstream's parent. `None` without a collector, or if the client does not sample.
    pub(crate) fn begin_span(&self, params: &mut RawObject) -> Option<Span> {
        self.config.collector.as_ref()?;
        let span = self.begin(params.object("_meta").and_then(|meta| meta.text(PARENT)).as_deref())?;
        params.set_meta(PARENT, string(&span.as_parent()));
        Some(span)
    }

    /// Begins a span below the client's. `None` without a collector, or if the client does not sample.
    pub fn begin(&self, traceparent: Option<&str>) -> Option<Span> {
        self.config.collector.as_ref()?;
        let (trace, parent) = match traceparent.and_then(parse) {
            Some((_, _, flags)) if flags & SAMPLED == 0 => return None,
            Some((trace, parent, _)) => (trace, Some(parent)),
            None => (u128::from_le_bytes(random()?), None),
        };
        let id = u64::from_le_bytes(random()?);
        Some(Span {
            trace,
            parent,
            id,
            since_epoch: Duration::from_millis(self.cluster.now_ms()),
            began: Instant::now(),
        })
    }

    pub(crate) fn end_span(&self, span: &Span, call: &GatewayCall, outcome: Result<CallOutcome, Reason>) {
        let (target, method) = (&call.target, call.target.method.name());
        let named = |kind| (target.kind == kind).then_some(target.item.as_str());
        let attributes = attributes([
            ("mcp.method.name", Some(method)),
            ("gen_ai.tool.name", named(ItemKind::Tool)),
            ("gen_ai.prompt.name", named(ItemKind::Prompt)),
            ("only1mcp.tenant", Some(call.caller.tenant.as_str())),
            ("only1mcp.upstream", target.upstream.as_ref().map(|id| id.as_str())),
            ("only1mcp.request_id", Some(&call.caller.request_id)),
        ]);
        let name = if target.kind == ItemKind::Resource {
            method.to_owned()
        } else {
            format!("{method} {}", target.item)
        };
        self.finish(span, &name, KIND_SERVER, attributes, outcome);
    }

    /// Ends the span of a request to another service, with these attributes.
    pub fn end_client_span(
        &self,
        span: &Span,
        name: &str,
        texts: &[(&str, &str)],
        numbers: &[(&str, u64)],
        lists: &[(&str, &[String])],
        outcome: Result<CallOutcome, Reason>,
    ) {
        let mut all = attributes(texts.iter().map(|(key, text)| (*key, Some(*text))));
        all.extend(
            numbers
                .iter()
                .map(|(key, number)| json!({"key": key, "value": {"intValue": number.to_string()}})),
        );
        for (key, texts) in lists.iter().filter(|(_, texts)| !texts.is_empty()) {
            let values: Vec<_> = texts.iter().map(|text| json!({"stringValue": text})).collect();
            all.push(json!({"key": key, "value": {"arrayValue": {"values": values}}}));
        }
        self.finish(span, name, KIND_CLIENT, all, outcome);
    }

    fn finish(
        &self,
        span: &Span,
        name: &str,
        kind: u8,
        mut all: Vec<Value>,
        outcome: Result<CallOutcome, Reason>,
    ) {
        let error =
            (outcome != Ok(CallOutcome::Success)).then(|| outcome.map_or_else(Reason::code, outcome_name));
        all.extend(attributes([("error.type", error)]));
        let ended = raw(&json!({
            "traceId": format!("{:032x}", span.trace),
            "spanId": format!("{:016x}", span.id),
            "parentSpanId": span.parent.map(|parent| format!("{parent:016x}")).unwrap_or_default(),
            "name": name,
            "kind": kind,
            "startTimeUnixNano": span.since_epoch.as_nanos().to_string(),
            "endTimeUnixNano": (span.since_epoch + span.began.elapsed()).as_nanos().to_string(),
            "attributes": all,
            "status": {"code": error.map_or(0, |_| STATUS_ERROR)},
        }));
        let mut waiting = self.spans.lock();
        if waiting.len() < WAITING_MAX {
            waiting.push(ended);
        }
    }
}

/// Sends spans until the gateway has stopped.
pub(crate) async fn export(tracer: Arc<Tracer>, collector: Collector) {
    let node = tracer.cluster.node().to_string();
    let resource = json!({"attributes": attributes([("service.name", Some("only1mcp")), ("service.instance.id", Some(&node))])});
    let (mut has_stopped, mut worked) = (false, true);
    while !has_stopped {
        has_stopped = timeout(INTERVAL, tracer.lifecycle.left.cancelled()).await.is_ok();
        let spans = std::mem::take(&mut *tracer.spans.lock());
        if spans.is_empty() {
            continue;
        }
        let body = format!(
            r#"{{"resourceSpans":[{{"resource":{resource},"scopeSpans":[{{"spans":{}}}]}}]}}"#,
            raw(&spans)
        );
        let mut request = Request::new(Line::from(body));
        (*request.method_mut(), *request.uri_mut()) = (Method::POST, collector.url.clone());
        *request.headers_mut() = collector.headers.clone();
        request.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        request.extensions_mut().insert(only1mcp_outbound::Requester::Operator);
        let answer = timeout(SEND_WITHIN, tracer.client.send(request))
            .await
            .map(|sent| sent.map(|answer| answer.status()));
        let works = matches!(answer, Ok(Ok(status)) if status.is_success());
        if std::mem::replace(&mut worked, works) && !works {
            tracing::warn!(
                ?answer,
                "the trace collector is not accepting spans; dropping them until it recovers"
            );
        }
    }
}
