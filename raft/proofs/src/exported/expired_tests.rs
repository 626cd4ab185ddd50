//! Exports of all tenants' events with dropped payloads: valid ones, and forgeries that hide a payload by calling it
//! expired.

use crate::{ExportSigner, ExportStatement};
use only1mcp_domain::audit::merkle::{Frontier, leaf};
use only1mcp_domain::audit::{
    self, AuditEvent, ChainHead, ChainedEvent, EventActor, EventKind, EventResource, Proposed, Statement,
};
use only1mcp_domain::hex;
use only1mcp_domain::ids::{AuditIndex, Digest, NodeId, TenantId};
use only1mcp_domain::time::TimestampMs;
use sha3::{Digest as _, Sha3_256};

use super::forged_tests::{Case, ORIGIN, key, lines};
use super::format::{Expired, ExportSigned, FORMAT, Head, Header, Line, Trailer, readable};
use super::tests::event;

/// The segment that payloads are dropped from, the dropped events, and the event that records it.
const FIRST: u64 = 2;
const LAST: u64 = 6;
const DROPPED: [u64; 2] = [3, 5];
const RECORD: u64 = 8;
const EVENTS: u64 = 9;

/// A falsification of the record.
type Falsify = fn(&mut AuditEvent);

/// What the record's signature covers: below feature level 6 the command, from there on the record's details.
#[derive(Clone, Copy)]
enum Signs {
    Command,
    Details,
}

fn record(dropped: &[&ChainedEvent], signs: Signs, falsify: Falsify) -> AuditEvent {
    let mut hasher = Sha3_256::new();
    for event in dropped {
        hasher.update(event.index.0.to_be_bytes());
        hasher.update(event.digest.0);
    }
    let details = [
        ("first", FIRST.to_string()),
        ("last", LAST.to_string()),
        ("number", "1".to_owned()),
        ("dropped", dropped.len().to_string()),
        ("digest", Digest(hasher.finalize().into()).to_string()),
    ];
    let mut details: Vec<(String, String)> =
        details.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
    let proposed = match signs {
        Signs::Command => Proposed::Command(Digest([4; 32])),
        Signs::Details => Proposed::details(&details),
    };
    details.push(proposed.detail());
    let statement = Statement {
        node: NodeId(1),
        actor: EventActor { tenant: "system".into(), id: "node-1".into(), via: "node:1".into() },
        action: "audit.drop_payloads".into(),
        resource: EventResource { kind: "audit".into(), id: format!("{FIRST}-{LAST}") },
        observed_at: TimestampMs(RECORD),
        proposed,
    };
    let signature = [1_u64.to_be_bytes().as_slice(), &key(1).sign(&statement.bytes())].concat();
    let mut recorded = AuditEvent {
        kind: EventKind::DataDeletion,
        tenant: TenantId::system(),
        actor: statement.actor,
        action: statement.action,
        resource: statement.resource,
        details,
        signature: Some(signature),
        ..event(RECORD)
    };
    falsify(&mut recorded);
    recorded
}

fn chain(signs: Signs, falsify: Falsify) -> Vec<ChainedEvent> {
    let mut head = ChainHead::default();
    let mut events: Vec<ChainedEvent> = Vec::new();
    for number in 1..=EVENTS {
        let plain = AuditEvent { observed_at: TimestampMs(number), ..event(number) };
        let dropped: Vec<&ChainedEvent> =
            events.iter().filter(|event| DROPPED.contains(&event.index.0)).collect();
        let recorded = if number == RECORD { record(&dropped, signs, falsify) } else { plain };
        events.push(head.append(audit::encode(&recorded)));
    }
    events
}

