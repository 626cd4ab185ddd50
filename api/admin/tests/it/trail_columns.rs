//! The tables that are read from the trail's columns equal those computed from its events, with and without files.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use only1mcp_cluster::{Encrypting, NoEncryption, Opened, PersonalPort, WrappedGenerationKey};
use only1mcp_domain::State;
use only1mcp_domain::activity::Caller;
use only1mcp_domain::audit::{DropRule, RetentionClass};
use only1mcp_domain::command::Entry;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::erasable::Erasable;
use only1mcp_domain::ids::{AuditIndex, Digest, PrincipalId, TenantId};
use only1mcp_domain::model::{
    AppliedDrop, ClockRewind, EncryptedSlot, PayloadDrop, Rewinds, SlotPart, Tags, Upstream,
};
use only1mcp_domain::time::TimestampMs;
use parking_lot::Mutex;
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Channel, Server};

use crate::generated_trail::{Cells, SECRET, expected_rows, generate, time_of};
use crate::memory_indexes::SEGMENT_EVENTS;
use crate::sql::run;
use crate::world::World;

const SEGMENTS: usize = 8;
const LAST: u64 = SEGMENTS as u64 * SEGMENT_EVENTS + 25;
const ALWAYS: Range<u64> = 0..u64::MAX;
const ONLY_IN_EVENTS: [&str; 9] = [
    "request_id",
    "ip_address",
    "user_agent",
    "geo_location",
    "before_state",
    "after_state",
    "diff",
    "details",
    "hash",
];

async fn world(seed: u64) -> World {
    let world = World::new().await;
    generate(&world, seed, LAST);
    world
}

/// Runs the builder until there are so many files, none of them empty.
pub async fn maintain(world: &World, files: usize) {
    let task = tokio::spawn(only1mcp_admin::maintain_audit_columns(world.ports.clone()));
    let is_done = || {
        let stored = world.memory.totals.stored.lock();
        stored.len() == files && stored.values().all(|file| !file.is_empty())
    };
    let wait = async {
        while !is_done() {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), wait).await.unwrap();
    task.abort();
}

fn files_hold(world: &World, text: &str) -> bool {
    world.memory.totals.stored.lock().values().any(|file| String::from_utf8_lossy(file).contains(text))
}

pub fn take_segments_read(world: &World) -> BTreeSet<u64> {
    std::mem::take(&mut *world.memory.indexes.segments_read.lock())
}

fn stored_names(table: &str) -> Vec<&'static str> {
    let names = only1mcp_tables::table(table).unwrap().columns.iter().map(|column| column.name);
    names.filter(|name| !ONLY_IN_EVENTS.contains(name)).collect()
}

/// Compares one scan with `rows`. With `first`, its first column must have that text, which the engine checks again.
async fn compare(
    world: &World,
    (table, rows): &(&str, Vec<Cells>),
    names: &[&str],
    period: Range<u64>,
    first: Option<&str>,
) {
    let condition = first.map(|text| format!(" {}={text}", names[0])).unwrap_or_default();
    let query = format!("scan {table} {} {} {}{condition}", names.join(","), period.start, period.end);
    let within = rows.iter().filter(|row| period.contains(&row["timestamp"].parse().unwrap()));
    let line = |row: &Cells| names.iter().map(|name| row[*name].as_str()).collect::<Vec<_>>().join(" ");
    let mut both: [Vec<String>; 2] = [run(world, world.key("acme/admin"), &query).await.unwrap(), Vec::new()];
    both[1].extend(within.map(line));
    for lines in &mut both {
        lines.retain(|line| first.is_none() || line.split(' ').next() == first);
        lines.sort();
    }
    assert_eq!(both[0], both[1], "{query}");
}

async fn compare_all(world: &World, period: Range<u64>) {
    for table in &expected_rows(world) {
        compare(world, table, &stored_names(table.0), period.clone(), None).await;
    }
}

