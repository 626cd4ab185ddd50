//! Tests that replication follows a member to its new peer address.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::ids::NodeId;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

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
