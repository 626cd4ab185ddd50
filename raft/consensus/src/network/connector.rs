//! The network interface: a connected, authenticated byte stream to a named peer. This crate needs nothing else from
//! the network.

use std::io;

use futures_util::future::BoxFuture;
use only1mcp_domain::ids::NodeId;
use tokio::io::{AsyncRead, AsyncWrite};

/// The peer to connect to.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct PeerTarget {
    /// `None` when only the address is known: a joiner asking its first member.
    pub node: Option<NodeId>,
    /// The name the peer's certificate must carry; empty when not known beforehand.
    pub name: String,
    pub address: String,
}

/// A byte stream to a peer.
pub trait PeerIo: AsyncRead + AsyncWrite + Send + Unpin + 'static {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin + 'static> PeerIo for T {}

/// Opens connections to peers. Implementations do TLS and check the peer's identity.
pub trait Connector: Send + Sync + 'static {
    /// Connects to `target`.
    /// Errors: any. The attempt is repeated with backoff.
    fn connect(&self, target: PeerTarget) -> BoxFuture<'static, io::Result<Box<dyn PeerIo>>>;
}
