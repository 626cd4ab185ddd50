//! The wire formats of OpenAI's and Anthropic's model APIs: requests, event streams, usage, errors and model lists.
//!
//! It does no I/O, knows no policy, and builds no tree of a request or an answer. Start at [`ModelRequest`] and
//! [`UsageReader`].

mod endpoint;
mod error;
mod ids;
mod item_ids;
mod json;
mod late_error;
mod list;
mod request;
mod splice;
mod summary;
mod tier;
mod usage;

pub use endpoint::{Dialect, Endpoint};
pub use error::{ApiError, ErrorKind, Recovery, blames_account, error_message};
pub use ids::{replace_ids_in_body, replace_ids_in_event};
pub use item_ids::{ItemOrigin, SentItemId, Tagger, tag_items_in_body, tag_items_in_event};
pub use json::is_json;
pub use late_error::{late_error_body, late_error_status};
pub use list::{ListedModel, OfferedModel, model_entry, model_list, parse_model_list};
pub use only1mcp_sse::{EventTooLarge, SseEvent, SseFramer};
pub use request::{CacheWrite, ModelRequest, Prefix, RequestError, Rewrite, Searches, ToolCalls};
pub use summary::AnswerSummary;
pub use tier::Tier;
pub use usage::{EventKind, TokenUsage, UsageReader};
