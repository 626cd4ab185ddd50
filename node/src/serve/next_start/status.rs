//! What the node last found out about its next start.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use only1mcp_node_protocols::erasure::PersonalKeys;
use only1mcp_storage::DataDirectory;
use parking_lot::{Mutex, MutexGuard};

#[derive(Default)]
pub struct Status {
    /// The failed checks, each with its problem.
    pub blocked: BTreeMap<&'static str, String>,
    /// The fields whose change takes effect only at a restart.
    pub pending: BTreeSet<String>,
    pub files_repaired: u64,
    /// Set once the node serves.
    pub personal: Weak<PersonalKeys>,
}

#[derive(Clone, Default)]
pub struct NextStart(Arc<Mutex<Status>>);

impl NextStart {
    pub fn lock(&self) -> MutexGuard<'_, Status> {
        self.0.lock()
    }

    /// Rewrites damaged startup files. The checks report those for which that fails.
    pub async fn repair(&self, directory: Arc<DataDirectory>) {
        let attempts = tokio::task::spawn_blocking(move || directory.repair()).await.unwrap_or_default();
        for (file, _) in attempts.into_iter().filter(|(_, written)| written.is_ok()) {
            tracing::error!(
                code = "FILE_REPAIRED",
                file,
                "a damaged file was rewritten from memory: check the disk"
            );
            self.lock().files_repaired += 1;
        }
    }

    /// Stores the failed checks, and logs what has changed.
    pub(super) fn set_blocked(&self, blocked: BTreeMap<&'static str, String>) {
        let mut status = self.lock();
        for (check, problem) in blocked.iter().filter(|(check, _)| !status.blocked.contains_key(**check)) {
            tracing::error!(code = "RESTART_BLOCKED", %check, %problem, "this node would fail to restart");
        }
        if blocked.is_empty() && !status.blocked.is_empty() {
            tracing::info!("this node is able to restart again");
        }
        status.blocked = blocked;
    }
}
