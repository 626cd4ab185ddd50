//! Resume tokens of exports. The final signature covers every record, so a node that continues an export needs the hash
//! of the records sent so far. It takes that hash only from a token that a member has signed: otherwise a client could
//! have it sign records that the cluster never exported.

use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::ids::{AuditIndex, Digest, PublicKey};
use serde::{Deserialize, Serialize};

use crate::export::{ExportSigner, ExportStatement};
use crate::exported::Head;
use crate::key::verifies;

/// Distinguishes tokens from everything else that a node signs.
const FIRST_LINE: &[u8] = b"only1mcp export position 1\n";

/// How far an export has come.
#[derive(Clone, Debug)]
pub struct ExportPosition {
    pub statement: ExportStatement,
    /// The last event that was sent; at first, the start.
    pub sent: ChainHead,
    pub signer: ExportSigner,
}

#[derive(Serialize, Deserialize)]
struct Content {
    origin: String,
    tenant: String,
    start: Head,
    end: u64,
    log_time_ms: u64,
    sent: Head,
    signer: ExportSigner,
}

impl ExportPosition {
    /// The position before the first record.
    pub fn new(statement: ExportStatement) -> Self {
        Self { sent: statement.start, statement, signer: ExportSigner::default() }
    }

    /// Adds the next record. `has_bytes`: whether the export includes the event's bytes.
    pub fn add(&mut self, event: ChainHead, digest: Digest, has_bytes: bool) {
        self.signer.add(event.index, digest, event.hash, has_bytes);
        self.sent = event;
    }

    /// Returns the token. `sign` signs a message with the node's key.
    /// Shape: public key (32), signature (64), message.
    pub fn token(&self, sign: impl FnOnce(&[u8]) -> (PublicKey, [u8; 64])) -> Vec<u8> {
        let ExportStatement { origin, tenant, start, end, log_time_ms } = self.statement.clone();
        let content = Content {
            origin: origin.to_string(),
            tenant,
            start: Head::of(start),
            end: end.0,
            log_time_ms,
            sent: Head::of(self.sent),
            signer: self.signer.clone(),
        };
        let message = [FIRST_LINE, &serde_json::to_vec(&content).unwrap_or_default()].concat();
        let (key, signature) = sign(&message);
        [&key.0[..], &signature, &message].concat()
    }

    /// `None` unless the token is intact and was signed with a trusted key.
    pub fn from_token(token: &[u8], is_trusted: impl FnOnce(PublicKey) -> bool) -> Option<Self> {
        let (key, rest) = token.split_first_chunk::<32>()?;
        let (signature, message) = rest.split_first_chunk::<64>()?;
        if !is_trusted(PublicKey(*key)) || !verifies(PublicKey(*key), message, signature) {
            return None;
        }
        let content: Content = serde_json::from_slice(message.strip_prefix(FIRST_LINE)?).ok()?;
        let statement = ExportStatement {
            origin: content.origin.parse().ok()?,
            tenant: content.tenant,
            start: content.start.parse()?,
            end: AuditIndex(content.end),
            log_time_ms: content.log_time_ms,
        };
        Some(Self { statement, sent: content.sent.parse()?, signer: content.signer })
    }
}
