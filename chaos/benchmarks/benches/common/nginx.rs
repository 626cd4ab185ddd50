//! nginx for comparison: one worker, keep-alive on both sides, no access log.

use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use super::{Guard, pick_ports, program};

pub struct Nginx {
    pub address: SocketAddr,
    process: Guard,
}

impl Nginx {
    pub async fn start(directory: &Path, upstream: SocketAddr) -> Self {
        Self::start_with(directory, upstream, "").await
    }

    /// Starts nginx with more `directives` for its only server.
    pub async fn start_with(directory: &Path, upstream: SocketAddr, directives: &str) -> Self {
        Self::launch(directory, upstream, "http", directives).await
    }

    /// Does the same with TLS 1.3 on both sides, by `cert.pem` and `key.pem` in `directory`.
    pub async fn start_with_tls(directory: &Path, upstream: SocketAddr, directives: &str) -> Self {
        let dir = directory.display();
        let directives = format!(
            "ssl_protocols TLSv1.3; ssl_certificate {dir}/cert.pem; ssl_certificate_key {dir}/key.pem;
        proxy_ssl_protocols TLSv1.3; proxy_ssl_verify on; proxy_ssl_name localhost;
        proxy_ssl_trusted_certificate {dir}/cert.pem; {directives}"
        );
        Self::launch(directory, upstream, "https", &directives).await
    }

    async fn launch(directory: &Path, upstream: SocketAddr, scheme: &str, directives: &str) -> Self {
        let dir = directory.join("nginx");
        std::fs::create_dir_all(&dir).unwrap();
        let address = SocketAddr::from(([127, 0, 0, 1], pick_ports(1)));
        let config = dir.join("nginx.conf");
        std::fs::write(&config, text(&dir, address, upstream, scheme, directives)).unwrap();
        let log = std::fs::File::create(dir.join("stderr.log")).unwrap();
        let process = Guard::start(
            Command::new(program("nginx"))
                .args([Path::new("-p"), &dir, Path::new("-c"), &config])
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .stderr(log),
        );
        let mut nginx = Self { address, process };
        nginx.wait(&dir).await;
        nginx
    }

    async fn wait(&mut self, dir: &Path) {
        for _ in 0..250 {
            if tokio::net::TcpStream::connect(self.address).await.is_ok() {
                return;
            }
            let log_text = || std::fs::read_to_string(dir.join("stderr.log")).unwrap_or_default();
            assert!(!self.process.ended(), "nginx ended: {}", log_text());
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        panic!("nginx does not answer on {}", self.address);
    }

    /// Returns the id of the only process: with `master_process off` it is also the worker.
    pub fn pid(&self) -> u32 {
        self.process.pid()
    }
}

fn text(dir: &Path, address: SocketAddr, upstream: SocketAddr, scheme: &str, directives: &str) -> String {
    let ssl = if scheme == "https" { " ssl" } else { "" };
    let dir = dir.display();
    format!(
        "daemon off;
master_process off;
worker_processes 1;
pid {dir}/nginx.pid;
error_log {dir}/error.log;
events {{ worker_connections 8192; }}
http {{
    access_log off;
    client_body_temp_path {dir}/body;
    proxy_temp_path {dir}/proxy;
    fastcgi_temp_path {dir}/fastcgi;
    uwsgi_temp_path {dir}/uwsgi;
    scgi_temp_path {dir}/scgi;
    tcp_nodelay on;
    keepalive_timeout 600s;
    keepalive_requests 100000000;
    upstream echo {{
        server {upstream};
        keepalive 256;
        keepalive_requests 100000000;
        keepalive_timeout 600s;
    }}
    server {{
        listen {address}{ssl};
        {directives}
        location / {{
            proxy_pass {scheme}://echo;
            proxy_http_version 1.1; proxy_max_temp_file_size 0;
            proxy_set_header Connection \"\";
        }}
    }}
}}
"
    )
}
