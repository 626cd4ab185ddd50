//! The processes below this one, and the memory limit that they share with it.

use std::path::PathBuf;

/// A descendant of this process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Descendant {
    pub id: u32,
    /// The child of this process that it descends from, which may be itself or an adopted orphan.
    pub ancestor: u32,
    /// The process group of `ancestor`.
    pub ancestor_group: u32,
    /// It has ended, and waits to be reaped.
    pub is_zombie: bool,
}

/// A memory limit that this process shares with its descendants.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MemoryLimit {
    pub limit_bytes: u64,
    /// Without the caches that the kernel can drop.
    pub used_bytes: u64,
}

/// Observes and controls descendants. A process that has ended uses no memory and ignores signals.
pub trait ProcessTree: Sync {
    /// Makes this process the parent of every descendant that loses its own.
    fn adopt_orphans(&self);

    fn descendants(&self) -> Vec<Descendant>;

    /// Whether a child waits to be reaped. Much cheaper than [`Self::descendants`].
    fn has_zombie(&self) -> bool;

    fn reap(&self, id: u32);

    fn pause(&self, id: u32);

    fn resume(&self, id: u32);

    fn kill(&self, id: u32);

    /// Returns the `HOME` with which a process was started.
    fn home_directory(&self, id: u32) -> Option<PathBuf>;

    /// Returns the resident memory that no file on a disk backs. Shared pages count in full.
    fn resident_bytes(&self, id: u32) -> u64;

    /// The same with shared pages divided among their processes, which takes longer.
    fn proportional_bytes(&self, id: u32) -> u64;

    /// Returns the size of the open files that exist only in memory, or of its own shared memory if that is larger.
    fn memory_file_bytes(&self, id: u32) -> u64;

    /// Returns the limits of this process's control group and of those above it.
    fn memory_limits(&self) -> Vec<MemoryLimit>;
}
