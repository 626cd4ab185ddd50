//! The checks as a running member makes them, for the configuration that its next start would read.

use anyhow::ensure;
use only1mcp_keys::KeyFile;
use only1mcp_node_protocols::members::timing_change;
use only1mcp_storage::DataDirectory;

use super::host::{self, DirectoryState};
use super::{CheckReport, check_files, files, stored};
use crate::config::NodeConfig;

/// Takes no lock, which could keep another process from starting.
fn directory(next: &NodeConfig) -> DirectoryState {
    DirectoryState::InUse(DataDirectory::unlocked(&next.data_dir))
}

/// Blocks on the disk. `tenant_keys` are the ids of the key-encryption keys that this region's tenants use.
pub fn local(running: &NodeConfig, next: &NodeConfig, tenant_keys: &[String]) -> CheckReport {
    let (mut report, directory) = (CheckReport::default(), directory(next));
    check_files(next, &directory, &mut report);
    match directory.identity() {
        Ok(Some(identity)) => {
            report.add_if_wrong("timing", timing_change::refuse_different_timing(next, identity.timing()));
        }
        Ok(None) => report.add("data_dir", Err(anyhow::anyhow!("it does not hold this node's data"))),
        // Reported above.
        Err(_) => {}
    }
    report.add_if_wrong("keys.tenants", has_tenant_keys(next, tenant_keys));
    host::ports(next, &directory, &mut report);
    let listeners = |config: &NodeConfig| {
        [
            ("peer.listen", config.peer.listen),
            ("admin.listen", config.admin.listen),
            ("http.listen", config.http.listen),
        ]
    };
    for (field, mut address) in listeners(next) {
        if listeners(next).iter().any(|other| other.0 != field && other.1 == address && address.port() != 0) {
            report.add(field, Err(anyhow::anyhow!("{address} is configured for two ports")));
        } else if listeners(running).iter().all(|(_, own)| *own != address) {
            // This process will free its own ports, so only their new IP address is in doubt.
            if listeners(running).iter().any(|(_, own)| own.port() == address.port()) {
                address.set_port(0);
            }
            report.add_if_wrong(field, host::listen(address).map(drop));
        }
    }
    report
}

fn has_tenant_keys(next: &NodeConfig, needed: &[String]) -> anyhow::Result<()> {
    let Some(path) = next.keys.tenants.as_ref().filter(|_| next.keys.previous.is_none()) else {
        return Ok(());
    };
    let file = KeyFile::open(path)?;
    for id in needed {
        ensure!(file.source_of(id).is_some(), "{} lacks the key {id}, which a tenant uses", path.display());
    }
    Ok(())
}

/// Blocks while it reads the whole Raft log and journal.
pub fn records(next: &NodeConfig) -> anyhow::Result<()> {
    stored::records(&directory(next))
}

/// Returns whether they open personal data too. With a key service, sends one request for each key in the ring.
pub async fn keys(next: &NodeConfig) -> anyhow::Result<bool> {
    files::keys(next, &directory(next)).await.map(|opened| opened != files::WITHOUT_PERSONAL_DATA)
}
