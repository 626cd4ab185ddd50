//! Measures what a snapshot and a join cost, depending on the length of the audit history. The goal is a constant cost.
//! The results are printed and not judged. Segments are reported separately, because a joiner fetches them while it
//! already takes part.
//!
//! Histories of up to a million events are made by the cluster, in batches as nodes make them. A longer one is
//! written by the code that closes segments, into the directory of a stopped node. The number of events after the last
//! segment is always the same, so only the closed history differs.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::StreamExt as _;
use only1mcp_consensus::Handle;
use only1mcp_domain::activity::{Batch, NoticeKind, Record};
use only1mcp_domain::audit::{ChainHead, ChainedEvent};
use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::ids::{AuditIndex, Digest, Incarnation, NodeId};
use only1mcp_domain::limits::SEGMENT_EVENTS;
use only1mcp_domain::outcome::Outcome;
use only1mcp_domain::row::{RowKey, RowValue, Table};
use only1mcp_proto::codec::{decode_row, encode_row};
use only1mcp_proto::snapshot as wire;
use only1mcp_storage::{
    Engine as _, FileSegments, Rows, SegmentCheck, SegmentCopy, SegmentDraft, SegmentName, SegmentWriter,
    SledEngine,
};
use prost::Message as _;
use tokio::time::{Instant, sleep};

use crate::world::World;

/// The variable with the numbers of events, separated by commas. Those marked `w` are written by the closing code.
const PASTS: &str = "ONLY1MCP_JOIN_EVENTS";
const PASTS_SHORT: &str = "40000,40000w";
/// Events after the last segment.
const OPEN: u64 = 10_000;
const BATCH: u64 = 500;
/// About as long as the details of a call.
const DETAIL_BYTES: usize = 160;
const PATIENCE: Duration = Duration::from_secs(3_600);
/// Commits that are timed one at a time before the node joins.
const QUIET: usize = 50;

fn segment() -> u64 {
    u64::try_from(SEGMENT_EVENTS).unwrap()
}

/// Rounds `events` up, so that exactly `OPEN` events follow the last segment.
fn rounded(events: u64) -> u64 {
    events.saturating_sub(OPEN).next_multiple_of(segment()) + OPEN
}

/// A distant deadline: debug builds on busy machines are slow, and the times are not judged.
fn distant_deadline() -> Instant {
    Instant::now() + PATIENCE
}

async fn until(what: &str, mut done: impl FnMut() -> bool) {
    let deadline = distant_deadline();
    while !done() {
        assert!(Instant::now() < deadline, "timed out: {what}");
        sleep(Duration::from_millis(5)).await;
    }
}

async fn world(directory: &Path) -> World {
    let mut world = World::new(2).await;
    world.segment_events = SEGMENT_EVENTS;
    (world.snapshot_every, world.keep) = (100, 20);
    world.directories = [1, 2].map(|id| (id, directory.join(format!("n{id}")))).into();
    world.form().await;
    world
}

/// Proposes batches of one node until the chain has `events` events.
async fn write_through_cluster(world: &mut World, events: u64) {
    let node = NodeId(1);
    let opened = world.command(1, Command::OpenIncarnation { node }, Via::Node(node)).await;
    let Outcome::IncarnationOpened { incarnation: Incarnation(life), .. } = opened else {
        panic!("{opened:?}")
    };
    let mut sequence = 0;
    loop {
        let left = events - world.handle(1).state().chain.index.0;
        if left == 0 {
            return;
        }
        sequence += 1;
        let notice = |number| Record::NodeNotice {
            kind: NoticeKind::Alarm,
            detail: format!("{number:0width$}", width = DETAIL_BYTES),
        };
        let mut digest = [7; 32];
        digest[..8].copy_from_slice(&u64::to_be_bytes(sequence));
        let records = (0..left.min(BATCH)).map(notice).collect();
        let batch = Batch { node, incarnation: Incarnation(life), sequence, digest: Digest(digest), records };
        world.command(1, Command::Activity(batch), Via::Node(node)).await;
    }
}

/// Yields the next events of a chain: first those that are rows already, then copies of the last one.
struct Events {
    head: ChainHead,
    rows: std::collections::VecDeque<ChainedEvent>,
    template: Vec<u8>,
}

impl Events {
    fn next(&mut self) -> ChainedEvent {
        match self.rows.pop_front() {
            Some(event) => {
                self.head = ChainHead { index: event.index, hash: event.hash };
                event
            }
            None => self.head.append(self.template.clone()),
        }
    }
}

