//! Records a span of each call, as OTLP in JSON. Spans name no person, argument or URI, and are dropped rather than hold
//! up a call.

use std::sync::Arc;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use parking_lot::Mutex;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};
use tokio::time::{Duration, Instant};

use crate::ClusterView;
use crate::metrics::outcome_name;

const WAITING_MAX: usize = 4_096;
const SAMPLED: u8 = 1;
const STATUS_ERROR: u8 = 2;

/// The numbers are those of OTLP.
#[derive(Clone, Copy)]
pub enum SpanKind {
    Server = 2,
    Client = 3,
}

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

/// The attributes of a span. Absent values and empty lists are left out.
#[derive(Default)]
pub struct Attributes(Vec<Value>);

impl Attributes {
    pub fn text<'a>(self, key: &str, text: impl Into<Option<&'a str>>) -> Self {
        self.with(key, text.into().map(|text| json!({"stringValue": text})))
    }

    pub fn number(self, key: &str, number: impl Into<Option<u64>>) -> Self {
        self.with(key, number.into().map(|number| json!({"intValue": number.to_string()})))
    }

    pub fn list(self, key: &str, texts: &[String]) -> Self {
        let values: Vec<_> = texts.iter().map(|text| json!({"stringValue": text})).collect();
        self.with(key, (!values.is_empty()).then(|| json!({"arrayValue": {"values": values}})))
    }

    fn with(mut self, key: &str, value: Option<Value>) -> Self {
        self.0.extend(value.map(|value| json!({"key": key, "value": value})));
        self
    }
}

/// Begins spans, and keeps the finished ones until they are exported.
pub struct Tracer {
    has_collector: bool,
    finished: Mutex<Vec<Box<RawValue>>>,
    cluster: Arc<dyn ClusterView>,
}

impl Tracer {
    pub fn new(has_collector: bool, cluster: Arc<dyn ClusterView>) -> Self {
        Self { has_collector, finished: Mutex::default(), cluster }
    }

    /// Begins a span below the client's. `None` without a collector, or if the client does not sample.
    pub fn begin<T: AsRef<str>>(&self, traceparent: impl FnOnce() -> Option<T>) -> Option<Span> {
        if !self.has_collector {
            return None;
        }
        let (trace, parent) = match traceparent().and_then(|text| parse_traceparent(text.as_ref())) {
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

    pub fn end(
        &self,
        span: &Span,
        name: &str,
        kind: SpanKind,
        attributes: Attributes,
        outcome: Result<CallOutcome, Reason>,
    ) {
        let error =
            (outcome != Ok(CallOutcome::Success)).then(|| outcome.map_or_else(Reason::code, outcome_name));
        let ended = to_raw_value(&json!({
            "traceId": format!("{:032x}", span.trace),
            "spanId": format!("{:016x}", span.id),
            "parentSpanId": span.parent.map(|parent| format!("{parent:016x}")).unwrap_or_default(),
            "name": name,
            "kind": kind as u8,
            "startTimeUnixNano": span.since_epoch.as_nanos().to_string(),
            "endTimeUnixNano": (span.since_epoch + span.began.elapsed()).as_nanos().to_string(),
            "attributes": attributes.text("error.type", error).0,
            "status": {"code": error.map_or(0, |_| STATUS_ERROR)},
        }));
        let mut finished = self.finished.lock();
        if finished.len() < WAITING_MAX {
            finished.extend(ended.ok());
        }
    }

    /// Removes the finished spans, and returns the body of their export request. `None` if there are none.
    pub fn take_export(&self) -> Option<String> {
        let spans = std::mem::take(&mut *self.finished.lock());
        if spans.is_empty() {
            return None;
        }
        let attributes = Attributes::default()
            .text("service.name", "only1mcp")
            .text("service.instance.id", self.cluster.node().to_string().as_str());
        let (resource, spans) = (json!({"attributes": attributes.0}), to_raw_value(&spans).ok()?);
        Some(format!(r#"{{"resourceSpans":[{{"resource":{resource},"scopeSpans":[{{"spans":{spans}}}]}}]}}"#))
    }
}

/// Returns the trace, the parent's span and the flags. Source: W3C Trace Context.
pub fn parse_traceparent(text: &str) -> Option<(u128, u64, u8)> {
    let parts: Vec<&str> = text.splitn(5, '-').collect();
    let is_hex = text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f' | b'-'));
    let ["00", trace, span, flags] = *parts else { return None };
    (is_hex && (trace.len(), span.len(), flags.len()) == (32, 16, 2)).then_some(())?;
    let read = (
        u128::from_str_radix(trace, 16).ok()?,
        u64::from_str_radix(span, 16).ok()?,
        u8::from_str_radix(flags, 16).ok()?,
    );
    (read.0 != 0 && read.1 != 0).then_some(read)
}

fn random<const N: usize>() -> Option<[u8; N]> {
    let mut bytes = [0; N];
    aws_lc_rs::rand::fill(&mut bytes).ok().map(|()| bytes)
}
