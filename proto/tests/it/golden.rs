//! Compares stored forms byte by byte, with one file for each command, row, record, outcome, rejection, log payload and
//! snapshot frame. A changed file means a changed format on disk. If a kind gets more fields, its new form goes into a
//! file with the next number, and the old file stays.

use std::collections::BTreeMap;
use std::path::PathBuf;

use only1mcp_domain::activity::{ItemKind, Record, Refusal};
use only1mcp_domain::audit::{
    self, AuditEvent, EventActor, EventKind, EventOutcome, EventResource, Severity,
};
use only1mcp_domain::ids::{Digest, NodeId, Revision, SubjectKeyId, TenantId};
use only1mcp_domain::model::{EncryptedSlot, SlotPart};
use only1mcp_domain::row::Table;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec::{
    decode_entry, decode_outcome, decode_records, decode_row, encode_entry, encode_outcome, encode_records,
    encode_row,
};
use only1mcp_proto::{log, snapshot};
use only1mcp_test_support::golden::golden;
use prost::Message as _;

use crate::descriptors::{first_field, message, oneof_fields};
use crate::random::Gen;

/// Names the golden files. The second one of a kind gets `v2`.
#[derive(Default)]
struct Files(BTreeMap<u32, usize>);

impl Files {
    fn next(&mut self, kind: &str, oneof: &str, bytes_of_oneof: &[u8]) -> PathBuf {
        let number = first_field(bytes_of_oneof);
        let version = self.0.entry(number).or_default();
        *version += 1;
        let name = &oneof_fields(oneof)[&number];
        PathBuf::from(format!("{kind}.{name}.v{version}.hex"))
    }
}

#[test]
fn stored_commands_keep_their_bytes() {
    let mut files = Files::default();
    for entry in Gen::full().entries() {
        let command = log::Command::from(&entry.command).encode_to_vec();
        let stored = golden(files.next("command", "Command", &command), &encode_entry(&entry));
        assert_eq!(decode_entry(&stored).unwrap(), entry);
    }
}

#[test]
fn stored_rows_keep_their_bytes() {
    let mut files = Files::default();
    for row in Gen::full().rows() {
        let bytes = encode_row(&row);
        let stored = golden(files.next("row", "Row", &bytes), &bytes);
        assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
    }
}

#[test]
fn stored_records_keep_their_bytes() {
    let mut files = Files::default();
    for record in Gen::full().records() {
        let bytes = log::Record::from(&record).encode_to_vec();
        let records = [record];
        let stored = golden(files.next("record", "Record", &bytes), &encode_records(&records));
        assert_eq!(decode_records(&stored).unwrap(), records);
    }
}

