//! Bounds what a text may expand to. Aliases, variables and values that several records share all multiply its size.

use only1mcp_yaml::{EXPANSION_BYTES_MAX, TOO_LARGE};

/// A request's text may expand by this much, plus [`REQUEST_GROWTH`] times its size.
const REQUEST_BASE_BYTES: usize = 4 << 20;
const REQUEST_GROWTH: usize = 64;
/// A request's text may hold this many records and cases, plus one for every [`REQUEST_BYTES_PER_RECORD`].
const REQUEST_BASE_RECORDS: usize = 10_000;
const REQUEST_BYTES_PER_RECORD: usize = 8;
/// More than one `Apply` takes.
const REQUEST_RECORDS_MAX: usize = 250_000;
const REQUEST_TOO_LARGE: &str = "it expands beyond the size limit of a request: split the file, or apply it with `ctl apply` (YAML_TOO_LARGE)";

#[derive(Clone, Copy)]
pub(crate) struct Bounds {
    /// Copied for anchors and aliases.
    pub(crate) alias_bytes: usize,
    /// Copied for variables and for values that several records share.
    pub(crate) shared_bytes: usize,
    /// Records and cases.
    pub(crate) records: usize,
    /// The error beyond any of these.
    pub(crate) problem: &'static str,
}

impl Bounds {
    /// For the files of the reader's own host.
    pub(crate) const LOCAL: Self = Self {
        alias_bytes: EXPANSION_BYTES_MAX,
        shared_bytes: usize::MAX,
        records: usize::MAX,
        problem: TOO_LARGE,
    };

    /// Returns bounds that are linear in the size of a text that a server has received.
    pub(crate) fn of_request(text: &str) -> Self {
        let bytes = text.len().saturating_mul(REQUEST_GROWTH).saturating_add(REQUEST_BASE_BYTES);
        let bytes = bytes.min(EXPANSION_BYTES_MAX);
        let records = (REQUEST_BASE_RECORDS + text.len() / REQUEST_BYTES_PER_RECORD).min(REQUEST_RECORDS_MAX);
        Self { alias_bytes: bytes, shared_bytes: bytes, records, problem: REQUEST_TOO_LARGE }
    }
}
