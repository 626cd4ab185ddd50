//! Tests that members find each other at new peer addresses.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::ids::NodeId;
use only1mcp_proto::peer::AnnounceRequest;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tonic::Code;

use crate::peers::channel;
use crate::world::{World, register};

const MARKER: &str = "zone-after-the-change";

/// Starts a proxy for `to`. Returns its address, and a flag that is set before it forwards `MARKER`.
async fn proxy(to: SocketAddr) -> (SocketAddr, Arc<AtomicBool>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, saw_marker) = (listener.local_addr().unwrap(), Arc::<AtomicBool>::default());
    let flag = Arc::clone(&saw_marker);
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(forward(client, to, Arc::clone(&flag)));
        }
    });
    (address, saw_marker)
}

async fn forward(client: TcpStream, to: SocketAddr, saw_marker: Arc<AtomicBool>) -> std::io::Result<()> {
    let (mut from_client, mut to_client) = client.into_split();
    let (mut from_server, mut to_server) = TcpStream::connect(to).await?.into_split();
    tokio::spawn(async move { tokio::io::copy(&mut from_server, &mut to_client).await });
    let (mut received, mut forwarded) = (Vec::new(), 0);
    while from_client.read_buf(&mut received).await? > 0 {
        if received.windows(MARKER.len()).any(|window| window == MARKER.as_bytes()) {
            saw_marker.store(true, Ordering::SeqCst);
        }
        to_server.write_all(&received[forwarded..]).await?;
        forwarded = received.len();
    }
    Ok(())
}

async fn update_follower(world: &mut World, peer_address: SocketAddr, zone: &str) {
    let node = register(2, &peer_address.to_string(), None);
    let update = Command::UpdateNode {
        node: NodeId(2),
        peer_address: node.peer_address,
        admin_address: node.admin_address,
        http_address: node.http_address,
        region: node.region,
        zone: zone.to_owned(),
        version: node.version,
    };
    world.command(1, update, Via::Node(NodeId(2))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn appends_use_the_new_address_while_the_old_one_still_works() {
    let mut world = World::new(2).await;
    world.form().await;
    world.join(2).await;
    let (new_address, saw_marker) = proxy(world.addresses[&2]).await;
    update_follower(&mut world, new_address, "a").await;
    world.agree(&[1, 2]).await;

    // With two voters, the entry is committed only after the follower has received it.
    update_follower(&mut world, new_address, MARKER).await;
    assert!(saw_marker.load(Ordering::SeqCst), "the entry was sent to the old address");
}

async fn stopped_cluster() -> World {
    let mut world = World::new(3).await;
    world.form().await;
    world.join(2).await;
    world.join(3).await;
    world.agree(&[1, 2, 3]).await;
    for id in 1..=3 {
        world.kill(id).await;
    }
    world
}

async fn start_and_commit(world: &mut World) {
    for id in 1..=3 {
        world.start(id).await;
    }
    for id in 1..=3 {
        world.tick(id).await;
    }
    world.agree(&[1, 2, 3]).await;
}

/// As after a manual bootstrap: the first node lists nobody, and the others list only the first.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_moved_members_find_each_other_through_one_contact() {
    let mut world = stopped_cluster().await;
    (1..=3).for_each(|id| world.move_node(id));
    world.contacts = [(2, vec![1]), (3, vec![1])].into();
    start_and_commit(&mut world).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_members_that_swap_addresses_need_no_contacts() {
    let mut world = stopped_cluster().await;
    let (first, second) = (world.addresses[&1], world.addresses[&2]);
    world.addresses.extend([(1, second), (2, first)]);
    start_and_commit(&mut world).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_announcement_does_not_divert_traffic_from_a_member_that_answers() {
    let mut world = World::new(2).await;
    world.form().await;
    world.join(2).await;
    let (address, saw_marker) = proxy(world.addresses[&2]).await;
    let valid = AnnounceRequest { from: 2, peer_address: address.to_string(), ..Default::default() };
    for (sender, request, code) in [
        ("stranger", valid.clone(), Code::PermissionDenied),
        ("n2", AnnounceRequest { to: 3, ..valid.clone() }, Code::FailedPrecondition),
        (
            "n2",
            AnnounceRequest { cluster_id: vec![0xee; 32].into(), ..valid.clone() },
            Code::FailedPrecondition,
        ),
        ("n2", AnnounceRequest { peer_address: "a".repeat(513), ..valid.clone() }, Code::InvalidArgument),
        ("n2", AnnounceRequest { peer_address: "a".repeat(512), ..valid.clone() }, Code::Ok),
        ("n2", valid, Code::Ok),
    ] {
        let answer = channel(&world, 1, sender).announce(request).await;
        assert_eq!(answer.err().map_or(Code::Ok, |status| status.code()), code);
    }
    // Hints are examined every second.
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    let known = world.addresses[&2];
    update_follower(&mut world, known, MARKER).await;
    assert!(!saw_marker.load(Ordering::SeqCst));
}
