//! A tenant whose calls go through `apply`, for the tests of repairs and of budgets that count earlier usage.

use only1mcp_domain::activity::{Batch, CallOutcome, Completion, Record};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::{CallId, Digest, NodeId, TenantId};
use only1mcp_domain::ledger::{AccountKey, Charge};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::{admin as pb, model as m};
use tonic::Status;

use crate::memory::NOW_MS;
use crate::samples;
use crate::world::World;

pub const USD: i128 = 1_000_000_000_000;
pub const FOREVER: TimestampMs = TimestampMs(u64::MAX);

pub struct Books(pub World);

pub fn account(budget: &str, subject: &str) -> AccountKey {
    let (tenant, limit) = (TenantId::new("acme").unwrap(), format!("budget/{budget}").parse().unwrap());
    AccountKey { tenant, limit, subject: subject.into(), start: TimestampMs(0) }
}

/// A call of `maker/big` with ten output tokens, which took a second. It is unpriced if `usd` is 0.
pub fn call(principal: &str, usd: i128, charges: &[(&str, i128)]) -> Completion {
    let record = crate::costs::call(1, 0, principal, "llm__ask", usd * USD);
    let mut cost = record.cost.unwrap();
    cost.lines[0].price.take_if(|_| usd == 0);
    cost.metering = only1mcp_domain::ids::MeteringId::new("llm").ok();
    let charge = |&(budget, amount): &(&str, i128)| Charge {
        account: account(budget, ""),
        end: FOREVER,
        amount,
        held: false,
        beyond: 0,
    };
    Completion {
        call: CallId([1; 16]),
        tenant: record.tenant,
        outcome: CallOutcome::Success,
        result_digest: Digest::default(),
        result_bytes: 0,
        duration_ms: 1_000,
        observed_at: TimestampMs(NOW_MS),
        charges: charges.iter().map(charge).collect(),
        cost: Some(cost),
        taken_out: Vec::new(),
        tokens: None,
        findings: Vec::new(),
        data: None,
        model: None,
    }
}

/// Like [`call`], for a tool without a metering. A free call has no lines.
pub fn estimated_call(usd: i128, charges: &[(&str, i128)]) -> Completion {
    let mut completion = call("ann", usd, charges);
    let cost = completion.cost.as_mut().unwrap();
    cost.metering = None;
    cost.estimated = true;
    cost.lines.retain(|_| usd > 0);
    completion
}

pub fn budget(id: &str, measure: m::Measure) -> pb::Budget {
    pb::Budget { measure: measure.into(), period: m::PeriodKind::Total.into(), ..samples::budget("acme", id) }
}

pub fn request(action: pb::CostRepair, filter: &[(pb::CostDimension, &str)]) -> pb::RepairCostsRequest {
    let condition = |&(by, value): &(pb::CostDimension, &str)| pb::CostCondition {
        dimension: Some(pb::CostGrouping { by: by.into(), tag: String::new() }),
        value: value.into(),
    };
    pb::RepairCostsRequest {
        action: action.into(),
        from_ms: NOW_MS - 1,
        to_ms: NOW_MS + 60_000,
        filter: filter.iter().map(condition).collect(),
        post: true,
        reason: "mistake".into(),
        ..Default::default()
    }
}

impl Books {
    pub async fn new() -> Self {
        let books = Self(World::new().await);
        assert!(books.apply(Command::OpenIncarnation { node: NodeId(1) }));
        books
    }

    pub fn key(&self) -> &str {
        self.0.key("acme/admin")
    }

    /// Returns whether the command was accepted.
    pub fn apply(&self, command: Command) -> bool {
        self.0.memory.apply(&Entry::of_node(NodeId(1), TimestampMs(NOW_MS), command)).outcome.is_ok()
    }

    pub fn report(&self, record: Record) {
        let (node, journal) = (NodeId(1), self.0.memory.state().activity[&NodeId(1)].clone());
        let (incarnation, sequence) = (journal.incarnation, journal.last_sequence + 1);
        assert!(self.apply(Command::Activity(Batch {
            node,
            incarnation,
            sequence,
            digest: Digest::default(),
            records: vec![record]
        })));
    }

