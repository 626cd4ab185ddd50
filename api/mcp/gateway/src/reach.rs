//! Which hosts a request may reach. An untrusted URL must not lead into the operator's network, so the
//! very lookup that connects leaves such hosts out.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::task::{Context, Poll};

use futures_util::future::BoxFuture;
use http::Uri;
use hyper_util::client::legacy::connect::dns::Name;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Reach {
    Anywhere,
    Public,
}

impl Reach {
    fn allows(self, ip: IpAddr) -> bool {
        self == Self::Anywhere || is_public(ip)
    }

    /// Hosts that are written as numbers are not looked up, so they are judged here.
    pub(crate) fn may_try(self, uri: &Uri) -> bool {
        let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
        host.parse().map_or(true, |ip| self.allows(ip))
    }
}

impl tower_service::Service<Name> for Reach {
    type Response = std::vec::IntoIter<SocketAddr>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, name: Name) -> Self::Future {
        let reach = *self;
        Box::pin(async move {
            let found = tokio::net::lookup_host((name.as_str(), 0)).await?;
            let allowed: Vec<SocketAddr> = found.filter(|address| reach.allows(address.ip())).collect();
            if allowed.is_empty() {
                Err(io::Error::other("no public address"))
            } else {
                Ok(allowed.into_iter())
            }
        })
    }
}

/// Source: RFC 6890.
fn is_public(ip: IpAddr) -> bool {
    match ip.to_canonical() {
        IpAddr::V4(ip) => {
            let is_special = matches!(
                ip.octets(),
                [0 | 127 | 224.., ..] | [100, 64..=127, ..] | [192, 0, 0, _] | [198, 18 | 19, ..]
            );
            !(is_special || ip.is_private() || ip.is_link_local() || ip.is_documentation())
        }
        IpAddr::V6(ip) => match ip.segments() {
            [0x2001, ..0x200 | 0xdb8, ..] | [0x2002, ..] => false,
            [first, ..] => (0x2000..0x3fff).contains(&first),
        },
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::Outbound;

    #[test]
    fn only_public_addresses_are_public() {
        let private = "0.0.0.0 10.0.0.1 100.64.0.1 127.0.0.2 169.254.0.1 172.16.0.1 192.168.0.1 224.0.0.1 :: ::1 \
                       ::ffff:10.0.0.1 64:ff9b::a00:1 2002:a00:1:: fd00::1 fe80::1";
        for (all, expected) in [(private, false), ("100.128.0.1 172.32.0.1 2600::1", true)] {
            all.split(' ').for_each(|ip| assert_eq!(is_public(ip.parse().unwrap()), expected, "{ip}"));
        }
    }

    #[tokio::test]
    async fn strangers_do_not_reach_this_host() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async { axum::serve(listener, axum::Router::new()).await });
        let time = Duration::from_secs(20);
        for (client, reaches) in [(Outbound::new(time, &[]), true), (Outbound::public(time), false)] {
            for host in ["127.0.0.1", "localhost"] {
                let request = http::Request::get(format!("http://{host}:{port}/")).body(Default::default());
                assert_eq!(client.send(request.unwrap()).await.is_ok(), reaches, "{host}");
            }
        }
    }
}
