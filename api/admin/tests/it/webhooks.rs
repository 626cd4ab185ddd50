//! Tests of the Webhooks service: secrets are returned once, addresses are redacted, and the state of delivery is
//! shown.

use only1mcp_domain::command::{Command, JobProgress};
use only1mcp_domain::ids::{AuditIndex, NodeId, TenantId, WebhookId};
use only1mcp_domain::limits::{WEBHOOK_OVERLAP_MS_DEFAULT, WEBHOOK_OVERLAP_MS_MAX};
use only1mcp_domain::model::JobId;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use tonic::Code;

use crate::budgets::by_node;
use crate::samples::webhook;
use crate::world::{World, code};

fn put(id: &str, new_secret: bool, command: u8) -> pb::PutWebhookRequest {
    let options = pb::WriteOptions { command_id: vec![command; 16].into(), ..Default::default() };
    pb::PutWebhookRequest {
        options: Some(options),
        webhook: Some(webhook("acme", id)),
        new_secret,
        overlap_ms: None,
    }
}

fn key_of(world: &World, id: &str) -> [u8; 32] {
    let key = (TenantId::new("acme").unwrap(), WebhookId::new(id).unwrap());
    world.memory.state().webhooks.get(&key).unwrap().value.key.0
}

#[tokio::test]
async fn webhook_secret_is_returned_only_when_made() {
    let world = World::new().await;
    let mut client = world.webhooks(world.key("acme/admin"));
    let first = client.put_webhook(put("ops", false, 1)).await.unwrap().into_inner().secret;
    assert!(first.starts_with("whsec_") && first.len() == 50, "{first}");
    let key = key_of(&world, "ops");
    // A retry of the write takes no effect again, and returns no secret.
    assert_eq!(client.put_webhook(put("ops", false, 1)).await.unwrap().into_inner().secret, "");
    // A change of the webhook keeps the secret, and does not return it.
    let mut changed = put("ops", false, 2);
    changed.webhook.as_mut().unwrap().events = vec![m::WebhookEvent::Overrun.into()];
    assert_eq!(client.put_webhook(changed).await.unwrap().into_inner().secret, "");
    assert_eq!(key_of(&world, "ops"), key);
    let new = client.put_webhook(put("ops", true, 3)).await.unwrap().into_inner().secret;
    assert!(new.starts_with("whsec_") && new != first);
    assert_ne!(key_of(&world, "ops"), key);
    let get = pb::GetWebhookRequest { webhook: "ops".into(), ..Default::default() };
    let record = client.get_webhook(get).await.unwrap().into_inner().record.unwrap();
    assert!(!format!("{record:?}").contains("whsec_"));
    assert_eq!(
        record.webhook.unwrap().events,
        [i32::from(m::WebhookEvent::Overrun)],
        "the last write named none"
    );
}

#[tokio::test]
async fn webhook_address_is_redacted_without_permission() {
    let world = World::new().await;
    let mut request = put("ops", false, 1);
    let url = "https://hooks.example.com/services/T1/HOOKKEY?token=QUERYKEY";
    request.webhook.as_mut().unwrap().url = url.into();
    world.webhooks(world.key("acme/admin")).put_webhook(request).await.unwrap();
    let redacted = "https://hooks.example.com/services/[redacted]/[redacted]?[redacted]";
    for (role, shown) in [("acme/admin", url), ("acme/developer", redacted)] {
        let mut client = world.webhooks(world.key(role));
        let get = pb::GetWebhookRequest { webhook: "ops".into(), ..Default::default() };
        let got = client.get_webhook(get).await.unwrap().into_inner().record.unwrap();
        let list = client.list_webhooks(pb::ListWebhooksRequest::default()).await.unwrap().into_inner();
        for record in [&got, &list.records[0]] {
            assert_eq!(record.webhook.as_ref().unwrap().url, shown, "{role}");
        }
        let name = Some(pb::RecordName { kind: "webhook".into(), tenant: String::new(), name: "ops".into() });
        let get = pb::GetRecordRequest { name, ..Default::default() };
        let record =
            world.records(world.key(role)).get_record(get).await.unwrap().into_inner().record.unwrap().record;
        let kind = record.as_ref().and_then(|record| record.kind.as_ref());
        assert!(matches!(kind, Some(pb::record::Kind::Webhook(webhook)) if webhook.url == shown), "{role}");
        let records = vec![pb::WantedRecord { record, ..Default::default() }];
        let apply = pb::ApplyRequest { records, ..Default::default() };
        assert_eq!(world.records(world.key("acme/admin")).apply(apply).await.is_ok(), shown == url, "{role}");
    }
}

