//! Adds to the fixture what feature level 15 introduced: a sink, and a firing alert.

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite, Via};
use only1mcp_domain::ids::{NodeId, RecordId, TenantId};
use only1mcp_domain::model::{Alert, AlertEvaluation, AlertInstance, AlertSource, AlertStep, Sink, SinkType};

use crate::world::{START_MS, World};

pub async fn add(world: &mut World) {
    let (tenant, id, node) = (TenantId::system(), RecordId::new("on-call").unwrap(), NodeId(1));
    let sink =
        Sink { secret: "key".to_owned(), ..Sink::new(tenant.clone(), id.clone(), SinkType::PagerDuty) };
    let alert =
        Alert { sinks: vec![id.to_string()], ..Alert::new(tenant, id.clone(), AlertSource::NodeLost) };
    let put = |record| RecordChange {
        write: RecordWrite::Put { record: Box::new(record), if_revision: None },
        signature: None,
    };
    let list = vec![put(sink.into()), put(alert.clone().into())];
    world.command(1, Command::Change(Changes { source: None, take_over: false, list }), Via::ApiKey).await;
    let job = |world: &World| world.handle(1).state().singleton_jobs[&alert.job()].clone();
    world
        .command(
            1,
            Command::AssignJob { job: alert.job(), node, after: job(world).assigned_at },
            Via::Node(node),
        )
        .await;
    let notice = Some((
        AlertStep::Raise,
        AlertInstance { notices: 1, ..AlertInstance::new(&alert, "node-2", START_MS) },
    ));
    let found =
        AlertEvaluation { notice, ..AlertEvaluation::new(&alert, job(world).assigned_at, job(world).cursor) };
    world.command(1, Command::ReportAlertEvaluation(Box::new(found)), Via::Node(node)).await;
    assert_eq!(world.handle(1).state().plain.alert_instances.len(), 1);
}
