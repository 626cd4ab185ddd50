//! Sinks: destinations for audit events and alert notifications.

use std::collections::BTreeMap;
use std::fmt;

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{JobId, KindGroup, KindInfo, ReplayImpact, SinkType};
use crate::records::references::{Reference, to_filtered};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::{State, Versioned};

/// `sink_fields.rs` lists the fields of each type.
#[derive(Clone, PartialEq, Eq)]
pub struct Sink {
    pub tenant: TenantId,
    pub id: RecordId,
    /// The kind of receiver, as `splunk` or `pagerduty`.
    pub r#type: String,
    /// A disabled sink keeps its cursor.
    pub enabled: bool,
    pub url: String,
    pub user: String,
    /// The token, key or password; for Slack and Teams the address. Never shown.
    pub secret: String,
    /// The receiver's CA certificate in PEM, if it is not in the nodes' trust store.
    pub certificate_authority: String,
    /// In `system`: whose events it gets, `*` for all. Empty: those of its own tenant.
    pub tenants: Vec<String>,
    /// Patterns for fields of events.
    pub filter: BTreeMap<String, String>,
    pub severity_min: String,
    /// `json`, `ocsf` or `cef`; for S3 `export`, `parquet`, `costs` or `reports`; for PostgreSQL also `costs`. Empty: the first.
    pub form: String,
    pub ocsf_version: String,
    /// How personal data is handled: `omit`, `pseudonym` or `clear`. Empty: `omit`.
    pub personal: String,
    /// A new sink also gets the events from before it was made.
    pub from_start: bool,
    /// The index or data stream.
    pub index: String,
    /// The header that carries the secret, if not `Authorization`.
    pub header: String,
    /// Whether to wait for Splunk's indexer, or for the end of syslog's TLS connection.
    pub acknowledge: Option<bool>,
    /// Where `reconcile` searches.
    pub query_url: String,
    /// Never shown.
    pub query_secret: String,
    /// The longest message of syslog, or the size at which a file rotates.
    pub bytes_max: u64,
    /// How many rotated files stay.
    pub files_max: u32,
    pub table: String,
    /// After how long the receiver's copy is deleted; 0: never.
    pub retention_days: u32,
    /// The address of a store that is not AWS.
    pub endpoint: String,
    pub region: String,
    /// Sign with the node's own credentials for AWS.
    pub node_identity: bool,
    /// How long events are batched for one object.
    pub gather_ms: u64,
    /// `compliance` or `governance`: objects are locked for `retention_days`.
    pub lock: String,
    /// `s3` or `kms`.
    pub encryption: String,
    pub kms_key: String,
    pub infrequent_after_days: u32,
    pub glacier_after_days: u32,
    /// The bucket must be replicated to another region.
    pub replicated: bool,
    /// The account in the paths of Security Lake.
    pub account: String,
    /// Email addresses or phone numbers.
    pub to: Vec<String>,
    pub project: String,
    /// Further fields of a new ticket, each text or JSON.
    pub fields: BTreeMap<String, String>,
    /// Those that are set when it is closed.
    pub closing_fields: BTreeMap<String, String>,
    /// How syslog messages are delimited on a stream: `newline` or `octet_counting`. Empty: the latter.
    pub framing: String,
    /// The IAM role to assume for each OCSF class that is written to Security Lake.
    pub roles: BTreeMap<String, String>,
    pub external_id: String,
}

impl fmt::Debug for Sink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Sink({} of {})", self.id, self.tenant)
    }
}

impl Sink {
    pub const NEWLINE: &'static str = "newline";
    pub const OCTET_COUNTING: &'static str = "octet_counting";

    /// An enabled sink with default settings.
    pub fn new(tenant: TenantId, id: RecordId, kind: SinkType) -> Self {
        Self {
            tenant,
            id,
            r#type: kind.name().to_owned(),
            enabled: true,
            url: String::new(),
            user: String::new(),
            secret: String::new(),
            certificate_authority: String::new(),
            tenants: Vec::new(),
            filter: BTreeMap::new(),
            severity_min: String::new(),
            form: String::new(),
            ocsf_version: String::new(),
            personal: String::new(),
            from_start: false,
            index: String::new(),
            header: String::new(),
            acknowledge: None,
            query_url: String::new(),
            query_secret: String::new(),
            bytes_max: 0,
            files_max: 0,
            table: String::new(),
            retention_days: 0,
            endpoint: String::new(),
            region: String::new(),
            node_identity: false,
            gather_ms: 0,
            lock: String::new(),
            encryption: String::new(),
            kms_key: String::new(),
            infrequent_after_days: 0,
            glacier_after_days: 0,
            replicated: false,
            account: String::new(),
            to: Vec::new(),
            project: String::new(),
            fields: BTreeMap::new(),
            closing_fields: BTreeMap::new(),
            framing: String::new(),
            roles: BTreeMap::new(),
            external_id: String::new(),
        }
    }

    pub fn job(&self) -> JobId {
        JobId::Sink { tenant: self.tenant.clone(), sink: self.id.clone() }
    }
}

impl State {
    pub fn sink(&self, tenant: &TenantId, id: &str) -> Option<&Versioned<Sink>> {
        self.plain.sinks.get(&(tenant.clone(), RecordId::new(id).ok()?))
    }
}

impl Record for Sink {
    const INFO: KindInfo = KindInfo::new("sink", "sink")
        .summary("Where audit events, alerts and reports are sent.")
        .listed(KindGroup::Alerts, 10)
        .columns("type url enabled")
        .main("id type url user secret to project index table region endpoint node_identity enabled")
        .page("sinks")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::SINKS_PER_TENANT_MAX, "sinks in one tenant");

    fn size_bytes(&self) -> usize {
        let fields = self.fields_set().into_iter().map(|(_, _, values)| texts(values));
        sum(fields.chain([texts([self.tenant.as_str(), self.id.as_str()])]))
    }

    fn references(&self) -> Vec<Reference> {
        to_filtered(&self.tenant, &self.tenants, &self.filter)
    }
}
