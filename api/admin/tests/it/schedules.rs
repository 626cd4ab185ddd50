//! The defaults of schedules.

use only1mcp_files::read;
use only1mcp_proto::admin as pb;
use tonic::Status;

use crate::records::Nothing;
use crate::world::World;

pub async fn apply(world: &World, key: &str, text: &str) -> Result<pb::ApplyResponse, Status> {
    let request = read("f.yaml", text, "acme", &Nothing).unwrap().request();
    Ok(world.records(key).apply(request).await?.into_inner())
}

fn file(fields: &str) -> String {
    format!(
        "sinks: [{{id: chat, type: slack, secret: 'https://chat.example/hook'}}]\n\
         schedules: [{{id: s, report: cost_report, frequency: daily, sinks: [chat], {fields}}}]"
    )
}

#[tokio::test]
async fn schedule_runs_as_its_creator_until_a_tenant_changes_an_operators() {
    let world = World::new().await;
    let (root, admin) = (world.root_key.as_str(), world.key("acme/admin"));
    for (key, title, tenant) in [(root, "a", "system"), (admin, "b", ""), (root, "c", "")] {
        apply(&world, key, &file(&format!("title: {title}"))).await.unwrap();
        let stored = world.memory.state().plain.schedules.values().next().unwrap().value.clone();
        assert_eq!((stored.run_as_tenant.as_str(), stored.run_as == "admin"), (tenant, tenant.is_empty()));
    }
    assert!(apply(&world, admin, &file("title: c")).await.unwrap().differences.is_empty());
    for (fields, expected) in
        [("zone: Mars/Base", "not a known time zone"), ("by: [color]", "is not one of principal")]
    {
        let refusal = apply(&world, admin, &file(fields)).await.unwrap_err();
        assert!(refusal.message().contains(expected), "{refusal}");
        assert!(refusal.message().contains("schedule \"s\""), "{refusal}");
    }
}

#[tokio::test]
async fn fiscal_year_stays_if_an_update_leaves_it_out() {
    let world = World::new().await;
    for (frequency, fields, expected) in [
        ("yearly", "fiscal_year_start: 4", 4),
        ("yearly", "title: renamed", 4),
        ("yearly", "fiscal_year_start: 1", 1),
        ("monthly", "title: renamed", 0),
    ] {
        apply(&world, &world.root_key, &file(fields).replace("daily", frequency)).await.unwrap();
        let state = world.memory.state();
        assert_eq!(state.plain.schedules.values().next().unwrap().value.fiscal_year_start, expected);
    }
}

#[tokio::test]
async fn schedules_that_ctl_0_36_sends_as_optional_records_are_applied() {
    let world = World::new().await;
    let mut request = read("f.yaml", &file(""), "acme", &Nothing).unwrap().request();
    request.optional_records = request.records.split_off(1);
    let answer = world.records(&world.root_key).apply(request).await.unwrap().into_inner();
    assert_eq!((answer.differences.len(), world.memory.state().plain.schedules.len()), (2, 1));
}
