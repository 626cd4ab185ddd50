//! The REST API of Presidio's analyzer: `document.rs` writes the text, `entities.rs` maps what was found in it back to
//! the content, and `support.rs` asks what the analyzer can find.

mod document;
mod entities;
mod support;

pub(crate) use document::Document;
pub(crate) use entities::apply;
pub use support::{SupportGap, support_request};
