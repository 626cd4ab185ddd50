//! Computes upper bounds of the bytes that records take when they are stored. They keep rows and tenants within their
//! bounds.

use only1mcp_domain::limits;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Record;

/// The most that the numbers, flags and times of a record take together.
pub(crate) const RECORD_OVERHEAD_BYTES: usize = 1_024;

/// Checks that the record fits into one row.
/// Errors: `LimitReached`.
pub(crate) fn fits_row<T: Record>(record: &T) -> Result<(), Rejection> {
    if record.size_bytes().saturating_add(RECORD_OVERHEAD_BYTES) <= limits::ROW_BYTES_MAX {
        return Ok(());
    }
    Err(Rejection::LimitReached { what: "bytes in one record".to_owned(), max: limits::ROW_BYTES_MAX as u64 })
}
