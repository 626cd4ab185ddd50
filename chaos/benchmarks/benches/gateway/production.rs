//! What production adds to a call, one thing after the other: login tokens, MCP 2026-07-28, a sink, TLS, a slow upstream.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::PrivateKeyDer;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use serde_json::json;
use tokio::net::TcpListener;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::common::cluster::{Cluster, Encryption};
use crate::common::load::{self, Client, Target};
use crate::common::{Args, Table, echo};

const UPSTREAM_DELAY: Duration = Duration::from_millis(50);

pub async fn measure(directory: &Path, echo: SocketAddr, clients: &[usize], args: &Args) -> Table {
    let mut cluster = start(directory, echo, clients.iter().copied().max().unwrap(), args).await;
    let head = ["", "clients", "calls/s", "p50 ms", "p99 ms", "CPU µs/call", "x first row", "failed"];
    let (mut table, mut first) = (Table::new(&head), Vec::new());
    let mut rows = async |name: &str, cluster: &Cluster, targets: &[Target]| {
        eprintln!("{name} …");
        for (position, count) in clients.iter().enumerate() {
            let mut sample = load::run(&targets[..*count], args, &cluster.pids()).await;
            sample.first_failure.iter().for_each(|why| eprintln!("failed: {why}"));
            first.push(sample.cpu_us_per_call());
            table.row(vec![
                name.to_owned(),
                count.to_string(),
                format!("{:.0}", sample.calls() / sample.lasted.as_secs_f64()),
                format!("{:.2}", sample.latencies.at_ms(500)),
                format!("{:.2}", sample.latencies.at_ms(990)),
                format!("{:.0}", sample.cpu_us_per_call()),
                format!("{:.2}", sample.cpu_us_per_call() / first[position]),
                sample.failed.to_string(),
            ]);
        }
    };

    let with_key = clients_with_key(&cluster);
    rows("an API key", &cluster, &with_key).await;
    let with_token = clients_with_token(&with_key).await;
    rows("a login token instead", &cluster, &with_token).await;
    let mut target = Target { session: None, is_sessionless: true, ..with_token[0].clone() };
    let count = with_token.len();
    rows("and MCP 2026-07-28", &cluster, &vec![target.clone(); count]).await;

    let received_bytes = attach_sink(&cluster, directory).await;
    rows("and an OTLP sink", &cluster, &vec![target.clone(); count]).await;
    assert!(received_bytes.load(Ordering::Relaxed) > 0, "the sink received nothing");

    let (acceptor, connector) = certificate(directory);
    let files = json!({"cert": directory.join("cert.pem"), "key": directory.join("key.pem")});
    target.tls = Some(connector);
    cluster.targets = vec![target.clone()];
    let cluster =
        cluster.restart_with(&[("upstreams", "ca", files["cert"].clone()), ("http", "tls", files)]).await;
    for (name, tool, delay) in [
        ("and TLS on both sides", "tls__echo", Duration::ZERO),
        ("and an upstream that takes 50 ms", "slow__echo", UPSTREAM_DELAY),
    ] {
        let port = echo::start_with(Some(acceptor.clone()), delay).await.port();
        cluster.add_upstream(tool.trim_end_matches("__echo"), &format!("https://localhost:{port}/mcp"));
        rows(name, &cluster, &vec![Target { tool, ..target.clone() }; count]).await;
    }
    table
}

/// Starts one node with limits, and with a session for each client.
pub async fn start(directory: &Path, echo: SocketAddr, clients: usize, args: &Args) -> Cluster {
    let cluster =
        Cluster::start_with(super::program(args), directory, 1, echo, clients, Encryption::On).await;
    cluster.set_limits();
    cluster
}

/// Returns the cluster's clients, at the tenant's endpoint, for which login tokens are issued.
pub fn clients_with_key(cluster: &Cluster) -> Vec<Target> {
    cluster.targets.iter().map(|target| Target { path: "/t/acme/mcp", ..target.clone() }).collect()
}

/// Returns as many clients with a login token, and a new session for each.
pub async fn clients_with_token(with_key: &[Target]) -> Vec<Target> {
    let target = Target { key: Some(with_key[0].login_token().await), session: None, ..with_key[0].clone() };
    let mut targets = vec![target.clone(); with_key.len()];
    for client in &mut targets {
        client.session = Client::connect(target.clone()).await.initialize().await.unwrap();
    }
    targets
}

/// Sends every event of `acme` to a receiver that discards it. Returns the count of the bytes received.
pub async fn attach_sink(cluster: &Cluster, directory: &Path) -> Arc<AtomicUsize> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let received = Arc::new(AtomicUsize::new(0));
    let counter = received.clone();
    let service = hyper::service::service_fn(move |request: Request<Incoming>| {
        let counter = counter.clone();
        async move {
            let bytes = request.into_body().collect().await.map_or(0, |body| body.to_bytes().len());
            counter.fetch_add(bytes, Ordering::Relaxed);
            Ok::<_, Infallible>(Response::new(Full::new(Bytes::from_static(b"{}"))))
        }
    });
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let http = hyper::server::conn::http1::Builder::new();
            tokio::spawn(http.serve_connection(TokioIo::new(stream), service.clone()));
        }
    });
    let file = directory.join("sink.json");
    std::fs::write(&file, json!({"sinks": [{"id": "bench", "type": "otlp", "url": url}]}).to_string())
        .unwrap();
    cluster.ctl(&["apply", "--tenant", "acme", "--file", file.to_str().unwrap()]);
    received
}

/// Writes a self-signed certificate for `localhost` and its key, and returns a server and a client that use them.
pub fn certificate(directory: &Path) -> (TlsAcceptor, TlsConnector) {
    let issued = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    std::fs::write(directory.join("cert.pem"), issued.cert.pem()).unwrap();
    std::fs::write(directory.join("key.pem"), issued.signing_key.serialize_pem()).unwrap();
    let (provider, mut roots) = (Arc::new(default_provider()), RootCertStore::empty());
    roots.add(issued.cert.der().clone()).unwrap();
    let key = PrivateKeyDer::Pkcs8(issued.signing_key.serialize_der().into());
    let server =
        ServerConfig::builder_with_provider(provider.clone()).with_safe_default_protocol_versions().unwrap();
    let server = server.with_no_client_auth().with_single_cert(vec![issued.cert.der().clone()], key).unwrap();
    let client = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let client = client.with_root_certificates(roots).with_no_client_auth();
    (Arc::new(server).into(), Arc::new(client).into())
}
