//! Reports for people: a document of headings, paragraphs and tables, rendered as HTML or PDF.
//!
//! This crate does no I/O and reads no clock. Start at `document.rs`. Statements lay out their own pages with [`pdf`] and
//! are verified by rendering them again, so the output of that module's public items, and of `text.rs`, is frozen.

mod document;
mod html;
pub mod pdf;
mod text;

pub use document::{Document, PDF_TABLE_ROWS_MAX, Table};
pub use pdf::font::RenderError;
pub use text::{escape, plain};
