//! The stored form of the state: tables, keys and records. They are encoded by `only1mcp-proto`.

use std::sync::Arc;

use crate::activity::Admission;
use crate::audit::ChainedEvent;
use crate::command::Secret32;
use crate::cost::CostRecord;
use crate::ids::{
    ApiKeyId, AuditIndex, CallId, CommandId, Digest, Incarnation, McpSessionId, MeteringId, NodeId,
    PrincipalId, SourceId, TenantId,
};
use crate::ledger::{Account, AccountKey, Waiter};
use crate::model::{
    AnyRecord, AppliedDrop, ClusterSettings, Erasure, GrantActivityRow, HomeId, HomeLocation, JobId,
    JoinToken, NodeRecord, PolicyHistoryRow, RecordName, Retention, SingletonJob, Subject, Version,
};
use crate::price::Amounts;
use crate::state::{BatchSeen, CommandSeen, Versioned};
use crate::time::TimestampMs;

/// Table numbers are the first byte of every key on disk: persisted, append only.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[repr(u8)]
pub enum Table {
    Meta = 1,
    Tenants = 2,
    Principals = 3,
    ApiKeys = 4,
    Roles = 5,
    Grants = 6,
    Restrictions = 7,
    Denies = 8,
    Upstreams = 9,
    Nodes = 10,
    JoinTokens = 11,
    Activity = 12,
    Batches = 13,
    Commands = 14,
    ClosedSessions = 15,
    Clocks = 16,
    /// The newest audit events, by index.
    Audit = 17,
    Budgets = 18,
    Accounts = 19,
    Waiters = 20,
    Settled = 21,
    Prices = 22,
    Meterings = 23,
    Discounts = 24,
    Rates = 25,
    MonthUsage = 26,
    Corrected = 27,
    /// Cost records, by tenant and time. Like audit events, they exist only in the storage engine.
    Costs = 28,
    Raised = 29,
    Webhooks = 30,
    SingletonJobs = 31,
    Subjects = 95,
    Erasure = 96,
    Retention = 110,
    Dropped = 111,
    /// Records of the kinds that have no table of their own, by kind.
    PlainRecords = 112,
    /// Which source made a record.
    Sources = 113,
    OpenCalls = 114,
    /// Earlier versions of the records that decisions depend on.
    Past = 115,
    /// The use of grants, and the open campaigns that decided on them.
    GrantActivity = 116,
    TenantRetention = 120,
    Homes = 121,
}

impl Table {
    pub const ALL: [Self; 42] = [
        Self::Meta,
        Self::Tenants,
        Self::Principals,
        Self::ApiKeys,
        Self::Roles,
        Self::Grants,
        Self::Restrictions,
        Self::Denies,
        Self::Upstreams,
        Self::Nodes,
        Self::JoinTokens,
        Self::Activity,
        Self::Batches,
        Self::Commands,
        Self::ClosedSessions,
        Self::Clocks,
        Self::Audit,
        Self::Budgets,
        Self::Accounts,
        Self::Waiters,
        Self::Settled,
        Self::Prices,
        Self::Meterings,
        Self::Discounts,
        Self::Rates,
        Self::MonthUsage,
        Self::Corrected,
        Self::Costs,
        Self::Raised,
        Self::Webhooks,
        Self::SingletonJobs,
        Self::Subjects,
        Self::Erasure,
        Self::Retention,
        Self::Dropped,
        Self::PlainRecords,
        Self::Sources,
        Self::OpenCalls,
        Self::Past,
        Self::GrantActivity,
        Self::TenantRetention,
        Self::Homes,
    ];

    /// The tables that are not part of the state and exist only in the row store, ascending. `apply` only ever adds to
    /// them.
    pub const BESIDE: &'static [Self] = &[Self::Audit, Self::Costs];

    pub fn is_outside_state(self) -> bool {
        Self::BESIDE.contains(&self)
    }

    /// Whether a row of the table is written only where there is none.
    pub fn is_written_once(self) -> bool {
        matches!(self, Self::Batches | Self::OpenCalls)
    }

    /// The first byte of the table's keys.
    pub fn number(self) -> u8 {
        self as u8
    }

    pub fn from_number(number: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|table| table.number() == number)
    }
}

