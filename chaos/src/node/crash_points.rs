//! Cuts a node's power at a chosen step of migration, compression or upload.
//!
//! From that moment the node's disk and the archive refuse it, and unsynced writes may be lost. The world ends the process
//! in the same millisecond, and starts it again.

use std::collections::BTreeMap;

use only1mcp_domain::ids::Digest;

use super::SimHost;
use crate::shared::locked;
use crate::storage_steps::StorageStep;

#[derive(Default)]
pub struct CrashPoints {
    /// The steps at which the node will crash, once each, and how often it passes each before that.
    pub planned: BTreeMap<StorageStep, u64>,
    /// The step at which the running process has crashed.
    pub hit: Option<StorageStep>,
    /// The file that was last recorded as archived, until its local copy is removed.
    pub(super) archived: Option<Digest>,
}

impl SimHost {
    /// Whether the stores have to report their steps. A node that is being removed would not be started again.
    pub(super) fn watches_steps(&self) -> bool {
        let points = locked(&self.crash_points);
        !points.planned.is_empty() && points.hit.is_none() && !self.is_dismissed()
    }

    pub(super) fn has_crashed(&self) -> bool {
        locked(&self.crash_points).hit.is_some()
    }

    /// Crashes the node if that is planned for this step.
    pub(super) fn reach(&self, step: StorageStep) {
        let mut points = locked(&self.crash_points);
        if points.hit.is_some() {
            return;
        }
        let Some(passes) = points.planned.get_mut(&step) else { return };
        if let Some(left) = passes.checked_sub(1) {
            *passes = left;
            return;
        }
        points.planned.remove(&step);
        (points.hit, points.archived) = (Some(step), None);
        drop(points);
        self.shared.trace.line(&self.name, step.name());
        locked(&self.shared.oracle).count_fault(step.name());
        let seed = locked(&self.disk_times).next_u64();
        self.disk.crash(seed);
    }
}
