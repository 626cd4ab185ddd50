//! What a kind of derived data provides to the scheduler. Errors are texts for the node's log.

use std::collections::BTreeSet;
use std::pin::Pin;

pub type FileKey = [u8; 24];

pub type Answer<'a, T> = Pin<Box<dyn Future<Output = Result<T, String>> + Send + 'a>>;

/// What a byte of a kind is worth. The budget evicts the lowest value first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Value {
    Columns,
    Totals,
    /// Counted, but never evicted.
    Essential,
}

#[derive(Clone, Copy, Debug)]
pub struct KindInfo {
    /// The label in metrics.
    pub name: &'static str,
    /// The log code of failures.
    pub code: &'static str,
    pub value: Value,
    /// Returns a file's place in time, such as its day; `None` for a file of another kind. Higher is newer. Files of one
    /// position are evicted together, and those of `u64::MAX` never.
    pub position: fn(&FileKey) -> Option<u64>,
}

/// The difference between the files that a kind has and those that it should have.
#[derive(Debug)]
pub struct Plan<U> {
    /// The units to build, with their positions. Those of one position are built in this order.
    pub missing: Vec<(u64, U)>,
    /// The number of units that exist.
    pub done: u64,
    /// The number of further units whose source the node is still fetching. They count as pending.
    pub awaited: u64,
    pub obsolete: Vec<FileKey>,
}

impl<U> Default for Plan<U> {
    fn default() -> Self {
        Self { missing: Vec::new(), done: 0, awaited: 0, obsolete: Vec::new() }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Built {
    Done,
    /// The unit continues after the others of its position.
    More,
    /// The node is still fetching its source. It is retried like a failed unit, but not reported.
    Waiting,
}

/// One kind of derived data. Several of its units may be built at once, but none during [`Kind::plan`].
pub trait Kind: Send + Sync + 'static {
    type Unit: Clone + Ord + Send + Sync + 'static;
    type Version: PartialEq + Send + Sync;
    const INFO: KindInfo;

    fn files(&self) -> &dyn Files;

    /// Returns a value that changes when the plan may. It is called at least every second.
    fn version(&self) -> Self::Version;

    /// Compares this kind's files with their sources.
    fn plan(
        &self,
        stored: &BTreeSet<FileKey>,
    ) -> impl Future<Output = Result<Plan<Self::Unit>, String>> + Send;

    /// Builds and stores a unit, unless it exists or its source is gone. The scheduler pauses it where it awaits, so it
    /// must yield about every millisecond, without holding a lock.
    fn build(&self, unit: &Self::Unit) -> impl Future<Output = Result<Built, String>> + Send;
}

/// A store of derived files. Several kinds may share one.
pub trait Files: Send + Sync {
    fn keys(&self) -> Answer<'_, Vec<FileKey>>;

    /// Returns the size of each file on disk; 0 if it does not exist. Units: bytes.
    fn sizes(&self, keys: Vec<FileKey>) -> Answer<'_, Vec<u64>>;

    /// Reads a whole file, to find damage.
    fn is_intact(&self, key: FileKey) -> Answer<'_, bool>;

    fn remove(&self, key: FileKey) -> Answer<'_, ()>;
}