/// One row to write, or to delete where `value` is `None`.
#[derive(Clone, PartialEq, Debug)]
pub struct RowChange {
    pub key: RowKey,
    pub value: Option<RowValue>,
}

/// The key of a row: the table number, then the record's key. Text parts end in a zero byte, numbers are big-endian.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RowKey(pub Vec<u8>);

/// Ends a text part of a key. No id contains it.
const END_OF_TEXT: u8 = 0;
/// The two rows of `Table::Meta`.
const META: u8 = 1;
const HEAD: u8 = 2;

impl RowKey {
    /// Returns the table of the key; `None` if its number is unknown.
    pub fn table(&self) -> Option<Table> {
        self.0.first().copied().and_then(Table::from_number)
    }

    /// Returns the audit index of a key in `Table::Audit`.
    pub fn audit_index(&self) -> Option<AuditIndex> {
        let (table, number) = self.0.split_first()?;
        let number = (*table == Table::Audit.number()).then_some(number)?;
        number.try_into().ok().map(|bytes| AuditIndex(u64::from_be_bytes(bytes)))
    }

    pub fn meta() -> Self {
        Self::of(Table::Meta).bytes(&[META])
    }

    pub fn head() -> Self {
        Self::of(Table::Meta).bytes(&[HEAD])
    }

    pub fn node(id: NodeId) -> Self {
        Self::of(Table::Nodes).number(id.0)
    }

    pub fn join_token(id: &ApiKeyId) -> Self {
        Self::of(Table::JoinTokens).text(id)
    }

    pub fn activity(node: NodeId) -> Self {
        Self::of(Table::Activity).number(node.0)
    }

    pub fn batch(node: NodeId, incarnation: Incarnation, sequence: u64) -> Self {
        Self::of(Table::Batches).number(node.0).number(incarnation.0).number(sequence)
    }

    pub fn open_call(node: NodeId, call: CallId) -> Self {
        Self::of(Table::OpenCalls).number(node.0).bytes(&call.0)
    }

    pub fn command(id: CommandId) -> Self {
        Self::of(Table::Commands).bytes(&id.0)
    }

    pub fn closed_session(id: McpSessionId) -> Self {
        Self::of(Table::ClosedSessions).bytes(&id.0)
    }

    pub fn clock(node: NodeId) -> Self {
        Self::of(Table::Clocks).number(node.0)
    }

    pub fn audit(index: AuditIndex) -> Self {
        Self::of(Table::Audit).number(index.0)
    }

    pub fn account(key: &AccountKey) -> Self {
        let table = Self::of(Table::Accounts);
        table.text(&key.tenant).text(key.limit.to_string()).text(&key.subject).number(key.start.0)
    }

    pub fn waiter((index, ordinal): (u64, u32)) -> Self {
        Self::of(Table::Waiters).number(index).number(ordinal.into())
    }

    pub fn settled(node: NodeId) -> Self {
        Self::of(Table::Settled).number(node.0)
    }

    pub fn month_usage(tenant: &TenantId, month: TimestampMs, scope: &str) -> Self {
        let key = Self::of(Table::MonthUsage).text(tenant).number(month.0);
        if scope.is_empty() { key } else { key.text(scope) }
    }

    /// Returns the key of a corrected cost record. The key of part 0 has no part number, as before records had parts.
    pub fn corrected(tenant: &TenantId, record: AuditIndex, part: u32) -> Self {
        let key = Self::of(Table::Corrected).text(tenant).number(record.0);
        if part == 0 { key } else { key.number(part.into()) }
    }

    /// Returns the key of a cost record. Keys ascend with time. The least key of `tenant` at or after `at` has index 0.
    pub fn cost(tenant: &TenantId, at: TimestampMs, index: AuditIndex, part: u32) -> Self {
        Self::of(Table::Costs).text(tenant).number(at.0).number(index.0).number(part.into())
    }

    pub fn raised(tenant: &TenantId, metering: &MeteringId) -> Self {
        Self::of(Table::Raised).text(tenant).text(metering)
    }

