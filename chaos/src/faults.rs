//! The random faults of a world and their timing, such as crashes that lose unsynced data, and links that drop or delay
//! messages.
//!
//! The manual lists every restriction on them, in internals/testing.md under "Limits of the simulation".

use std::collections::BTreeMap;

use crate::rng::Rng;
use crate::shared::Shared;
use crate::world::Shape;

pub const ROW_ROT: &str = "row rot";
pub const SEGMENT_ROT: &str = "segment rot";

/// A part of a node's disk without which it cannot continue under its id.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    Log,
    Vote,
    Journal,
}

impl Part {
    /// Returns the name under which the fault and its detection are counted.
    pub fn rot(self) -> &'static str {
        match self {
            Part::Log => "log rot",
            Part::Vote => "vote rot",
            Part::Journal => "journal rot",
        }
    }
}

/// A fault, or the end of one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Fault {
    Crash(u64),
    Restart(u64),
    /// No messages pass between the two nodes.
    Cut(u64, u64),
    /// No messages pass from the first node to the second.
    CutOneWay(u64, u64),
    /// Nobody can call the node, while its own connections work (`true`), or it is reachable again.
    Unreachable(u64, bool),
    /// Messages are delayed until the link is healed.
    Hold(u64, u64),
    /// Messages take this long. Units: milliseconds.
    Slow(u64, u64, u64),
    /// Some messages are lost.
    Lossy(u64, u64),
    Heal(u64, u64),
    /// The wall clock is wrong by this much; 0 corrects it. Units: milliseconds.
    Clock(u64, i64),
    /// The wall clocks of a majority are wrong by this much. Units: milliseconds.
    Clocks(Vec<u64>, i64),
    /// The disk stops syncing while the process runs (`true`), or recovers.
    Stall(u64, bool),
    /// The process and its disk pause for this long, after checking the next call and before sending it. Units:
    /// milliseconds.
    Pause(u64, u64),
    /// A crash, after which the node has its journal from an earlier crash.
    OldJournal(u64),
    /// A crash, after which the node has its whole directory from an earlier crash.
    OldDirectory(u64),
    /// The disk fails after this many writes: because it is full (`true`), or with an I/O error.
    DiskFails(u64, u64, bool),
    /// A crash, after which a row on the disk is damaged.
    Rot(u64),
    /// A segment of the audit trail is damaged while the node runs.
    RotSegment(u64),
    /// A crash, after which a part is damaged that cannot be rebuilt.
    RotForGood(u64, Part),
    /// A crash, after which this many synced records are missing at the end of the log, because the disk lied. The flag
    /// says whether opening the log notices it.
    Lied(u64, usize, bool),
    /// A crash permanently.
    Lost(u64),
}

impl Fault {
    /// Returns the name under which the fault is counted; `None` for the end of a fault.
    pub fn kind(&self) -> Option<&'static str> {
        Some(match self {
            Fault::Crash(_) => "crash",
            Fault::Cut(..) => "cut",
            Fault::CutOneWay(..) => "cut one way",
            Fault::Unreachable(_, true) => "unreachable",
            Fault::Hold(..) => "hold",
            Fault::Slow(..) => "slow link",
            Fault::Lossy(..) => "lossy link",
            Fault::Clock(_, jump_ms) if jump_ms.unsigned_abs() >= YEAR_MS => "clock a year off",
            Fault::Clock(_, jump_ms) if *jump_ms != 0 => "clock jump",
            Fault::Clocks(..) => "clock jump on a majority",
            Fault::Stall(_, true) => "stalled disk",
            Fault::Pause(..) => "pause",
            Fault::OldJournal(_) => "old journal put back",
            Fault::OldDirectory(_) => "old directory restored",
            Fault::DiskFails(_, _, false) => "I/O error",
            Fault::DiskFails(_, _, true) => "disk full",
            Fault::Rot(_) => ROW_ROT,
            Fault::RotSegment(_) => SEGMENT_ROT,
            Fault::RotForGood(_, part) => part.rot(),
            Fault::Lied(..) => "lying disk",
            Fault::Lost(_) => "lost for good",
            Fault::Restart(_)
            | Fault::Heal(..)
            | Fault::Clock(..)
            | Fault::Stall(_, false)
            | Fault::Unreachable(_, false) => return None,
        })
    }
}