    /// Returns the id of the call's cost record.
    pub fn end(&self, call: Completion) -> String {
        let index = self.0.memory.state().chain.index.0 + 1;
        self.report(Record::Completion(call));
        format!("{}-{index}", self.0.memory.state().log_time.0)
    }

    pub async fn set(&self, budget: pb::Budget) -> Result<(), Status> {
        self.0
            .budgets(self.key())
            .put_budget(pb::PutBudgetRequest { options: None, budget: Some(budget) })
            .await
            .map(drop)
    }

    /// Prices the output tokens of a model. `tiers` are the first unit and the price of each.
    pub async fn price(&self, (id, model): (&str, &str), valid_from_ms: u64, tiers: &[(u64, &str)]) {
        let line = |&(tier_from, price): &(u64, &str)| pb::PriceLine {
            meter: "output".into(),
            tier_from,
            unit: 1,
            price: price.into(),
        };
        let price = pb::Price {
            subject: Some(pb::price::Subject::Model(pb::ModelName {
                provider: "maker".into(),
                model: model.into(),
            })),
            lines: tiers.iter().map(line).collect(),
            valid_from_ms: Some(valid_from_ms),
            ..samples::price("acme", id)
        };
        self.0
            .prices(self.key())
            .put_price(pb::PutPriceRequest {
                price: Some(price),
                allow_unusual_price: true,
                ..Default::default()
            })
            .await
            .unwrap();
    }

    pub async fn send(&self, request: pb::RepairCostsRequest) -> Result<pb::RepairCostsResponse, Status> {
        let mut parts = self.0.costs(self.key()).repair_costs(request).await?.into_inner();
        loop {
            let part = parts.message().await?.unwrap();
            if part.done {
                return Ok(part);
            }
        }
    }

    /// Posts a repair, which must equal its preview. Returns the records, the difference and what was skipped.
    pub async fn repair(&self, action: pb::CostRepair, filter: &[(pb::CostDimension, &str)]) -> String {
        let response = self.send(request(action, filter)).await.unwrap();
        assert_eq!(response.preview, response.posted);
        assert_eq!(self.events("ledger.broken"), 0);
        let posted = response.posted.unwrap();
        let skipped: Vec<_> =
            posted.skipped.iter().map(|one| format!(", {} {}", one.records, one.reason)).collect();
        format!("{} by {}{}", posted.records, posted.difference, skipped.concat())
    }

    pub async fn refund_one(&self, record: &str, usd: &str) -> Result<(), Status> {
        let refund = Some(pb::correct_cost_request::Refund::Amount(usd.into()));
        let request = pb::CorrectCostRequest {
            record: record.into(),
            refund,
            reason: "goodwill".into(),
            ..Default::default()
        };
        self.0.costs(self.key()).correct_cost(request).await.map(drop)
    }

    pub fn events(&self, action: &str) -> usize {
        let events = self.0.memory.events();
        events
            .iter()
            .filter(|event| event.bytes.windows(action.len()).any(|part| part == action.as_bytes()))
            .count()
    }

    pub fn posted(&self, budget: &str) -> i128 {
        self.0.memory.state().ledger.accounts.get(&account(budget, "")).map_or(0, |account| account.posted)
    }

    /// Returns the key of each group of a report with the basis, calls and cost of each share.
    pub async fn shares(&self, by: pb::CostDimension, limit: &str) -> Vec<String> {
        let request = pb::ReportCostsRequest {
            from_ms: NOW_MS - 1,
            to_ms: NOW_MS + 60_000,
            by: by.into(),
            limit: limit.into(),
            ..Default::default()
        };
        let mut all = Vec::new();
        for group in crate::costs::report(&self.0, request).await.unwrap().groups {
            all.extend(
                group.shares.iter().map(|of| format!("{} {} {} {}", group.key, of.basis, of.calls, of.cost)),
            );
        }
        all
    }

    /// Returns the cost in a report, and its unpriced calls.
    pub async fn total(&self, limit: &str) -> (String, u64) {
        let request = pb::ReportCostsRequest {
            from_ms: NOW_MS - 1,
            to_ms: NOW_MS + 60_000,
            limit: limit.into(),
            ..Default::default()
        };
        let total = crate::costs::report(&self.0, request).await.unwrap().total.unwrap();
        (total.cost, total.unpriced_calls)
    }
}