    /// Returns the key of a singleton job: the kind of work, then the record it is done for.
    pub fn job(id: &JobId) -> Self {
        match id {
            JobId::Webhook { tenant, webhook } => {
                Self::of(Table::SingletonJobs).text("webhook").text(tenant).text(webhook)
            }
            // Sorts after the singleton jobs of webhooks, in the order of the kinds.
            JobId::Backup => Self::of(Table::SingletonJobs).text("work").text("backup"),
            JobId::Controls => Self::of(Table::SingletonJobs).text("work").text("controls"),
            JobId::Provider { tenant, provider } => {
                Self::of(Table::SingletonJobs).text("work").text("provider").text(tenant).text(provider)
            }
            JobId::Retention => Self::of(Table::SingletonJobs).text("work").text("retention"),
            JobId::Schedule { tenant, schedule } => {
                Self::of(Table::SingletonJobs).text("work").text("schedule").text(tenant).text(schedule)
            }
            JobId::Sink { tenant, sink } => {
                Self::of(Table::SingletonJobs).text("work").text("sink").text(tenant).text(sink)
            }
            JobId::Watch { tenant, alert } => {
                Self::of(Table::SingletonJobs).text("work").text("watch").text(tenant).text(alert)
            }
        }
    }

    pub fn subject(tenant: &TenantId, id: &PrincipalId) -> Self {
        Self::of(Table::Subjects).text(tenant).text(id)
    }

    /// The one row of `Table::Erasure`.
    pub fn erasure() -> Self {
        Self::of(Table::Erasure).bytes(&[META])
    }

    pub fn tenant_retention(tenant: &TenantId) -> Self {
        Self::of(Table::TenantRetention).text(tenant)
    }

    /// The one row of `Table::Retention`.
    pub fn retention() -> Self {
        Self::of(Table::Retention).bytes(&[META])
    }

    pub fn source(record: &RecordName) -> Self {
        Self::of(Table::Sources).text(&record.kind).text(&record.tenant).text(&record.name)
    }

    pub fn dropped(first: AuditIndex, number: u32) -> Self {
        Self::of(Table::Dropped).number(first.0).number(number.into())
    }

    pub fn grant_activity(tenant: &TenantId, grant: &crate::ids::GrantId) -> Self {
        Self::of(Table::GrantActivity).number(2).text(tenant).text(grant)
    }

    /// Returns the key of a home directory. A shared one has an empty owner.
    pub fn home(home: &HomeId) -> Self {
        let (tenant, principal) =
            home.owner.as_ref().map_or(("", ""), |(tenant, id)| (tenant.as_str(), id.as_str()));
        let key = Self::of(Table::Homes).text(tenant).text(principal).text(&home.tenant).text(&home.upstream);
        home.issuer.iter().fold(key, Self::text)
    }

    pub(crate) fn of(table: Table) -> Self {
        // Enough for most keys.
        Self(Vec::with_capacity(32)).bytes(&[table.number()])
    }

    fn bytes(mut self, bytes: &[u8]) -> Self {
        self.0.extend_from_slice(bytes);
        self
    }

    pub(crate) fn text(self, text: impl AsRef<str>) -> Self {
        self.bytes(text.as_ref().as_bytes()).bytes(&[END_OF_TEXT])
    }

    pub(crate) fn number(self, number: u64) -> Self {
        self.bytes(&number.to_be_bytes())
    }
}

/// The cluster's identity, settings and keys.
#[derive(Clone, PartialEq, Debug)]
pub struct MetaRow {
    pub cluster_id: Digest,
    pub settings: Versioned<ClusterSettings>,
    pub key_hash_key: Secret32,
    pub session_key: Secret32,
    pub next_node: NodeId,
    pub epoch: u64,
    pub former_nodes: std::collections::BTreeMap<String, NodeId>,
    pub archive_keys: Vec<crate::model::ArchiveKey>,
    pub default_tier: Option<crate::model::TenantTier>,
}

/// The head of the chain, log time and revisions. It is written with every entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HeadRow {
    pub chain_index: u64,
    pub chain_hash: Digest,
    pub log_time: TimestampMs,
    pub policy_revision: u64,
    pub last_applied: u64,
    pub clock: crate::model::ClockState,
}

/// A node's activity without its window. The batches of the window have rows of their own.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ActivityRow {
    pub node: NodeId,
    pub incarnation: u64,
    pub last_sequence: u64,
    pub journal_closed: bool,
    pub unjournaled: u64,
}