/// Exports the events after `start` up to `end`. `mark` returns which payloads are dropped, and the record each names.
fn export(
    events: &[ChainedEvent],
    (start, end): (u64, u64),
    tenant: &str,
    mark: impl Fn(u64) -> Option<Option<u64>>,
) -> Vec<String> {
    let before = events.iter().find(|event| event.index.0 == start);
    let start = before.map(|event| ChainHead { index: event.index, hash: event.hash }).unwrap_or_default();
    let mut frontier = Frontier::default();
    let earlier = events.iter().filter(|event| event.index <= start.index);
    earlier.for_each(|event| frontier.append(leaf(event.index, event.digest)));
    let header = Header {
        format: FORMAT.into(),
        cluster_id: ORIGIN.cluster.to_string(),
        tenant: tenant.into(),
        start: Head::of(start),
        end_index: end,
        log_time_ms: 99,
        epoch: ORIGIN.epoch,
        frontier: frontier.peaks().iter().map(ToString::to_string).collect(),
    };
    let mut out = vec![serde_json::to_string(&header).unwrap()];
    let mut signer = ExportSigner::default();
    for sealed in events.iter().filter(|event| event.index > start.index && event.index.0 <= end) {
        let dropped = mark(sealed.index.0);
        let whole = dropped.is_none();
        signer.add(sealed.index, sealed.digest, sealed.hash, whole);
        let line = Line {
            index: sealed.index.0,
            digest: sealed.digest.to_string(),
            hash: sealed.hash.to_string(),
            bytes: whole.then(|| hex::encode(&sealed.bytes)),
            expired: dropped.flatten().map(|record| Expired { record, class: "authentication".into() }),
            event: whole.then(|| readable(&audit::decode(&sealed.bytes).unwrap())),
            personal: None,
        };
        out.push(serde_json::to_string(&line).unwrap());
    }
    let statement = ExportStatement {
        origin: ORIGIN,
        tenant: tenant.into(),
        start,
        end: AuditIndex(end),
        log_time_ms: 99,
    };
    let signature = hex::encode(&key(2).sign(&signer.message(&statement)));
    let signed = ExportSigned { node: 2, key: key(2).public().to_string(), signature };
    out.push(serde_json::to_string(&Trailer { signed, checkpoint: None }).unwrap());
    out
}

fn falsify(event: &mut AuditEvent, name: &str, value: &str) {
    let detail = event.details.iter_mut().find(|(known, _)| known == name).unwrap();
    value.clone_into(&mut detail.1);
}

