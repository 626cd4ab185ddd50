//! PostgreSQL's types: how their values are stored in Arrow arrays, parsed and printed.

pub(crate) mod bytes;
mod interval;
pub(crate) mod json;
mod kind;
pub(crate) mod number;
pub(crate) mod time;
mod value;
pub(crate) mod zone;

pub(crate) use interval::Interval;
pub(crate) use kind::{Digits, Kind, NUMERIC};
pub(crate) use value::{Row, Value};
