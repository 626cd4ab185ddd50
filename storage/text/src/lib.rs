//! Text files as people save them: configurations, certificates, keys, tokens, price maps.
//!
//! Editors and spreadsheets add byte order marks, write UTF-16, or end lines as Windows does. Every file that a person
//! may have saved is read here. It either gives the same text as its clean form, or is refused with the cause and what
//! to do. Start at [`read`], and at [`from_yaml_or_json`] for structured content.
//!
//! The other way, [`visible`] shows a stranger's text to a person so that nothing in it hides.

mod aliases;
mod csv;
mod decode;
mod file;
mod json;
mod structured;
mod visible;
mod yaml;

pub use aliases::{YAML_EXPANSION_BYTES_MAX, YAML_TOO_LARGE, YAML_VALUE_BYTES, check_yaml_aliases};
pub use csv::{csv_field, quoted_csv_field};
pub use decode::{TextFault, decode, skip_byte_order_mark};
pub use file::{LONG_TEXT_BYTES_MAX, TEXT_BYTES_MAX, TextError, read, read_large_file, read_pem};
pub use json::{looks_like_json, next_json_token, whole_number, with_whole_numbers};
pub use structured::from_yaml_or_json;
pub use visible::{Layout, visible, visible_json};
pub use yaml::yaml_fault;
