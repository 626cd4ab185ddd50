//! Tests that the files of signers, a proof, two checkpoints and an export stay the same byte for byte. The keys are
//! fixed, and an ed25519 signature has only one form.

use std::io::Cursor;

use only1mcp_domain::audit::merkle::{self, Complete, Nodes, TreeHead, leaf};
use only1mcp_domain::audit::{
    self, AuditEvent, ChainHead, ChainedEvent, EventActor, EventKind, EventOutcome, EventResource, Proposed,
    Severity, Signers, Statement,
};
use only1mcp_domain::hex;
use only1mcp_domain::ids::{AuditIndex, Digest, NodeId, SubjectKeyId, TenantId};
use only1mcp_domain::model::{EncryptedSlot, SlotPart};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proofs::exported::{
    Expired, ExportSigned, FORMAT, Head, Header, Line, Trailer, VerifyOptions, readable, verify,
};
use only1mcp_proofs::{
    Bundle, CONSISTENCY_FORMAT, Checkpoint, Consistency, ExportSigner, ExportStatement, KeyType, Note,
    NoteSignature, Origin, PROOF_FORMAT, Pinned, Receipt, SigningKey, VerifierKey,
};
use only1mcp_test_support::golden::golden;
use sha3::{Digest as _, Sha3_256};

const ORIGIN: Origin = Origin { cluster: Digest([7; 32]), epoch: 2 };
const WITNESS: &str = "witness.example/w1";
/// The event whose payload was dropped, and the event that records it.
const DROPPED: u64 = 2;
const RECORD: u64 = 4;
const EVENTS: u64 = 5;

pub fn key(node: u8) -> SigningKey {
    SigningKey::from_seed([node; 32])
}

pub fn plain(number: u64) -> AuditEvent {
    AuditEvent {
        kind: EventKind::AccessGranted,
        severity: Severity::Info,
        tenant: TenantId::new("acme").unwrap(),
        actor: EventActor { tenant: "acme".into(), id: "ann".into(), via: "key:k1".into() },
        impersonator: None,
        action: "tools/call".into(),
        resource: EventResource { kind: "tool".into(), id: "demo__echo".into() },
        outcome: EventOutcome::Success,
        reason: String::new(),
        call: None,
        decision: None,
        revision: None,
        node: NodeId(1),
        observed_at: TimestampMs(number),
        log_time: TimestampMs(number),
        request_id: String::new(),
        session_id: String::new(),
        ip_address: None,
        user_agent: String::new(),
        geo_location: None,
        before_state: None,
        after_state: None,
        diff: None,
        details: Vec::new(),
        personal: Vec::new(),
        signature: None,
    }
}

fn record(dropped: &ChainedEvent) -> AuditEvent {
    let statement = Statement {
        node: NodeId(1),
        actor: EventActor { tenant: "system".into(), id: "node-1".into(), via: "node:1".into() },
        action: audit::DROP_ACTION.into(),
        resource: EventResource { kind: "audit".into(), id: "1-3".into() },
        observed_at: TimestampMs(RECORD),
        proposed: Proposed::Command(Digest([4; 32])),
    };
    let digest = Sha3_256::digest([dropped.index.0.to_be_bytes().as_slice(), &dropped.digest.0].concat());
    let details = [
        ("content", statement.proposed.digest().to_string()),
        (audit::DROP_COUNT, "1".to_owned()),
        (audit::DROP_DIGEST, Digest(digest.into()).to_string()),
        (audit::DROP_FIRST, "1".to_owned()),
        (audit::DROP_LAST, "3".to_owned()),
        (audit::DROP_NUMBER, "1".to_owned()),
    ];
    let signature = [1_u64.to_be_bytes().as_slice(), &key(1).sign(&statement.bytes())].concat();
    AuditEvent {
        kind: EventKind::DataDeletion,
        tenant: TenantId::system(),
        actor: statement.actor,
        action: statement.action,
        resource: statement.resource,
        details: details.map(|(name, value)| (name.to_owned(), value)).to_vec(),
        signature: Some(signature),
        ..plain(RECORD)
    }
}

/// A chain whose last event has an encrypted part.
fn chain() -> Vec<ChainedEvent> {
    let mut head = ChainHead::default();
    let mut events: Vec<ChainedEvent> = Vec::new();
    for number in 1..=EVENTS {
        let slot = EncryptedSlot {
            key: SubjectKeyId([1; 16]),
            commitment: Digest([2; 32]),
            ciphertext: vec![3; 20],
        };
        let event = match number {
            RECORD => record(&events[1]),
            EVENTS => AuditEvent { personal: vec![(SlotPart::Context, slot)], ..plain(number) },
            _ => plain(number),
        };
        events.push(head.append(audit::encode(&event)));
    }
    events
}

struct All(Complete);

impl Nodes for All {
    type Error = ();

    fn node(&mut self, level: u32, index: u64) -> Result<Digest, ()> {
        self.0.get(level, index).ok_or(())
    }
}

fn tree() -> All {
    let mut complete = Complete::default();
    chain().iter().for_each(|event| complete.push(leaf(event.index, event.digest)));
    All(complete)
}

fn pinned() -> Pinned {
    let signers = [1, 2].map(|node| (NodeId(u64::from(node)), Some(key(node).public())));
    Pinned { origin: ORIGIN, index: 0, signers: Signers(signers.into()) }
}

