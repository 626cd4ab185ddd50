use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;

use clap::Parser;
use only1mcp_client::error_code;
use only1mcp_proto::admin as pb;
use parking_lot::Mutex;
use prost::Message as _;
use prost_reflect::prost_types::FileDescriptorSet;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;

use super::*;
use crate::client::session::{Connection, Session};
use crate::output::Output;

const APPLY: &str = "/only1mcp.admin.v1.Records/Apply";
const REFUSE_NOT_CHECKED: &[&str] = &["--not-checked", "refuse"];

/// A node that serves its schema, and fails every other request.
struct TestNode {
    endpoint: String,
    paths: Arc<Mutex<Vec<String>>>,
}

#[derive(Clone, Copy, PartialEq)]
enum Version {
    Own,
    /// Has our schema, and resets the stream of each write.
    Crashing,
    /// Has no field of this name.
    Without(&'static str),
    /// Has our schema when it is probed, then has no field of this name, and accepts each write.
    Downgraded(&'static str),
}

impl TestNode {
    fn start(version: Version) -> Self {
        let mut set = FileDescriptorSet::decode(only1mcp_proto::DESCRIPTORS).unwrap();
        for field in
            set.file.iter_mut().flat_map(|file| &mut file.message_type).flat_map(|one| &mut one.field)
        {
            if matches!(version, Version::Without(name) | Version::Downgraded(name) if name == field.name()) {
                field.number = Some(100_000);
            }
        }
        let reflection = tonic_reflection::server::Builder::configure()
            .register_file_descriptor_set(set)
            .build_v1()
            .unwrap();
        let paths = Arc::<Mutex<Vec<String>>>::default();
        let seen = paths.clone();
        let service = tower::service_fn(move |request: Request<Body>| {
            let (reflection, path) = (reflection.clone(), request.uri().path().to_owned());
            seen.lock().push(path.clone());
            async move {
                let response: Result<_, Infallible> = if path.starts_with("/grpc.reflection.v1.") {
                    reflection.oneshot(request).await
                } else if path == APPLY && version == Version::Crashing {
                    return Err(std::io::Error::other("crashed"));
                } else if path == APPLY && matches!(version, Version::Downgraded(_)) {
                    Ok(http::Response::new(Body::empty()))
                } else {
                    Ok(Status::aborted("received").into_http())
                };
                let mut response = response.unwrap();
                let has_own_schema = match version {
                    Version::Own | Version::Crashing => true,
                    Version::Without(_) => false,
                    Version::Downgraded(_) => path == PROBE_PATH,
                };
                if has_own_schema {
                    response.headers_mut().insert(DIGEST_HEADER, SCHEMA_DIGEST.parse().unwrap());
                }
                Ok(response)
            }
        });
        let incoming = TcpIncoming::bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let endpoint = format!("http://{}", incoming.local_addr().unwrap());
        tokio::spawn(Server::builder().serve_with_incoming(service, incoming));
        Self { endpoint, paths }
    }

    fn got_a_write(&self) -> bool {
        self.paths.lock().iter().any(|path| WRITE_PATHS.contains(&path.as_str()))
    }
}

fn connection(nodes: &[&TestNode]) -> Connection {
    let endpoint = nodes.iter().map(|node| node.endpoint.clone()).collect();
    Connection { endpoint, ..Connection::with_key("", Path::new(""), "key") }
}

#[derive(Parser)]
struct Typed {
    #[command(subcommand)]
    command: crate::inspection::Command,
}

async fn set_rule(nodes: &[&TestNode], flags: &[&str]) -> Status {
    let words =
        [&["inspection", "set", "keys", "--action", "refuse", "--detector", "secrets"], flags].concat();
    let command = Typed::try_parse_from(words).unwrap().command;
    let failure = Box::pin(crate::inspection::run(&connection(nodes), Output::Json, command)).await;
    failure.unwrap_err().downcast().unwrap()
}

#[tokio::test]
async fn setting_that_the_node_lacks_is_refused() {
    let node = TestNode::start(Version::Without("not_checked"));
    let refusal = set_rule(&[&node], REFUSE_NOT_CHECKED).await;
    assert_eq!(error_code(&refusal), "FEATURE_LEVEL_LOW");
    assert!(refusal.message().contains("would ignore InspectionRule.not_checked,"), "{refusal}");
    assert!(!node.got_a_write());
}

#[tokio::test]
async fn older_node_gets_a_write_that_it_knows() {
    let node = TestNode::start(Version::Without("not_checked"));
    assert_eq!(set_rule(&[&node], &[]).await.message(), "received");
}

#[tokio::test]
async fn own_schema_is_not_fetched() {
    let node = TestNode::start(Version::Own);
    set_rule(&[&node], REFUSE_NOT_CHECKED).await;
    assert_eq!(*node.paths.lock(), [PROBE_PATH, APPLY]);
}

#[tokio::test]
async fn write_does_not_fail_over_to_a_node_that_lacks_a_setting() {
    let (first, second) =
        (TestNode::start(Version::Crashing), TestNode::start(Version::Without("not_checked")));
    let failure = set_rule(&[&first, &second], REFUSE_NOT_CHECKED).await;
    assert_eq!(error_code(&failure), "OUTCOME_UNKNOWN");
    assert!(first.got_a_write() && !second.got_a_write());
}

#[tokio::test]
async fn node_that_is_downgraded_after_the_check_is_noticed() {
    let node = TestNode::start(Version::Downgraded("not_checked"));
    let failure = set_rule(&[&node], REFUSE_NOT_CHECKED).await;
    assert!(failure.message().contains("would ignore InspectionRule.not_checked"), "{failure}");
}

#[tokio::test]
async fn prices_are_imported_by_a_node_that_lacks_the_hint() {
    let node = TestNode::start(Version::Without("imported"));
    let session = Session::open(&connection(&[&node]), Output::Json).await.unwrap();
    let request = pb::PutPriceRequest { imported: true, ..Default::default() };
    assert_eq!(session.send(request).await.unwrap_err().message(), "received");
}
