use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use http::HeaderValue;
use http_body_util::{BodyExt as _, Full};
use only1mcp_client::error_code;
use only1mcp_proto::admin::plan_tool_change_request::Change;
use only1mcp_proto::{admin as pb, model as m};
use parking_lot::Mutex;
use prost_reflect::Kind;
use tonic::body::Body;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;

use super::*;
use crate::client::session::{Connection, Session};
use crate::output::Output;

/// The other new fields of requests, which the previous release may ignore.
const HARMLESS_FIELDS: [&str; 13] = [
    // Only the server sets these.
    "Approval.issued_key",
    "KeyTerms.made_by",
    "Wanted.increase",
    // The count is shown as unknown.
    "ListGroupsRequest.count_members",
    // That release asks for no confirmation.
    "SetRetentionRequest.allow_shorter_retention",
    "ApplyRequest.allow_backdating",
    "ApplyRequest.allow_unusual_price",
    "ImportPricesRequest.allow_unusual_price",
    "PutPriceRequest.allow_unusual_price",
    // That release replaces a record as a whole.
    "WantedRecord.clear",
    "WantedRecord.keep",
    "WriteOptions.clear",
    "WriteOptions.keep",
];

/// The new values of enums, which the previous release refuses by itself.
const REFUSED_VALUES: [&str; 1] = ["COST_DIMENSION_GROUP"];

/// Each line of `previous.txt` has a message or enum of the previous release's requests, and its numbers. After a release,
/// add the numbers of the lists of fields and values to it, and empty the lists.
#[test]
fn every_new_field_of_a_request_is_listed() {
    let previous: BTreeMap<&str, Vec<&str>> = include_str!("previous.txt")
        .lines()
        .filter_map(|line| line.split_once(':'))
        .map(|(name, numbers)| (name, numbers.split_whitespace().collect()))
        .collect();
    let is_known = |name: &str, number: String| {
        previous.get(name.trim_start_matches("only1mcp.")).is_some_and(|known| known.contains(&&*number))
    };
    let services = POOL.services().filter(|service| service.package_name() == "only1mcp.admin.v1");
    let mut queue: Vec<_> =
        services.flat_map(|service| Vec::from_iter(service.methods().map(|rpc| rpc.input()))).collect();
    let (mut seen, mut new) = (BTreeSet::new(), BTreeSet::new());
    while let Some(message) = queue.pop() {
        if !seen.insert(message.full_name().to_owned()) {
            continue;
        }
        for field in message.fields() {
            if !message.is_map_entry() && !is_known(message.full_name(), field.number().to_string()) {
                new.insert(format!("{}.{}", message.name(), field.name()));
                continue;
            }
            match field.kind() {
                Kind::Message(nested) => queue.push(nested),
                Kind::Enum(choice) => choice.values().for_each(|value| {
                    let is_known = is_known(choice.full_name(), value.number().to_string())
                        || REFUSED_VALUES.contains(&value.name());
                    assert!(is_known, "{} needs a new field, which `ctl` can refuse", value.full_name());
                }),
                _ => {}
            }
        }
    }
    assert_eq!(new, NEW_FIELDS.into_iter().chain(HARMLESS_FIELDS).map(str::to_owned).collect());
}

#[derive(Clone, Copy)]
enum Version {
    Of(Release),
    /// Has this release, and resets the stream of each write.
    Crashing,
    /// Has this release until it gets a write, and then the previous one.
    Downgraded,
}

/// A node that has the headers of a release, and answers every request with an empty message.
struct TestNode {
    endpoint: String,
    paths: Arc<Mutex<Vec<String>>>,
}

impl TestNode {
    fn start(version: Version) -> Self {
        let paths = Arc::<Mutex<Vec<String>>>::default();
        let seen = paths.clone();
        let service = tower::service_fn(move |request: http::Request<Body>| {
            seen.lock().push(request.uri().path().to_owned());
            std::future::ready(match (version, is_write(request.uri().path())) {
                (Version::Of(release), _) => Ok(empty_response(release)),
                (Version::Crashing, true) => Err(std::io::Error::other("crashed")),
                (Version::Downgraded, true) => Ok(empty_response(Release::Previous)),
                (_, false) => Ok(empty_response(Release::SameOrNewer)),
            })
        });
        let incoming = TcpIncoming::bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let endpoint = format!("http://{}", incoming.local_addr().unwrap());
        tokio::spawn(Server::builder().serve_with_incoming(service, incoming));
        Self { endpoint, paths }
    }

    fn got_a_write(&self) -> bool {
        self.paths.lock().iter().any(|path| is_write(path))
    }
}

