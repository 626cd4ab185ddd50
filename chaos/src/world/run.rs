//! Drives a world. Each step is a millisecond for all nodes and clients. Between steps faults strike and invariants are
//! checked.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use only1mcp_domain::ids::NodeId;
use only1mcp_domain::time::HOUR_MS;
use only1mcp_storage::Fault as DiskFault;

use super::clients::Clients;
use super::judge;
use super::options::Options;
use super::shape::Shape;
use crate::client::{Client, Job};
use crate::faults::{Fault, Faults, Part};
use crate::fixtures;
use crate::models::log::Moment;
use crate::node::{RunningNode, SimHost, observer, software};
use crate::oracle::Life;
use crate::report::Report;
use crate::rng::Rng;
use crate::scenarios::Scenario;
use crate::shared::{Shared, locked};

const STEP: Duration = Duration::from_millis(1);
/// The time within which the cluster must be formed. Units: milliseconds.
const FORMED_WITHIN_MS: u64 = 30_000;

/// The share of milliseconds in which a lossy link loses messages.
const LOST_PERCENT: u64 = 2;
/// While faults strike, the archive is unreachable for a part of each period.
const ARCHIVE_OUTAGE_EVERY_MS: u64 = 2_100;
const ARCHIVE_OUTAGE_MS: u64 = 700;
/// The number of clients that read and write registers.
const REGISTRARS: u64 = 3;

/// A simulated network with its nodes, clients and faults.
pub struct World {
    pub options: Options,
    pub shared: Arc<Shared>,
    pub hosts: Vec<Arc<SimHost>>,
    pub rng: Rng,
    sim: turmoil::Sim<'static>,
    clients: Clients,
    /// Links that lose messages, each with the direction in which it does so at the moment.
    lossy: Vec<(u64, u64, Option<bool>)>,
}

impl World {
    pub fn new(options: Options) -> Self {
        options.mutant.choose();
        let mut rng = Rng::new(options.seed);
        let mut draws = rng.fork();
        let budgets = fixtures::budgets(&mut draws).unwrap_or_default();
        // In most worlds a minute, and an hour with it, ends while faults strike.
        let hour_ends_ms = draws.between(1_500, 11_000);
        let lead_ms = HOUR_MS.saturating_sub(hour_ends_ms);
        let latency_max = rng.ms(2, 12);
        let near = options.scenario.latencies(latency_max);
        let shape = match options.scenario {
            Scenario::Storm => Shape::draw(options.seed, near, hour_ends_ms, &mut draws),
            Scenario::Alone => Shape { founders: 1, ..Shape::plain(near) },
            Scenario::CutOff => Shape { has_quotas: false, stale_wait_ms: 300, ..Shape::plain(near) },
            Scenario::Migration => Shape { archives: true, upgrades: true, ..Shape::plain(near) },
            Scenario::Models => {
                Shape { has_models: true, has_quotas: false, stale_wait_ms: 500, ..Shape::plain(near) }
            }
            _ => Shape::plain(near),
        };
        let budgets = if shape.has_models { Vec::new() } else { budgets };
        let shared =
            Arc::new(Shared::new(shape, fixtures::settings(options.scenario.timing(), &shape), budgets));
        let mut sim = turmoil::Builder::new()
            .rng_seed(rng.next_u64())
            .tick_duration(STEP)
            .simulation_duration(Duration::from_secs(24 * 3_600))
            .min_message_latency(near.0)
            .max_message_latency(near.1)
            .tcp_capacity(4_096)
            .enable_random_order()
            .build();
        let hosts: Vec<Arc<SimHost>> = (1..=shape.spare())
            .map(|id| {
                let mut host = SimHost::new(NodeId(id), shared.clone(), options.mutant, lead_ms, &mut rng);
                host.timing = options.scenario.timing();
                Arc::new(if id == shape.spare() { host.spare() } else { host })
            })
            .collect();
        for host in &hosts {
            if options.scenario.skews_clocks() {
                host.monotonic_skew.allow();
            }
            let host = host.clone();
            sim.host(host.name.clone(), move || software(host.clone()));
        }
        let clients = Clients::new(&mut sim);
        let world = Self { options, shared, hosts, rng, sim, clients, lossy: Vec::new() };
        if shape.zones > Duration::ZERO {
            for (a, b) in world.links() {
                world.set_latency(a, b, shape.latency(a, b));
            }
        }
        world
    }

    fn links(&self) -> Vec<(u64, u64)> {
        let nodes = || self.hosts.iter().map(|host| host.node.0);
        nodes().flat_map(|a| nodes().filter(move |b| a < *b).map(move |b| (a, b))).collect()
    }

