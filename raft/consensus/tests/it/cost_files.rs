//! Cost records move from rows into cost files. None is lost or repeated: not by an upgrade, a crash, a snapshot or damage.

use futures_util::StreamExt as _;
use only1mcp_consensus::Handle;
use only1mcp_domain::command::{Command, RecordCommand, Via};
use only1mcp_domain::ids::{AuditIndex, NodeId, TenantId};
use only1mcp_domain::limits::{COST_RETENTION_DAYS_MIN, RELEASE_17, RELEASE_36};
use only1mcp_domain::model::{RetentionDays, Tenant, TenantStatus};
use only1mcp_domain::row::Table;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::image::decode_frame;
use only1mcp_proto::snapshot::frame::Part;
use only1mcp_storage::Fault;
use only1mcp_storage::blob::BlobKind;

use crate::retention::{add_droppable_event, propose, until, wait_until_closed};
use crate::spender::{Spender, cost_rows, files_of_kind, read_costs};
use crate::world::{World, soon};

const SEGMENT: usize = 8;

async fn cluster(nodes: u64, level: u32) -> (World, Spender) {
    let mut world = World::new(nodes).await;
    (world.segment_events, world.snapshot_every, world.keep, world.level) = (SEGMENT, 10, 2, level);
    world.form().await;
    let spender = Spender::start(&mut world).await;
    (world, spender)
}

async fn finish_upgrade(world: &mut World) {
    world.set(1, |settings| settings.feature_level = RELEASE_36).await;
}

async fn wait_until_moved(world: &World, id: u64) {
    let handle = world.handle(id);
    until("only the open segment has cost rows", || {
        handle.history().costs_in_rows == 0 && cost_rows(world, id) < SEGMENT
    })
    .await;
}

