//! First prices of calls that had none, and months that are not closed in time.

use only1mcp_domain::State;
use only1mcp_domain::activity::{Completion, ItemKind};
use only1mcp_domain::cost::{CostRecord, PricedLine};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::FEATURE_LEVEL_DEFAULTS;
use only1mcp_domain::price::Meter;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::Measure;
use pb::CostDimension::{Basis, Day, Model, Month, Principal};
use pb::CostRepair::{Refund, Reprice, Restore};

use crate::cost_repair_world::{Books, USD, budget, call};
use crate::costs::DAY_MS;
use crate::memory::NOW_MS;
use crate::retention::set_level;
use crate::statements::{DECEMBER, close};
use crate::{costs, samples};

const CENT: i128 = USD / 100;

/// A price of `maker/big` without a start. Calls have ten units of each meter.
fn price(tenant: &str, lines: &[(&str, &str)]) -> pb::Price {
    let line = |&(meter, price): &(&str, &str)| pb::PriceLine {
        meter: meter.into(),
        price: price.into(),
        ..Default::default()
    };
    pb::Price {
        subject: Some(pb::price::Subject::Model(pb::ModelName {
            provider: "maker".into(),
            model: "big".into(),
        })),
        lines: lines.iter().map(line).collect(),
        ..samples::price(tenant, "big")
    }
}

async fn books_at_level_37() -> Books {
    let books = Books::new().await;
    set_level(&books.0, FEATURE_LEVEL_DEFAULTS);
    books
}

fn request_to_model(principal: &str) -> Completion {
    let mut call = call(principal, 0, &[]);
    let cost = call.cost.as_mut().unwrap();
    (cost.kind, cost.metering) = (ItemKind::Model, None);
    call
}

impl Books {
    async fn put(&self, price: pb::Price) {
        let request = pb::PutPriceRequest { price: Some(price), ..Default::default() };
        self.0.prices(&self.0.root_key).put_price(request).await.unwrap();
    }

    /// Moves log time ahead, so that the next price is a version of its own.
    fn pass_a_second(&self) {
        self.0.memory.change(|state, _| state.log_time.0 += 1_000);
    }

    fn unpriced_call_at(&self, ms: u64) {
        let (log_time, observed_at, charges) = (TimestampMs(ms), TimestampMs(ms), Vec::new());
        let cost = request_to_model("ann").cost;
        self.0.memory.put_cost(CostRecord {
            part: u32::try_from(ms / DAY_MS).unwrap(),
            log_time,
            observed_at,
            charges,
            cost,
            ..costs::call(1, 0, "ann", "a__b", 0)
        });
    }

    /// Runs the tasks of a new leader until `holds`.
    async fn lead_until(&self, holds: impl Fn(&State) -> bool) {
        let ports = &self.0.ports;
        let tasks = [
            tokio::spawn(only1mcp_admin::keep_costs_current(ports.clone())),
            tokio::spawn(only1mcp_admin::count_earlier_usage(ports.clone())),
        ];
        let mut applied = ports.cluster.applied();
        while !holds(&self.0.memory.state()) {
            applied.changed().await.unwrap();
        }
        tasks.iter().for_each(|task| task.abort());
    }

    async fn lead_until_corrected(&self) {
        let before = self.events("cost.correct");
        self.lead_until(|_| self.events("cost.correct") > before).await;
    }

    /// Returns the cost and the unpriced calls of each group since `from_ms`.
    async fn rows(&self, by: pb::CostDimension, from_ms: u64, to_ms: u64) -> Vec<String> {
        let request = pb::ReportCostsRequest { from_ms, to_ms, by: by.into(), ..Default::default() };
        let groups = costs::report(&self.0, request).await.unwrap().groups;
        groups.iter().map(|group| format!("{} with {} unpriced", group.cost, group.unpriced_calls)).collect()
    }
}

