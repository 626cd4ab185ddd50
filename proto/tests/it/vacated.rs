//! The stored forms of an id that lost its holder (feature level 25), and of facts about its logins (26).

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::Subject;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec::{decode_row, encode_row};
use only1mcp_test_support::golden::golden;

#[test]
fn vacated_subject_keeps_its_bytes() {
    let row = RowValue::Subject {
        tenant: TenantId::new("acme").unwrap(),
        principal: PrincipalId::new("ann").unwrap(),
        subject: Subject { vacated_at: Some(TimestampMs(7)), ..Subject::default() },
    };
    let stored = golden("row.vacated_subject.v1.hex", &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}

#[test]
fn subject_with_logins_keeps_its_bytes() {
    let row = RowValue::Subject {
        tenant: TenantId::new("acme").unwrap(),
        principal: PrincipalId::new("ann").unwrap(),
        subject: Subject {
            sessions_ended_at: Some(TimestampMs(7)),
            login_groups: vec![1, 2],
            is_match_unconfirmed: true,
            ..Subject::default()
        },
    };
    let stored = golden("row.subject_logins.v1.hex", &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}

#[test]
fn reused_subject_keeps_its_bytes() {
    let row = RowValue::Subject {
        tenant: TenantId::new("acme").unwrap(),
        principal: PrincipalId::new("ann").unwrap(),
        subject: Subject { earlier_holders: 2, ..Subject::default() },
    };
    let stored = golden("row.reused_subject.v1.hex", &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}
