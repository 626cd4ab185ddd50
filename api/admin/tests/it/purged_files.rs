//! Tests that a purge removes the files that were derived for its tenant, and no others.

use std::collections::BTreeSet;
use std::time::Duration;

use only1mcp_admin::ports::TotalsKey;
use only1mcp_domain::command::{Actor, Command, Entry, Via};
use only1mcp_domain::ids::{NodeId, PrincipalId, TenantId};
use only1mcp_domain::model::TenantStatus;
use only1mcp_proto::admin as pb;

use crate::audit_calls::{Journal, admitted};
use crate::budgets::by_node;
use crate::world::World;

fn purge_acme(world: &World) {
    let tenant = TenantId::new("acme").unwrap();
    let close =
        Command::SetTenantStatus { tenant: tenant.clone(), status: TenantStatus::Closed, if_revision: None };
    for entry in [close, Command::PurgeTenant { tenant }].map(by_node) {
        let principal = PrincipalId::new("root").unwrap();
        let actor = Actor { principal, via: Via::ClientCertificate, ..entry.actor };
        world.memory.apply(&Entry { actor, ..entry }).outcome.unwrap();
    }
}

/// Lets the background tasks run, and returns the files that they leave.
async fn files(world: &World) -> BTreeSet<TotalsKey> {
    tokio::time::pause();
    tokio::time::sleep(Duration::from_mins(3)).await;
    tokio::time::resume();
    world.memory.totals.stored.lock().keys().copied().collect()
}

#[tokio::test]
async fn purge_removes_cost_totals_and_columns() {
    let world = crate::costs::world().await;
    tokio::spawn(only1mcp_admin::maintain_cost_columns(world.ports.clone()));
    tokio::spawn(only1mcp_admin::maintain_cost_totals(world.ports.clone()));
    let before = files(&world).await;
    purge_acme(&world);
    let after = files(&world).await;
    // Other tenants have no records, so only their lists of days may remain.
    let of_days = |keys: &BTreeSet<TotalsKey>| keys.iter().filter(|key| !key.starts_with(&[0xff; 4])).count();
    assert_eq!((of_days(&before), of_days(&after)), (2 * (3 + 2), 0));
}

#[tokio::test]
async fn sql_returns_no_cost_record_of_a_purged_tenant() {
    let world = crate::costs::world().await;
    let count = async || {
        let (query, mut rows) = ("scan cost_records user_id 0 -".to_owned(), 0);
        let request = pb::RunQueryRequest { tenant: "acme".into(), query, ..Default::default() };
        crate::sql::stream(&world, &world.root_key, request, |_| rows += 1).await.unwrap();
        rows
    };
    assert!(count().await > 0);
    // The purge is in the middle of a day.
    let observed_at = world.memory.state().log_time.plus_ms(1_234);
    world.memory.apply(&Entry { observed_at, ..by_node(Command::Tick { node: NodeId(1) }) }).outcome.unwrap();
    purge_acme(&world);
    assert_eq!(count().await, 0);
}

#[tokio::test]
async fn purge_removes_stored_call_summaries_and_the_current_hour() {
    let world = World::new().await;
    let mut journal = Journal::open(&world);
    journal.post(vec![admitted(1, "developer", "files__read")]);
    journal.now_ms += 3_600_000;
    journal.post(vec![admitted(2, "developer", "files__read")]);
    tokio::spawn(only1mcp_admin::maintain_call_summaries(world.ports.clone()));
    let is_stored = |text: &str| {
        let stored = world.memory.totals.stored.lock();
        stored.values().any(|payload| String::from_utf8_lossy(payload).contains(text))
    };
    let before = files(&world).await;
    assert!(is_stored("files__read"));

    purge_acme(&world);
    let observed_at = world.memory.state().log_time.plus_ms(3_600_000);
    world.memory.apply(&Entry { observed_at, ..by_node(Command::Tick { node: NodeId(1) }) }).outcome.unwrap();
    assert_eq!(before.difference(&files(&world).await).count(), 1);
    assert!(!is_stored("files__read") && !is_stored("acme"));
}
