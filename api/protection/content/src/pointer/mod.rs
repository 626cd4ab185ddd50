//! The pointers of masks, data declarations and meterings.
//!
//! [`Cursor`] defines what each step of a pointer selects. Masks move cursors through a [`Json`] tree, which they edit.
//! Declarations and meterings only read, so `search.rs` moves theirs through the text without building a tree.

mod attribution;
mod cursor;
mod labeled;
mod records;
mod reported;
mod scalars;
mod search;
mod start;
mod tokens;
mod tree;

pub use cursor::{Cursor, Pointer, STRINGS_DEEP_MAX};
pub use reported::{Reported, reported};
pub use scalars::{scalars_in_answer, scalars_in_arguments, scalars_in_message, selects_in_text};
pub use start::WRAPPERS;
pub use tree::Json;
