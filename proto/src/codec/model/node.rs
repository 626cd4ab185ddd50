//! Members of the cluster.

use only1mcp_domain::model::{NodeRecord, NodeRole};

use crate::codec::messages::messages;
use crate::codec::parts::wire_enum;
use crate::model;

wire_enum!(NodeRole, model::NodeRole, "NodeRole", [Learner, Voter, Removed]);

messages! {
    NodeRecord <=> model::NodeRecord {
        id: number, name, peer_address, admin_address, http_address, region, zone, version, role: enumeration,
        joined_at as joined_at_ms: number, signing_key: optional_raw,
    }
}
