//! Applying the specification's compliance files, and the confirmation that a shorter retention needs.

use only1mcp_domain::model::RetentionDays;
use only1mcp_files::read;
use only1mcp_proto::admin as pb;
use tonic::Code;

use crate::records::Nothing;
use crate::schedules::apply;
use crate::world::{World, code};

const REPORTS: &str = include_str!("../../../../deploy/manual/compliance/compliance-reports.yaml");
const CONTROLS: &str = include_str!("../../../../deploy/manual/compliance/soc2-controls.yaml");

fn logins_for(days: u32) -> String {
    format!("compliance: {{retention: {{authentication: {days}}}}}")
}

#[tokio::test]
async fn tenant_administrator_applies_both_files_but_cannot_change_retention() {
    let world = World::new().await;
    let (admin, both) = (world.key("acme/admin"), format!("{REPORTS}---\n{CONTROLS}"));
    let answer = apply(&world, admin, &both).await.unwrap();
    assert_eq!((answer.differences.len(), answer.unchanged), (8, 1));
    let warning = &answer.warnings[0];
    assert!(
        warning.contains("HIPAA") && warning.ends_with("authentication=365, configuration=1095"),
        "{warning}"
    );
    assert!(apply(&world, admin, &both).await.unwrap().differences.is_empty());

    let name = pb::RecordName { kind: "schedule".into(), tenant: "acme".into(), name: "phi_access".into() };
    let deletion = pb::DeleteRecordRequest { options: None, name: Some(name) };
    let refusal = world.records(admin).delete_record(deletion).await.unwrap_err();
    assert!(refusal.message().contains("report of the framework hipaa"), "{refusal}");

    assert_eq!(apply(&world, admin, &logins_for(400)).await.unwrap_err().code(), Code::PermissionDenied);
    assert_eq!(world.memory.state().retention.days, RetentionDays::default());
}

#[tokio::test]
async fn shorter_retention_is_announced_and_needs_confirmation() {
    let world = World::new().await;
    let root = world.root_key.as_str();
    let longer = pb::SetRetentionRequest {
        options: None,
        days: [("security".to_owned(), 4_000)].into(),
        allow_shorter_retention: true,
    };
    assert!(world.audit(root).set_retention(longer).await.unwrap().into_inner().warnings.is_empty());
    assert!(!apply(&world, root, &logins_for(400)).await.unwrap().shortens_retention);
    let days = world.memory.state().retention.days;
    assert_eq!(
        (days.authentication, days.security),
        (400, 4_000),
        "classes that are left out keep their days"
    );

    let refusal = apply(&world, root, REPORTS).await.unwrap_err();
    assert_eq!((refusal.code(), code(&refusal).as_str()), (Code::FailedPrecondition, "RETENTION_SHORTENED"));
    assert!(refusal.message().contains("security events is shortened from 4000 to 2555 days"), "{refusal}");

    let request = read("f.yaml", REPORTS, "acme", &Nothing).unwrap().request();
    let dry_run = pb::ApplyRequest { dry_run: true, ..request.clone() };
    let planned = world.records(root).apply(dry_run).await.unwrap().into_inner();
    assert!(planned.shortens_retention && planned.warnings[0].contains("from 400 to 365"), "{planned:?}");
    assert_eq!(world.memory.state().retention.days, days);
    assert!(world.memory.state().plain.frameworks.is_empty());

    world.records(root).apply(pb::ApplyRequest { allow_shorter_retention: true, ..request }).await.unwrap();
    assert_eq!(world.memory.state().retention.days, RetentionDays::default());
}

#[tokio::test]
async fn shorter_retention_of_a_sink_is_warned_of() {
    let world = World::new().await;
    for (days, is_warned) in [(0, false), (90, true), (400, false), (399, true), (0, false)] {
        let file = format!(
            "sinks: [{{tenant: system, id: db, type: postgres, enabled: false, url: 'postgres://127.0.0.1/audit', \
             retention_days: {days}}}]"
        );
        let warnings = apply(&world, &world.root_key, &file).await.unwrap().warnings;
        assert_eq!(
            warnings.iter().any(|one| one.contains("is shortened")),
            is_warned,
            "{days}: {warnings:?}"
        );
    }
}

#[tokio::test]
async fn retention_policy_does_not_reveal_which_tenants_exist() {
    let world = World::new().await;
    let file = "retention_policies: [{tenant: absent, security_days: 4000}]";
    let request = read("f.yaml", file, "acme", &Nothing).unwrap().request();
    let dry_run = pb::ApplyRequest { dry_run: true, ..request };
    let refusal = world.records(world.key("acme/admin")).apply(dry_run).await.unwrap_err();
    assert_eq!(refusal.code(), Code::PermissionDenied);
}

#[tokio::test]
async fn retention_below_six_months_is_warned_of() {
    let world = World::new().await;
    for (days, is_warned) in [(RetentionDays::AI_ACT_MIN, false), (RetentionDays::AI_ACT_MIN - 1, true)] {
        let request = pb::SetRetentionRequest {
            options: None,
            days: [("default".to_owned(), days)].into(),
            allow_shorter_retention: true,
        };
        let warnings =
            world.audit(&world.root_key).set_retention(request).await.unwrap().into_inner().warnings;
        assert!(warnings[0].contains("is shortened"), "{warnings:?}");
        assert_eq!(warnings.iter().any(|warning| warning.contains("EU AI Act")), is_warned, "{warnings:?}");
    }
}
