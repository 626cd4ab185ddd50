//! The ports through which administration uses the rest of the node. `node/` implements them, and in tests an in-memory
//! cluster.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
pub use only1mcp_cluster::{
    AuditReadError, Committed, MembershipError, NodeRecall, NotEncrypted, Opened, PersonalPort, ProposeError,
    ReadError, Recalled, RetentionDue, Scrub, View,
};
pub use only1mcp_cluster::{ChunkedFile, SegmentPayloads, TotalsPort};
use only1mcp_domain::activity::{AuditRead, Caller};
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::audit::merkle::Frontier;
use only1mcp_domain::command::Entry;
pub use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::cost::CostRecord;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{
    ApiKeyId, AuditIndex, DecisionId, Digest, NodeId, PrincipalId, PublicKey, Revision, TenantId, UpstreamId,
};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::model::{Checker, Permission, Provider, Sender, Upstream};
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::state::State;
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_index::{Probe, Span, Step};
pub use only1mcp_inspection::SchemaGap;
use only1mcp_proto::admin::MemberMetrics;
use only1mcp_proto::model::CapacityUsage;
pub use only1mcp_totals::TotalsKey;
pub use only1mcp_traffic::LiveTraffic;
use serde_json::value::RawValue;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::backup::BackupPort;
pub use crate::call::Identity;
pub use crate::sql::{EngineExit, EngineProcess, SqlPort, SqlSlots};
pub use crate::trail_columns::{AuditSegment, ColumnsState};

/// The principal that the caller's client certificate names. The listener puts it into the request's extensions.
/// Without it only an API key identifies a caller.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientIdentity {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    /// Whether the certificate counts as a second factor. The operators vouch that such certificates are on tokens that
    /// also ask their holder for something else, such as a PIN.
    pub second_factor: bool,
}

/// When the certificate of the [`ClientIdentity`] was issued. Without it, the certificate counts as arbitrarily old.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CertificateIssuedAt {
    pub ms: u64,
}

/// The address that the request came from. The listener puts it into the request's extensions. Without it the
/// connection's own address counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SourceAddress(pub IpAddr);

/// How new the state of a read must be.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Consistency {
    /// Confirmed by a quorum after the request arrived.
    Linearizable,
    /// Confirmed by the leader's lease.
    Lease,
    /// This node's own state, at most `staleness_ms_max` old, with everything up to `revision_min` applied.
    Local { staleness_ms_max: u64, revision_min: u64 },
}

/// Why a write was not made, or may not have been made.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum WriteFailure {
    #[error(transparent)]
    Propose(#[from] ProposeError),
    /// Certainly not committed: the node reserves the disk space that is left.
    #[error("this node is low on disk space")]
    DiskLow,
    /// Certainly not committed: the tenant's data stays in a region that this node is not in.
    #[error("the tenant's data stays in region {region}")]
    WrongRegion { region: String },
    /// Certainly not committed: the key for the tenant's data is not available.
    #[error("the tenant's key: {detail}")]
    TenantKey { detail: String },
    /// Consensus refuses the change of the membership that belongs to the write.
    #[error("{detail}")]
    MembershipRefused { detail: String },
}

impl WriteFailure {
    /// The deadline passed while the entry was being encrypted, which waits only for providers of tenants' keys.
    pub fn key_provider_timeout() -> Self {
        Self::TenantKey {
            detail: "the key service did not answer in time, and nothing was changed".to_owned(),
        }
    }
}

impl From<NotEncrypted> for WriteFailure {
    fn from(why: NotEncrypted) -> Self {
        match why {
            NotEncrypted::Elsewhere { region } => Self::WrongRegion { region },
            NotEncrypted::TenantKey { detail } => Self::TenantKey { detail },
            NotEncrypted::NoKey => ProposeError::NotReady.into(),
        }
    }
}

impl From<MembershipError> for WriteFailure {
    fn from(error: MembershipError) -> Self {
        match error {
            MembershipError::Propose(error) => error.into(),
            MembershipError::Refused { detail } => Self::MembershipRefused { detail },
        }
    }
}

/// The result of a dry run of record changes.
#[derive(Clone, Debug)]
pub struct DryRun {
    /// What the changes were applied to.
    pub before: View,
    /// The state after the changes.
    pub state: Arc<State>,
    pub outcome: Result<Outcome, Rejection>,
    /// The size of the entry in the log.
    pub bytes: usize,
}

