//! Fills a cluster with priced calls, and reads their cost records back.

use only1mcp_consensus::{Handle, TrailError};
use only1mcp_domain::Outcome;
use only1mcp_domain::activity::{Batch, CallOutcome, Completion, ItemKind, Record};
use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::cost::{Cost, CostPosition, CostRecord, PricedLine};
use only1mcp_domain::ids::{
    AuditIndex, CallId, Digest, Incarnation, NodeId, PrincipalId, TenantId, UpstreamId,
};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter;
use only1mcp_domain::row::Table;
use only1mcp_domain::time::TimestampMs;
use only1mcp_storage::blob::BlobKind;
use only1mcp_storage::{Engine as _, Segments as _};

use crate::world::World;

const NODE: NodeId = NodeId(1);
/// Not a divisor of any segment size, so that batches cross the ends of segments.
const CALLS_PER_BATCH: u64 = 3;
const TENANTS: [&str; 3] = ["acme", "globex", "initech"];

/// Reports calls as node 1. Call `n` costs `n` pico-USD, and belongs to the tenants in turn.
pub struct Spender {
    incarnation: Incarnation,
    batches: u64,
}

fn tenant_of(call: u64) -> TenantId {
    TenantId::new(TENANTS[call as usize % TENANTS.len()]).unwrap()
}

pub fn completion(call: u64, now: TimestampMs) -> Record {
    let line = PricedLine {
        meter: Meter::ALL[0],
        units: 1,
        price: None,
        price_version: 0,
        exchange_version: 0,
        pico_usd: PicoUsd(call.into()),
        exchange: None,
    };
    let cost = Cost {
        caller_tenant: tenant_of(call),
        principal: PrincipalId::new("ann").unwrap(),
        project: None,
        cost_center: String::new(),
        team: String::new(),
        kind: ItemKind::Tool,
        item: "files__read".to_owned(),
        upstream: UpstreamId::new("files").unwrap(),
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
        tags: Default::default(),
        agent: None,
        agent_session: String::new(),
        key: None,
    };
    Record::Completion(Completion {
        call: CallId(u128::from(call).to_be_bytes()),
        tenant: tenant_of(call),
        outcome: CallOutcome::Success,
        result_digest: Digest([1; 32]),
        result_bytes: 7,
        duration_ms: 8,
        observed_at: now,
        charges: Vec::new(),
        cost: Some(Box::new(cost)),
        taken_out: Vec::new(),
        tokens: None,
        findings: Vec::new(),
        data: None,
        model: None,
    })
}

impl Spender {
    pub async fn start(world: &mut World) -> Self {
        let opened = world.command(1, Command::OpenIncarnation { node: NODE }, Via::Node(NODE)).await;
        let Outcome::IncarnationOpened { incarnation, .. } = opened else { panic!("{opened:?}") };
        Self { incarnation, batches: 0 }
    }

    pub fn calls(&self) -> u64 {
        self.batches * CALLS_PER_BATCH
    }

    pub async fn spend(&mut self, world: &mut World, batches: u64) {
        for _ in 0..batches {
            world.now_ms += self.batches % 2;
            let calls = self.calls() + 1..=self.calls() + CALLS_PER_BATCH;
            let records = calls.map(|call| completion(call, TimestampMs(world.now_ms))).collect();
            self.batches += 1;
            let (sequence, digest) = (self.batches, Digest([self.batches as u8; 32]));
            let batch = Batch { node: NODE, incarnation: self.incarnation, sequence, digest, records };
            world.command(1, Command::Activity(batch), Via::Node(NODE)).await;
        }
    }

    /// Checks that the node returns each call's record once, in order, and to its own tenant only.
    pub async fn assert_complete(&self, handle: &Handle) {
        self.assert_complete_from(handle, 1).await;
    }

    pub async fn assert_complete_from(&self, handle: &Handle, first: u64) {
        for tenant in TENANTS.map(|name| TenantId::new(name).unwrap()) {
            let records = read_costs(handle, &tenant, TimestampMs(0), TimestampMs(u64::MAX)).await.unwrap();
            let found: Vec<u64> = records.iter().map(|record| record.amount().unwrap().0 as u64).collect();
            let expected: Vec<u64> =
                (first..=self.calls()).filter(|call| tenant_of(*call) == tenant).collect();
            assert_eq!(found, expected, "{tenant} on node {}", handle.node());
        }
    }
}

/// Reads in small pages, as reports do.
pub async fn read_costs(
    handle: &Handle,
    tenant: &TenantId,
    from: TimestampMs,
    to: TimestampMs,
) -> Result<Vec<CostRecord>, TrailError> {
    let (mut all, mut next) = (Vec::new(), CostPosition { at: from, index: AuditIndex(0), part: 0 });
    loop {
        let page = handle.cost_records(tenant, next, to, 4).await?;
        let is_last = page.len() < 4;
        next = page.last().map_or(next, |last| CostPosition::of(last).following());
        all.extend(page);
        if is_last {
            return Ok(all);
        }
    }
}

/// Returns the number of cost records in a node's row store.
pub fn cost_rows(world: &World, id: u64) -> usize {
    let table = Table::Costs.number();
    world.disks[&id].engine().scan(&[table], &[table + 1], usize::MAX).unwrap().len()
}

/// Returns the addresses of a node's blobs of one kind, or with `None` of its segments.
pub fn files_of_kind(world: &World, id: u64, kind: Option<BlobKind>) -> Vec<Digest> {
    let mut addresses = world.disks[&id].segments().addresses().unwrap();
    addresses.retain(|address| BlobKind::of(address).map(|(kind, _)| kind) == kind);
    addresses
}