    fn set_latency(&self, a: u64, b: u64, (min, max): (Duration, Duration)) {
        let (a, b) = (fixtures::node_name(NodeId(a)), fixtures::node_name(NodeId(b)));
        self.sim.set_link_latency(a.clone(), b.clone(), min);
        self.sim.set_link_max_message_latency(a, b, max);
    }

    pub fn run(mut self) -> Report {
        self.options.scenario.play(&mut self);
        let (nodes, summary) = (self.nodes(), judge::summary(&self.shared));
        let [faults, noticed, coincidences] = judge::faults(&self.shared);
        self.stop();
        Report {
            options: self.options,
            trace: self.shared.trace.take(),
            violations: self.shared.violations(),
            nodes,
            faults,
            noticed,
            coincidences,
            summary,
        }
    }

    pub fn now_ms(&self) -> u64 {
        self.shared.time.ms()
    }

    /// Advances the world by a millisecond. False: an invariant was violated, and the world can end.
    pub fn step(&mut self) -> bool {
        self.shared.time.set_ms(self.now_ms().saturating_add(1));
        self.lose_messages();
        if self.shared.shape.archives {
            let is_outage = self.now_ms() % ARCHIVE_OUTAGE_EVERY_MS < ARCHIVE_OUTAGE_MS;
            self.shared.archive.content().unreachable = is_outage && !locked(&self.shared.oracle).faults_over;
        }
        if let Err(error) = self.sim.step() {
            self.shared.violated("the harness", error);
        }
        let leaving_learner = locked(&self.shared.oracle).leaving_learner;
        for host in self.hosts.clone() {
            if self.shared.shape.has_models {
                let now = Moment::now(&host);
                locked(&self.shared.models).committed = now.committed;
            }
            if Some(host.node.0) == leaving_learner {
                host.dismiss();
            }
            if host.take_exit() {
                self.crash(host.node.0);
            }
            let hit = locked(&host.crash_points).hit.take();
            if hit.is_some() {
                self.crash(host.node.0);
                self.sim.bounce(host.name.clone());
            }
        }
        !self.shared.is_violated()
    }

    /// Makes lossy links drop the messages of some milliseconds.
    fn lose_messages(&mut self) {
        let mut lossy = std::mem::take(&mut self.lossy);
        for (a, b, loses) in &mut lossy {
            let (from, to) = (fixtures::node_name(NodeId(*a)), fixtures::node_name(NodeId(*b)));
            let direction =
                |first: bool| if first { (from.clone(), to.clone()) } else { (to.clone(), from.clone()) };
            if let Some(first) = loses.take() {
                let (from, to) = direction(first);
                self.sim.repair_oneway(from, to);
            }
            if self.rng.percent(LOST_PERCENT) {
                let first = self.rng.percent(50);
                let (from, to) = direction(first);
                self.sim.partition_oneway(from, to);
                *loses = Some(first);
            }
        }
        self.lossy = lossy;
    }

    pub fn steps(&mut self, count: u64) -> bool {
        (0..count).all(|_| self.step())
    }

    /// Steps until `done` or `within_ms` have passed; false if not done.
    pub fn until(&mut self, within_ms: u64, mut done: impl FnMut(&Self) -> bool) -> bool {
        let end = self.now_ms().saturating_add(within_ms);
        while self.now_ms() < end {
            if done(self) {
                return true;
            }
            if !self.step() {
                return false;
            }
        }
        done(self)
    }

    /// Works as [`Self::until`], and reports `what` as a violation of liveness if the time runs out.
    pub fn must_reach(&mut self, within_ms: u64, what: &str, done: impl FnMut(&Self) -> bool) -> Option<()> {
        let is_done = self.until(within_ms, done);
        if !is_done && !self.shared.is_violated() {
            self.shared.violated("liveness", what);
        }
        is_done.then_some(())
    }

    /// Returns the members in random order.
    pub fn shuffled_members(&mut self) -> Vec<u64> {
        let mut members = locked(&self.shared.oracle).members.clone();
        self.rng.shuffle(&mut members);
        members
    }

    /// Waits until all founders are voters and admit calls.
    pub fn form(&mut self) -> bool {
        let formed = self.until(FORMED_WITHIN_MS, |world| world.all_admit());
        if !formed && !self.shared.is_violated() {
            self.shared.violated("liveness", "the cluster was not formed");
        }
        self.shared.trace.line("--", "formed");
        formed
    }

    pub fn all_admit(&self) -> bool {
        self.members().all(|host| host.running().is_some_and(|running| running.enforcer.is_some()))
    }

