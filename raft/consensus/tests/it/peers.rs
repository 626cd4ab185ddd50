//! Tests of who may send requests to the peer port.

use std::sync::Arc;

use only1mcp_consensus::{Clock, Consensus, Options, StartError, Timing};
use only1mcp_domain::command::Command;
use only1mcp_domain::command::Via;
use only1mcp_domain::ids::NodeId;
use only1mcp_proto::peer::{self, peer_client::PeerClient};
use tokio::sync::mpsc;
use tokio::time::timeout_at;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::{Channel, Endpoint, Uri};
use tonic::{Code, Streaming};

use crate::world::{PlainConnector, World, name, soon};

/// Opens a channel to node `to` with the identity `who`.
pub fn channel(world: &World, to: u64, who: &str) -> PeerClient<Channel> {
    let address = world.addresses[&to].to_string();
    let connector = Arc::new(PlainConnector { name: who.to_owned() });
    let connect = tower::service_fn(move |_: Uri| {
        let target =
            only1mcp_consensus::PeerTarget { node: None, name: String::new(), address: address.clone() };
        let connecting = only1mcp_consensus::Connector::connect(&*connector, target);
        async move { connecting.await.map(hyper_util::rt::TokioIo::new) }
    });
    PeerClient::new(Endpoint::from_static("http://peer").connect_with_connector_lazy(connect))
}