/// Writes a segment in two passes, as the closing code does, and returns its name.
fn seal(files: &FileSegments, events: &mut Events) -> SegmentName {
    let (after, template, rows) = (events.head, events.template.clone(), events.rows.clone());
    let mut draft = SegmentDraft::after(after, SEGMENT_EVENTS).unwrap();
    (0..SEGMENT_EVENTS).for_each(|_| draft.add(&events.next()).unwrap());
    let mut writer = SegmentWriter::begin(files, draft.finish().unwrap()).unwrap();
    let mut again = Events { head: after, rows, template };
    (0..SEGMENT_EVENTS).for_each(|_| writer.add(&again.next()).unwrap());
    let name = writer.finish().unwrap();
    let mut check = SegmentCheck::of(name, after.hash, SegmentCopy::Whole);
    while check.step(files).unwrap().is_none() {}
    name
}

/// Encodes a segment's row as `only1mcp-consensus` stores it in table 0.
fn segment_row(name: &SegmentName) -> (Vec<u8>, Option<Vec<u8>>) {
    let key = [&[0, b's'][..], &name.first.0.to_be_bytes()].concat();
    let row = wire::Segment {
        first: name.first.0,
        last: name.last.0,
        address: bytes::Bytes::copy_from_slice(&name.address.0),
        bytes: name.bytes,
        hash: bytes::Bytes::copy_from_slice(&name.hash.0),
    };
    (key, Some(row.encode_to_vec()))
}

/// Writes a history into the directory of a stopped node: full segments, then rows, and the head of the chain.
fn write_past(directory: &Path, events: u64) {
    let engine = loop {
        // A task of the stopped node may still hold the database for a moment.
        match SledEngine::open(directory.join("state")) {
            Ok(engine) => break engine,
            Err(_) => std::thread::sleep(Duration::from_millis(50)),
        }
    };
    let files = FileSegments::open(directory.join("segments")).unwrap();
    let audit = |(key, value): (Vec<u8>, Vec<u8>)| match decode_row(Table::Audit, &value).unwrap() {
        RowValue::Audit(event) => (key, event),
        _ => panic!("no event"),
    };
    let last = RowKey::audit(AuditIndex(u64::MAX)).0;
    let found = engine.scan(&RowKey::audit(AuditIndex(1)).0, &last, SEGMENT_EVENTS).unwrap();
    let (mut changes, mut rows) = (Rows::new(), std::collections::VecDeque::new());
    for (key, event) in found.into_iter().map(audit) {
        changes.push((key, None));
        rows.push_back(event);
    }
    let template = rows.back().unwrap().bytes.clone();
    let mut next = Events { head: ChainHead::default(), rows, template };
    for _ in 0..events / segment() {
        changes.push(segment_row(&seal(&files, &mut next)));
    }
    engine.write(changes, true).unwrap();
    while next.head.index.0 < events {
        let mut page = Rows::new();
        for _ in 0..(events - next.head.index.0).min(BATCH) {
            let event = next.next();
            page.push((RowKey::audit(event.index).0, Some(encode_row(&RowValue::Audit(event)))));
        }
        engine.write(page, false).unwrap();
    }
    let key = RowKey::head();
    let value = engine.get(&key.0).unwrap().unwrap();
    let RowValue::Head(mut head) = decode_row(Table::Meta, &value).unwrap() else { panic!("no head") };
    (head.chain_index, head.chain_hash) = (next.head.index.0, next.head.hash);
    engine.write(vec![(key.0, Some(encode_row(&RowValue::Head(head))))], true).unwrap();
}

/// Commits entries one at a time on a node until it is stopped, and measures each.
struct Commits {
    stop: Arc<AtomicBool>,
    task: tokio::task::JoinHandle<Vec<Duration>>,
}

impl Commits {
    fn start(handle: Handle, entry: only1mcp_domain::command::Entry, count: usize) -> Self {
        let stop = Arc::<AtomicBool>::default();
        let task = tokio::spawn({
            let stop = stop.clone();
            async move {
                let mut times = Vec::new();
                while times.len() < count && !stop.load(Ordering::Relaxed) {
                    let began = Instant::now();
                    handle.propose(entry.clone(), distant_deadline()).await.unwrap();
                    times.push(began.elapsed());
                    sleep(Duration::from_millis(20)).await;
                }
                times.sort();
                times
            }
        });
        Self { stop, task }
    }

    /// Stops, and returns the median and the slowest. Units: milliseconds.
    async fn end(self) -> String {
        self.stop.store(true, Ordering::Relaxed);
        median_and_slowest(self.task.await.unwrap())
    }
}

fn median_and_slowest(times: Vec<Duration>) -> String {
    format!("{:.1} / {:.0}", ms(times[times.len() / 2]), ms(times[times.len() - 1]))
}

