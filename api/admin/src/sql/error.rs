//! Why a query failed.

use only1mcp_domain::limits;
use only1mcp_tables::protocol::{Failure, FailureKind};
use tonic::Code;

use super::port::EngineExit;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SqlError {
    #[error("this node was built without the cargo feature `sql`: ask a node that runs a released binary")]
    NotBuilt,
    #[error("{0}")]
    Invalid(String),
    #[error("{0}")]
    Failed(String),
    #[error("the query did not finish within {limit_ms} ms")]
    Timeout { limit_ms: u64 },
    #[error("other queries kept this node busy for {limit_ms} ms: try again, or ask another node")]
    Busy { limit_ms: u64 },
    #[error(
        "the query needs more than {} MiB of memory: read a shorter period, or group by fewer values",
        limits::SQL_MEMORY_BYTES_MAX >> 20
    )]
    Memory,
    #[error(
        "the query's process was killed, probably because the host ran out of memory: try again, or ask another node"
    )]
    Killed,
    #[error("this node has too little free memory for the query: try again, or ask another node")]
    NodeMemoryLow,
    #[error("the query has more than {max} {what}")]
    TooLarge { what: &'static str, max: u64 },
}

impl SqlError {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            Self::NotBuilt => "SQL_UNAVAILABLE",
            Self::Invalid(_) => "SQL_INVALID",
            Self::Failed(_) => "SQL_FAILED",
            Self::Timeout { .. } => "SQL_TIMEOUT",
            Self::Busy { .. } => "SQL_BUSY",
            Self::Memory | Self::Killed => "SQL_MEMORY",
            Self::NodeMemoryLow => "NODE_MEMORY_LOW",
            Self::TooLarge { .. } => "SQL_TOO_LARGE",
        }
    }

    pub(crate) fn grpc_code(&self) -> Code {
        match self {
            Self::NotBuilt => Code::Unimplemented,
            Self::Invalid(_) => Code::InvalidArgument,
            Self::Failed(_) => Code::Aborted,
            Self::Timeout { .. }
            | Self::Busy { .. }
            | Self::Memory
            | Self::Killed
            | Self::NodeMemoryLow
            | Self::TooLarge { .. } => Code::ResourceExhausted,
        }
    }

    pub(super) fn too_large(what: &'static str, max: usize) -> Self {
        Self::TooLarge { what, max: max as u64 }
    }
}

impl From<Failure> for SqlError {
    fn from(failure: Failure) -> Self {
        match failure.kind() {
            FailureKind::Invalid => Self::Invalid(failure.message),
            FailureKind::Execution => Self::Failed(failure.message),
            FailureKind::Memory => Self::Memory,
            FailureKind::RowTooLarge => {
                Self::too_large("bytes in one row of its result", limits::SQL_ROW_BYTES_MAX)
            }
        }
    }
}

impl SqlError {
    pub(super) fn of_exit(exit: EngineExit, limit_ms: u64) -> Self {
        match exit {
            EngineExit::OutOfTime => Self::Timeout { limit_ms },
            EngineExit::OutOfMemory => Self::Memory,
            EngineExit::Killed => Self::Killed,
            EngineExit::NodeMemoryLow => Self::NodeMemoryLow,
            EngineExit::StackOverflow => Self::Invalid("the query is nested too deeply".to_owned()),
            EngineExit::Other(status) => {
                Self::Failed(format!("the process that ran the query ended: {status}"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn killed_process_is_not_blamed_on_the_size_of_the_query() {
        let error = SqlError::of_exit(EngineExit::Killed, 1_000);
        assert_eq!(error.code(), "SQL_MEMORY");
        assert!(error.to_string().contains("was killed"), "{error}");
    }
}