#[tokio::test]
async fn invalid_webhook_names_the_wrong_field() {
    let world = World::new().await;
    let mut client = world.webhooks(world.key("acme/admin"));
    for url in ["http://example.com/hook", "ftp://127.0.0.1", "", "https://user:pass@example.com"] {
        let mut request = put("ops", false, 1);
        request.webhook.as_mut().unwrap().url = url.into();
        request.options = None;
        let refused = client.put_webhook(request).await.unwrap_err();
        assert_eq!((refused.code(), code(&refused).as_str()), (Code::InvalidArgument, "INVALID"), "{url}");
    }
    let mut request = put("ops", false, 1);
    request.webhook.as_mut().unwrap().events = vec![9];
    assert_eq!(client.put_webhook(request).await.unwrap_err().code(), Code::InvalidArgument);
}

#[tokio::test]
async fn delivery_status_comes_from_the_log() {
    let world = World::new().await;
    let mut client = world.webhooks(world.key("acme/admin"));
    for id in ["a", "ops"] {
        client.put_webhook(put(id, false, id.len() as u8)).await.unwrap();
    }
    let (tenant, webhook) = (TenantId::new("acme").unwrap(), WebhookId::new("ops").unwrap());
    let job = JobId::Webhook { tenant, webhook };
    let after = world.memory.state().singleton_jobs.get(&job).unwrap().assigned_at;
    let assign = Command::AssignJob { job: job.clone(), node: NodeId(1), after };
    world.memory.apply(&by_node(assign)).outcome.unwrap();
    let held = world.memory.state().singleton_jobs.get(&job).cloned().unwrap();
    let progress = JobProgress {
        job,
        fence: held.assigned_at,
        cursor: AuditIndex(held.cursor.0 + 1),
        attempts: 3,
        last_error: "answered HTTP 500".into(),
    };
    world.memory.apply(&by_node(Command::AdvanceJob(progress))).outcome.unwrap();
    let list = client.list_webhooks(pb::ListWebhooksRequest::default()).await.unwrap().into_inner();
    assert_eq!(list.records.len(), 2);
    assert_eq!(
        list.records[0].delivery.as_ref().unwrap().node,
        None,
        "no leader assigns duties in this test"
    );
    let delivery = list.records[1].delivery.clone().unwrap();
    assert_eq!((delivery.node, delivery.assigned_at, delivery.attempts), (Some(1), held.assigned_at, 3));
    assert_eq!((delivery.cursor, delivery.last_error.as_str()), (held.cursor.0 + 1, "answered HTTP 500"));
    assert_eq!(delivery.lag, world.memory.state().chain.index.0 - delivery.cursor);
    client
        .delete_webhook(pb::DeleteWebhookRequest { webhook: "ops".into(), ..Default::default() })
        .await
        .unwrap();
    assert_eq!(world.memory.state().singleton_jobs.len(), 1);
    let get = pb::GetWebhookRequest { webhook: "ops".into(), ..Default::default() };
    assert_eq!(client.get_webhook(get).await.unwrap_err().code(), Code::NotFound);
}

#[tokio::test]
async fn replaced_secret_signs_for_the_overlap() {
    let world = World::new().await;
    let mut client = world.webhooks(world.key("acme/admin"));
    let first = client.put_webhook(put("ops", false, 1)).await.unwrap().into_inner();
    assert_eq!(first.old_secret_ends_ms, None, "there was no old secret");
    let mut ends = Vec::new();
    for (command, overlap_ms) in [(2, None), (3, Some(5_000))] {
        let request = pb::PutWebhookRequest { overlap_ms, ..put("ops", true, command) };
        ends.push(client.put_webhook(request).await.unwrap().into_inner().old_secret_ends_ms.unwrap());
    }
    assert!(ends[0] >= ends[1] + WEBHOOK_OVERLAP_MS_DEFAULT - 5_000, "{ends:?}");
    let get = || pb::GetWebhookRequest { webhook: "ops".into(), ..Default::default() };
    let shown = client.get_webhook(get()).await.unwrap().into_inner().record.unwrap();
    assert_eq!(shown.old_secrets_end_ms.len(), 2, "{shown:?}");
    let end = pb::PutWebhookRequest { overlap_ms: Some(0), ..put("ops", false, 4) };
    client.put_webhook(end).await.unwrap();
    let shown = client.get_webhook(get()).await.unwrap().into_inner().record.unwrap();
    assert!(shown.old_secrets_end_ms.is_empty(), "{shown:?}");
    let long = pb::PutWebhookRequest { overlap_ms: Some(WEBHOOK_OVERLAP_MS_MAX + 1), ..put("ops", true, 5) };
    assert_eq!(client.put_webhook(long).await.unwrap_err().code(), Code::InvalidArgument);
}
