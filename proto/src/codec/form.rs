//! The commands that form a cluster and register a node.

use only1mcp_domain::command::{FormCluster, RegisterNode};

use super::messages::messages;
use crate::log;

messages! {
    RegisterNode <=> log::RegisterNode {
        token: optional_text, name, peer_address, admin_address, http_address, region, zone, version,
    }
    FormCluster <=> log::FormCluster {
        cluster_id: raw, settings: message, node: message, administrator: message, administrator_key: message,
        key_hash_key: secret, session_key: secret,
    }
}
