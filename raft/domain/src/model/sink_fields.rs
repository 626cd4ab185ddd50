//! Which fields each type of sink has.

use std::collections::BTreeMap;

use crate::model::SinkType::*;
use crate::model::sink_type::TRAIL;
use crate::model::{Sink, SinkType, is_on_loopback};

const ANY: &[SinkType] = SinkType::ALL;
const ADDRESSED: &[SinkType] = &[
    Splunk, Syslog, Datadog, Elastic, Beats, Otlp, Postgres, S3, File, Webhook, PagerDuty, Jira, ServiceNow,
];
const WITH_SECRET: &[SinkType] =
    &[Splunk, Datadog, Elastic, Otlp, Postgres, S3, Webhook, Slack, Teams, PagerDuty, Jira, ServiceNow];
const WITH_TLS: &[SinkType] = &[
    Splunk, Syslog, Datadog, Elastic, Beats, Otlp, Postgres, S3, Webhook, Slack, Teams, PagerDuty, Jira,
    ServiceNow,
];

/// A field: its name, the types that have it, and its texts.
type SinkField = (&'static str, &'static [SinkType], Vec<String>);

impl SinkType {
    /// Whether the type has gained the field with [`crate::limits::release_24::INTEROP`].
    pub fn has_interop_field(self, name: &str) -> bool {
        (self == ServiceNow && name == "header") || (!self.takes_trail() && name == "personal")
    }
}

impl Sink {
    /// Whether it is a database that is reached without TLS.
    pub fn is_local_database(&self) -> bool {
        self.kind() == Postgres
            && self.certificate_authority.is_empty()
            && is_on_loopback(&self.url.replacen("postgres", "http", 1))
    }

    /// Whether its deliveries use TLS, or do not leave the node's host. Only sockets can have another address.
    pub fn is_encrypted_in_transit(&self) -> bool {
        let plain = self.url.strip_prefix("tcp://").or_else(|| self.url.strip_prefix("udp://"));
        plain.is_none_or(|host| is_on_loopback(&format!("http://{host}")))
    }

    /// Returns the fields that a sink of this type must leave empty at any feature level, named as in files.
    pub fn unsupported_fields(&self) -> Vec<&'static str> {
        let unsupported = self
            .fields()
            .into_iter()
            .filter(|(name, types, _)| !types.contains(&self.kind()) && !self.kind().has_interop_field(name));
        unsupported.map(|(name, ..)| name).collect()
    }

    pub fn fields_set(&self) -> Vec<SinkField> {
        let mut fields = self.fields();
        fields.retain(|(_, _, values)| !values.is_empty());
        fields
    }

    fn fields(&self) -> Vec<SinkField> {
        fn one<T: Default + PartialEq + ToString>(value: &T) -> Vec<String> {
            Vec::from_iter((*value != T::default()).then(|| value.to_string()))
        }
        let pairs = |map: &BTreeMap<String, String>| {
            map.iter().map(|(name, value)| format!("{name}={value}")).collect()
        };
        vec![
            ("type", ANY, one(&self.r#type)),
            ("url", ADDRESSED, one(&self.url)),
            ("user", &[Elastic, Otlp, Postgres, S3, Jira, ServiceNow], one(&self.user)),
            ("secret", WITH_SECRET, one(&self.secret)),
            ("certificate_authority", WITH_TLS, one(&self.certificate_authority)),
            ("tenants", TRAIL, self.tenants.clone()),
            ("filter", TRAIL, pairs(&self.filter)),
            ("severity_min", TRAIL, one(&self.severity_min)),
            ("form", TRAIL, one(&self.form)),
            ("ocsf_version", TRAIL, one(&self.ocsf_version)),
            ("personal", TRAIL, one(&self.personal)),
            ("from_start", TRAIL, one(&self.from_start)),
            ("index", &[Splunk, Elastic], one(&self.index)),
            ("header", &[Otlp], one(&self.header)),
            ("acknowledge", &[Splunk, Syslog], self.acknowledge.iter().map(bool::to_string).collect()),
            ("query_url", &[Splunk], one(&self.query_url)),
            ("query_secret", &[Splunk, Datadog], one(&self.query_secret)),
            ("bytes_max", &[Syslog, File], one(&self.bytes_max)),
            ("files_max", &[File], one(&self.files_max)),
            ("table", &[Postgres], one(&self.table)),
            ("retention_days", &[Postgres, S3], one(&self.retention_days)),
            ("endpoint", &[S3], one(&self.endpoint)),
            ("region", &[S3], one(&self.region)),
            ("node_identity", &[S3], one(&self.node_identity)),
            ("gather", &[S3], one(&self.gather_ms)),
            ("lock", &[S3], one(&self.lock)),
            ("encryption", &[S3], one(&self.encryption)),
            ("kms_key", &[S3], one(&self.kms_key)),
            ("infrequent_after_days", &[S3], one(&self.infrequent_after_days)),
            ("glacier_after_days", &[S3], one(&self.glacier_after_days)),
            ("replicated", &[S3], one(&self.replicated)),
            ("account", &[S3], one(&self.account)),
            ("to", &[Mail, Sms], self.to.clone()),
            ("project", &[Jira], one(&self.project)),
            ("fields", &[Jira, ServiceNow], pairs(&self.fields)),
            ("closing_fields", &[Jira, ServiceNow], pairs(&self.closing_fields)),
            ("framing", &[Syslog], one(&self.framing)),
            ("roles", &[S3], pairs(&self.roles)),
            ("external_id", &[S3], one(&self.external_id)),
        ]
    }
}
