//! A tenant's cost records in memory, and the state from which its months are closed.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::FutureExt as _;
use only1mcp_chargeback::{AuditSource, ChargebackError, Closing, Month, Purpose, Statement, Tally, Terms};
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::cost::{Cost, CostCharge, CostKind, CostPosition, CostRecord, PricedLine};
use only1mcp_domain::ids::{
    AuditIndex, NodeId, PriceId, PrincipalId, ProjectId, RecordId, TenantId, UpstreamId,
};
use only1mcp_domain::ledger::{AccountKey, LimitId};
use only1mcp_domain::model::{ClosedMonth, Measure, StatementPolicy};
use only1mcp_domain::money::{Exact, PicoUsd};
use only1mcp_domain::price::{Currency, ExchangeRate, Meter};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_totals::{CostHistory, Source, TotalsError, TotalsKey};
use parking_lot::Mutex;

/// The starts of November and December 2026 and of January 2027, in UTC.
pub const NOVEMBER: u64 = 20_758 * DAY_MS;
pub const DECEMBER: u64 = NOVEMBER + 30 * DAY_MS;
pub const JANUARY: u64 = DECEMBER + 31 * DAY_MS;

#[derive(PartialEq, Debug, thiserror::Error)]
pub enum Failure {
    #[error(transparent)]
    Totals(#[from] TotalsError),
    #[error(transparent)]
    Chargeback(#[from] ChargebackError),
}

#[derive(Default)]
pub struct World {
    pub state: State,
    /// In the order of their times.
    pub records: Vec<CostRecord>,
    /// The earliest time from which records were requested, until a test resets it.
    pub read_from: AtomicU64,
    /// The events with which a restore or a recovery posted a record.
    lost_members: Vec<AuditIndex>,
    /// Whether months are closed with the terms of an older version.
    pub bills_recovery: bool,
    pub shows_basis: bool,
    pub counts_estimates: bool,
    issued_terms: BTreeMap<String, Terms>,
    totals: Mutex<BTreeMap<TotalsKey, Vec<u8>>>,
}

impl Source for World {
    type Error = Failure;

    async fn records(
        &self,
        _: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> Result<Vec<CostRecord>, Failure> {
        self.read_from.fetch_min(from.at.0, Ordering::Relaxed);
        let first = self.records.partition_point(|record| CostPosition::of(record) < from);
        Ok(self.records[first..]
            .iter()
            .take_while(|record| record.log_time < to)
            .take(limit)
            .cloned()
            .collect())
    }

    async fn load(&self, key: TotalsKey) -> Result<Option<Vec<u8>>, Failure> {
        Ok(self.totals.lock().get(&key).cloned())
    }

    async fn save(&self, key: TotalsKey, payload: Vec<u8>) -> Result<(), Failure> {
        self.totals.lock().insert(key, payload);
        Ok(())
    }
}

impl AuditSource for World {
    type Error = Failure;

    async fn action(&self, index: AuditIndex) -> Result<Option<String>, Failure> {
        Ok(Some(if self.lost_members.contains(&index) { "node.lost" } else { "node.remove" }.to_owned()))
    }

    async fn terms(&self, month: &ClosedMonth) -> Result<Option<Terms>, Failure> {
        Ok(self.issued_terms.get(month.id.as_str()).cloned())
    }
}

pub fn acme() -> TenantId {
    TenantId::new("acme").unwrap()
}

pub fn usd(text: &str) -> i128 {
    PicoUsd::parse(text).unwrap().0
}

pub fn month(text: &str) -> Month {
    Month::parse(text).unwrap()
}

pub fn line(meter: Meter, units: u64, price: Option<&str>, pico: i128) -> PricedLine {
    let price = price.map(|id| PriceId::new(id).unwrap());
    PricedLine {
        meter,
        units,
        price,
        price_version: 1,
        exchange_version: 0,
        pico_usd: PicoUsd(pico),
        exchange: None,
    }
}

impl World {
    pub fn new() -> Self {
        let mut world = Self::default();
        world.state.log_time = TimestampMs(JANUARY + DAY_MS);
        world.state.chain.index = AuditIndex(u64::MAX);
        world
    }

    pub fn set_policy(&mut self, zone: &str, currency: &str, markup_percent: &str) {
        let (id, [title, issuer, note, template]) = (RecordId::new("default").unwrap(), Default::default());
        let [zone, currency, markup_percent] = [zone, currency, markup_percent].map(str::to_owned);
        let value = StatementPolicy {
            tenant: acme(),
            id: id.clone(),
            zone,
            currency,
            markup_percent,
            title,
            issuer,
            note,
            template,
        };
        self.state.plain.statement_policies.insert((acme(), id), Versioned { revision: 1, value });
    }

    pub fn set_rate(&mut self, currency: &str, usd_per_unit: &str, from: u64) {
        let (currency, valid_from) = (Currency::parse(currency).unwrap(), TimestampMs(from));
        let value = ExchangeRate {
            currency,
            usd_per_unit: Exact::parse(usd_per_unit).unwrap(),
            valid_from,
            version: 1,
        };
        self.state.rates.insert((currency, valid_from), Versioned { revision: 1, value });
    }

    /// Posts a record without a call, which charges `pico`.
    pub fn post(&mut self, at: u64, kind: CostKind, pico: i128) -> &mut CostRecord {
        let account = AccountKey {
            tenant: acme(),
            limit: LimitId::TenantCost,
            subject: "".into(),
            start: TimestampMs(0),
        };
        self.records.push(CostRecord {
            tenant: acme(),
            log_time: TimestampMs(at),
            audit_index: AuditIndex(self.records.len() as u64 + 1),
            part: 0,
            kind,
            node: NodeId(1),
            call: None,
            observed_at: TimestampMs(at),
            cost: None,
            charges: vec![CostCharge { account, measure: Some(Measure::Cost), amount: pico }],
            corrects: None,
            adjustment: None,
        });
        self.records.last_mut().unwrap()
    }

    /// Posts a member's allowance, as a restore or a recovery does.
    pub fn lose_member(&mut self, at: u64, kind: CostKind, pico: i128) {
        let index = self.post(at, kind, pico).audit_index;
        self.lost_members.push(index);
    }

    pub fn call(&mut self, at: u64, cost_center: &str, project: &str, pico: i128) -> &mut Cost {
        self.post(at, CostKind::Call, pico).cost.insert(Box::new(Cost {
            team: String::new(),
            caller_tenant: acme(),
            principal: PrincipalId::new("person-ann").unwrap(),
            project: ProjectId::new(project).ok(),
            cost_center: cost_center.to_owned(),
            kind: ItemKind::Tool,
            item: "llm__ask".to_owned(),
            upstream: UpstreamId::new("llm").unwrap(),
            provider: "maker".to_owned(),
            model: "big".to_owned(),
            model_answered: String::new(),
            metering: None,
            lines: vec![line(Meter::Output, 10, Some("big"), pico)],
            discounts: Vec::new(),
            held: PicoUsd(pico),
            at_hold: false,
            estimated: false,
            delivered: false,
            composite: false,
            parts: Default::default(),
            budget_models: Vec::new(),
            runs: Vec::new(),
            groups: None,
            service: Default::default(),
            month: TimestampMs(0),
            tags: Default::default(),
            agent: None,
            agent_session: String::new(),
            key: None,
        }))
    }

    /// Refunds `pico` of the record with that place in `records`.
    pub fn correct(&mut self, at: u64, record: usize, pico: i128) {
        let corrects = Some(CostPosition::of(&self.records[record]));
        self.post(at, CostKind::Correction, -pico).corrects = corrects;
    }

    pub fn terms(&self, name: &str) -> Result<Terms, ChargebackError> {
        let mut terms = Terms::new(&self.state, &acme(), month(name), Purpose::Close)?;
        terms.waives_recovery &= !self.bills_recovery;
        // As in the terms of old releases, a correction is billed in the month in which it is posted.
        terms.corrections_through = 0;
        terms.shows_basis = self.shows_basis;
        terms.counts_estimates = self.counts_estimates;
        Ok(terms)
    }

    pub fn closing(&self, name: &str) -> Result<Closing, Failure> {
        let (terms, tenant) = (self.terms(name)?, acme());
        let earlier: Vec<ClosedMonth> = self.state.closed_months(&tenant).cloned().collect();
        let history = CostHistory::new(self, &self.state, &tenant);
        let mut tally = Tally::read(&history, self, &terms, &earlier, &|_| ()).now_or_never().unwrap()?;
        Tally::add_groups(&mut tally, &history, (&self.state, &tenant), &terms).now_or_never().unwrap()?;
        Ok(Closing::new(&tally, &terms, &earlier)?)
    }

    pub fn close(&mut self, name: &str) -> (ClosedMonth, Vec<Statement>) {
        let Closing { month, statements } = self.closing(name).unwrap();
        if let Some(first) = statements.first() {
            self.issued_terms.insert(name.to_owned(), Statement::parse(&first.content).unwrap().terms);
        }
        let value = ClosedMonth { part_sizes: vec![month.statements], ..month.clone() };
        self.state.plain.closed_months.insert((acme(), month.id.clone()), Versioned { revision: 1, value });
        (month, statements.iter().map(|one| Statement::parse(&one.content).unwrap()).collect())
    }
}
