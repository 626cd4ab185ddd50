//! Adds to the fixture what feature level 26 introduced: a temporary administrator cannot lift their own deny.

use only1mcp_domain::Rejection;
use only1mcp_domain::command::{Actor, Command, RecordCommand, Via};
use only1mcp_domain::ids::{PrincipalId, RuleId, TenantId};
use only1mcp_domain::model::{DenyRule, DenySubject, Glob};

use crate::world::{World, soon};

/// `deputy` is the temporary administrator of `fixture_authority`.
pub async fn add(world: &mut World) {
    let deputy = PrincipalId::new("deputy").unwrap();
    let deny = |observe| {
        let (tenant, id) = (TenantId::system(), RuleId::new("deputy").unwrap());
        let (tools, subject) = (Glob::new("payroll__*").unwrap(), DenySubject::Principal(deputy.clone()));
        let (when, starts_at, expires_at, description) = Default::default();
        let rule = DenyRule { tenant, id, tools, subject, when, starts_at, expires_at, observe, description };
        Command::Record(RecordCommand::PutDeny { rule, if_revision: None })
    };
    world.command(1, deny(false), Via::ApiKey).await;
    let mut entry = world.entry(deny(true), Via::ApiKey);
    entry.actor = Actor { principal: deputy, key: None, via: Via::ClientCertificate, ..entry.actor };
    let outcome = world.handle(1).propose(entry, soon()).await.unwrap().outcome;
    assert!(matches!(outcome, Err(Rejection::BeyondEntitlement { .. })), "{outcome:?}");
}
