//! Cost records and stored totals in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;

use futures_util::FutureExt as _;
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::cost::{Cost, CostCharge, CostKind, CostPosition, CostRecord, PricedLine};
use only1mcp_domain::ids::{AuditIndex, NodeId, PriceId, PrincipalId, ProjectId, TenantId, UpstreamId};
use only1mcp_domain::ledger::AccountKey;
use only1mcp_domain::model::Measure;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter;
use only1mcp_domain::state::State;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_totals::{
    Bounds, Breakdown, CostHistory, Listing, Query, ReportCache, Selection, Source, TotalsCursor,
    TotalsError, TotalsKey, first_position,
};
use parking_lot::Mutex;

/// 2027-04-01T00:00:00Z. Europe changes its clocks four days before, and Lord Howe Island three days after.
pub const APRIL: u64 = 20_909 * DAY_MS;

#[derive(PartialEq, Debug)]
pub enum Failure {
    Totals(TotalsError),
    Deadline,
}

impl From<TotalsError> for Failure {
    fn from(error: TotalsError) -> Self {
        Self::Totals(error)
    }
}

pub struct World {
    pub state: State,
    pub bounds: Bounds,
    pub cache: Option<ReportCache>,
    /// In the order of their positions.
    pub records: Vec<CostRecord>,
    pub stored: Mutex<BTreeMap<TotalsKey, Vec<u8>>>,
    pub records_read: AtomicUsize,
    /// Reading fails once `records_read` has reached this.
    pub deadline: usize,
}

impl Source for World {
    type Error = Failure;

    async fn records(
        &self,
        tenant: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> Result<Vec<CostRecord>, Failure> {
        assert!(from.at >= self.state.retention.costs_expired_before, "expired records are not read");
        if self.records_read.load(SeqCst) >= self.deadline {
            return Err(Failure::Deadline);
        }
        let first = self.records.partition_point(|record| CostPosition::of(record) < from);
        let within = self.records[first..].iter().take_while(|record| record.log_time < to);
        let page: Vec<_> = within.filter(|record| record.tenant == *tenant).take(limit).cloned().collect();
        self.records_read.fetch_add(page.len(), SeqCst);
        Ok(page)
    }

    async fn load(&self, key: TotalsKey) -> Result<Option<Vec<u8>>, Failure> {
        Ok(self.stored.lock().get(&key).cloned())
    }

    async fn save(&self, key: TotalsKey, payload: Vec<u8>) -> Result<(), Failure> {
        self.stored.lock().insert(key, payload);
        Ok(())
    }
}

impl World {
    pub fn new(records: Vec<CostRecord>, now: u64) -> Self {
        let bounds = Bounds { hour_records_min: 1, ..Bounds::default() };
        let (state, stored, records_read) = Default::default();
        let mut world =
            Self { state, bounds, cache: None, records, stored, records_read, deadline: usize::MAX };
        world.set_time(now);
        world
    }

    /// Applies all records that were posted up to `now`.
    pub fn set_time(&mut self, now: u64) {
        self.state.log_time = TimestampMs(now);
        let newest = self.records.iter().rfind(|record| record.log_time.0 <= now);
        self.state.chain.index = newest.map_or(AuditIndex(0), |record| record.audit_index);
    }

    fn history<'a>(&'a self, tenant: &'a TenantId) -> CostHistory<'a, Self> {
        let history = CostHistory::new(self, &self.state, tenant).with_bounds(self.bounds);
        match &self.cache {
            Some(cache) => history.with_cache(cache),
            None => history,
        }
    }

    pub fn report_for(&self, tenant: &TenantId, query: &Query<'_>) -> Result<(Listing, u64), Failure> {
        let history = self.history(tenant);
        let report = history.report(query).now_or_never().unwrap()?;
        Ok((report.groups.list(usize::MAX, true)?, report.records))
    }

    /// Returns all groups by key, and the number of records in the period.
    pub fn report(&self, query: &Query<'_>) -> Result<(Listing, u64), Failure> {
        self.report_for(&acme(), query)
    }

    pub fn breakdown(&self, query: &Breakdown<'_>) -> (Listing, u64) {
        let tenant = acme();
        let history = self.history(&tenant);
        let report = history.breakdown(query).now_or_never().unwrap().unwrap();
        (report.groups.list(usize::MAX, true).unwrap(), report.records)
    }

    /// Returns the amounts of the records behind a report, which it reads in pages of three.
    pub fn list(&self, query: &Breakdown<'_>, unpriced_only: bool) -> Vec<i128> {
        let tenant = acme();
        let history = self.history(&tenant);
        let (mut next, mut amounts) = (Some(first_position(query.from)), Vec::new());
        while let Some(from) = next {
            let limit = query.limit.clone();
            let selection = Selection { from, to: query.to, filter: query.filter, limit, unpriced_only };
            let page = history.page(&selection, 3).now_or_never().unwrap().unwrap();
            assert!(page.records.len() <= 3);
            amounts.extend(page.records.iter().map(|(_, amount)| amount.0));
            next = page.next;
        }
        amounts
    }

