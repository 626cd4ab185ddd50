//! Tests that events wait in memory for their segment, and that consensus does not wait for the row store.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use only1mcp_cluster::Background;
use only1mcp_domain::command::Via;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::row::RowKey;
use only1mcp_storage::{Engine, MemEngine, RaftLog as _, Row, Rows, StorageError};
use parking_lot::Mutex;

use crate::fixture::principal;
use crate::retention::until;
use crate::world::{World, soon};

/// A row store that notes the events written to it, and whose disk can stand still.
struct Watched {
    inner: MemEngine,
    events: Mutex<Vec<AuditIndex>>,
    is_stuck: AtomicBool,
    waits: AtomicUsize,
}

impl Watched {
    fn of(world: &mut World) -> Arc<Self> {
        let inner = world.disks[&1].engine();
        let watched =
            Arc::new(Self { inner, events: Mutex::default(), is_stuck: false.into(), waits: 0.into() });
        world.engines.insert(1, watched.clone());
        watched
    }

    fn disk(&self) -> &MemEngine {
        while self.is_stuck.load(Ordering::SeqCst) {
            assert!(self.waits.fetch_add(1, Ordering::SeqCst) < 20_000, "the test waits for the disk");
            std::thread::sleep(Duration::from_millis(5));
        }
        &self.inner
    }
}

impl Engine for Watched {
    fn write(&self, rows: Rows, durable: bool) -> Result<(), StorageError> {
        let put = rows.iter().filter(|(_, value)| value.is_some());
        self.events.lock().extend(put.filter_map(|(key, _)| RowKey(key.clone()).audit_index()));
        self.disk().write(rows, durable)
    }

    fn sync(&self) -> Result<(), StorageError> {
        self.disk().sync()
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.disk().get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Row>, StorageError> {
        self.disk().scan(from, to, limit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Row>, StorageError> {
        self.disk().scan_back(from, to, limit)
    }

    fn replace_with(
        &self,
        rows: Box<dyn Iterator<Item = Result<Row, StorageError>> + Send + '_>,
    ) -> Result<(), StorageError> {
        self.disk().replace_with(rows)
    }

    fn is_complete(&self) -> Result<bool, StorageError> {
        self.inner.is_complete()
    }

    fn is_closed(&self) -> bool {
        self.inner.is_closed()
    }

    fn size_bytes(&self) -> u64 {
        self.inner.size_bytes()
    }
}

async fn events(world: &mut World, count: usize) {
    for number in 0..count {
        world.command(1, principal(&format!("p{number}")), Via::ApiKey).await;
    }
}

/// INVARIANT: P3, P6
#[tokio::test]
async fn events_skip_the_rows_and_a_start_fills_the_open_segment_from_the_log() {
    let mut world = World::new(1).await;
    (world.segment_events, world.snapshot_every, world.keep) = (10, 25, 0);
    let rows = Watched::of(&mut world);
    world.form().await;
    let (handle, formed) = (world.handle(1), world.handle(1).state().chain.index);
    until("the cluster's first rows are stored", || rows.events.lock().contains(&formed)).await;
    events(&mut world, 57 - formed.0 as usize).await;
    until("all is sealed and purged", || handle.audit_segments().0 == 5 && handle.status().purged > 40).await;
    assert_eq!(rows.events.lock().iter().max(), Some(&formed));
    assert!(world.disks[&1].log().state().unwrap().purged.is_some());
    let (before, index) = (handle.audit_events(AuditIndex(1), 99).unwrap(), handle.state().last_applied);
    assert_eq!(before.len(), 57);
    world.power_loss(1, 3).await;
    world.engines.clear();
    world.start(1).await;
    world.handle(1).wait_applied(index, soon()).await.unwrap();
    assert_eq!(world.handle(1).audit_events(AuditIndex(1), 99).unwrap(), before);
}

#[tokio::test]
async fn the_log_of_a_quiet_cluster_is_purged() {
    let mut world = World::new(1).await;
    (world.segment_events, world.snapshot_every, world.keep) = (1_000, 10, 0);
    world.form().await;
    for _ in 0..60 {
        world.tick(1).await;
    }
    let log = world.disks[&1].log();
    until("a purge", || log.state().unwrap().purged.is_some_and(|purged| purged.index >= 30)).await;
}

/// Both nodes run on this test's one thread, which would stand still with the disk.
#[test]
fn entries_are_committed_while_the_row_store_stands_still() {
    let background =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        let mut world = World::new(2).await;
        (world.segment_events, world.snapshot_every, world.keep) = (5, 20, 10);
        world.background = Background::on(background.handle().clone());
        let rows = Watched::of(&mut world);
        world.form().await;
        world.join(2).await;
        rows.is_stuck.store(true, Ordering::SeqCst);
        events(&mut world, 50).await;
        until("somebody waits for the disk", || rows.waits.load(Ordering::SeqCst) > 0).await;
        rows.is_stuck.store(false, Ordering::SeqCst);
        until("the segments follow", || world.handle(1).audit_segments().0 >= 10).await;
    });
}
