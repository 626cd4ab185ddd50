//! Rotates the archive's key.

use only1mcp_domain::command::Secret32;
use only1mcp_domain::limits;
use only1mcp_domain::model::ArchiveKey;
use only1mcp_domain::outcome::Rejection;

use crate::audit::Report;
use crate::change::Change;
use crate::validate::{ensure, list_of};

pub(super) fn rotate(change: &mut Change<'_>, number: u32, key: &Secret32) -> Result<Report, Rejection> {
    let Some(mut cluster) = change.state.cluster.clone() else { return Err(Rejection::NotFormed {}) };
    let is_supported = change.state.feature_level() >= limits::release_35::INFRASTRUCTURE;
    ensure(is_supported, "feature_level", "is below 31, which a new archive key needs")?;
    let after = change.state.chain.index;
    cluster.archive_keys.push_back(ArchiveKey { after, created_at: change.now(), key: key.clone() });
    ensure(number == cluster.archive_key_number(), "number", "is not the next: the key was just rotated")?;
    list_of("archive_keys", cluster.archive_keys.len(), limits::ARCHIVE_ROTATIONS_MAX)?;
    change.put_cluster(cluster);
    Ok(Report::changed(None, None).detail("number", number.to_string()))
}
