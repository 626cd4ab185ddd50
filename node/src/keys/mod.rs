//! `only1mcp keys`: manages the keys of a node on this host. Key providers and key rings are in the crate
//! `only1mcp-keys`.

mod command;
mod locked;

pub use command::{KeysArgs, run};
pub use only1mcp_keys::{KeysConfig, Opened, Source, open, source, table_context};

use only1mcp_keys::Owner;

use crate::config::NodeConfig;

/// Returns the owner that a data directory's keys are bound to: the cluster and the node.
pub fn owner(config: &NodeConfig) -> Owner {
    Owner { cluster: config.keys.cluster.clone(), node: config.name.clone() }
}
