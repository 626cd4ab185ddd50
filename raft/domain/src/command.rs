//! All commands that change the replicated state, as data. The proposer computes salts, ids, key hashes and zone
//! checks, and sends them as values. Each command is applied in the file of `raft/apply/src` that its section names.

use std::net::IpAddr;

use zeroize::ZeroizeOnDrop;

use crate::activity::Batch;
use crate::cost::CostPosition;
use crate::ids::{
    ApiKeyId, AuditIndex, BudgetId, CommandId, Digest, DiscountId, GrantId, McpSessionId, MeteringId, NodeId,
    PriceId, PrincipalId, PublicKey, RoleId, RuleId, SourceId, TenantId, UpstreamId, WebhookId,
};
use crate::ledger::AccountKey;
use crate::model::{
    AnyRecord, ApiKey, Budget, ClusterSettings, DenyRule, EncryptedSlot, Erased, GenerationOffer, Grant,
    HeldGenerations, JobId, JoinToken, NewLogin, NodeRole, PayloadDrop, Principal, Proof, Provision, Renewal,
    Reset, RetentionDays, Role, SubjectKey, Tenant, TenantStatus, TokenChange, ToolObservation,
    ToolRestriction, Upstream, Webhook,
};
use crate::price::{Currency, Discount, ExchangeRate, Metering, PriceEntry};
use crate::time::TimestampMs;

/// How an actor was authenticated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Via {
    ApiKey,
    ClientCertificate,
    /// The node's own local socket. Everybody who can open it counts as an administrator of the host.
    LocalSocket,
    /// A cluster member acting for itself (activity, ticks, membership).
    Node(NodeId),
}

/// Who gave the command, as the admitting node authenticated it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Actor {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub key: Option<ApiKeyId>,
    pub via: Via,
    /// `None` if it is encrypted. The user agent is empty then.
    pub ip: Option<IpAddr>,
    pub user_agent: String,
    /// Address and user agent, encrypted by the proposer.
    pub personal: Option<EncryptedSlot>,
    /// Correlates the event with logs and with the caller's own records.
    pub request_id: String,
    /// Decides which conditional rights the request can give to others (P10).
    pub conditions_met: Option<Box<crate::model::ConditionsMet>>,
}

/// One log entry.
#[derive(Clone, PartialEq, Debug)]
pub struct Entry {
    pub actor: Actor,
    /// Present on every administrative write; retrying under it is safe.
    pub command_id: Option<CommandId>,
    /// Digest of the client's request (not of generated values), so that a retry is recognized.
    pub request_digest: Digest,
    /// The proposer's wall clock.
    pub observed_at: TimestampMs,
    pub command: Command,
    /// The proposer's signature, if the command leaves an event of its own.
    pub signature: Option<Signed>,
    /// The proposer's signature for critical events that the entry may cause.
    pub origin: Option<Origin>,
}

impl Entry {
    /// An entry that a node proposes for itself.
    pub fn of_node(node: NodeId, observed_at: TimestampMs, command: Command) -> Self {
        Self {
            actor: Actor {
                tenant: TenantId::system(),
                principal: PrincipalId::of_node(node),
                key: None,
                via: Via::Node(node),
                ip: None,
                user_agent: String::new(),
                personal: None,
                request_id: String::new(),
                conditions_met: None,
            },
            command_id: None,
            request_digest: Digest::default(),
            observed_at,
            command,
            signature: None,
            origin: None,
        }
    }
}

/// The proposer's signature over [`crate::audit::Statement`], with its signing key. `apply` does not verify it. A
/// reader of the event can verify that the node proposed it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Signed {
    pub node: NodeId,
    /// The digest of what was proposed, see [`crate::audit::Proposed`].
    pub content: Digest,
    pub signature: [u8; 64],
}

/// The proposer's signature over [`crate::audit::OriginStatement`], with its signing key. It proves which node proposed
/// the entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Origin {
    pub node: NodeId,
    /// The digest of the entry without this field.
    pub entry: Digest,
    pub signature: [u8; 64],
}

