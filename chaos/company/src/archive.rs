//! The company's archive: the nodes' real upload and download code, on an object store in memory.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use only1mcp_consensus::ArchiveOptions;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_proto::snapshot::Segment;
use only1mcp_storage::archive::MemArchive;
use only1mcp_storage::blob::BlobKind;

use crate::cluster::Cluster;

/// Shorter than any retention, so that every payload is dropped from an archived segment.
const AFTER_MS: u64 = 30 * DAY_MS;

pub fn options(store: Arc<MemArchive>) -> ArchiveOptions {
    ArchiveOptions {
        store,
        after_ms: AFTER_MS,
        keep_replaced_ms: 35 * DAY_MS,
        // The cache then keeps its minimum of files, so old segments are really downloaded.
        cache_bytes: 0,
        interval: Duration::from_millis(20),
    }
}

/// The number of closed segments at earlier times, oldest first.
#[derive(Default)]
pub struct ArchiveProgress(VecDeque<(TimestampMs, usize)>);

impl ArchiveProgress {
    /// Waits until the segments that are known to be old enough are archived. An accelerated workload outruns the uploads.
    pub async fn catch_up(&mut self, cluster: &Cluster) -> Result<()> {
        if cluster.archive.is_none() {
            return Ok(());
        }
        let now = cluster.node.handle.state().log_time;
        self.0.push_back((now, cluster.node.handle.audit_segments().0));
        while let Some((_, closed)) = self.0.front().copied().filter(|(at, _)| at.plus_ms(AFTER_MS) <= now) {
            // The newest segment always stays.
            let due = closed.saturating_sub(1);
            cluster
                .node
                .wait_until("old segments are archived", |node| node.history().archived >= due)
                .await?;
            self.0.pop_front();
        }
        Ok(())
    }
}

/// Returns the addresses of all objects.
pub fn objects(cluster: &Cluster) -> BTreeSet<Digest> {
    let archive = cluster.archive.as_ref();
    archive.map(|archive| archive.content().objects.keys().copied().collect()).unwrap_or_default()
}

/// Records failed transfers, and objects that no node would ever delete. `before`: the objects that existed before
/// `segments` were listed.
pub fn check(cluster: &mut Cluster, before: BTreeSet<Digest>, segments: &[Segment]) {
    let mut orphans = &before & &objects(cluster);
    for segment in segments {
        let costs = segment.costs.iter().map(|costs| &costs.address);
        let files = costs.chain(segment.retired.iter().map(|file| &file.address)).chain([&segment.address]);
        for address in files.filter_map(|address| address.as_ref().try_into().ok().map(Digest)) {
            orphans.remove(&address);
            orphans.remove(&BlobKind::Index.address_for(&address));
        }
    }
    if let Some(orphan) = orphans.first() {
        let what = format!("no segment refers to {} objects, such as {orphan}", orphans.len());
        cluster.refusals.record("delete replaced objects", "ARCHIVE_ORPHANS", &what);
    }
    let failures = cluster.node.handle.history().archive_failures;
    if failures > 0 {
        cluster.refusals.record("use the archive", "ARCHIVE_FAILED", &format!("{failures} transfers failed"));
    }
}
