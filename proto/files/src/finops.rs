//! Reads the entries for Apptio and CloudHealth as schedules that write FOCUS files to a bucket.
//! Source: specification, `enterprise-integrations.yaml`; `api/delivery/sinks/VENDORS.md`, "Cost data".

use crate::integrations::with_scheme;
use crate::read::Reader;
use crate::section::{Draft, map};
use crate::tree::{Node, Value};

/// `sink` has the fields of the sink that gets Apptio's daily totals. FOCUS goes to a second sink on the same bucket, so
/// that nothing which imports those totals counts costs twice.
pub(crate) fn apptio(reader: &mut Reader<'_>, mut sink: Draft, tenant: &str) {
    sink.take("form");
    sink.take("tenants");
    sink.take("from_start");
    let mut schedule = schedule(reader, &mut sink);
    schedule.set("focus_version", "1.1");
    schedule.set("layout", "cloudability");
    keep(reader, ("apptio", "apptio-focus"), Some(sink), schedule, tenant);
}

pub(crate) fn cloudhealth(reader: &mut Reader<'_>, mut sink: Draft, tenant: &str) {
    let is_api = sink.take_text(reader, "type").is_some_and(|kind| kind == "api");
    if is_api {
        let unused = [sink.take("endpoint"), sink.take("api_key")].into_iter().flatten().next();
        if let Some(unused) = unused.filter(|_| sink.has("s3_bucket") || sink.has("url")) {
            reader
                .remark(unused.at, "costs are only written to the bucket: endpoint and api_key are not used");
        }
    }
    sink.turn(reader, "s3_bucket", "url", |bucket| with_scheme(bucket, "s3"));
    sink.turn(reader, "s3_endpoint", "endpoint", str::to_owned);
    if sink.take_text(reader, "schedule").is_some_and(|schedule| schedule != "daily") {
        reader.report(sink.at, "costs are written daily: there is no other schedule");
    }
    let schedule = schedule(reader, &mut sink);
    if !sink.has("url") {
        let remark = "costs are only written to a bucket, and CloudHealth's API is not called: the schedule cloudhealth is \
                      disabled until the entry has `s3_bucket`";
        reader.remark(sink.at, remark);
    }
    let sink = sink.has("url").then_some(sink);
    keep(reader, ("cloudhealth", "cloudhealth"), sink, schedule, tenant);
}

/// Moves the fields that belong to the schedule out of the sink. Apptio replaces a month by its latest file.
fn schedule(reader: &mut Reader<'_>, sink: &mut Draft) -> Draft {
    let mut schedule = Draft::of(reader, &map(sink.at, []));
    for name in SCHEDULE_FIELDS {
        if let Some(value) = sink.take(name) {
            schedule.put(name, value);
        }
    }
    for (name, value) in
        [("report", "cost_export"), ("format", "focus"), ("frequency", "daily"), ("period", "month_to_date")]
    {
        schedule.set(name, value);
    }
    schedule
}

/// The fields of an entry that belong to its schedule.
pub(crate) const SCHEDULE_FIELDS: [&str; 4] = ["run_as", "at", "zone", "start_at"];

fn keep(
    reader: &mut Reader<'_>,
    (id, sink_id): (&str, &str),
    sink: Option<Draft>,
    mut schedule: Draft,
    tenant: &str,
) {
    if let Some(mut sink) = sink {
        let at = sink.at;
        schedule.put("sinks", Node::new(at, Value::List(vec![Node::text(at, sink_id)])));
        if let Some(enabled) = sink.take("enabled") {
            schedule.put("enabled", enabled.clone());
            sink.put("enabled", enabled);
        }
        if !["user", "secret", "node_identity"].iter().any(|name| sink.has(name)) {
            schedule.set("enabled", "false");
        }
        sink.set("form", "reports");
        sink.keep_sink(reader, sink_id, "s3", tenant);
    } else {
        schedule.set("enabled", "false");
    }
    schedule.keep(reader, "schedule", id, tenant);
}