/// The cluster's status as this node observes it.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct ClusterStatus {
    pub leader: Option<NodeId>,
    pub term: u64,
    pub applied_index: u64,
    pub committed_index: u64,
    /// Progress of the search for damage on this node's disk.
    pub scrub: Scrub,
    /// Last log index at which a majority of the voters had the same state as this node.
    pub agreed_index: u64,
    /// This node's observations of the members, in addition to their replicated records. The status of a member that is
    /// missing here is unknown.
    pub members: Vec<MemberObservation>,
    /// The limits of the cluster and of tenants, as this node last measured them.
    pub capacity: Vec<CapacityUsage>,
}

/// This node's observation of one member; unknown fields are `None`.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct MemberObservation {
    pub node: NodeId,
    pub applied_index: Option<u64>,
    pub lag_entries: Option<u64>,
    pub freshness_ms: Option<u64>,
    pub disk_free_bytes: Option<u64>,
    pub clock_offset_ms: Option<i64>,
    pub reachable: Option<bool>,
    pub feature_level_max: Option<u32>,
    /// Whether the member runs with the heartbeat and election times of the cluster's settings.
    pub timed: Option<bool>,
    /// Days until the first of the member's certificates expires; negative if one has expired.
    pub certificate_days_left: Option<i64>,
    pub derived: Option<only1mcp_proto::model::DerivedData>,
    /// The member's own limits.
    pub capacity: Vec<CapacityUsage>,
}

