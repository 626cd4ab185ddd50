//! Model APIs over HTTP: forwards OpenAI and Anthropic requests to their providers, through the call pipeline.
//!
//! Owns endpoints, pools, streams and the memory for bodies. It makes no policy decision, and does not translate between
//! APIs. Authentication, placement and shutdown come from [`only1mcp_services::GatewayServices`].
//! A request passes `proxy.rs`, `exchange.rs`, `attempt.rs`, `answer.rs` and, if its answer is a stream, `relay.rs`.

mod answer;
mod attempt;
mod body;
mod checkpoints;
mod claude_code;
mod codex;
pub mod content;
mod credentials;
mod discover;
mod exchange;
mod headers;
mod health;
mod item_ids;
mod list;
mod metering;
mod opening;
mod outgoing;
mod pace;
mod polling;
mod pool;
pub mod ports;
mod prompt_sizes;
mod proxy;
mod refusal;
mod relay;
mod response_ids;
mod sent_prompts;
mod telemetry;
mod transport;
mod watch;

use only1mcp_pipeline::shares;

pub use discover::discover;
pub use proxy::ModelProxy;
