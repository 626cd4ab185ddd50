//! One audit event, with the fields of the specification's `AuditEvent`.
//! `hash` and `previous_hash` are in [`crate::audit::ChainedEvent`], because they are computed.

use std::net::IpAddr;

use crate::ids::{CallId, DecisionId, NodeId, Revision, TenantId};
use crate::model::{EncryptedSlot, SlotPart};
use crate::time::TimestampMs;

/// The action of `DataImport` events. Released verifiers expect no signature of an action that begins with `admin.`.
pub const IMPORT_ACTION: &str = "admin.data.import";
/// Records that are applied under a source whose name begins with this are an import.
pub const IMPORT_SOURCE_PREFIX: &str = "import-";

macro_rules! event_kinds {
    ($($(#[$doc:meta])* $name:ident = $number:literal;)*) => {
        /// Source: specification, `AuditEventType`. Numbers are persisted: append only.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum EventKind {
            $($(#[$doc])* $name,)*
        }

        impl EventKind {
            pub const ALL: &'static [Self] = &[$(Self::$name,)*];

            pub fn name(self) -> &'static str {
                match self { $(Self::$name => stringify!($name),)* }
            }

            pub fn number(self) -> u32 {
                match self { $(Self::$name => $number,)* }
            }

            pub fn from_number(number: u32) -> Option<Self> {
                match number { $($number => Some(Self::$name),)* _ => None }
            }

            pub fn parse(name: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|k| k.name() == name)
            }
        }
    };
}

event_kinds! {
    LoginSuccess = 1;
    LoginFailure = 2;
    LogoutUser = 3;
    SessionExpired = 4;
    MfaSuccess = 5;
    MfaFailure = 6;
    /// An admission: the call may be sent.
    AccessGranted = 7;
    AccessDenied = 8;
    PermissionChanged = 9;
    RoleAssigned = 10;
    RoleRevoked = 11;
    /// A completion: what became of an admitted call.
    DataAccess = 12;
    DataModification = 13;
    DataDeletion = 14;
    DataExport = 15;
    DataImport = 16;
    ConfigurationChange = 17;
    ServerAdded = 18;
    ServerRemoved = 19;
    ServerModified = 20;
    SecurityAlert = 21;
    PolicyViolation = 22;
    AnomalyDetected = 23;
    AuditLogAccess = 24;
    AuditLogExport = 25;
    ComplianceCheck = 26;
    SystemStartup = 27;
    SystemShutdown = 28;
    BackupCreated = 29;
    BackupRestored = 30;
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Severity {
    Info,
    Notice,
    Warning,
    Critical,
}

impl Severity {
    pub const ALL: [Self; 4] = [Self::Info, Self::Notice, Self::Warning, Self::Critical];

    pub fn name(self) -> &'static str {
        match self {
            Self::Info => "info",
            Self::Notice => "notice",
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|severity| severity.name() == name)
    }

    /// The persisted number.
    pub fn number(self) -> u8 {
        match self {
            Self::Info => 1,
            Self::Notice => 2,
            Self::Warning => 3,
            Self::Critical => 4,
        }
    }

    pub fn from_number(number: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|s| s.number() == number)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EventOutcome {
    Success,
    Failure,
    Denied,
    /// The call was sent, and its end is unknown.
    Unknown,
}

impl EventOutcome {
    pub const ALL: [Self; 4] = [Self::Success, Self::Failure, Self::Denied, Self::Unknown];

    pub fn name(self) -> &'static str {
        match self {
            Self::Success => "success",
            Self::Failure => "failure",
            Self::Denied => "denied",
            Self::Unknown => "unknown",
        }
    }

    /// The persisted number.
    pub fn number(self) -> u8 {
        match self {
            Self::Success => 1,
            Self::Failure => 2,
            Self::Denied => 3,
            Self::Unknown => 4,
        }
    }

    pub fn from_number(number: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|o| o.number() == number)
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct EventActor<T = String> {
    pub tenant: T,
    pub id: T,
    /// How the actor authenticated: key, certificate, socket or node.
    pub via: T,
}

impl EventActor {
    pub(super) fn is_node(&self) -> bool {
        self.via.starts_with("node:")
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct EventResource<T = String> {
    /// The kind of resource: `tool`, `prompt`, `resource`, `tenant`, `principal`, `api_key`, `role`, `grant`, `rule`,
    /// `upstream`, `node`, `cluster`, `session`, `audit`, `rpc` and others.
    pub kind: T,
    pub id: T,
}

/// One audit event. The field numbers of its canonical bytes are in `canonical.rs`.
///
/// `T` is the type of its texts. Code that handles every event borrows them, which saves about twenty allocations.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AuditEvent<T = String> {
    pub kind: EventKind,
    pub severity: Severity,
    /// The tenant to whose trail the event belongs.
    pub tenant: TenantId,
    pub actor: EventActor<T>,
    pub impersonator: Option<EventActor<T>>,
    /// The action, as the product names it (`tools/call`, `role.put`).
    pub action: T,
    pub resource: EventResource<T>,
    pub outcome: EventOutcome,
    /// The reason code of a refusal, the outcome of a call, or the code of a rejection; empty otherwise.
    pub reason: T,
    pub call: Option<CallId>,
    pub decision: Option<DecisionId>,
    pub revision: Option<Revision>,
    /// The node that acted for itself or reported the event; 0 for the command of a user or service.
    pub node: NodeId,
    pub observed_at: TimestampMs,
    pub log_time: TimestampMs,
    pub request_id: T,
    pub session_id: T,
    pub ip_address: Option<IpAddr>,
    pub user_agent: T,
    /// The country of the address. Nodes store it encrypted, in `personal`.
    pub geo_location: Option<T>,
    /// The record before the change, as JSON text of bounded size.
    pub before_state: Option<T>,
    pub after_state: Option<T>,
    /// The fields in which the two states differ, as JSON text.
    pub diff: Option<T>,
    /// Further facts (digests, durations, role path), sorted and without duplicates.
    pub details: Vec<(T, T)>,
    /// Personal data, each part encrypted for the user it is about.
    pub personal: Vec<(SlotPart, EncryptedSlot)>,
    /// The signature of the node that proposed the event, over [`crate::audit::Statement`]: the node's number (8 bytes,
    /// big-endian), then 64 bytes. Since release 7 every event of an administrative command has one.
    pub signature: Option<Vec<u8>>,
}
