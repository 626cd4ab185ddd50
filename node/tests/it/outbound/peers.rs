//! Squid with a password, and nginx demanding client certificates.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Stdio;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use crate::cluster::eventually;
use crate::peers::peer;

pub const PROXY_PASSWORD: &str = "sample:p@ss";
/// Squid passes the password percent-encoded or not, depending on its version.
const PASSWORD_HELPER: &str = "while read -r line; do case $line in 'ann sample:p@ss'|'ann sample%3Ap%40ss') echo OK;; *) echo ERR;; esac; done";

async fn start(name: &str, args: &[&str], directory: &Path, address: (&str, u16)) -> Child {
    let mut command = Command::new(peer(name));
    let mut process =
        command.args(args).current_dir(directory).stdin(Stdio::null()).kill_on_drop(true).spawn().unwrap();
    eventually(&format!("{name} listens"), async || {
        assert_eq!(process.try_wait().unwrap(), None, "{name} has ended");
        TcpStream::connect(address).await.is_ok()
    })
    .await;
    process
}

/// Leads only to 127.0.0.2, which it also knows as `inside.test`, and to 127.0.0.1 by the name `loopback.test`.
pub struct Squid {
    _process: Child,
    directory: TempDir,
    port: u16,
}

impl Squid {
    pub async fn start(port: u16) -> Self {
        let directory = tempfile::tempdir().unwrap();
        // Started by root, Squid changes to another user.
        std::fs::set_permissions(&directory, std::fs::Permissions::from_mode(0o777)).unwrap();
        let dir = directory.path().display();
        let config = format!(
            "http_port 127.0.0.1:{port}
visible_hostname sample-proxy
pid_filename none
cache_log {dir}/cache.log
access_log stdio:{dir}/access.log
mime_table /dev/null
icon_directory {dir}
error_directory {dir}
unlinkd_program /bin/true
logfile_daemon /bin/true
pinger_enable off
netdb_filename none
max_filedescriptors 1024
hosts_file {dir}/hosts
dns_nameservers 127.0.0.1
udp_incoming_address 127.0.0.1
auth_param basic program /bin/sh {dir}/password.sh
acl known proxy_auth REQUIRED
acl inside dstdomain -n 127.0.0.2 inside.test loopback.test
http_access deny !known
http_access allow inside
http_access deny all
"
        );
        let hosts = "127.0.0.1 localhost loopback.test\n127.0.0.2 inside.test\n";
        for (name, text) in
            [("squid.conf", config.as_str()), ("hosts", hosts), ("password.sh", PASSWORD_HELPER)]
        {
            std::fs::write(directory.path().join(name), text).unwrap();
        }
        let args = ["-N", "-n", &format!("test{port}"), "-f", "squid.conf"];
        Self { _process: start("squid", &args, directory.path(), ("127.0.0.1", port)).await, directory, port }
    }

    pub fn url(&self) -> String {
        format!("http://ann:sample%3Ap%40ss@127.0.0.1:{}", self.port)
    }

    /// A tunnel is logged when it closes.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.directory.path().join("access.log")).unwrap()
    }
}

pub struct Nginx {
    _process: Child,
    directory: TempDir,
}

impl Nginx {
    /// Forwards to 127.0.0.1:`backend`, from 127.0.0.2:`port` with mutual TLS and from the next port without TLS.
    pub async fn start(port: u16, backend: u16) -> Self {
        let directory = tempfile::tempdir().unwrap();
        write_certificates(directory.path());
        let config = format!(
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
        listen 127.0.0.2:{port} ssl;
        listen 127.0.0.2:{};
        ssl_protocols TLSv1.2 TLSv1.3;
        ssl_certificate server.pem;
        ssl_certificate_key server-key.pem;
        ssl_client_certificate ca.pem;
        ssl_verify_client on;
        location / {{
            proxy_pass http://127.0.0.1:{backend};
            proxy_http_version 1.1;
            proxy_buffering off;
        }}
    }}
}}
",
            port + 1
        );
        std::fs::write(directory.path().join("nginx.conf"), config).unwrap();
        let args = ["-p", directory.path().to_str().unwrap(), "-c", "nginx.conf"];
        Self { _process: start("nginx", &args, directory.path(), ("127.0.0.2", port)).await, directory }
    }

    /// Returns the path of `ca`, `server`, `client` or `stranger`. Keys end in `-key`.
    pub fn pem(&self, name: &str) -> String {
        format!("{}/{name}.pem", self.directory.path().display())
    }
}

fn write_certificates(directory: &Path) {
    let write = |name: &str, pem: String| std::fs::write(directory.join(format!("{name}.pem")), pem).unwrap();
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, "Sample CA");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    write("ca", authority.pem());
    for name in ["server", "client", "stranger"] {
        let params =
            CertificateParams::new(["127.0.0.2", "inside.test", "loopback.test"].map(String::from)).unwrap();
        let key = KeyPair::generate().unwrap();
        let certificate =
            if name == "stranger" { params.self_signed(&key) } else { params.signed_by(&key, &authority) };
        write(name, certificate.unwrap().pem());
        write(&format!("{name}-key"), key.serialize_pem());
    }
}
