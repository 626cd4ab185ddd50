//! The bounds of the export of a person's data. None of them refuses an export.

/// The rows of one table in the HTML form. Older ones are only in the JSON form.
pub const SUBJECT_EXPORT_ROWS_MAX: usize = 10_000;
/// The text of those rows.
pub const SUBJECT_EXPORT_TABLE_BYTES_MAX: usize = 8 << 20;
/// An outcome is found if its call is among this many of the person's latest calls.
pub const SUBJECT_EXPORT_CALLS_MAX: usize = 50_000;
