//! The newest feature level of this binary, and the level that a data directory needs.

use anyhow::Context as _;
use only1mcp_config::test_setting;
use only1mcp_consensus::Handle;
use only1mcp_storage::DataDirectory;

use super::identity::Identity;

/// Returns the newest feature level that this binary supports. A build for tests can simulate an older version.
pub fn feature_level_max() -> u32 {
    let known = only1mcp_domain::limits::FEATURE_LEVEL_MAX;
    test_setting("ONLY1MCP_TEST_FEATURE_LEVEL_MAX").map_or(known, |level: u32| level.min(known))
}

/// Keeps the cluster's feature level in the identity file, so that older versions refuse the directory. INVARIANT: P6
#[derive(Default)]
pub struct StoredLevel(u32);

impl StoredLevel {
    /// Reads the disk only if the level has risen. After a failure, the next call tries again.
    pub fn update(&mut self, handle: &Handle, directory: &DataDirectory) {
        let level = handle.state().feature_level();
        if level > self.0 && store(level, directory).is_ok() {
            self.0 = level;
        }
    }
}

fn store(level: u32, directory: &DataDirectory) -> anyhow::Result<()> {
    let mut identity = Identity::read(directory)?.context("the identity file is missing")?;
    if identity.raise_format(level) { identity.write(directory) } else { Ok(()) }
}
