//! A simulated host. Its disk, clock error and random numbers survive crashes of the node that runs on it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};

use only1mcp_consensus::{Handle, Timing};
use only1mcp_domain::ids::NodeId;
use only1mcp_enforcer::{Clock, Enforcer, Entropy};
use only1mcp_storage::{MemCopy, MemDisk, MemOptions};
use parking_lot::Mutex;

use super::crash_points::CrashPoints;
use super::monotonic_skew::MonotonicSkew;
use crate::fixtures;
use crate::oracle::Life;
use crate::rng::Rng;
use crate::shared::{Shared, locked};
use crate::trace::SimTime;
use crate::world::Mutant;

/// The handles of a running node.
#[derive(Clone)]
pub struct RunningNode {
    pub life: Life,
    pub handle: Handle,
    /// `None` until the node admits calls.
    pub enforcer: Option<Arc<Enforcer>>,
}

/// A simulated host with the node that runs on it.
pub struct SimHost {
    pub node: NodeId,
    pub name: String,
    pub disk: MemDisk,
    pub clock: Arc<SkewedClock>,
    pub entropy: Arc<SimEntropy>,
    pub shared: Arc<Shared>,
    pub timing: Timing,
    pub mutant: Mutant,
    life_count: AtomicU64,
    running: Mutex<Option<RunningNode>>,
    /// Until then the node is paused: nothing is written to its disk, and admitted calls are not sent. Units: simulated
    /// milliseconds.
    paused_until_ms: AtomicU64,
    /// The length of the pause that begins with the next admitted call. Units: milliseconds.
    pause_ms: AtomicU64,
    /// A copy of the directory, as an earlier crash left it.
    pub backup: Mutex<Option<MemCopy>>,
    /// Whether the node runs. The spare node does not before it joins.
    enabled: AtomicBool,
    /// Whether the node is being removed from the cluster, and may stop by itself.
    dismissed: AtomicBool,
    /// Whether the node promotes itself to voter as soon as it can.
    promotes: AtomicBool,
    /// Whether the disk fails, or may fail soon.
    failing: AtomicBool,
    /// Whether the process has ended by itself and has to be cleaned up.
    exited: AtomicBool,
    /// Draws which batches are repeated, and when.
    pub repeats: Mutex<Rng>,
    /// The skew of the node's monotonic clock.
    pub monotonic_skew: MonotonicSkew,
    /// Draws how long the disk takes to sync.
    pub disk_times: Mutex<Rng>,
    pub crash_points: Mutex<CrashPoints>,
    /// Whether appends to log and journal wait for the disk, while the process runs.
    pub is_stalled: AtomicBool,
    /// Whether the connections that peers open to it fail.
    pub is_unreachable: Arc<AtomicBool>,
    /// Whether an operator is about to run `cluster accept-log-loss` here.
    pub accepts_log_loss: AtomicBool,
}

impl SimHost {
    pub fn new(node: NodeId, shared: Arc<Shared>, mutant: Mutant, lead_ms: u64, rng: &mut Rng) -> Self {
        let clock = SkewedClock {
            time: shared.time.clone(),
            lead_ms: lead_ms.saturating_add(rng.between(0, 400)),
            rate_per_mille: rng.between(950, 1_050),
            jump_ms: AtomicI64::new(0),
            suspended_ms: AtomicU64::new(0),
        };
        Self {
            node,
            name: fixtures::node_name(node),
            disk: MemDisk::new(MemOptions { unsynced_until_pump: true }),
            clock: Arc::new(clock),
            entropy: Arc::new(SimEntropy(Mutex::new(rng.fork()))),
            shared,
            timing: Timing::default(),
            mutant,
            life_count: AtomicU64::new(0),
            running: Mutex::new(None),
            paused_until_ms: AtomicU64::new(0),
            pause_ms: AtomicU64::new(0),
            backup: Mutex::new(None),
            enabled: AtomicBool::new(true),
            dismissed: AtomicBool::new(false),
            promotes: AtomicBool::new(true),
            failing: AtomicBool::new(false),
            exited: AtomicBool::new(false),
            repeats: Mutex::new(rng.fork()),
            monotonic_skew: MonotonicSkew::default(),
            disk_times: Mutex::new(rng.fork()),
            crash_points: Mutex::default(),
            is_stalled: AtomicBool::new(false),
            is_unreachable: Arc::default(),
            accepts_log_loss: AtomicBool::new(false),
        }
    }

    /// Marks the node as a spare, which waits to join.
    pub fn spare(self) -> Self {
        self.enabled.store(false, Ordering::Relaxed);
        self
    }

    /// Keeps the node a learner until somebody promotes it.
    pub fn stay_learner(&self) {
        self.promotes.store(false, Ordering::Relaxed);
    }