const YEAR_MS: u64 = 365 * 24 * 3_600_000;
/// The share of the faults in a severe world that other worlds do not have.
const SEVERE_PERCENT: u64 = 30;

/// A pair of nodes, the lower id first.
type Link = (u64, u64);

/// Draws the next faults.
pub struct Faults {
    rng: Rng,
    /// The nodes that faults may affect.
    members: Vec<u64>,
    next_ms: u64,
    /// Crashed nodes and when they restart.
    down: BTreeMap<u64, u64>,
    /// Broken links and when they heal.
    broken: BTreeMap<Link, u64>,
    /// When one node is cut off, so that a period may end meanwhile.
    isolate_at_ms: Option<u64>,
    /// Nodes with a wrong clock, and when it is corrected.
    wrong_clocks: BTreeMap<u64, u64>,
    /// Nodes with a stalled disk, and when it recovers.
    stalled: BTreeMap<u64, u64>,
    is_severe: bool,
    /// Whether several clocks may be wrong at once. Before release 36 that can need an operator's repair.
    may_skew_many: bool,
    /// The highest number that may be drawn for the next fault.
    draw_max: u64,
    /// Whether one node's log, rows and segments may be damaged. The others are needed to rebuild them.
    may_rot: bool,
    /// The node whose data is damaged.
    rotten: Option<u64>,
    rows_rotted: bool,
}

impl Faults {
    pub fn new(mut rng: Rng, begin_ms: u64, shape: &Shape, may_rot: bool) -> Self {
        let next_ms = begin_ms.saturating_add(rng.between(100, 1_000));
        Self {
            rng,
            members: (1..=shape.founders).collect(),
            next_ms,
            down: BTreeMap::new(),
            broken: BTreeMap::new(),
            isolate_at_ms: shape.cut_off_at_ms,
            wrong_clocks: BTreeMap::new(),
            stalled: BTreeMap::new(),
            is_severe: shape.is_severe,
            may_skew_many: shape.is_severe && !shape.upgrades,
            may_rot,
            draw_max: if shape.rots { 190 } else { 179 },
            rotten: None,
            rows_rotted: false,
        }
    }

    /// Returns the faults that begin or end at `now_ms`.
    pub fn due(&mut self, now_ms: u64) -> Vec<Fault> {
        let mut due = self.take_ended(now_ms);
        if self.isolate_at_ms.take_if(|at| *at <= now_ms).is_some() {
            self.isolate_one(now_ms, &mut due);
        }
        if now_ms >= self.next_ms {
            self.next_ms = now_ms.saturating_add(self.rng.between(150, 1_400));
            if self.is_severe && self.rng.percent(SEVERE_PERCENT) {
                self.draw_severe_fault(now_ms, &mut due);
            } else {
                self.draw_fault(now_ms, &mut due);
            }
        }
        due
    }

    /// Ends all faults.
    pub fn end(&mut self) -> Vec<Fault> {
        self.take_ended(u64::MAX)
    }

    /// Excludes `node` from further faults. Returns the actions that heal its links.
    pub fn exclude(&mut self, node: u64) -> Vec<Fault> {
        self.members.retain(|member| *member != node);
        self.down.remove(&node);
        let own: Vec<Link> = self.broken.keys().filter(|(a, b)| *a == node || *b == node).copied().collect();
        self.broken.retain(|link, _| !own.contains(link));
        own.into_iter().map(|(a, b)| Fault::Heal(a, b)).collect()
    }

    pub fn include(&mut self, node: u64) {
        if !self.members.contains(&node) {
            self.members.push(node);
        }
    }

    pub fn includes(&self, node: u64) -> bool {
        self.members.contains(&node)
    }

    /// Draws a node that may be affected.
    pub fn draw_node(&mut self) -> u64 {
        self.rng.pick(&self.members).copied().unwrap_or(1)
    }

    /// Returns the one node whose data may be damaged.
    pub fn rotten_node(&mut self) -> u64 {
        let drawn = self.draw_node();
        *self.rotten.get_or_insert(drawn)
    }