#[expect(
    clippy::large_enum_variant,
    reason = "the largest is the first entry of a cluster, once in its life"
)]
#[derive(Clone, PartialEq, Debug)]
pub enum Command {
    // cluster.rs
    FormCluster(FormCluster),
    SetSettings {
        settings: ClusterSettings,
        if_revision: Option<u64>,
    },
    CreateJoinToken(JoinToken),
    // epoch.rs
    BeginEpoch(Box<BeginEpoch>),
    NoteBackup(BackupNote),
    // backup.rs
    RecordBackup(Box<crate::model::BackupReport>),
    // archive_key.rs
    RotateArchiveKey {
        /// The number that the key gets, so that a repeated proposal adds nothing.
        number: u32,
        key: Secret32,
    },
    // member.rs
    RegisterNode(RegisterNode),
    /// Registers a node that the proposer has found at an address of its list of peers. It needs no token.
    AdmitListed {
        node: RegisterNode,
        /// The member of the same name whose disk is lost.
        replaces: Option<NodeId>,
    },
    /// Records a membership change that consensus has carried out.
    SetNodeRole {
        node: NodeId,
        role: NodeRole,
    },
    /// Removes a node, and bars its id and certificate name. Refused while the node's journal has unposted records,
    /// unless `lose_journal` is set.
    RemoveNode {
        node: NodeId,
        lose_journal: bool,
        /// How many voters the proposer counted when it checked the quorum; 0 if it did not.
        voters: u32,
    },
    /// The addresses, place and version that a node reports at each start.
    UpdateNode {
        node: NodeId,
        peer_address: String,
        admin_address: String,
        http_address: String,
        region: String,
        zone: String,
        version: String,
    },
    /// Announces the key with which a node signs from now on. It replaces the node's earlier key.
    SetSigningKey {
        node: NodeId,
        key: PublicKey,
    },
    /// Carries only the proposer's clock.
    Tick {
        node: NodeId,
    },

    // clock_adjustment.rs
    AdjustClock(crate::model::ClockAdjustment),

    // activity.rs
    OpenIncarnation {
        node: NodeId,
    },
    Activity(Batch),
    /// The node has handed in its whole journal and may be removed.
    CloseJournal {
        node: NodeId,
    },

    // records/
    /// Creates, changes or deletes one record.
    Record(RecordCommand),
    /// Several such changes: all of them, or none.
    Change(Changes),

    // kinds/tenant.rs
    SetTenantStatus {
        tenant: TenantId,
        status: TenantStatus,
        if_revision: Option<u64>,
    },

    // kinds/api_key.rs
    /// The old key stays valid until `overlap_until`.
    RotateApiKey {
        old: ApiKeyId,
        new: ApiKey,
        overlap_until: TimestampMs,
    },
    RevokeApiKey {
        tenant: TenantId,
        key: ApiKeyId,
    },
    /// Also revokes the keys that have replaced it by rotation. Feature level 37.
    RevokeWithSuccessors {
        tenant: TenantId,
        key: ApiKeyId,
    },
    /// Also ends the credentials that requests with the key have produced since then.
    RevokeLeakedKey {
        tenant: TenantId,
        key: ApiKeyId,
        since: TimestampMs,
    },
    /// Creates a new key for a `system` administrator and revokes all its other keys. Accepted from the local socket
    /// only.
    RecoverAdmin {
        key: ApiKey,
    },

    // people/
    /// Completes the login of a user who authenticated at an identity provider.
    LogIn(Box<NewLogin>),
    RenewLogin(Box<Renewal>),
    /// Feature level 37.
    UpdateLease(Box<crate::model::LeaseUpdate>),
    Prove(Box<Proof>),
    ResetCredential(Reset),
    Provision(Box<Provision>),
    /// Ends a principal's console sessions of API keys, and its external tokens.
    EndSessions {
        tenant: TenantId,
        principal: PrincipalId,
    },

