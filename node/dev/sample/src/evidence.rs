//! The company's outside evidence. Its penetration test is renewed a week late, so the quarter has a lapse.

use anyhow::Result;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{Digest, RecordId, TenantId};
use only1mcp_domain::model::EvidenceDocument;
use only1mcp_domain::time::{DAY_MS, TimestampMs};

use crate::defaults;

const HOSTING: &[&str] = &["soc2:CC6.4", "iso27001:7.1", "hipaa:164.310"];
const TESTING: &[&str] = &["soc2:CC4.1", "iso27001:8.8"];

/// The day on which a document is attached, its id, title and controls, and the day on which it expires.
const DOCUMENTS: [(u8, &str, &str, &[&str], u64); 3] = [
    (0, "hosting", "Sample data: hosting provider's certificate", HOSTING, 300),
    (0, "pentest", "Sample data: last year's penetration test", TESTING, 40),
    (47, "pentest", "Sample data: this year's penetration test", TESTING, 412),
];

/// Returns the commands that attach the documents of a day, which counts from `start`. The documents do not exist.
pub fn evidence_of_day(tenant: &TenantId, start: TimestampMs, day: u64) -> Result<Vec<Command>> {
    let mut commands = Vec::new();
    for (attached, id, title, controls, expires) in DOCUMENTS {
        if u64::from(attached) == day {
            commands.push(defaults::put(EvidenceDocument {
                tenant: tenant.clone(),
                id: RecordId::new(id)?,
                title: title.to_owned(),
                controls: controls.iter().map(|control| (*control).to_owned()).collect(),
                reference: format!("https://docs.example.com/{id}.pdf"),
                sha256: Digest([attached | 0xa0; 32]).to_string(),
                issuer: String::new(),
                expires_at_ms: start.plus_ms(expires * DAY_MS).0,
            }));
        }
    }
    Ok(commands)
}
