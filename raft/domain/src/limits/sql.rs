//! The bounds of SQL queries. Each node enforces them for the queries that it runs.

/// The text of a query together with its parameters, in bytes.
pub const SQL_QUERY_BYTES_MAX: usize = 64 << 10;
/// The rows of a result.
pub const SQL_RESULT_ROWS_MAX: u64 = 1_000_000;
/// The values of a result together, in bytes.
pub const SQL_RESULT_BYTES_MAX: u64 = 256 << 20;
/// The values of one row of a result, in bytes.
pub const SQL_ROW_BYTES_MAX: usize = 16 << 20;
/// The memory of the process that runs a query.
pub const SQL_MEMORY_BYTES_MAX: u64 = 384 << 20;
/// The time limit of a query that names none.
pub const SQL_TIME_MS_DEFAULT: u64 = 60_000;
/// The highest time limit of a query.
pub const SQL_TIME_MS_MAX: u64 = 600_000;
/// The table scans that one query may have in progress.
pub const SQL_SCANS_MAX: usize = 16;
/// The queries that run on a node at once. Others wait.
pub const SQL_QUERIES_MAX: usize = 3;
/// Those among them whose callers belong to one tenant. INVARIANT: P7
pub const SQL_TENANT_QUERIES_MAX: usize = 2;
/// The calls that a scan of `calls` remembers between their admission and their completion.
pub const SQL_OPEN_CALLS_MAX: usize = 100_000;
/// The days for which a node keeps single cost records in columns. Older days only have summaries.
pub const SQL_COLUMN_DAYS: u64 = 400;
