//! Records what clients were promised. The result of a failed or unanswered write is *unknown*; it may have taken
//! effect.

use std::collections::BTreeMap;

use only1mcp_domain::ids::{AuditIndex, CallId, DecisionId, Digest, GrantId, NodeId, TenantId};
use only1mcp_domain::model::TenantStatus;

use crate::agent::AgentProgress;
use crate::coincidences::Partitions;

/// One run of a node, from a start to a crash.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Life {
    pub node: NodeId,
    pub number: u64,
}

impl std::fmt::Display for Life {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "n{}/{}", self.node.0, self.number)
    }
}

/// An admitted call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ObservedCall {
    pub life: Life,
    /// The simulation's time when its node received the request.
    pub requested_ms: u64,
    /// The admission's place in the chain according to the receipt, once the answer was released.
    pub sealed: Option<(AuditIndex, Digest)>,
    /// Its answer was withheld.
    pub withheld: bool,
    /// The usage reported to its node, if known.
    pub used: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RefusedCall {
    pub life: Life,
    pub decision: DecisionId,
    pub tenant: String,
    pub principal: String,
    /// The reason's code.
    pub reason: &'static str,
}

/// The possible values of a record: the certain one, and those that attempts with unknown results may have written.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Register<T> {
    pub possible: Vec<T>,
}

impl<T: Clone + PartialEq> Register<T> {
    pub fn of(value: T) -> Self {
        Self { possible: vec![value] }
    }

    /// Records an attempt to write, which may or may not take effect.
    pub fn tried(&mut self, value: T) {
        if !self.possible.contains(&value) {
            self.possible.push(value);
        }
    }

    /// Records that the write took effect.
    pub fn settled(&mut self, value: T) {
        self.possible = vec![value];
    }

    pub fn allows(&self, value: &T) -> bool {
        self.possible.contains(value)
    }
}

/// A grant's principal, and whether the grant exists.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Granted {
    pub principal: String,
    pub register: Register<bool>,
}

impl Granted {
    pub fn new(principal: &str) -> Self {
        Self { principal: principal.to_owned(), register: Register::of(false) }
    }
}

/// Everything that clients and the scenario know about a world.
#[derive(Debug, Default)]
pub struct Oracle {
    pub calls: BTreeMap<CallId, ObservedCall>,
    pub refused: Vec<RefusedCall>,
    pub grants: BTreeMap<GrantId, Granted>,
    pub tenants: BTreeMap<TenantId, Register<TenantStatus>>,
    /// The number of attempts to change who may call, by the tenant or guest concerned.
    pub(crate) authority: BTreeMap<String, u64>,
    pub answered_calls: u64,
    pub writes_done: u64,
    pub writes_retried: u64,
    pub reads_done: u64,
    pub crashes: u64,
    pub refusals_lost: u64,
    /// Calls answered since the faults ended, by client.
    pub served_after_faults: BTreeMap<String, u64>,
    /// Calls refused because a limit was used up, and because its rest could not be reached.
    pub exceeded: u64,
    pub unavailable: u64,
    /// Faults by kind.
    pub faults: BTreeMap<&'static str, u64>,
    /// Damage that nodes noticed on their disks, by kind.
    pub noticed: BTreeMap<&'static str, u64>,
    /// Rare situations that occurred, by kind.
    pub coincidences: BTreeMap<&'static str, u64>,
    pub partitions: Partitions,
    /// The budget that is used up at the end.
    pub binding_budget: String,
    /// Nodes with a damaged row that they have not noticed yet.
    pub(crate) rotten_rows: Vec<NodeId>,
    /// Damaged segments: the node, the address, and the damaged content.
    pub(crate) rotten_segments: Vec<(NodeId, Digest, Vec<u8>)>,
    /// For each node, the last run whose journal was lost or replaced by an older copy. Earlier runs are affected too.
    pub lost_journals: Vec<Life>,
    /// The nodes that clients use.
    pub members: Vec<u64>,
    /// Whether the replacement of a node is complete.
    pub replaced: bool,
    /// Whether the learner was added, and promoted or removed if that was planned.
    pub changed: bool,
    /// The learner that is being removed; `removed_learner` is set when that is complete.
    pub leaving_learner: Option<u64>,
    pub removed_learner: Option<u64>,
    pub faults_over: bool,
    /// The node whose committed entries are overwritten on purpose. Its state is not compared with the others'.
    pub overwritten_node: Option<u64>,
    /// The joins that were rejected. Each needs a new token.
    pub rejected_joins: u64,
    /// How often the callers of the tight tenant were asked to spend the rest.
    pub spending: u64,
    /// The node that is cut off meanwhile. Callers use the others.
    pub cut_off_node: Option<NodeId>,
    /// Calls of the tight tenant that were answered.
    pub spent: u64,
    /// Callers that were refused because nothing is left, in this round.
    pub spenders_done: u64,
    /// The node that is asked to read from its lease repeatedly.
    pub lease_reader: Option<u64>,
    /// The node that lags behind. Local reads, and calls on revoked rights, go to it.
    pub lagging_node: Option<u64>,
    /// The only action that the administrator takes, if set.
    pub administrator_does: Option<u64>,
    /// When the latest read that was answered from a lease was sent. Units: milliseconds.
    pub lease_read_sent_ms: Option<u64>,
    /// Whether clients have to stop.
    pub clients_stop: bool,
    pub administrator_is_done: bool,
    pub agent: AgentProgress,
}

