//! S3 sinks against a loopback store: Security Lake's roles, and lifecycle configurations that others share.

use std::sync::Arc;

use only1mcp_cluster::{Resend, SinksPort as _};
use only1mcp_domain::model::{Sink, SinkType};

use crate::memory::Memory;
use crate::node::{MINUTE_MS, sink};
use crate::receiver::{Answer, Receiver};

const CLASSES: [&str; 4] = ["2004", "3002", "3004", "6003"];
const MINIMUM_SIZE: &str = "x-amz-transition-default-minimum-object-size";
const OTHER_RULE: &str = "<Rule><ID>R&amp;D</ID><Filter/><Status>Enabled</Status>\
                          <Transition><Days>1</Days><StorageClass>GLACIER</StorageClass></Transition></Rule>";

fn sink_to(store: &Receiver) -> Sink {
    Sink {
        url: "s3://bucket".into(),
        endpoint: store.origin.clone(),
        node_identity: true,
        ..sink(SinkType::S3)
    }
}

fn count(store: &Receiver, route: &str) -> usize {
    store.received().iter().filter(|request| request.route.starts_with(route)).count()
}

/// Each custom source has a role that needs the external id, and that may write only to the source's prefix.
async fn security_lake() -> Arc<Receiver> {
    Receiver::with(|request| {
        let signature = request.header("authorization");
        if request.route == "POST /" {
            let is_trusted = signature.contains("Credential=NODE/") && signature.contains("/us-east-1/sts/");
            if is_trusted && request.field("Action") == "AssumeRole" && request.field("ExternalId") == "a+b=c" {
                let role = request.field("RoleArn");
                let class = role.rsplit('/').next().unwrap();
                return Answer::text(200, format!(
                    "<AssumeRoleResponse xmlns=\"https://sts.amazonaws.com/doc/2011-06-15/\"><AssumeRoleResult><Credentials>\
                     <AccessKeyId>ROLE{class}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>\
                     <SessionToken>session/{class}=</SessionToken></Credentials></AssumeRoleResult></AssumeRoleResponse>"
                ));
            }
        } else if CLASSES.iter().any(|class| {
            request.route.starts_with(&format!("PUT /bucket/ext/only1mcp-{class}/"))
                && signature.contains(&format!("Credential=ROLE{class}/"))
                && request.header("x-amz-security-token") == format!("session/{class}=")
        }) {
            return Answer::Status(200);
        }
        Answer::text(403, "<Error><Code>AccessDenied</Code></Error>")
    })
    .await
}

fn lake_sink(lake: &Receiver) -> Sink {
    Sink {
        form: "parquet".into(),
        roles: CLASSES.map(|class| (class.into(), format!("arn:aws:iam::111122223333:role/{class}"))).into(),
        external_id: "a+b=c".into(),
        gather_ms: 1,
        ..sink_to(lake)
    }
}

#[tokio::test]
async fn security_lake_is_written_through_the_role_of_each_class() {
    let lake = security_lake().await;
    let sink = lake_sink(&lake);
    let memory = Memory::with_sink(&sink);
    memory.test_sink(&sink).await.unwrap();
    assert_eq!((count(&lake, "POST /"), count(&lake, "PUT ")), (4, 4));
    memory.runner(0).reconcile(&sink, 1..=memory.state().chain.index.0, 0, Resend::All).await.unwrap();
    assert_eq!(count(&lake, "PUT /bucket/ext/only1mcp-3004/region"), 1);

    let error = memory.test_sink(&Sink { external_id: "other".into(), ..sink.clone() }).await.unwrap_err();
    assert!(error.contains("AccessDenied") && error.contains("check roles and external_id"), "{error}");
    let error = memory.test_sink(&Sink { roles: [].into(), ..sink }).await.unwrap_err();
    assert!(error.ends_with("AccessDenied"), "{error}");
}

#[tokio::test]
async fn role_credentials_are_reused_and_renewed_before_they_expire() {
    let lake = security_lake().await;
    let sink = Sink { filter: [("action".into(), "node.keys".into())].into(), ..lake_sink(&lake) };
    let memory = Memory::with_sink(&sink);
    memory.assign_job(sink.job(), 1);
    // The first write also reads the lifecycle configuration.
    for (minutes, requests, sessions) in [(1, 3, 1), (1, 4, 1), (50, 6, 2)] {
        memory.say(["event"]);
        memory.advance_clock(minutes * MINUTE_MS);
        assert!(lake.wait(requests).await[requests - 1].route.starts_with("PUT "));
        assert_eq!(count(&lake, "POST /"), sessions);
    }
}

/// A bucket from before September 2024: a write without the header changes its minimum size.
async fn old_bucket(mut configuration: String) -> Arc<Receiver> {
    let mut size = "varies_by_storage_class".to_owned();
    Receiver::with(move |request| match request.route.as_str() {
        "GET /bucket?lifecycle" => {
            Answer::Body(200, format!("{MINIMUM_SIZE}: {size}\r\n"), configuration.clone())
        }
        "PUT /bucket?lifecycle" => {
            size = Some(request.header(MINIMUM_SIZE))
                .filter(|size| !size.is_empty())
                .unwrap_or("all_storage_classes_128K")
                .into();
            // Stores return their own layout.
            configuration = request.body.replace("<Status>", "\n  <Status>");
            Answer::Status(200)
        }
        _ => Answer::Status(200),
    })
    .await
}

#[tokio::test]
async fn lifecycle_keeps_other_settings_and_is_written_only_when_it_differs() {
    let namespace = "http://s3.amazonaws.com/doc/2006-03-01/";
    let store = old_bucket(format!(
        "<?xml version=\"1.0\"?>\n<LifecycleConfiguration xmlns=\"{namespace}\">{OTHER_RULE}</LifecycleConfiguration>"
    ))
    .await;
    let sink = Sink { glacier_after_days: 90, retention_days: 400, ..sink_to(&store) };
    let memory = Memory::with_sink(&sink);
    memory.test_sink(&sink).await.unwrap();
    let written = store.received().remove(1);
    assert_eq!(written.header(MINIMUM_SIZE), "varies_by_storage_class");
    assert!(written.body.contains(OTHER_RULE) && written.body.contains("<Days>400</Days>"), "{written:?}");
    memory.test_sink(&sink).await.unwrap();
    assert_eq!(count(&store, "PUT /bucket?lifecycle"), 1);
    memory.test_sink(&Sink { retention_days: 500, ..sink }).await.unwrap();
    assert_eq!(count(&store, "PUT /bucket?lifecycle"), 2);
}

#[tokio::test]
async fn incomplete_lifecycle_configuration_is_not_written_back() {
    let store = old_bucket(format!("<LifecycleConfiguration>{OTHER_RULE}<Rule><ID>")).await;
    let sink = Sink { retention_days: 400, ..sink_to(&store) };
    let error = Memory::with_sink(&sink).test_sink(&sink).await.unwrap_err();
    assert!(error.contains("cannot be read"), "{error}");
    assert_eq!(count(&store, "PUT /bucket?lifecycle"), 0);
}