/// The replicated state machine and the cluster around it.
pub trait ClusterPort: Send + Sync + 'static {
    fn node(&self) -> NodeId;

    /// Returns the leader, as far as this node knows.
    fn leader(&self) -> Option<NodeId>;

    /// Returns the state that this node last applied, however old it is.
    fn view(&self) -> View;

    /// Watches the index last applied here. Once it shows an index, the view is at least as new.
    fn applied(&self) -> watch::Receiver<u64>;

    /// Returns a view of the given consistency, or fails by `deadline`.
    fn consistent(
        &self,
        consistency: Consistency,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<View, ReadError>>;

    fn propose(&self, entry: Entry, deadline: Instant) -> BoxFuture<'_, Result<Committed, WriteFailure>>;

    /// Applies an entry with record changes to a copy of the state. The actor's authority is checked only if `authorize`
    /// is set. Nothing is proposed.
    fn dry_run(
        &self,
        entry: Entry,
        authorize: bool,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<DryRun, WriteFailure>>;

    /// Waits until every node has applied `log_index` or is fenced (P4). Returns false if the deadline came first.
    fn wait_until_applied_by_all(&self, log_index: u64, deadline: Instant) -> BoxFuture<'_, bool>;

    /// Reads the events `from ..= to` that this node has applied, at most `limit`, the latest first if `reverse`.
    /// Errors: any event that cannot be read. It is never left out instead.
    fn audit_scan(
        &self,
        from: AuditIndex,
        to: AuditIndex,
        limit: usize,
        reverse: bool,
    ) -> BoxFuture<'_, Result<Vec<ChainedEvent>, AuditReadError>>;

    /// Opens the version `address` of the closed segment that begins with `first`; `None` if it is not on this node's
    /// disk. It blocks, and never downloads. Payloads that a later version drops are not hidden.
    fn audit_payloads(
        &self,
        first: AuditIndex,
        address: Digest,
    ) -> Result<Option<Box<dyn SegmentPayloads>>, String>;

    /// Returns the number of segments that this node still has to fetch.
    fn segments_lacking(&self) -> u64;

    /// Returns the closed segment that holds the event `index`.
    fn audit_segment(&self, index: u64) -> Option<AuditSegment>;

    /// Returns the last event that is in a closed segment; 0 if there is none.
    fn audit_closed(&self) -> u64;

    /// Returns a counter that changes when a segment is rewritten, lost or fetched from a member.
    fn audit_segment_changes(&self) -> u64;

    /// Skips the events at the start of `left` that this node's indexes rule out for `probe`.
    fn audit_seek(&self, probe: &Probe, left: Span, reverse: bool) -> Step;

    /// Finds the first segment at or after `from` from which retention would drop payloads now.
    /// Errors: as `audit_scan`.
    fn retention_due(&self, from: AuditIndex) -> BoxFuture<'_, Result<Option<RetentionDue>, AuditReadError>>;

    /// Reads the cost records of `tenant` that this node has applied, from `from` on and posted before `to`, at most
    /// `limit`, in the order of their places.
    /// Errors: as `audit_scan`.
    fn cost_scan(
        &self,
        tenant: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> BoxFuture<'_, Result<Vec<CostRecord>, AuditReadError>>;

    /// Returns the log time of the newest cost record that has left this node's disk for the archive; 0 if none has.
    fn costs_archived_until(&self) -> TimestampMs;

    /// Removes this node's copies of archived files, and checks the archived cost files of these events.
    fn recheck_archive(&self, _events: RangeInclusive<u64>) -> BoxFuture<'_, Result<(), AuditReadError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Asks every member to return the allowances of the tenant's limits that no call holds, or only those of `limit`.
    fn recall<'a>(
        &'a self,
        tenant: &'a TenantId,
        limit: Option<&'a LimitId>,
        deadline: Instant,
    ) -> BoxFuture<'a, Vec<NodeRecall>>;

    /// Observes the cluster until `deadline` at most. Works without a quorum.
    fn status(&self, deadline: Instant) -> BoxFuture<'_, ClusterStatus>;

    /// Collects the samples with these names from every member, until `deadline` at most. Works without a quorum.
    fn metrics<'a>(&'a self, names: &'a [String], deadline: Instant) -> BoxFuture<'a, Vec<MemberMetrics>>;

    /// Returns the limits of a tenant as this node last measured them, the fullest first.
    fn tenant_capacity(&self, tenant: &TenantId) -> Vec<CapacityUsage>;

    /// Transfers leadership to `to`, and returns when it leads.
    fn transfer_leader(&self, to: NodeId, deadline: Instant) -> BoxFuture<'_, Result<(), MembershipError>>;

    /// Removes the node of `entry` (a `RemoveNode`) from consensus and applies the entry, in the safe order.
    fn remove(&self, entry: Entry, deadline: Instant) -> BoxFuture<'_, Result<Committed, WriteFailure>>;

    /// Makes the node of `entry` (a `SetNodeRole`) a voter in consensus, then applies the entry.
    fn promote(&self, entry: Entry, deadline: Instant) -> BoxFuture<'_, Result<Committed, WriteFailure>>;
}

/// The record of a refused administrative request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AdminRefusal {
    pub decision: DecisionId,
    pub caller: Caller,
    /// The tenant in which the permission was missing.
    pub tenant: TenantId,
    /// For instance `Tenants/CreateTenant`.
    pub method: &'static str,
    pub permission: Permission,
    pub reason: Reason,
    pub revision: Revision,
    /// Wall clock of this node.
    pub at: TimestampMs,
}

/// The health of an upstream as this node's gateway observes it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpstreamHealth {
    pub status: UpstreamStatus,
    /// Why the upstream fails, without secrets.
    pub detail: String,
    /// Number of tools that the upstream last listed; `None` before the first list.
    pub tools: Option<u32>,
    /// Items of the upstream's lists that are hidden from clients because they violate the protocol, each with the
    /// reason.
    pub left_out: Vec<String>,
    pub in_flight: u32,
    /// When this status began, by this node's wall clock.
    pub since: Option<TimestampMs>,
    /// Empty for an upstream with one URL.
    pub replicas: Vec<ReplicaHealth>,
    pub is_circuit_open: bool,
    /// Those of a provider's models that the node has called.
    pub models: Vec<only1mcp_proto::admin::ModelHealth>,
}

/// The health of one of an upstream's URLs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplicaHealth {
    /// Without the parts that may be secrets.
    pub url: String,
    pub status: UpstreamStatus,
    pub detail: String,
    pub in_flight: u32,
}

impl UpstreamHealth {
    pub(crate) fn has_failure(&self) -> bool {
        self.status == UpstreamStatus::Failing
            || self.replicas.iter().any(|replica| replica.status == UpstreamStatus::Failing)
            || self.models.iter().any(|model| model.status == UpstreamStatus::Failing.name())
    }
}

