//! The replicated state: structurally shared ordered maps, so that a clone costs a few pointers.

mod indexed;
mod rows;

pub use rows::{StateHasher, activity_row, meta_row};

use std::sync::Arc;

use imbl::{OrdMap, OrdSet, Vector};

use crate::activity::Admission;
use crate::audit::ChainHead;
use crate::command::Secret32;
use crate::copy_on_write::CopyOnWrite;
use crate::cost::MonthUsage;
use crate::ids::{
    ApiKeyId, AuditIndex, BudgetId, CallId, CommandId, Digest, DiscountId, GrantId, Incarnation,
    McpSessionId, MeteringId, NodeId, PriceId, PrincipalId, Revision, RoleId, RuleId, SourceId, TenantId,
    UpstreamId, WebhookId,
};
use crate::ledger::Ledger;
use crate::lookup::Lookup;
use crate::model::{
    ApiKey, AppliedDrop, Budget, ClusterSettings, DenyRule, Erasure, Grant, JobId, JoinToken, NodeRecord,
    PlainRecords, PolicyHistory, Principal, RecordName, Retention, Role, SingletonJob, Subject, Tenant,
    ToolRestriction, Upstream, Webhook,
};
use crate::outcome::Outcome;
use crate::price::{Amounts, Currency, Discount, ExchangeRate, Metering, PriceEntry};
use crate::time::TimestampMs;

/// A record with the log index of its last change.
#[derive(Clone, PartialEq, Debug)]
pub struct Versioned<T> {
    pub revision: u64,
    pub value: T,
}

/// What the state keeps about one node's activity batches.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct NodeActivity {
    pub incarnation: Incarnation,
    /// Last sequence applied in this incarnation; 0 before the first.
    pub last_sequence: u64,
    /// True once the node has handed in its journal. It sends no more batches in this incarnation.
    pub journal_closed: bool,
    /// The latest applied batches, oldest first, at most `limits::BATCH_WINDOW_MAX`.
    pub window: Vector<BatchSeen>,
    /// How many of the latest batches, in a row, were never in the node's journal.
    pub unjournaled: u64,
}

/// What is kept of an applied batch, so that a duplicate of it can be answered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchSeen {
    pub incarnation: Incarnation,
    pub sequence: u64,
    pub digest: Digest,
    pub first_index: AuditIndex,
}

/// The outcome of an administrative write, kept so that a retry under the same `command_id` can be answered.
#[derive(Clone, PartialEq, Debug)]
pub struct CommandSeen {
    pub request_digest: Digest,
    pub log_time: TimestampMs,
    pub log_index: u64,
    pub outcome: Result<Outcome, crate::outcome::Rejection>,
}

