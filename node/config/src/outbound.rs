//! Applies the `outbound` section to the process.

use std::path::Path;

use only1mcp_outbound::Settings;

use crate::{ConfigError, NodeConfig};

impl NodeConfig {
    /// As [`Self::load`], for commands that connect to other systems: it also installs the outbound settings.
    pub fn activate(path: &Path) -> Result<Self, ConfigError> {
        let config = Self::load(path)?;
        config.outbound_settings()?.install();
        Ok(config)
    }

    /// Reads the files that the section names.
    pub fn outbound_settings(&self) -> Result<Settings, ConfigError> {
        Settings::from_config(&self.outbound.clone().unwrap_or_default())
            .map_err(|error| ConfigError::Invalid { field: "outbound", problem: error.0 })
    }
}
