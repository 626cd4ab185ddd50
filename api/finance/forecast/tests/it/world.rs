//! Cost records and stored totals in memory.

use std::collections::BTreeMap;

use only1mcp_domain::State;
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::cost::{Cost, CostKind, CostPosition, CostRecord, PricedLine};
use only1mcp_domain::ids::{AuditIndex, NodeId, PrincipalId, TenantId, UpstreamId};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};
use only1mcp_totals::{CostHistory, Source, TotalsError, TotalsKey};
use parking_lot::Mutex;

pub const USD: i128 = 1_000_000_000_000;
/// 2027-03-01, a Monday.
const MONDAY: u64 = 20_878 * DAY_MS;

/// Returns an hour of a day, counted from [`MONDAY`].
pub fn at(day: u64, hour: u64) -> TimestampMs {
    TimestampMs(MONDAY + day * DAY_MS + hour * HOUR_MS)
}

pub fn is_weekend(day: u64) -> bool {
    day % 7 >= 5
}

pub struct World {
    pub state: State,
    pub tenant: TenantId,
    records: BTreeMap<CostPosition, CostRecord>,
    stored: Mutex<BTreeMap<TotalsKey, Vec<u8>>>,
}

impl Source for World {
    type Error = TotalsError;

    async fn records(
        &self,
        _: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> Result<Vec<CostRecord>, TotalsError> {
        let later = self.records.range(from..).map(|(_, record)| record);
        Ok(later.take_while(|record| record.log_time < to).take(limit).cloned().collect())
    }

    async fn load(&self, key: TotalsKey) -> Result<Option<Vec<u8>>, TotalsError> {
        Ok(self.stored.lock().get(&key).cloned())
    }

    async fn save(&self, key: TotalsKey, payload: Vec<u8>) -> Result<(), TotalsError> {
        self.stored.lock().insert(key, payload);
        Ok(())
    }
}

impl World {
    pub fn new(now: TimestampMs) -> Self {
        let mut state = State::default();
        (state.log_time, state.chain.index) = (now, AuditIndex(u64::MAX));
        let (records, stored) = Default::default();
        Self { state, tenant: TenantId::new("acme").unwrap(), records, stored }
    }

    pub fn costs(&self) -> CostHistory<'_, Self> {
        CostHistory::new(self, &self.state, &self.tenant)
    }

    /// Adds a call at 09:00 of a day. `who` is `TEAM/PRINCIPAL`.
    pub fn spend(&mut self, day: u64, who: &str, tool: &str, usd: i128) -> &mut CostRecord {
        let (team, principal) = who.split_once('/').unwrap();
        let line = PricedLine {
            meter: Meter::Call,
            units: 1,
            price: None,
            price_version: 0,
            exchange_version: 0,
            pico_usd: PicoUsd(usd * USD),
            exchange: None,
        };
        let cost = Cost {
            caller_tenant: self.tenant.clone(),
            principal: PrincipalId::new(principal).unwrap(),
            project: None,
            cost_center: String::new(),
            team: team.to_owned(),
            kind: ItemKind::Tool,
            item: tool.to_owned(),
            upstream: UpstreamId::new("demo").unwrap(),
            provider: String::new(),
            model: String::new(),
            model_answered: String::new(),
            metering: None,
            lines: vec![line],
            discounts: Vec::new(),
            held: PicoUsd::ZERO,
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
            tags: BTreeMap::new(),
            agent: None,
            agent_session: String::new(),
            key: None,
        };
        let record = CostRecord {
            tenant: self.tenant.clone(),
            log_time: at(day, 9),
            audit_index: AuditIndex(self.records.len() as u64 + 1),
            part: 0,
            kind: CostKind::Call,
            node: NodeId(1),
            call: None,
            observed_at: at(day, 9),
            cost: Some(Box::new(cost)),
            charges: Vec::new(),
            corrects: None,
            adjustment: None,
        };
        self.records.entry(CostPosition::of(&record)).or_insert(record)
    }
}
