//! Clients that write, swap and read registers, on any node and with any consistency, one operation after another.
//! Requests and answers are recorded with their times. A write is retried under the same command id. Sometimes the
//! client gives up, and the result stays unknown.

use std::collections::BTreeMap;

use tokio::time::sleep;

use crate::client::{Client, send_request};
use crate::fixtures;
use crate::linear::{Action, At, Level, Reply};
use crate::node::{Answer, Request};
use crate::shared::locked;

/// The staleness bound in the cluster's settings. Units: milliseconds.
pub(crate) const STALENESS_MS_MAX: u64 = 2_000;
/// The node measures the bound with its own clock. Both clocks tick by the millisecond.
const TICKS_MS: u64 = 2;

/// The highest random value, which selects a local read.
const LOCAL: u64 = 9;

/// What a client remembers of a register.
#[derive(Clone, Copy, Default)]
struct LastRead {
    value: Option<u64>,
    revision: u64,
    /// The index of the state that was read, and the earliest instant at which that state may have been the newest.
    index: u64,
    from: At,
}

impl Client {
    /// Operates on registers until clients have to stop.
    pub async fn register(mut self) {
        let mut last_reads: BTreeMap<u64, LastRead> = BTreeMap::new();
        let mut written: u64 = 0;
        while !self.is_over() {
            sleep(self.rng.ms(10, 250)).await;
            let register = self.rng.between(1, fixtures::REGISTERS);
            let last_read = last_reads.entry(register).or_default();
            let has_lagging_node = locked(&self.shared.oracle).lagging_node.is_some();
            match if has_lagging_node && self.rng.percent(50) { LOCAL } else { self.rng.between(0, LOCAL) } {
                0..=2 => {
                    written = written.saturating_add(1);
                    let act = Action::Put(self.value(written));
                    self.record_write(register, act, None).await;
                }
                3 => {
                    written = written.saturating_add(1);
                    let act = Action::Swap { from: last_read.value, to: self.value(written) };
                    self.record_write(register, act, Some(last_read.revision)).await;
                }
                4..=5 => self.record_read(register, Level::Linearizable, last_read).await,
                6..=7 => self.record_read(register, Level::Lease, last_read).await,
                _ => {
                    let bound =
                        if self.rng.percent(70) { STALENESS_MS_MAX } else { self.rng.between(50, 1_500) };
                    self.record_read(register, Level::Local { staleness_ms_max: bound }, last_read).await;
                }
            }
        }
    }

    /// Returns a value that no other write of the world uses.
    fn value(&self, written: u64) -> u64 {
        let client: u64 = self.name.trim_start_matches(char::is_alphabetic).parse().unwrap_or(0);
        written.saturating_mul(100).saturating_add(client)
    }

    fn invoke(&self, register: u64, act: Action, floor: Option<At>) -> At {
        locked(&self.shared.registers).invoke(&self.name, register, act, floor, self.shared.time.ms())
    }

    fn ended(&self, register: u64, node: u64, reply: Reply) {
        let mut registers = locked(&self.shared.registers);
        if let Some(operation) = registers.ended(&self.name, node, reply, self.shared.time.ms()) {
            self.shared.trace.line(&self.name, format_args!("register {register} {operation}"));
        }
    }

    async fn record_write(&mut self, register: u64, act: Action, if_revision: Option<u64>) {
        let (Action::Put(value) | Action::Swap { to: value, .. }) = act else { return };
        let command = fixtures::put_register(register, value, if_revision);
        let entry = command.and_then(|command| fixtures::write(self.rng.bytes(), command));
        let Ok(entry) = entry else { return self.shared.violated("the harness", "no entry could be made") };
        let number = {
            let mut writes = locked(&self.shared.writes);
            writes.push(entry);
            writes.len().saturating_sub(1)
        };
        self.invoke(register, act, None);
        loop {
            let node = self.pick_node();
            let answer = send_request(node, &Request::Write(number)).await;
            let reply = match answer {
                Some(Answer::Done) => Reply::Done,
                Some(Answer::Rejected) => Reply::Refused,
                _ => Reply::Unknown,
            };
            if reply != Reply::Unknown || self.rng.percent(25) || self.is_over() {
                return self.ended(register, node, reply);
            }
            sleep(self.rng.ms(10, 300)).await;
        }
    }

    async fn record_read(&mut self, register: u64, level: Level, last_read: &mut LastRead) {
        let lagging_node = locked(&self.shared.oracle).lagging_node;
        let local = matches!(level, Level::Local { .. });
        let requires_last_read = local && lagging_node.is_none() && self.rng.percent(50);
        let revision_min = if requires_last_read { last_read.index } else { 0 };
        let recorded_level = match level {
            Level::Local { staleness_ms_max } => {
                Level::Local { staleness_ms_max: staleness_ms_max.saturating_add(TICKS_MS) }
            }
            other => other,
        };
        let from =
            self.invoke(register, Action::Read(recorded_level), (revision_min > 0).then_some(last_read.from));
        let node = if let Some(node) = lagging_node.filter(|_| local) { node } else { self.pick_node() };
        let answer = send_request(node, &Request::ReadRegister { register, level, revision_min }).await;
        let Some(Answer::Holds { index, value, revision }) = answer else {
            return self.ended(register, node, Reply::Unknown);
        };
        if index < revision_min {
            let what = format!("node {node} answered from state {index}, but {revision_min} was required");
            self.shared.violated("P8 local reads", what);
        }
        let value = (revision > 0).then_some(value);
        self.ended(register, node, Reply::Found(value));
        *last_read = LastRead { value, revision, index, from };
    }
}
