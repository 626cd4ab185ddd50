//! HAProxy and nginx in front of one node, configured as the manual shows it.

use std::process::Stdio;

use tokio::process::{Child, Command};

use crate::cluster::{Cluster, eventually};
use crate::http;
use crate::peers::peer;

/// The addresses from which the proxies connect to the node.
pub const HTTP_PROXIES: &str = "127.0.0.2";
pub const TCP_PROXIES: &str = "127.0.0.3";

pub struct Proxies {
    /// The ways to the HTTP port: HAProxy with `X-Forwarded-For`, with either version of the PROXY protocol, and nginx.
    pub urls: [String; 4],
    /// The admin port, through HAProxy with the PROXY protocol.
    pub admin_url: String,
    _processes: [Child; 2],
}

fn haproxy(node: usize, first: usize) -> String {
    let (admin, [second, third, fourth]) = (node + 2, [1, 2, 3].map(|offset| first + offset));
    format!(
        "global
    maxconn 100
defaults
    mode tcp
    timeout connect 10s
    timeout client 60s
    timeout server 60s
listen forwarded-for
    bind 127.0.0.1:{first}
    mode http
    option forwardfor
    server node 127.0.0.1:{node} source {HTTP_PROXIES}
listen version-1
    bind 127.0.0.1:{second}
    server node 127.0.0.1:{node} source {TCP_PROXIES} send-proxy
listen version-2
    bind 127.0.0.1:{third}
    option httpchk GET /health/live
    server node 127.0.0.1:{node} source {TCP_PROXIES} send-proxy-v2 check
listen admin
    bind 127.0.0.1:{fourth}
    server node 127.0.0.1:{admin} source {TCP_PROXIES} send-proxy-v2
"
    )
}

fn nginx(node: usize, port: usize) -> String {
    format!(
        "daemon off;
master_process off;
pid nginx.pid;
error_log stderr;
events {{}}
http {{
    access_log off;
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path fastcgi;
    uwsgi_temp_path uwsgi;
    scgi_temp_path scgi;
    server {{
        listen 127.0.0.1:{port};
        location / {{
            proxy_pass http://127.0.0.1:{node};
            proxy_bind {HTTP_PROXIES};
            proxy_http_version 1.1;
            proxy_buffering off;
            proxy_set_header Host $http_host;
            proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
        }}
    }}
}}
"
    )
}

impl Proxies {
    pub async fn start(cluster: &Cluster, number: usize) -> Self {
        let (node, first) = (cluster.http_port(number), cluster.http_port(5));
        let directory = cluster.path("proxies");
        std::fs::create_dir(&directory).unwrap();
        std::fs::write(directory.join("haproxy.cfg"), haproxy(node, first)).unwrap();
        std::fs::write(directory.join("nginx.conf"), nginx(node, first + 4)).unwrap();
        let spawn = |name: &str, args: &[&str]| {
            let mut command = Command::new(peer(name));
            command
                .args(args)
                .current_dir(&directory)
                .stdin(Stdio::null())
                .kill_on_drop(true)
                .spawn()
                .unwrap()
        };
        let processes = [
            spawn("haproxy", &["-db", "-f", "haproxy.cfg"]),
            spawn("nginx", &["-p", directory.to_str().unwrap(), "-c", "nginx.conf"]),
        ];
        let urls = [0, 1, 2, 4].map(|offset| format!("http://127.0.0.1:{}", first + offset));
        for url in &urls {
            eventually("the proxy reaches the node", async || {
                http::get(&format!("{url}/health/live"), None).await.is_ok_and(|answer| answer.status == 200)
            })
            .await;
        }
        Self { urls, admin_url: format!("https://127.0.0.1:{}", first + 3), _processes: processes }
    }
}
