//! The commands that form a cluster and register a node.

use only1mcp_domain::command::{FormCluster, RegisterNode, Secret32};

use super::error::DecodeError;
use super::messages::messages;
use super::parts::{Raw as _, fixed, raw, record, required};
use crate::log;

pub(crate) fn write_secret(secret: &Secret32) -> bytes::Bytes {
    bytes::Bytes::copy_from_slice(&secret.0)
}

messages! {
    RegisterNode <=> log::RegisterNode {
        token: optional_text, name, peer_address, admin_address, http_address, region, zone, version,
    }
}

impl From<&FormCluster> for log::FormCluster {
    fn from(form: &FormCluster) -> Self {
        Self {
            cluster_id: form.cluster_id.to_wire(),
            settings: Some((&form.settings).into()),
            node: Some((&form.node).into()),
            administrator: Some((&form.administrator).into()),
            administrator_key: Some((&form.administrator_key).into()),
            key_hash_key: write_secret(&form.key_hash_key),
            session_key: write_secret(&form.session_key),
        }
    }
}

impl TryFrom<log::FormCluster> for FormCluster {
    type Error = DecodeError;

    fn try_from(wire: log::FormCluster) -> Result<Self, DecodeError> {
        Ok(Self {
            cluster_id: raw("FormCluster.cluster_id", &wire.cluster_id)?,
            settings: required("FormCluster.settings", wire.settings)?.into(),
            node: record("FormCluster.node", wire.node)?,
            administrator: record("FormCluster.administrator", wire.administrator)?,
            administrator_key: record("FormCluster.administrator_key", wire.administrator_key)?,
            key_hash_key: Secret32(fixed("FormCluster.key_hash_key", &wire.key_hash_key)?),
            session_key: Secret32(fixed("FormCluster.session_key", &wire.session_key)?),
        })
    }
}
