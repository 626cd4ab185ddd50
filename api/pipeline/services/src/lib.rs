//! What MCP calls and model calls share around the pipeline, so that neither protocol depends on the other.
//!
//! Owns spans, circuit breakers and the counters of models. It opens no socket and reads no protocol's messages.
//! Start at [`GatewayServices`], through which a protocol uses the client port.

mod circuit;
mod cluster;
mod gateway;
mod metrics;
mod model_circuit;
mod model_path;
mod trace;

pub use circuit::Circuit;
pub use cluster::ClusterView;
pub use gateway::{GatewayServices, ProbeFailure, Rejection};
pub use metrics::{FIRST_TOKEN_BUCKETS_MS, ModelCalls, ModelUsage, OUTCOMES, TOKEN_TYPES};
pub use model_circuit::{ModelCircuit, ModelFailure, ModelHealth, ModelStatus};
pub use model_path::model_path;
pub use trace::{Attributes, Span, SpanKind, Tracer, parse_traceparent};
