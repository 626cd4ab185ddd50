//! What `apply` demands of the commands that close a month, whichever node proposes them.

use only1mcp_domain::Rejection;
use only1mcp_domain::audit::{DropRule, RetentionClass};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::{AuditIndex, Digest, NodeId, RecordId, TenantId};
use only1mcp_domain::limits::{
    CLOSED_MONTHS_PER_TENANT_MAX, EVENT_STATE_BYTES_MAX, STATEMENT_PART_BYTES_MAX, STATEMENT_PARTS_MAX,
    STATEMENTS_PER_MONTH_MAX,
};
use only1mcp_domain::model::{CloseMonth, ClosedMonth, IssuedStatement, JobId, PayloadDrop};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use crate::budgets::by_node;
use crate::costs::DAY_MS;
use crate::memory::NOW_MS;
use crate::statements::{DECEMBER, close, world};
use crate::world::{World, code};

fn acme() -> TenantId {
    TenantId::new("acme").unwrap()
}

/// Issues the first of two statements, of a month that is one millisecond long.
fn first_part(id: &str, starts_at_ms: u64) -> CloseMonth {
    let [currency, usd_per_unit, markup_percent, cost_usd, total, issued_usd] =
        ["USD", "1", "0", "0.000000000002", "0.00", ""].map(str::to_owned);
    let month = ClosedMonth {
        tenant: acme(),
        id: RecordId::new(id).unwrap(),
        starts_at_ms,
        ends_at_ms: starts_at_ms + 1,
        closed_at_ms: NOW_MS,
        currency,
        usd_per_unit,
        markup_percent,
        cost_usd,
        total,
        statements: 2,
        issued_usd,
        part_starts: Vec::new(),
        part_sizes: Vec::new(),
        template_events: 0,
        corrections_through: 0,
    };
    let statements = vec![IssuedStatement { cost: 1, content: "{}".into() }];
    CloseMonth { month, issued_before: 0, template: String::new(), statements }
}

fn apply(
    world: &World,
    mut command: CloseMonth,
    change: impl FnOnce(&mut CloseMonth),
) -> Result<(), Rejection> {
    change(&mut command);
    let before = world.memory.state();
    let outcome = world.memory.apply(&by_node(Command::CloseMonth(Box::new(command)))).outcome;
    if outcome.is_err() {
        let after = world.memory.state();
        assert_eq!(
            (&before.plain, before.chain.index.0 + 1),
            (&after.plain, after.chain.index.0),
            "only the refusal is recorded"
        );
    }
    outcome.map(drop)
}

#[tokio::test]
async fn a_node_closes_no_month_beyond_the_horizon() {
    let world = world(&[]).await;
    let observed_at = TimestampMs(NOW_MS + 90 * DAY_MS);
    world.memory.apply(&Entry { observed_at, ..by_node(Command::Tick { node: NodeId(1) }) }).outcome.unwrap();
    let refusal = apply(&world, first_part("2027-02", NOW_MS + 30 * DAY_MS), |_| ()).unwrap_err();
    assert!(refusal.to_string().contains("clock confirm"), "{refusal}");
    apply(&world, first_part("2026-12", DECEMBER), |_| ()).unwrap();
}

#[tokio::test]
async fn statements_must_add_up_and_months_must_follow_one_another() {
    let world = world(&[]).await;
    let refusal =
        |command, change: fn(&mut CloseMonth)| apply(&world, command, change).unwrap_err().to_string();
    let first = || first_part("2026-01", DECEMBER);
    let second = || CloseMonth { issued_before: 1, ..first() };
    assert!(refusal(first_part("2027-01", NOW_MS), |_| ()).contains("has not ended"));
    assert!(refusal(second(), |_| ()).contains("issued_before"));
    assert!(refusal(first(), |command| command.statements.clear()).contains("are none"));
    assert!(
        refusal(first(), |command| command.statements[0].content = "x".repeat(EVENT_STATE_BYTES_MAX + 1))
            .contains("bytes")
    );
    apply(&world, first(), |command| command.statements[0].content = "x".repeat(EVENT_STATE_BYTES_MAX))
        .unwrap();
    assert!(matches!(apply(&world, first(), |_| ()), Err(Rejection::AlreadyExists { .. })));
    assert!(refusal(first_part("2026-02", DECEMBER + 1), |_| ()).contains("does not follow"));
    assert!(refusal(second(), |command| command.month.markup_percent = "5".into()).contains("other terms"));
    assert!(refusal(second(), |command| command.statements[0].cost = 2).contains("do not add up"));
    apply(&world, second(), |_| ()).unwrap();
    for (id, start) in [("2026-02", DECEMBER), ("2026-02", DECEMBER + 2), ("2025-12", DECEMBER + 1)] {
        assert!(refusal(first_part(id, start), |_| ()).contains("does not follow"), "{id} {start}");
    }
    apply(&world, first_part("2026-02", DECEMBER + 1), |_| ()).unwrap();
}

