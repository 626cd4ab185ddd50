//! Decodes committed entries. That needs no order, so large ones are decoded in the background.

use std::io;

use only1mcp_cluster::Background;
use only1mcp_domain::command::Entry;
use only1mcp_proto::codec;
use openraft::EntryPayload;
use openraft::storage::{ApplyResponder, EntryResponder};

use crate::types::{EntryBytes, LogId, RaftMembership, TypeConfig};

/// Whether the work on an entry of this size costs more than waking other threads for it. Batches grow with the load, so
/// a busy cluster has large ones.
pub(super) fn is_large(bytes: usize) -> bool {
    bytes >= 32 << 10
}

pub(super) struct Decoded {
    pub id: LogId,
    pub payload: Payload,
    pub responder: Option<ApplyResponder<TypeConfig>>,
}

pub(super) enum Payload {
    Blank,
    Membership(RaftMembership),
    Normal { entry: Box<Entry>, bytes: usize },
}

pub(super) async fn decode(
    (entry, responder): EntryResponder<TypeConfig>,
    background: &Background,
) -> Result<Decoded, io::Error> {
    let id = entry.log_id;
    let payload = match entry.payload {
        EntryPayload::Blank => Payload::Blank,
        EntryPayload::Membership(membership) => Payload::Membership(membership),
        EntryPayload::Normal(EntryBytes(encoded)) => {
            let bytes = encoded.len();
            let decode = move || codec::decode_entry(&encoded).map(Box::new);
            let entry = if is_large(bytes) { background.run(decode).await } else { decode() };
            let unreadable =
                |error| io::Error::other(format!("log entry {} cannot be read: {error}", id.index));
            Payload::Normal { entry: entry.map_err(unreadable)?, bytes }
        }
    };
    Ok(Decoded { id, payload, responder })
}
