//! The stored forms of the horizon and of rewinds (feature level 27).

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::model::{ClockAdjustment, ClockRewind, ClockState, Rewinds};
use only1mcp_domain::row::{HeadRow, RowValue};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec::{decode_row, encode_row};
use only1mcp_test_support::golden::golden;

use crate::random::Gen;

impl Gen {
    pub fn clock_entries(&self) -> [Entry; 3] {
        let mut separate = self.separate(278);
        [
            ClockAdjustment::Confirm { until: separate.time() },
            ClockAdjustment::Return,
            ClockAdjustment::Repair,
        ]
        .map(|adjustment| separate.entry(Command::AdjustClock(adjustment)))
    }
}

#[test]
fn head_with_clock_keeps_its_bytes() {
    let row = RowValue::Head(HeadRow {
        chain_index: 1,
        chain_hash: Digest([2; 32]),
        log_time: TimestampMs(3),
        policy_revision: 4,
        last_applied: 5,
        clock: ClockState {
            unconfirmed_ms: 6,
            reversible_ms: 7,
            jumped_to: TimestampMs(8),
            confirmed_until: TimestampMs(9),
            rewinds: Rewinds(
                [ClockRewind { index: AuditIndex(10), from: TimestampMs(12), to: TimestampMs(11) }].into(),
            ),
        },
    });
    let stored = golden("row.head_with_clock.v1.hex", &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}
