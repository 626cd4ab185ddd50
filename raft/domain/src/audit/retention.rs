//! The retention class of an event, the events that are kept forever, and the mark that replaces a dropped payload.

use sha2::{Digest as _, Sha256};

use crate::audit::event::{AuditEvent, EventActor, EventKind};
use crate::audit::held_calls::EventSet;
use crate::ids::{AuditIndex, PrincipalId, SYSTEM_TENANT, TenantId};

/// A class of events whose payloads are kept for the same time. Numbers are persisted: append only.
/// Source: specification, `retention`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RetentionClass {
    /// Events that are in no other class.
    Default,
    Authentication,
    DataAccess,
    Configuration,
    Security,
    Compliance,
}

impl RetentionClass {
    pub const ALL: [Self; 6] = [
        Self::Default,
        Self::Authentication,
        Self::DataAccess,
        Self::Configuration,
        Self::Security,
        Self::Compliance,
    ];

    /// Returns the class of an event type, as the specification groups them.
    pub fn of(kind: EventKind) -> Self {
        use EventKind::{
            AccessDenied, AccessGranted, AnomalyDetected, AuditLogAccess, AuditLogExport, BackupCreated,
            BackupRestored, ComplianceCheck, ConfigurationChange, DataAccess, DataDeletion, DataExport,
            DataImport, DataModification, LoginFailure, LoginSuccess, LogoutUser, MfaFailure, MfaSuccess,
            PermissionChanged, PolicyViolation, RoleAssigned, RoleRevoked, SecurityAlert, ServerAdded,
            ServerModified, ServerRemoved, SessionExpired, SystemShutdown, SystemStartup,
        };
        match kind {
            LoginSuccess | LoginFailure | LogoutUser | SessionExpired | MfaSuccess | MfaFailure => {
                Self::Authentication
            }
            DataAccess | DataModification | DataDeletion | DataExport | DataImport => Self::DataAccess,
            ConfigurationChange | ServerAdded | ServerRemoved | ServerModified => Self::Configuration,
            SecurityAlert | PolicyViolation | AnomalyDetected => Self::Security,
            AuditLogAccess | AuditLogExport | ComplianceCheck => Self::Compliance,
            AccessGranted | AccessDenied | PermissionChanged | RoleAssigned | RoleRevoked | SystemStartup
            | SystemShutdown | BackupCreated | BackupRestored => Self::Default,
        }
    }

    /// The persisted number.
    pub fn number(self) -> u8 {
        match self {
            Self::Default => 1,
            Self::Authentication => 2,
            Self::DataAccess => 3,
            Self::Configuration => 4,
            Self::Security => 5,
            Self::Compliance => 6,
        }
    }

    pub fn from_number(number: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|class| class.number() == number)
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Default => "default",
            Self::Authentication => "authentication",
            Self::DataAccess => "data_access",
            Self::Configuration => "configuration",
            Self::Security => "security",
            Self::Compliance => "compliance",
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|class| class.name() == name)
    }
}

/// The action of the event that records what was dropped.
pub const DROP_ACTION: &str = "audit.drop_payloads";
/// The details of that event that a verifier reads.
pub const DROP_FIRST: &str = "first";
pub const DROP_LAST: &str = "last";
pub const DROP_NUMBER: &str = "number";
pub const DROP_COUNT: &str = "dropped";
pub const DROP_DIGEST: &str = "digest";

/// Actions in `system` whose events are needed to verify later ones: who signs, and what was dropped.
const KEPT: [&str; 11] = [
    DROP_ACTION,
    "audit.set_retention",
    "cluster.form",
    "cluster.recover_unsafe",
    "cluster.restore",
    "cluster.set_settings",
    "node.register",
    "node.remove",
    "node.set_role",
    "node.set_signing_key",
    "retention_policy.put",
];

/// Whether the event is kept whole forever. INVARIANT: P6
pub fn stays(event: &AuditEvent) -> bool {
    event.tenant.is_system() && KEPT.contains(&event.action.as_str())
}

/// Selects the payloads to drop. It depends on the event and its index alone, so every node drops the same ones.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DropRule {
    /// Ascending.
    pub classes: Vec<RetentionClass>,
    /// Users under a legal hold, ascending. Events that concern them are kept.
    pub held: Vec<(TenantId, PrincipalId)>,
    /// Tenants with too many holds to list, ascending. All their events are kept.
    pub held_tenants: Vec<TenantId>,
    /// Replaces `held_tenants` if those are too many to list by id. Ascending.
    pub held_fingerprints: Vec<TenantFingerprint>,
    /// Purged tenants, whose events are dropped whatever their class.
    pub purged: Vec<TenantId>,
    /// The events of one segment that are kept because they belong to a held call.
    pub held_call_events: EventSet,
}

