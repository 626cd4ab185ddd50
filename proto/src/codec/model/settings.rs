//! The settings of the cluster, which are the same on every node.

use only1mcp_domain::limits;
use only1mcp_domain::model::{ClusterSettings, SealMode};

use crate::codec::messages::{codecs, messages};
use crate::codec::parts::wire_enum;
use crate::model;

wire_enum!(SealMode, model::SealMode, "SealMode", [Journaled, Sealed, BeforeDispatch, Completion]);

codecs! {
    // The default is omitted, so that settings without this field keep their bytes.
    stable_ms[] u64 => u64,
        |value| if *value == limits::STABLE_MS_DEFAULT { 0 } else { *value },
        |_, wire| Ok(if wire == 0 { limits::STABLE_MS_DEFAULT } else { wire });
}

messages! {
    ClusterSettings <=> model::ClusterSettings {
        cluster_name, heartbeat_ms, election_ms_min, election_ms_max, staleness_ms_max, stale_wait_ms_max,
        feature_level, stable_ms: stable_ms, leader_region, leader_zone,
    }
}
