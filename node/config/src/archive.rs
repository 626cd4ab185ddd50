//! The `archive` section of `node.yaml`.

use only1mcp_bucket::BucketUrl;
use serde::{Deserialize, Serialize};

const CACHE_BYTES_MIN: u64 = 64 << 20;
const ROTATE_DAYS_MIN: u32 = 30;

/// A bucket for old segments of the audit trail and their cost records. All nodes must name the same one.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ArchiveConfig {
    /// `s3://BUCKET/PREFIX`, used by this cluster alone. Credentials, region and endpoint come from the node's
    /// environment or AWS profile.
    pub url: String,
    /// A segment leaves the disk once its newest event is this old.
    #[serde(default = "default_after_days")]
    pub after_days: u32,
    /// The maximum disk space for downloaded segments, measured before compression. At least 67108864.
    #[serde(default = "default_cache_bytes")]
    pub cache_bytes: u64,
    /// How long an object stays after retention has replaced it. Backups made with `--without-archived` can be restored
    /// in full for this long.
    #[serde(default = "default_keep_replaced_days")]
    pub keep_replaced_days: u32,
    /// The age at which the archive's key is rotated. At least 30; 0: only on request.
    #[serde(default = "default_rotate_days")]
    pub rotate_days: u32,
}

fn default_rotate_days() -> u32 {
    90
}

fn default_after_days() -> u32 {
    90
}

fn default_cache_bytes() -> u64 {
    2 << 30
}

fn default_keep_replaced_days() -> u32 {
    35
}

impl ArchiveConfig {
    pub(super) fn check(&self, refuse: &mut impl FnMut(bool, &'static str, &str)) {
        refuse(BucketUrl::parse(&self.url).is_err(), "archive.url", "must be s3://BUCKET/PREFIX");
        refuse(self.cache_bytes < CACHE_BYTES_MIN, "archive.cache_bytes", "must be at least 67108864");
        refuse(
            (1..ROTATE_DAYS_MIN).contains(&self.rotate_days),
            "archive.rotate_days",
            "must be 0 or at least 30",
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(url: &str, cache_bytes: u64, rotate_days: u32) -> Vec<&'static str> {
        let mut fields = Vec::new();
        let config =
            ArchiveConfig { url: url.into(), after_days: 0, cache_bytes, keep_replaced_days: 0, rotate_days };
        config.check(&mut |wrong, field, _| fields.extend(wrong.then_some(field)));
        fields
    }

    #[test]
    fn settings_are_checked() {
        assert!(refused("s3://audit/prod", CACHE_BYTES_MIN, ROTATE_DAYS_MIN).is_empty());
        assert_eq!(
            refused("/var/archive", CACHE_BYTES_MIN - 1, ROTATE_DAYS_MIN - 1),
            ["archive.url", "archive.cache_bytes", "archive.rotate_days"]
        );
    }
}
