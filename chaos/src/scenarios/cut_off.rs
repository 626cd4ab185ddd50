//! A node is partitioned, and its clocks fail at the same moment. It must stop admitting calls within its staleness
//! bound, refuse them as `stale`, and release no response meanwhile. The seed chooses the clock fault, and whether
//! the node is the leader.
//!
//! Source: `raft/enforcer/OVERVIEW.md`, "Freshness and revocation"; DESIGN, "The promises", P4.

use only1mcp_domain::decide::Reason;
use only1mcp_enforcer::Clock as _;

use crate::client::Job;
use crate::faults::Fault;
use crate::node::SYNC_MS_MAX;
use crate::registrar::STALENESS_MS_MAX;
use crate::scenarios::leases;
use crate::shared::locked;
use crate::world::World;

const SERVED_WITHIN_MS: u64 = 5_000;
/// The time from a partition until no earlier message is in flight.
const SLACK_MS: u64 = 20;
/// Long enough for the client to send several calls.
const PROBE_MS: u64 = 200;
const WALL_TIMES_FASTER: u64 = 100;
const STOOD_STILL_MS: u64 = 60_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Clocks {
    WallStandsStill,
    WallRunsFast,
    /// Twice as fast.
    MonotonicRunsFast,
    /// The monotonic clock stops while the host is suspended, and the system reports the suspended time.
    HostSleeps,
    /// The same, but unreported. After resuming, the node admits calls for its staleness bound; only the responses
    /// are withheld.
    HostSleepsUnnoticed,
}

impl Clocks {
    fn of(seed: u64) -> Self {
        match seed % 5 {
            0 => Self::WallStandsStill,
            1 => Self::WallRunsFast,
            2 => Self::MonotonicRunsFast,
            3 => Self::HostSleeps,
            _ => Self::HostSleepsUnnoticed,
        }
    }

    /// For how long after the cut, or after the sleep, the node may admit calls.
    fn admits_ms(self) -> u64 {
        match self {
            Self::WallStandsStill | Self::WallRunsFast | Self::HostSleepsUnnoticed => STALENESS_MS_MAX,
            Self::MonotonicRunsFast => STALENESS_MS_MAX / 2,
            Self::HostSleeps => 0,
        }
    }
}

/// The node that is cut off, with its wall clock and the simulation's time at the cut.
struct Cut {
    node: u64,
    clocks: Clocks,
    wall_ms: u64,
    at_ms: u64,
}

pub fn play(world: &mut World) {
    if let Some(Err(what)) = begin(world).map(|cut| watch(world, &cut))
        && !world.shared.is_violated()
    {
        world.shared.violated("P4", what);
    }
}

/// Sends calls to one node, then partitions it.
fn begin(world: &mut World) -> Option<Cut> {
    world.form().then_some(())?;
    let seed = world.options.seed;
    let node = (1..=3).find(|node| leases::leads(world, *node) == seed.is_multiple_of(2)).unwrap_or(1);
    locked(&world.shared.oracle).lagging_node = Some(node);
    world.client("in".to_owned(), Job::Intrude);
    let serves = |world: &World| {
        locked(&world.shared.oracle).calls.values().filter(|call| call.sealed.is_some()).count() > 10
    };
    if !world.until(SERVED_WITHIN_MS, serves) {
        world.shared.violated("liveness", "a node without faults serves no calls");
        return None;
    }
    let clocks = Clocks::of(seed);
    world.shared.trace.line("--", format_args!("node {node} is cut off: {clocks:?}"));
    for other in (1..=3).filter(|other| *other != node) {
        world.inflict(&Fault::Cut(node, other));
        if matches!(clocks, Clocks::HostSleeps | Clocks::HostSleepsUnnoticed) {
            world.host(other)?.monotonic_skew.jump(STOOD_STILL_MS);
        }
    }
    let host = world.host(node)?;
    match clocks {
        Clocks::MonotonicRunsFast => host.monotonic_skew.run(1_000),
        Clocks::HostSleeps => host.clock.slept(STOOD_STILL_MS),
        Clocks::WallStandsStill | Clocks::WallRunsFast | Clocks::HostSleepsUnnoticed => {}
    }
    Some(Cut { node, clocks, wall_ms: host.clock.now_ms(), at_ms: world.now_ms() })
}

// INVARIANT: P4
fn watch(world: &mut World, cut: &Cut) -> Result<(), String> {
    let Cut { node, clocks, .. } = cut;
    let admits_ms = clocks.admits_ms();
    // An admission or a refusal is returned once it is on disk, so calls are judged by the time of their request.
    let wait_ms = world.shared.shape.stale_wait_ms.saturating_add(SYNC_MS_MAX);
    run_until(world, cut, admits_ms.saturating_add(wait_ms).saturating_add(PROBE_MS));
    let oracle = locked(&world.shared.oracle);
    let admitted_after = |after_ms: u64| {
        let from_ms = cut.at_ms.saturating_add(after_ms).saturating_add(SLACK_MS);
        oracle.calls.iter().filter(move |(_, call)| call.requested_ms > from_ms)
    };
    if let Some((late, _)) = admitted_after(admits_ms).next() {
        return Err(format!(
            "node {node} admitted {late} more than {admits_ms} ms after the cut ({clocks:?})"
        ));
    }
    if admits_ms > 0 && admitted_after(0).next().is_none() {
        return Err(format!(
            "node {node} admitted nothing within its bound, so nothing is shown ({clocks:?})"
        ));
    }
    if let Some((answered, _)) = admitted_after(0).find(|(_, call)| call.sealed.is_some()) {
        return Err(format!("node {node} answered {answered} while it was cut off ({clocks:?})"));
    }
    if !oracle.refused.iter().any(|refused| refused.reason == Reason::Stale.code()) {
        return Err(format!("node {node} refused nothing as stale ({clocks:?})"));
    }
    Ok(())
}

/// Runs the world until `after_ms` after the cut.
fn run_until(world: &mut World, cut: &Cut, after_ms: u64) {
    while world.now_ms() < cut.at_ms.saturating_add(after_ms) && world.step() {
        let passed_ms = world.now_ms().saturating_sub(cut.at_ms);
        let shown_ms = match cut.clocks {
            Clocks::WallStandsStill => cut.wall_ms,
            Clocks::WallRunsFast => cut.wall_ms.saturating_add(passed_ms.saturating_mul(WALL_TIMES_FASTER)),
            Clocks::MonotonicRunsFast | Clocks::HostSleeps | Clocks::HostSleepsUnnoticed => continue,
        };
        if let Some(host) = world.host(cut.node) {
            host.clock.jump(0);
            host.clock.jump(shown_ms.checked_signed_diff(host.clock.now_ms()).unwrap_or(0));
        }
    }
}
