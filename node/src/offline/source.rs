//! The options that name a location of backups, and its keys.

use std::path::PathBuf;

use clap::Args;
use only1mcp_backup::{Protection, Target};

use crate::config::NodeConfig;

#[derive(Args, Debug)]
pub(super) struct SourceArgs {
    /// The location of the backups: a directory, or s3://BUCKET/PREFIX.
    #[arg(long, value_name = "PLACE")]
    from: String,
    /// A file with the `keys:` section that the backups are encrypted with. Default: the configuration's
    /// `backup.keys_file`, or else its `keys`.
    #[arg(long, value_name = "FILE", env = crate::ctl::variable("ONLY1MCP_BACKUP_KEYS"))]
    keys: Option<PathBuf>,
    /// The backups are not encrypted.
    #[arg(long, conflicts_with = "keys")]
    plaintext: bool,
}

impl SourceArgs {
    /// Opens the location for reading. The key provider is only asked to decrypt.
    pub(super) async fn open(&self, config: &NodeConfig) -> anyhow::Result<Target> {
        let protection = match &self.keys {
            Some(file) => Protection::load(file)?,
            None if self.plaintext => Protection::Plaintext,
            None => match &config.backup {
                Some(backup) => Protection::load(&backup.keys_file)?,
                None => Protection::from(config.keys.clone()),
            },
        };
        Target::existing(&self.from, &protection).await
    }
}
