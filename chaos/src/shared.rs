//! The state of a world that survives its nodes: time, trace, oracle, observations of Raft, and violations.

use std::sync::Arc;

use only1mcp_domain::command::Entry;
use only1mcp_domain::model::{Budget, ClusterSettings};
use only1mcp_storage::archive::MemArchive;
use parking_lot::{Mutex, MutexGuard};

use crate::history::History;
use crate::invariants::Watch;
use crate::linear::Histories;
use crate::models::log::ModelLog;
use crate::oracle::Oracle;
use crate::trace::{SimTime, Trace};
use crate::world::Shape;

/// Locks `mutex`. One thread runs a world, so a lock is never contended. A panic while holding it is reported
/// separately.
pub fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock()
}

/// The state that all nodes and clients of a world share.
pub struct Shared {
    pub time: SimTime,
    pub trace: Trace,
    pub shape: Shape,
    /// The settings of the cluster at the beginning.
    pub settings: ClusterSettings,
    pub oracle: Mutex<Oracle>,
    pub watch: Mutex<Watch>,
    pub history: Mutex<History>,
    pub models: Mutex<ModelLog>,
    /// The clients' operations on registers.
    pub registers: Mutex<Histories>,
    /// The budgets of the tight tenant at the beginning.
    pub budgets: Vec<Budget>,
    /// Administrative writes that clients request from nodes, by number.
    pub writes: Mutex<Vec<Entry>>,
    pub archive: Arc<MemArchive>,
    violations: Mutex<Vec<String>>,
}

impl Shared {
    pub fn new(shape: Shape, settings: ClusterSettings, budgets: Vec<Budget>) -> Self {
        let time = SimTime::default();
        Self {
            trace: Trace::new(time.clone()),
            time,
            oracle: Mutex::new(Oracle { members: (1..=shape.founders).collect(), ..Oracle::default() }),
            shape,
            settings,
            watch: Mutex::default(),
            history: Mutex::default(),
            models: Mutex::default(),
            registers: Mutex::default(),
            budgets,
            writes: Mutex::default(),
            archive: Arc::default(),
            violations: Mutex::default(),
        }
    }

    /// Records a violated invariant. The world ends at the next step.
    pub fn violated(&self, invariant: &str, what: impl std::fmt::Display) {
        let text = format!("{invariant}: {what}");
        self.trace.line("!!", &text);
        locked(&self.violations).push(text);
    }

    pub fn check(&self, invariant: &str, result: Result<(), String>) {
        if let Err(what) = result {
            self.violated(invariant, what);
        }
    }

    pub fn is_violated(&self) -> bool {
        !locked(&self.violations).is_empty()
    }

    pub fn violations(&self) -> Vec<String> {
        locked(&self.violations).clone()
    }
}
