//! P5, P6: a disk that fills up. While space is low, the node refuses new work and says why. When the disk is full, it
//! ends, because it cannot store its answers. With free space it serves again.

use std::os::unix::fs::MetadataExt as _;

use serde_json::json;
use tokio::time::Instant;

use crate::cluster::eventually;
use crate::faults::disks::Disk;
use crate::faults::load::{Load, locally};
use crate::faults::oracle::{assert_consistent, exports};
use crate::faults::world::{SMALL, Setup, TENANT, World, run_scenario_with};
use crate::first_steps::Host;
use crate::sick_node::Single;

const DISK_BYTES: u64 = 192 << 20;
const LOW_BYTES: u64 = 32 << 20;
const WHY: &str = "is low on disk space";

async fn wait_disk_low(world: &World) {
    eventually("the node says that it is low on disk space", async || {
        world.readiness(SMALL).await.is_some_and(|(status, text)| status == 503 && text.contains(WHY))
    })
    .await;
}

async fn fill_disk(world: &mut World) {
    let key = world.developer(TENANT, "worker").await;
    let mut probe = world.client(SMALL, &key);
    assert_eq!(probe.initialize().await.status, 200);
    let load = Load::start(world, &key, 2).await;
    let others = world.others(SMALL);

    world.disk(SMALL).fill(LOW_BYTES * 3 / 4);
    wait_disk_low(world).await;
    let answer = probe.call("demo__echo", json!({"text": "x"})).await;
    assert_eq!(answer.refusal(), Some("disk_low"), "{}", answer.answer);
    let refused =
        world.try_ctl(SMALL, &["principal", "create", "late", "--tenant", TENANT]).await.unwrap_err();
    assert!(refused.contains("DISK_LOW"), "{refused}");
    let since = Instant::now();
    for other in &others {
        load.sealed(*other, since, 20).await;
    }
    assert_ne!(world.leader_of(&others).await, SMALL, "a node without disk space does not lead");
    world.disk(SMALL).free_up();
    let since = Instant::now();
    world.wait_ready(SMALL).await;
    load.sealed(SMALL, since, 5).await;

    // Keep the disk full, even when the node frees space, until a necessary write fails.
    let full_at = Instant::now();
    eventually("the node ends", async || {
        if world.is_running(SMALL) {
            world.disk(SMALL).fill(0);
        }
        !world.is_running(SMALL)
    })
    .await;
    let how = world.wait_ended(SMALL).await;
    assert!(!how.success(), "it ended with success");
    let log = world.log(SMALL);
    assert!(log.contains("No space left on device"), "the node does not log why it ended");
    for other in &others {
        load.sealed(*other, full_at, 20).await;
    }
    // Without space the node does not serve, and does no harm.
    world.spawn(SMALL);
    eventually("it does not serve", async || !world.is_running(SMALL) || !world.is_ready(SMALL).await).await;
    if world.is_running(SMALL) {
        world.kill(SMALL);
    } else {
        world.wait_ended(SMALL).await;
    }

    world.disk(SMALL).free_up();
    let since = Instant::now();
    world.spawn(SMALL);
    world.wait_ready(SMALL).await;
    load.sealed(SMALL, since, 10).await;
    let replies = load.end().await;
    for refused in replies.iter().filter(|reply| reply.node != SMALL) {
        assert!(refused.result.is_ok(), "another node refused: {:?}", refused.result.as_ref().err());
    }
    for refused in replies.iter().filter_map(|reply| reply.result.as_ref().err()) {
        // The node may refuse for these reasons before it ends.
        assert!(
            ["disk_low", "stale", "audit_unavailable", "draining", "node_leaving"]
                .contains(&refused.as_str()),
            "{refused}"
        );
    }
    assert_consistent(world, &replies).await;
    assert!(exports(world).await[0].refusals("disk_low") > 0);
}

#[test]
#[ignore = "needs root: cargo xtask test --faults"]
fn faults_full_disk_stops_its_node_without_data_loss() {
    let setup = Setup { small_disk: Some((DISK_BYTES, LOW_BYTES)), ..Setup::default() };
    run_scenario_with(12, setup, async |world| locally(fill_disk(world)).await);
}

#[tokio::test]
#[ignore = "needs root: cargo xtask test --faults"]
async fn faults_few_inodes_are_reported_and_allow_a_restart_and_a_backup() {
    let (host, mount) = (Host::new(27_755).await, tempfile::tempdir().unwrap());
    let disk = Disk::small(mount.path(), 1 << 30);
    std::os::unix::fs::symlink(mount.path(), host.path("data")).unwrap();
    let mut node = Single::form(host).await;
    (0..1_000).for_each(|number| std::fs::write(mount.path().join(format!("filler-{number}")), "").unwrap());
    disk.limit_inodes(100);
    node.shows("/health/ready", "inodes are free").await;
    node.host.kill();
    node.host.start();
    node.shows("/health", "\"serving\"").await;
    node.ctl(&format!("backup create --to {} --plaintext", node.host.text("backups"))).await;
    disk.limit_inodes(10_000);
    node.host.is_ready().await;
}

#[tokio::test]
#[ignore = "needs root: cargo xtask test --faults"]
async fn faults_node_starts_on_a_full_volume_and_accepts_the_remedies() {
    let (host, mount) = (Host::new(27_765).await, tempfile::tempdir().unwrap());
    let disk = Disk::small(mount.path(), 400 << 20);
    std::os::unix::fs::symlink(mount.path(), host.path("data")).unwrap();
    host.configure("node-1", "disk_low_bytes: 134217728\n");
    let mut node = Single::form(host).await;
    (0..1_000).for_each(|number| std::fs::write(mount.path().join(format!("filler-{number}")), "").unwrap());
    let reserve = mount.path().join("disk-reserve/space");
    for (lacks_inodes, days) in [(false, 400), (true, 401)] {
        eventually("space is reserved", async || {
            reserve.metadata().is_ok_and(|file| file.blocks() * 512 >= 64 << 20)
        })
        .await;
        node.host.kill();
        if lacks_inodes {
            disk.limit_inodes(0)
        } else {
            disk.fill(0)
        }
        node.host.with_config(&["serve", "--check"]).await.unwrap();
        node.host.start();
        node.shows("/health", "\"serving\"").await;
        node.shows("/health/ready", WHY).await;
        node.ctl(&format!("backup create --to {} --plaintext", node.host.text("backups"))).await;
        node.ctl(&format!("audit retention set authentication={days} --allow-shorter-retention")).await;
        node.ctl("audit retention run").await;
        assert!(!reserve.exists());
        if lacks_inodes {
            disk.limit_inodes(10_000)
        } else {
            disk.free_up()
        }
        node.host.is_ready().await;
    }
}