    /// Returns the nodes that have to recover and serve.
    pub fn members(&self) -> impl Iterator<Item = &Arc<SimHost>> {
        let members = locked(&self.shared.oracle).members.clone();
        self.hosts.iter().filter(move |host| members.contains(&host.node.0))
    }

    pub fn host(&self, node: u64) -> Option<&Arc<SimHost>> {
        self.hosts.iter().find(|host| host.node.0 == node)
    }

    pub fn running(&self, node: u64) -> Option<RunningNode> {
        self.host(node).and_then(|host| host.running())
    }

    pub fn start_clients(&mut self, callers: u64, spenders: u64) {
        for number in 1..=callers {
            self.client(format!("c{number}"), Job::Call);
        }
        for number in 1..=spenders {
            self.client(format!("t{number}"), Job::Spend);
        }
        self.client("adm".to_owned(), Job::Administrate);
        if self.shared.shape.transfers {
            self.client("mv".to_owned(), Job::Transfer);
        }
        for number in 1..=REGISTRARS {
            self.client(format!("r{number}"), Job::Register);
        }
    }

    /// Removes `replaced_node`, and replaces it with the spare node.
    pub fn replace(&mut self, replaced_node: u64) {
        if let Some(host) = self.host(replaced_node) {
            host.dismiss();
            locked(&self.shared.oracle).lost_journals.push(Life { node: host.node, number: u64::MAX });
        }
        let new = self.shared.shape.spare();
        if let Some(host) = self.host(new) {
            host.enable();
        }
        self.client("op".to_owned(), Job::Replace { replaced_node, new });
    }

    /// Adds a learner, which may be promoted and removed.
    pub fn change(&mut self) {
        let new = self.shared.shape.spare();
        if let Some(host) = self.host(new) {
            host.stay_learner();
            host.enable();
        }
        self.client("op".to_owned(), Job::Change(new));
    }

    pub fn client(&mut self, name: String, job: Job) {
        self.clients.start(Client { name, shared: self.shared.clone(), rng: self.rng.fork() }, job);
    }

    pub fn inflict(&mut self, fault: &Fault) {
        Faults::trace(&self.shared, fault);
        let struck = self.strike(fault);
        self.record_partition(fault);
        if let Some(kind) = fault.kind().filter(|_| struck) {
            locked(&self.shared.oracle).count_fault(kind);
        }
    }

    fn record_partition(&self, fault: &Fault) {
        let (link, is_cut) = match fault {
            Fault::Cut(a, b) => ((*a, *b), true),
            Fault::Heal(a, b) => ((*a, *b), false),
            _ => return,
        };
        let mut oracle = locked(&self.shared.oracle);
        let members = oracle.members.clone();
        oracle.partitions.cut(self.now_ms(), link, is_cut, &members);
    }

    /// Applies a fault. False: there is nothing yet that it could affect.
    fn strike(&mut self, fault: &Fault) -> bool {
        let name = |node: &u64| fixtures::node_name(NodeId(*node));
        match fault {
            Fault::Crash(node) => self.crash(*node),
            Fault::Restart(node) => self.restart(*node),
            Fault::Cut(a, b) => self.sim.partition(name(a), name(b)),
            Fault::CutOneWay(from, to) => self.sim.partition_oneway(name(from), name(to)),
            Fault::Hold(a, b) => self.sim.hold(name(a), name(b)),
            Fault::Slow(a, b, ms) => {
                let slow = Duration::from_millis(*ms);
                self.set_latency(*a, *b, (slow, slow));
            }
            Fault::Lossy(a, b) => self.lossy.push((*a, *b, None)),
            Fault::DiskFails(node, after, full) => {
                if let Some(host) = self.host(*node) {
                    host.set_failing(true);
                    host.disk.fail_after(*after, if *full { DiskFault::Full } else { DiskFault::Io });
                }
            }
            Fault::Rot(node) => {
                self.crash(*node);
                let seed = self.rng.next_u64();
                let Some(host) = self.host(*node).filter(|host| host.disk.rot_row(seed)) else {
                    return false;
                };
                locked(&self.shared.oracle).rotten_rows.push(host.node);
            }
            Fault::RotSegment(node) => {
                let seed = self.rng.next_u64();
                return self.host(*node).is_some_and(|host| self.corrupt_segment(host, seed));
            }
            Fault::RotForGood(node, part) => {
                self.crash(*node);
                let seed = self.rng.next_u64();
                let Some(host) = self.host(*node) else { return false };
                return match part {
                    Part::Log => host.disk.rot_log(seed),
                    Part::Journal => host.disk.rot_journal(seed),
                    Part::Vote => {
                        host.disk.rot_vote();
                        true
                    }
                };
            }
            Fault::Lied(node, records, torn) => self.lose_log_end(*node, *records, *torn),
            Fault::Heal(a, b) => {
                let same = |link: &(u64, u64, Option<bool>)| {
                    (link.0, link.1) == (*a, *b) || (link.1, link.0) == (*a, *b)
                };
                self.lossy.retain(|link| !same(link));
                self.set_latency(*a, *b, self.shared.shape.latency(*a, *b));
                self.sim.release(name(a), name(b));
                self.sim.repair(name(a), name(b));
            }
            Fault::Clock(node, jump_ms) => {
                if let Some(host) = self.host(*node) {
                    host.clock.jump(*jump_ms);
                }
            }
            Fault::Clocks(nodes, jump_ms) => {
                nodes.iter().filter_map(|node| self.host(*node)).for_each(|host| host.clock.jump(*jump_ms));
            }
            Fault::Stall(node, is_stalled) => {
                if let Some(host) = self.host(*node) {
                    host.is_stalled.store(*is_stalled, Ordering::Relaxed);
                }
            }
            Fault::Unreachable(node, is_unreachable) => {
                if let Some(host) = self.host(*node) {
                    host.is_unreachable.store(*is_unreachable, Ordering::Relaxed);
                }
            }
            Fault::Pause(node, ms) => {
                if let Some(host) = self.host(*node) {
                    host.pause(*ms);
                }
            }
            Fault::OldJournal(node) => self.restore_copy(*node, false),
            Fault::OldDirectory(node) => self.restore_copy(*node, true),
            Fault::Lost(node) => self.crash(*node),
        }
        true
    }

