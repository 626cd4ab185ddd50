//! Resolves names and opens sockets, each within a deadline.

use std::convert::Infallible;
use std::future::{Ready, ready};
use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll};
use std::time::Duration;

use http::Uri;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::dns::Name;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
use tower_service::Service;

use crate::Cause;
use crate::destination::{Destination, Host};
use crate::error::find;

/// A resolver waits five seconds before it asks its second server.
const RESOLVE_TIMEOUT_MIN: Duration = Duration::from_secs(7);
/// NAT gateways and load balancers forget a connection that is silent for about four minutes, as while a model thinks.
/// TCP keepalive probes it after this time, and again whenever it has been silent for as long.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(60);
/// Unanswered probes are repeated, so that a peer that has vanished is noticed after three minutes.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(15);
const KEEPALIVE_PROBES_MAX: u32 = 8;

/// Returns at least one address.
pub(crate) async fn resolve(to: &Destination, within: Duration) -> Result<Vec<SocketAddr>, Cause> {
    match &to.host {
        Host::Ip(ip) => Ok(vec![SocketAddr::new(*ip, to.port)]),
        Host::Name(name) => {
            bounded(async { Ok(lookup_host((name.as_str(), to.port)).await?.collect()) }, within).await
        }
    }
}

async fn bounded(
    lookup: impl Future<Output = io::Result<Vec<SocketAddr>>>,
    within: Duration,
) -> Result<Vec<SocketAddr>, Cause> {
    let found = timeout(within.max(RESOLVE_TIMEOUT_MIN), lookup).await.map_err(|_| Cause::ResolveTimedOut)?;
    found.ok().filter(|found| !found.is_empty()).ok_or(Cause::Unresolved)
}

/// Connects to the first address that answers. hyper's connector divides the time among them, and races IPv6 and IPv4.
pub(crate) async fn connect(addresses: Vec<SocketAddr>, within: Duration) -> Result<TcpStream, Cause> {
    let port = addresses.first().ok_or(Cause::Unresolved)?.port();
    let uri = Uri::try_from(format!("http://resolved:{port}")).map_err(|_| Cause::InvalidUrl)?;
    let mut connector = HttpConnector::new_with_resolver(Resolved(addresses));
    connector.set_nodelay(true);
    connector.set_keepalive(Some(KEEPALIVE_IDLE));
    connector.set_keepalive_interval(Some(KEEPALIVE_INTERVAL));
    connector.set_keepalive_retries(Some(KEEPALIVE_PROBES_MAX));
    connector.set_connect_timeout(Some(within));
    let stream = connector.call(uri).await.map_err(|error| match find::<io::Error>(&error) {
        Some(error) if error.kind() == io::ErrorKind::ConnectionRefused => Cause::Refused,
        Some(error) if error.kind() == io::ErrorKind::TimedOut => Cause::ConnectTimedOut,
        Some(error) => Cause::NoConnection(error.to_string()),
        None => Cause::NoConnection(error.to_string()),
    })?;
    Ok(stream.into_inner())
}

/// A resolver that returns the addresses that the guard has checked.
#[derive(Clone)]
struct Resolved(Vec<SocketAddr>);

impl Service<Name> for Resolved {
    type Response = std::vec::IntoIter<SocketAddr>;
    type Error = Infallible;
    type Future = Ready<Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Name) -> Self::Future {
        ready(Ok(self.0.clone().into_iter()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_lookup_may_fail_over_but_not_hang() {
        let after = |seconds| async move {
            tokio::time::sleep(Duration::from_secs(seconds)).await;
            Ok(vec![SocketAddr::from(([127, 0, 0, 1], 1))])
        };
        let within = Duration::from_secs(1);
        assert!(bounded(after(6), within).await.is_ok());
        assert_eq!(bounded(after(8), within).await, Err(Cause::ResolveTimedOut));
        assert_eq!(
            bounded(ready(Err(io::Error::other("no such name"))), within).await,
            Err(Cause::Unresolved)
        );
    }
}