/// Returns a checkpoint signed by both nodes and the witness.
fn note(size: u64) -> String {
    let tree = TreeHead { size, root: merkle::root(&mut tree(), size).unwrap() };
    let chain = chain()[usize::try_from(size).unwrap() - 1].hash;
    let text = Checkpoint { origin: ORIGIN, tree, chain }.text();
    let name = ORIGIN.to_string();
    let mut signatures = [1, 2].map(|node| NoteSignature::ed25519(&name, &key(node), &text)).to_vec();
    signatures.push(NoteSignature::cosignature(WITNESS, &key(9), &text, 42));
    Note { text, signatures }.to_string()
}

fn witnesses() -> Vec<VerifierKey> {
    let key = VerifierKey { name: WITNESS.into(), of: KeyType::Cosignature, key: key(9).public() };
    vec![String::from_utf8(golden("witness.v1.txt", key.to_string().as_bytes())).unwrap().parse().unwrap()]
}

fn text(name: &str, written: &str) -> String {
    String::from_utf8(golden(name, written.as_bytes())).unwrap()
}

fn signers() -> Pinned {
    let signers = Pinned::parse(&text("signers.v1.json", &pinned().text())).unwrap();
    assert_eq!(signers, pinned());
    signers
}

#[test]
fn proof() {
    let events = chain();
    let (before, event) = (&events[3], &events[4]);
    let path = merkle::prove_inclusion(&mut tree(), EVENTS - 1, EVENTS).unwrap();
    let bundle = Bundle {
        format: PROOF_FORMAT.into(),
        index: EVENTS,
        previous: before.hash.to_string(),
        digest: event.digest.to_string(),
        hash: event.hash.to_string(),
        bytes: Some(hex::encode(&event.bytes)),
        checkpoint: note(EVENTS),
        path: path.iter().map(ToString::to_string).collect(),
    };
    let stored = text("proof.v1.json", &serde_json::to_string(&bundle).unwrap());
    let receipt = Receipt { audit_index: EVENTS, event_hash: event.hash.to_string() };
    let proven = Bundle::parse(&stored).unwrap().verify(&signers(), &witnesses(), Some(&receipt)).unwrap();
    assert_eq!((proven.index, proven.witnessed), (EVENTS, vec![42]));
}

#[test]
fn consistency() {
    let path = merkle::prove_consistency(&mut tree(), 3, EVENTS).unwrap();
    let both = Consistency {
        format: CONSISTENCY_FORMAT.into(),
        old: note(3),
        new: note(EVENTS),
        path: path.iter().map(ToString::to_string).collect(),
    };
    let stored = text("consistency.v1.json", &serde_json::to_string(&both).unwrap());
    let (old, new) = Consistency::parse(&stored).unwrap().verify(&signers(), &witnesses()).unwrap();
    assert_eq!((old.checkpoint.tree.size, new.checkpoint.tree.size), (3, EVENTS));
}

/// An export with a header, events with and without their bytes, and the exporting node's signature.
#[test]
fn export() {
    let header = Header {
        format: FORMAT.into(),
        cluster_id: ORIGIN.cluster.to_string(),
        tenant: "*".into(),
        start: Head::of(ChainHead::default()),
        end_index: EVENTS,
        log_time_ms: 99,
        epoch: ORIGIN.epoch,
        frontier: Vec::new(),
    };
    let mut lines = vec![serde_json::to_string(&header).unwrap()];
    let mut signer = ExportSigner::default();
    for event in chain() {
        let has_bytes = event.index.0 != DROPPED;
        signer.add(event.index, event.digest, event.hash, has_bytes);
        let read = serde_json::json!({"ip_address": "10.1.2.3"});
        let line = Line {
            index: event.index.0,
            digest: event.digest.to_string(),
            hash: event.hash.to_string(),
            bytes: has_bytes.then(|| hex::encode(&event.bytes)),
            expired: (!has_bytes).then(|| Expired { record: RECORD, class: "authentication".into() }),
            event: has_bytes.then(|| readable(&audit::decode(&event.bytes).unwrap())),
            personal: (event.index.0 == EVENTS).then_some(read),
        };
        lines.push(serde_json::to_string(&line).unwrap());
    }
    let statement = ExportStatement {
        origin: ORIGIN,
        tenant: "*".into(),
        start: ChainHead::default(),
        end: AuditIndex(EVENTS),
        log_time_ms: 99,
    };
    let signature = hex::encode(&key(2).sign(&signer.message(&statement)));
    let signed = ExportSigned { node: 2, key: key(2).public().to_string(), signature };
    lines.push(serde_json::to_string(&Trailer { signed, checkpoint: Some(note(EVENTS)) }).unwrap());
    let stored = text("export.v1.jsonl", &(lines.join("\n") + "\n"));
    let asked = VerifyOptions { keys: Some(signers()), witnesses: witnesses(), ..VerifyOptions::default() };
    let report = verify(Cursor::new(stored), &asked).unwrap();
    assert_eq!((report.events, report.expired, report.signed_events), (EVENTS, 1, 1));
    assert_eq!((report.exported_by, report.checkpoints), (Some(2), vec![EVENTS]));
}
