//! After the feature level was raised, every node converts its older history by itself, however often it crashes.
//!
//! Source: `raft/consensus/OVERVIEW.md`, "Cost files"; `storage/OVERVIEW.md`, "Compression and encryption".

use only1mcp_domain::ids::Digest;
use only1mcp_domain::limits::RELEASE_36;
use only1mcp_domain::row::{RowValue, Table};
use only1mcp_proto::codec::decode_row;
use only1mcp_storage::{EncryptedEngine, Engine as _, Segments as _};

use crate::node::{SEGMENT_EVENTS, SimHost, encryptor, is_uncompressed};
use crate::shared::locked;

/// A segment that was being closed, and one that was being fetched, when the level was raised. They wait for the next
/// pass, an hour later.
const UNCOMPRESSED_MAX: usize = 2;

/// Errors: what the node has not converted yet.
pub fn check(host: &SimHost) -> Result<(), String> {
    let text = |error: &dyn std::fmt::Display| error.to_string();
    let handle = host.running().ok_or("it is down")?.handle;
    if handle.state().feature_level() < RELEASE_36 {
        return Err("the feature level is not raised".to_owned());
    }
    let in_rows = handle.history().costs_in_rows;
    if in_rows > 0 {
        return Err(format!("{in_rows} segments have no cost file"));
    }

    let closed = u64::try_from(handle.audit_segments().0.saturating_mul(SEGMENT_EVENTS)).unwrap_or(u64::MAX);
    let rows =
        EncryptedEngine::new(host.disk.engine(), encryptor(host.life()).map_err(|error| text(&error))?);
    let table = Table::Costs.number();
    for (_, row) in
        rows.scan(&[table], &[table.saturating_add(1)], usize::MAX).map_err(|error| text(&error))?
    {
        if let RowValue::Cost(record) = decode_row(Table::Costs, &row).map_err(|error| text(&error))?
            && record.audit_index.0 <= closed
        {
            return Err(format!("the cost record of event {} is still a row", record.audit_index));
        }
    }

    let files = host.disk.segments();
    let addresses = files.addresses().map_err(|error| text(&error))?;
    // A damaged file cannot be compressed before it is repaired, which the storm checks afterwards.
    let is_damaged = |address: &Digest| {
        let oracle = locked(&host.shared.oracle);
        oracle.rotten_segments.iter().any(|(node, damaged, _)| (*node, damaged) == (host.node, address))
    };
    match addresses.iter().filter(|address| is_uncompressed(&files, address) && !is_damaged(address)).count()
    {
        count if count > UNCOMPRESSED_MAX => Err(format!("{count} files are not compressed")),
        _ => Ok(()),
    }
}
