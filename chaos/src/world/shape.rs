//! The size of a world, the distances between its nodes, and the events planned in it.

use std::ops::RangeInclusive;
use std::time::Duration;

use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits::STALE_WAIT_MS_MAX;

use crate::fixtures;
use crate::rng::Rng;

/// One in this many worlds has five nodes, which takes longer.
const FIVE_EVERY: u64 = 20;
/// The remainder of their seeds.
const FIVE_AT: u64 = 10;

/// One in this many worlds has damage in more than rows, and lying disks. Seeds below `LONG_FROM`, which the normal
/// test run uses, have it less often.
const ROT_EVERY: u64 = 4;
/// The remainder of their seeds.
const ROT_AT: u64 = 3;
const LONG_FROM: u64 = 1_000;
/// How long before the end of the hour a node is cut off. The nodes' clocks are ahead by less.
const CUT_OFF_BEFORE_MS: u64 = 500;
const ROT_SELDOM_EVERY: u64 = 20;
const ROT_SELDOM_AT: u64 = 11;

/// One in this many worlds has an archive.
const ARCHIVES_EVERY: u64 = 3;
/// The remainder of their seeds.
const ARCHIVES_AT: u64 = 2;

/// Two in this many worlds begin at feature level 35, at which nodes write the old formats.
const UPGRADES_EVERY: u64 = 7;
/// The remainders of their seeds.
const UPGRADES_AT: [u64; 2] = [5, 6];

/// Six in this many worlds are severe.
const SEVERE_EVERY: u64 = 11;
/// The remainders of their seeds.
const SEVERE_AT: RangeInclusive<u64> = 1..=6;
/// Lower seeds are pinned to the faults that they have.
const SEVERE_FROM: u64 = 51;

/// The size of a world and the events planned in it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Shape {
    /// The number of nodes that form the cluster.
    pub founders: u64,
    /// The minimum and maximum latency within a zone.
    pub near: (Duration, Duration),
    /// The additional latency between two zones.
    pub zones: Duration,
    /// Whether a member is added, and promoted or removed, meanwhile.
    pub changes: bool,
    /// Whether leadership is transferred occasionally.
    pub transfers: bool,
    /// Whether segments, logs, votes and journals are damaged, and disks lose synced data.
    pub rots: bool,
    /// Whether disks stall, most clocks jump at once, and a voter loses entries while others lag.
    pub is_severe: bool,
    /// When one node is cut off, shortly before the hour ends.
    pub cut_off_at_ms: Option<u64>,
    /// Whether the rest of a limit is first spent while one node is cut off.
    pub spends_apart: bool,
    /// Whether calls count against quotas and limits of roles. With them, a node that is cut off soon has no allowance.
    pub has_quotas: bool,
    /// Whether nodes run the model proxy and its agents.
    pub has_models: bool,
    /// Whether old segments move to an archive, which is unreachable at times.
    pub archives: bool,
    /// Whether the cluster begins at feature level 35, and migrates its history later.
    pub upgrades: bool,
    /// How long a call waits for its node to be fresh again.
    pub stale_wait_ms: u64,
}

impl Shape {
    pub fn draw(seed: u64, near: (Duration, Duration), hour_ends_ms: u64, rng: &mut Rng) -> Self {
        let far = rng.percent(30);
        Self {
            founders: if seed % FIVE_EVERY == FIVE_AT { 5 } else { 3 },
            near,
            zones: if far { rng.ms(5, 40) } else { Duration::ZERO },
            changes: rng.percent(50),
            transfers: rng.percent(50),
            rots: seed % ROT_SELDOM_EVERY == ROT_SELDOM_AT
                || (seed >= LONG_FROM && seed % ROT_EVERY == ROT_AT),
            is_severe: seed >= SEVERE_FROM && SEVERE_AT.contains(&(seed % SEVERE_EVERY)),
            cut_off_at_ms: rng.percent(30).then(|| hour_ends_ms.saturating_sub(CUT_OFF_BEFORE_MS)),
            spends_apart: rng.percent(30),
            has_quotas: true,
            has_models: false,
            archives: seed % ARCHIVES_EVERY == ARCHIVES_AT,
            upgrades: UPGRADES_AT.contains(&(seed % UPGRADES_EVERY)),
            stale_wait_ms: STALE_WAIT_MS_MAX,
        }
    }

    /// Returns the shape of a scenario that needs three nodes and no other events.
    pub fn plain(near: (Duration, Duration)) -> Self {
        Self {
            founders: 3,
            near,
            zones: Duration::ZERO,
            changes: false,
            transfers: false,
            rots: false,
            is_severe: false,
            cut_off_at_ms: None,
            spends_apart: false,
            has_quotas: true,
            has_models: false,
            archives: false,
            upgrades: false,
            stale_wait_ms: STALE_WAIT_MS_MAX,
        }
    }

    /// Returns the id of the node that joins, as a replacement or as a learner.
    pub fn spare(&self) -> u64 {
        self.founders.saturating_add(1)
    }

    /// Returns the minimum and maximum latency between two nodes.
    pub fn latency(&self, a: u64, b: u64) -> (Duration, Duration) {
        let apart = fixtures::zone(NodeId(a)) != fixtures::zone(NodeId(b));
        let more = if apart { self.zones } else { Duration::ZERO };
        (self.near.0.saturating_add(more), self.near.1.saturating_add(more))
    }
}