    fn corrupt_segment(&self, host: &SimHost, seed: u64) -> bool {
        let Some(address) = host.disk.rot_some_segment(seed) else { return false };
        let bytes = host.disk.segment_bytes(&address).unwrap_or_default();
        locked(&self.shared.oracle).rotten_segments.push((host.node, address, bytes));
        true
    }

    /// Restarts a node, and repairs its disk if that failed.
    fn restart(&mut self, node: u64) {
        if let Some(host) = self.host(node).cloned()
            && host.is_failing()
        {
            self.crash(node);
            host.disk.heal();
            host.set_failing(false);
        }
        self.sim.bounce(fixtures::node_name(NodeId(node)));
    }

    /// Whether there is an older copy of this node's directory.
    pub fn has_copy(&self, node: u64) -> bool {
        self.host(node).is_some_and(|host| locked(&host.backup).is_some())
    }

    fn restore_copy(&mut self, node: u64, whole: bool) {
        let backup = self.host(node).and_then(|host| locked(&host.backup).clone());
        self.crash(node);
        let (Some(host), Some(copy)) = (self.host(node), backup) else { return };
        if whole {
            host.disk.put_back(copy);
            let vote = host.disk.log_state().and_then(|state| state.vote);
            locked(&self.shared.watch).restored(host.node, vote);
        } else {
            host.disk.restore_journal(copy);
        }
        locked(&self.shared.oracle).lost_journals.push(host.life());
    }

    fn lose_log_end(&mut self, node: u64, records: usize, torn: bool) {
        self.crash(node);
        let Some(host) = self.host(node) else { return };
        host.disk.drop_log_end(records, torn);
        let vote = host.disk.log_state().and_then(|state| state.vote);
        locked(&self.shared.watch).restored(host.node, vote);
    }

    fn crash(&mut self, node: u64) {
        let Some(host) = self.host(node).cloned() else { return };
        host.set_running(None);
        self.sim.crash(host.name.clone());
        host.disk.crash(self.rng.next_u64());
        host.resume();
        let mut backup = locked(&host.backup);
        if let Some(copy) = host.disk.copy()
            && (backup.is_none() || self.rng.percent(30))
        {
            *backup = Some(copy);
        }
        drop(backup);
        let mut oracle = locked(&self.shared.oracle);
        oracle.crashes = oracle.crashes.saturating_add(1);
    }

    /// Describes the status of every node.
    fn nodes(&self) -> Vec<String> {
        let describe = |host: &Arc<SimHost>| match host.running() {
            None => format!("{} is down", host.name),
            Some(running) => {
                let digest = running.handle.state_digest();
                let status = observer::describe(&running.handle.status());
                format!(
                    "{} {} {status}; state {} at {}; vote {:?}",
                    host.name,
                    running.life,
                    digest.digest,
                    digest.index,
                    locked(&self.shared.watch).votes.latest(host.node)
                )
            }
        };
        self.hosts.iter().map(describe).collect()
    }

    fn stop(&mut self) {
        for host in self.hosts.clone() {
            host.set_running(None);
            self.sim.crash(host.name.clone());
        }
    }
}
