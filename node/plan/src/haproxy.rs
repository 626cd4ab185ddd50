//! HAProxy's configuration for one region.

use crate::deployment::{Algorithm, HealthCheck, Internal, Role};
use crate::files::CERTIFICATES;
use crate::plan::{HTTP_PORT, Node, Plan};

/// A call goes to the first of these that has a ready node.
const BACKENDS: [&str; 4] = ["active", "standby", "far-active", "far-standby"];

const AFFINITY: &str = "    stick-table type binary len 20 size 200k expire 30m
    stick on req.hdr(mcp-session-id),sha1
    stick store-response res.hdr(mcp-session-id),sha1
";

pub fn configuration(plan: &Plan<'_>, internal: &Internal, region: &str) -> String {
    let HealthCheck { path, interval, timeout, healthy_threshold, unhealthy_threshold } = plan.health_check();
    let (interval, timeout, retries) = (interval.0, timeout.0, plan.nodes.len());
    let balance = match internal.algorithm {
        Algorithm::LeastConnections => "leastconn",
        Algorithm::RoundRobin => "roundrobin",
    };
    let (mut choices, mut backends) = (String::new(), String::new());
    for (rank, backend) in BACKENDS.into_iter().enumerate() {
        let belongs = |node: &&Node<'_>| {
            rank == 2 * usize::from(node.region != region) + usize::from(node.role == Role::Standby)
        };
        let server = |Node { name, host, .. }: &Node<'_>| {
            format!("    server {name} {host}:{HTTP_PORT} verifyhost {host}\n")
        };
        let servers: String = plan.nodes.iter().filter(belongs).map(server).collect();
        if !servers.is_empty() {
            let affinity = if internal.session_affinity { AFFINITY } else { "" };
            choices += &format!("    use_backend {backend} if {{ nbsrv({backend}) gt 0 }}\n");
            backends += &format!(
                "
backend {backend}
    default-server ssl verify required ca-file /etc/haproxy/only1mcp/ca.pem resolvers dns init-addr none
    default-server check inter {interval}s rise {healthy_threshold} fall {unhealthy_threshold}
    default-server observe layer4 error-limit 1 on-error mark-down pool-purge-delay 1s
{affinity}{servers}"
            );
        }
    }
    format!(
        "# HAProxy in {region}, by `only1mcp plan`. It needs in /etc/haproxy/only1mcp:
#   ca.pem  the cluster's authority: {CERTIFICATES}/ca.pem of any node
#   sites/  for each name that clients use, a file with its certificate and key
global
    user haproxy
    group haproxy
    log stdout format short daemon
    max-spread-checks 1s

resolvers dns
    parse-resolv-conf

defaults
    mode http
    log global
    balance {balance}
    option httpchk GET {path}
    timeout check {timeout}s
    timeout connect 2s
    timeout http-request 10s
    # Nodes close idle connections after ten seconds.
    timeout http-keep-alive 5s
    # A call may be silent for long.
    timeout client 1h
    timeout server 1h
    # A call that a node may have got is never sent again: its tool would run twice.
    retry-on conn-failure
    retries {retries}
    option redispatch 1

frontend mcp
    bind :443 ssl crt /etc/haproxy/only1mcp/sites/ alpn h2,http/1.1
    # Nodes believe this header if they list this host in http.trusted_proxies.x_forwarded_for.
    option forwardfor
    # Without the query, which holds codes during a login.
    log-format \"%ci %b/%s %ST %Ta %ts %HM %HPO\"
{choices}{backends}"
    )
}
