//! The demo model. It speaks OpenAI's and Anthropic's APIs, and only repeats what the user wrote.

mod formats;
mod reply;
mod routes;

pub use reply::{MODEL_CONTEXT_TOKENS, MODEL_ID, MODEL_OUTPUT_TOKENS};
pub(crate) use routes::router;

#[cfg(test)]
mod tests;
