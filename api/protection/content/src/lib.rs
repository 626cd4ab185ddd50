//! Reads what tools return: finds the values in a text and their labels, maps them back to the exact bytes, and
//! replaces them without breaking the structure around them.
//!
//! It does no I/O, does not know what is sensitive, and takes linear time. Start at [`views`] for searching a text,
//! [`values`] for its values one by one, and [`replace`] for changing it.

mod bytes;
mod decode;
mod fields;
pub mod json;
mod labeled;
pub mod pointer;
mod replace;
mod structure;
mod unread;
mod views;

pub use decode::base64::{Base64, is_binary, is_encoded_data};
pub use decode::escapes::unescape;
pub use fields::{Field, indirect_labels, value_spans, values};
pub use labeled::labeled_value;
pub use replace::replace;
pub use structure::json::documents;
pub use structure::labels::is_generic_name;
pub use unread::Unread;
pub use views::{View, plain, unescaped_view, views};
