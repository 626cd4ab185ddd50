//! Tracks which source, such as a directory of files, created a record, so that the source can prune its own records
//! and no others.

use only1mcp_domain::command::Changes;
use only1mcp_domain::model::RecordName;
use only1mcp_domain::outcome::Rejection;

use crate::change::Change;
use crate::validate::Check;

/// Checks that no other source made the record, and marks one that the changes create, or take over.
/// Errors: `OtherSource`.
pub(crate) fn claim(change: &mut Change<'_>, changes: &Changes, record: RecordName, is_new: bool) -> Check {
    let Some(source) = &changes.source else { return Ok(()) };
    check(change, changes, &record)?;
    if is_new || changes.take_over {
        change.put_source(record, source.clone());
    }
    Ok(())
}

/// Checks that no other source made the record.
/// Errors: `OtherSource`.
pub(crate) fn check(change: &Change<'_>, changes: &Changes, record: &RecordName) -> Check {
    let Some(source) = &changes.source else { return Ok(()) };
    match change.state.sources.get(record) {
        Some(other) if other != source && !changes.take_over => Err(Rejection::OtherSource {
            kind: record.kind.clone(),
            id: record.name.clone(),
            owner: other.as_str().to_owned(),
        }),
        _ => Ok(()),
    }
}
