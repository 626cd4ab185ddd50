//! Decodes user-edited text files: configurations, certificates, keys, tokens, price maps.
//!
//! Editors and spreadsheets add byte order marks, write UTF-16, or use Windows line endings. Every user-supplied file
//! is read here, and is either normalized or rejected with the cause and a remedy. Start at [`read`].
//!
//! For output, [`visible`] escapes untrusted text so that no character is hidden, and [`time`] formats times.
//! [`period`] has the grammar of reporting periods.

mod csv;
mod decode;
mod file;
#[cfg(test)]
mod fuzz_tests;
mod json;
mod number;
pub mod period;
mod sort_key;
mod spelling;
pub mod time;
mod time_input;
mod visible;

pub use csv::{csv_field, csv_for_excel, csv_line, quoted_csv_field};
pub use decode::{TextDefect, decode, skip_byte_order_mark};
pub use file::{LONG_TEXT_BYTES_MAX, TEXT_BYTES_MAX, TextError, read, read_large_file, read_pem};
pub use json::{JSON_WITH_COMMENTS, next_json_token, whole_number};
pub use number::grouped;
pub use sort_key::sort_key;
pub use time_input::{DURATIONS, TIMES, duration, time_in_zone};
pub use visible::{Layout, isolated, visible, visible_json};
