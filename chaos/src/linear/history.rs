//! Records the clients' operations on registers and their results, in the order in which they happened.

use std::collections::BTreeMap;
use std::fmt;

/// An instant of a world. The number orders events within a millisecond, which is possible because one thread runs a
/// world.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct At {
    pub ms: u64,
    pub number: u64,
}

/// An operation on a register.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    /// Writes this value. Every write has its own value.
    Put(u64),
    /// Writes `to` if the register holds `from`; `None` means nothing.
    Swap {
        from: Option<u64>,
        to: u64,
    },
    Read(Level),
}

/// The requested consistency of a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Level {
    Linearizable,
    Lease,
    /// A read from state that is at most this old.
    Local {
        staleness_ms_max: u64,
    },
}

/// The result of an operation, as far as its client knows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reply {
    /// The result is unknown: a write that may take effect now, later or never, or a read without an answer.
    Unknown,
    Done,
    /// The register did not hold the expected value.
    Refused,
    Found(Option<u64>),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Operation {
    pub process: String,
    /// The node that answered, or the last one that was asked.
    pub node: u64,
    pub act: Action,
    pub invoked: At,
    /// The earliest instant at which it may have taken effect: the request, or earlier for a read that may be stale.
    pub from: At,
    pub returned: Option<At>,
    pub reply: Reply,
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let returned = self.returned.map_or("...".to_owned(), |at| at.ms.to_string());
        let Self { process, node, act, reply, invoked, .. } = self;
        write!(f, "{process}@n{node} {}..{returned} {act:?}: {reply:?}", invoked.ms)
    }
}

/// One history for each register.
#[derive(Debug, Default)]
pub struct Histories {
    ended: BTreeMap<u64, Vec<Operation>>,
    /// Each client's operation in progress, with its register.
    open: BTreeMap<String, (u64, Operation)>,
    events: u64,
}

impl Histories {
    fn now(&mut self, ms: u64) -> At {
        self.events = self.events.saturating_add(1);
        At { ms, number: self.events }
    }

    /// Records a request that is about to be sent. A read that may be stale can take effect earlier by its bound, but
    /// not before `floor`, which is the state that the client requires. Returns the earliest instant at which the
    /// operation may take effect.
    pub fn invoke(
        &mut self,
        process: &str,
        register: u64,
        act: Action,
        floor: Option<At>,
        now_ms: u64,
    ) -> At {
        let invoked = self.now(now_ms);
        let from = match act {
            Action::Read(Level::Local { staleness_ms_max }) => {
                let ms = invoked.ms.saturating_sub(staleness_ms_max);
                At { ms, number: 0 }.max(floor.unwrap_or_default()).min(invoked)
            }
            _ => invoked,
        };
        let process = process.to_owned();
        let operation = Operation {
            process: process.clone(),
            node: 0,
            act,
            invoked,
            from,
            returned: None,
            reply: Reply::Unknown,
        };
        self.open.insert(process, (register, operation));
        from
    }

    /// Records the end of the client's operation. `node` answered it, or was asked last.
    pub fn ended(&mut self, process: &str, node: u64, reply: Reply, now_ms: u64) -> Option<&Operation> {
        let now = self.now(now_ms);
        let (register, operation) = self.open.remove(process)?;
        let returned = (reply != Reply::Unknown).then_some(now);
        // A read without an answer shows nothing.
        if matches!(operation.act, Action::Read(_)) && returned.is_none() {
            return None;
        }
        let history = self.ended.entry(register).or_default();
        history.push(Operation { node, returned, reply, ..operation });
        history.last()
    }

    /// Returns the histories by register. A write in progress is included, because it may have taken effect.
    pub fn registers(&self) -> BTreeMap<u64, Vec<Operation>> {
        let mut registers = self.ended.clone();
        for (register, operation) in self.open.values() {
            if !matches!(operation.act, Action::Read(_)) {
                registers.entry(*register).or_default().push(operation.clone());
            }
        }
        registers
    }

    /// Returns the numbers of operations, of unknown results, and of reads by level: linearizable, lease, local.
    pub fn counts(&self) -> (usize, usize, [usize; 3]) {
        let all = || self.ended.values().flatten();
        let unknown = all().filter(|operation| operation.returned.is_none()).count();
        let reads = |is: fn(&Level) -> bool| {
            all().filter(|operation| matches!(&operation.act, Action::Read(level) if is(level))).count()
        };
        let levels = [
            reads(|level| *level == Level::Linearizable),
            reads(|level| *level == Level::Lease),
            reads(|level| matches!(level, Level::Local { .. })),
        ];
        (all().count(), unknown, levels)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_read_reaches_back_by_its_bound_to_the_floor() {
        let mut histories = Histories::default();
        let mut from = |level, floor| histories.invoke("r1", 1, Action::Read(level), floor, 5_000).ms;
        let local = Level::Local { staleness_ms_max: 2_000 };
        assert_eq!(from(local, None), 3_000);
        assert_eq!(from(local, Some(At { ms: 4_000, number: 0 })), 4_000);
        assert_eq!(from(Level::Lease, None), 5_000);
    }

    #[test]
    fn only_reads_without_answer_are_left_out() {
        let mut histories = Histories::default();
        histories.invoke("r1", 1, Action::Read(Level::Linearizable), None, 1);
        assert_eq!(histories.ended("r1", 3, Reply::Unknown, 2), None);
        histories.invoke("r1", 1, Action::Put(7), None, 3);
        assert!(histories.ended("r1", 3, Reply::Unknown, 4).is_some_and(|end| end.returned.is_none()));
        assert_eq!(histories.counts(), (1, 1, [0, 0, 0]));
    }

    #[test]
    fn an_in_flight_write_counts_as_unknown() {
        let mut histories = Histories::default();
        histories.invoke("r1", 1, Action::Put(7), None, 3);
        histories.invoke("r2", 1, Action::Read(Level::Lease), None, 3);
        let registers = histories.registers();
        assert_eq!(
            registers.values().flatten().map(|operation| operation.act).collect::<Vec<_>>(),
            [Action::Put(7)]
        );
    }
}