/// The result of a trial connection to an upstream.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpstreamTest {
    /// The upstream's tools, by the names that the upstream gives them.
    pub tools: Result<Vec<String>, UpstreamTestFailure>,
    /// What a model provider lists, without prices. It has no tools.
    pub models: Vec<only1mcp_proto::admin::ModelInfo>,
    /// As in [`UpstreamHealth`].
    pub left_out: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpstreamTestFailure {
    /// Continues a sentence that begins with the upstream's name: `cannot be reached (…)`.
    pub error: String,
    /// The suggested fix.
    pub advice: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UpstreamStatus {
    /// No call has used it yet.
    Unused,
    Connecting,
    Healthy,
    Failing,
}

impl UpstreamStatus {
    pub fn name(self) -> &'static str {
        match self {
            Self::Unused => "unused",
            Self::Connecting => "connecting",
            Self::Healthy => "healthy",
            Self::Failing => "failing",
        }
    }
}

/// The node itself: its clock, randomness, activity records, and its gateway's view of upstreams.
pub trait HostPort: Send + Sync + 'static {
    /// Wall clock, milliseconds since the Unix epoch.
    fn now_ms(&self) -> u64;

    /// Whether this node can serve: formed, fresh, not draining.
    fn ready(&self) -> bool;

    /// Fills `bytes` from the system's secure random generator. It must not return before all are filled.
    fn random(&self, bytes: &mut [u8]);

    /// Adds a refusal to this node's activity (P3). Does not wait. Returns the id of the event that counts it,
    /// which is that of an earlier refusal if they are folded.
    fn record_refusal(&self, refusal: AdminRefusal) -> DecisionId;

    /// As `record_refusal`, for a call that a proxy has asked about.
    fn record_refused_call(&self, refusal: only1mcp_domain::activity::Refusal) -> DecisionId;

    /// Adds a reading of the audit trail to this node's activity. Several by one reader may be summed up. Does not
    /// wait. Returns false if the node can take no more records. Then nothing may be read.
    fn record_audit_read(&self, read: AuditRead) -> bool;

    /// Counts a request without valid credentials by second and source.
    fn unauthenticated(&self, source: Option<IpAddr>);

    /// Records that a text which failed to authenticate is a revoked key or a decoy key, if it is one.
    fn key_refused(&self, presented: &str, source: Option<IpAddr>);

    /// Records that the key was used.
    fn key_used(&self, key: &ApiKeyId);

    /// `None` if this node's gateway has not observed the upstream.
    fn upstream_health(&self, tenant: &TenantId, upstream: &UpstreamId) -> Option<UpstreamHealth>;

    /// The version of Landlock in this node's kernel.
    fn landlock_abi(&self) -> only1mcp_domain::model::LandlockAbi;

    /// Returns the exposed names of an upstream's tools; `None` if this node has not seen its list.
    fn known_tools(&self, tenant: &TenantId, upstream: &UpstreamId) -> Option<Arc<[String]>>;

    /// Returns the schemas of those tools that cannot be fully checked.
    fn schema_gaps(&self, tenant: &TenantId, upstream: &UpstreamId) -> Option<Vec<SchemaGap>>;

    /// Connects once to `upstream`, whose secrets are readable, and lists its tools.
    fn try_upstream(&self, upstream: Upstream, deadline: Instant) -> BoxFuture<'_, UpstreamTest>;

    /// The same for a definition that is not stored. It leaves no connection, health or pins behind.
    fn try_unsaved_upstream(&self, upstream: Upstream, deadline: Instant) -> BoxFuture<'_, UpstreamTest>;

    /// Asks an identity provider whether people could log in there. Returns what is wrong.
    fn try_provider(&self, provider: Provider) -> BoxFuture<'_, only1mcp_identity::Diagnosis>;

    /// Errors: why the mail was not taken, as text for the caller.
    fn send_mail(&self, sender: Sender, letter: Email) -> BoxFuture<'_, Result<(), String>>;
}

/// One member's health of upstreams, by owner and id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NodeHealth {
    pub node: NodeId,
    /// `None` if it did not answer.
    pub upstreams: Option<BTreeMap<(TenantId, UpstreamId), UpstreamHealth>>,
}

