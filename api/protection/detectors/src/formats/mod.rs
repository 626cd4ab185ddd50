//! Built-in formats that start with a keyword: the prefix of a key, or the label of a number.

mod checks;
mod format;
mod personal;
mod search;
mod secrets;

pub(crate) use search::Formats;
