//! The `backup` section of `node.yaml`.

use std::path::{Path, PathBuf};

use only1mcp_bucket::BucketUrl;
use only1mcp_keys::KeysConfig;
use serde::{Deserialize, Serialize};

use super::NodeConfig;

/// Scheduled backups. Give all voters the same section: one of them takes the backups, and another takes over if it fails.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupConfig {
    /// `s3://BUCKET/PREFIX`, or a directory that all voters share.
    pub to: PathBuf,
    /// A file whose `keys:` section protects the backups, as for `ctl backup create --keys`.
    pub keys_file: PathBuf,
    /// Where the key table is saved after each backup.
    pub key_table: KeyTableConfig,
    /// The time between backups; 1 to 1440.
    #[serde(default = "default_interval_minutes")]
    pub interval_minutes: u32,
    /// How long every scheduled backup is kept.
    #[serde(default = "default_keep_hours")]
    pub keep_hours: u32,
    /// How long the last one of each UTC day is kept.
    #[serde(default = "default_keep_days")]
    pub keep_days: u32,
    /// Whether backups include the recorded arguments and results of calls.
    #[serde(default)]
    pub recordings: bool,
    /// Leaves out archived segments. A restored cluster then needs the archive.
    #[serde(default)]
    pub without_archived: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeyTableConfig {
    /// `s3://BUCKET/KEY`, or a file that all voters share, outside `backup.to`. Its storage must keep no older versions.
    pub to: PathBuf,
    /// The public part of the recovery key (PEM) that the table is encrypted for.
    pub recovery: PathBuf,
}

fn default_interval_minutes() -> u32 {
    60
}

fn default_keep_hours() -> u32 {
    6
}

fn default_keep_days() -> u32 {
    30
}

fn url(location: &Path) -> Option<&str> {
    location.to_str().filter(|text| text.contains("://"))
}

impl BackupConfig {
    /// Returns the paths on this host.
    pub(super) fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        let all = [&mut self.to, &mut self.keys_file, &mut self.key_table.to, &mut self.key_table.recovery];
        all.into_iter().filter(|path| url(path).is_none())
    }

    /// Returns those paths, and the key file that `keys_file` names.
    pub(super) fn private_paths(&self) -> Vec<PathBuf> {
        let mut paths: Vec<PathBuf> = self.clone().paths().map(std::mem::take).collect();
        if let Ok(text) = only1mcp_text::read(&self.keys_file)
            && let Ok(keys) = KeysConfig::from_document(&text, &self.keys_file)
        {
            paths.extend(keys.secret_files());
        }
        paths
    }

    pub(super) fn check(&self, node: &NodeConfig, refuse: &mut impl FnMut(bool, &'static str, &str)) {
        let table = &self.key_table.to;
        for (field, location) in [("backup.to", &self.to), ("backup.key_table.to", table)] {
            let is_invalid = url(location).is_some_and(|url| BucketUrl::parse(url).is_err());
            refuse(is_invalid, field, "must be a path or an s3:// URL");
            refuse(location.starts_with(&node.data_dir), field, "must be outside data_dir");
        }
        let is_archive = node.archive.as_ref().is_some_and(|archive| self.to == Path::new(&archive.url));
        refuse(is_archive, "backup.to", "must differ from archive.url");
        refuse(
            table.starts_with(&self.to),
            "backup.key_table.to",
            "must be outside backup.to, because a copy of both would undo later erasures",
        );
        refuse(
            !(1..=1_440).contains(&self.interval_minutes),
            "backup.interval_minutes",
            "must be between 1 and 1440",
        );
    }
}
