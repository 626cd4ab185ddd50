//! A later holder of an id or address inherits nothing, and a file does not overrule a directory.

use axum::http::Request;
use only1mcp_admin::ports::{CertificateIssuedAt, ClientIdentity};
use only1mcp_domain::command::{Actor, Command, Entry, Via};
use only1mcp_domain::ids::{PrincipalId, RecordId, TenantId};
use only1mcp_domain::limits::FEATURE_LEVEL_DEFAULTS;
use only1mcp_domain::model::{Confidential, Principal, Provision, Provisioned};
use only1mcp_proto::admin as pb;
use tonic::codegen::Service as _;
use tonic::{Code, Status};

use crate::budgets::by_node;
use crate::memory::NOW_MS;
use crate::records::Nothing;
use crate::retention::set_level;
use crate::world::World;

const COMPANY: &str = "
principals: [{id: directory, kind: service}, {id: ann, email: ann@acme.example}]
providers:
  - {id: sso, issuer: 'https://sso.example', client_id: c, address: 'https://mcp.example', scim_principal: directory,
     projects: {ops: rocket}, attribute_mapping: {team: department}, mail_domains: [acme.example]}
";
const LINK: &str = "links: [{id: l1, provider: sso, principal: ann}]";

fn in_acme(id: &str) -> (TenantId, PrincipalId) {
    (TenantId::new("acme").unwrap(), PrincipalId::new(id).unwrap())
}

pub async fn apply_as(world: &World, key: &str, text: &str) -> Result<pb::ApplyResponse, Status> {
    let request = only1mcp_files::read("f.yaml", text, "acme", &Nothing).unwrap().request();
    world.records(key).apply(request).await.map(tonic::Response::into_inner)
}

pub async fn apply(world: &World, text: &str) -> pb::ApplyResponse {
    apply_as(world, world.key("acme/admin"), text).await.unwrap()
}

pub async fn world() -> World {
    let world = crate::costs::world().await;
    apply(&world, COMPANY).await;
    world
}

async fn replace(world: &World, name: &str) {
    let delete = pb::DeletePrincipalRequest { principal: name.into(), ..Default::default() };
    world.principals(world.key("acme/admin")).delete_principal(delete).await.unwrap();
    apply(world, &format!("principals: [{{id: {name}}}]")).await;
}

fn ann(world: &World) -> Principal {
    world.memory.state().principals[&in_acme("ann")].value.clone()
}

#[tokio::test]
async fn old_export_restores_nothing_of_a_directory() {
    let world = world().await;
    let user = Provisioned::User {
        person: Box::new(ann(&world)),
        profile: Confidential::default(),
        names: vec!["ann".into()],
    };
    for what in [user, Provisioned::UserGone] {
        let (tenant, principal) = in_acme("directory");
        let [provider, id] = ["sso", "ann"].map(|id| RecordId::new(id).unwrap());
        let entry = by_node(Command::Provision(Box::new(Provision {
            tenant: tenant.clone(),
            provider,
            id,
            revision: 0,
            what,
        })));
        let actor = Actor { tenant, principal, via: Via::ClientCertificate, ..entry.actor };
        world.memory.apply(&Entry { actor, ..entry }).outcome.unwrap();
    }
    let export = format!(
        "principals: [{{id: ann, email: old@acme.example, projects: [rocket], attributes: {{team: old}}}}]\n\
         grants: [{{principal: ann, role: admin}}, {{id: login-{:032}, principal: directory, role: admin}}]\n{LINK}",
        0
    );
    let answer = apply(&world, &export).await;
    assert_eq!((answer.differences.len(), answer.warnings.len()), (0, 5), "{answer:?}");
    assert!(answer.warnings[4].starts_with("principal ann stays disabled"), "{answer:?}");
    apply(&world, "principals: [{id: ann, projects: [other]}]").await;
    assert_eq!((ann(&world).projects.len(), ann(&world).enabled), (1, false));
}

#[tokio::test]
async fn help_desk_does_not_choose_who_adopts_a_record() {
    let world = world().await;
    apply(&world, LINK).await;
    apply(&world, "roles: [{id: desk, permissions: [UserModify, GlobalRead]}]\nprincipals: [{id: bob}]")
        .await;
    world.grant("acme", "ann", "desk").await;
    let desk = world.make_key("acme", "ann").await;
    let principal = Some((&Principal { email: "noor@acme.example".into(), ..ann(&world) }).into());
    let update = pb::UpdatePrincipalRequest { principal, ..Default::default() };
    assert_eq!(
        world.principals(&desk).update_principal(update).await.unwrap_err().code(),
        Code::PermissionDenied
    );
    apply_as(&world, &desk, "principals: [{id: ann, email: ann@acme.example, display_name: Ann}]")
        .await
        .unwrap();
    for fields in ["id: ann", "id: bob, enabled: false"] {
        let text = format!("principals: [{{{fields}, email: noor@acme.example}}]");
        assert_eq!(apply_as(&world, &desk, &text).await.unwrap_err().code(), Code::PermissionDenied);
        apply(&world, &text).await;
    }
}

