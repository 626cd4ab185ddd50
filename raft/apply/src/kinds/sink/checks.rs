//! Validates the fields of a sink.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use only1mcp_domain::audit::{FieldFilter, Severity};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::SinkType::*;
use only1mcp_domain::model::{Sink, SinkType};

use crate::validate::{Check, document, ensure, filled, invalid, list, list_of, one_of, safe_url};

const RECIPIENTS_MAX: usize = 16;

pub(super) fn all(sink: &Sink, old: Option<&Sink>, level: u32) -> Check {
    let takes_token = sink.kind() == ServiceNow && level >= limits::release_24::INTEROP;
    let types: Vec<&str> = SinkType::ALL.iter().map(|kind| kind.name()).collect();
    ensure(types.contains(&sink.r#type.as_str()), "type", &format!("is none of {}", types.join(", ")))?;
    word("id", sink.id.as_str(), "-_")?;
    for (name, types, values) in sink.fields_set() {
        let is_known = types.contains(&sink.kind())
            || (level >= limits::release_24::INTEROP && sink.kind().has_interop_field(name));
        ensure(is_known, name, &format!("means nothing for the type {}", sink.r#type))?;
        list(name, values.len())?;
        values.iter().try_for_each(|value| match name {
            "certificate_authority" => document(name, value),
            "endpoint" | "query_url" => base_url(name, value),
            "index" => word(name, value, "-_."),
            "header" | "region" | "account" => word(name, value, "-_"),
            "table" | "project" => word(name, value, "_"),
            _ => filled(name, value, limits::URL_BYTES_MAX),
        })?;
    }
    selection(&sink.tenant, &sink.tenants, &sink.filter)?;
    one_of("severity_min", &sink.severity_min, &Severity::ALL.map(Severity::name))?;
    let mut forms = sink.kind().forms().to_vec();
    if sink.kind() == S3 && level >= limits::release_24::ANALYTICS {
        forms.push(Sink::REPORTS);
    }
    if sink.kind() == Postgres && level >= limits::RELEASE_36 {
        forms.push(Sink::COSTS);
    }
    one_of("form", &sink.form, &forms)?;
    let selects = !sink.filter.is_empty() || !sink.severity_min.is_empty();
    ensure(
        !(sink.takes_cost_records() && selects),
        "form",
        "costs delivers every record: remove filter and severity_min",
    )?;
    one_of("ocsf_version", &sink.ocsf_version, &["1.1.0", "1.3.0", "1.8.0"])?;
    one_of("personal", &sink.personal, &["omit", "pseudonym", "clear"])?;
    within("retention_days", sink.retention_days.into(), 1..=limits::RETENTION_DAYS_MAX.into())?;
    one_of("framing", &sink.framing, &[Sink::NEWLINE, Sink::OCTET_COUNTING])?;
    ensure(sink.framing.is_empty() || !sink.url.starts_with("udp:"), "framing", "does not apply to UDP")?;
    roles(sink)?;
    // A disabled sink can stand in for a channel whose recipients are not known yet.
    let is_placeholder = !sink.enabled && sink.kind() == Mail && sink.to.is_empty();
    if !is_placeholder || level < limits::release_24::ANALYTICS {
        place(sink)?;
    }
    if sink.enabled { credentials(sink, old, takes_token) } else { Ok(()) }
}

/// Checks which events a sink or an alert of `owner` asks for. INVARIANT: P7
pub(crate) fn selection(owner: &TenantId, tenants: &[String], filter: &BTreeMap<String, String>) -> Check {
    ensure(tenants.is_empty() || owner.is_system(), "tenants", "is for records of the tenant `system`")?;
    list("tenants", tenants.len())?;
    ensure(
        tenants.iter().all(|id| id == "*" || TenantId::new(id).is_ok()),
        "tenants",
        "has what is neither a tenant's id nor `*`",
    )?;
    FieldFilter::parse(filter, &[]).map(drop).map_err(|problem| invalid("filter", problem))
}

fn place(sink: &Sink) -> Check {
    let url = sink.url.as_str();
    match sink.kind() {
        Datadog | PagerDuty if url.is_empty() => Ok(()),
        Splunk | Datadog | Elastic | Otlp | PagerDuty | ServiceNow => base_url("url", url),
        Jira => base_url("url", url).and(word("project", &sink.project, "_")),
        Webhook => safe_url("url", url),
        Syslog => {
            socket(url, &["tls", "tcp", "udp"]).and(within("bytes_max", sink.bytes_max, 2_048..=65_000))
        }
        Beats => socket(url, &["tls", "tcp"]),
        Postgres => {
            let parts = url.strip_prefix("postgres://").and_then(|rest| rest.split_once('/'));
            let fits =
                parts.is_some_and(|(host, database)| is_word(host, "-_.:[]") && is_word(database, "-_."));
            ensure(
                fits,
                "url",
                "is not postgres://HOST:PORT/DATABASE; user and password go into `user` and `secret`",
            )?;
            // Names have 63 bytes, and those of partitions and indexes are longer than the table's.
            ensure(sink.table.len() <= 48, "table", "is longer than 48 characters")
        }
        S3 => bucket(sink),
        File => {
            ensure(url.starts_with("file:///"), "url", "is not a folder, as file:///var/log/only1mcp")?;
            within("bytes_max", sink.bytes_max, 4_096..=1 << 40).and(within(
                "files_max",
                sink.files_max.into(),
                1..=1_000,
            ))
        }
        Mail | Sms => ensure(!sink.to.is_empty(), "to", "names nobody").and(list_of(
            "to",
            sink.to.len(),
            RECIPIENTS_MAX,
        )),
        Slack | Teams => Ok(()),
    }
}

fn roles(sink: &Sink) -> Check {
    ensure(sink.roles.is_empty() || sink.form() == "parquet", "roles", "needs `form: parquet`")?;
    let is_role = |(class, role): (&String, &String)| {
        class.parse::<u16>().is_ok() && role.starts_with("arn:") && role.contains(":role/")
    };
    ensure(
        sink.roles.iter().all(is_role),
        "roles",
        "is not a mapping such as 6003: arn:aws:iam::ACCOUNT:role/NAME",
    )?;
    ensure(sink.external_id.is_empty() || !sink.roles.is_empty(), "external_id", "needs `roles`")
}

fn credentials(sink: &Sink, old: Option<&Sink>, takes_token: bool) -> Check {
    let needs_user = matches!(sink.kind(), Postgres | S3 | ServiceNow) && !sink.node_identity && !takes_token;
    let advice =
        if sink.kind() == S3 { "is empty: give an access key, or `node_identity: true`" } else { "is empty" };
    ensure(!needs_user || !sink.user.is_empty(), "user", advice)?;
    let needs_secret = match sink.kind() {
        Syslog | Beats | File | Mail | Sms => false,
        Elastic | Otlp | Postgres => old.is_some_and(|old| !old.secret.is_empty()),
        S3 => !sink.node_identity,
        Splunk | Datadog | Webhook | Slack | Teams | PagerDuty | Jira | ServiceNow => true,
    };
    ensure(
        !needs_secret || !sink.secret.is_empty(),
        "secret",
        "is missing; a stored one is not sent to a changed address: give it again",
    )?;
    match sink.kind() {
        Slack | Teams => safe_url("secret", &sink.secret),
        Webhook => {
            let fits = sink.secret.strip_prefix("whsec_").is_some_and(|key| {
                key.len() == 44 && key.strip_suffix('=').is_some_and(|key| is_word(key, "+/"))
            });
            ensure(fits, "secret", "is not `whsec_` and 32 bytes in base64")
        }
        _ => Ok(()),
    }
}

fn bucket(sink: &Sink) -> Check {
    let is_part = |part: &str| is_word(part, "-_.") && !part.starts_with('.');
    let fits = sink
        .url
        .strip_prefix("s3://")
        .is_some_and(|path| path.len() <= 512 && path.trim_end_matches('/').split('/').all(is_part));
    ensure(fits, "url", "is not s3://BUCKET or s3://BUCKET/FOLDER")?;
    one_of("lock", &sink.lock, &["compliance", "governance"])?;
    one_of("encryption", &sink.encryption, &["s3", "kms"])?;
    ensure(sink.kms_key.is_empty() || sink.encryption == "kms", "kms_key", "needs `encryption: kms`")?;
    ensure(sink.lock.is_empty() || sink.retention_days > 0, "lock", "needs `retention_days`")?;
    ensure(sink.gather_ms <= 24 * 3_600_000, "gather", "is more than a day")?;
    let days = [sink.infrequent_after_days, sink.glacier_after_days, sink.retention_days];
    let ascend = days.iter().filter(|days| **days > 0).is_sorted_by(|one, next| one < next);
    ensure(ascend, "infrequent_after_days", "and glacier_after_days and retention_days do not ascend")?;
    if sink.form() == "parquet" {
        // Sinks share its prefixes, so one sink's rule would delete the objects of all.
        return ensure(
            days == [0; 3],
            "retention_days",
            "and the life cycle are set in Security Lake for this form",
        );
    }
    let is_open = !["", "omit"].contains(&sink.personal.as_str());
    ensure(!is_open, "personal", "stays sealed in this form, so that erasure reaches it")?;
    ensure(
        sink.filter.is_empty() && sink.severity_min.is_empty(),
        "filter",
        "would leave gaps in files that are to be whole",
    )?;
    ensure(sink.tenants.len() <= 1, "tenants", "is one tenant or `*` in this form")
}

/// Paths are added to it.
fn base_url(field: &str, url: &str) -> Check {
    safe_url(field, url).and(ensure(!url.contains('?'), field, "has a query"))
}

fn socket(url: &str, schemes: &[&str]) -> Check {
    let rest = url.split_once("://").filter(|(scheme, _)| schemes.contains(scheme));
    let fits = rest
        .and_then(|(_, rest)| rest.rsplit_once(':'))
        .is_some_and(|(host, port)| is_word(host, "-_.:[]") && port.parse::<u16>().is_ok());
    ensure(fits, "url", &format!("is not {}://HOST:PORT", schemes.join(":// or ")))
}

/// 0 represents the default.
fn within(field: &str, value: u64, range: RangeInclusive<u64>) -> Check {
    ensure(
        value == 0 || range.contains(&value),
        field,
        &format!("is not between {} and {}", range.start(), range.end()),
    )
}

/// Such names go into paths, queries and headers as they are.
fn word(field: &str, value: &str, more: &str) -> Check {
    filled(field, value, limits::NAME_BYTES_MAX)?;
    ensure(is_word(value, more), field, &format!("has other characters than letters, digits and {more}"))
}

fn is_word(value: &str, more: &str) -> bool {
    !value.is_empty() && value.chars().all(|c| c.is_ascii_alphanumeric() || more.contains(c))
}
