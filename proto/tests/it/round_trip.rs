//! Tests that decoding returns the encoded value, for every kind of value and over many seeds.

use std::collections::BTreeSet;

use only1mcp_domain::activity::{Completion, Record};
use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::model::Upstream;
use only1mcp_domain::tokens::{DeliveredKind, DeliveredTokens, TokenEstimate};
use only1mcp_proto::codec::{
    append_origin, decode_entry, decode_outcome, decode_records, decode_row, encode_batch_entry,
    encode_entry, encode_outcome, encode_records, encode_row,
};
use only1mcp_proto::{log, model};
use prost::Message as _;

use crate::descriptors::{first_field, oneof_fields};
use crate::random::Gen;

const SEEDS: u64 = 400;

fn generators() -> impl Iterator<Item = Gen> {
    std::iter::once(Gen::full()).chain((0..SEEDS).map(Gen::random))
}

#[test]
fn entries_survive_a_round_trip() {
    check_entries(generators().take(80));
}

#[test]
fn extended_entries_survive_a_round_trip() {
    check_entries(generators());
}

fn check_entries(generators: impl Iterator<Item = Gen>) {
    for mut g in generators {
        for entry in g.entries() {
            let bytes = encode_entry(&entry);
            assert_eq!(decode_entry(&bytes).unwrap(), entry);
            assert_eq!(encode_entry(&entry.clone()), bytes, "equal values, equal bytes");
            let mut emptied = entry.clone();
            if let Command::Activity(batch) = &mut emptied.command {
                let journaled = encode_records(&std::mem::take(&mut batch.records));
                assert_eq!(encode_batch_entry(&emptied, journaled.into()), bytes);
            }
            let Some(origin) = &entry.origin else { continue };
            let mut proposed = encode_entry(&Entry { origin: None, ..entry.clone() });
            append_origin(&mut proposed, origin);
            assert_eq!(proposed, bytes, "the origin is the last field");
        }
    }
}

#[test]
fn extended_rows_survive_a_round_trip() {
    for mut g in generators() {
        for row in g.rows() {
            let table = row.key().table().unwrap();
            assert_eq!(decode_row(table, &encode_row(&row)).unwrap(), row);
        }
    }
}

#[test]
fn priorities_and_measures_survive_a_round_trip() {
    use only1mcp_domain::ledger::{Account, Waiter};
    use only1mcp_domain::model::Measure;
    use only1mcp_domain::row::RowValue;

    let mut g = Gen::full();
    let account = Account { measure: Some(Measure::Tokens), ..g.account() };
    for row in [
        RowValue::Account { key: g.account_key(), account },
        RowValue::Waiter { place: (1, 2), waiter: Waiter { low_priority: true, ..g.waiter() } },
    ] {
        assert_eq!(decode_row(row.key().table().unwrap(), &encode_row(&row)).unwrap(), row);
    }
}

#[test]
fn records_survive_a_round_trip() {
    for mut g in generators() {
        let records = g.records();
        assert_eq!(decode_records(&encode_records(&records)).unwrap(), records);
    }
    assert_eq!(decode_records(&encode_records(&[])).unwrap(), Vec::new());
}

#[test]
fn records_are_written_as_the_generated_types_write_them() {
    for mut g in generators() {
        let records = g.records();
        let generated = log::Records { records: records.iter().map(Into::into).collect() };
        assert_eq!(encode_records(&records), generated.encode_to_vec());
    }
}

