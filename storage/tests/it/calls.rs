//! Audit events of calls, with the fields and lengths that a gateway records.

use only1mcp_domain::audit::{
    AuditEvent, ChainHead, ChainedEvent, EventActor, EventKind, EventOutcome, EventResource, Severity,
    encode, event_digest,
};
use only1mcp_domain::ids::{CallId, DecisionId, Digest, NodeId, Revision, SubjectKeyId, TenantId};
use only1mcp_domain::model::{EncryptedSlot, SlotPart};
use only1mcp_domain::time::TimestampMs;

const PERSONS: u16 = 500;
const TOOLS: u8 = 200;

/// Returns bytes that look random, and are the same for the same arguments.
fn random(purpose: &str, number: u64) -> Digest {
    event_digest(format!("{purpose} {number}").as_bytes())
}

fn id(purpose: &str, number: u64) -> [u8; 16] {
    *random(purpose, number).0.first_chunk().unwrap()
}

fn hex(purpose: &str, number: u64, digits: usize) -> String {
    random(purpose, number).to_string()[..digits].to_owned()
}

fn details(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn admission_and_completion(call: u64) -> [AuditEvent; 2] {
    let [high, low, tool, duration, size, ..] = random("choices", call).0;
    let person = u64::from(u16::from_be_bytes([high, low]) % PERSONS);
    let name: String = id("name", person)[..12].iter().map(|byte| char::from(b'a' + byte % 26)).collect();
    let at = 1_798_302_840_000 + 50 * call;
    let ciphertext = ["a", "b", "c", "d"].map(|purpose| random(purpose, call).0).concat()[..111].to_vec();
    let key = SubjectKeyId(id("personal key", person));
    let slot = EncryptedSlot { key, commitment: random("commitment", call), ciphertext };
    let admission = AuditEvent {
        kind: EventKind::AccessGranted,
        severity: Severity::from_number(1).unwrap(),
        tenant: TenantId::new("initech").unwrap(),
        actor: EventActor {
            tenant: "initech".into(),
            id: name.clone(),
            via: format!("key:k{}", hex("key", person, 16)),
        },
        impersonator: None,
        action: "tools/call".into(),
        resource: EventResource { kind: "tool".into(), id: format!("tools__tool_{}", tool % TOOLS) },
        outcome: EventOutcome::from_number(1).unwrap(),
        reason: String::new(),
        call: Some(CallId(id("call", call))),
        decision: Some(DecisionId(id("decision", call))),
        revision: Some(Revision(1_009)),
        node: NodeId(1),
        observed_at: TimestampMs(at),
        log_time: TimestampMs(at + 1),
        request_id: hex("request", call, 32),
        session_id: hex("session", person, 32),
        ip_address: None,
        user_agent: String::new(),
        geo_location: None,
        before_state: None,
        after_state: None,
        diff: None,
        signature: None,
        details: details(&[
            ("argument_digest", &hex("arguments", call, 64)),
            ("grant", &format!("{name}/caller")),
            ("held initech quota/requests from 1798302840000", "1"),
            ("role_path", "caller"),
            ("seal_mode", "sealed"),
            ("upstream", "tools"),
        ]),
        personal: vec![(SlotPart::from_number(1).unwrap(), slot)],
    };
    let completion = AuditEvent {
        kind: EventKind::DataAccess,
        actor: EventActor { tenant: "system".into(), id: "node-1".into(), via: "node:1".into() },
        action: "call.complete".into(),
        resource: EventResource { kind: "call".into(), id: hex("call", call, 32) },
        reason: "success".into(),
        decision: None,
        revision: None,
        observed_at: TimestampMs(at + u64::from(duration)),
        log_time: TimestampMs(at + u64::from(duration) + 2),
        request_id: String::new(),
        session_id: String::new(),
        details: details(&[
            ("charged initech quota/requests from 1798302840000", "1"),
            ("duration_ms", &duration.to_string()),
            ("result_bytes", &size.to_string()),
            ("result_digest", &hex("result", call, 64)),
        ]),
        personal: Vec::new(),
        ..admission.clone()
    };
    [admission, completion]
}

/// Returns the first events of a chain: two for each of `count` calls, by persons in random order.
pub fn calls(count: u64) -> Vec<ChainedEvent> {
    let mut head = ChainHead::default();
    (0..count).flat_map(admission_and_completion).map(|event| head.append(encode(&event))).collect()
}
