//! The exporting node's signature: it covers the facts in the header, and one digest over all records in order.

use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::ids::{AuditIndex, Digest};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::checkpoint::Origin;

const FIRST_LINE: &[u8] = b"only1mcp export 1\n";

/// The facts in an export's header that are signed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExportStatement {
    pub origin: Origin,
    pub tenant: String,
    pub start: ChainHead,
    pub end: AuditIndex,
    pub log_time_ms: u64,
}

/// Hashes the records of an export in order, for the signature.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ExportSigner(#[serde(with = "crate::hash_state::sha256")] Sha256);

impl ExportSigner {
    /// Adds a record. `has_bytes`: whether the export includes the event's bytes.
    pub fn add(&mut self, index: AuditIndex, digest: Digest, hash: Digest, has_bytes: bool) {
        self.0.update(index.0.to_be_bytes());
        self.0.update(digest.0);
        self.0.update(hash.0);
        self.0.update([u8::from(has_bytes)]);
    }

    /// Returns the message to be signed.
    pub fn message(self, statement: &ExportStatement) -> Vec<u8> {
        let tenant = statement.tenant.as_bytes();
        let mut out = FIRST_LINE.to_vec();
        out.extend_from_slice(&statement.origin.cluster.0);
        out.extend_from_slice(&statement.origin.epoch.to_be_bytes());
        out.extend_from_slice(&statement.start.index.0.to_be_bytes());
        out.extend_from_slice(&statement.start.hash.0);
        out.extend_from_slice(&statement.end.0.to_be_bytes());
        out.extend_from_slice(&statement.log_time_ms.to_be_bytes());
        out.extend_from_slice(&u32::try_from(tenant.len()).unwrap_or(u32::MAX).to_be_bytes());
        out.extend_from_slice(tenant);
        out.extend_from_slice(&self.0.finalize());
        out
    }
}
