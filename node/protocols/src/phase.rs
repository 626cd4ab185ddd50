//! The lifecycle phase, through which a protocol reports what the node is waiting for.

use std::sync::Arc;

use parking_lot::Mutex;

/// The node's lifecycle phase.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Phase {
    /// Not a member yet: the node waits for `init`, or for a member to admit it.
    Waiting {
        until: String,
    },
    /// The current step, such as "opens its rows".
    Starting(String),
    /// No key source gives the keys of the data directory, for the reason given.
    Sealed(String),
    Serving,
    Draining,
    Failed(String),
}

impl Phase {
    pub fn name(&self) -> &'static str {
        match self {
            Self::Waiting { .. } => "waiting",
            Self::Starting(_) => "starting",
            Self::Sealed(_) => "sealed",
            Self::Serving => "serving",
            Self::Draining => "draining",
            Self::Failed(_) => "failed",
        }
    }
}

/// The current phase. All clones share it.
#[derive(Clone)]
pub struct SharedPhase(Arc<Mutex<Phase>>);

impl SharedPhase {
    pub fn new(phase: Phase) -> Self {
        Self(Arc::new(Mutex::new(phase)))
    }

    pub fn get(&self) -> Phase {
        self.0.lock().clone()
    }

    pub fn set(&self, phase: Phase) {
        *self.0.lock() = phase;
    }
}