pub fn vote_request(from: u64, to: u64) -> peer::VoteRequest {
    peer::VoteRequest {
        from,
        to,
        vote: Some(only1mcp_proto::log::Vote { term: 1_000, node: from, committed: false }),
        ..Default::default()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_members_are_served_and_only_under_their_id() {
    let mut world = World::new(2).await;
    world.form().await;
    world.join(2).await;
    world.agree(&[1, 2]).await;
    let term = world.handle(1).status().term;

    let refused = [
        // Another member's id, an unknown id, and names that are not registered.
        channel(&world, 1, &name(2)).vote(vote_request(1, 1)).await.unwrap_err().code(),
        channel(&world, 1, &name(2)).vote(vote_request(9, 1)).await.unwrap_err().code(),
        channel(&world, 1, "stranger").vote(vote_request(2, 1)).await.unwrap_err().code(),
        channel(&world, 1, "stranger").pre_vote(vote_request(9, 1)).await.unwrap_err().code(),
        channel(&world, 1, "stranger")
            .vouch(peer::VouchRequest { from: 2, node: 1 })
            .await
            .unwrap_err()
            .code(),
        channel(&world, 1, "stranger")
            .propose(peer::ProposeRequest { from: 2, entry: Default::default(), wait_ms: 10 })
            .await
            .unwrap_err()
            .code(),
        channel(&world, 1, "stranger")
            .fetch_snapshot(peer::FetchSnapshotRequest { from: 2 })
            .await
            .map(|_| ())
            .unwrap_err()
            .code(),
        channel(&world, 1, "stranger")
            .join(peer::JoinRequest { name: name(2), ..Default::default() })
            .await
            .unwrap_err()
            .code(),
    ];
    assert_eq!(refused, [Code::PermissionDenied; 8]);
    // Addressed to another node.
    let misdirected = channel(&world, 1, &name(2)).vote(vote_request(2, 7)).await.unwrap_err();
    assert_eq!(misdirected.code(), Code::FailedPrecondition);
    // An unreadable entry never enters the log.
    let garbage = peer::ProposeRequest { from: 2, entry: vec![0xff; 9].into(), wait_ms: 1_000 };
    let refused = channel(&world, 1, &name(2)).propose(garbage).await.unwrap_err();
    assert_eq!(refused.code(), Code::InvalidArgument);
    assert_eq!(world.handle(1).status().term, term, "no vote was counted");

    // A member may ask for the status, but not after it was removed.
    let status = peer::StatusRequest { from: 2, with_digest: true };
    let answer = channel(&world, 1, &name(2)).status(status).await.unwrap().into_inner();
    assert_eq!((answer.node, answer.state_digest.len()), (1, 32));
    world.handle(1).remove(NodeId(2), soon()).await.unwrap();
    world
        .command(1, Command::RemoveNode { node: NodeId(2), lose_journal: true, voters: 0 }, Via::ApiKey)
        .await;
    let refused = channel(&world, 1, &name(2)).status(status).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied);
}

/// An append of a term that has passed. It changes nothing, and is answered with the current vote.
fn outdated_append(from: u64, to: u64) -> peer::AppendEntriesRequest {
    let vote = Some(only1mcp_proto::log::Vote { term: 0, node: from, committed: true });
    peer::AppendEntriesRequest { from, to, vote, ..Default::default() }
}

type Appends = (mpsc::Sender<peer::AppendEntriesRequest>, Streaming<peer::AppendEntriesResponse>);

/// Opens a stream of appends from node 2 to node 1, and checks that it answers.
async fn open_appends(world: &World) -> Appends {
    let (requests, receiver) = mpsc::channel(1);
    let opened = channel(world, 1, &name(2)).append_stream(ReceiverStream::new(receiver)).await;
    let mut appends = (requests, opened.unwrap().into_inner());
    for _ in 0..2 {
        assert_eq!(is_answered(&mut appends, outdated_append(2, 1)).await, Ok(true));
    }
    appends
}

async fn is_answered(appends: &mut Appends, request: peer::AppendEntriesRequest) -> Result<bool, Code> {
    appends.0.send(request).await.unwrap();
    appends.1.message().await.map(|response| response.is_some()).map_err(|status| status.code())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_request_of_an_append_stream_is_authorized() {
    let mut world = World::new(2).await;
    world.form().await;
    world.join(2).await;
    world.agree(&[1, 2]).await;
    for (from, to, code) in [(1, 1, Code::PermissionDenied), (2, 7, Code::FailedPrecondition)] {
        assert_eq!(is_answered(&mut open_appends(&world).await, outdated_append(from, to)).await, Err(code));
    }
    let mut appends = open_appends(&world).await;
    world.handle(1).remove(NodeId(2), soon()).await.unwrap();
    world
        .command(1, Command::RemoveNode { node: NodeId(2), lose_journal: true, voters: 0 }, Via::ApiKey)
        .await;
    assert_eq!(is_answered(&mut appends, outdated_append(2, 1)).await, Err(Code::PermissionDenied));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_append_stream_ends_when_its_receiver_stops() {
    let mut world = World::new(2).await;
    world.form().await;
    world.join(2).await;
    let (_requests, mut responses) = open_appends(&world).await;
    world.handle(1).shutdown().await.unwrap();
    assert_eq!(timeout_at(soon(), responses.message()).await.unwrap().unwrap(), None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_append_streams_is_replicated_to() {
    let mut world = World::new(2).await;
    world.level = 1;
    world.old_version.insert(2);
    world.form().await;
    world.join(2).await;
    world.tick(1).await;
    world.agree(&[1, 2]).await;
    let refused = channel(&world, 2, &name(1)).append_stream(tokio_stream::empty()).await;
    assert_eq!(refused.unwrap_err().code(), Code::Unimplemented);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_vouch_for_a_node_that_joined_meanwhile() {
    let mut world = World::new(4).await;
    world.form().await;
    world.join(2).await;
    world.join(3).await;
    world.agree(&[1, 2, 3]).await;
    world.kill(2).await;
    world.join(4).await;
    world.handle(1).transfer_leader(NodeId(4), soon()).await.unwrap();
    world.wait_leader(&[4]).await;
    world.tick(4).await;
    // Node 2 first hears of node 4 from node 4 itself, which leads.
    world.start(2).await;
    world.agree(&[1, 2, 3, 4]).await;
    assert!(world.handle(2).state().nodes.contains_key(&NodeId(4)));
}

struct Zero;

impl Clock for Zero {
    fn now_ms(&self) -> u64 {
        0
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_default_times_does_not_start() {
    let mut world = World::new(1).await;
    world.form().await;
    world.kill(1).await;
    let connector = Arc::new(PlainConnector { name: name(1) });
    let options = Options::new(NodeId(1), name(1), "127.0.0.1:1", Arc::new(Zero));
    assert_eq!(options.timing, Timing::default());
    let started = Consensus::start(options, world.stores(1), connector).await;
    assert!(matches!(started, Err(StartError::Timing { .. })));
}