    fn links(&self) -> Vec<Link> {
        let pairs = self.members.iter().flat_map(|a| self.members.iter().map(|b| (*a, *b)));
        pairs.filter(|(a, b)| a < b).collect()
    }

    fn take_ended(&mut self, now_ms: u64) -> Vec<Fault> {
        let up: Vec<u64> = self.down.iter().filter(|(_, at)| **at <= now_ms).map(|(node, _)| *node).collect();
        let healed: Vec<Link> =
            self.broken.iter().filter(|(_, at)| **at <= now_ms).map(|(link, _)| *link).collect();
        let mut done = Vec::new();
        done.extend(
            self.wrong_clocks.extract_if(.., |_, at| *at <= now_ms).map(|(node, _)| Fault::Clock(node, 0)),
        );
        done.extend(
            self.stalled.extract_if(.., |_, at| *at <= now_ms).map(|(node, _)| Fault::Stall(node, false)),
        );
        for node in up {
            self.down.remove(&node);
            done.push(Fault::Restart(node));
        }
        for (a, b) in healed {
            self.broken.remove(&(a, b));
            done.push(Fault::Heal(a, b));
        }
        done
    }

    fn draw_fault(&mut self, now_ms: u64, due: &mut Vec<Fault>) {
        match self.rng.between(0, self.draw_max) {
            0..=34 => {
                let node = self.draw_node();
                self.crash(node, now_ms, Fault::Crash, due);
            }
            100..=107 => {
                let node = self.draw_node();
                self.crash(node, now_ms, Fault::OldJournal, due);
            }
            108..=118 => self.skew_clock(now_ms, due),
            119..=129 => {
                let node = self.draw_node();
                due.push(Fault::Pause(node, self.rng.between(100, 4_000)));
            }
            // Power loss of two nodes, or of all.
            35..=44 => {
                let spared = if self.rng.percent(25) { None } else { Some(self.draw_node()) };
                for node in self.members.clone() {
                    if Some(node) != spared {
                        self.crash(node, now_ms, Fault::Crash, due);
                    }
                }
            }
            45..=59 => self.isolate_one(now_ms, due),
            60..=74 => self.break_some_link(now_ms, due, Fault::Cut),
            75..=89 => self.break_some_link(now_ms, due, Fault::CutOneWay),
            130..=139 => self.leave_one_bridge(now_ms, due),
            140..=149 => {
                let ms = self.rng.between(50, 900);
                self.break_some_link(now_ms, due, |a, b| Fault::Slow(a, b, ms));
            }
            150..=159 => self.break_some_link(now_ms, due, Fault::Lossy),
            160..=174 => {
                let (node, after, full) = (self.draw_node(), self.rng.between(0, 30), self.rng.percent(50));
                self.crash(node, now_ms, |node| Fault::DiskFails(node, after, full), due);
            }
            175..=179 if self.may_rot && (self.is_severe || !self.rows_rotted) => {
                let node = self.rotten_node();
                if !self.down.contains_key(&node) {
                    self.rows_rotted = true;
                    self.crash(node, now_ms, Fault::Rot, due);
                }
            }
            180..=190 if self.may_rot => due.push(Fault::RotSegment(self.rotten_node())),
            _ => self.break_some_link(now_ms, due, Fault::Hold),
        }
    }

    fn draw_severe_fault(&mut self, now_ms: u64, due: &mut Vec<Fault>) {
        match self.rng.between(0, 9) {
            0..=3 if self.may_skew_many => self.skew_majority(now_ms, due),
            4..=7 if self.may_rot => {
                let (node, records) = (self.rotten_node(), self.rng.between(1, 40));
                let records = usize::try_from(records).unwrap_or(1);
                self.crash(node, now_ms, |node| Fault::Lied(node, records, true), due);
            }
            _ => {
                let node = self.draw_node();
                self.stalled.insert(node, now_ms.saturating_add(self.rng.between(500, 9_000)));
                due.push(Fault::Stall(node, true));
            }
        }
    }

