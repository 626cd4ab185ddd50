//! The steps of migration, compression and upload after which a simulated node can crash.
//!
//! Each of these jobs runs through many steps within one simulated millisecond, so a crash at a random time almost never
//! interrupts it. A node's stores report the steps instead (`node/crash_points.rs`).

/// A point between two writes to the disk or the archive.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum StorageStep {
    /// Some of a cost file is written, while older segments still have their cost records in rows.
    CostFileBegun,
    /// All of it is written, but not synced.
    CostFileWritten,
    /// It is durable, but its segment does not name it yet.
    CostFileSynced,
    /// Its segment names it, and the rows still exist.
    CostFileRecorded,
    /// The rows are deleted, but that is not synced.
    CostRowsDeleted,
    /// Some of the compressed copy of an older file is written.
    CompressionBegun,
    CompressionWritten,
    /// The compressed copy has replaced the file.
    CompressionSynced,
    /// The archive has the index of a segment, but not the segment.
    IndexUploaded,
    /// The archive has a segment or a cost file, which is not read back yet.
    FileUploaded,
    /// It is read back, but not recorded as archived.
    UploadVerified,
    /// It is recorded as archived, and the local copy still exists.
    UploadRecorded,
    LocalCopyRemoved,
}

impl StorageStep {
    /// Every step, with the name under which crashes after it are counted.
    pub const ALL: [(Self, &'static str); 13] = [
        (Self::CostFileBegun, "crash with a cost file begun"),
        (Self::CostFileWritten, "crash with a cost file written"),
        (Self::CostFileSynced, "crash with a cost file synced"),
        (Self::CostFileRecorded, "crash with a cost file recorded"),
        (Self::CostRowsDeleted, "crash with cost rows deleted"),
        (Self::CompressionBegun, "crash with a compressed copy begun"),
        (Self::CompressionWritten, "crash with a compressed copy written"),
        (Self::CompressionSynced, "crash with a compressed copy synced"),
        (Self::IndexUploaded, "crash with an index uploaded"),
        (Self::FileUploaded, "crash with a file uploaded"),
        (Self::UploadVerified, "crash with an upload verified"),
        (Self::UploadRecorded, "crash with an upload recorded"),
        (Self::LocalCopyRemoved, "crash with a local copy removed"),
    ];

    pub fn name(self) -> &'static str {
        Self::ALL.into_iter().find(|(step, _)| *step == self).map_or("crash", |(_, name)| name)
    }

    /// Whether only the first node that archives a file takes this step.
    pub fn is_taken_by_one_node(self) -> bool {
        matches!(self, Self::IndexUploaded | Self::FileUploaded)
    }
}