/// Refusals of administrative calls have another form than those of tool calls.
#[test]
fn administrative_refusals_keep_their_bytes() {
    let refusal = Refusal {
        kind: ItemKind::Administration,
        item: "Tenants/CreateTenant GlobalAdmin".to_owned(),
        ..Gen::full().refusal()
    };
    let records = [Record::Refusal(Box::new(refusal))];
    let stored = golden("record.refusal_administration.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}

#[test]
fn stored_outcomes_keep_their_bytes() {
    let mut files = Files::default();
    for outcome in Gen::full().outcomes() {
        let bytes = encode_outcome(&outcome);
        let stored = golden(files.next("outcome", "Outcome", &bytes), &bytes);
        assert_eq!(decode_outcome(&stored).unwrap(), outcome);
    }
}

#[test]
fn stored_rejections_keep_their_bytes() {
    let mut files = Files::default();
    for rejection in Gen::full().rejections() {
        let bytes = log::Rejection::from(&rejection).encode_to_vec();
        let outcome = Err(rejection);
        let stored = golden(files.next("rejection", "Rejection", &bytes), &encode_outcome(&outcome));
        assert_eq!(decode_outcome(&stored).unwrap(), outcome);
    }
}

fn membership() -> log::Membership {
    let node = |id| log::MemberNode { id, name: format!("n{id}"), peer_address: format!("127.0.0.1:{id}") };
    let set = |nodes: &[u64]| log::VoterSet { nodes: nodes.to_vec() };
    log::Membership { configs: vec![set(&[1, 2]), set(&[1, 2, 3])], nodes: (1..=4).map(node).collect() }
}

/// Covers what consensus stores: log payloads and snapshot frames.
#[test]
fn payloads_and_frames_keep_their_bytes() {
    use log::payload::Kind;
    use snapshot::frame::Part;
    let log_id = Some(log::LogId { term: 1, node: 2, index: 3 });
    let last_membership = Some(log::StoredMembership { log_id, membership: Some(membership()) });
    let meta = Some(log::SnapshotMeta { last_log_id: log_id, last_membership });
    let header = snapshot::Header {
        format: 1,
        meta,
        cluster_id: vec![4; 32].into(),
        state_digest: vec![5; 32].into(),
    };
    let row = |n: u8| snapshot::Row { key: vec![n; 2].into(), value: vec![n; 3].into() };
    let payload = |kind| log::Payload { kind: Some(kind) }.encode_to_vec();
    let frame = |part| snapshot::Frame { part: Some(part) }.encode_length_delimited_to_vec();
    let segment = snapshot::Segment {
        first: 1,
        last: 300,
        address: vec![7; 32].into(),
        bytes: 70_000,
        hash: vec![8; 32].into(),
        ..Default::default()
    };
    let stored = [
        (
            "frame.segments",
            frame(Part::Segments(snapshot::Segments { segments: vec![segment], ..Default::default() })),
        ),
        ("payload.blank", payload(Kind::Blank(log::Nothing {}))),
        ("payload.entry", payload(Kind::Entry(vec![1, 2, 3].into()))),
        ("payload.membership", payload(Kind::Membership(membership()))),
        ("frame.header", frame(Part::Header(header))),
        ("frame.rows", frame(Part::Rows(snapshot::Rows { rows: vec![row(1), row(2)] }))),
        ("frame.trailer", frame(Part::Trailer(snapshot::Trailer { rows: 2, digest: vec![6; 32].into() }))),
    ];
    for (name, bytes) in stored {
        golden(format!("{name}.v1.hex"), &bytes);
    }
}

/// Covers the canonical bytes, from which digests are computed. The tests of `raft/domain` cover events without sealed
/// parts.
#[test]
fn events_with_sealed_parts_keep_their_bytes() {
    let slot = |byte: u8| EncryptedSlot {
        key: SubjectKeyId([byte; 16]),
        commitment: Digest([byte + 1; 32]),
        ciphertext: vec![byte + 2; 20],
    };
    let event = AuditEvent {
        kind: EventKind::ConfigurationChange,
        severity: Severity::Notice,
        tenant: TenantId::new("acme").unwrap(),
        actor: EventActor { tenant: "acme".into(), id: "ann".into(), via: "key:k1".into() },
        impersonator: None,
        action: "principal.update".into(),
        resource: EventResource { kind: "principal".into(), id: "bob".into() },
        outcome: EventOutcome::Success,
        reason: String::new(),
        call: None,
        decision: None,
        revision: Some(Revision(12)),
        node: NodeId(3),
        observed_at: TimestampMs(1_800_000_000_123),
        log_time: TimestampMs(1_800_000_000_100),
        request_id: "r".into(),
        session_id: String::new(),
        ip_address: None,
        user_agent: String::new(),
        geo_location: None,
        before_state: None,
        after_state: Some("{}".into()),
        diff: None,
        details: vec![("a".into(), "b".into())],
        personal: SlotPart::ALL.into_iter().zip([0x10, 0x20, 0x30].map(slot)).collect(),
        signature: Some(vec![0xff; 72]),
    };
    let stored = golden("event.sealed_parts.v2.hex", &audit::encode(&event));
    assert_eq!(stored[0], 2, "the version");
    assert_eq!(audit::decode(&stored).unwrap(), event);
}

/// The bytes of a message in which every field is set, by its descriptor.
fn full_message(message: &prost_types::DescriptorProto, issuer_fields: usize) -> Vec<u8> {
    use prost_types::field_descriptor_proto::{Label, Type};
    let mut bytes = Vec::new();
    for field in &message.field {
        let number = u32::try_from(field.number()).unwrap();
        let is_map = field.r#type() == Type::Message;
        let count = if field.label() == Label::Repeated && !is_map { 2 } else { 1 };
        if count > 1 && matches!(field.r#type(), Type::Uint32 | Type::Uint64) {
            prost::encoding::uint32::encode_packed(number, &[number, number + 1], &mut bytes);
            continue;
        }
        for item in 0..count {
            match field.r#type() {
                Type::String => {
                    let text = match field.name() {
                        "environment" => "staging".to_owned(),
                        "status" => "waiting".to_owned(),
                        "permissions" => "GlobalRead".to_owned(),
                        "kind" if message.name() == "ToolPin" => "prompt".to_owned(),
                        name => format!("{}-{item}", name.replace('_', "-")),
                    };
                    prost::encoding::string::encode(number, &text, &mut bytes);
                }
                Type::Bool => prost::encoding::bool::encode(number, &true, &mut bytes),
                Type::Uint32 => prost::encoding::uint32::encode(number, &(number + item), &mut bytes),
                Type::Uint64 => {
                    prost::encoding::uint64::encode(number, &u64::from(number + item), &mut bytes)
                }
                // Its sealed form is among the rows.
                Type::Message if field.type_name().ends_with(".Confidential") => {
                    prost::encoding::bytes::encode(number, &b"\x0a\x04text".to_vec(), &mut bytes);
                }
                Type::Message if field.type_name().ends_with(".TimeWindow") => {
                    prost::encoding::bytes::encode(number, &b"\x0a\x03UTC".to_vec(), &mut bytes);
                }
                Type::Message if field.type_name().ends_with(".Approvers") => {
                    prost::encoding::bytes::encode(number, &b"\x0a\x04lead".to_vec(), &mut bytes);
                }
                Type::Message if field.type_name().ends_with(".Wanted") => {
                    prost::encoding::bytes::encode(number, &b"\x0a\x04role\x12\x04lead".to_vec(), &mut bytes);
                }
                Type::Message if field.type_name().ends_with(".Principal") => {
                    let person = b"\x0a\x04acme\x12\x03ann\x18\x01".to_vec();
                    prost::encoding::bytes::encode(number, &person, &mut bytes);
                }
                Type::Message => {
                    let name = field.type_name().rsplit('.').next().unwrap();
                    let entry = message.nested_type.iter().find(|nested| nested.name() == name).cloned();
                    let mut nested = entry.unwrap_or_else(|| self::message("only1mcp.model.v1", name));
                    if name == "Issuer" {
                        nested.field.truncate(issuer_fields);
                    }
                    let content = full_message(&nested, issuer_fields);
                    prost::encoding::bytes::encode(number, &content, &mut bytes);
                }
                other => panic!("{}: extend this test by {other:?}", field.name()),
            }
        }
    }
    bytes
}

/// Covers the kinds of record that share the table of plain records, so that a new kind needs only its file.
#[test]
fn plain_records_keep_their_bytes() {
    // Their texts are parsed, so tests of their own build them, as `row.KIND.v1.hex`.
    let typed = [
        "inspection_rule",
        "inspection_exemption",
        "checker",
        "network_rule",
        "data_declaration",
        "agreement",
        "tool_label",
        "exposure",
        "recording_rule",
        "lease",
    ];
    let mut kinds = message("only1mcp.model.v1", "PlainRecord").field;
    kinds.retain(|kind| !typed.contains(&kind.name()));
    // The number of fields of each earlier form.
    let earlier = |kind: &str| match kind {
        "access_offer" => vec![9, 10],
        "alert" => vec![17, 18],
        "approval" => vec![15],
        "attribution" => vec![6],
        "closed_month" => vec![15],
        "credential" => vec![10, 11],
        "login_policy" => vec![13, 16, 17],
        "model_alias" => vec![4],
        "provider" => vec![15, 37, 39],
        "schedule" => vec![22],
        "scim_group" => vec![7],
        "sender" => vec![7],
        "sink" => vec![39],
        "tool_pin" => vec![7],
        _ => Vec::new(),
    };
    let forms = kinds.iter().flat_map(|kind| {
        (1..).zip(earlier(kind.name()).into_iter().chain([usize::MAX])).map(move |form| (kind, form))
    });
    // The second form of an approval has labels; it is `row.flow_approval.v1.hex`.
    let forms = forms.filter(|(kind, (version, _))| (kind.name(), *version) != ("approval", 2));
    for (kind, (version, fields)) in forms {
        let name = kind.type_name().rsplit('.').next().unwrap();
        let (mut record, mut row) = (Vec::new(), Vec::new());
        let number = u32::try_from(kind.number()).unwrap();
        let mut form = message("only1mcp.model.v1", name);
        form.field.truncate(fields);
        // A group's lists are stored in its role and in grants.
        form.field.retain(|field| name != "Group" || !field.type_name().ends_with(".TextList"));
        let content = full_message(&form, if fields == usize::MAX { fields } else { 7 });
        prost::encoding::bytes::encode(number, &content, &mut record);
        prost::encoding::uint64::encode(1, &7, &mut row);
        prost::encoding::bytes::encode(2, &record, &mut row);
        let mut bytes = Vec::new();
        prost::encoding::bytes::encode(112, &row, &mut bytes);
        let stored = golden(format!("record.{}.v{version}.hex", kind.name()), &bytes);
        let row = decode_row(Table::PlainRecords, &stored).unwrap();
        assert_eq!(encode_row(&row), stored, "every field of {name} is read and written");
    }
}
