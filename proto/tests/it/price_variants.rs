//! The stored form of price variants and of the service that a cost names, which feature level 32 adds.

use only1mcp_domain::activity::{Completion, Record};
use only1mcp_domain::cost::Cost;
use only1mcp_domain::price::{Meter, PriceEntry, PriceVariant, ServiceMode, TokenLimits};
use only1mcp_proto::codec::{decode_records, encode_records};
use only1mcp_proto::model;
use only1mcp_test_support::golden::golden;
use prost::Message as _;

use crate::random::Gen;

#[test]
fn variants_and_service_keep_their_bytes() {
    let (mut g, service) = (Gen::full(), ServiceMode::new(Some("priority"), Some("fast"), Some("us")));
    let variant = PriceVariant {
        input_above: 7,
        service: service.clone(),
        lines: g.price().lines,
        factor: Some(2_u64.into()),
    };
    let price = PriceEntry {
        variants: vec![variant],
        token_limits: TokenLimits { context: 9, output: 8 },
        free: vec![Meter::CacheWrite1h, Meter::Search],
        ..g.price()
    };
    let stored = golden("price.variants.v1.hex", &model::PriceEntry::from(&price).encode_to_vec());
    assert_eq!(PriceEntry::try_from(model::PriceEntry::decode(&stored[..]).unwrap()).unwrap(), price);
    let cost = Some(Box::new(Cost { service, ..g.cost() }));
    let records = [Record::Completion(Completion { cost, ..g.completion() })];
    let stored = golden("record.cost_service.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}