fn empty_response(release: Release) -> http::Response<Body> {
    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", HeaderValue::from(0));
    let frame = Full::new(Bytes::from_static(&[0; PREFIX_BYTES]));
    let mut response =
        http::Response::new(Body::new(frame.with_trailers(std::future::ready(Some(Ok(trailers))))));
    match release {
        Release::SameOrNewer => response.headers_mut().insert(LEVEL_HEADER, FEATURE_LEVEL_MAX.into()),
        Release::Previous => response.headers_mut().insert(PREVIOUS_HEADER, HeaderValue::from(0)),
        Release::Unsupported => None,
    };
    response
}

async fn session(nodes: &[&TestNode]) -> Session {
    let endpoint = nodes.iter().map(|node| node.endpoint.clone()).collect();
    let connection = Connection { endpoint, ..Connection::with_key("", Path::new(""), "key") };
    Session::open(&connection, Output::Json).await.unwrap()
}

async fn set_login_policy(nodes: &[&TestNode], device_login_disabled: bool) -> Result<(), Status> {
    let policy = m::LoginPolicy { device_login_disabled, runs_disabled: true, ..Default::default() };
    let record = m::plain_record::Kind::LoginPolicy(policy);
    let written = crate::records::put(&session(nodes).await, record, None).await;
    written.map(drop).map_err(|failure| failure.downcast().unwrap())
}

#[tokio::test]
async fn previous_release_gets_only_the_writes_that_it_knows() {
    let node = TestNode::start(Version::Of(Release::Previous));
    let refusal = set_login_policy(&[&node], true).await.unwrap_err();
    assert_eq!(error_code(&refusal), "FEATURE_LEVEL_LOW");
    assert!(refusal.message().contains("would ignore LoginPolicy.device_login_disabled"), "{refusal}");
    assert!(!node.got_a_write());
    set_login_policy(&[&node], false).await.unwrap();
}

#[tokio::test]
async fn previous_release_revokes_a_key_but_not_its_successors() {
    let session = session(&[&TestNode::start(Version::Of(Release::Previous))]).await;
    let revoke = |ends| pb::RevokeKeyRequest { end_successors: Some(ends), ..Default::default() };
    session.send(revoke(false)).await.unwrap();
    assert_eq!(error_code(&session.send(revoke(true)).await.unwrap_err()), "FEATURE_LEVEL_LOW");
}

#[tokio::test]
async fn plan_that_ignored_a_field_is_not_returned() {
    let session = session(&[&TestNode::start(Version::Of(Release::Previous))]).await;
    let change = Some(Change::EditGroup(pb::GroupEdit { rename: "sales".to_owned(), ..Default::default() }));
    let refusal = session.call(pb::PlanToolChangeRequest { change, ..Default::default() }).await.unwrap_err();
    assert!(refusal.message().contains("would ignore GroupEdit.rename"), "{refusal}");
}

#[tokio::test]
async fn unsupported_release_gets_no_write_and_gives_no_report() {
    let node = TestNode::start(Version::Of(Release::Unsupported));
    let refusal = set_login_policy(&[&node], false).await.unwrap_err();
    assert_eq!(error_code(&refusal), "FEATURE_LEVEL_LOW");
    assert!(refusal.message().contains("use the `ctl` of that version"), "{refusal}");
    assert!(!node.got_a_write());
    let session = session(&[&node]).await;
    let report = session.call(pb::ReportCostsRequest::default()).await;
    assert_eq!(error_code(&report.unwrap_err()), "FEATURE_LEVEL_LOW");
    session.call(pb::StatusRequest {}).await.unwrap();
}

#[tokio::test]
async fn same_release_gets_every_write_and_is_asked_once() {
    let node = TestNode::start(Version::Of(Release::SameOrNewer));
    let session = session(&[&node]).await;
    for _ in 0..2 {
        session.send(pb::RotateKeyRequest { renewable_for_ms: 1, ..Default::default() }).await.unwrap();
    }
    assert_eq!(Vec::from_iter(node.paths.lock().iter().map(|path| is_write(path))), [false, true, true]);
}

#[tokio::test]
async fn write_does_not_fail_over_to_a_node_that_lacks_a_field() {
    let [first, second] = [Version::Crashing, Version::Of(Release::Previous)].map(TestNode::start);
    let failure = set_login_policy(&[&first, &second], true).await.unwrap_err();
    assert_eq!(error_code(&failure), "OUTCOME_UNKNOWN");
    assert!(first.got_a_write() && !second.got_a_write());
}

#[tokio::test]
async fn node_that_is_downgraded_after_the_check_is_noticed() {
    let failure = set_login_policy(&[&TestNode::start(Version::Downgraded)], true).await.unwrap_err();
    assert_eq!(error_code(&failure), "OUTCOME_UNKNOWN");
    assert!(failure.message().contains("would ignore LoginPolicy.device_login_disabled"), "{failure}");
}