#[tokio::test]
async fn columns_equal_the_events_and_spare_reading_them() {
    let world = world(1).await;
    maintain(&world, SEGMENTS).await;
    compare_all(&world, ALWAYS).await;
    compare_all(&world, time_of(130)..time_of(210)).await;
    assert_eq!(take_segments_read(&world), [SEGMENTS as u64].into());
    assert!(files_hold(&world, "a__read") && !files_hold(&world, "patient-hash"));
}

#[tokio::test]
async fn extended_every_column_and_condition_with_all_some_and_no_files() {
    for (seed, kept) in [(2, 2), (3, 1), (4, 0)] {
        let world = world(seed).await;
        maintain(&world, SEGMENTS).await;
        let mut positions = 0..;
        world.memory.totals.stored.lock().retain(|_, _| positions.next().unwrap() % 2 < kept);
        let tables = expected_rows(&world);
        for table in &tables {
            let (names, row) = (stored_names(table.0), &table.1[table.1.len() / 2]);
            for name in &names {
                compare(&world, table, &[*name], ALWAYS, None).await;
                let text = Some(row[name].as_str()).filter(|text| *text != "-");
                compare(&world, table, &[&[*name], names.as_slice()].concat(), ALWAYS, text).await;
            }
        }
        let wide = [stored_names("audit_log"), ONLY_IN_EVENTS.into()].concat();
        compare(&world, &tables[1], &wide, ALWAYS, None).await;
        for has_index in [(|_| true) as fn(u64) -> bool, |_| false] {
            *world.memory.indexes.exists.lock() = has_index;
            for (from, to) in [(0, 81), (81, 120), (100, 104), (150, 330), (330, 900), (900, 990), (200, 100)]
            {
                compare_all(&world, time_of(from)..time_of(to)).await;
            }
        }
    }
}

#[tokio::test]
async fn extended_drops_take_effect_before_and_after_the_rewrite() {
    let acme = TenantId::new("acme").unwrap();
    let of = |class| DropRule { classes: vec![class], ..DropRule::default() };
    for rule in [
        of(RetentionClass::Default),
        of(RetentionClass::DataAccess),
        DropRule {
            held: vec![(acme.clone(), PrincipalId::new("ann").unwrap())],
            ..of(RetentionClass::Default)
        },
        DropRule { purged: vec![acme], ..DropRule::default() },
    ] {
        let world = world(5).await;
        maintain(&world, SEGMENTS).await;
        let before = expected_rows(&world);
        world.memory.indexes.delays_rewrites.store(true, SeqCst);
        for first in (1..5 * SEGMENT_EVENTS).step_by(SEGMENT_EVENTS as usize).map(AuditIndex) {
            let drop = PayloadDrop {
                first,
                last: AuditIndex(first.0 + SEGMENT_EVENTS - 1),
                number: 1,
                from: Digest::default(),
                address: Digest([2; 32]),
                bytes: 1,
                rule: rule.clone(),
                newest: TimestampMs(0),
                dropped: 1,
                digest: Digest::default(),
                costs: None,
            };
            world.memory.change(|state, _| {
                state.dropped.insert((first, 1), Arc::new(AppliedDrop { drop, record: AuditIndex(LAST) }));
            });
        }
        assert_ne!(expected_rows(&world), before);
        compare_all(&world, ALWAYS).await;
        maintain(&world, SEGMENTS - 5).await;
        world.memory.indexes.delays_rewrites.store(false, SeqCst);
        maintain(&world, SEGMENTS).await;
        take_segments_read(&world);
        compare_all(&world, ALWAYS).await;
        assert_eq!(take_segments_read(&world), [SEGMENTS as u64].into());
    }
}

#[tokio::test]
async fn extended_files_follow_rewinds_and_the_head() {
    let world = world(6).await;
    maintain(&world, SEGMENTS).await;
    let rewind = ClockRewind {
        index: AuditIndex(215),
        from: TimestampMs(time_of(215)),
        to: TimestampMs(time_of(100)),
    };
    world.memory.change(|state, _| state.clock.rewinds = Rewinds([rewind].into()));
    for period in [ALWAYS, time_of(100)..time_of(103), time_of(103)..time_of(230)] {
        compare_all(&world, period).await;
    }
    world.memory.change(|state, _| state.chain.index = AuditIndex(250));
    compare_all(&world, ALWAYS).await;
}

