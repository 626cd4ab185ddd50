//! Webhooks over HTTPS. A receiver with a certificate of an unknown authority gets nothing, and the webhook shows why.
//! It gets its messages when the operator configures the authority.

use std::path::Path;
use std::sync::Arc;

use rustls::ServerConfig;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use crate::cluster::{Cluster, eventually};
use crate::webhooks::{LEVELS, Receiver, delivery, set_at, spend};

/// Creates an authority and its certificate for 127.0.0.1, with the commands that operators use.
async fn authority(cluster: &Cluster, directory: &Path) {
    let directory = directory.to_str().unwrap();
    for args in [
        &["pki", "ca", "--dir", directory][..],
        &["pki", "node", "hook", "--dir", directory, "--ip", "127.0.0.1"],
    ] {
        let (made, output) = cluster.run(args).await;
        assert!(made, "{args:?}: {output}");
    }
}

/// Starts a receiver with the certificate in the directory. Returns its port.
async fn listen(receiver: &Receiver, directory: &Path) -> u16 {
    let chain =
        CertificateDer::pem_file_iter(directory.join("hook.pem")).unwrap().map(Result::unwrap).collect();
    let key = PrivateKeyDer::from_pem_file(directory.join("hook-key.pem")).unwrap();
    let config = ServerConfig::builder_with_provider(default_provider().into())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(chain, key)
        .unwrap();
    let (acceptor, listener) =
        (TlsAcceptor::from(Arc::new(config)), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let port = listener.local_addr().unwrap().port();
    let receiver = receiver.clone();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (acceptor, receiver) = (acceptor.clone(), receiver.clone());
            tokio::spawn(async move { receiver.take(acceptor.accept(stream).await.ok()?).await });
        }
    });
    port
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_webhook_is_delivered_only_to_a_trusted_receiver() {
    let mut cluster = Cluster::start(103).await;
    let directory = cluster.path("hooks");
    authority(&cluster, &directory).await;
    let receiver = Receiver::default();
    let port = listen(&receiver, &directory).await;
    let secret = set_at(&cluster, &format!("https://127.0.0.1:{port}/budgets")).await;
    spend(&cluster, 2).await;
    for node in 1..=3 {
        eventually(&format!("node {node} shows why"), async || {
            let shown = delivery(&cluster, node).await;
            let why = shown["last_error"].as_str().unwrap_or_default().to_owned();
            shown["attempts"] != 0 && why.contains("no trusted authority signed its certificate")
        })
        .await;
    }
    assert_eq!(receiver.count(), 0, "an untrusted receiver must get nothing");

    // Configure the authority on one node after the other.
    for node in 1..=3 {
        let config = cluster.path(&format!("node-{node}.yaml"));
        let text = std::fs::read_to_string(&config).unwrap();
        std::fs::write(&config, format!("{text}webhooks: {{ ca: hooks/ca.pem }}\n")).unwrap();
        cluster.kill(node);
        cluster.restart(node).await;
    }
    eventually("every level arrives", async || receiver.levels(&secret) == LEVELS).await;
    eventually("no delivery is failing", async || {
        let shown = delivery(&cluster, 1).await;
        shown["attempts"] == 0 && shown["last_error"] == ""
    })
    .await;
}