    /// Builds every day with records, as a node does after a restart.
    pub fn build_ahead(&self) -> Result<(), Failure> {
        let tenant = acme();
        let history = self.history(&tenant);
        let kept = self.state.retention.costs_expired_before..=self.state.log_time;
        let times = self.records.iter().map(|record| record.log_time).filter(|at| kept.contains(at));
        for day in BTreeSet::from_iter(times.map(|at| at.0 / DAY_MS)) {
            let mut cursor = TotalsCursor::new(TimestampMs(day * DAY_MS));
            while history.build_ahead(&mut cursor).now_or_never().unwrap()? {}
        }
        Ok(())
    }

    /// Returns how many records were read since the last call.
    pub fn take_reads(&self) -> usize {
        self.records_read.swap(0, SeqCst)
    }
}

pub fn acme() -> TenantId {
    TenantId::new("acme").unwrap()
}

pub fn charge(limit: &str, measure: Measure, amount: i128) -> CostCharge {
    let account = AccountKey {
        tenant: acme(),
        limit: limit.parse().unwrap(),
        subject: "".into(),
        start: TimestampMs(0),
    };
    CostCharge { account, measure: Some(measure), amount }
}

/// Returns the record of a call. The bits of `seed` choose its attributes, tags, meters and charges.
pub fn call(at: u64, index: u64, mut seed: u64) -> CostRecord {
    let mut pick = |choices: u64| {
        let choice = seed % choices;
        seed /= choices;
        choice as usize
    };
    let pico = [7, 0, 1_000_003, 1 << 70][pick(4)];
    let line = PricedLine {
        meter: [Meter::Output, Meter::Call, Meter::StoredByte][pick(3)],
        units: pick(3) as u64,
        price: (!index.is_multiple_of(3)).then(|| PriceId::new("list").unwrap()),
        price_version: 0,
        exchange_version: 0,
        pico_usd: PicoUsd(pico),
        exchange: None,
    };
    let tags = [("team", pick(4)), ("ticket", pick(16))].into_iter().filter(|(_, value)| *value > 0);
    let cost = Cost {
        caller_tenant: TenantId::new(["acme", "acme", "other"][pick(3)]).unwrap(),
        principal: PrincipalId::new(["ann", "bob", "eve"][pick(3)]).unwrap(),
        project: [None, Some("apollo")][pick(2)].map(|id| ProjectId::new(id).unwrap()),
        cost_center: ["", "4711"][pick(2)].into(),
        team: ["", "search", "ads"][pick(3)].into(),
        kind: [ItemKind::Tool, ItemKind::Prompt][pick(2)],
        item: format!("item-{}", pick(5)),
        upstream: UpstreamId::new(["files", "web"][pick(2)]).unwrap(),
        provider: ["", "maker"][pick(2)].into(),
        model: ["", "big", "small"][pick(3)].into(),
        model_answered: String::new(),
        metering: None,
        lines: vec![line],
        discounts: Vec::new(),
        tags: tags.map(|(key, value)| (key.to_owned(), format!("v{value}"))).collect(),
        held: PicoUsd(pico),
        at_hold: index % 5 == 1,
        estimated: index % 4 == 2,
        delivered: false,
        composite: false,
        parts: Default::default(),
        budget_models: Vec::new(),
        groups: ["", "ml", "ml ops", "ops #1f"].get(index as usize % 5).map(|text| text.parse().unwrap()),
        runs: (0..pico % 3)
            .map(|depth| only1mcp_domain::ids::ApiKeyId::new(format!("r{depth}{}", pico % 2)).unwrap())
            .collect(),
        service: Default::default(),
        month: TimestampMs(0),
        agent: (pico % 3 == 1).then(|| only1mcp_domain::agent::AgentId::named("bot")),
        agent_session: if pico % 5 < 2 { String::new() } else { format!("run-{}", pico % 5) },
        key: None,
    };
    let charges = [
        charge("budget/a", Measure::Cost, pico),
        charge("budget/b", Measure::Cost, pico + 1),
        charge("budget/b", Measure::Cost, 2),
        charge("budget/tokens", Measure::Tokens, 9),
    ];
    CostRecord {
        tenant: acme(),
        log_time: TimestampMs(at),
        audit_index: AuditIndex(index),
        part: 0,
        kind: CostKind::Call,
        node: NodeId(1),
        call: None,
        observed_at: TimestampMs(at),
        cost: Some(Box::new(cost)),
        charges: charges.into_iter().filter(|_| pick(2) == 0).collect(),
        corrects: None,
        adjustment: None,
    }
}
