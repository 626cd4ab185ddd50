//! The addresses to which no record may lead. Other private addresses stay reachable, because most upstreams have one.

use std::net::{IpAddr, SocketAddr, UdpSocket};

use parking_lot::RwLock;

use crate::Requester;

static OWN_PORTS: RwLock<Vec<SocketAddr>> = RwLock::new(Vec::new());

/// Keeps the records of tenants away from a port on which this process listens.
pub fn close_to_tenants(listener: SocketAddr) {
    OWN_PORTS.write().push(listener);
}

/// INVARIANT: P7
pub(crate) fn is_off_limits(to: SocketAddr, requester: &Requester) -> bool {
    let is_own_port = || OWN_PORTS.read().iter().any(|listener| reaches(to, *listener));
    (*requester != Requester::Operator && is_host_service(to.ip()))
        || (requester.is_customer() && is_own_port())
}

/// Whether clouds serve a host's credentials or configuration at such an address.
fn is_host_service(ip: IpAddr) -> bool {
    match ip.to_canonical() {
        IpAddr::V4(ip) => match ip.octets() {
            // Ordinary services: those of AWS VPC Lattice, and the host of a Podman container.
            [169, 254, 171, _] | [169, 254, 1, 2] => false,
            // Alibaba Cloud, Azure and Oracle Cloud.
            [100, 100, 100, 200] | [168, 63, 129, 16] | [192, 0, 0, 192] => true,
            _ => ip.is_link_local(),
        },
        // AWS and Google Cloud.
        IpAddr::V6(ip) => {
            ip.is_unicast_link_local()
                || matches!(ip.segments(), [0xfd00, 0xec2, 0, 0, ..] | [0xfd20, 0xce, 0, 0, ..])
        }
    }
}

fn reaches(to: SocketAddr, listener: SocketAddr) -> bool {
    let ip = to.ip().to_canonical();
    // Only the host's own addresses can be bound.
    let is_local = || UdpSocket::bind((ip, 0)).is_ok();
    to.port() == listener.port()
        && (ip == listener.ip() || ip.is_unspecified() || (listener.ip().is_unspecified() && is_local()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_services_are_open_only_to_the_node_itself() {
        let closed =
            "169.254.169.254 169.254.170.2 ::ffff:169.254.169.254 100.100.100.200 fd00:ec2::254 fe80::1";
        let open = "127.0.0.1 10.0.0.1 192.168.0.1 100.100.100.100 169.254.171.1 169.254.1.2 fd00::1 ::1";
        for (all, expected) in [(closed, true), (open, false)] {
            for to in all.split(' ').map(|ip| SocketAddr::new(ip.parse().unwrap(), 80)) {
                assert_eq!(is_off_limits(to, &Requester::tenant("acme")), expected, "{to}");
                assert_eq!(is_off_limits(to, &Requester::AnyTenant), expected, "{to}");
                assert!(!is_off_limits(to, &Requester::Operator));
            }
        }
    }

    #[test]
    fn a_listener_is_reached_by_any_of_its_addresses() {
        for (to, listener, expected) in [
            ("127.0.0.1:7", "127.0.0.1:7", true),
            ("0.0.0.0:7", "127.0.0.1:7", true),
            ("[::ffff:127.0.0.2]:7", "0.0.0.0:7", true),
            ("127.0.0.2:7", "127.0.0.1:7", false),
            ("127.0.0.1:8", "0.0.0.0:7", false),
        ] {
            assert_eq!(reaches(to.parse().unwrap(), listener.parse().unwrap()), expected, "{to}");
        }
    }
}