#[tokio::test]
async fn extended_archived_segments_keep_their_files_and_get_no_new_ones() {
    let world = world(7).await;
    maintain(&world, SEGMENTS).await;
    world.memory.indexes.archived.store(4, SeqCst);
    world.memory.totals.stored.lock().pop_first();
    world.memory.totals.stored.lock().values_mut().next_back().unwrap().clear();
    compare_all(&world, ALWAYS).await;
    assert_eq!(take_segments_read(&world), [0, 7, 8].into());
    maintain(&world, SEGMENTS - 1).await;
    compare_all(&world, ALWAYS).await;
    assert_eq!(take_segments_read(&world), [0, 8].into(), "the damaged file was rebuilt");
}

#[tokio::test]
async fn without_files_one_call_is_found_by_the_indexes() {
    let world = world(8).await;
    let [calls, ..] = expected_rows(&world);
    compare(&world, &calls, &["call_id", "outcome"], ALWAYS, Some(&calls.1[0]["call_id"])).await;
    assert!(take_segments_read(&world).len() <= 3);
}

#[tokio::test]
async fn extended_open_segment_is_decoded_once() {
    let world = World::new().await;
    world.memory.indexes.segment_events.store(3_000, SeqCst);
    generate(&world, 9, 2_048);
    for read in [1, 0] {
        compare_all(&world, ALWAYS).await;
        assert_eq!(take_segments_read(&world).len(), read);
    }
    generate(&world, 10, 3_100);
    maintain(&world, 1).await;
    compare_all(&world, ALWAYS).await;
}

/// Decrypts every erasable text to the same one.
pub struct Keys(pub Mutex<&'static str>);

impl PersonalPort for Keys {
    fn open_erasable(&self, _: &State, _: &TenantId, _: Erasable<'_>) -> String {
        self.0.lock().to_string()
    }

    fn seal(&self, _: &mut Caller) {}

    fn seal_entry<'a>(&'a self, entry: &'a mut Entry) -> Encrypting<'a> {
        NoEncryption.seal_entry(entry)
    }

    fn serves(&self, _: &State, _: &TenantId) -> Result<(), Reason> {
        Ok(())
    }

    fn attributes(&self, _: &State, _: &TenantId, _: &PrincipalId) -> Option<Tags> {
        None
    }

    fn open(&self, _: &State, _: SlotPart, _: &EncryptedSlot) -> Opened {
        Opened::Sealed
    }

    fn upstream(&self, _: &State, _: &Upstream) -> Option<Upstream> {
        None
    }

    fn wrap_generation_key(&self, state: &State, key: &str) -> Result<WrappedGenerationKey, String> {
        NoEncryption.wrap_generation_key(state, key)
    }
}

pub async fn serve_with(world: &mut World, keys: Arc<Keys>) {
    world.ports.personal = keys;
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    world.channel =
        Channel::from_shared(format!("http://{}", listener.local_addr().unwrap())).unwrap().connect_lazy();
    let routes = only1mcp_admin::routes(world.ports.clone()).unwrap();
    tokio::spawn(Server::builder().add_routes(routes).serve_with_incoming(TcpIncoming::from(listener)));
}

#[tokio::test]
async fn extended_erasure_and_residency_apply_to_existing_files() {
    let (mut world, keys) = (world(11).await, Arc::new(Keys(Mutex::new("diary"))));
    serve_with(&mut world, keys.clone()).await;
    maintain(&world, SEGMENTS).await;
    assert!(files_hold(&world, SECRET) && !files_hold(&world, "diary"));
    for shown in ["diary", "[sealed:eu]", "[erased]"] {
        *keys.0.lock() = shown;
        compare_all(&world, ALWAYS).await;
        let [calls, ..] = expected_rows(&world);
        assert!(calls.1.iter().any(|row| row["tool_name"] == shown && row["agent_session"].ends_with(shown)));
        compare(&world, &calls, &["tool_name", "call_id"], ALWAYS, Some(shown)).await;
    }
}
