//! Bounds the work of a call that can be counted without a clock, from its decision to its applied completion. Each bound is
//! about a tenth above today's count, so that a slowdown is a decision.

use futures_util::future::join_all;
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::model::{Constraints, Measure};
use only1mcp_enforcer::ClusterPort as _;

use crate::world::{World, budget, grant};

const ROUNDS: u64 = 100;

/// For 100 calls.
#[derive(Debug)]
struct Counts {
    allocations: u64,
    log_entries: u64,
    journal_syncs: u64,
    /// The log gets the same records.
    journal_bytes: u64,
}

async fn call_in_rounds(world: &World, clients: u64) {
    for _ in 0..ROUNDS {
        let call = async |_| {
            let admitted = world.admit().await.unwrap();
            admitted.sealed().await.unwrap();
            admitted.complete(CallOutcome::Success, Digest([6; 32]), 1).await.unwrap();
        };
        join_all((0..clients).map(call)).await;
    }
}

/// Allocations are counted per thread, so the runtime has only one.
fn counts(clients: u64) -> Counts {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    let world = runtime.block_on(World::new(|state| {
        grant(state, "a", Constraints::default());
        budget(state, "calls", Measure::Calls, 1_000_000, true);
    }));
    runtime.block_on(call_in_rounds(&world, clients));
    let totals = || [world.cluster.state().last_applied, world.copy_journal().0, world.journaled_bytes()];
    let before = totals();
    let allocations =
        allocation_counter::measure(|| runtime.block_on(call_in_rounds(&world, clients))).count_total;
    let [log_entries, journal_syncs, journal_bytes] =
        [0, 1, 2].map(|at| (totals()[at] - before[at]) / clients);
    Counts { allocations: allocations / clients, log_entries, journal_syncs, journal_bytes }
}

#[test]
fn lone_call_takes_one_entry_and_one_sync() {
    let counts = counts(1);
    assert!(counts.log_entries <= 105 && counts.journal_syncs <= 105, "{counts:?}");
    assert!(counts.allocations <= 11_000 && counts.journal_bytes <= 37_000, "{counts:?}");
}

#[test]
fn concurrent_calls_share_entries_and_syncs() {
    let counts = counts(16);
    assert!(counts.log_entries <= 7 && counts.journal_syncs <= 7, "{counts:?}");
    assert!(counts.allocations <= 6_600 && counts.journal_bytes <= 35_000, "{counts:?}");
}