#[tokio::test]
async fn first_price_counts_each_call_once_in_old_and_new_budgets() {
    let books = books_at_level_37().await;
    books.set(pb::Budget { soft: true, ..budget("old", Measure::Cost) }).await.unwrap();
    books.end(request_to_model("ann"));
    books.end(call("bob", 0, &[]));
    books.end(call("bob", 2, &[("old", 2 * USD)]));
    let with_earlier = |id| pb::Budget { count_earlier: true, ..budget(id, Measure::Cost) };
    books.pass_a_second();
    books.put(price("system", &[("output", "0.001")])).await;
    books.pass_a_second();
    books.put(price("system", &[("output", "0.005")])).await;
    books.set(with_earlier("meanwhile")).await.unwrap();
    books.lead_until_corrected().await;
    assert_eq!(books.shares(Principal, "").await, ["bob reported 2 2.01", "ann reported 1 0.01"]);

    // This call was in flight. Another leader counts it, and none of the others again.
    books.end(request_to_model("ann"));
    books.lead_until_corrected().await;
    books.set(with_earlier("later")).await.unwrap();
    books.lead_until(|state| state.counting_budgets().next().is_none()).await;
    assert_eq!(books.shares(Model, "").await, ["maker/big reported 4 2.03"]);
    assert_eq!(["old", "meanwhile", "later"].map(|id| books.posted(id)), [203 * CENT; 3]);

    let of_ann = [(Principal, "ann")];
    assert_eq!(books.repair(Reprice, &of_ann).await, "0 by 0, 2 unchanged");
    assert_eq!(books.repair(Restore, &of_ann).await, "0 by 0, 2 unchanged");
    assert_eq!(books.repair(Refund, &of_ann).await, "2 by -0.02");
    assert_eq!(books.repair(Restore, &of_ann).await, "2 by 0.02");
    let delete =
        pb::DeletePriceRequest { tenant: "system".into(), price: "big".into(), ..Default::default() };
    books.pass_a_second();
    books.0.prices(&books.0.root_key).delete_price(delete).await.unwrap();
    assert_eq!(books.repair(Reprice, &of_ann).await, "0 by 0, 2 unchanged");
}

#[tokio::test]
async fn call_that_ends_long_after_the_price_is_counted_by_the_same_leader() {
    let books = books_at_level_37().await;
    books.end(request_to_model("ann"));
    books.put(price("acme", &[("output", "0.001")])).await;
    let mut applied = books.0.ports.cluster.applied();
    let task = tokio::spawn(only1mcp_admin::keep_costs_current(books.0.ports.clone()));
    for batches in [1, 2] {
        while books.events("cost.correct") < batches {
            applied.changed().await.unwrap();
        }
        books.end(request_to_model("bob"));
    }
    task.abort();
    assert_eq!(books.total("").await, ("0.02".into(), 1));
}

#[tokio::test]
async fn added_rate_leaves_the_priced_usage_alone() {
    let books = books_at_level_37().await;
    books.put(pb::Price { valid_from_ms: Some(1), ..price("acme", &[("output", "0.001")]) }).await;
    let state = books.0.memory.state();
    let stored = &state.prices.values().find(|price| price.value.id.as_str() == "big").unwrap().value;
    let mut partial = request_to_model("ann");
    let lines = &mut partial.cost.as_mut().unwrap().lines;
    lines.push(PricedLine { meter: Meter::Search, ..lines[0].clone() });
    (lines[0].price, lines[0].price_version, lines[0].pico_usd.0) =
        (Some(stored.id.clone()), stored.version, CENT);
    books.end(partial);
    books.pass_a_second();
    books.put(price("acme", &[("output", "0.002"), ("search", "0.01")])).await;
    books.lead_until_corrected().await;
    assert_eq!(books.total("").await, ("0.11".into(), 0));
    let (from_ms, to_ms) = (NOW_MS, NOW_MS + DAY_MS);
    let by_basis = pb::ReportCostsRequest { from_ms, to_ms, by: Basis.into(), ..Default::default() };
    for group in costs::report(&books.0, by_basis).await.unwrap().groups {
        let units: u64 = group.units.iter().map(|of| of.units).sum();
        assert_eq!(units, if group.key == "reported" { 20 } else { 0 }, "{}", group.key);
    }
    assert_eq!(books.repair(Reprice, &[]).await, "0 by 0, 1 unchanged");
}