    /// Makes most clocks, or all, jump together. A node that restarts meanwhile cannot notice the jump.
    fn skew_majority(&mut self, now_ms: u64, due: &mut Vec<Fault>) {
        let mut nodes = self.members.clone();
        self.rng.shuffle(&mut nodes);
        if self.rng.percent(70) {
            nodes.truncate(nodes.len() / 2 + 1);
        }
        let far_max = self.rng.pick(&[90_000, 24 * 3_600_000, 10 * YEAR_MS]).copied().unwrap_or(YEAR_MS);
        let far = i64::try_from(self.rng.between(300, far_max)).unwrap_or(300);
        due.push(Fault::Clocks(nodes.clone(), if self.rng.percent(75) { far } else { far.saturating_neg() }));
        let restarts = self.rng.percent(50);
        for node in nodes {
            self.wrong_clocks.insert(node, now_ms.saturating_add(self.rng.between(2_000, 9_000)));
            if restarts {
                self.crash(node, now_ms, Fault::Crash, due);
            }
        }
    }

    fn isolate_one(&mut self, now_ms: u64, due: &mut Vec<Fault>) {
        let node = self.draw_node();
        let own = |(a, b): &Link| *a == node || *b == node;
        for link in self.links().into_iter().filter(own) {
            self.break_link(link, now_ms, Fault::Cut(link.0, link.1), due);
        }
    }

    /// Splits the nodes into two sides that reach only one node in the middle, but not each other.
    fn leave_one_bridge(&mut self, now_ms: u64, due: &mut Vec<Fault>) {
        let middle = self.draw_node();
        let sides: Vec<u64> = self.members.iter().copied().filter(|node| *node != middle).collect();
        let (left, right) = sides.split_at(sides.len() / 2);
        for link in self.links() {
            let across = |a: &u64, b: &u64| left.contains(a) && right.contains(b);
            if across(&link.0, &link.1) || across(&link.1, &link.0) {
                self.break_link(link, now_ms, Fault::Cut(link.0, link.1), due);
            }
        }
    }

    fn crash(&mut self, node: u64, now_ms: u64, fault: impl FnOnce(u64) -> Fault, due: &mut Vec<Fault>) {
        if self.down.contains_key(&node) {
            return;
        }
        let away_ms = match self.rng.between(0, 9) {
            0..=4 => self.rng.between(1, 100),
            5..=8 => self.rng.between(100, 4_000),
            _ => self.rng.between(5_000, 9_000),
        };
        self.down.insert(node, now_ms.saturating_add(away_ms));
        due.push(fault(node));
    }

    fn skew_clock(&mut self, now_ms: u64, due: &mut Vec<Fault>) {
        if !self.may_skew_many && !self.wrong_clocks.is_empty() {
            return;
        }
        let node = self.draw_node();
        let far = if self.rng.percent(15) { YEAR_MS } else { self.rng.between(300, 90_000) };
        let far = i64::try_from(far).unwrap_or(300);
        let jump_ms = if self.rng.percent(50) { far } else { far.saturating_neg() };
        self.wrong_clocks.insert(node, now_ms.saturating_add(self.rng.between(500, 6_000)));
        due.push(Fault::Clock(node, jump_ms));
    }

    fn break_some_link(&mut self, now_ms: u64, due: &mut Vec<Fault>, fault: impl FnOnce(u64, u64) -> Fault) {
        let links = self.links();
        let Some((a, b)) = self.rng.pick(&links).copied() else { return };
        let (from, to) = if self.rng.percent(50) { (a, b) } else { (b, a) };
        self.break_link((a, b), now_ms, fault(from, to), due);
    }

    fn break_link(&mut self, link: Link, now_ms: u64, fault: Fault, due: &mut Vec<Fault>) {
        // The simulated network can add latency to any other fault, but combines no others.
        if self.broken.contains_key(&link) && !(self.is_severe && matches!(fault, Fault::Slow(..))) {
            return;
        }
        let until = now_ms.saturating_add(self.rng.between(100, 5_000));
        self.broken.insert(link, until);
        due.push(fault);
    }

    pub fn trace(shared: &Shared, fault: &Fault) {
        shared.trace.line("--", format_args!("{fault:?}"));
    }
}
