//! Reports how each field of the input file was used, so that none is silently ignored.

use serde::Serialize;
use serde_json::Value;

/// A section, whether it is used, and how.
const SECTIONS: [(&str, bool, &str); 6] = [
    (
        "topology",
        true,
        "The files in nodes/ and helm/. The leader belongs in the primary region. Standby nodes are full members and \
         may vote; load balancers keep them in reserve.",
    ),
    (
        "load_balancing.external",
        true,
        "An Application Load Balancer in each region, in aws/terraform.tfvars.json; for one that you have, \
         aws/health-check.json. Failover to standby nodes is manual.",
    ),
    (
        "load_balancing.internal",
        true,
        "A file for each region in haproxy/, with the same health check: active nodes, else standby nodes, else other \
         regions. Affinity goes by Mcp-Session-Id and only saves a hop: any node serves any session.",
    ),
    (
        "database",
        false,
        "No PostgreSQL, nor any other database: every node holds the whole state. Elections replace promotion, \
         and lose nothing that was committed. A node that lags beyond staleness_ms_max takes no calls. To query \
         the audit trail by SQL, add a sink.",
    ),
    (
        "cache",
        false,
        "No Redis, nor any other cache: nodes decide from memory, count limits from shares that the log lends them, and \
         pass sessions among themselves.",
    ),
    (
        "storage",
        true,
        "The archive of the audit trail: the sink in archive.yaml, and its buckets in aws/terraform.tfvars.json. Keep \
         backups elsewhere: new ones need old files, which a lifecycle rule would delete.",
    ),
];

#[derive(Serialize)]
pub struct Answer {
    pub section: &'static str,
    pub used: bool,
    /// The fields present in that section, at any depth.
    pub fields: Vec<String>,
    pub answer: &'static str,
}

pub fn of(file: &Value) -> Vec<Answer> {
    let answer = |(section, used, answer): (&'static str, bool, &'static str)| {
        let value =
            section.split('.').try_fold(file.get("high_availability")?, |value, name| value.get(name))?;
        let mut fields = Vec::new();
        gather(value, &mut fields);
        let mut seen = std::collections::BTreeSet::new();
        fields.retain(|field| seen.insert(field.clone()));
        (!value.is_null()).then_some(Answer { section, used, fields, answer })
    };
    SECTIONS.into_iter().filter_map(answer).collect()
}

/// The parser bounds the depth.
fn gather(value: &Value, fields: &mut Vec<String>) {
    for item in value.as_array().into_iter().flatten() {
        gather(item, fields);
    }
    for (name, inner) in value.as_object().into_iter().flatten() {
        fields.push(name.escape_debug().to_string());
        if name == "availability_zones" {
            // Zone names are not fields.
            let zones = inner.as_array().into_iter().flatten().filter_map(Value::as_object).flatten();
            zones.for_each(|(_, zone)| gather(zone, fields));
        } else {
            gather(inner, fields);
        }
    }
}
