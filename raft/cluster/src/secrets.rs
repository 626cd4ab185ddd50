//! The port through which records get the values of their secret references.

use std::pin::Pin;
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{AnyRecord, RecordName, Upstream};
use only1mcp_domain::secret_reference::Reference;

/// A field without a usable value keeps its reference, which `HasSecrets::ensure_resolved` detects. Records with values
/// must never be proposed or shown. Only `settle` and `read_once` wait for a secret manager.
pub trait SecretsPort: Send + Sync + 'static {
    /// Errors: why the tenant may not use the reference.
    fn check(&self, tenant: &TenantId, reference: &Reference) -> Result<(), String>;

    /// Returns the state with values in all records except upstreams.
    fn with_values(&self, state: &Arc<State>) -> Arc<State>;

    /// Returns a decrypted upstream with its values.
    fn upstream(&self, upstream: Arc<Upstream>) -> Arc<Upstream>;

    /// A number that grows whenever a value changes.
    fn generation(&self) -> u64;

    /// Waits, for a few seconds at most, until each new reference has been tried once.
    fn settle(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;

    /// Returns a decrypted record that is not stored, with its values. Nothing is cached.
    fn read_once(&self, record: AnyRecord) -> Pin<Box<dyn Future<Output = AnyRecord> + Send + '_>>;

    fn report(&self, tenant: &TenantId) -> SecretReport;
}

#[derive(Clone, Debug)]
pub struct SecretReport {
    pub prefixes: Vec<String>,
    pub references: Vec<SecretStatus>,
    /// Upstreams that this node cannot decrypt.
    pub unreadable_upstreams: Vec<String>,
}

#[derive(Clone, Debug)]
pub struct SecretStatus {
    pub record: RecordName,
    pub field: String,
    pub reference: Reference,
    pub state: SecretState,
    pub version: String,
    /// The time since the secret manager confirmed the version.
    pub age_ms: Option<u64>,
    pub problem: String,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SecretState {
    Current,
    /// The last value is in use during an outage. In the states below, none is.
    Stale,
    Pending,
    Unavailable,
    Missing,
    Denied,
    Invalid,
}

impl SecretState {
    pub const ALL: [Self; 7] = [
        Self::Current,
        Self::Stale,
        Self::Pending,
        Self::Unavailable,
        Self::Missing,
        Self::Denied,
        Self::Invalid,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Self::Current => "current",
            Self::Stale => "stale",
            Self::Pending => "pending",
            Self::Unavailable => "unavailable",
            Self::Missing => "missing",
            Self::Denied => "denied",
            Self::Invalid => "invalid",
        }
    }
}
