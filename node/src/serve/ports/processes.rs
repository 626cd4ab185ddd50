//! Prepares the node for starting child processes.

use std::sync::Arc;

use anyhow::Context as _;
use only1mcp_ports::Processes;

use crate::config::NodeConfig;

pub fn start(config: &NodeConfig) -> anyhow::Result<Arc<Processes>> {
    let settings = config.children.clone().unwrap_or_default();
    let processes =
        Processes::new(config.sandbox_layout(), crate::confine::base_args(), settings.proxy_credentials);
    let budget_bytes = settings.memory_mib.map(|mib| u64::from(mib.get()) << 20);
    processes.children.watch(budget_bytes).context("cannot watch child processes")?;
    Ok(Arc::new(processes))
}
