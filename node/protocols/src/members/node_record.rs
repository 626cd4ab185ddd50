//! Brings the node's record in the cluster in line with its configuration.

use only1mcp_cluster::idle;
use only1mcp_config::NodeConfig;
use only1mcp_consensus::Handle;
use only1mcp_domain::command::Command;
use only1mcp_domain::model::{NodeRecord, NodeRole};
use tokio::time::{Duration, Instant, sleep};

use crate::members::own::update_own_record;

const PROMOTE_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Updates the record whenever it lacks this node's addresses, location or version. Once is not enough: an update from
/// the node's previous process can reach the leader after this one has started.
pub async fn reconcile(config: NodeConfig, handle: Handle) {
    let mut changes = handle.administered();
    loop {
        if handle.state().nodes.get(&handle.node()).is_some_and(|record| is_current(&record.value, &config)) {
            if idle(changes.changed()).await.is_err() {
                return;
            }
            continue;
        }
        if update_own_record(&handle, update(&handle, &config), "addresses and location").await.is_break() {
            return;
        }
        sleep(RETRY_PAUSE).await;
    }
}

fn is_current(record: &NodeRecord, config: &NodeConfig) -> bool {
    record.peer_address == config.peer_address()
        && record.admin_address == config.admin_address()
        && record.http_address == config.http_address()
        && record.region == config.region
        && record.zone == config.zone
        && record.version == VERSION
}

fn update(handle: &Handle, config: &NodeConfig) -> Command {
    Command::UpdateNode {
        node: handle.node(),
        peer_address: config.peer_address(),
        admin_address: config.admin_address(),
        http_address: config.http_address(),
        region: config.region.clone(),
        zone: config.zone.clone(),
        version: VERSION.to_owned(),
    }
}

/// Makes this node a voter once it has caught up: first in consensus, then in its record.
pub async fn become_voter(handle: Handle) {
    let node = handle.node();
    loop {
        let role = handle.state().nodes.get(&node).map(|record| record.value.role);
        match role {
            Some(NodeRole::Voter | NodeRole::Removed) => return,
            Some(NodeRole::Learner) | None => {}
        }
        if role.is_some() {
            let command = Command::SetNodeRole { node, role: NodeRole::Voter };
            if let Err(error) = handle.promote(node, Instant::now() + PROMOTE_TIMEOUT).await {
                tracing::info!(%error, "not a voter yet");
            } else if update_own_record(&handle, command, "voter role").await.is_break() {
                return;
            }
        }
        sleep(RETRY_PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures_util::FutureExt as _;
    use only1mcp_consensus::offline::NoPeers;
    use only1mcp_consensus::{Clock, Consensus, Options, Stores};
    use only1mcp_domain::ids::NodeId;
    use only1mcp_storage::{MemDisk, MemOptions};
    use only1mcp_tls::host::HostClock;

    use super::*;
    use crate::members::form::form;
    use crate::members::own::propose_own;

    const CONFIG: &str = "
name: node-1
zone: new
data_dir: data
peer: { listen: '127.0.0.1:7101', tls: { cert: c.pem, key: k.pem, ca: ca.pem } }
admin: { listen: '127.0.0.1:7201', tls: { cert: c.pem, key: k.pem } }
http: { listen: '127.0.0.1:7301' }
keys: { file: node.keys }
";
    const TIMEOUT: Duration = Duration::from_secs(60);

    struct WallClock;

    impl Clock for WallClock {
        fn now_ms(&self) -> u64 {
            HostClock.now_ms()
        }
    }

    async fn single_node_cluster() -> (NodeConfig, Consensus) {
        let config: NodeConfig = only1mcp_yaml::from_str(CONFIG).unwrap();
        let disk = MemDisk::new(MemOptions::default());
        let stores = Stores {
            log: Arc::new(disk.log()),
            engine: Arc::new(disk.engine()),
            segments: Arc::new(disk.segments()),
        };
        let options = Options::new(NodeId(1), &config.name, config.peer_address(), Arc::new(WallClock));
        let consensus = Consensus::start(options, stores, Arc::new(NoPeers)).await.unwrap();
        form(&config, &consensus.handle(), "root").await.unwrap();
        (config, consensus)
    }

    #[tokio::test]
    async fn rejected_update_is_not_retried() {
        let (config, consensus) = single_node_cluster().await;
        let invalid = NodeConfig { zone: "z".repeat(129), ..config };
        tokio::time::timeout(TIMEOUT, reconcile(invalid, consensus.handle())).await.unwrap();
        assert_eq!(consensus.handle().state().nodes[&NodeId(1)].value.zone, "new");
    }

    #[tokio::test]
    async fn late_update_from_the_previous_process_is_reverted() {
        let (config, consensus) = single_node_cluster().await;
        let handle = consensus.handle();
        let zone_at = async |index| {
            let state = handle.wait_applied(index, Instant::now() + TIMEOUT).await.unwrap();
            state.nodes[&NodeId(1)].value.zone.clone()
        };
        let mut reconciler = Box::pin(reconcile(config.clone(), handle.clone()));
        assert_eq!((&mut reconciler).now_or_never(), None);

        let previous = NodeConfig { zone: "old".to_owned(), ..config };
        let late = propose_own(&handle, update(&handle, &previous), TIMEOUT).await.unwrap();
        assert_eq!(zone_at(late.log_index).await, "old");
        tokio::spawn(reconciler);
        assert_eq!(zone_at(late.log_index + 1).await, "new");
    }
}
