//! What the recorder needs from its node.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_domain::State;
use only1mcp_domain::ids::{NodeId, PrincipalId, TenantId};
use only1mcp_domain::model::EncryptedSlot;
use only1mcp_proto::peer;

pub trait Host: Send + Sync + 'static {
    fn state(&self) -> Arc<State>;

    /// Encrypts fields under a person's key; `None` if this node has no such key.
    fn encrypt(&self, person: &(TenantId, PrincipalId), fields: &[(&str, &str)]) -> Option<EncryptedSlot>;

    /// Whether the disk has room for recordings beyond what the node needs to serve calls.
    fn has_disk_space(&self) -> bool;

    /// Adds an alarm to the audit trail.
    fn alarm(&self, text: String);
}

/// The other members. Each request has a deadline, and resolves to `None` if it was not answered.
pub trait Peers: Send + Sync + 'static {
    fn others(&self) -> Vec<NodeId>;

    fn list(
        &self,
        node: NodeId,
        after: Option<peer::RecordingCursor>,
    ) -> BoxFuture<'_, Option<peer::ListRecordingFilesResponse>>;

    fn fetch(&self, node: NodeId, name: Bytes) -> BoxFuture<'_, Option<peer::FetchRecordingFileResponse>>;

    fn find(
        &self,
        node: NodeId,
        wanted: peer::RecordingName,
    ) -> BoxFuture<'_, Option<peer::FindRecordingResponse>>;
}
