//! Detects a stalled disk, and moves leadership away from it. Heartbeats need no disk, so Raft alone would keep a leader
//! that can apply nothing.
//!
//! Time is counted in samples, so a paused or starved process does not blame its disk.

use std::fmt;

use only1mcp_storage::{PendingWrites, StoreKind};
use parking_lot::Mutex;
use tokio::time::{Duration, sleep};

use crate::handle::{Handle, WeakHandle};
use crate::status::Role;

const SAMPLES_PER_SECOND: u32 = 4;
const SAMPLE_PERIOD: Duration = Duration::from_millis(250);
/// A disk is stalled after this many samples with an overdue write.
const STALLED_SAMPLES: u32 = 2 * SAMPLES_PER_SECOND;
/// That count is reset after this many consecutive samples without one.
const RECOVERY_SAMPLES: u32 = 3 * SAMPLES_PER_SECOND;

/// Returns the age at which a write is overdue. Rows and segments are written in bulk, and no call waits for them.
fn overdue_samples(store: StoreKind) -> u32 {
    match store {
        StoreKind::Log | StoreKind::Journal => SAMPLES_PER_SECOND,
        StoreKind::Rows | StoreKind::Segments => 8 * SAMPLES_PER_SECOND,
    }
}

/// A stall of this node's disk. Its text continues "the node".
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DiskStall {
    pub store: StoreKind,
}

impl fmt::Display for DiskStall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "has a stalled disk: writes to its {} do not complete in time; check the volume of its data_dir",
            self.store
        )
    }
}

#[derive(Default)]
pub struct StallDetector(Mutex<Samples>);

#[derive(Default)]
struct Samples {
    /// The id and age of each store's oldest write.
    oldest: [(Option<u64>, u32); StoreKind::ALL.len()],
    overdue: u32,
    since_overdue: u32,
    stall: Option<DiskStall>,
}

impl StallDetector {
    /// Whether a write was overdue recently. This precedes a stall, so that disks that stall together cause no transfer.
    pub fn is_slow(&self) -> bool {
        self.0.lock().overdue > 0
    }

    fn sample(&self, writes: &PendingWrites) -> Option<DiskStall> {
        let mut samples = self.0.lock();
        let mut late = None;
        for (store, (id, age)) in StoreKind::ALL.into_iter().zip(&mut samples.oldest) {
            let before = std::mem::replace(id, writes.oldest(store));
            *age = if id.is_some() && *id == before { age.saturating_add(1) } else { 0 };
            late = late.or((*age >= overdue_samples(store)).then_some(store));
        }
        if let Some(store) = late {
            samples.overdue = samples.overdue.saturating_add(1);
            samples.since_overdue = 0;
            samples.stall = (samples.overdue >= STALLED_SAMPLES).then_some(DiskStall { store });
        } else {
            samples.since_overdue = samples.since_overdue.saturating_add(1);
            if samples.since_overdue >= RECOVERY_SAMPLES {
                samples.overdue = 0;
                samples.stall = None;
            }
        }
        samples.stall
    }
}

impl Handle {
    /// Returns the current stall of this node's disk. Never waits for the disk.
    pub fn disk_stall(&self) -> Option<DiskStall> {
        self.stall_detector().0.lock().stall
    }
}

/// Runs until the node stops. It belongs on the consensus thread, because any other may be waiting for the disk.
pub async fn run(weak: WeakHandle, writes: PendingWrites) {
    let mut resigned_term = None;
    loop {
        sleep(SAMPLE_PERIOD).await;
        let Some(handle) = weak.upgrade() else { return };
        let (before, stall) = (handle.disk_stall(), handle.stall_detector().sample(&writes));
        match (before, stall) {
            (None, Some(stall)) => tracing::error!(code = "DISK_STALLED", "this node {stall}"),
            (Some(_), None) => tracing::info!("the disk has recovered"),
            _ => {}
        }
        if stall.is_none() || handle.stall_detector().0.lock().since_overdue > 0 {
            continue;
        }
        // Raft still reports this node as the leader while it cannot store its successor's vote.
        let status = handle.status();
        if status.role == Role::Leader
            && resigned_term != Some(status.term)
            && handle.resign("its disk is stalled").await
        {
            resigned_term = Some(status.term);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Default)]
    struct Disk {
        detector: StallDetector,
        writes: PendingWrites,
    }

    impl Disk {
        fn wait(&self, samples: u32) -> Option<StoreKind> {
            (0..samples).fold(None, |_, _| self.detector.sample(&self.writes)).map(|stall| stall.store)
        }

        fn write(&self, store: StoreKind, samples: u32) -> Option<StoreKind> {
            let _pending = self.writes.begin(store);
            self.wait(samples)
        }
    }

    #[test]
    fn hanging_write_is_a_stall_until_the_disk_has_recovered() {
        for (store, seconds) in StoreKind::ALL.into_iter().zip([3, 3, 10, 10]) {
            let disk = Disk::default();
            let hanging = disk.writes.begin(store);
            assert_eq!(disk.wait(seconds * SAMPLES_PER_SECOND - 1), None);
            assert!(disk.detector.is_slow());
            assert_eq!(disk.write(store, 1), Some(store), "a newer write must not hide it");
            drop(hanging);
            assert_eq!(disk.wait(RECOVERY_SAMPLES - 1), Some(store));
            assert_eq!(disk.wait(1), None);
            assert!(!disk.detector.is_slow());
        }
    }

    #[test]
    fn busy_disk_with_occasional_slow_writes_is_not_stalled() {
        let disk = Disk::default();
        for seconds in [1, 1, 1, 2].repeat(50) {
            assert_eq!(disk.write(StoreKind::Log, seconds * SAMPLES_PER_SECOND), None);
        }
    }

    #[test]
    fn consistently_slow_disk_stays_stalled() {
        let disk = Disk::default();
        assert_eq!(disk.write(StoreKind::Log, 2 * SAMPLES_PER_SECOND), None);
        for _ in 0..50 {
            assert_eq!(disk.write(StoreKind::Log, 2 * SAMPLES_PER_SECOND), Some(StoreKind::Log));
            assert_eq!(disk.wait(SAMPLES_PER_SECOND), Some(StoreKind::Log));
        }
    }
}