/// Returns the CPU time of this process, which runs all nodes. Units: milliseconds.
fn cpu_ms() -> u64 {
    // The fields after the name in parentheses. Two of them count user and system time, in hundredths of a second.
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let fields = stat.rsplit(") ").next().unwrap_or_default();
    let ticks = fields.split(' ').skip(11).take(2).filter_map(|field| field.parse::<u64>().ok());
    ticks.sum::<u64>() * 10
}

fn ms(time: Duration) -> f64 {
    time.as_secs_f64() * 1_000.0
}

async fn wait_for_segments(world: &World, id: u64) {
    let handle = world.handle(id);
    let events = handle.state().chain.index.0;
    let full = usize::try_from(events / segment()).unwrap();
    until("all segments are sealed and on this node", || handle.audit_segments() == (full, 0)).await;
}

async fn wait_for_tree(world: &World, id: u64) {
    let handle = world.handle(id);
    until("the tree covers the chain", || *handle.tree().size().borrow() == handle.state().chain.index.0)
        .await;
}

/// Measures a snapshot and a join, and returns a row of the table.
async fn join(world: &mut World, events: u64, how: &str) -> String {
    let handle = world.handle(1);
    // Once the log is purged, a joining node needs a snapshot.
    while handle.status().purged == 0 || handle.status().purged + 200 < handle.status().last_log {
        world.tick(1).await;
    }
    wait_for_segments(world, 1).await;
    wait_for_tree(world, 1).await;
    assert_eq!(handle.state().chain.index.0, events);

    let applied = *handle.applied().borrow();
    let began = Instant::now();
    let mut image = handle.state_image(applied, distant_deadline()).await.unwrap();
    let point = began.elapsed();
    let (mut bytes, mut frames) = (0, 0);
    while let Some(frame) = image.frames.next().await {
        (bytes, frames) = (bytes + frame.unwrap().len(), frames + 1);
    }
    let streamed = began.elapsed() - point;

    // Entries that add no audit event.
    let node = NodeId(1);
    let tick = world.entry(Command::Tick { node }, Via::Node(node));
    let quiet = Commits::start(handle.clone(), tick.clone(), QUIET).task.await.unwrap();
    world.register(2).await;
    let commits = Commits::start(handle.clone(), tick, usize::MAX);
    let (began, worked) = (Instant::now(), cpu_ms());
    world.start(2).await;
    handle.add_learner(NodeId(2), distant_deadline()).await.unwrap();
    let index = handle.read_index(distant_deadline()).await.unwrap();
    world.handle(2).wait_applied(index, distant_deadline()).await.unwrap();
    let (joined, worked) = (began.elapsed(), cpu_ms() - worked);
    let busy = commits.end().await;
    wait_for_segments(world, 2).await;
    let whole = began.elapsed();
    wait_for_tree(world, 2).await;
    let tree = began.elapsed();
    world.agree(&[1, 2]).await;
    let fetched: u64 = std::fs::read_dir(world.directories[&2].join("segments"))
        .unwrap()
        .map(|file| file.unwrap().metadata().unwrap().len())
        .sum();
    format!(
        "| {events} {how} | {:.1} | {} KiB in {frames} frames | {:.0} | **{:.0}** | {worked} | {} | {busy} | {} in {} MiB, {:.1} s | {:.1} s |",
        ms(point),
        bytes >> 10,
        ms(streamed),
        ms(joined),
        median_and_slowest(quiet),
        events / segment(),
        fetched >> 20,
        whole.as_secs_f64(),
        tree.as_secs_f64()
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "minutes: cargo xtask soak --join"]
async fn what_a_join_costs_by_how_long_the_past_is() {
    let pasts = std::env::var(PASTS).unwrap_or_else(|_| PASTS_SHORT.to_owned());
    for past in pasts.split(',') {
        let (number, written) = past.strip_suffix('w').map_or((past, false), |number| (number, true));
        let events = rounded(number.parse().unwrap());
        let directory = tempfile::tempdir().unwrap();
        let mut world = world(directory.path()).await;
        let began = Instant::now();
        if written {
            // Makes events for the written ones to copy.
            write_through_cluster(&mut world, 100).await;
            world.kill(1).await;
            let path = world.directories[&1].clone();
            tokio::task::spawn_blocking(move || write_past(&path, events)).await.unwrap();
            world.start(1).await;
            world.wait_leader(&[1]).await;
        } else {
            // Registering the joiner leaves two events.
            write_through_cluster(&mut world, events).await;
        }
        eprintln!("{events} events were made in {:?}", began.elapsed());
        let row = join(&mut world, events, if written { "(written)" } else { "" }).await;
        println!("join: {row}");
        for id in [1, 2] {
            world.kill(id).await;
        }
    }
}
