//! The types of sinks, and the formats that each supports.

use crate::model::{Sink, named};

named! {
    SinkType {
        Splunk = "splunk",
        Syslog = "syslog",
        Datadog = "datadog",
        Elastic = "elastic",
        Beats = "beats",
        Otlp = "otlp",
        Postgres = "postgres",
        S3 = "s3",
        File = "file",
        Webhook = "webhook",
        Mail = "mail",
        Sms = "sms",
        Slack = "slack",
        Teams = "teams",
        PagerDuty = "pagerduty",
        Jira = "jira",
        ServiceNow = "servicenow",
    }
}

use SinkType::*;

pub(crate) const TRAIL: &[SinkType] =
    &[Splunk, Syslog, Datadog, Elastic, Beats, Otlp, Postgres, S3, File, Webhook];

impl SinkType {
    /// Whether it receives the audit trail. Other types receive only alert notifications.
    pub fn takes_trail(self) -> bool {
        TRAIL.contains(&self)
    }

    /// The first is the default.
    pub fn forms(self) -> &'static [&'static str] {
        match self {
            Splunk | Datadog | Elastic | Beats | Otlp | Webhook => &["json", "ocsf"],
            Syslog | File => &["json", "ocsf", "cef"],
            S3 => &["export", "parquet", "costs"],
            Postgres => &["json"],
            Mail | Sms | Slack | Teams | PagerDuty | Jira | ServiceNow => &["text"],
        }
    }
}

impl Sink {
    pub const COSTS: &'static str = "costs";

    /// The type. No stored sink has an unknown one.
    pub fn kind(&self) -> SinkType {
        SinkType::parse(&self.r#type).unwrap_or(Webhook)
    }

    /// Whether it receives each cost record in place of events.
    pub fn takes_cost_records(&self) -> bool {
        self.kind() == Postgres && self.form == Self::COSTS
    }

    pub fn form(&self) -> &str {
        if self.form.is_empty() { self.kind().forms().first().unwrap_or(&"") } else { &self.form }
    }
}
