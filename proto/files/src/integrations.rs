//! Reads the section `integrations` of a file as providers, sinks and schedules. Any field of those records may be added to an item.
//! Source: specification, `enterprise-integrations.yaml`.

use crate::finops;
use crate::read::Reader;
use crate::section::{Draft, items, take};
use crate::tree::{Node, Value};

pub(crate) fn read(reader: &mut Reader<'_>, node: &Node, tenant: &str) {
    let Some([address, lists @ ..]) =
        take(reader, node, ["address", "identity", "monitoring", "itsm", "finops"])
    else {
        return;
    };
    let address = address.and_then(|address| reader.plain_text(&address));
    for (at, list) in lists.into_iter().enumerate() {
        for item in items(reader, list) {
            let Value::Map(products) = &item.value else {
                return reader.report(item.at, "is not the name of a product with its fields");
            };
            for (name, fields) in products {
                let draft = Draft::of(reader, fields);
                if at == 0 {
                    provider(reader, &name.text, draft, address.as_deref(), tenant)
                } else {
                    sink(reader, &name.text, draft, tenant)
                }
            }
        }
    }
}

fn provider(reader: &mut Reader<'_>, name: &str, mut draft: Draft, address: Option<&str>, tenant: &str) {
    match name {
        "okta" => draft.set("preset", "okta"),
        "azure_ad" => draft.set("preset", "entra"),
        "ping_identity" => draft.set("preset", "ping"),
        _ => {}
    }
    draft.turn(reader, "tenant_id", "issuer", |id| format!("https://login.microsoftonline.com/{id}/v2.0"));
    if let Some(entity) = draft.take("entity_id") {
        reader.remark(entity.at, "the identity provider's entity_id is read from its metadata");
    }
    if !reader.may_copy(draft.at, address.map_or(0, str::len)) {
        return;
    }
    address.iter().for_each(|address| draft.set("address", address));
    let needs = [
        (!draft.has("address"), "`address`, where browsers reach the gateway"),
        (draft.has("issuer") && !draft.has("client_id"), "`client_id`"),
        (!["issuer", "metadata_url", "metadata"].iter().any(|name| draft.has(name)), "`metadata_url`"),
    ];
    match needs
        .into_iter()
        .filter_map(|(lacks, what)| lacks.then_some(what))
        .collect::<Vec<_>>()
        .join(", and ")
        .as_str()
    {
        "" => draft.keep(reader, "provider", name, tenant),
        lacks => {
            reader.remark(draft.at, format!("identity provider {name} is not created until it has {lacks}"))
        }
    }
}

fn sink(reader: &mut Reader<'_>, name: &str, mut draft: Draft, tenant: &str) {
    if name == "cloudhealth" {
        return finops::cloudhealth(reader, draft, tenant);
    }
    let theirs = draft.take_text(reader, "type").unwrap_or_default();
    let ours = match (name, theirs.as_str()) {
        (_, "csv_export") => "s3",
        (_, "" | "api" | "rest_api" | "hec") => name,
        (_, other) => other,
    };
    if ours != "s3"
        && let Some(endpoint) = draft.take_text(reader, "endpoint")
    {
        let is_plain = ours == "syslog" && endpoint.ends_with(":514") && !endpoint.contains("://");
        if is_plain {
            reader.remark(
                draft.at,
                "port 514 is syslog without TLS, which can silently lose events: prefer port 6514",
            );
        }
        draft.set(
            "url",
            &with_scheme(
                &endpoint,
                if is_plain {
                    "tcp"
                } else if ["syslog", "beats"].contains(&ours) {
                    "tls"
                } else {
                    "https"
                },
            ),
        );
    }
    // These split a stream at line ends, also over TLS.
    if ours == "syslog" && ["splunk", "logstash"].contains(&name) {
        draft.set("framing", "auto_newline");
    }
    draft.turn(reader, "format", "form", str::to_owned);
    draft.turn(reader, "api_key", "secret", str::to_owned);
    draft.turn(reader, "site", "url", |site| format!("https://http-intake.logs.{site}"));
    draft.turn(reader, "instance", "url", |host| with_scheme(host, "https"));
    draft.turn(reader, "s3_bucket", "url", |bucket| with_scheme(bucket, "s3"));
    if let Some(way) = draft.take("integration") {
        reader.remark(way.at, "incidents go through ServiceNow's Table API, which can find and close them: no webhook is needed");
    }
    if theirs == "csv_export" {
        draft.set("form", "costs");
        if draft.take_text(reader, "schedule").is_some_and(|schedule| schedule != "daily") {
            reader.report(draft.at, "costs are written daily: there is no other schedule");
        }
    }
    if (name, theirs.as_str()) == ("apptio", "csv_export") {
        finops::apptio(reader, draft.clone(), tenant);
        for field in finops::SCHEDULE_FIELDS {
            draft.take(field);
        }
    }
    draft.keep_sink(reader, name, ours, tenant);
}

pub(crate) fn with_scheme(address: &str, scheme: &str) -> String {
    if address.contains("://") { address.to_owned() } else { format!("{scheme}://{address}") }
}