/// Returns the number of cost records in a new snapshot's rows.
async fn cost_rows_in_snapshot(handle: &Handle) -> usize {
    let image = handle.state_image(handle.state().last_applied, soon()).await.unwrap();
    let count = |frame| match decode_frame(0, &frame).unwrap() {
        Part::Rows(rows) => rows.rows.iter().filter(|row| row.key[0] == Table::Costs.number()).count(),
        _ => 0,
    };
    image.frames.map(|frame| count(frame.unwrap())).collect::<Vec<_>>().await.into_iter().sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn records_leave_rows_and_snapshots_and_reach_a_new_node() {
    let (mut world, mut spender) = cluster(2, RELEASE_36).await;
    spender.spend(&mut world, 30).await;
    spender.assert_complete(&world.handle(1)).await;
    wait_until_closed(&world, 1).await;
    wait_until_moved(&world, 1).await;
    assert!(cost_rows_in_snapshot(&world.handle(1)).await < SEGMENT);

    world.join(2).await;
    spender.spend(&mut world, 5).await;
    world.agree(&[1, 2]).await;
    wait_until_closed(&world, 2).await;
    spender.assert_complete(&world.handle(2)).await;
    let files = |id| files_of_kind(&world, id, Some(BlobKind::Costs));
    assert!(files(1).len() > 10);
    assert_eq!(files(1), files(2), "every node writes the same files");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_period_has_the_same_records_in_files_as_in_rows() {
    let (mut world, mut spender) = cluster(1, RELEASE_17).await;
    let (start, acme) = (world.now_ms, TenantId::new("acme").unwrap());
    spender.spend(&mut world, 20).await;
    let (handle, end) = (world.handle(1), world.now_ms + 1);
    let periods = async || {
        let mut found = Vec::new();
        for (from, to) in (start..=end).flat_map(|from| (start..=end).map(move |to| (from, to))) {
            found.push(read_costs(&handle, &acme, TimestampMs(from), TimestampMs(to)).await.unwrap());
        }
        found
    };
    let from_rows = periods().await;
    assert_eq!(from_rows.iter().map(Vec::len).max(), Some(20));
    assert!(files_of_kind(&world, 1, Some(BlobKind::Costs)).is_empty(), "the old release needs the rows");
    finish_upgrade(&mut world).await;
    wait_until_moved(&world, 1).await;
    assert_eq!(periods().await, from_rows);
}

/// The disk fails at the first write of the migration, then at the second, and so on. Power is lost each time.
// INVARIANT: P1, P6
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_the_migration_survives_a_crash_at_every_write() {
    let (mut world, mut spender) = cluster(1, RELEASE_17).await;
    spender.spend(&mut world, 8).await;
    wait_until_closed(&world, 1).await;
    world.handle(1).snapshot_now().await.unwrap();
    let disk = world.disks[&1].clone();
    let before_upgrade = disk.copy().unwrap();
    let mut interrupted = 0;
    for writes in 0.. {
        world.power_loss(1, writes).await;
        disk.put_back(before_upgrade.clone());
        world.start(1).await;
        world.tick(1).await;
        let mut settings = world.handle(1).state().cluster.as_ref().unwrap().settings.value.clone();
        settings.feature_level = RELEASE_36;
        let upgrade = world.entry(Command::SetSettings { settings, if_revision: None }, Via::ApiKey);
        disk.fail_after(writes, Fault::Io);
        let handle = world.handle(1);
        let committed = handle.propose(upgrade, soon()).await.is_ok();
        let is_done = || committed && handle.history().costs_in_rows == 0;
        until("the migration ends or the disk fails", || is_done() || disk.has_failed()).await;
        if !disk.has_failed() {
            break;
        }
        interrupted += u32::from(committed);
        world.power_loss(1, writes).await;
        disk.heal();
        world.start(1).await;
        world.tick(1).await;
        spender.assert_complete(&world.handle(1)).await;
        finish_upgrade(&mut world).await;
        wait_until_moved(&world, 1).await;
        spender.assert_complete(&world.handle(1)).await;
    }
    assert!(interrupted >= 6, "{interrupted}");
}

/// The snapshot names no cost file, and its rows are read only after all records have moved.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_keeps_the_records_that_move_while_it_is_sent() {
    let (mut world, mut spender) = cluster(1, RELEASE_17).await;
    spender.spend(&mut world, 20).await;
    wait_until_closed(&world, 1).await;
    let (handle, calls) = (world.handle(1), spender.calls());
    let mut frames = handle.state_image(handle.state().last_applied, soon()).await.unwrap().frames;
    frames.next().await.unwrap().unwrap();
    finish_upgrade(&mut world).await;
    spender.spend(&mut world, 10).await;
    until("the records have moved", || handle.history().costs_in_rows == 0).await;
    let mut sent = 0;
    while let Some(frame) = frames.next().await {
        if let Part::Rows(rows) = decode_frame(0, &frame.unwrap()).unwrap() {
            sent += rows.rows.iter().filter(|row| row.key[0] == Table::Costs.number()).count() as u64;
        }
    }
    assert_eq!(sent, calls);
    spender.spend(&mut world, 3).await;
    wait_until_moved(&world, 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_file_is_an_error_until_it_is_fetched_again() {
    let (mut world, mut spender) = cluster(2, RELEASE_36).await;
    world.join(2).await;
    spender.spend(&mut world, 10).await;
    world.agree(&[1, 2]).await;
    wait_until_closed(&world, 2).await;
    world.disks[&2].corrupt_segment(&files_of_kind(&world, 2, Some(BlobKind::Costs))[0], 20);
    let (handle, acme) = (world.handle(2), TenantId::new("acme").unwrap());
    let error = read_costs(&handle, &acme, TimestampMs(0), TimestampMs(u64::MAX)).await.unwrap_err();
    assert_eq!(error.code(), "AUDIT_SEGMENT_DAMAGED");
    wait_until_closed(&world, 2).await;
    spender.assert_complete(&handle).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn expired_files_are_removed_and_later_records_stay() {
    let (mut world, mut spender) = cluster(1, RELEASE_36).await;
    let days = RetentionDays { costs: COST_RETENTION_DAYS_MIN, ..world.handle(1).state().retention.days };
    world.command(1, Command::SetRetention { days, if_revision: None }, Via::ApiKey).await;
    spender.spend(&mut world, 10).await;
    // Fills the open segment, so that no file has both old and new records.
    for _ in 0..SEGMENT {
        add_droppable_event(&mut world).await;
    }
    wait_until_closed(&world, 1).await;
    let (old_calls, old_files) = (spender.calls(), files_of_kind(&world, 1, Some(BlobKind::Costs)));
    world.pass_days(u64::from(COST_RETENTION_DAYS_MIN) + 1).await;
    spender.spend(&mut world, 10).await;
    until("the old files are removed", || {
        let files = files_of_kind(&world, 1, Some(BlobKind::Costs));
        !files.is_empty() && files.iter().all(|file| !old_files.contains(file))
    })
    .await;
    wait_until_closed(&world, 1).await;
    spender.assert_complete_from(&world.handle(1), old_calls + 1).await;
}

/// Node 2 rewrites its files, but fetches the successor of a damaged one. Node 3 joins afterwards.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_a_purge_removes_only_its_tenant_from_the_files_of_every_node() {
    let (mut world, mut spender) = cluster(3, RELEASE_36).await;
    world.join(2).await;
    let key = only1mcp_proofs::SigningKey::from_seed([1; 32]).public();
    world.command(1, Command::SetSigningKey { node: NodeId(1), key }, Via::Node(NodeId(1))).await;
    add_droppable_event(&mut world).await;
    spender.spend(&mut world, 10).await;
    let (leader, [acme, globex]) = (world.handle(1), ["acme", "globex"].map(|id| TenantId::new(id).unwrap()));
    let all = async |handle: &Handle, tenant: &TenantId| {
        read_costs(handle, tenant, TimestampMs(0), TimestampMs(u64::MAX)).await.unwrap()
    };
    let kept = all(&leader, &globex).await;
    let record = Tenant { id: acme.clone(), ..leader.state().tenants[&TenantId::system()].value.clone() };
    for command in [
        Command::Record(RecordCommand::CreateTenant(Box::new(record))),
        Command::SetTenantStatus { tenant: acme.clone(), status: TenantStatus::Closed, if_revision: None },
        Command::PurgeTenant { tenant: acme.clone() },
    ] {
        world.command(1, command, Via::ApiKey).await;
    }
    world.agree(&[1, 2]).await;
    wait_until_closed(&world, 2).await;
    assert_eq!((all(&leader, &acme).await.len(), kept.len()), (10, 10));

    let purges: Vec<_> = leader.state().purges_due().map(|(id, last)| (id.clone(), last)).collect();
    let (mut from, mut replaced) = (AuditIndex(1), Vec::new());
    while let Some(due) = leader.purge_due(&purges, from).await.unwrap() {
        from = AuditIndex(due.drop.last.0 + 1);
        if let Some(costs) = due.drop.costs {
            if replaced.is_empty() {
                world.disks[&2].corrupt_segment(&costs.from, 20);
            }
            replaced.push(costs.from);
        }
        propose(&mut world, due.drop).await;
    }
    world.join(3).await;
    world.agree(&[1, 2, 3]).await;
    let files = |id| files_of_kind(&world, id, Some(BlobKind::Costs));
    for id in 1..=3 {
        until("the files are replaced", || {
            files(id) == files(1) && !files(id).iter().any(|file| replaced.contains(file))
        })
        .await;
        wait_until_closed(&world, id).await;
        assert_eq!(all(&world.handle(id), &acme).await, []);
        assert_eq!(all(&world.handle(id), &globex).await, kept);
    }
}
