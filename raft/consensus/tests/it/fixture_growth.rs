//! Adds to the fixture what feature levels 19 and 20 introduced: swept and kept records, and lists beyond their earlier bound.

use std::sync::Arc;

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite, Via};
use only1mcp_domain::ids::{DiscountId, RecordId, RuleId, TenantId};
use only1mcp_domain::limits::{EARLIER_LONG_LIST_MAX, RELEASE_36};
use only1mcp_domain::model::{AnyRecord, DenyRule, VirtualServer};
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{CommitmentDiscount, Currency, Discount, DiscountKind, ExchangeRate, Validity};
use only1mcp_domain::time::TimestampMs;

use crate::world::World;

pub async fn add(world: &mut World) {
    let (tenant, state) = (TenantId::system(), world.handle(1).state());
    let currency = Currency::parse("CHF").unwrap();
    let rate =
        |ms| ExchangeRate { currency, usd_per_unit: Exact::ONE, valid_from: TimestampMs(ms), version: 0 };
    let deny = state.denies[&(tenant.clone(), RuleId::new("private").unwrap())].value.clone();
    let expired = DenyRule { id: RuleId::new("expired").unwrap(), expires_at: Some(TimestampMs(1)), ..deny };
    let server = VirtualServer {
        upstream: String::new(),
        items: (0..=EARLIER_LONG_LIST_MAX).map(|number| format!("files__{number}")).collect(),
        ..VirtualServer::of_upstream(tenant, RecordId::new("wide").unwrap())
    };
    let discount = |ms: u64| {
        let kind = DiscountKind::Commitment(CommitmentDiscount { factor: Exact::ONE });
        let id = DiscountId::new(format!("from-{ms}")).unwrap();
        Arc::new(Discount {
            id,
            tenant: TenantId::system(),
            kind,
            valid_from: TimestampMs(ms),
            version: 0,
            provider: String::new(),
            validity: Default::default(),
        })
        .into()
    };
    let records: [AnyRecord; 8] = [
        rate(1).into(),
        rate(2).into(),
        rate(3).into(),
        expired.into(),
        server.into(),
        discount(1),
        discount(2),
        discount(3),
    ];
    let put = |record| RecordChange {
        write: RecordWrite::Put { record: Box::new(record), if_revision: None },
        signature: None,
    };
    let changes = Changes { source: None, take_over: false, list: records.map(put).into() };
    world.command(1, Command::Change(changes), Via::ApiKey).await;
    let after = world.handle(1).state();
    let kept_rates = if state.feature_level() >= RELEASE_36 { 3 } else { 2 };
    assert_eq!((after.rates.len(), after.denies.len()), (state.rates.len() + kept_rates, state.denies.len()));
    assert_eq!(after.discounts.len(), state.discounts.len() + 3);
    if state.feature_level() >= RELEASE_36 {
        let AnyRecord::Discount(first) = discount(1) else { panic!("it is a discount") };
        let validity = Validity { until: Some(TimestampMs(9)), is_dated: Some(true) };
        let later = Discount {
            valid_from: TimestampMs(5),
            validity,
            provider: "maker".into(),
            ..Discount::clone(&first)
        };
        let changes = Changes { source: None, take_over: false, list: vec![put(Arc::new(later).into())] };
        world.command(1, Command::Change(changes), Via::ApiKey).await;
        assert_eq!(world.handle(1).state().discounts.len(), after.discounts.len() + 1);
    }
}
