//! Who can change exemptions, and who can test a guess at an exempt value.

use only1mcp_domain::limits::EXEMPT_VALUE_BYTES_MAX;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::endings::{apply, apply_as};
use crate::world::{World, code};

const SSN: &str = "219-09-9999";

fn exemption(rule: &str, value: &str) -> String {
    format!("inspection_exemptions: [{{id: sample, rule: {rule}, value: '{value}', reason: Sample}}]")
}

/// Returns a world with two rules, and the key of a principal with these permissions.
async fn world(permissions: &str) -> (World, String) {
    let world = crate::endings::world().await;
    let file = format!(
        "{}\nroles: [{{id: staff, permissions: [{permissions}]}}]\ngrants: [{{principal: ann, role: staff}}]\n\
         inspection_rules: [{{id: all, tools: '*', detectors: [personal_data], action: mask}}, \
         {{id: own, tools: '*', roles: [staff], detectors: [personal_data], action: mask}}]",
        exemption("all", SSN)
    );
    apply(&world, &file).await;
    let key = world.make_key("acme", "ann").await;
    (world, key)
}

async fn listed(world: &World, key: &str) -> m::InspectionExemption {
    let request = pb::ListRecordsRequest { kind: "inspection_exemption".into(), ..Default::default() };
    let mut page = world.records(key).list_records(request).await.unwrap().into_inner();
    let Some(pb::record::Kind::Plain(plain)) = page.records.remove(0).record.unwrap().kind else { panic!() };
    let Some(m::plain_record::Kind::InspectionExemption(exemption)) = plain.kind else { panic!() };
    exemption
}

#[tokio::test]
async fn reader_cannot_test_a_guess() {
    let (world, reader) = world("GlobalRead").await;
    let shown = listed(&world, &reader).await;
    assert_eq!((shown.value.as_str(), shown.value_digest), ("[hidden]", None));
    assert!(listed(&world, world.key("acme/admin")).await.value_digest.is_some());
    for guess in [SSN, "219-09-9998"] {
        let file = only1mcp_files::read("f.yaml", &exemption("all", guess), "acme", &crate::records::Nothing);
        let request = pb::ApplyRequest { dry_run: true, ..file.unwrap().request() };
        let refused = world.records(&reader).apply(request).await.unwrap_err();
        assert_eq!(refused.code(), tonic::Code::PermissionDenied);
    }
    apply_as(&world, &reader, &exemption("all", "[hidden]")).await.unwrap();
}

#[tokio::test]
async fn nobody_exempts_from_a_rule_on_their_own_role() {
    let (world, key) = world("RoleAssign").await;
    apply_as(&world, &key, &exemption("all", "other")).await.unwrap();
    assert_eq!(code(&apply_as(&world, &key, &exemption("own", SSN)).await.unwrap_err()), "ESCALATION");
}

#[tokio::test]
async fn values_are_kept_bounded_and_never_quoted() {
    let (world, key) = world("RoleAssign").await;
    for same in [SSN, "[hidden]"] {
        assert!(apply(&world, &exemption("all", same)).await.result.is_none());
    }
    apply(&world, &exemption("all", &"x".repeat(EXEMPT_VALUE_BYTES_MAX))).await;
    for file in [
        exemption("all", &"x".repeat(EXEMPT_VALUE_BYTES_MAX + 1)),
        exemption("all", SSN).replace("Sample", &format!("Allow {SSN}")),
        exemption("all", "[hidden]").replace("sample", "new"),
    ] {
        assert_eq!(code(&apply_as(&world, &key, &file).await.unwrap_err()), "INVALID");
    }
}
