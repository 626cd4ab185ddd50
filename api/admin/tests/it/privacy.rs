//! Tests of a person's export and of the two privacy reports, on applied records.

use only1mcp_domain::activity::CallOutcome;
use only1mcp_privacy::report::to_json;
use only1mcp_proto::admin as pb;
use pb::privacy_client::PrivacyClient;
use pb::self_service_client::SelfServiceClient;
use serde_json::Value;
use tonic::{Response, Status, Streaming};

use crate::audit_calls::{Journal, admitted, ended};
use crate::records::Nothing;
use crate::world::{World, code, key_id};

const RECORDS: &str = "
upstreams:
  - {id: files, transport: {http: 'http://files.example/mcp?key=hush'}}
  - {id: wiki, transport: {http: 'https://wiki.example/mcp'}}
data_declarations:
  - {id: customers, tools: [files__*], data_class: personal_data}
sinks:
  - {id: siem, type: splunk, url: 'https://siem.example', secret: hush, personal: clear}
processing_activities:
  - {id: support, purpose: Answer customers, legal_basis: Contract, upstreams: [files, typo]}
";

async fn apply(world: &World, records: &str) {
    let request = only1mcp_files::read("f.yaml", records, "acme", &Nothing).unwrap().request();
    world.records(&world.root_key).apply(request).await.unwrap();
}

async fn receive(
    answer: Result<Response<Streaming<pb::ExportSubjectResponse>>, Status>,
) -> Result<Value, Status> {
    let (mut parts, mut text) = (answer?.into_inner(), Vec::new());
    while let Some(part) = parts.message().await? {
        text.extend_from_slice(&part.json);
    }
    Ok(serde_json::from_slice(&text).unwrap())
}

async fn own_export(world: &World, key: &str) -> Result<Value, Status> {
    let request = pb::ExportOwnDataRequest { json: true, ..Default::default() };
    receive(SelfServiceClient::new(world.api(Some(key))).export_own_data(request).await).await
}

pub async fn export(world: &World, principal: &str) -> Result<Value, Status> {
    let request = pb::ExportSubjectRequest { principal: principal.into(), json: true, ..Default::default() };
    receive(PrivacyClient::new(world.api(Some(world.key("acme/admin")))).export_subject(request).await).await
}

#[tokio::test]
async fn person_and_administrator_export_the_persons_data_alone() {
    let world = World::new().await;
    let mut journal = Journal::open(&world);
    journal.post(vec![admitted(1, "developer", "files__read"), admitted(2, "viewer", "files__secret_plan")]);
    journal.post_unrelated(1_200);
    journal.post(vec![ended(2, CallOutcome::TimedOut), ended(1, CallOutcome::ToolError)]);

    let key = world.key("acme/developer");
    for all in [own_export(&world, key).await.unwrap(), export(&world, "developer").await.unwrap()] {
        assert_eq!(all["principal"]["id"], "developer");
        assert_eq!(all["grants"][0]["role"], "developer");
        assert_eq!(all["keys"].as_array().unwrap().len(), 1);
        assert_eq!(all["keys"][0]["id"], key_id(key).as_str());
        let outcome =
            all["events"].as_array().unwrap().iter().find(|event| event["action"] == "call.complete");
        assert_eq!(outcome.unwrap()["reason"], "tool_error");
        let text = all.to_string();
        assert!(text.contains("grant.create") && text.contains("api_key.create"), "{text}");
        for absent in [key, "viewer", "secret_plan", "timed_out"] {
            assert!(!text.contains(absent), "{absent}: {text}");
        }
    }
    assert_eq!(code(&export(&world, "nobody").await.unwrap_err()), "NOT_FOUND");
}

#[tokio::test]
async fn scoped_key_cannot_export_its_owners_data() {
    let world = World::new().await;
    let request = pb::CreateKeyRequest {
        principal: "developer".into(),
        tools: vec!["files__*".into()],
        ..Default::default()
    };
    let scoped = world.principals(world.key("acme/admin")).create_key(request).await.unwrap().into_inner();
    assert_eq!(code(&own_export(&world, &scoped.key).await.unwrap_err()), "NOT_OWNER");
    assert_eq!(world.memory.refusals.lock().pop().unwrap().method, "SelfService/ExportOwnData");
}

#[tokio::test]
async fn reports_follow_the_configuration_and_name_what_is_missing() {
    let world = World::new().await;
    apply(&world, RECORDS).await;
    let record = async |key: &str| {
        let mut client = PrivacyClient::new(world.api(Some(world.key(key))));
        let answer = client.get_processing_record(pb::GetProcessingRecordRequest::default()).await;
        to_json(&answer.unwrap().into_inner().report.unwrap())
    };

    let all = record("acme/admin").await;
    assert_eq!(all["activities"][0]["declared_data"], "personal data");
    assert_eq!(all["upstreams"][0]["activities"], "support");
    assert_eq!(all["upstreams"][1]["declared_data"], "");
    assert_eq!(all["recipients"][0]["data"], "Audit events, with names and addresses");
    assert!(!all.to_string().contains("hush"), "{all}");
    let gaps = all["gaps"].to_string();
    for gap in ["gateway's own data", "upstreams: wiki.", "lacks controller, contact", "do not exist: typo."]
    {
        assert!(gaps.contains(gap), "{gap}: {gaps}");
    }
    // INVARIANT: P7
    let other = record("other/admin").await.to_string();
    assert!(!other.contains("siem.example") && !other.contains("Answer customers"), "{other}");

    apply(&world, "processing_activities: [{id: staff, purpose: Secure access, gateway: true}]").await;
    assert!(!record("acme/admin").await["gaps"].to_string().contains("gateway's own data"));
    let purposes = own_export(&world, world.key("acme/viewer")).await.unwrap()["purposes"].to_string();
    assert!(purposes.contains("Secure access") && !purposes.contains("customers"), "{purposes}");
}
