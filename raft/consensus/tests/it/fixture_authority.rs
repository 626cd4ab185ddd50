//! Adds to the fixture what feature level 25 introduced: the conditions that a request met, a refusal under P10, a key
//! with an issuer and a withheld grant, and a purged tenant.

use only1mcp_domain::Rejection;
use only1mcp_domain::command::{Actor, Command, RecordCommand, Via};
use only1mcp_domain::ids::{ApiKeyId, GrantId, PrincipalId, RoleId, TenantId};
use only1mcp_domain::model::{ApiKey, ConditionsMet, Constraints, Grant, KeyTerms, Tenant, TenantStatus};

use crate::fixture::principal;
use crate::world::{World, soon};

pub async fn add(world: &mut World) {
    let state = world.handle(1).state();
    let (person, end) = (|id: &str| PrincipalId::new(id).unwrap(), Some(state.log_time.plus_ms(3_600_000)));
    let admin = |id: &str, conditions, expires_at| {
        Command::Record(RecordCommand::CreateGrant(Grant {
            tenant: TenantId::system(),
            id: GrantId::new(id).unwrap(),
            principal: person(id),
            role: RoleId::new("admin").unwrap(),
            projects: Vec::new(),
            conditions,
            waive_mfa: false,
            starts_at: None,
            expires_at,
            approves: None,
            created_at: state.log_time,
            created_by: "test".to_owned(),
        }))
    };
    let office =
        Constraints { ip_allowlist: Some(vec!["10.0.0.0/8".parse().unwrap()]), ..Constraints::default() };
    for command in [principal("deputy"), principal("starter"), admin("deputy", office, end)] {
        world.command(1, command, Via::ApiKey).await;
    }
    let id = ApiKeyId::new("key-issued").unwrap();
    let key = ApiKey {
        id: id.clone(),
        principal: person("starter"),
        expires_at: end,
        last_used_at: None,
        terms: KeyTerms { renewable_until: end.map(|at| at.plus_ms(1)), ..KeyTerms::default() }.boxed(),
        ..state.api_keys[&ApiKeyId::new("key-root").unwrap()].value.clone()
    };
    let promotion = admin("starter", Constraints::default(), None);
    let mut outcomes = Vec::new();
    for command in [Command::Record(RecordCommand::CreateApiKey(key)), promotion.clone()] {
        let grants = vec![GrantId::new("deputy").unwrap()];
        let conditions_met = Some(Box::new(ConditionsMet { second_factor: true, grants, roles: Vec::new() }));
        let mut entry = world.entry(command, Via::ApiKey);
        let via = Via::ClientCertificate;
        entry.actor = Actor { principal: person("deputy"), key: None, via, conditions_met, ..entry.actor };
        outcomes.push(world.handle(1).propose(entry, soon()).await.unwrap().outcome);
    }
    assert!(matches!(outcomes[..], [Ok(_), Err(Rejection::BeyondEntitlement { .. })]), "{outcomes:?}");

    let tenant = TenantId::new("leaver").unwrap();
    let record = Tenant { id: tenant.clone(), ..state.tenants[&TenantId::system()].value.clone() };
    for command in [
        promotion,
        Command::Record(RecordCommand::CreateTenant(Box::new(record))),
        Command::SetTenantStatus { tenant: tenant.clone(), status: TenantStatus::Closed, if_revision: None },
        Command::PurgeTenant { tenant },
    ] {
        world.command(1, command, Via::ApiKey).await;
    }
    let state = world.handle(1).state();
    assert_eq!((state.api_keys[&id].value.withheld_grants().len(), state.purges_due().count()), (1, 1));
}
