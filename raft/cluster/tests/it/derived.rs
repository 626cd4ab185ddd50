//! The scheduler of derived data, with kinds that store one file for each position, on a paused clock.

#![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

use std::collections::{BTreeMap, BTreeSet};
use std::future::{pending, ready};
use std::sync::Arc;

use only1mcp_cluster::derived::{
    Answer, Built, Counts, Disk, FileKey, Files, Host, Kind, KindInfo, KindStatus, NoRoom, Plan, Scheduler,
    Value,
};
use parking_lot::{Mutex, MutexGuard};
use tokio::task::JoinHandle;
use tokio::time::{Duration, Instant, advance, sleep};

const COLUMNS: u8 = 0;
const TOTALS: u8 = 1;
const INDEXES: u8 = 2;
const FILE_BYTES: u64 = 100;

#[derive(Clone, Copy)]
enum Fault {
    Fails,
    Panics,
    Hangs,
    Waits,
    Damaged,
    Undeletable,
}

#[derive(Default)]
struct Machine {
    disk: Option<Disk>,
    cpus: u32,
    /// Since then, calls have used all CPUs.
    loaded_at: Option<Instant>,
    sources: BTreeSet<u8>,
    awaited: u64,
    files: BTreeMap<FileKey, u64>,
    faults: BTreeMap<FileKey, Fault>,
    /// The steps of 10 ms that a unit takes.
    steps: u32,
    attempts: Vec<u8>,
}

#[derive(Default)]
struct Shared(Mutex<Machine>);

#[derive(Clone)]
struct World {
    shared: Arc<Shared>,
    scheduler: Scheduler,
}

impl Host for Shared {
    fn cpus(&self) -> u32 {
        self.0.lock().cpus
    }

    fn busy(&self) -> Duration {
        let machine = self.0.lock();
        machine.loaded_at.map(|at| at.elapsed() * machine.cpus).unwrap_or_default()
    }

    fn disk(&self) -> Disk {
        let machine = self.0.lock();
        let disk = machine.disk.unwrap_or(Disk::UNLIMITED);
        Disk { free_bytes: disk.free_bytes - machine.files.values().sum::<u64>(), ..disk }
    }
}

fn key(kind: u8, position: u8) -> FileKey {
    let mut key = [kind; 24];
    key[1] = position;
    key
}

const fn info(kind: u8) -> (&'static str, Value) {
    match kind {
        COLUMNS => ("columns", Value::Columns),
        TOTALS => ("totals", Value::Totals),
        _ => ("indexes", Value::Essential),
    }
}

impl World {
    fn new(sources: u8, bytes_max: u64) -> Self {
        let disk = Some(Disk { bytes_max, ..Disk::UNLIMITED });
        let machine = Machine { disk, cpus: 1, sources: (1..=sources).collect(), ..Machine::default() };
        Self::on(Arc::new(Shared(Mutex::new(machine))))
    }

    fn on(shared: Arc<Shared>) -> Self {
        Self { scheduler: Scheduler::on(shared.clone()), shared }
    }

    fn machine(&self) -> MutexGuard<'_, Machine> {
        self.shared.0.lock()
    }

    fn keep<const KIND: u8>(&self) -> JoinHandle<()> {
        tokio::spawn(self.scheduler.clone().keep(Numbered::<KIND>(self.clone())))
    }

    fn write(&self, key: FileKey, bytes: u64) -> Result<(), NoRoom> {
        self.scheduler.admit(&key, bytes)?;
        self.machine().files.insert(key, bytes);
        Ok(())
    }

    fn fault(&self, key: FileKey) -> Option<Fault> {
        self.machine().faults.get(&key).copied()
    }

    fn stored(&self, kind: u8) -> Vec<u8> {
        self.machine().files.keys().filter(|key| key[0] == kind).map(|key| key[1]).collect()
    }

    fn status(&self, kind: u8) -> KindStatus {
        self.scheduler.status().kinds.into_iter().find(|status| status.name == info(kind).0).unwrap()
    }

    /// Pending, done, over budget and bytes.
    fn counts(&self, kind: u8) -> [u64; 4] {
        let Counts { pending, done, over_budget, bytes } = self.status(kind).counts.unwrap();
        [pending, done, over_budget, bytes]
    }
}

