//! Adds to the fixture what feature level 17 introduced: conditions on calls, a mask, an offer, approvals, and with their
//! changes the past of the policy.

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite, Via};
use only1mcp_domain::ids::{Digest, NodeId, RecordId, RoleId, RuleId, TenantId};
use only1mcp_domain::model::*;
use only1mcp_domain::model::{AccessOffer, AnyRecord, Mask, Project};

use crate::world::World;

pub async fn add(world: &mut World) {
    let (tenant, id, rule) =
        (TenantId::system(), RecordId::new("policy").unwrap(), RuleId::new("large").unwrap());
    let (tools, admin) = (Glob::new("bank__*").unwrap(), RoleId::new("admin").unwrap());
    let amount = ArgumentCondition {
        pointer: "/amount".to_owned(),
        min: Some("100".to_owned()),
        ..Default::default()
    };
    let description = String::new;
    let records: [AnyRecord; 4] = [
        ToolRestriction {
            tenant: tenant.clone(),
            id: rule.clone(),
            tools: tools.clone(),
            when: CallConditions { arguments: vec![amount], destructive: Some(true), ..Default::default() }
                .shared(),
            allowed_roles: Vec::new(),
            everyone: true,
            rate_limit: None,
            require_approval: true,
            approvers: Approvers { roles: vec![admin.clone()], ..Approvers::default() },
            approval_ms: 60_000,
            observe: false,
            description: description(),
        }
        .into(),
        Project {
            tenant: tenant.clone(),
            id: id.clone(),
            environment: Environment::Staging,
            description: description(),
        }
        .into(),
        Mask {
            tenant: tenant.clone(),
            id: id.clone(),
            tools,
            roles: Vec::new(),
            except_roles: vec![admin.clone()],
            remove: vec!["/rows/*/iban".to_owned()],
            mask: Vec::new(),
            rows: Vec::new(),
            rows_max: 10,
            bytes_max: 0,
            check_schema: true,
            description: description(),
        }
        .into(),
        AccessOffer {
            tenant: tenant.clone(),
            id,
            askers: vec![admin],
            roles: vec![RoleId::new("developer").unwrap()],
            tools: Vec::new(),
            approvers: Approvers::default(),
            for_ms_max: 60_000,
            break_glass: true,
            description: description(),
            issued_by: None,
        }
        .into(),
    ];
    let put = |record| RecordChange {
        write: RecordWrite::Put { record: Box::new(record), if_revision: None },
        signature: None,
    };
    let changes = Changes { source: None, take_over: false, list: records.map(put).into() };
    world.command(1, Command::Change(changes), Via::ApiKey).await;

    let secrets = Confidential::new(r#"{"amount":500}"#.to_owned());
    let park = ApprovalStep::Park {
        item: "bank__pay".to_owned(),
        digest: Digest([7; 32]),
        rule,
        secrets,
        agent: None,
    };
    let wanted = ApprovalSubject::BreakGlass(RoleId::new("developer").unwrap());
    for (id, step) in
        [("a1", park), ("a2", ApprovalStep::Ask { wanted, for_ms: 60_000, reason: "a fire".to_owned() })]
    {
        let change = ApprovalChange {
            tenant: tenant.clone(),
            id: RecordId::new(id).unwrap(),
            encrypted_item: None,
            step,
        };
        let mut entry = world.entry(Command::Approval(Box::new(change)), Via::ApiKey);
        entry.actor.via = Via::Node(NodeId(1));
        world.propose_until_known(1, entry).await.outcome.unwrap();
    }
    assert_eq!(world.handle(1).state().plain.approvals.len(), 2);
}
