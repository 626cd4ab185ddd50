//! Decides whether this node may take requests, and why not. The health endpoints and `status` use it.

use std::sync::{Arc, OnceLock};

use only1mcp_enforcer::Enforcer;
use only1mcp_node_protocols::phase::{Phase, SharedPhase};
use parking_lot::RwLock;

use crate::serve::http::certificates::Certificates;
use crate::serve::next_start::NextStart;

/// Returns a text that continues "the node …", while it applies. It must be cheap, and must not touch the disk.
type Reason = Box<dyn Fn() -> Option<String> + Send + Sync>;

#[derive(Clone, Default)]
struct Reasons(Arc<RwLock<Vec<Reason>>>);

impl Reasons {
    fn add(&self, reason: Reason) {
        self.0.write().push(reason);
    }

    fn current(&self) -> Vec<String> {
        self.0.read().iter().filter_map(|reason| reason()).collect()
    }
}

/// The shared readiness of the node.
#[derive(Clone)]
pub struct Readiness {
    phase: SharedPhase,
    enforcer: Arc<OnceLock<Arc<Enforcer>>>,
    checks: Reasons,
    causes: Reasons,
    next_start: NextStart,
    certificates: Certificates,
}

/// A wall clock further from log time than this makes a node unready.
const CLOCK_OFFSET_MS_MAX: i64 = 1_000;

impl Readiness {
    pub fn new(phase: Phase, certificates: Certificates) -> Self {
        Self {
            phase: SharedPhase::new(phase),
            enforcer: Arc::default(),
            checks: Reasons::default(),
            causes: Reasons::default(),
            next_start: NextStart::default(),
            certificates,
        }
    }

    pub fn next_start(&self) -> &NextStart {
        &self.next_start
    }

    pub fn certificates(&self) -> &Certificates {
        &self.certificates
    }

    pub fn set(&self, phase: Phase) {
        self.phase.set(phase);
    }

    pub fn phase(&self) -> Phase {
        self.phase.get()
    }

    pub fn shared_phase(&self) -> &SharedPhase {
        &self.phase
    }

    /// Includes freshness and clock offset in readiness from now on.
    pub fn watch(&self, enforcer: Arc<Enforcer>) {
        let _ = self.enforcer.set(enforcer);
    }

    /// Names the step of the start that begins now.
    pub fn starting(&self, step: impl Into<String>) {
        self.set(Phase::Starting(step.into()));
    }

    /// Makes the node unready whenever `check` returns a reason.
    pub fn add_check(&self, check: impl Fn() -> Option<String> + Send + Sync + 'static) {
        self.checks.add(Box::new(check));
    }

    /// Adds a possible explanation for a node that is starting or stale.
    pub fn add_cause(&self, cause: impl Fn() -> Option<String> + Send + Sync + 'static) {
        self.causes.add(Box::new(cause));
    }

    /// Whether no quorum has confirmed this node's state, since its start or recently.
    pub fn lacks_quorum(&self) -> bool {
        matches!(self.phase(), Phase::Starting(_) | Phase::Serving)
            && self.enforcer.get().is_none_or(|enforcer| !enforcer.is_fresh())
    }

    /// `None` when the node accepts requests; otherwise why it does not.
    pub fn why_not(&self) -> Option<String> {
        let waiting = match self.phase() {
            Phase::Waiting { until } => return Some(format!("waits until {until}")),
            Phase::Starting(step) => Some(format!("is starting, and {step}")),
            Phase::Sealed(why) => return Some(format!("is sealed, and retries: {why}")),
            Phase::Draining => return Some("shuts down".to_owned()),
            Phase::Failed(why) => return Some(format!("has failed: {why}")),
            Phase::Serving => {
                self.lacks_quorum().then(|| "is stale: no quorum confirmed its state recently".to_owned())
            }
        };
        let mut reasons = self.checks.current();
        if let Some(waiting) = waiting {
            reasons.push(self.explained(&waiting));
            reasons.extend(self.causes.current());
        }
        if !reasons.is_empty() {
            return Some(reasons.join("; "));
        }
        let offset = straying_ms(self.enforcer.get()?)?;
        Some(format!(
            "its clock is {offset} ms from the cluster's: check time synchronization, and `ctl cluster clock show`"
        ))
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

/// Returns [`clock_offset_ms`] if this host's clock is wrong. One that has stepped back with most others is not,
/// unless log time is about to return to it.
pub fn straying_ms(enforcer: &Enforcer) -> Option<i64> {
    let (offset, state, now) = (clock_offset_ms(enforcer), &enforcer.view().state, enforcer.now());
    let is_with_voters = || {
        offset < 0
            && state.return_time(now).is_none()
            && state.agreed_time(now).is_some_and(|at| at.since_ms(now) <= CLOCK_OFFSET_MS_MAX.unsigned_abs())
    };
    (offset.abs() > CLOCK_OFFSET_MS_MAX && !is_with_voters()).then_some(offset)
}

/// This host's wall clock minus log time as estimated here. Units: milliseconds.
pub fn clock_offset_ms(enforcer: &Enforcer) -> i64 {
    let log_time = i64::try_from(enforcer.view().now().0).unwrap_or(i64::MAX);
    i64::try_from(enforcer.now().0).unwrap_or(i64::MAX).saturating_sub(log_time)
}
