//! The errors that many functions share.

use std::fmt::Display;

use datafusion::common::exec_datafusion_err;
use datafusion::error::{DataFusionError, Result};

/// Refuses what could give another answer than in PostgreSQL.
pub(crate) fn unsupported<T>(what: impl Display, advice: &str) -> Result<T> {
    Err(DataFusionError::NotImplemented(format!("{what}: {advice}")))
}

pub(crate) fn overflow() -> DataFusionError {
    exec_datafusion_err!("overflow: a value is out of range for its type")
}

/// Converts between integer types.
pub(crate) fn fit<T>(number: impl TryInto<T>) -> Result<T> {
    number.try_into().map_err(|_| overflow())
}

pub(crate) fn invalid(error: impl Display) -> DataFusionError {
    exec_datafusion_err!("{error}")
}