/// The replicated state: everything that a decision or an administrative read needs. Only `apply` changes it.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct State {
    /// `None` until the cluster is formed.
    pub cluster: Option<Cluster>,
    pub tenants: OrdMap<TenantId, Versioned<Tenant>>,
    pub principals: OrdMap<(TenantId, PrincipalId), Versioned<Principal>>,
    pub api_keys: OrdMap<ApiKeyId, Versioned<ApiKey>>,
    pub roles: OrdMap<(TenantId, RoleId), Versioned<Role>>,
    pub grants: OrdMap<(TenantId, GrantId), Versioned<Grant>>,
    pub restrictions: OrdMap<(TenantId, RuleId), Versioned<ToolRestriction>>,
    pub denies: OrdMap<(TenantId, RuleId), Versioned<DenyRule>>,
    pub upstreams: OrdMap<(TenantId, UpstreamId), Versioned<Upstream>>,
    pub nodes: OrdMap<NodeId, Versioned<NodeRecord>>,
    pub join_tokens: OrdMap<ApiKeyId, JoinToken>,
    pub activity: OrdMap<NodeId, NodeActivity>,
    /// Running calls that are not in any journal.
    pub open_calls: OrdMap<(NodeId, CallId), Arc<Admission>>,
    pub budgets: OrdMap<(TenantId, BudgetId), Versioned<Budget>>,
    pub ledger: Ledger,
    /// Prices. The price book shares these records.
    pub prices: OrdMap<(TenantId, PriceId), Versioned<Arc<PriceEntry>>>,
    pub meterings: OrdMap<(TenantId, MeteringId), Versioned<Arc<Metering>>>,
    pub discounts: OrdMap<(TenantId, DiscountId), Versioned<Arc<Discount>>>,
    /// Exchange rates, by currency and the time from which they are valid.
    pub rates: OrdMap<(Currency, TimestampMs), Versioned<ExchangeRate>>,
    /// The highest usage seen above the bound that a metering declares, by paying tenant and metering. The next call is
    /// held at this higher bound. INVARIANT: P1, P7
    pub raised: OrdMap<(TenantId, MeteringId), Amounts>,
    pub month_usage: MonthUsage,
    /// The cost records that were corrected, by tenant, audit index and part, with the time at which each was posted.
    /// The time is 0 for corrections before release 24. Batches share one mark: see `raft/apply/src/corrections.rs`.
    pub corrected: OrdMap<(TenantId, AuditIndex, u32), TimestampMs>,
    pub webhooks: OrdMap<(TenantId, WebhookId), Versioned<Webhook>>,
    /// Records of the kinds without a table of their own.
    pub plain: CopyOnWrite<PlainRecords>,
    /// The source that made a record, if one did.
    pub sources: OrdMap<RecordName, SourceId>,
    pub singleton_jobs: OrdMap<JobId, SingletonJob>,
    /// One record for each user whose data was ever encrypted.
    pub subjects: OrdMap<(TenantId, PrincipalId), Subject>,
    pub erasure: Erasure,
    pub retention: Retention,
    pub tenant_retention: OrdMap<TenantId, crate::model::TenantRetention>,
    /// The records of dropped audit payloads, by the first event of the segment and the number of the drop.
    pub dropped: OrdMap<(AuditIndex, u32), Arc<AppliedDrop>>,
    /// Earlier versions of the records that affect decisions.
    pub past: PolicyHistory,
    /// The use of each grant, and the open campaigns that decided on it.
    pub grant_activity: crate::model::GrantActivities,
    /// The home directories of stdio upstreams that hold data.
    pub homes: OrdMap<crate::model::HomeId, crate::model::HomeLocation>,
    pub commands_seen: OrdMap<CommandId, CommandSeen>,
    /// `commands_seen` in the order of their log index, for forgetting the oldest.
    pub commands_by_index: OrdSet<(u64, CommandId)>,
    /// Closed MCP sessions, each with the time at which its token expires.
    pub closed_sessions: OrdMap<McpSessionId, TimestampMs>,
    pub closed_by_expiry: OrdSet<(TimestampMs, McpSessionId)>,
    pub chain: ChainHead,
    /// The log time: `max(last, lower median of the voters' clocks)`. Only a rewind lowers it.
    pub log_time: TimestampMs,
    pub clock: crate::model::ClockState,
    /// The latest wall clock time that each member has reported.
    pub clocks: OrdMap<NodeId, TimestampMs>,
    /// The log index of the last change that decisions depend on.
    pub policy_revision: Revision,
    /// The log index of the last applied entry.
    pub last_applied: u64,
    /// Indexes derived from the records above. They are never stored.
    pub lookup: CopyOnWrite<Lookup>,
}

impl State {
    /// The feature level in force; 0 before the cluster is formed.
    pub fn feature_level(&self) -> u32 {
        self.cluster.as_ref().map_or(0, |cluster| cluster.settings.value.feature_level)
    }
}

/// The cluster's identity and keys, which are set when it is formed, and its settings.
#[derive(Clone, PartialEq, Debug)]
pub struct Cluster {
    pub id: Digest,
    pub settings: Versioned<ClusterSettings>,
    pub key_hash_key: Secret32,
    pub session_key: Secret32,
    pub next_node: NodeId,
    /// The epoch: 1 when the cluster is formed, and one more after each restore from a backup and each recovery without
    /// a majority. A node that knows a greater epoch knows that this state is outdated.
    pub epoch: u64,
    /// The names of the nodes before the last restore, with their last ids.
    pub former_nodes: std::collections::BTreeMap<String, NodeId>,
    /// Oldest first.
    pub archive_keys: Vector<crate::model::ArchiveKey>,
    /// The tier of a tenant that names none. `None`, in a cluster that was formed before release 36, means starter.
    pub default_tier: Option<crate::model::TenantTier>,
}