#[tokio::test]
async fn first_exchange_rate_and_first_price_of_a_tool_count() {
    let books = books_at_level_37().await;
    let put_rate = async |usd: &str, valid_from_ms| {
        let rate =
            pb::ExchangeRate { currency: "EUR".into(), usd_per_unit: usd.into(), valid_from_ms, version: 0 };
        let request = pb::PutExchangeRateRequest { options: None, rate: Some(rate) };
        books.0.prices(&books.0.root_key).put_exchange_rate(request).await.unwrap();
    };
    put_rate("3", Some(NOW_MS + DAY_MS)).await;
    books.end(call("ann", 0, &[]));
    books.pass_a_second();
    let subject = Some(pb::price::Subject::Tools("llm__*".into()));
    books.put(pb::Price { subject, currency: "EUR".into(), ..price("acme", &[("output", "0.001")]) }).await;
    assert_eq!(books.repair(Reprice, &[]).await, "0 by 0, 1 no_price");
    books.pass_a_second();
    put_rate("2", None).await;
    books.lead_until_corrected().await;
    assert_eq!(books.total("").await, ("0.02".into(), 0));
}

#[tokio::test]
async fn chosen_start_is_respected_and_repricing_counts_too() {
    let books = books_at_level_37().await;
    books.end(request_to_model("ann"));
    books.pass_a_second();
    books.put(pb::Price { valid_from_ms: Some(NOW_MS + 1), ..price("acme", &[("output", "0.001")]) }).await;
    books.put(price("acme", &[("output", "0.002")])).await;
    assert_eq!(books.repair(Reprice, &[]).await, "0 by 0, 1 no_price");

    let books = books_at_level_37().await;
    books.end(request_to_model("ann"));
    books.pass_a_second();
    books.put(price("acme", &[("output", "0.002")])).await;
    assert_eq!(books.repair(Reprice, &[]).await, "1 by 0.02");
}

#[tokio::test]
async fn first_price_counts_on_the_day_of_its_call_unless_that_month_is_closed() {
    let books = books_at_level_37().await;
    let (november, january, end) = (DECEMBER - 30 * DAY_MS, DECEMBER + 31 * DAY_MS, NOW_MS + DAY_MS);
    for ms in [november, DECEMBER, january + DAY_MS, NOW_MS - DAY_MS] {
        books.unpriced_call_at(ms);
    }
    let closed = close(&books.0, "2026-11").await.unwrap();
    books.put(price("acme", &[("output", "0.001")])).await;
    assert_eq!(
        close(&books.0, "2026-12").await.unwrap().0.cost_usd,
        "0.01",
        "closing counts what is pending"
    );
    let (unpriced, priced) = ("0 with 1 unpriced", "0.01 with 0 unpriced");
    assert_eq!(books.rows(Day, november, end).await, [unpriced, priced, priced, priced]);
    assert_eq!(books.rows(Month, november, end).await, [unpriced, priced, "0.02 with 0 unpriced"]);
    assert_eq!(books.rows(Model, DECEMBER, january).await, [priced]);
    assert_eq!(books.rows(Principal, NOW_MS, end).await, [""; 0]);
    assert_eq!(close(&books.0, "2026-11").await.unwrap(), closed);
}

#[tokio::test]
async fn no_first_price_is_posted_during_an_upgrade() {
    let books = Books::new().await;
    books.unpriced_call_at(DECEMBER);
    books.put(price("acme", &[("output", "0.001")])).await;
    assert_eq!(close(&books.0, "2026-12").await.unwrap().0.cost_usd, "0");
}

#[tokio::test]
async fn month_that_is_not_closed_in_time_keeps_its_records_until_the_leader_closes_it() {
    let (books, acme) = (books_at_level_37().await, TenantId::new("acme").unwrap());
    let september = DECEMBER - 91 * DAY_MS;
    let record = costs::call(1, 0, "ann", "files__read", USD);
    books.0.memory.put_cost(CostRecord { log_time: TimestampMs(september), ..record });
    close(&books.0, "2026-08").await.unwrap();
    books.0.memory.change(|state, _| state.retention.days.costs = 90);
    let expire = async || {
        books.0.audit(&books.0.root_key).run_retention(pb::RunRetentionRequest::default()).await.unwrap();
        books.0.memory.state().costs_expired_before(&acme).0
    };
    assert_eq!(expire().await, 0);
    books.lead_until(|state| state.closed_months(&acme).count() == 3).await;
    assert_eq!(close(&books.0, "2026-09").await.unwrap().0.cost_usd, "1");
    assert_eq!(expire().await, (NOW_MS / DAY_MS - 90) * DAY_MS);
}
