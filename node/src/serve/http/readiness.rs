//! Decides whether this node may take requests, and why not. The health endpoints and `status` use it.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use only1mcp_enforcer::Enforcer;

use crate::serve::http::certificates::Certificates;

/// The node's lifecycle phase.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Phase {
    /// Not a member yet: the node waits for `init`, or for a member to admit it.
    Waiting {
        until: String,
    },
    Starting,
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
            Self::Starting => "starting",
            Self::Sealed(_) => "sealed",
            Self::Serving => "serving",
            Self::Draining => "draining",
            Self::Failed(_) => "failed",
        }
    }
}

/// The shared readiness of the node.
#[derive(Clone)]
pub struct Readiness {
    phase: Arc<Mutex<Phase>>,
    enforcer: Arc<OnceLock<Arc<Enforcer>>>,
    certificates: Certificates,
}

/// A wall clock further from log time than this makes a node unready.
pub const CLOCK_OFFSET_MS_MAX: i64 = 1_000;

impl Readiness {
    pub fn new(phase: Phase, certificates: Certificates) -> Self {
        Self { phase: Arc::new(Mutex::new(phase)), enforcer: Arc::default(), certificates }
    }

    pub fn certificates(&self) -> &Certificates {
        &self.certificates
    }

    pub fn set(&self, phase: Phase) {
        *self.phase.lock().unwrap_or_else(PoisonError::into_inner) = phase;
    }

    pub fn phase(&self) -> Phase {
        self.phase.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Includes freshness, disk space and clock offset in readiness from now on.
    pub fn watch(&self, enforcer: Arc<Enforcer>) {
        let _ = self.enforcer.set(enforcer);
    }

    /// `None` when the node accepts requests; otherwise why it does not.
    pub fn why_not(&self) -> Option<String> {
        match self.phase() {
            Phase::Waiting { until } => return Some(format!("waits until {until}")),
            Phase::Starting => return Some(self.explained("starts")),
            Phase::Sealed(why) => return Some(format!("is sealed, and retries: {why}")),
            Phase::Draining => return Some("shuts down".to_owned()),
            Phase::Failed(why) => return Some(format!("has failed: {why}")),
            Phase::Serving => {}
        }
        let Some(enforcer) = self.enforcer.get() else { return Some(self.explained("starts")) };
        if !enforcer.is_fresh() {
            return Some(self.explained("is stale: no quorum confirmed its state recently"));
        }
        if enforcer.is_disk_low() {
            return Some("is low on disk space: free space on the file system of its data_dir".to_owned());
        }
        let offset = clock_offset_ms(enforcer);
        if offset.abs() > CLOCK_OFFSET_MS_MAX {
            return Some(format!("its clock is {offset} ms from the cluster's: check time synchronization"));
        }
        None
    }

    /// Adds the expired certificates that may be the reason, because nodes that refuse each other have no quorum.
    fn explained(&self, why: &str) -> String {
        match self.certificates.describe_expired() {
            Some(expired) => {
                format!("{why}; {expired}: issue a new one with `only1mcp pki node NAME --force`")
            }
            None => why.to_owned(),
        }
    }
}

/// This host's wall clock minus log time as estimated here. Units: milliseconds.
pub fn clock_offset_ms(enforcer: &Enforcer) -> i64 {
    let log_time = i64::try_from(enforcer.view().now().0).unwrap_or(i64::MAX);
    i64::try_from(enforcer.now().0).unwrap_or(i64::MAX).saturating_sub(log_time)
}
