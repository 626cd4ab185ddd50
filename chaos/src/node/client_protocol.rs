//! The requests and answers between simulated clients and nodes, each encoded as one line.

use std::fmt;

use crate::linear::Level;

/// A call that a client requests.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CallRequest {
    pub tenant: String,
    pub principal: String,
    /// How long the upstream takes. Units: milliseconds.
    pub work_ms: u64,
    /// Whether the client disconnects before the upstream answers.
    pub gives_up: bool,
    /// The usage that the upstream's answer reports; `None` if it reports none.
    pub used: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Request {
    Call(CallRequest),
    /// A call with the credential of this run.
    RunCall(String, CallRequest),
    /// A call of this tool by the agent.
    AgentCall(String),
    /// The administrative write of this number.
    Write(usize),
    /// Reads linearizably whether a grant exists.
    ReadGrant(String),
    /// Reads a register with the given consistency, from state at or after `revision_min`.
    ReadRegister {
        register: u64,
        level: Level,
        revision_min: u64,
    },
    /// Removes a node from the cluster with its unsent journal records.
    Remove(u64),
    /// Registers a node and adds it as a learner.
    Admit(u64),
    /// Promotes a learner to voter.
    Promote(u64),
    /// Transfers leadership to a voter.
    Transfer(u64),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    /// The upstream's response, released after its admission was committed.
    Sealed,
    Withheld,
    Refused,
    /// The limit is used up.
    Exceeded,
    /// The remaining allowance is unreachable.
    Unavailable,
    Done,
    Rejected,
    Unknown,
    NotReady,
    There,
    Gone,
    /// A register's value and revision, or 0 and 0, and the index of the state that was read.
    Holds {
        index: u64,
        value: u64,
        revision: u64,
    },
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Request::Call(CallRequest { tenant, principal, work_ms, gives_up, used }) => {
                let used = used.map_or("?".to_owned(), |used| used.to_string());
                write!(f, "call {tenant} {principal} {work_ms} {gives_up} {used}")
            }
            Request::RunCall(run, call) => write!(f, "run {run} {}", Request::Call(call.clone())),
            Request::AgentCall(item) => write!(f, "agent {item}"),
            Request::Write(number) => write!(f, "write {number}"),
            Request::ReadGrant(grant) => write!(f, "read {grant}"),
            Request::ReadRegister { register, level, revision_min } => {
                let level = match level {
                    Level::Linearizable => "linearizable 0".to_owned(),
                    Level::Lease => "lease 0".to_owned(),
                    Level::Local { staleness_ms_max } => format!("local {staleness_ms_max}"),
                };
                write!(f, "look {register} {level} {revision_min}")
            }
            Request::Remove(node) => write!(f, "remove {node}"),
            Request::Admit(node) => write!(f, "admit {node}"),
            Request::Promote(node) => write!(f, "promote {node}"),
            Request::Transfer(node) => write!(f, "transfer {node}"),
        }
    }
}

impl Request {
    pub fn parse(line: &str) -> Option<Self> {
        let mut words = line.split_whitespace();
        match words.next()? {
            "call" => Some(Self::Call(CallRequest {
                tenant: words.next()?.to_owned(),
                principal: words.next()?.to_owned(),
                work_ms: words.next()?.parse().ok()?,
                gives_up: words.next()?.parse().ok()?,
                used: words.next()?.parse().ok(),
            })),
            "run" => {
                let run = words.next()?.to_owned();
                let Self::Call(call) = Self::parse(&words.collect::<Vec<_>>().join(" "))? else {
                    return None;
                };
                Some(Self::RunCall(run, call))
            }
            "agent" => Some(Self::AgentCall(words.next()?.to_owned())),
            "write" => Some(Self::Write(words.next()?.parse().ok()?)),
            "read" => Some(Self::ReadGrant(words.next()?.to_owned())),
            "look" => Some(Self::ReadRegister {
                register: words.next()?.parse().ok()?,
                level: match (words.next()?, words.next()?.parse().ok()?) {
                    ("linearizable", _) => Level::Linearizable,
                    ("lease", _) => Level::Lease,
                    ("local", staleness_ms_max) => Level::Local { staleness_ms_max },
                    _ => return None,
                },
                revision_min: words.next()?.parse().ok()?,
            }),
            "remove" => Some(Self::Remove(words.next()?.parse().ok()?)),
            "admit" => Some(Self::Admit(words.next()?.parse().ok()?)),
            "promote" => Some(Self::Promote(words.next()?.parse().ok()?)),
            "transfer" => Some(Self::Transfer(words.next()?.parse().ok()?)),
            _ => None,
        }
    }
}

impl Answer {
    const ALL: [Self; 11] = [
        Self::Sealed,
        Self::Withheld,
        Self::Refused,
        Self::Exceeded,
        Self::Unavailable,
        Self::Done,
        Self::Rejected,
        Self::Unknown,
        Self::NotReady,
        Self::There,
        Self::Gone,
    ];

    pub fn parse(line: &str) -> Option<Self> {
        let mut words = line.split_whitespace();
        if words.next() == Some("holds") {
            let mut number = || words.next()?.parse().ok();
            return Some(Self::Holds { index: number()?, value: number()?, revision: number()? });
        }
        Self::ALL.into_iter().find(|answer| answer.to_string() == line.trim())
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Holds { index, value, revision } => write!(f, "holds {index} {value} {revision}"),
            other => fmt::Debug::fmt(other, f),
        }
    }
}
