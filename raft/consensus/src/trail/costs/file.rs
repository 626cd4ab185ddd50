//! The payload of a cost file. It depends on the records alone, so every node writes the same file.
//!
//! ```text
//! payload  version u8 (1) | section for each tenant, in the order of their row keys
//! section  length, tenant id | length, records
//! record   length, the record's row (`log.v1.Row`), in the order of time, audit index and part
//! ```
//!
//! Lengths are u32, little-endian.

use only1mcp_domain::cost::CostRecord;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::row::{RowValue, Table};
use only1mcp_proto::codec;

const VERSION: u8 = 1;

fn push_field(out: &mut Vec<u8>, field: &[u8]) {
    out.extend_from_slice(&u32::try_from(field.len()).unwrap_or(u32::MAX).to_le_bytes());
    out.extend_from_slice(field);
}

pub(super) fn take_field<'a>(input: &mut &'a [u8]) -> Result<&'a [u8], String> {
    let split = input
        .split_first_chunk()
        .and_then(|(length, rest)| rest.split_at_checked(usize::try_from(u32::from_le_bytes(*length)).ok()?));
    let (field, rest) = split.ok_or("a field is truncated")?;
    *input = rest;
    Ok(field)
}

/// Encodes records that are in the order of their row keys.
pub(super) fn encode(records: Vec<CostRecord>) -> Vec<u8> {
    let mut out = vec![VERSION];
    let mut section = Vec::new();
    let mut records = records.into_iter().peekable();
    while let Some(record) = records.next() {
        let ends_section = records.peek().is_none_or(|next| next.tenant != record.tenant);
        if ends_section {
            push_field(&mut out, record.tenant.as_str().as_bytes());
        }
        push_field(&mut section, &codec::encode_row(&RowValue::Cost(Box::new(record))));
        if ends_section {
            push_field(&mut out, &section);
            section.clear();
        }
    }
    out
}

/// A tenant's id, and its encoded records.
type Section<'a> = (&'a [u8], &'a [u8]);

pub(super) fn sections(payload: &[u8]) -> Result<Vec<Section<'_>>, String> {
    let Some((&VERSION, mut rest)) = payload.split_first() else {
        return Err("its version is unknown".into());
    };
    let mut out = Vec::new();
    while !rest.is_empty() {
        out.push((take_field(&mut rest)?, take_field(&mut rest)?));
    }
    Ok(out)
}

/// Decodes the records of one tenant, or with `None` those of all.
pub(super) fn decode(payload: &[u8], tenant: Option<&TenantId>) -> Result<Vec<CostRecord>, String> {
    let mut out = Vec::new();
    for (owner, mut section) in sections(payload)? {
        if tenant.is_some_and(|tenant| tenant.as_str().as_bytes() != owner) {
            continue;
        }
        while !section.is_empty() {
            out.push(decode_record(take_field(&mut section)?, owner)?);
        }
    }
    Ok(out)
}

pub(super) fn decode_record(row: &[u8], owner: &[u8]) -> Result<CostRecord, String> {
    match codec::decode_row(Table::Costs, row) {
        Ok(RowValue::Cost(record)) if record.tenant.as_str().as_bytes() == owner => Ok(*record),
        Ok(_) => Err("a record is in another tenant's section".into()),
        Err(error) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::cost::{CostKind, CostPosition};
    use only1mcp_domain::ids::{AuditIndex, NodeId};
    use only1mcp_domain::model::{ClockRewind, Rewinds};
    use only1mcp_domain::time::TimestampMs;

    use super::*;
    use crate::trail::costs::loaded::LoadedFile;

    fn record(tenant: &str, index: u64) -> CostRecord {
        CostRecord {
            tenant: TenantId::new(tenant).unwrap(),
            log_time: TimestampMs(5),
            audit_index: AuditIndex(index),
            part: 0,
            kind: CostKind::Call,
            node: NodeId(1),
            call: None,
            observed_at: TimestampMs(4),
            cost: None,
            charges: Vec::new(),
            corrects: None,
            adjustment: None,
        }
    }

    #[test]
    fn each_tenant_reads_its_own_records() {
        let records = vec![record("a", 1), record("a", 3), record("b", 2)];
        let payload = encode(records.clone());
        assert_eq!(decode(&payload, None).unwrap(), records);
        for (tenant, expected) in [("a", &records[..2]), ("b", &records[2..]), ("c", &[][..])] {
            assert_eq!(decode(&payload, Some(&TenantId::new(tenant).unwrap())).unwrap(), expected);
        }
    }

    #[test]
    fn pages_are_in_the_order_of_events_after_a_rewind() {
        let dated = |(at, index)| CostRecord { log_time: TimestampMs(at), ..record("a", index) };
        let payload = encode([(1, 1), (4, 4), (5, 5), (9, 2)].map(dated).into());
        let rewind = ClockRewind { index: AuditIndex(3), from: TimestampMs(9), to: TimestampMs(4) };
        let file = LoadedFile::new(payload, Rewinds([rewind].into()), AuditIndex(1)..=AuditIndex(5)).unwrap();
        let expected = [(1, 1), (4, 2), (4, 4), (5, 5)].map(dated);
        let page = |first: usize, to, limit| {
            file.page(&expected[0].tenant, CostPosition::of(&expected[first]), TimestampMs(to), limit)
                .unwrap()
        };
        assert_eq!(page(0, 6, 9), expected);
        assert_eq!(page(1, 5, 9), expected[1..3]);
        assert_eq!(page(2, 6, 1), expected[2..3]);
    }

    #[test]
    fn the_layout_is_frozen() {
        let row = codec::encode_row(&RowValue::Cost(Box::new(record("a", 1))));
        let length = u8::try_from(row.len()).unwrap();
        let head = [1, 1, 0, 0, 0, b'a', length + 4, 0, 0, 0, length, 0, 0, 0];
        assert_eq!(encode(vec![record("a", 1)]), [&head[..], &row].concat());
    }

    #[test]
    fn a_truncated_payload_or_a_later_version_is_an_error() {
        let mut payload = encode(vec![record("a", 1)]);
        assert!((2..payload.len()).all(|length| decode(&payload[..length], None).is_err()));
        payload[0] = 2;
        assert_eq!(decode(&payload, None).unwrap_err(), "its version is unknown");
    }
}
