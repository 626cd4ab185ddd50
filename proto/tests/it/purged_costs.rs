//! The stored form of a drop that rewrites a cost file, and exempts tenants by fingerprint. Feature level 26.

use std::sync::Arc;

use only1mcp_domain::audit::DropRule;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::limits::{ROW_BYTES_MAX, TENANTS_MAX};
use only1mcp_domain::model::{AppliedDrop, CostFileRewrite, PayloadDrop};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec::{decode_row, encode_row};
use only1mcp_test_support::golden::golden;

fn row(held_tenants: usize) -> RowValue {
    let drop = PayloadDrop {
        first: AuditIndex(1),
        last: AuditIndex(2),
        number: 1,
        from: Digest([1; 32]),
        address: Digest([2; 32]),
        bytes: 3,
        rule: DropRule {
            held_fingerprints: vec![DropRule::fingerprint("acme"); held_tenants],
            ..DropRule::default()
        },
        newest: TimestampMs(4),
        dropped: 1,
        digest: Digest([3; 32]),
        costs: Some(CostFileRewrite { from: Digest([4; 32]), address: Digest([5; 32]), bytes: 6 }),
    };
    RowValue::Dropped(Arc::new(AppliedDrop { drop, record: AuditIndex(7) }))
}

#[test]
fn drop_keeps_its_bytes_and_has_room_for_all_tenants() {
    let stored = golden("row.dropped_costs.v1.hex", &encode_row(&row(2)));
    assert_eq!(decode_row(row(2).key().table().unwrap(), &stored).unwrap(), row(2));
    assert!(encode_row(&row(TENANTS_MAX)).len() + 4_096 < ROW_BYTES_MAX);
}
