//! Verifies and replaces the objects of a cluster's archive, without a running node.

use std::sync::Arc;

use anyhow::{Context as _, anyhow, ensure};
use only1mcp_consensus::offline::archive_key;
use only1mcp_domain::State;
use only1mcp_domain::state::Cluster;
use only1mcp_storage::archive::{Archive, ArchiveError};
use only1mcp_storage::object::{pack, unpack};
use only1mcp_storage::{MemDisk, MemOptions, SegmentCopy, Segments, StoredFile};

use crate::config::NodeConfig;

pub(super) struct ArchivedFiles {
    store: Arc<dyn Archive>,
    cluster: Cluster,
}

impl ArchivedFiles {
    pub(super) async fn open(config: &NodeConfig, state: &State) -> anyhow::Result<Self> {
        let archive = config
            .archive
            .as_ref()
            .context("the configuration has no `archive` section (ARCHIVE_NOT_CONFIGURED)")?;
        let cluster = state.cluster.clone().context("the cluster is not formed")?;
        Ok(Self { store: crate::serve::ports::archive::open(archive).await?.store, cluster })
    }

    /// Reads a file's object. Returns the code of what is wrong with it, if anything is.
    pub(super) async fn defect(&self, file: &StoredFile) -> anyhow::Result<Option<&'static str>> {
        let Some(object) = self.store.get(file.address).await.map_err(unreachable)? else {
            return Ok(Some("ARCHIVE_OBJECT_MISSING"));
        };
        let memory = MemDisk::new(MemOptions::default()).segments();
        let checked = unpack(&archive_key(&self.cluster, file.last), &file.address, &object)
            .and_then(|content| memory.append(&file.address, 0, &content))
            .and_then(|()| file.check(&memory, SegmentCopy::Part));
        Ok(checked.is_err().then_some("ARCHIVE_OBJECT_DAMAGED"))
    }

    /// Uploads the verified copy in `files`, and reads it back.
    pub(super) async fn replace(&self, file: &StoredFile, files: &dyn Segments) -> anyhow::Result<()> {
        let content = files.read(&file.address, SegmentCopy::Whole, 0, usize::try_from(file.bytes)?)?;
        let object = pack(&archive_key(&self.cluster, file.last), &file.address, &content)?;
        self.store.put(file.address, object.into()).await.map_err(unreachable)?;
        ensure!(
            self.defect(file).await?.is_none(),
            "the archive does not return what was uploaded (ARCHIVE_UPLOAD_FAILED)"
        );
        Ok(())
    }
}

fn unreachable(error: ArchiveError) -> anyhow::Error {
    match error {
        ArchiveError::ColdStorage => anyhow!("{error} (ARCHIVE_OBJECT_COLD)"),
        ArchiveError::Failed(cause) => anyhow!("the archive is unreachable: {cause} (ARCHIVE_UNREACHABLE)"),
    }
}
