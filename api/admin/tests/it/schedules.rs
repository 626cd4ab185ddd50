//! The defaults of schedules, and what happens below their feature level.

use only1mcp_domain::limits::{FEATURE_LEVEL_ANALYTICS, FEATURE_LEVEL_COST_BASIS};
use only1mcp_files::read;
use only1mcp_proto::admin as pb;
use tonic::Status;

use crate::records::Nothing;
use crate::retention::set_level;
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
    set_level(&world, FEATURE_LEVEL_ANALYTICS);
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
async fn integrations_still_apply_during_an_upgrade() {
    let world = World::new().await;
    set_level(&world, FEATURE_LEVEL_ANALYTICS - 1);
    let text =
        "integrations: {finops: [apptio: {type: csv_export, s3_bucket: exports, node_identity: true}]}";
    let answer = apply(&world, &world.root_key, text).await.unwrap();
    assert_eq!(answer.differences.len(), 1);
    assert!(
        answer.warnings[0].contains("skipped until the cluster has feature level 21"),
        "{:?}",
        answer.warnings
    );

    // Older nodes do not know the kind, so not even its deletion may reach the log.
    let (name, applied) = (
        pb::RecordName { kind: "schedule".into(), tenant: "acme".into(), name: "s".into() },
        world.memory.state().last_applied,
    );
    let request = pb::DeleteRecordRequest { options: None, name: Some(name) };
    let refusal = world.records(&world.root_key).delete_record(request).await.unwrap_err();
    assert!(refusal.message().contains("needs feature level 21"), "{refusal}");
    assert_eq!(world.memory.state().last_applied, applied);

    set_level(&world, FEATURE_LEVEL_ANALYTICS);
    assert_eq!(apply(&world, &world.root_key, text).await.unwrap().differences.len(), 2);
}

#[tokio::test]
async fn fiscal_year_stays_if_an_update_leaves_it_out() {
    let world = World::new().await;
    set_level(&world, FEATURE_LEVEL_COST_BASIS);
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
async fn reports_that_older_nodes_cannot_produce_wait_for_the_upgrade() {
    let world = World::new().await;
    let policy = |template: &str| format!("statement_policies: [{{id: default, template: '{template}'}}]");
    let newer = [
        file("by: [basis]"),
        "schedules: [{id: t, report: tables, frequency: daily, enabled: false, tables: [delivered_tokens]}]"
            .to_owned(),
        policy("{{#lines}}{{ unpriced_caveat }}{{/lines}}"),
        policy("{{^billing_account}}none{{/billing_account}}"),
    ];
    set_level(&world, FEATURE_LEVEL_COST_BASIS - 1);
    for template in ["", "billing_account {{total}}"] {
        apply(&world, &world.root_key, &policy(template)).await.unwrap();
    }
    for text in &newer {
        let refusal = apply(&world, &world.root_key, text).await.unwrap_err();
        assert!(refusal.message().contains("needs feature level 30"), "{refusal}");
    }
    set_level(&world, FEATURE_LEVEL_COST_BASIS);
    for text in &newer {
        apply(&world, &world.root_key, text).await.unwrap();
    }
}
