//! Built-in formats that start with a keyword: the prefix of a key, or the label of a number.

mod assigned;
mod assignment;
mod checks;
mod confidence;
mod credentials;
mod defaults;
mod format;
mod halves;
mod keywords;
mod neighbors;
mod personal;
mod samples;
mod search;
mod secrets;

pub(crate) use confidence::{is_live, is_uuid};
pub(crate) use samples::{is_word, mentions_credential};
pub(crate) use search::{Formats, Progress};
