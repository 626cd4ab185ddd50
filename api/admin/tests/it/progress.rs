//! Tests of reads that wait while their node catches up, and of who sees their progress.

use std::time::Duration;

use only1mcp_admin::ports::AuditReadError;
use only1mcp_proto::admin as pb;
use pb::self_service_client::SelfServiceClient;
use tonic::Request;

use crate::costs::{week, world};
use crate::world::{World, code, key_id};

const LACKING: &str = "AUDIT_SEGMENT_LACKING";

fn fail_reads(world: &World, code: Option<&'static str>) {
    *world.memory.cost_failure.lock() =
        code.map(|code| AuditReadError::Fetching { code, detail: "not here".into() });
}

fn watched<T>(id: &str, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("x-progress-id", id.parse().unwrap());
    request
}

fn by_tool() -> Request<pb::ReportCostsRequest> {
    watched("report", week(pb::CostDimension::Tool))
}

async fn progress(world: &World, key: &str, id: &str) -> Option<pb::ReadProgress> {
    let mut client = SelfServiceClient::new(world.api(Some(key)));
    client.get_progress(pb::GetProgressRequest { id: id.into() }).await.unwrap().into_inner().progress
}

async fn until_waiting(world: &World, key: &str, id: &str) {
    let waiting = pb::ReadProgress {
        stage: pb::read_progress::Stage::Fetching.into(),
        percent: Some(0),
        reached_ms: 0,
    };
    until(world, key, id, waiting).await;
}

async fn until(world: &World, key: &str, id: &str, expected: pb::ReadProgress) {
    for _ in 0..1_000 {
        if progress(world, key, id).await == Some(expected) {
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("{id} reports no progress");
}

async fn export(world: &World, request: Request<pb::ExportCostsRequest>) -> Vec<pb::ExportCostsResponse> {
    let mut stream = world.costs(world.key("acme/admin")).export_costs(request).await.unwrap().into_inner();
    let mut parts = Vec::new();
    while let Some(part) = stream.message().await.unwrap() {
        parts.push(part);
    }
    parts
}

#[tokio::test]
async fn extended_reads_wait_and_only_their_credential_sees_the_progress() {
    let world = world().await;
    let (key, second_key) = (world.key("acme/admin"), world.make_key("acme", "admin").await);
    let mut client = world.costs(key);
    fail_reads(&world, Some(LACKING));
    let watch = async {
        until_waiting(&world, key, "report").await;
        until_waiting(&world, key, "export").await;
        assert_eq!(progress(&world, key, "another").await, None);
        // INVARIANT: P7
        for other in [world.key("other/admin"), world.key("acme/viewer"), second_key.as_str()] {
            assert_eq!(progress(&world, other, "report").await, None);
        }
        fail_reads(&world, None);
    };
    let exporting = export(&world, watched("export", pb::ExportCostsRequest::default()));
    let (report, exported, ()) = tokio::join!(client.report_costs(by_tool()), exporting, watch);
    assert_eq!(progress(&world, key, "report").await, None);
    let expected = client.report_costs(by_tool().into_inner()).await.unwrap().into_inner();
    assert!(!expected.groups.is_empty());
    assert_eq!(report.unwrap().into_inner(), expected);
    assert_eq!(exported, export(&world, Request::new(pb::ExportCostsRequest::default())).await);
}

#[tokio::test]
async fn extended_read_queues_behind_those_that_wait() {
    let world = world().await;
    let key = world.key("acme/admin");
    let (mut client, mut exports) = (world.costs(key), Vec::new());
    fail_reads(&world, Some(LACKING));
    for _ in 0..4 {
        exports
            .push(client.export_costs(watched("export", pb::ExportCostsRequest::default())).await.unwrap());
    }
    assert_eq!(code(&client.report_costs(by_tool().into_inner()).await.unwrap_err()), "OVERLOADED");
    let watch = async {
        until(&world, key, "report", pb::ReadProgress::default()).await;
        fail_reads(&world, None);
    };
    let (report, ()) = tokio::join!(client.report_costs(by_tool()), watch);
    assert!(!report.unwrap().into_inner().groups.is_empty());
}

#[tokio::test]
async fn extended_wait_ends_with_its_credential() {
    let world = world().await;
    let key = world.make_key("acme", "admin").await;
    let mut client = world.costs(&key);
    fail_reads(&world, Some(LACKING));
    let revoke = async {
        until_waiting(&world, &key, "report").await;
        let request = pb::RevokeKeyRequest { key_id: key_id(&key).to_string(), ..Default::default() };
        world.principals(world.key("acme/admin")).revoke_key(request).await.unwrap();
    };
    let (report, ()) = tokio::join!(client.report_costs(by_tool()), revoke);
    assert_eq!(report.unwrap_err().code(), tonic::Code::Unauthenticated);
}

#[tokio::test]
async fn sql_reports_a_failure_of_the_archive_without_waiting() {
    let world = world().await;
    for failure in ["ARCHIVE_OBJECT_MISSING", "ARCHIVE_OBJECT_DAMAGED", "ARCHIVE_UNREACHABLE"] {
        fail_reads(&world, Some(failure));
        let scan = crate::sql::run(&world, world.key("acme/admin"), "scan cost_records tenant_id 0 end");
        let refused = scan.await.unwrap_err();
        assert_eq!(
            (code(&refused).as_str(), refused.message()),
            (failure, "not here; try again, or ask another node")
        );
    }
}

#[tokio::test]
async fn callers_limit_and_lasting_failures_end_a_read() {
    let world = world().await;
    for (failure, wait_ms, message) in [
        (LACKING, 0_u64, "this node did not catch up within the request's time: not here; ask another node"),
        ("ARCHIVE_OBJECT_COLD", 60_000, "not here; try again, or ask another node"),
    ] {
        fail_reads(&world, Some(failure));
        let mut request = by_tool();
        request.metadata_mut().insert("x-progress-wait-ms", wait_ms.into());
        let refused = world.costs(world.key("acme/admin")).report_costs(request).await.unwrap_err();
        assert_eq!((code(&refused).as_str(), refused.message()), (failure, message));
    }
}
