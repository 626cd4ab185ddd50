//! Reads from a node what `ctl backup create` reads: an image of the state, and the segments and cost files that are new. The image is
//! also the snapshot that a joining node receives, so it is where sizes are measured.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use futures_util::StreamExt as _;
use only1mcp_consensus::Handle;
use only1mcp_domain::command::{BackupNote, Command};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::row::Table;
use only1mcp_node::accelerated::deadline;
use only1mcp_proto::image::{ImageCheck, decode_frame};
use only1mcp_proto::snapshot::frame::Part;

use crate::archive;
use crate::cluster::Cluster;
use crate::growth::{SEGMENT_NAMES, Size};

/// The addresses of the files that earlier backups have read.
#[derive(Default)]
pub struct Backups(BTreeSet<Digest>);

impl Backups {
    /// Takes a backup and checks its image. Returns the sizes of the image's tables.
    pub async fn take(&mut self, cluster: &mut Cluster) -> Result<BTreeMap<String, Size>> {
        let (handle, objects) = (&cluster.node.handle.clone(), archive::objects(cluster));
        cluster.send(&cluster.operator, Command::NoteBackup(BackupNote { node: handle.node() })).await??;
        cluster.node.wait_for_trail().await?;
        let applied = *handle.applied().borrow();
        let mut frames = handle.state_image(applied, deadline()).await?.frames.enumerate();
        let mut check = ImageCheck::new(Table::is_outside_state);
        let mut tables = BTreeMap::<String, Size>::new();
        let mut add = |table: String, rows: usize, bytes: usize| {
            let size = tables.entry(table).or_default();
            (size.rows, size.bytes) = (size.rows + rows as u64, size.bytes + bytes as u64);
        };
        while let Some((number, frame)) = frames.next().await {
            let frame = frame?;
            check.take(&frame)?;
            match decode_frame(number, &frame)? {
                Part::Rows(part) => {
                    part.rows
                        .iter()
                        .for_each(|row| add(table_of(&row.key), 1, row.key.len() + row.value.len()));
                }
                Part::Segments(part) => add(SEGMENT_NAMES.to_owned(), part.segments.len(), frame.len()),
                _ => add("other frames".to_owned(), 1, frame.len()),
            }
        }
        let segments = check.finish()?.segments;
        for segment in &segments {
            self.read_if_new(handle, segment.first, &segment.address, segment.bytes).await?;
            if let Some(costs) = segment.costs.as_ref().filter(|costs| costs.bytes > 0) {
                self.read_if_new(handle, segment.first, &costs.address, costs.bytes).await?;
            }
        }
        archive::check(cluster, objects, &segments);
        Ok(tables)
    }

    async fn read_if_new(&mut self, handle: &Handle, first: u64, address: &[u8], bytes: u64) -> Result<()> {
        let address = Digest(address.try_into().context("a segment's address is malformed")?);
        if self.0.contains(&address) {
            return Ok(());
        }
        let mut offset = 0;
        while offset < bytes {
            // Retention has replaced the segment, or is about to. The next backup reads the new one.
            let Some(chunk) = handle.segment_chunk(AuditIndex(first), address, offset).await? else {
                return Ok(());
            };
            ensure!(
                !chunk.is_empty(),
                "a file of the segment from event {first} is shorter than its name says"
            );
            offset += chunk.len() as u64;
        }
        self.0.insert(address);
        Ok(())
    }
}

/// Returns the name of a row's table. Kinds of records that share a table are named separately.
fn table_of(key: &[u8]) -> String {
    let Some((number, rest)) = key.split_first() else { return "empty keys".to_owned() };
    match Table::from_number(*number) {
        Some(Table::PlainRecords) => {
            let kind = rest.split(|byte| *byte == 0).next().unwrap_or_default();
            format!("{:?}/{}", Table::PlainRecords, String::from_utf8_lossy(kind))
        }
        Some(table) => format!("{table:?}"),
        None => format!("table {number}"),
    }
}
