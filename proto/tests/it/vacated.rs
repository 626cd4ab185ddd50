//! The stored form of an id that lost its holder, which feature level 25 adds.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::Subject;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec::{decode_row, encode_row};

use crate::golden_file::golden;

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
