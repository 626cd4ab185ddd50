//! Lets a port examine a connection before the TLS handshake, where a proxy names the client and a refusal is cheapest.

use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;

use tokio::net::TcpStream;

pub type Screening<'a> = Pin<Box<dyn Future<Output = io::Result<Screened>> + Send + 'a>>;

/// Examines the new connections of a port.
pub trait Screen: Send + Sync {
    /// May read what precedes the handshake. An error closes the connection.
    fn screen<'a>(&'a self, stream: &'a mut TcpStream, peer: SocketAddr) -> Screening<'a>;
}

/// The terms on which a connection is served.
#[derive(Debug)]
pub struct Screened {
    /// The client's address.
    pub remote: SocketAddr,
    /// The number of HTTP requests after which the connection is closed gracefully.
    pub requests_max: Option<u32>,
    /// Dropped when the connection closes.
    pub permit: Option<Box<dyn Debug + Send + Sync>>,
}

impl Screened {
    pub fn unlimited(remote: SocketAddr) -> Self {
        Self { remote, requests_max: None, permit: None }
    }
}