    pub fn promotes(&self) -> bool {
        self.promotes.load(Ordering::Relaxed)
    }

    pub fn is_failing(&self) -> bool {
        self.failing.load(Ordering::Relaxed)
    }

    pub fn set_failing(&self, failing: bool) {
        self.failing.store(failing, Ordering::Relaxed);
    }

    pub fn exit(&self) {
        self.exited.store(true, Ordering::Relaxed);
    }

    pub fn take_exit(&self) -> bool {
        self.exited.swap(false, Ordering::Relaxed)
    }

    pub fn is_enabled(&self) -> bool {
        self.enabled.load(Ordering::Relaxed)
    }

    pub fn enable(&self) {
        self.enabled.store(true, Ordering::Relaxed);
    }

    pub fn is_dismissed(&self) -> bool {
        self.dismissed.load(Ordering::Relaxed)
    }

    pub fn dismiss(&self) {
        self.dismissed.store(true, Ordering::Relaxed);
    }

    /// Records that the node noticed damage on its disk.
    pub fn report_damage(&self, kind: &'static str) {
        self.shared.trace.line(&self.name, format_args!("notices: {kind}"));
        locked(&self.shared.oracle).count_noticed(kind);
    }

    pub fn begin_life(&self) -> Life {
        let number = self.life_count.fetch_add(1, Ordering::Relaxed).saturating_add(1);
        Life { node: self.node, number }
    }

    /// Returns the latest run of the node.
    pub fn life(&self) -> Life {
        Life { node: self.node, number: self.life_count.load(Ordering::Relaxed) }
    }

    /// Pauses the node between admitting its next call and sending it. Units: milliseconds.
    pub fn pause(&self, ms: u64) {
        self.pause_ms.store(ms, Ordering::Relaxed);
    }

    /// Starts a requested pause. Called when a call was admitted and is about to be sent.
    pub fn admitted(&self) {
        let ms = self.pause_ms.swap(0, Ordering::Relaxed);
        if ms > 0 {
            self.paused_until_ms.store(self.shared.time.ms().saturating_add(ms), Ordering::Relaxed);
        }
    }

    pub fn resume(&self) {
        self.pause_ms.store(0, Ordering::Relaxed);
        self.paused_until_ms.store(0, Ordering::Relaxed);
    }

    pub fn is_paused(&self) -> bool {
        self.shared.time.ms() < self.paused_until_ms.load(Ordering::Relaxed)
    }

    pub fn running(&self) -> Option<RunningNode> {
        locked(&self.running).clone()
    }

    pub fn set_running(&self, running: Option<RunningNode>) {
        let old = std::mem::replace(&mut *locked(&self.running), running);
        // The old value is dropped after the lock is released, because dropping it may use the host.
        drop(old);
    }
}

/// A wall clock with a rate error, a constant error, and a jump.
pub struct SkewedClock {
    time: SimTime,
    lead_ms: u64,
    rate_per_mille: u64,
    jump_ms: AtomicI64,
    suspended_ms: AtomicU64,
}

impl SkewedClock {
    fn read_ms(&self) -> u64 {
        self.correct_ms().saturating_add_signed(self.jump_ms.load(Ordering::Relaxed))
    }

    /// Returns what the clock would show without its jump.
    pub fn correct_ms(&self) -> u64 {
        let passed = self.time.ms().saturating_mul(self.rate_per_mille) / 1_000;
        fixtures::BEGIN_MS.saturating_add(self.lead_ms).saturating_add(passed)
    }

    /// Records that the host slept.
    pub fn slept(&self, ms: u64) {
        self.suspended_ms.fetch_add(ms, Ordering::Relaxed);
    }

    /// Makes the clock wrong by `jump_ms` from now on.
    pub fn jump(&self, jump_ms: i64) {
        self.jump_ms.store(jump_ms, Ordering::Relaxed);
    }
}

impl Clock for SkewedClock {
    fn now_ms(&self) -> u64 {
        self.read_ms()
    }

    fn suspended_ms(&self) -> u64 {
        self.suspended_ms.load(Ordering::Relaxed)
    }
}

impl only1mcp_consensus::Clock for SkewedClock {
    fn now_ms(&self) -> u64 {
        self.read_ms()
    }

    fn suspended_ms(&self) -> u64 {
        self.suspended_ms.load(Ordering::Relaxed)
    }
}

/// Random numbers that continue after a crash, because an operating system would not repeat them either.
pub struct SimEntropy(Mutex<Rng>);

impl Entropy for SimEntropy {
    fn fill(&self, bytes: &mut [u8]) {
        locked(&self.0).fill(bytes);
    }
}
