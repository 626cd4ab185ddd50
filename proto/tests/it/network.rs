//! The stored form of a network rule, which feature level 23 adds.

use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::NetworkRule;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_proto::codec::{decode_row, encode_row};
use only1mcp_test_support::golden::golden;

#[test]
fn network_rule_keeps_its_bytes() {
    let rule = NetworkRule {
        description: "all fields".into(),
        priority: 10,
        observe: true,
        networks: vec!["203.0.113.0/24".parse().unwrap()],
        countries: vec!["KP".into()],
        exempt: vec!["2001:db8::/32".parse().unwrap()],
        block: true,
        limits: vec!["100/minute".parse().unwrap(), "1000/hour".parse().unwrap()],
        unauthenticated_only: true,
        delay_above: "100/second".parse().ok(),
        refuse_above: "500/second".parse().ok(),
        close_above: "1000/second".parse().ok(),
        connection_rate: "9/day".parse().ok(),
        connections_max: 100,
        requests_per_connection_max: 1_000,
        syn_cookies: true,
        ..NetworkRule::new(RecordId::new("edge").unwrap())
    };
    let row = RowValue::from(Versioned { revision: 7, value: rule });
    let stored = golden("row.network_rule.v1.hex", &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}
