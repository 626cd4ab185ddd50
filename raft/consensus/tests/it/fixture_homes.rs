//! Adds to the fixture what feature level 36 introduced: a stdio upstream with private home directories, a claimed and a
//! deleted one, the tier `unlimited`, and a rule with a group of high-confidence detectors.

use only1mcp_consensus::Handle;
use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::ids::{NodeId, PrincipalId, RecordId, TenantId, UpstreamId};
use only1mcp_domain::model::{
    ClaimHome, DeleteHomes, Glob, Handling, HomeId, HomeMode, InspectionRule, Sandbox, SessionMode, Tenant,
    TenantTier, Upstream,
};

use crate::fixture_compliance::put;
use crate::world::World;

fn acme() -> TenantId {
    TenantId::new("acme").unwrap()
}

fn home(person: &str) -> HomeId {
    let owner = Some((TenantId::system(), PrincipalId::new(person).unwrap()));
    HomeId { owner, tenant: TenantId::system(), upstream: UpstreamId::new("memory").unwrap(), issuer: None }
}

fn sandbox() -> Option<Box<Sandbox>> {
    Some(Box::new(Sandbox { home: Some(HomeMode::Private), pass_roots: true, ..Sandbox::default() }))
}

fn rule() -> InspectionRule {
    let (id, tools) = (RecordId::new("certain").unwrap(), Glob::new("memory__*").unwrap());
    InspectionRule {
        detectors: vec!["high_confidence_secrets".into()],
        ..InspectionRule::new(TenantId::system(), id, tools)
    }
}

pub async fn add(world: &mut World) {
    let state = world.handle(1).state();
    let (kept, deleted) = (home("person-1"), home("person-2"));
    let upstream = Upstream {
        id: kept.upstream.clone(),
        session_mode: SessionMode::PerSession,
        handling: Handling { sandbox: sandbox(), ..Handling::default() },
        ..state.upstreams[&(TenantId::system(), UpstreamId::new("notes").unwrap())].value.clone()
    };
    let tenant = Tenant { tier: TenantTier::Unlimited, ..state.tenants[&acme()].value.clone() };
    put(world, vec![upstream.into(), tenant.into(), rule().into()]).await;
    for (directory, home) in (1..).zip([kept, deleted.clone()]) {
        let generation = world.handle(1).state().home_generation(&home).unwrap();
        let claim = ClaimHome { home, generation, directory };
        world.command(1, Command::ClaimHome(Box::new(claim)), Via::Node(NodeId(1))).await;
    }
    let HomeId { owner, tenant, upstream, .. } = deleted;
    let delete = DeleteHomes { tenant, upstream, owner, node: None };
    world.command(1, Command::DeleteHomes(Box::new(delete)), Via::ApiKey).await;
}

/// Checks that the node has what [`add`] stored.
pub fn assert_present(handle: &Handle) {
    let (state, kept) = (handle.state(), home("person-1"));
    assert_eq!(Vec::from_iter(state.homes.keys()), [&kept]);
    assert_eq!(state.upstreams[&(kept.tenant, kept.upstream)].value.handling.sandbox, sandbox());
    assert_eq!(state.tenants[&acme()].value.tier, TenantTier::Unlimited);
    assert_eq!(state.plain.inspection_rules[&(TenantId::system(), rule().id)].value, rule());
}
