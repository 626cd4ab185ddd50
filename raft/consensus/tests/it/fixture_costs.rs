//! Adds to the fixture what feature level 30 introduced: a tenant's calendar and token counting, an imported price,
//! estimated tokens, a budget that counts earlier usage, and a correction in bulk.

use only1mcp_consensus::Handle;
use only1mcp_domain::activity::{Batch, Completion, Record};
use only1mcp_domain::command::{Command, RecordCommand, Via};
use only1mcp_domain::cost::{
    Adjustment, AdjustmentKind, CorrectCosts, Correction, CostBasis, CostPosition, CostRecord,
};
use only1mcp_domain::ids::{AuditIndex, BudgetId, CallId, Digest, NodeId, PriceId, TenantId};
use only1mcp_domain::ledger::{EarlierUsage, OpeningBalances, Period};
use only1mcp_domain::model::{Budget, Glob};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::{Currency, Meter, PriceEntry, PriceSubject};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::tokens::{DELIVERED_ACTION, DeliveredKind, DeliveredTokens, TokenEstimate};

use crate::fixture_compliance::activity;
use crate::spender::read_costs;
use crate::world::{START_MS, World};

const NODE: NodeId = NodeId(1);
const ALWAYS: Period = Period { start: TimestampMs(0), end: TimestampMs(u64::MAX) };

fn acme() -> TenantId {
    TenantId::new("acme").unwrap()
}

fn budget(handle: &Handle, id: &str) -> Budget {
    handle.state().budgets[&(acme(), BudgetId::new(id).unwrap())].value.clone()
}

fn refund() -> Adjustment {
    Adjustment {
        amount: PicoUsd(-4),
        tokens: -3,
        calls: -1,
        ..Adjustment::new(AdjustmentKind::Refund, CostBasis::Hold)
    }
}

async fn costs(handle: &Handle) -> Vec<CostRecord> {
    read_costs(handle, &acme(), ALWAYS.start, ALWAYS.end).await.unwrap()
}

pub async fn add(world: &mut World) {
    let handle = world.handle(1);
    let mut tenant = handle.state().tenants[&acme()].value.clone();
    (tenant.count_tokens, tenant.fiscal_year_start) = (Some(true), Some(4));
    tenant.reporting_zone = Some("Europe/Berlin".into());
    let price = PriceEntry {
        id: PriceId::new("imported").unwrap(),
        tenant: acme(),
        subject: PriceSubject::Tool(Glob::new("wiki__*").unwrap()),
        currency: Currency::USD,
        valid_from: TimestampMs(START_MS),
        version: 0,
        lines: Vec::new(),
        free: vec![Meter::Call],
        variants: Vec::new(),
        token_limits: Default::default(),
        imported: false,
        validity: Default::default(),
    };
    let (id, earlier) = (BudgetId::new("late").unwrap(), Some(EarlierUsage::requested(ALWAYS)));
    let late = Budget { id: id.clone(), earlier, ..budget(&handle, "money") };
    for command in [
        RecordCommand::UpdateTenant { tenant: Box::new(tenant), if_revision: None },
        RecordCommand::ImportPrice { price: Box::new(price), if_revision: None },
        RecordCommand::PutBudget { budget: Box::new(late), if_revision: None },
    ] {
        world.command(1, Command::Record(command), Via::ApiKey).await;
    }
    let earlier = budget(&handle, "late").earlier.unwrap();
    let balances = OpeningBalances {
        tenant: acme(),
        budget: id,
        earlier,
        balances: vec![("".into(), 9)],
        is_last: true,
        shares: Vec::new(),
    };
    world.command(1, Command::PostOpeningBalances(Box::new(balances)), Via::Node(NODE)).await;
    let record = CostPosition::of(&costs(&handle).await[0]);
    let corrections = CorrectCosts {
        tenant: acme(),
        if_revision: handle.state().corrections_revision(&acme()),
        corrections: vec![Correction { record, adjustment: refund(), charges: Vec::new() }],
        reason: "Sample data".into(),
    };
    world.command(1, Command::CorrectCosts(Box::new(corrections)), Via::ApiKey).await;
    add_tokens(world).await;
}

async fn add_tokens(world: &mut World) {
    let state = world.handle(1).state();
    let (mut caller, mut completion) = (None, None);
    for record in activity(&state) {
        match record {
            Record::Admission(admission) => caller = Some(admission.caller),
            Record::Completion(old) => completion = Some(old),
            _ => {}
        }
    }
    let tokens = Some(TokenEstimate { arguments: 12, result: 345 });
    let completion = Completion { call: CallId([0x30; 16]), tokens, data: None, ..completion.unwrap() };
    let delivered = DeliveredTokens {
        caller: caller.unwrap(),
        kind: DeliveredKind::Definitions,
        items: vec![("wiki__read".into(), 67)],
        settlement: Completion { call: CallId([0x31; 16]), tokens: None, ..completion.clone() },
    };
    let journal = &state.activity[&NODE];
    let batch = Batch {
        node: NODE,
        incarnation: journal.incarnation,
        sequence: journal.last_sequence + 1,
        digest: Digest([0x30; 32]),
        records: vec![Record::Completion(completion), Record::Delivered(Box::new(delivered))],
    };
    world.command(1, Command::Activity(batch), Via::Node(NODE)).await;
}

/// Checks that the node has what [`add`] stored.
pub async fn assert_present(handle: &Handle) {
    let tenant = handle.state().tenants[&acme()].value.clone();
    assert_eq!((tenant.count_tokens, tenant.fiscal_year_start), (Some(true), Some(4)));
    assert_eq!(tenant.reporting_zone.as_deref(), Some("Europe/Berlin"));
    assert!(budget(handle, "late").earlier.unwrap().is_counted);
    let costs = costs(handle).await;
    assert!(costs.iter().any(CostRecord::is_opening_balance));
    assert!(costs.iter().any(|record| record.adjustment.as_deref() == Some(&refund())));
    let trail = handle.audit_events(AuditIndex(1), 1_000).unwrap();
    let events: Vec<_> =
        trail.iter().filter_map(|event| only1mcp_domain::audit::decode(&event.bytes).ok()).collect();
    assert!(events.iter().any(|event| event.action == DELIVERED_ACTION));
    assert!(
        events
            .iter()
            .flat_map(|event| &event.details)
            .any(|(name, value)| name == "result_tokens" && value == "345")
    );
}
