//! Which events without a signature the verifier reports as missing one.

use std::io::Cursor;

use only1mcp_domain::audit::{self, AuditEvent, ChainHead, EventActor, Proposed, Statement};
use only1mcp_domain::hex;
use only1mcp_domain::ids::Digest;
use only1mcp_proofs::exported::{FORMAT, Head, Header, Line, VerifyOptions, readable, verify};

use crate::formats::{key, plain};

fn unsigned(action: &str, via: &str) -> AuditEvent {
    let actor = EventActor { via: via.into(), ..plain(1).actor };
    AuditEvent { action: action.into(), actor, ..plain(1) }
}

fn by_node(action: &str) -> AuditEvent {
    unsigned(action, "node:1")
}

fn signed() -> AuditEvent {
    let event = unsigned("role.put", "key:k1");
    let statement = Statement {
        node: event.node,
        actor: event.actor.clone(),
        action: event.action.clone(),
        resource: event.resource.clone(),
        observed_at: event.observed_at,
        proposed: Proposed::Command(Digest([4; 32])),
    };
    let signature = [1_u64.to_be_bytes().as_slice(), &key(1).sign(&statement.bytes())].concat();
    let details = vec![("content".to_owned(), statement.proposed.digest().to_string())];
    AuditEvent { details, signature: Some(signature), ..event }
}

/// Returns the numbers of unsigned events and of missing signatures in an export of these events.
fn counts(events: &[AuditEvent]) -> (u64, u64) {
    let mut head = ChainHead::default();
    let header = Header {
        format: FORMAT.into(),
        cluster_id: "00".repeat(32),
        tenant: "acme".into(),
        start: Head::of(head),
        end_index: events.len() as u64,
        log_time_ms: 9,
        epoch: 1,
        frontier: Vec::new(),
    };
    let mut text = serde_json::to_string(&header).unwrap() + "\n";
    for event in events {
        let sealed = head.append(audit::encode(event));
        let line = Line {
            index: sealed.index.0,
            digest: sealed.digest.to_string(),
            hash: sealed.hash.to_string(),
            bytes: Some(hex::encode(&sealed.bytes)),
            expired: None,
            event: Some(readable(event)),
            personal: None,
        };
        text += &(serde_json::to_string(&line).unwrap() + "\n");
    }
    let report = verify(Cursor::new(text), &VerifyOptions::default()).unwrap();
    (report.unsigned_events, report.missing_signatures)
}

#[test]
fn automatic_events_need_no_signature() {
    assert_eq!(
        counts(&[signed(), by_node("approval.end"), unsigned("login.expire", "key:k1"), plain(1)]),
        (0, 0)
    );
}

#[test]
fn stripped_signatures_are_missing() {
    let stripped = AuditEvent { signature: None, ..signed() };
    for event in [stripped.clone(), unsigned("approval.end", "key:k1"), by_node("node.lost")] {
        assert_eq!(counts(&[signed(), event, stripped.clone(), signed()]), (2, 2));
    }
}

#[test]
fn events_before_the_first_key_of_an_epoch_miss_nothing() {
    assert_eq!(counts(&[by_node("cluster.form"), signed()]), (1, 0));
    let restore =
        ["budget.unattributed_restart", "node.lost", "cluster.restore", "subject.adopt_keys"].map(by_node);
    assert_eq!(counts(&[&[signed()][..], &restore, &[signed()]].concat()), (4, 0));
    assert_eq!(counts(&[&[signed(), by_node("role.put")][..], &restore].concat()), (5, 1));
}