#[tokio::test]
async fn statements_and_parts_of_a_month_are_bounded() {
    const {
        assert!(
            STATEMENT_PART_BYTES_MAX / EVENT_STATE_BYTES_MAX * STATEMENT_PARTS_MAX
                >= STATEMENTS_PER_MONTH_MAX
        )
    };
    let world = world(&[]).await;
    let part = |issued_before: usize, statements: usize| {
        let command = CloseMonth { issued_before: issued_before as u32, ..first_part("2026-01", DECEMBER) };
        apply(&world, command, |command| command.month.statements = statements as u32)
    };
    assert!(matches!(part(0, STATEMENTS_PER_MONTH_MAX + 1), Err(Rejection::LimitReached { .. })));
    (0..STATEMENT_PARTS_MAX).for_each(|issued| part(issued, STATEMENTS_PER_MONTH_MAX).unwrap());
    assert!(matches!(
        part(STATEMENT_PARTS_MAX, STATEMENTS_PER_MONTH_MAX),
        Err(Rejection::LimitReached { .. })
    ));
}

#[tokio::test]
async fn closed_month_cannot_be_deleted_and_ends_with_its_retention() {
    let world = world(&[]).await;
    close(&world, "2026-10").await.unwrap();
    let name =
        Some(pb::RecordName { kind: "closed_month".into(), tenant: "acme".into(), name: "2026-10".into() });
    let refused =
        world.records(&world.root_key).delete_record(pb::DeleteRecordRequest { options: None, name }).await;
    assert!(refused.unwrap_err().message().contains("cannot be reopened"));

    world.confirm_clock();
    let end = NOW_MS + u64::from(world.memory.state().retention.days.compliance) * DAY_MS;
    for (now, month, kept) in
        [(end - 1, "2026-11", ["2026-10", "2026-11"]), (end, "2026-12", ["2026-11", "2026-12"])]
    {
        let tick = Entry { observed_at: TimestampMs(now), ..by_node(Command::Tick { node: NodeId(1) }) };
        world.memory.apply(&tick).outcome.unwrap();
        close(&world, month).await.unwrap();
        let (state, tenant) = (world.memory.state(), acme());
        assert_eq!(state.closed_months(&tenant).map(|month| month.id.as_str()).collect::<Vec<_>>(), kept);
    }
}

#[tokio::test]
async fn extended_closed_months_of_a_tenant_are_bounded() {
    let world = world(&[]).await;
    let close_month = |number: usize| {
        let command = first_part(&format!("month-{number:04}"), DECEMBER + number as u64);
        apply(&world, command, |command| (command.month.statements, command.statements[0].cost) = (1, 2))
    };
    (0..CLOSED_MONTHS_PER_TENANT_MAX).for_each(|number| close_month(number).unwrap());
    assert!(matches!(close_month(CLOSED_MONTHS_PER_TENANT_MAX), Err(Rejection::LimitReached { .. })));
}

#[tokio::test]
async fn statements_whose_payloads_were_dropped_have_expired() {
    let world = world(&["research"]).await;
    assert_eq!(close(&world, "2026-12").await.unwrap().1.len(), 1);
    let node = NodeId(1);
    let assign = by_node(Command::AssignJob { job: JobId::Retention, node, after: 0 });
    world.memory.apply(&assign).outcome.unwrap();
    let state = world.memory.state();
    let drop = PayloadDrop {
        first: AuditIndex(1),
        last: state.chain.index,
        number: 1,
        from: Digest([1; 32]),
        address: Digest([2; 32]),
        bytes: 1,
        rule: DropRule { classes: vec![RetentionClass::Compliance], ..DropRule::default() },
        newest: TimestampMs(0),
        dropped: 1,
        digest: Digest([3; 32]),
        costs: None,
    };
    let fence = state.singleton_jobs[&JobId::Retention].assigned_at;
    crate::retention::drop_payloads(&world, fence, drop);
    assert_eq!(code(&close(&world, "2026-12").await.unwrap_err()), "MONTH_EXPIRED");
}

#[tokio::test]
async fn closing_needs_the_permission_to_view_costs_too() {
    let world = world(&[]).await;
    let role = only1mcp_proto::model::Role {
        tenant: "acme".into(),
        id: "closer".into(),
        name: "closer".into(),
        permissions: vec!["CostBudgetSet".into()],
        ..Default::default()
    };
    let put = pb::PutRoleRequest { role: Some(role), ..Default::default() };
    world.roles(&world.root_key).put_role(put).await.unwrap();
    world.make_principal("acme", "closer").await;
    world.grant("acme", "closer", "closer").await;
    let key = world.make_key("acme", "closer").await;
    let request = pb::CloseMonthRequest { tenant: String::new(), month: "2026-10".into() };
    let mut client = pb::statements_client::StatementsClient::new(world.api(Some(&key)));
    assert_eq!(code(&client.close_month(request).await.unwrap_err()), "NO_PERMISSION");
    assert!(world.memory.state().plain.closed_months.is_empty());
}
