//! The stored forms of attributions, teams and spike alerts, which feature level 20 adds.

use only1mcp_domain::activity::{Admission, Completion, Record};
use only1mcp_domain::cost::{Cost, CostOwner};
use only1mcp_domain::model::{Alert, AlertSource, AnyRecord, Attribution};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_proto::codec::{decode_records, decode_row, encode_records, encode_row};

use crate::golden_file::golden;
use crate::random::Gen;

#[test]
fn attributions_and_spike_alerts_keep_their_bytes() {
    let mut g = Gen::full();
    let attribution = Attribution {
        tenant: g.tenant_id(),
        id: g.record_id(),
        cost_center: "4711".into(),
        team: "search".into(),
        cost_center_attribute: "unit".into(),
        team_attribute: "department".into(),
    };
    let alert =
        Alert { increase_min: "2.5".into(), ..Alert::new(g.tenant_id(), g.record_id(), AlertSource::Spike) };
    let records: [(_, AnyRecord); 2] = [("attribution", attribution.into()), ("spike_alert", alert.into())];
    for (name, value) in records {
        let row = RowValue::Record(Versioned { revision: 7, value });
        let stored = golden(format!("row.{name}.v1.hex"), &encode_row(&row));
        assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
    }
}

#[test]
fn owner_of_a_call_keeps_its_bytes() {
    let mut g = Gen::full();
    let owner = Some(CostOwner { cost_center: "4711".into(), team: "search".into() }.into());
    let cost = Some(Box::new(Cost { team: "search".into(), ..g.cost() }));
    let records = [
        Record::Admission(Box::new(Admission { owner, ..g.admission() })),
        Record::Completion(Completion { cost, ..g.completion() }),
    ];
    let stored = golden("record.cost_owner.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}