/// The gateways of the cluster. They treat a caller as an MCP client with the same key, and return JSON-RPC responses.
pub trait GatewayPort: Send + Sync + 'static {
    /// Checks a token as for a call in `tenant`, and counts a failure.
    /// Errors: `TokenRefused`, or `Unavailable`.
    fn authenticate_token<'a>(
        &'a self,
        tenant: &'a TenantId,
        token: &'a str,
        source: Option<IpAddr>,
    ) -> BoxFuture<'a, Result<Identity, crate::error::AdminError>>;

    /// The result has `tools`, each with `name`, `definition`, `callable` and `hidden`, and `unavailable`. The gateway does
    /// not authorize `include_hidden`.
    fn list_tools(
        &self,
        caller: Caller,
        tenant: TenantId,
        upstream: Option<UpstreamId>,
        include_hidden: bool,
    ) -> BoxFuture<'_, Bytes>;

    fn call_tool(
        &self,
        caller: Caller,
        tenant: TenantId,
        name: String,
        arguments: Box<RawValue>,
        purpose: String,
        deadline: Instant,
    ) -> BoxFuture<'_, Bytes>;

    /// Whether the checker's last check on this node succeeded. `None` without a recent one with these settings.
    fn checker_works(&self, checker: &Checker) -> Option<bool>;

    /// Asks a checker, within its timeout, whether it can find what its record asks for. Returns a warning if not.
    fn checker_gap(&self, checker: Checker) -> BoxFuture<'_, Option<String>>;

    /// Asks every member about the tenant's and the shared upstreams.
    fn health_by_node<'a>(&'a self, tenant: &'a TenantId) -> BoxFuture<'a, Vec<NodeHealth>>;
}

/// A mail to one person.
pub struct Email {
    pub to: String,
    pub subject: String,
    pub text: String,
}

/// The exporting node's signature of an export.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExportSignature {
    pub node: NodeId,
    pub key: PublicKey,
    pub signature: [u8; 64],
}

/// Proofs over the audit chain. A checkpoint is returned as a signed note and the size of its tree.
pub trait ProofPort: Send + Sync + 'static {
    /// Returns the newest checkpoint of at least `size_min` events that a majority signed; `None` if there is none by
    /// `deadline`.
    fn checkpoint(&self, size_min: u64, deadline: Instant) -> BoxFuture<'_, Option<(String, u64)>>;

    /// Returns the newest checkpoint that this node has, without waiting.
    fn newest(&self) -> Option<(String, u64)>;

    /// Returns the path from an event to the root of the tree of `size` events.
    fn inclusion(&self, index: AuditIndex, size: u64) -> BoxFuture<'_, Result<Vec<Digest>, AuditReadError>>;

    /// Proves that the tree of `size` events continues the tree of `old` events.
    fn consistency(&self, old: u64, size: u64) -> BoxFuture<'_, Result<Vec<Digest>, AuditReadError>>;

    fn frontier(&self, size: u64) -> BoxFuture<'_, Result<Frontier, AuditReadError>>;

    fn sign_export(&self, message: &[u8]) -> ExportSignature;
}

/// All ports that the services need.
#[derive(Clone)]
pub struct Ports {
    pub cluster: Arc<dyn ClusterPort>,
    pub host: Arc<dyn HostPort>,
    pub backup: Arc<dyn BackupPort>,
    pub proofs: Arc<dyn ProofPort>,
    pub totals: Arc<dyn TotalsPort>,
    pub zones: Arc<dyn Zones>,
    pub personal: Arc<dyn PersonalPort>,
    pub secrets: Arc<dyn only1mcp_cluster::SecretsPort>,
    pub sinks: Arc<dyn only1mcp_cluster::SinksPort>,
    pub recordings: Arc<dyn only1mcp_cluster::RecordingsPort>,
    /// `None` in a binary without the SQL engine.
    pub sql: Option<Arc<dyn SqlPort>>,
    /// Shared by the queries of requests and of schedules.
    pub sql_slots: Arc<SqlSlots>,
    pub trail_columns: Arc<ColumnsState>,
    pub gateway: Arc<dyn GatewayPort>,
    pub traffic: Arc<LiveTraffic>,
    pub derived: only1mcp_cluster::derived::Scheduler,
}