    // kinds/tool_pin.rs and upstream_login.rs
    RecordTools(ToolObservation),
    KeepTokens(Box<TokenChange>),

    // kinds/alert_instance.rs
    ReportAlertEvaluation(Box<crate::model::AlertEvaluation>),

    // kinds/schedule_state.rs
    RequestRun(crate::model::RunRequest),
    RecordRun(Box<crate::model::RunResult>),

    // kinds/check_result.rs
    RecordChecks(Box<crate::model::CheckReport>),

    // approvals/
    Approval(Box<crate::model::ApprovalChange>),
    // reviews/
    Review(crate::model::ReviewCommand),
    // force_close.rs
    /// Posts in full what is lent to a node that is thought lost: from one account, or (`None`) from all.
    ForceClose {
        node: NodeId,
        account: Option<AccountKey>,
    },

    // cost.rs
    /// Takes back what a cost record posted, once for each record.
    CorrectCost(Box<CorrectCost>),

    // corrections.rs
    /// Refunds, reprices or restores cost records.
    CorrectCosts(Box<crate::cost::CorrectCosts>),

    // earlier_usage.rs
    PostOpeningBalances(Box<crate::ledger::OpeningBalances>),

    // kinds/closed_month.rs
    CloseMonth(Box<crate::model::CloseMonth>),

    // kinds/upstream.rs
    SetUpstreamEnabled {
        tenant: TenantId,
        upstream: UpstreamId,
        enabled: bool,
    },
    ResetUpstream {
        tenant: TenantId,
        upstream: UpstreamId,
    },
    SetToolEnabled {
        tenant: TenantId,
        upstream: UpstreamId,
        tool: String,
        enabled: bool,
    },

    // homes.rs
    ClaimHome(Box<crate::model::ClaimHome>),
    DeleteHomes(Box<crate::model::DeleteHomes>),

    // kinds/webhook.rs
    /// Disables a webhook because its receiver refuses deliveries. Sent by the holder of the webhook's job; `fence` is
    /// the `assigned_at` of its assignment.
    DisableWebhook {
        tenant: TenantId,
        webhook: WebhookId,
        fence: u64,
        /// The revision of the webhook that the receiver refused. One that was changed since may have another address.
        revision: u64,
        why: String,
    },
    // singleton_job.rs
    /// Assigns a singleton job to a node. Sent by the leader; `after` is the fence that it saw.
    AssignJob {
        job: JobId,
        node: NodeId,
        after: u64,
    },
    AdvanceJob(JobProgress),

    // subject.rs
    /// Keys for users that have none yet.
    AddSubjectKeys(Vec<SubjectKey>),
    /// Announces that a member has made the key of the next generation.
    OfferGeneration(GenerationOffer),
    /// Begins the offered generation, because enough members hold its key.
    BeginGeneration {
        generation: u32,
    },
    /// Reports which generation keys a member holds.
    ReportGenerations {
        node: NodeId,
        held: HeldGenerations,
    },
    /// Replaces the wrapped keys of users by the same keys, wrapped by the generation in force.
    RewrapSubjects(Vec<SubjectKey>),
    /// Deletes a user's key, and with it the principal, its grants and its API keys.
    EraseSubject {
        tenant: TenantId,
        principal: PrincipalId,
    },
    /// Sets the reason of a legal hold, which keeps a user from being erased. An empty reason lifts the hold.
    HoldSubject {
        tenant: TenantId,
        principal: PrincipalId,
        hold: String,
    },
    /// Asks for the next generation to begin now.
    WantGeneration,
    /// Restores the keys of users in a cluster that was restored from a backup. They are kept apart from the backup.
    AdoptKeys(Box<AdoptKeys>),