#[derive(Clone, PartialEq, Debug)]
pub enum RowValue {
    Meta(MetaRow),
    Head(HeadRow),
    /// An administered record of any kind. Boxed, because the rows of calls are far smaller and more frequent.
    Record(Box<Versioned<AnyRecord>>),
    Source {
        record: RecordName,
        source: SourceId,
    },
    Node(Versioned<NodeRecord>),
    JoinToken(JoinToken),
    Activity(ActivityRow),
    Batch {
        node: NodeId,
        seen: BatchSeen,
    },
    Command {
        id: CommandId,
        seen: CommandSeen,
    },
    ClosedSession {
        id: McpSessionId,
        expires_at: TimestampMs,
    },
    Clock {
        node: NodeId,
        at: TimestampMs,
    },
    Audit(ChainedEvent),
    Account {
        key: AccountKey,
        account: Account,
    },
    Waiter {
        place: (u64, u32),
        waiter: Waiter,
    },
    Settled {
        node: NodeId,
        at: TimestampMs,
    },
    MonthUsage {
        tenant: TenantId,
        month: TimestampMs,
        scope: String,
        used: Amounts,
    },
    Corrected {
        tenant: TenantId,
        record: AuditIndex,
        part: u32,
        /// When the record was posted; 0 if it was corrected before release 24.
        posted_at: TimestampMs,
    },
    Cost(Box<CostRecord>),
    Raised {
        tenant: TenantId,
        metering: MeteringId,
        bounds: Amounts,
    },
    SingletonJob {
        id: JobId,
        job: SingletonJob,
    },
    Subject {
        tenant: TenantId,
        principal: PrincipalId,
        subject: Subject,
    },
    Erasure(Erasure),
    Retention(Retention),
    Dropped(Arc<AppliedDrop>),
    OpenCall {
        node: NodeId,
        admission: Arc<Admission>,
    },
    Past(PolicyHistoryRow),
    GrantActivity(GrantActivityRow),
    TenantRetention {
        tenant: TenantId,
        retention: crate::model::TenantRetention,
    },
    Home {
        home: HomeId,
        location: HomeLocation,
    },
}

impl RowValue {
    /// Returns the key of this row.
    pub fn key(&self) -> RowKey {
        match self {
            Self::Meta(_) => RowKey::meta(),
            Self::Head(_) => RowKey::head(),
            Self::Record(record) => record.value.row_key(),
            Self::Source { record, .. } => RowKey::source(record),
            Self::Node(row) => RowKey::node(row.value.id),
            Self::JoinToken(row) => RowKey::join_token(&row.id),
            Self::Activity(row) => RowKey::activity(row.node),
            Self::Batch { node, seen } => RowKey::batch(*node, seen.incarnation, seen.sequence),
            Self::OpenCall { node, admission } => RowKey::open_call(*node, admission.call),
            Self::Command { id, .. } => RowKey::command(*id),
            Self::ClosedSession { id, .. } => RowKey::closed_session(*id),
            Self::Clock { node, .. } => RowKey::clock(*node),
            Self::Audit(event) => RowKey::audit(event.index),
            Self::Account { key, .. } => RowKey::account(key),
            Self::Waiter { place, .. } => RowKey::waiter(*place),
            Self::Settled { node, .. } => RowKey::settled(*node),
            Self::MonthUsage { tenant, month, scope, .. } => RowKey::month_usage(tenant, *month, scope),
            Self::Corrected { tenant, record, part, .. } => RowKey::corrected(tenant, *record, *part),
            Self::Raised { tenant, metering, .. } => RowKey::raised(tenant, metering),
            Self::Cost(record) => {
                RowKey::cost(&record.tenant, record.log_time, record.audit_index, record.part)
            }
            Self::SingletonJob { id, .. } => RowKey::job(id),
            Self::Subject { tenant, principal, .. } => RowKey::subject(tenant, principal),
            Self::Erasure(_) => RowKey::erasure(),
            Self::TenantRetention { tenant, .. } => RowKey::tenant_retention(tenant),
            Self::Home { home, .. } => RowKey::home(home),
            Self::Retention(_) => RowKey::retention(),
            Self::Dropped(dropped) => RowKey::dropped(dropped.drop.first, dropped.drop.number),
            Self::Past(row) => row.key(),
            Self::GrantActivity(GrantActivityRow::Since(_)) => RowKey::of(Table::GrantActivity).number(1),
            Self::GrantActivity(GrantActivityRow::Grant { tenant, grant, .. }) => {
                RowKey::grant_activity(tenant, grant)
            }
        }
    }
}