#[tokio::test]
async fn certificate_does_not_pass_to_the_next_holder_of_its_name() {
    let world = world().await;
    apply(&world, "principals: [{id: jo@acme.example}]").await;
    let status = async |name: &str, ms| {
        let (tenant, principal) = in_acme(name);
        let request = Request::post("/only1mcp.admin.v1.Principals/WhoAmI")
            .header("content-type", "application/json")
            .extension(ClientIdentity { tenant, principal, second_factor: false })
            .extension(CertificateIssuedAt { ms });
        let mut routes = only1mcp_admin::routes(world.ports.clone()).unwrap();
        routes.call(request.body(axum::body::Body::from("{}")).unwrap()).await.unwrap().status().as_u16()
    };
    for name in ["ann", "jo@acme.example"] {
        assert_eq!(status(name, NOW_MS - 1).await, 200, "a certificate may be older than the first {name}");
        replace(&world, name).await;
        assert_eq!((status(name, NOW_MS - 1).await, status(name, NOW_MS + 1).await), (401, 200), "{name}");
    }
}

#[tokio::test]
async fn own_costs_exclude_those_of_an_earlier_holder() {
    let world = world().await;
    apply(&world, "roles: [{id: own, permissions: [CostViewOwn]}]").await;
    for is_first in [true, false] {
        world.grant("acme", "ann", "own").await;
        let key = world.make_key("acme", "ann").await;
        let report = pb::ReportCostsRequest { own: true, ..crate::costs::week(pb::CostDimension::Tool) };
        let list = pb::ListCostRecordsRequest {
            own: true,
            from_ms: report.from_ms,
            to_ms: NOW_MS,
            ..Default::default()
        };
        let counts = [
            world.costs(&key).report_costs(report).await.unwrap().get_ref().groups.len(),
            world.costs(&key).list_cost_records(list).await.unwrap().get_ref().records.len(),
            crate::cost_breakdown::export(&world, &key, true).await.unwrap().len(),
            crate::sql::run(&world, &key, "scan cost_records team,total_cost 0 end").await.unwrap().len(),
        ];
        assert_eq!(counts.map(|count| count > 0), [is_first; 4]);
        replace(&world, "ann").await;
    }
}

#[tokio::test]
async fn old_export_restores_no_deleted_person_with_a_generated_id() {
    let (world, id) = (world().await, "sso-01234567ab");
    let export = format!("principals: [{{id: {id}}}]\ngrants: [{{principal: {id}, role: admin}}]");
    assert_eq!(apply(&world, &export).await.differences.len(), 2);
    let delete = pb::DeletePrincipalRequest { principal: id.into(), ..Default::default() };
    world.principals(world.key("acme/admin")).delete_principal(delete).await.unwrap();
    let answer = apply(&world, &export).await;
    assert_eq!((answer.differences.len(), answer.warnings.len()), (0, 2), "{answer:?}");
}

#[tokio::test]
async fn help_desk_changes_the_address_only_of_those_it_could_invite() {
    let world = world().await;
    apply(&world, "roles: [{id: desk, permissions: [UserModify, GlobalRead]}]\nprincipals: [{id: bob}]")
        .await;
    world.grant("acme", "ann", "desk").await;
    let desk = world.make_key("acme", "ann").await;
    apply_as(&world, &desk, "principals: [{id: bob, email: bob@other.example}]").await.unwrap();
    world.grant("acme", "bob", "admin").await;
    let redirect = "principals: [{id: bob, email: desk@other.example}]";
    let refusal = apply_as(&world, &desk, redirect).await.unwrap_err();
    assert!(refusal.message().contains("a way into the account"), "{refusal}");
    apply_as(&world, &desk, "principals: [{id: bob, email: bob@other.example, enabled: false}]")
        .await
        .unwrap();
    apply(&world, redirect).await;
}

#[tokio::test]
async fn file_makes_no_new_twin_and_old_ones_stay_editable() {
    let world = world().await;
    apply(&world, "principals: [{id: twin, email: ann@acme.example}, {id: bob, email: bob@acme.example}]")
        .await;
    set_level(&world, FEATURE_LEVEL_DEFAULTS);
    for people in [
        "{id: new, email: Bob@acme.example}",
        "{id: bob, email: ann@acme.example}",
        "{id: one, email: x@acme.example}, {id: two, email: x@acme.example}",
    ] {
        let text = format!("principals: [{people}]");
        let refusal = apply_as(&world, world.key("acme/admin"), &text).await.unwrap_err();
        assert!(refusal.message().contains("belongs to"), "{people}: {refusal}");
    }
    apply(&world, "principals: [{id: twin, email: ann@acme.example, display_name: Ann}]").await;
    apply(&world, "principals: [{id: new, email: bob@acme.example}, {id: bob, email: robert@acme.example}]")
        .await;
}

#[tokio::test]
async fn offboarded_address_does_not_return_under_another_id() {
    let (world, again) = (world().await, "principals: [{id: other, email: Ann@acme.example}]");
    let admin = world.key("acme/admin");
    set_level(&world, FEATURE_LEVEL_DEFAULTS);
    apply(&world, "principals: [{id: ann, email: ann@acme.example, enabled: false}]").await;
    let delete = pb::DeletePrincipalRequest { principal: "ann".into(), ..Default::default() };
    world.principals(admin).delete_principal(delete).await.unwrap();
    let refusal = apply_as(&world, admin, again).await.unwrap_err();
    assert!(refusal.message().contains("delete stop principal/ann"), "{refusal}");
}