    // retention.rs
    /// Sets how many days each class of audit events is kept.
    SetRetention {
        days: RetentionDays,
        if_revision: Option<u64>,
    },
    /// Asks for a run that drops all payloads older than their class allows.
    RunRetention,
    /// Records that payloads of a segment are dropped. Sent by the holder of the retention job; `fence` is the
    /// `assigned_at` of its assignment.
    DropPayloads {
        fence: u64,
        drop: Box<PayloadDrop>,
    },

    // purge.rs
    /// Begins to delete the data of a closed tenant.
    PurgeTenant {
        tenant: TenantId,
    },

    // session.rs
    CloseMcpSession {
        tenant: TenantId,
        session: McpSessionId,
        expires_at: TimestampMs,
    },
}

/// Creates, changes or deletes one record. `raft/apply/src/records/command.rs` says what each of these does.
#[derive(Clone, PartialEq, Debug)]
pub enum RecordCommand {
    CreateTenant(Box<Tenant>),
    UpdateTenant {
        tenant: Box<Tenant>,
        if_revision: Option<u64>,
    },
    CreatePrincipal(Principal),
    UpdatePrincipal {
        principal: Principal,
        if_revision: Option<u64>,
    },
    DeletePrincipal {
        tenant: TenantId,
        principal: PrincipalId,
        if_revision: Option<u64>,
    },
    CreateApiKey(ApiKey),
    PutRole {
        role: Role,
        if_revision: Option<u64>,
    },
    DeleteRole {
        tenant: TenantId,
        role: RoleId,
        if_revision: Option<u64>,
    },
    CreateGrant(Grant),
    RevokeGrant {
        tenant: TenantId,
        grant: GrantId,
    },
    PutRestriction {
        rule: ToolRestriction,
        if_revision: Option<u64>,
    },
    DeleteRestriction {
        tenant: TenantId,
        rule: RuleId,
    },
    PutDeny {
        rule: DenyRule,
        if_revision: Option<u64>,
    },
    DeleteDeny {
        tenant: TenantId,
        rule: RuleId,
    },
    PutBudget {
        budget: Box<Budget>,
        if_revision: Option<u64>,
    },
    DeleteBudget {
        tenant: TenantId,
        budget: BudgetId,
    },
    PutPrice {
        price: Box<PriceEntry>,
        if_revision: Option<u64>,
    },
    /// Like `PutPrice`, for a price from a provider's price list.
    ImportPrice {
        price: Box<PriceEntry>,
        if_revision: Option<u64>,
    },
    DeletePrice {
        tenant: TenantId,
        price: PriceId,
    },
    PutMetering {
        metering: Box<Metering>,
        if_revision: Option<u64>,
    },
    DeleteMetering {
        tenant: TenantId,
        metering: MeteringId,
    },
    PutDiscount {
        discount: Box<Discount>,
        if_revision: Option<u64>,
    },
    DeleteDiscount {
        tenant: TenantId,
        discount: DiscountId,
    },
    PutExchangeRate(ExchangeRate),
    DeleteExchangeRate {
        currency: Currency,
        valid_from: TimestampMs,
    },
    PutUpstream {
        upstream: Box<Upstream>,
        if_revision: Option<u64>,
    },
    DeleteUpstream {
        tenant: TenantId,
        upstream: UpstreamId,
    },
    PutWebhook {
        webhook: Box<Webhook>,
        /// Keep the stored key.
        keep_key: bool,
        if_revision: Option<u64>,
        /// How long replaced keys still sign, at most. `None`: earlier ones keep their end, and the key that this
        /// command replaces stops signing at once.
        overlap_ms: Option<u64>,
    },
    DeleteWebhook {
        tenant: TenantId,
        webhook: WebhookId,
    },
}

