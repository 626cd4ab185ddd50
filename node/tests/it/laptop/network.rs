//! The client reaches a gateway with a company's own certificate, and through the company's proxy.

use std::sync::Arc;

use parking_lot::Mutex;
use rustls::pki_types::PrivateKeyDer;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;

use super::Laptop;
use crate::cluster::Cluster;

/// It leads to this machine, but is not a loopback address, for which the client uses no proxy.
pub(super) const HOST: &str = "0.0.0.0";

async fn listen() -> (TcpListener, u16) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    (listener, port)
}

/// Starts a load balancer with TLS in front of a node. Returns its port and its certificate.
pub(super) async fn balancer(node: String) -> (u16, String) {
    let certified = rcgen::generate_simple_self_signed([HOST.to_owned()]).unwrap();
    let key = PrivateKeyDer::try_from(certified.signing_key.serialize_der()).unwrap();
    let config =
        rustls::ServerConfig::builder_with_provider(rustls::crypto::aws_lc_rs::default_provider().into());
    let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let acceptor = TlsAcceptor::from(Arc::new(
        config.with_single_cert(vec![certified.cert.der().clone()], key).unwrap(),
    ));
    let (listener, port) = listen().await;
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            if let Ok(mut client) = acceptor.accept(stream).await {
                let _ = copy_bidirectional(&mut client, &mut TcpStream::connect(&node).await.unwrap()).await;
            }
        }
    });
    (port, certified.cert.pem())
}

/// Starts a proxy that tunnels to `target`. Returns its port, and the requests that it gets.
pub(super) async fn proxy(target: u16) -> (u16, Arc<Mutex<Vec<String>>>) {
    let ((listener, port), requests) = (listen().await, Arc::new(Mutex::new(Vec::new())));
    let seen = requests.clone();
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n") {
                head.push(client.read_u8().await.unwrap().into());
            }
            seen.lock().push(head);
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
            let _ = copy_bidirectional(
                &mut client,
                &mut TcpStream::connect(("127.0.0.1", target)).await.unwrap(),
            )
            .await;
        }
    });
    (port, requests)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_the_client_follows_proxy_variables_and_trusts_a_private_authority() {
    let cluster = Cluster::start_at(9_400, &["--nodes", "1"], &[]).await;
    let (port, certificate) = balancer(format!("127.0.0.1:{}", cluster.http_port(1))).await;
    let (proxy_port, requests) = proxy(port).await;
    let laptop = Laptop::new();
    std::fs::write(
        laptop.home.path().join("ca.pem"),
        format!("\u{feff}{}", certificate.replace('\n', "\r\n")),
    )
    .unwrap();
    std::fs::write(laptop.home.path().join("system.pem"), certificate).unwrap();
    let status = async |variables: &str| {
        let job =
            format!("ONLY1MCP_URL=https://{HOST}:{port}/t/acme ONLY1MCP_KEY={}", cluster.key("developer"));
        laptop.try_run(&format!("{job} {variables} only1 status")).await
    };

    assert!(status("").await.unwrap_err().contains("UNTRUSTED_CERTIFICATE"));
    assert!(status("ONLY1MCP_CA=missing.pem").await.unwrap_err().contains("INVALID_CA"));
    status("ONLY1MCP_CA=ca.pem").await.unwrap();
    status("SSL_CERT_FILE=system.pem").await.unwrap();
    let job = format!("ONLY1MCP_URL=https://{HOST}:{port}/t/acme ONLY1MCP_KEY={}", cluster.key("developer"));
    // A program in a run gets the authority without knowing the client's variable.
    laptop.run(&format!("{job} only1 run --ca ca.pem -- curl -fsS https://{HOST}:{port}/health/live")).await;

    let through = format!("ONLY1MCP_CA=ca.pem HTTPS_PROXY=http://me:p%40ss@127.0.0.1:{proxy_port}");
    status(&format!("{through} NO_PROXY=example.com,{HOST}")).await.unwrap();
    assert!(requests.lock().is_empty());
    status(&through).await.unwrap();
    let request = requests.lock().concat();
    assert!(
        request.starts_with(&format!("CONNECT {HOST}:{port} ")) && request.contains("bWU6cEBzcw=="),
        "{request}"
    );
    let failure = status("HTTPS_PROXY=http://me:secret@127.0.0.1:1").await.unwrap_err();
    assert!(failure.contains("through the proxy 127.0.0.1:1") && !failure.contains("secret"), "{failure}");
}