impl Oracle {
    pub fn admitted(&mut self, life: Life, call: CallId, requested_ms: u64) -> Result<(), String> {
        let observed = ObservedCall { life, requested_ms, sealed: None, withheld: false, used: None };
        match self.calls.insert(call, observed) {
            None => Ok(()),
            Some(other) => Err(format!("call {call} was admitted by {life} and before by {}", other.life)),
        }
    }

    /// Records the receipt of an answer that is about to leave the node.
    pub fn sealed(&mut self, call: CallId, at: Option<(AuditIndex, Digest)>) -> Result<(), String> {
        let admitted = self.calls.get_mut(&call).ok_or_else(|| format!("call {call} was never admitted"))?;
        if at.is_none() {
            return Err(format!("call {call} was let go without a place in the chain"));
        }
        admitted.sealed = at;
        Ok(())
    }

    pub fn grant_tried(&mut self, grant: &GrantId, there: bool) {
        let Some(granted) = self.grants.get_mut(grant) else { return };
        granted.register.tried(there);
        let count = self.authority.entry(granted.principal.clone()).or_default();
        *count = count.saturating_add(1);
    }

    pub fn tenant_tried(&mut self, tenant: &TenantId, status: TenantStatus) {
        let count = self.authority.entry(tenant.to_string()).or_default();
        *count = count.saturating_add(1);
        self.tenants
            .entry(tenant.clone())
            .or_insert_with(|| Register::of(TenantStatus::Active))
            .tried(status);
    }

    pub fn write_ended(&mut self, is_known: bool) {
        let count = if is_known { &mut self.writes_done } else { &mut self.writes_retried };
        *count = count.saturating_add(1);
    }

    /// Whether this principal surely may not call at this moment. The returned count changes with every attempt that
    /// could permit it again.
    pub fn barred(&self, tenant: &TenantId, principal: &str) -> Option<u64> {
        let status = self.tenants.get(tenant);
        let suspended = status.is_some_and(|status| !status.allows(&TenantStatus::Active));
        let mut own = self.grants.values().filter(|granted| granted.principal == principal);
        let guest = crate::fixtures::GUESTS.contains(&principal);
        let ungranted = guest && !own.any(|granted| granted.register.allows(&true));
        let attempts = |name: &str| self.authority.get(name).copied().unwrap_or(0);
        (suspended || ungranted).then(|| attempts(tenant.as_str()).saturating_add(attempts(principal)))
    }

    pub fn count_fault(&mut self, kind: &'static str) {
        let count = self.faults.entry(kind).or_default();
        *count = count.saturating_add(1);
    }

    pub fn count_noticed(&mut self, kind: &'static str) {
        let count = self.noticed.entry(kind).or_default();
        *count = count.saturating_add(1);
    }

    pub fn count_coincidence(&mut self, kind: &'static str) {
        let count = self.coincidences.entry(kind).or_default();
        *count = count.saturating_add(1);
    }

    /// Returns how often a fault of this kind struck, and how often a node noticed one.
    pub fn fault_counts(&self, kind: &str) -> (u64, u64) {
        let count = |counts: &BTreeMap<&'static str, u64>| counts.get(kind).copied().unwrap_or(0);
        (count(&self.faults), count(&self.noticed))
    }

    /// Whether the call may be missing from the chain because its node's journal was lost. A sealed answer must still
    /// be there. This includes calls of earlier runs: the lost journal may have carried their records over, and the
    /// restored copy may contain those calls again.
    pub fn may_be_missing(&self, call: &CallId) -> bool {
        let Some(ObservedCall { life, .. }) = self.calls.get(call) else { return false };
        self.lost_journals.iter().any(|upto| life.node == upto.node && life.number <= upto.number)
    }

    /// Records the call's usage before its end is recorded.
    pub fn used(&mut self, call: CallId, used: Option<u64>) {
        if let Some(admitted) = self.calls.get_mut(&call) {
            admitted.used = used;
        }
    }

    pub fn withheld(&mut self, call: CallId) {
        if let Some(admitted) = self.calls.get_mut(&call) {
            admitted.withheld = true;
        }
    }
}