/// Changes of records that are applied together.
#[derive(Clone, PartialEq, Debug)]
pub struct Changes {
    /// Who makes them, such as a directory of files. The records that it creates are marked as its own, and it cannot
    /// change those of another source.
    pub source: Option<SourceId>,
    /// Also change records of other sources, or of none, and mark them as this source's.
    pub take_over: bool,
    pub list: Vec<RecordChange>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct RecordChange {
    pub write: RecordWrite,
    /// The proposer's signature of this change. Each leaves an event of its own.
    pub signature: Option<Signed>,
}

#[derive(Clone, PartialEq, Debug)]
pub enum RecordWrite {
    /// Creates or replaces a record.
    Put {
        record: Box<AnyRecord>,
        if_revision: Option<u64>,
    },
    Delete {
        kind: String,
        tenant: TenantId,
        name: String,
        if_revision: Option<u64>,
    },
}

/// A part of the table of users' keys that was saved apart from the backup. It may be newer than the backup.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AdoptKeys {
    pub generation: u32,
    pub check: Digest,
    pub keys: Vec<SubjectKey>,
    /// Users that are known to be erased.
    pub erased: Vec<(TenantId, PrincipalId, Erased)>,
}

/// The amounts to take back of those that one cost record posted. The proposer has read the record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CorrectCost {
    pub tenant: TenantId,
    pub record: CostPosition,
    /// Units: those of each account's measure.
    pub charges: Vec<(AccountKey, i128)>,
    pub reason: String,
}

/// The first entry of a cluster.
#[derive(Clone, PartialEq, Debug)]
pub struct FormCluster {
    /// Random, chosen by the proposer; names the cluster in tokens and certificates.
    pub cluster_id: Digest,
    pub settings: ClusterSettings,
    pub node: RegisterNode,
    /// Principal and key of the first `system` administrator.
    pub administrator: Principal,
    pub administrator_key: ApiKey,
    /// The HMAC key under which API keys and join tokens are hashed. Secret.
    pub key_hash_key: Secret32,
    /// The AEAD key of MCP session tokens. Secret.
    pub session_key: Secret32,
}

/// Begins a new epoch: the cluster continues without some of its members.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BeginEpoch {
    /// The new epoch: the cluster's epoch plus one.
    pub epoch: u64,
    pub cause: EpochCause,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EpochCause {
    /// A new cluster was restored from a backup. None of the old cluster's members is a member of it.
    Restored(Box<Restored>),
    /// Most voters are lost permanently. `node` continues alone, with the state it has.
    MajorityLost { node: NodeId },
}

/// The data with which a restored cluster begins. The id of its first node follows from the state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Restored {
    pub cluster_id: Digest,
    /// A new key: MCP sessions of the old cluster become invalid. Secret.
    pub session_key: Secret32,
    pub node: RegisterNode,
    /// SHA3-256 of the backup's manifest.
    pub backup: Digest,
}

/// Records that a node starts to hand out a backup.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BackupNote {
    /// The node that hands it out.
    pub node: NodeId,
}

/// The progress that a singleton job's holder reports.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JobProgress {
    pub job: JobId,
    /// `assigned_at` of the assignment under which the work was done.
    pub fence: u64,
    pub cursor: AuditIndex,
    pub attempts: u32,
    pub last_error: String,
}

/// A node that joins, as its token and certificate describe it. Its id comes from the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RegisterNode {
    /// The join token that it uses up. The node that forms the cluster has none.
    pub token: Option<ApiKeyId>,
    pub name: String,
    pub peer_address: String,
    pub admin_address: String,
    pub http_address: String,
    pub region: String,
    pub zone: String,
    pub version: String,
}

/// Key material that all nodes share. It is never printed, and wiped from memory when it is dropped.
#[derive(Clone, PartialEq, Eq, ZeroizeOnDrop)]
pub struct Secret32(pub [u8; 32]);

impl std::fmt::Debug for Secret32 {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("[redacted]")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Safe code cannot read whether memory was wiped. The test checks that the type does it when it is dropped.
    #[test]
    fn shared_secret_is_wiped_on_drop() {
        fn wiped_on_drop<T: ZeroizeOnDrop>() {}
        wiped_on_drop::<Secret32>();
        assert!(std::mem::needs_drop::<Secret32>());
    }
}