pub(super) fn cases() -> Vec<Case> {
    let events = chain(Signs::Command, |_| {});
    let signed = chain(Signs::Details, |_| {});
    let dropped = |index: u64| DROPPED.contains(&index).then_some(Some(RECORD));
    let all = (0, EVENTS);
    let of = |name: &str, code, file: &[String]| {
        Case::of("export", &format!("payloads gone: {name}"), code, lines(file))
    };
    let falsified = |name: &str, code, falsify: Falsify| {
        of(name, code, &export(&chain(Signs::Command, falsify), all, "*", dropped))
    };
    let falsified_signed = |name: &str, code, falsify: Falsify| {
        of(name, code, &export(&chain(Signs::Details, falsify), all, "*", dropped))
    };
    let good = export(&events, all, "*", dropped);
    let unsigned = |name: &str, code, change: &dyn Fn(&mut Vec<String>)| {
        let mut file = good.clone();
        change(&mut file);
        of(name, code, &file).without_keys()
    };
    let named = |record| move |index: u64| DROPPED.contains(&index).then_some(Some(record));
    vec![
        of("sound", "", &good),
        of("sound, compared with nothing", "", &good).without_keys(),
        of("sound, from the segment on", "", &export(&events, (1, EVENTS), "*", dropped)),
        of("sound, before any went", "", &export(&events, all, "*", |_| None)),
        of(
            "sound, a tenant's places",
            "",
            &export(&events, all, "acme", |index| (index == 4).then_some(None)),
        ),
        of(
            "no record named",
            "PAYLOAD_MISSING",
            &export(&events, all, "*", |index| DROPPED.contains(&index).then_some(None)),
        ),
        of("no record at all", "PAYLOAD_MISSING", &export(&events, (0, 7), "*", dropped)),
        of("another event as the record", "PAYLOAD_MISSING", &export(&events, all, "*", named(9))),
        of("a record before it", "PAYLOAD_MISSING", &export(&events, all, "*", named(1))),
        of(
            "itself as the record",
            "PAYLOAD_MISSING",
            &export(&events, all, "*", |index| (index == 3).then_some(Some(3))),
        ),
        of(
            "a record that was dropped",
            "PAYLOAD_MISSING",
            &export(&events, all, "*", |index| if index == RECORD { Some(Some(9)) } else { dropped(index) }),
        ),
        of(
            "one more than recorded",
            "RETENTION_MISMATCH",
            &export(&events, all, "*", |index| {
                (DROPPED.contains(&index) || index == 4).then_some(Some(RECORD))
            }),
        ),
        of(
            "one fewer than recorded",
            "RETENTION_MISMATCH",
            &export(&events, all, "*", |index| (index == 3).then_some(Some(RECORD))),
        ),
        of(
            "another than recorded",
            "RETENTION_MISMATCH",
            &export(&events, all, "*", |index| [3, 4].contains(&index).then_some(Some(RECORD))),
        ),
        of(
            "outside of what is recorded",
            "PAYLOAD_MISSING",
            &export(&events, all, "*", |index| {
                (DROPPED.contains(&index) || index == 7).then_some(Some(RECORD))
            }),
        ),
        of("from within the segment", "PAYLOAD_MISSING", &export(&events, (2, EVENTS), "*", dropped)),
        falsified("a record that refuses", "PAYLOAD_MISSING", |event| {
            event.outcome = audit::EventOutcome::Denied;
        }),
        falsified("a tenant's record", "PAYLOAD_MISSING", |event| {
            event.tenant = TenantId::new("acme").unwrap();
        }),
        falsified("an unsigned record", "PAYLOAD_MISSING", |event| event.signature = None),
        falsified("a record of another range", "PAYLOAD_MISSING", |event| falsify(event, "first", "4")),
        falsified("a record of nothing", "PAYLOAD_MISSING", |event| falsify(event, "last", "none")),
        falsified("a record of another number", "RETENTION_MISMATCH", |event| falsify(event, "dropped", "3")),
        falsified("a record of another digest", "RETENTION_MISMATCH", |event| {
            falsify(event, "digest", &"ab".repeat(32));
        }),
        falsified("a record that its node did not sign", "EVENT_SIGNATURE_INVALID", |event| {
            event.resource.id = "1-9".to_owned();
        }),
        of("sound, the record signed", "", &export(&signed, all, "*", dropped)),
        falsified_signed("a record that says more than was signed", "EVENT_SIGNATURE_INVALID", |event| {
            falsify(event, "number", "2");
        }),
        falsified_signed("a record that hides what was signed", "EVENT_SIGNATURE_INVALID", |event| {
            falsify(event, "number", "2");
            let signed = event.details.iter_mut().find(|(name, _)| name == "details").unwrap();
            signed.0 = "content".to_owned();
        }),
        falsified("a record of a node that there is not", "EVENT_SIGNER_UNKNOWN", |event| {
            event.signature.as_mut().unwrap()[..8].copy_from_slice(&99_u64.to_be_bytes());
        }),
        unsigned("the record's bytes edited", "EDITED", &|file| {
            let line = usize::try_from(RECORD).unwrap();
            file[line] = file[line].replacen("\"bytes\":\"01", "\"bytes\":\"02", 1);
        }),
        unsigned("an event with bytes that is said to be expired", "MALFORMED", &|file| {
            file[1] = file[1].replacen(
                "\"bytes\":",
                "\"expired\":{\"record\":8,\"class\":\"default\"},\"bytes\":",
                1,
            );
        }),
        unsigned("taken away afterwards", "RETENTION_MISMATCH", &|file| {
            let mut line: Line = serde_json::from_str(&file[4]).unwrap();
            (line.bytes, line.event) = (None, None);
            line.expired = Some(Expired { record: RECORD, class: "default".into() });
            file[4] = serde_json::to_string(&line).unwrap();
        }),
    ]
}
