//! Reads YAML, and JSON as a part of it, with bounds on aliases and with errors that name line and column.
//!
//! It does not write YAML, and knows no file's meaning. Start at [`from_str`]. `only1mcp-files` builds its own tree from
//! the events of the same parser.

mod ambiguity;
mod controls;
mod hints;
mod parser;
mod typed;
mod value;

pub use ambiguity::find_ambiguity;
pub use controls::{mask_controls, unmask_controls};
pub use hints::with_hint;
pub use parser::{EXPANSION_BYTES_MAX, KEY_CHARS_MAX, TOO_LARGE, VALUE_BYTES};
pub use typed::from_str;
pub use value::{to_value, to_value_leniently};
