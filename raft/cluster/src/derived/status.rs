//! The state of one node's derived data, for all tenants together.

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Status {
    /// The disk budget, lowered if free space is short. `None`: unlimited.
    pub bytes_max: Option<u64>,
    /// Ordered by name.
    pub kinds: Vec<KindStatus>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KindStatus {
    pub name: &'static str,
    /// `None` until the files have been compared with their sources.
    pub counts: Option<Counts>,
    /// The latest failure, while any failed work is still to be repeated.
    pub failure: Option<Failure>,
    /// Since the node started.
    pub failures: u64,
    /// Since the node started.
    pub evicted_bytes: u64,
}

/// Numbers of units, such as segments or a tenant's days, and the size of their files.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Counts {
    pub pending: u64,
    pub done: u64,
    /// Missing for lack of disk space. They are not pending.
    pub over_budget: u64,
    pub bytes: u64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    pub code: &'static str,
    /// It may name paths, so it is only for operators.
    pub detail: String,
}
