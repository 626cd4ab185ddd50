//! The usage of an answer: reported by the provider, or estimated where the report is missing.

mod counts;
mod estimate;
mod reader;

pub use counts::TokenUsage;
pub(crate) use estimate::BYTES_PER_TOKEN;
pub use reader::{EventKind, UsageReader};