impl Files for World {
    fn keys(&self) -> Answer<'_, Vec<FileKey>> {
        Box::pin(ready(Ok(self.machine().files.keys().copied().collect())))
    }

    fn sizes(&self, keys: Vec<FileKey>) -> Answer<'_, Vec<u64>> {
        Box::pin(ready(Ok(keys
            .iter()
            .map(|key| self.machine().files.get(key).copied().unwrap_or(0))
            .collect())))
    }

    fn is_intact(&self, key: FileKey) -> Answer<'_, bool> {
        Box::pin(ready(Ok(!matches!(self.fault(key), Some(Fault::Damaged)))))
    }

    fn remove(&self, key: FileKey) -> Answer<'_, ()> {
        if matches!(self.fault(key), Some(Fault::Undeletable)) {
            return Box::pin(ready(Err("cannot remove".to_owned())));
        }
        self.machine().files.remove(&key);
        self.machine().faults.remove(&key);
        Box::pin(ready(Ok(())))
    }
}

struct Numbered<const KIND: u8>(World);

impl<const KIND: u8> Kind for Numbered<KIND> {
    type Unit = u8;
    type Version = BTreeSet<u8>;
    const INFO: KindInfo = KindInfo {
        name: info(KIND).0,
        code: "BEHIND",
        value: info(KIND).1,
        position: |key| (key[0] == KIND).then_some(u64::from(key[1])),
    };

    fn files(&self) -> &dyn Files {
        &self.0
    }

    fn version(&self) -> BTreeSet<u8> {
        self.0.machine().sources.clone()
    }

    async fn plan(&self, stored: &BTreeSet<FileKey>) -> Result<Plan<u8>, String> {
        let wanted: BTreeSet<FileKey> = self.version().into_iter().map(|unit| key(KIND, unit)).collect();
        Ok(Plan {
            missing: wanted.difference(stored).map(|key| (u64::from(key[1]), key[1])).collect(),
            done: wanted.intersection(stored).count() as u64,
            awaited: self.0.machine().awaited,
            obsolete: stored.difference(&wanted).copied().collect(),
        })
    }

    async fn build(&self, unit: &u8) -> Result<Built, String> {
        self.0.machine().attempts.push(*unit);
        let steps = self.0.machine().steps;
        for _ in 0..steps {
            sleep(Duration::from_millis(10)).await;
        }
        match self.0.fault(key(KIND, *unit)) {
            Some(Fault::Fails) => Err("cannot read".to_owned()),
            Some(Fault::Panics) => std::panic::resume_unwind(Box::new("a bug")),
            Some(Fault::Hangs) => pending().await,
            Some(Fault::Waits) => Ok(Built::Waiting),
            _ => self
                .0
                .write(key(KIND, *unit), FILE_BYTES)
                .map(|()| Built::Done)
                .map_err(|error| error.to_string()),
        }
    }
}

async fn pass(seconds: u64) {
    sleep(Duration::from_millis(seconds * 1_000 + 5)).await;
}

#[tokio::test(start_paused = true)]
async fn files_follow_their_sources_at_once_and_newest_first() {
    let world = World::new(3, u64::MAX);
    world.keep::<COLUMNS>();
    pass(0).await;
    assert_eq!(world.counts(COLUMNS), [0, 3, 0, 300]);
    pass(1).await;
    world.machine().sources = [2, 3, 4].into();
    world.scheduler.wake();
    pass(0).await;
    assert_eq!(world.machine().attempts, [3, 2, 1, 4]);
    assert_eq!(world.stored(COLUMNS), [2, 3, 4]);

    // A slow query stores a file after its source has gone.
    pass(20).await;
    world.write(key(COLUMNS, 1), 1).unwrap();
    pass(12).await;
    assert_eq!((world.stored(COLUMNS), world.counts(COLUMNS)), (vec![2, 3, 4], [0, 3, 0, 300]));
}