impl PolicyHistoryRow {
    /// No key names a principal, so the table need not hide its keys.
    pub fn key(&self) -> RowKey {
        let table = RowKey::of(Table::Past);
        match self {
            Self::Since(_) => table.number(1),
            Self::Gap { from, .. } => table.number(2).number(from.0),
            Self::Dropped { tenant, .. } => table.number(3).text(tenant),
            Self::Version(version) => {
                let Version { tenant, log_index, ordinal, .. } = &**version;
                table.number(4).text(tenant).number(*log_index).number((*ordinal).into())
            }
        }
    }
}

impl From<RowValue> for RowChange {
    /// Returns the change that writes this row.
    fn from(value: RowValue) -> Self {
        Self { key: value.key(), value: Some(value) }
    }
}

/// Why a row cannot be part of a state.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("row does not fit: {detail}")]
pub struct RowError {
    pub detail: String,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::RoleId;

    #[test]
    fn row_key_identifies_its_table() {
        for table in Table::ALL {
            assert_eq!(RowKey::of(table).table(), Some(table));
            assert_eq!(Table::from_number(table.number()), Some(table));
        }
        assert_eq!(RowKey(Vec::new()).table(), None);
        assert_eq!(RowKey(vec![0]).table(), None);
        assert_eq!(RowKey(vec![32]).table(), None);
    }

    #[test]
    fn audit_keys_read_back_and_sort_by_index() {
        let indexes = [0, 1, 255, 256, u64::from(u32::MAX), u64::MAX];
        for pair in indexes.windows(2) {
            assert!(RowKey::audit(AuditIndex(pair[0])) < RowKey::audit(AuditIndex(pair[1])));
        }
        for index in indexes {
            assert_eq!(RowKey::audit(AuditIndex(index)).audit_index(), Some(AuditIndex(index)));
        }
        assert_eq!(RowKey::node(NodeId(1)).audit_index(), None);
        assert_eq!(RowKey(vec![Table::Audit.number(), 1]).audit_index(), None);
    }

    #[test]
    fn text_keys_are_distinct_and_sort_like_their_parts() {
        let tenants = ["a", "a-b", "aa", "b"].map(|t| TenantId::new(t).unwrap());
        let roles = ["a", "a.b", "aa", "b"].map(|r| RoleId::new(r).unwrap());
        let mut parts: Vec<_> =
            tenants.iter().flat_map(|t| roles.iter().map(move |r| (t.clone(), r.clone()))).collect();
        parts.sort();
        let keys: Vec<RowKey> = parts.iter().map(|(t, r)| RowKey::of(Table::Roles).text(t).text(r)).collect();
        assert!(keys.windows(2).all(|pair| pair[0] < pair[1]));
    }

    #[test]
    fn longest_row_key_is_within_its_bound() {
        let tenant = TenantId::new("t".repeat(crate::limits::SLUG_BYTES_MAX)).unwrap();
        let principal = PrincipalId::new("p".repeat(crate::limits::NAME_BYTES_MAX)).unwrap();
        let key = RowKey::of(Table::Principals).text(&tenant).text(&principal);
        assert!(key.0.len() <= crate::limits::ROW_KEY_BYTES_MAX);
    }

    /// Persisted: never edit an expected value.
    #[test]
    fn row_keys_keep_their_stored_form() {
        let tenant = TenantId::new("ab").unwrap();
        let hex = |key: RowKey| key.0.iter().map(|b| format!("{b:02x}")).collect::<String>();
        assert_eq!(hex(RowKey::meta()), "0101");
        assert_eq!(hex(RowKey::head()), "0102");
        assert_eq!(hex(RowKey::of(Table::Tenants).text(&tenant)), "02616200");
        assert_eq!(hex(RowKey::of(Table::Grants).text(&tenant).text("g")), "066162006700");
        assert_eq!(hex(RowKey::clock(NodeId(258))), "100000000000000102");
        assert_eq!(
            hex(RowKey::batch(NodeId(1), Incarnation(2), 3)),
            "0d000000000000000100000000000000020000000000000003"
        );
        assert_eq!(hex(RowKey::command(CommandId([0xab; 16]))), format!("0e{}", "ab".repeat(16)));
    }
}