/// All nodes must read the same calls from an entry, whatever their version.
#[test]
fn damaged_calls_are_read_as_the_generated_types_read_them() {
    let generated = |bytes: &[u8]| -> Option<Vec<Record>> {
        log::Records::decode(bytes).ok()?.records.into_iter().map(|record| record.try_into().ok()).collect()
    };
    let is_call = |record: &Record| matches!(record, Record::Admission(_) | Record::Completion(_));
    let (mut accepted, mut refused) = (0, 0);
    for record in generators().take(3).flat_map(|mut g| g.records()).filter(is_call) {
        let bytes = encode_records(&[record]);
        // A key of another field, another wire type, a longer varint, and a default value.
        let edits =
            (0..bytes.len().min(600)).flat_map(|at| [0x08, 0x02, 0x80, bytes[at]].map(|mask| (at, mask)));
        for (at, mask) in edits {
            let mut damaged = bytes.clone();
            damaged[at] ^= mask;
            let read = decode_records(&damaged).ok();
            assert_eq!(read, generated(&damaged), "byte {at} of {damaged:02x?}");
            *if read.is_some() { &mut accepted } else { &mut refused } += 1;
        }
    }
    assert!(accepted > 1_000 && refused > 1_000, "{accepted} accepted, {refused} refused");
}

#[test]
fn outcomes_survive_a_round_trip() {
    for mut g in generators() {
        let rejections = g.rejections().into_iter().map(Err);
        for outcome in g.outcomes().into_iter().chain(rejections.collect::<Vec<_>>()) {
            assert_eq!(decode_outcome(&encode_outcome(&outcome)).unwrap(), outcome);
        }
    }
}

/// No row or entry contains these messages of the API.
#[test]
fn readable_events_survive_a_round_trip() {
    for mut g in generators() {
        let event = g.audit_event();
        assert_eq!(AuditEvent::try_from(model::AuditEvent::from(&event)).unwrap(), event);
    }
}

#[test]
fn redacted_upstreams_get_their_secrets_back() {
    for mut g in generators() {
        let stored = g.upstream();
        let mut shown = model::Upstream::redacted(&stored);
        shown.fill_secrets_from(&stored);
        assert_eq!(Upstream::try_from(shown).unwrap(), stored);
    }
}

fn counted_completion(g: &mut Gen) -> Completion {
    Completion { tokens: Some(TokenEstimate { arguments: g.number(), result: g.number() }), ..g.completion() }
}

fn delivered_tokens(g: &mut Gen) -> Record {
    Record::Delivered(Box::new(DeliveredTokens {
        caller: g.admission().caller,
        kind: g.pick(&[DeliveredKind::Definitions, DeliveredKind::TaskResult]),
        items: g.list(|g| (g.text(), g.number())),
        settlement: counted_completion(g),
    }))
}

#[test]
fn estimated_tokens() {
    for mut g in generators() {
        let records = [Record::Completion(counted_completion(&mut g)), delivered_tokens(&mut g)];
        assert_eq!(decode_records(&encode_records(&records)).unwrap(), records);
    }
}

/// The generators produce every kind that `log.proto`, `outcomes.proto` and `rows.proto` declare, so that the tests above
/// cover all of them.
#[test]
fn every_kind_is_generated() {
    let mut g = Gen::full();
    let declared = |name| oneof_fields(name).into_keys().collect::<BTreeSet<u32>>();
    let first = |bytes: Vec<u8>| first_field(&bytes);
    let encoded = |command: &_| prost::Message::encode_to_vec(&log::Command::from(command));
    let commands = g.entries().iter().map(|entry| first(encoded(&entry.command))).collect();
    assert_eq!(declared("Command"), commands);
    let rows = g.rows().iter().map(|row| first(encode_row(row))).collect();
    assert_eq!(declared("Row"), rows);
    let record = |record: &_| first(prost::Message::encode_to_vec(&log::Record::from(record)));
    let later = [Record::Alone { journaled: true }, delivered_tokens(&mut g)];
    assert_eq!(declared("Record"), g.records().iter().chain(&later).map(record).collect());
    let rejection = |rejection: &_| first(prost::Message::encode_to_vec(&log::Rejection::from(rejection)));
    assert_eq!(declared("Rejection"), g.rejections().iter().map(rejection).collect());
    let mut outcomes = g.outcomes();
    outcomes.extend(g.rejections().into_iter().take(1).map(Err));
    assert_eq!(declared("Outcome"), outcomes.iter().map(|outcome| first(encode_outcome(outcome))).collect());
}
