//! Sample data: seventy days of calls by five people, with their cost records, audit events and grants.

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::audit::{AuditEvent, EventActor, EventKind, EventOutcome, EventResource, Severity};
use only1mcp_domain::cost::{Cost, CostCharge, CostKind, CostPosition, CostRecord, PricedLine};
use only1mcp_domain::ids::{
    AuditIndex, CallId, GrantId, NodeId, PriceId, PrincipalId, ProjectId, RoleId, TenantId, UpstreamId,
};
use only1mcp_domain::ledger::{AccountKey, LimitId};
use only1mcp_domain::model::{Grant, Measure};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter;
use only1mcp_domain::time::{DAY_MS, TimestampMs};

/// Thursday, 2027-01-14, 13:20:30.5 UTC.
pub const NOW_MS: u64 = 1_799_932_830_500;
pub const DAYS: u64 = 70;
const PEOPLE: [&str; 5] = ["ann", "bob", "cem", "dee", "eva"];

pub fn tenant() -> TenantId {
    TenantId::new("acme").unwrap()
}

/// Returns cost records at even intervals up to now, except for a gap of some days. Every fiftieth is a correction.
pub fn costs(count: u64) -> Vec<CostRecord> {
    let mut records: Vec<CostRecord> = Vec::new();
    for number in 1..=count {
        let at = NOW_MS - (count - number) * (DAYS * DAY_MS / count + 7);
        if (50..55).contains(&((NOW_MS - at) / DAY_MS)) {
            continue;
        }
        let record = call(number, TimestampMs(at));
        records.push(match records.len().checked_sub(30).filter(|_| number % 50 == 1) {
            Some(earlier) => correction(record, &records[earlier]),
            None => record,
        });
    }
    records
}

fn call(number: u64, at: TimestampMs) -> CostRecord {
    let mixed = number.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 20;
    let pick = |shift: u64, texts: &[&'static str]| texts[(mixed >> shift) as usize % texts.len()];
    let line = |meter, units: u64, price: i128| PricedLine {
        meter,
        units,
        price: Some(PriceId::new("price").unwrap()),
        price_version: 1,
        exchange_version: 0,
        pico_usd: PicoUsd(i128::from(units) * price),
        exchange: None,
    };
    let cost = Cost {
        caller_tenant: tenant(),
        principal: PrincipalId::new(pick(0, &PEOPLE)).unwrap(),
        project: ProjectId::new(pick(5, &["alpha", "alpha", "beta", ""])).ok(),
        cost_center: pick(9, &["research", "sales", ""]).into(),
        team: pick(25, &["search", "ads"]).into(),
        kind: ItemKind::Tool,
        item: pick(13, &["llm__ask", "llm__embed"]).into(),
        upstream: UpstreamId::new("llm").unwrap(),
        provider: "maker".into(),
        model: pick(17, &["large", "small"]).into(),
        model_answered: String::new(),
        metering: None,
        lines: vec![
            line(Meter::UncachedInput, mixed % 1_000, 2_500_001),
            line(Meter::CacheRead, mixed % 300, 250_003),
            line(Meter::Output, mixed % 700, 10_000_007),
            line(Meter::Call, 1, 1_000_000_000),
        ],
        discounts: Vec::new(),
        tags: [("ticket".to_owned(), pick(21, &["t1", "t2"]).to_owned())].into(),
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
        month: at,
        agent: None,
        agent_session: String::new(),
        key: None,
    };
    CostRecord {
        tenant: tenant(),
        log_time: at,
        audit_index: AuditIndex(number),
        part: 0,
        kind: CostKind::Call,
        node: NodeId(1),
        call: Some(CallId(u128::from(mixed).wrapping_mul(u128::MAX / 12_345).to_le_bytes())),
        observed_at: at,
        cost: Some(Box::new(cost)),
        charges: Vec::new(),
        corrects: None,
        adjustment: None,
    }
}

fn correction(record: CostRecord, original: &CostRecord) -> CostRecord {
    let account = AccountKey {
        tenant: tenant(),
        limit: LimitId::TenantCost,
        subject: "".into(),
        start: record.log_time,
    };
    let charge = CostCharge { account, measure: Some(Measure::Cost), amount: -original.amount().unwrap().0 };
    let corrects = Some(CostPosition::of(original));
    CostRecord {
        kind: CostKind::Correction,
        call: None,
        cost: None,
        charges: vec![charge],
        corrects,
        ..record
    }
}

/// Returns one event of the call that a cost record is about. Embeddings count as health data.
pub fn event(record: &CostRecord, kind: EventKind) -> Option<AuditEvent> {
    let cost = record.cost.as_ref()?;
    let resource_kind = if cost.item == "llm__embed" { "phi_data" } else { "tool" };
    let role_path = if cost.model == "large" { "developer > viewer" } else { "analyst" };
    Some(AuditEvent {
        kind,
        severity: Severity::Info,
        tenant: tenant(),
        actor: EventActor { tenant: "acme".into(), id: cost.principal.to_string(), via: "session".into() },
        impersonator: None,
        action: "tools/call".into(),
        resource: EventResource { kind: resource_kind.into(), id: cost.item.clone() },
        outcome: EventOutcome::Success,
        reason: String::new(),
        call: record.call,
        decision: None,
        revision: None,
        node: record.node,
        observed_at: record.log_time,
        log_time: record.log_time,
        request_id: String::new(),
        session_id: String::new(),
        ip_address: Some([192, 0, 2, 1].into()),
        user_agent: String::new(),
        geo_location: None,
        before_state: None,
        after_state: None,
        diff: None,
        details: vec![("role_path".into(), role_path.into())],
        personal: Vec::new(),
        signature: None,
    })
}

/// Everybody is a developer. One grant is repeated, one is never used, and one has expired.
pub fn grants() -> Vec<Grant> {
    let further = [
        ("ann", "developer", None),
        ("ann", "analyst", None),
        ("bob", "auditor", None),
        ("cem", "analyst", Some(1)),
    ];
    let all = PEOPLE.map(|person| (person, "developer", None)).into_iter().chain(further);
    let grants = all.enumerate().map(|(number, (person, role, expires_ms))| Grant {
        tenant: tenant(),
        id: GrantId::new(format!("g{number}")).unwrap(),
        principal: PrincipalId::new(person).unwrap(),
        role: RoleId::new(role).unwrap(),
        projects: Vec::new(),
        conditions: Default::default(),
        waive_mfa: false,
        starts_at: None,
        expires_at: expires_ms.map(TimestampMs),
        approves: None,
        created_at: TimestampMs(0),
        created_by: "root".into(),
    });
    grants.collect()
}
