//! Output formats of events. OCSF and CEF are derived from the native JSON, so personal data is handled in one place.

pub(crate) mod cef;
pub(crate) mod costs;
pub(crate) mod export;
mod names;
mod notice;
pub(crate) mod ocsf;
pub(crate) mod own;
pub(crate) mod parquet;
mod values;

pub(crate) use notice::Notice;
pub(crate) use values::{Json, cut, dated, or, parsed, time, uuid};
