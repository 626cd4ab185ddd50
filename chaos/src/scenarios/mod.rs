//! The scenarios: a storm of random faults, and one scenario for each failure that a specific safeguard prevents.

mod alone;
mod clock_jump;
mod cut_off;
mod damaged_voter;
mod disk_stall;
mod failover;
mod flow;
mod healthy_majority;
mod lease_clocks;
mod leases;
mod migration;
mod models;
mod regions;
mod replacement;
mod rot;
mod runs;
mod spending;
mod staleness;
mod storm;
mod vote_gate;

use std::time::Duration;

use only1mcp_consensus::Timing;

use self::damaged_voter::Damage;
use crate::world::World;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Scenario {
    #[default]
    Storm,
    VoteGate,
    LeaseDrift,
    LeaseSleep,
    Regions,
    Staleness,
    CutOff,
    Rot,
    Alone,
    Migration,
    Flow,
    Failover,
    ClockJump,
    CutLog,
    OldDisk,
    Overwritten,
    DiskStall,
    Models,
    Unreachable,
    ClocksBack,
    Membership,
    Runs,
}

impl Scenario {
    const ALL: [(Self, &'static str); 22] = [
        (Self::Storm, "storm"),
        (Self::VoteGate, "vote-gate"),
        (Self::LeaseDrift, "lease-drift"),
        (Self::LeaseSleep, "lease-sleep"),
        (Self::Regions, "regions"),
        (Self::Staleness, "staleness"),
        (Self::CutOff, "cut-off"),
        (Self::Rot, "rot"),
        (Self::Alone, "alone"),
        (Self::Migration, "migration"),
        (Self::Flow, "flow"),
        (Self::Failover, "failover"),
        (Self::ClockJump, "clock-jump"),
        (Self::CutLog, "cut-log"),
        (Self::OldDisk, "old-disk"),
        (Self::Overwritten, "overwritten"),
        (Self::DiskStall, "disk-stall"),
        (Self::Models, "models"),
        (Self::Unreachable, "unreachable"),
        (Self::ClocksBack, "clocks-back"),
        (Self::Membership, "membership"),
        (Self::Runs, "runs"),
    ];

    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|(_, name)| *name == text).map(|(scenario, _)| scenario)
    }

    pub fn name(self) -> &'static str {
        Self::ALL.into_iter().find(|(scenario, _)| *scenario == self).map_or("storm", |(_, name)| name)
    }

    /// Whether the scenario moves monotonic clocks.
    pub(crate) fn skews_clocks(self) -> bool {
        matches!(self, Self::VoteGate | Self::LeaseDrift | Self::LeaseSleep | Self::CutOff)
    }

    /// Returns the minimum and maximum latency. `near` is the maximum within one place.
    pub(crate) fn latencies(self, near: Duration) -> (Duration, Duration) {
        match self {
            Self::Regions => regions::LATENCIES,
            _ => (Duration::from_millis(1), near),
        }
    }

    /// Returns how long the last completions need to reach the log. `near` is that time within one place.
    pub(crate) fn spent_ms(self, near: u64) -> u64 {
        if self == Self::Regions { near.saturating_mul(10) } else { near }
    }

    pub(crate) fn timing(self) -> Timing {
        if self == Self::Regions { regions::TIMING } else { Timing::default() }
    }

    /// Returns the scenario that catches a mutant; the storm by default.
    pub fn for_mutant(name: &str) -> Self {
        match name {
            "no-vote-gate" => Self::VoteGate,
            "whole-lease" => Self::LeaseDrift,
            "sleep-not-counted" => Self::LeaseSleep,
            "freshness-at-receipt" | "no-revoked-in-flight" => Self::Staleness,
            "exposure-not-rechecked" | "exposure-not-sealed" => Self::Flow,
            "published-before-sync" | "sent-before-sync" => Self::Alone,
            "clock-jump-reported" | "horizon-follows-jump" => Self::ClockJump,
            "cut-log-votes" | "loss-forgotten" => Self::CutLog,
            "rollback-unnoticed" => Self::OldDisk,
            "overwrite-unnoticed" => Self::Overwritten,
            "stall-unnoticed" => Self::DiskStall,
            "unreachable-leader-stays" => Self::Unreachable,
            "log-time-stops" => Self::ClocksBack,
            "removal-unchecked" => Self::Membership,
            "run-escapes-budget" | "run-outlives-parent" => Self::Runs,
            name if name.starts_with("model-") => Self::Models,
            _ => Self::Storm,
        }
    }

    pub(crate) fn play(self, world: &mut World) {
        match self {
            Self::Storm => storm::play(world),
            Self::VoteGate => vote_gate::play(world),
            Self::LeaseDrift => lease_clocks::drift(world),
            Self::LeaseSleep => lease_clocks::sleep(world),
            Self::Regions => regions::play(world),
            Self::Staleness => staleness::play(world),
            Self::CutOff => cut_off::play(world),
            Self::Rot => rot::play(world),
            Self::Alone => alone::play(world),
            Self::Migration => migration::play(world),
            Self::Flow => flow::play(world),
            Self::Runs => runs::play(world),
            Self::Failover => failover::play(world),
            Self::ClockJump => play_to_end(world, clock_jump::play),
            Self::CutLog => play_to_end(world, |world| damaged_voter::play(world, Damage::CutLog)),
            Self::OldDisk => play_to_end(world, |world| damaged_voter::play(world, Damage::OldDisk)),
            Self::Overwritten => play_to_end(world, damaged_voter::undetectable),
            Self::DiskStall => play_to_end(world, disk_stall::play),
            Self::Models => play_to_end(world, models::play),
            Self::Unreachable => play_to_end(world, healthy_majority::unreachable_leader),
            Self::ClocksBack => play_to_end(world, healthy_majority::clocks_step_back),
            Self::Membership => play_to_end(world, healthy_majority::membership),
        }
    }
}

/// Plays a scenario that returns `None` when it ends early. Only a violation may cause that.
fn play_to_end(world: &mut World, play: fn(&mut World) -> Option<()>) {
    if play(world).is_none() && !world.shared.is_violated() {
        world.shared.violated("the harness", "the scenario ended early");
    }
}