#[tokio::test(start_paused = true)]
async fn lost_and_damaged_files_are_rebuilt() {
    let world = World::new(3, u64::MAX);
    world.keep::<COLUMNS>();
    pass(1).await;
    world.machine().files.remove(&key(COLUMNS, 2));
    world.machine().faults.insert(key(COLUMNS, 3), Fault::Damaged);
    world.scheduler.replan("columns");
    pass(0).await;
    assert_eq!(world.machine().attempts, [3, 2, 1, 2]);
    pass(70).await;
    assert_eq!(world.machine().attempts, [3, 2, 1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn failures_block_no_other_unit_or_kind_and_are_retried() {
    let world = World::new(4, u64::MAX);
    world.machine().files = [(key(COLUMNS, 8), 1), (key(COLUMNS, 9), 1)].into();
    world.machine().faults = [
        (key(COLUMNS, 8), Fault::Undeletable),
        (key(COLUMNS, 4), Fault::Fails),
        (key(COLUMNS, 3), Fault::Panics),
        (key(TOTALS, 4), Fault::Hangs),
    ]
    .into();
    world.keep::<TOTALS>();
    world.keep::<COLUMNS>();
    pass(100).await;
    assert_eq!((world.stored(COLUMNS), world.counts(COLUMNS)), (vec![1, 2, 8], [2, 2, 0, 201]));
    let status = world.status(COLUMNS);
    assert!((15..30).contains(&status.failures), "{status:?}");
    assert_eq!(status.failure.unwrap().code, "BEHIND");
    world.machine().faults.clear();
    pass(40).await;
    assert_eq!((world.stored(COLUMNS), world.status(COLUMNS).failure), (vec![1, 2, 3, 4], None));
}

#[tokio::test(start_paused = true)]
async fn units_whose_source_is_being_fetched_are_pending_and_not_failing() {
    let world = World::new(3, u64::MAX);
    world.machine().awaited = 2;
    world.machine().faults.insert(key(COLUMNS, 3), Fault::Waits);
    world.keep::<COLUMNS>();
    pass(100).await;
    let status = world.status(COLUMNS);
    assert_eq!((world.counts(COLUMNS), status.failures, status.failure), ([3, 2, 0, 200], 0, None));
    world.machine().faults.clear();
    world.machine().awaited = 0;
    world.machine().sources.extend([4, 5]);
    pass(40).await;
    assert_eq!(world.counts(COLUMNS), [0, 5, 0, 500]);
}

#[tokio::test(start_paused = true)]
async fn failure_ends_while_other_units_wait_for_their_source() {
    let world = World::new(2, u64::MAX);
    world.machine().faults = [(key(COLUMNS, 1), Fault::Fails), (key(COLUMNS, 2), Fault::Waits)].into();
    world.keep::<COLUMNS>();
    pass(10).await;
    assert!(world.status(COLUMNS).failure.is_some());
    world.machine().faults.remove(&key(COLUMNS, 1));
    pass(40).await;
    assert_eq!((world.counts(COLUMNS), world.status(COLUMNS).failure), ([1, 1, 0, 100], None));
}

#[tokio::test(start_paused = true)]
async fn units_that_wait_for_their_source_are_retried_after_the_untried_ones() {
    let world = World::new(100, u64::MAX);
    world.machine().steps = 10;
    world.machine().faults = (51..=100).map(|unit| (key(COLUMNS, unit), Fault::Waits)).collect();
    world.keep::<COLUMNS>();
    pass(60).await;
    let first: BTreeSet<u8> = world.machine().attempts.iter().take(100).copied().collect();
    assert_eq!(first, (1..=100).collect());
}

#[tokio::test(start_paused = true)]
async fn new_data_displaces_the_oldest_which_is_not_rebuilt() {
    let world = World::new(20, 1_000);
    let task = world.keep::<COLUMNS>();
    pass(1).await;
    assert_eq!(world.counts(COLUMNS), [0, 9, 11, 900]);
    assert_eq!(world.write(key(COLUMNS, 11), 1), Err(NoRoom::OverBudget));
    world.machine().sources.extend(21..=23);
    pass(30).await;
    let status = world.status(COLUMNS);
    assert_eq!((status.evicted_bytes, status.failures), (200, 0));
    task.abort();
    let world = World::on(world.shared);
    world.keep::<COLUMNS>();
    pass(30).await;
    assert_eq!((world.stored(COLUMNS), world.counts(COLUMNS)), (Vec::from_iter(14..=23), [0, 10, 13, 1_000]));
    assert_eq!(world.machine().attempts.len(), 12);
}

#[tokio::test(start_paused = true)]
async fn files_of_queries_count_and_a_large_one_is_evicted_once_a_day() {
    let world = World::new(3, 1_000);
    world.keep::<COLUMNS>();
    pass(1).await;
    world.write(key(COLUMNS, 1), 800).unwrap();
    pass(2).await;
    assert_eq!(world.counts(COLUMNS), [0, 3, 0, 1_000]);
    world.write(key(COLUMNS, 1), 801).unwrap();
    pass(30).await;
    assert_eq!(world.counts(COLUMNS), [0, 2, 1, 200]);
    assert!(!world.scheduler.has_room(&key(COLUMNS, 1)));
    advance(Duration::from_hours(24)).await;
    pass(1).await;
    assert_eq!(world.stored(COLUMNS), [1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn columns_go_before_totals_and_indexes_stay() {
    let world = World::new(4, 1_000);
    world.keep::<COLUMNS>();
    pass(1).await;
    world.keep::<TOTALS>();
    world.keep::<INDEXES>();
    for (disk, expected) in [
        (Disk { bytes_max: 1_000, ..Disk::UNLIMITED }, [2, 4, 4]),
        (Disk { bytes_max: 700, ..Disk::UNLIMITED }, [0, 3, 4]),
        (Disk { bytes_max: 0, ..Disk::UNLIMITED }, [0, 0, 4]),
        (Disk { is_low: true, ..Disk::UNLIMITED }, [0, 0, 4]),
        (Disk::UNLIMITED, [4, 4, 4]),
        (Disk { free_bytes: 2_000, reserved_bytes: 1_100, ..Disk::UNLIMITED }, [1, 4, 4]),
        (Disk { free_bytes: 2_000, reserved_bytes: 9_000, ..Disk::UNLIMITED }, [0, 4, 4]),
    ] {
        world.machine().disk = Some(disk);
        pass(15).await;
        assert_eq!([COLUMNS, TOTALS, INDEXES].map(|kind| world.stored(kind).len()), expected, "{disk:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn idle_machine_builds_a_unit_on_each_cpu_up_to_units_at_once_max() {
    for (cpus, expected) in [(2, 20), (8, 80), (9, 80)] {
        let world = World::new(100, u64::MAX);
        world.machine().cpus = cpus;
        world.machine().steps = 10;
        world.keep::<COLUMNS>();
        pass(1).await;
        assert_eq!(world.stored(COLUMNS).len(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn kinds_share_a_tenth_of_a_loaded_machine() {
    let world = World::new(100, u64::MAX);
    world.machine().loaded_at = Some(Instant::now());
    world.machine().steps = 10;
    pass(1).await;
    world.keep::<COLUMNS>();
    world.keep::<TOTALS>();
    pass(41).await;
    assert_eq!([COLUMNS, TOTALS].map(|kind| world.stored(kind).len()), [20, 20]);
}

#[tokio::test(start_paused = true)]
async fn share_grows_until_builds_keep_up() {
    let world = World::new(0, u64::MAX);
    world.machine().loaded_at = Some(Instant::now());
    world.machine().steps = 25;
    world.keep::<COLUMNS>();
    for source in 1..=200 {
        world.machine().sources.insert(source);
        pass(1).await;
        assert!(world.counts(COLUMNS)[0] < 20, "a tenth would leave 120 behind");
    }
}
