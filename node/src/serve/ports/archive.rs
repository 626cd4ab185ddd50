//! Opens the archive that the configuration names.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use only1mcp_bucket::{BucketUrl, S3Archive, find_access};
use only1mcp_consensus::ArchiveOptions;
use only1mcp_domain::time::DAY_MS;

use crate::config::{ArchiveConfig, test_setting};

const INTERVAL_MS: u64 = 30_000;

pub async fn open(config: &ArchiveConfig) -> anyhow::Result<ArchiveOptions> {
    let store = S3Archive::open(find_access().await, BucketUrl::parse(&config.url)?);
    Ok(ArchiveOptions {
        store: Arc::new(store.with_context(|| format!("archive.url: {}", config.url))?),
        after_ms: u64::from(config.after_days).saturating_mul(DAY_MS),
        keep_replaced_ms: u64::from(config.keep_replaced_days).saturating_mul(DAY_MS),
        cache_bytes: config.cache_bytes,
        interval: Duration::from_millis(
            test_setting("ONLY1MCP_TEST_ARCHIVE_INTERVAL_MS").unwrap_or(INTERVAL_MS),
        ),
    })
}