/// The first bytes of the SHA-256 of a tenant's id. Those of all tenants fit into one row.
type TenantFingerprint = [u8; 6];

impl DropRule {
    pub fn fingerprint(tenant: &str) -> TenantFingerprint {
        let digest: [u8; 32] = Sha256::digest(tenant).into();
        digest.first_chunk().copied().unwrap_or_default()
    }

    /// Whether it keeps all events of the tenant.
    fn keeps_tenant(&self, tenant: &str) -> bool {
        self.held_tenants.iter().any(|held| held.as_str() == tenant)
            || (!self.held_fingerprints.is_empty()
                && self.held_fingerprints.binary_search(&Self::fingerprint(tenant)).is_ok())
    }

    /// Whether it still keeps every tenant that an `earlier` rule kept as a whole.
    pub fn keeps_tenants_of(&self, earlier: &Self) -> bool {
        earlier.held_tenants.iter().all(|tenant| self.keeps_tenant(tenant.as_str()))
            && earlier.held_fingerprints.iter().all(|one| self.held_fingerprints.binary_search(one).is_ok())
    }

    pub(super) fn has_holds(&self) -> bool {
        !(self.held.is_empty() && self.held_tenants.is_empty() && self.held_fingerprints.is_empty())
    }

    /// Whether a hold covers somebody who can call the tenant's items: one of its users, or one of `system`.
    pub(super) fn holds_a_caller_of(&self, tenant: &TenantId) -> bool {
        [tenant.as_str(), SYSTEM_TENANT]
            .into_iter()
            .any(|own| self.keeps_tenant(own) || self.held.iter().any(|(held, _)| held.as_str() == own))
    }

    /// Whether the event's own content puts it under a hold.
    pub(super) fn holds(&self, event: &AuditEvent) -> bool {
        tenants_of(event).any(|tenant| self.keeps_tenant(tenant))
            || self.held.iter().any(|(tenant, id)| concerns(event, tenant, id))
    }

    /// Returns the class by which the payload of the event at `index` is dropped; `None` if it is kept.
    pub fn takes_at(&self, index: AuditIndex, event: &AuditEvent) -> Option<RetentionClass> {
        self.takes(event).filter(|_| !self.held_call_events.contains(index))
    }

    /// Returns the same for an event that belongs to no held call.
    pub fn takes(&self, event: &AuditEvent) -> Option<RetentionClass> {
        let class = RetentionClass::of(event.kind);
        let goes = (self.classes.contains(&class) || self.purged.contains(&event.tenant))
            && !stays(event)
            && !self.holds(event);
        goes.then_some(class)
    }
}

/// Returns the event's tenant, and those of the users who acted in it. Nodes are not users.
fn tenants_of(event: &AuditEvent) -> impl Iterator<Item = &str> {
    let actors = std::iter::once(&event.actor).chain(&event.impersonator);
    let users = actors.filter(|actor| !actor.is_node());
    users.map(|user| user.tenant.as_str()).chain([event.tenant.as_str()])
}

/// Whether the user acted in the event, or is named anywhere in an event of the user's tenant. It errs on the safe
/// side: an id that is part of a longer word counts.
fn concerns(event: &AuditEvent, tenant: &TenantId, id: &PrincipalId) -> bool {
    let acts = |actor: &EventActor| actor.tenant == tenant.as_str() && actor.id == id.as_str();
    if acts(&event.actor) || event.impersonator.as_ref().is_some_and(acts) {
        return true;
    }
    let states = [&event.before_state, &event.after_state, &event.diff];
    let mut texts = states
        .into_iter()
        .flatten()
        .map(String::as_str)
        .chain([event.resource.id.as_str(), event.reason.as_str()])
        .chain(event.details.iter().map(|(_, value)| value.as_str()));
    event.tenant == *tenant && texts.any(|text| text.contains(id.as_str()))
}

/// The mark that replaces the canonical bytes of a dropped payload. No event begins with its first byte.
///
/// Shape: `00`, the class (1 byte), the number of the drop (4 bytes, big-endian).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Expired {
    pub class: RetentionClass,
    /// The number of the drop within its segment, from 1.
    pub number: u32,
}

const MARK: u8 = 0;

impl Expired {
    pub fn bytes(self) -> Vec<u8> {
        let mut out = vec![MARK, self.class.number()];
        out.extend_from_slice(&self.number.to_be_bytes());
        out
    }

    /// Reads a mark; `None` if the bytes are an event or anything else.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let (&[mark, class], number) = bytes.split_first_chunk::<2>()?;
        let number = u32::from_be_bytes(number.try_into().ok()?);
        let class = RetentionClass::from_number(class)?;
        (mark == MARK && number > 0).then_some(Self { class, number })
    }
}
