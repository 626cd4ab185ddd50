//! P3, P6: all nodes lose power at once, and every disk loses its unsynced data. No answered call may be lost. The
//! disks are files, to which the kernel writes only what a program synced.

use std::io::Write as _;

use tokio::time::Instant;

use crate::faults::failover::number_from;
use crate::faults::load::{Load, locally};
use crate::faults::oracle::{assert_consistent, exports};
use crate::faults::world::{Setup, TENANT, World, run_scenario_with};

/// Set by a soak: how often the power fails.
const CUTS: &str = "ONLY1MCP_SOAK_POWER_CUTS";
const CUTS_SHORT: u64 = 2;

/// Writes a file without syncing it. It must be lost, which shows that the disk does lose unsynced data.
fn write_unsynced(world: &World, number: usize, cut: u64) -> std::path::PathBuf {
    let path = world.path(&format!("node-{number}/unsynced-{cut}"));
    std::fs::File::create(&path).unwrap().write_all(&[7; 4_096]).unwrap();
    path
}

async fn fail_power(world: &mut World) {
    let key = world.developer(TENANT, "worker").await;
    let mut replies = Vec::new();
    let cuts = number_from(CUTS).unwrap_or(CUTS_SHORT);
    for cut in 1..=cuts {
        let load = Load::start(world, &key, 4).await;
        let since = Instant::now();
        for number in 1..=world.size() {
            load.sealed(number, since, 20).await;
        }
        let unsynced: Vec<_> = (1..=world.size()).map(|number| write_unsynced(world, number, cut)).collect();
        // Pause all nodes first, so that the snapshots of their disks are of the same moment.
        for number in 1..=world.size() {
            world.pause(number).await;
        }
        let snapshots_at = Instant::now();
        for number in 1..=world.size() {
            world.disk(number).take_snapshot();
        }
        for number in 1..=world.size() {
            world.kill(number);
            world.disk(number).restore_snapshot();
        }
        for file in &unsynced {
            let kept = std::fs::read(file).unwrap_or_default();
            assert!(kept.iter().all(|byte| *byte == 0), "this disk kept unsynced data: {}", file.display());
        }
        eprintln!("power cut {cut}: snapshots of all disks took {:?}", snapshots_at.elapsed());
        let back_at = Instant::now();
        for number in 1..=world.size() {
            world.spawn(number);
        }
        for number in 1..=world.size() {
            world.wait_ready(number).await;
            load.sealed(number, back_at, 5).await;
        }
        replies.extend(load.end().await);
        // Each check reads the whole history, so it also finds a loss from an earlier cut.
        if cut.is_power_of_two() || cut == cuts {
            assert_consistent(world, &replies).await;
        }
    }
    // INVARIANT: P3 (every admission has a completion, even if its outcome is unknown)
    for export in exports(world).await {
        let completions = export.completions();
        let open: Vec<&str> =
            export.admissions().into_keys().filter(|call| !completions.contains_key(call)).collect();
        assert!(open.is_empty(), "calls without a completion: {open:?}");
    }
}

#[test]
#[ignore = "needs root, and long: cargo xtask soak --faults"]
fn faults_soak_power_loss_of_all_nodes_loses_no_answer() {
    let setup = Setup { forgetful: true, ..Setup::default() };
    run_scenario_with(13, setup, async |world| locally(fail_power(world)).await);
}

/// A single node has no journal, and applies its entries while they are being synced.
#[test]
#[ignore = "needs root, and long: cargo xtask soak --faults"]
fn faults_soak_power_loss_of_a_single_node_loses_no_answer() {
    let setup = Setup { forgetful: true, single_node: true, ..Setup::default() };
    run_scenario_with(18, setup, async |world| locally(fail_power(world)).await);
}
