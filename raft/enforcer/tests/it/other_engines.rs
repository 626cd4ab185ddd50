//! Wrong decisions that other engines have made by keeping answers, each tried on the routes that a node keeps.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_cluster::{CallFacts, CallerInfo, Identity};
use only1mcp_domain::State;
use only1mcp_domain::activity::{ItemKind, Record};
use only1mcp_domain::decide::{Hints, Reason};
use only1mcp_domain::ids::{Digest, GrantId, PrincipalId, RecordId, TenantId, UpstreamId};
use only1mcp_domain::model::{ArgumentCondition, CallConditions, Constraints, VirtualServer};
use only1mcp_enforcer::{ClusterPort as _, CompiledRoute, RouteKey};
use tokio::time::Instant;

use crate::world::{NOW, TOOL, World, acme, grant};

fn route(world: &World, facts: &CallFacts<'_>, item: &str) -> Arc<CompiledRoute> {
    world.enforcer.view().route(RouteKey::new(&facts.caller, &UpstreamId::new("demo").unwrap(), item))
}

/// All calls have the same digest, so that it cannot stand in for their arguments.
async fn call(world: &World, route: &CompiledRoute, facts: &CallFacts<'_>) -> Result<(), Reason> {
    let deadline = Instant::now() + Duration::from_secs(2);
    let admitted = world.enforcer.admit_on(route, facts, ItemKind::Tool, Digest([5; 32]), deadline).await;
    admitted.map(drop).map_err(|refused| refused.reason)
}

/// openfga/openfga#1058: a check gets the kept answer of an earlier one with another context.
#[tokio::test(start_paused = true)]
async fn answer_is_not_kept_for_a_call_with_another_context() {
    let (desk, max) = (RecordId::new("desk").unwrap(), Some("100".to_owned()));
    let small = ArgumentCondition { pointer: "/amount".to_owned(), max, ..ArgumentCondition::default() };
    let calls = CallConditions {
        servers: vec![desk.clone()],
        read_only: Some(true),
        arguments: vec![small],
        ..Default::default()
    };
    let ip_allowlist = Some(vec!["10.0.0.0/8".parse().unwrap()]);
    let constraints = Constraints { ip_allowlist, calls: calls.shared(), ..Constraints::default() };
    let world = World::new(|state| grant(state, "a", constraints)).await;
    let server = Some(Arc::new(VirtualServer::of_upstream(acme(), desk)));
    let caller = CallerInfo { ip: "10.1.2.3".parse().ok(), server, ..World::caller() };
    let by = |caller| CallFacts {
        hints: Some(Hints::READING),
        arguments: Some(r#"{"amount":100}"#.into()),
        ..CallFacts::owning(caller)
    };
    let good = by(caller.clone());
    let known = route(&world, &good, TOOL);
    for (other, reason) in [
        (
            CallFacts { arguments: Some(r#"{"amount":101}"#.into()), ..good.clone() },
            Reason::ArgumentNotAllowed,
        ),
        (CallFacts { arguments: Some("{}".into()), ..good.clone() }, Reason::ArgumentMissing),
        (CallFacts { arguments: None, ..good.clone() }, Reason::ArgumentMissing),
        (by(CallerInfo { ip: "192.0.2.1".parse().ok(), ..caller.clone() }), Reason::IpNotAllowed),
        (by(CallerInfo { server: None, ..caller.clone() }), Reason::ServerNotAllowed),
        (CallFacts { hints: Some(Hints::UNSTATED), ..good.clone() }, Reason::AnnotationNotAllowed),
        (CallFacts { hints: None, ..good.clone() }, Reason::AnnotationNotAllowed),
    ] {
        assert!(Arc::ptr_eq(&known, &route(&world, &other, TOOL)));
        assert_eq!(call(&world, &known, &other).await, Err(reason));
        assert_eq!(call(&world, &known, &good).await, Ok(()));
    }
}

/// No record changes when a grant starts or ends.
#[tokio::test(start_paused = true)]
async fn answer_is_not_kept_past_the_start_or_the_end_of_a_grant() {
    let for_a_while = |state: &mut State| {
        grant(state, "a", Constraints::default());
        let grant = &mut state.grants.get_mut(&(acme(), GrantId::new("a").unwrap())).unwrap().value;
        (grant.starts_at, grant.expires_at) = (Some(NOW.plus_ms(10_000)), Some(NOW.plus_ms(20_000)));
    };
    let (world, facts) = (World::new(for_a_while).await, World::facts());
    let known = route(&world, &facts, TOOL);
    for expected in [Err(Reason::GrantNotStarted), Ok(()), Err(Reason::GrantExpired)] {
        assert!(Arc::ptr_eq(&known, &route(&world, &facts, TOOL)));
        assert_eq!(call(&world, &known, &facts).await, expected);
        tokio::time::sleep(Duration::from_secs(13)).await;
    }
}

/// apache/casbin-Casbin.NET#330: the parts of a request are joined into one key, which another request has too.
#[tokio::test(start_paused = true)]
async fn requests_that_join_to_the_same_text_have_routes_of_their_own() {
    let world = World::new(|state| grant(state, "a", Constraints::default())).await;
    let ann = World::facts();
    let (tenant, principal) = (TenantId::new("acmea").unwrap(), PrincipalId::new("nn").unwrap());
    let identity = Identity { tenant, principal, ..World::caller().identity };
    let other = CallFacts::owning(CallerInfo { identity, ..World::caller() });
    let known = route(&world, &ann, TOOL);
    assert_eq!(call(&world, &known, &ann).await, Ok(()));
    assert_eq!(call(&world, &route(&world, &other, TOOL), &other).await, Err(Reason::TenantUnknown));
    assert_eq!(
        call(&world, &known, &other).await,
        Err(Reason::BrokenRule),
        "not even if it is handed that route"
    );
}

/// coder/coder#11840: an evaluation is cancelled, and its error is kept as the answer.
#[tokio::test(start_paused = true)]
async fn call_that_was_given_up_is_no_refusal_of_the_next() {
    let (world, facts) =
        (World::new(|state| grant(state, "a", Constraints::default())).await, World::facts());
    let known = route(&world, &facts, TOOL);
    world.hold_disk();
    let given_up = tokio::time::timeout(Duration::from_millis(100), call(&world, &known, &facts)).await;
    assert!(given_up.is_err() && world.waiting_for_disk() > 0);
    world.release_disk();
    assert_eq!(call(&world, &known, &facts).await, Ok(()));
    tokio::time::sleep(Duration::from_secs(5)).await;
    world.enforcer.wait_view(world.cluster.state().last_applied).await;
    let records = world.cluster.records.lock();
    assert!(records.iter().any(|record| matches!(record, Record::Admission(_))));
    let by_policy =
        |record: &Record| matches!(record, Record::Refusal(refusal) if refusal.reason != Reason::Withdrawn);
    assert!(!records.iter().any(by_policy), "{records:?}");
}
