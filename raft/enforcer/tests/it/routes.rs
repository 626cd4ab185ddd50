//! Tests that a compiled route saves look-ups and never decides.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_cluster::{CallFacts, CallerInfo, Identity};
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{Digest, PrincipalId, UpstreamId};
use only1mcp_domain::limits::ROUTES_MAX;
use only1mcp_domain::model::{Constraints, Measure};
use only1mcp_enforcer::{ClusterPort as _, CompiledRoute, RouteKey};
use tokio::time::Instant;

use crate::world::{World, budget, grant};

fn route(world: &World, tool: usize) -> Arc<CompiledRoute> {
    let (upstream, item) = (UpstreamId::new("demo").unwrap(), format!("demo__{tool}"));
    world.enforcer.view().route(RouteKey::new(&World::caller(), &upstream, &item))
}

async fn refusal(world: &World, route: &CompiledRoute, caller: CallerInfo) -> Option<Reason> {
    let facts = CallFacts::of(&caller);
    world.enforcer.wait_view(world.cluster.state().last_applied).await;
    let deadline = Instant::now() + Duration::from_secs(2);
    let admitted = world.enforcer.admit_on(route, &facts, ItemKind::Tool, Digest([5; 32]), deadline).await;
    admitted.err().map(|refused| refused.reason)
}

/// INVARIANT: P1, P4, P7
#[tokio::test(start_paused = true)]
async fn each_call_meets_its_own_context_and_the_newest_records() {
    let world =
        World::new(|state| grant(state, "a", Constraints { mfa_required: true, ..Constraints::default() }))
            .await;
    let known = route(&world, 0);
    assert_eq!(refusal(&world, &known, World::caller()).await, None);
    let one_factor = CallerInfo::new(Identity { mfa: false, ..World::caller().identity });
    assert_eq!(refusal(&world, &known, one_factor).await, Some(Reason::MfaRequired));
    let other =
        CallerInfo::new(Identity { principal: PrincipalId::new("bob").unwrap(), ..World::caller().identity });
    assert_eq!(refusal(&world, &known, other).await, Some(Reason::BrokenRule));
    assert!(Arc::ptr_eq(&known, &route(&world, 0)), "calls alone end no route");
    world.cluster.change(|state| budget(state, "none", Measure::Calls, 0, true));
    assert_eq!(refusal(&world, &known, World::caller()).await, Some(Reason::BudgetExceeded));
    world.cluster.change(|state| state.grants.clear());
    assert_eq!(refusal(&world, &known, World::caller()).await, Some(Reason::NoPermission));
}

#[tokio::test(start_paused = true)]
async fn routes_are_kept_up_to_their_bound() {
    let world = World::new(|_| {}).await;
    let first = route(&world, 0);
    (1..ROUTES_MAX).for_each(|tool| drop(route(&world, tool)));
    assert!(Arc::ptr_eq(&first, &route(&world, 0)));
    assert!(Arc::ptr_eq(&first.upstream, &route(&world, 1).upstream));
    route(&world, ROUTES_MAX);
    assert!(!Arc::ptr_eq(&first, &route(&world, 0)));
}
