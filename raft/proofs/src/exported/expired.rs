//! Checks dropped payloads: each must be covered by an event in the file that records the drop.
//!
//! A record names a segment, the number of dropped payloads, and one digest over all of their places. It is compared
//! with all events that name it, so an extra or a missing event is detected.

use std::collections::BTreeMap;

use crate::ProofError;
use only1mcp_domain::audit::{
    AuditEvent, DROP_ACTION, DROP_COUNT, DROP_DIGEST, DROP_FIRST, DROP_LAST, EventOutcome,
};
use only1mcp_domain::ids::{AuditIndex, Digest};
use sha3::{Digest as _, Sha3_256};

/// The events that name one record of a drop.
struct DroppedPayloads {
    first: u64,
    last: u64,
    count: u64,
    hasher: Sha3_256,
}

pub struct DropCheck {
    /// Index before the first event of the file.
    start: u64,
    /// Whether the file holds the events of all tenants. A payload can then be missing only because it was dropped.
    all_tenants: bool,
    dropped: BTreeMap<u64, DroppedPayloads>,
    checked: u64,
}

fn missing(index: u64, why: &str) -> ProofError {
    ProofError::new("PAYLOAD_MISSING", format!("the payload of event {index} is missing: {why}"))
}

impl DropCheck {
    pub fn new(start: u64, tenant: &str) -> Self {
        Self { start, all_tenants: tenant == "*", dropped: BTreeMap::new(), checked: 0 }
    }

    /// Adds an event without bytes. `record`: index of the event that records the drop.
    /// Errors: `PAYLOAD_MISSING`.
    pub fn add_dropped(
        &mut self,
        index: AuditIndex,
        digest: Digest,
        record: Option<u64>,
    ) -> Result<(), ProofError> {
        let index = index.0;
        let Some(record) = record else {
            return match self.all_tenants {
                true => Err(missing(index, "it names no record of its drop")),
                // An event of another tenant.
                false => Ok(()),
            };
        };
        if record <= index {
            return Err(missing(index, "the record it names does not come after it"));
        }
        let new = || DroppedPayloads { first: index, last: index, count: 0, hasher: Sha3_256::new() };
        let dropped = self.dropped.entry(record).or_insert_with(new);
        dropped.last = index;
        dropped.count = dropped.count.saturating_add(1);
        dropped.hasher.update(index.to_be_bytes());
        dropped.hasher.update(digest.0);
        Ok(())
    }

    /// Checks an event with bytes. If others named it as the record of their drop, it must match them.
    /// Errors: `PAYLOAD_MISSING`, `RETENTION_MISMATCH`.
    pub fn check_record(&mut self, index: u64, event: &AuditEvent) -> Result<(), ProofError> {
        let Some(dropped) = self.dropped.remove(&index) else { return Ok(()) };
        let is_record = event.tenant.is_system()
            && event.action == DROP_ACTION
            && event.outcome == EventOutcome::Success
            && event.signature.is_some();
        if !is_record {
            return Err(missing(
                dropped.first,
                &format!("event {index} is not a signed record of dropped payloads"),
            ));
        }
        let detail = |name: &str| {
            event.details.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
        };
        let numbers = [DROP_FIRST, DROP_LAST, DROP_COUNT].map(|name| detail(name)?.parse::<u64>().ok());
        let [Some(first), Some(last), Some(count)] = numbers else {
            return Err(missing(
                dropped.first,
                &format!("event {index} does not say which payloads it records"),
            ));
        };
        if dropped.first < first || dropped.last > last {
            return Err(missing(dropped.first, &format!("event {index} records drops in {first} to {last}")));
        }
        if first <= self.start {
            let why = format!("event {index} covers events before this file; export from {first} on");
            return Err(missing(dropped.first, &why));
        }
        let digest = Digest(dropped.hasher.finalize().into());
        if dropped.count != count || detail(DROP_DIGEST) != Some(digest.to_string().as_str()) {
            let detail =
                format!("the payloads missing in {first} to {last} are not those that event {index} records");
            return Err(ProofError::new("RETENTION_MISMATCH", detail));
        }
        self.checked = self.checked.saturating_add(dropped.count);
        Ok(())
    }

    /// Returns the number of payloads that were dropped as recorded.
    /// Errors: `PAYLOAD_MISSING`.
    pub fn finish(self) -> Result<u64, ProofError> {
        match self.dropped.first_key_value() {
            None => Ok(self.checked),
            Some((record, dropped)) => {
                Err(missing(dropped.first, &format!("event {record} is not in the file")))
            }
        }
    }
}
