//! Tests of which connections are accepted.

use tokio::time::{Duration, Instant};

use super::*;

#[tokio::test]
async fn nodes_recognize_each_other_by_name() {
    let cluster = Cluster::new();
    let (one, two) = (cert_store(&cluster.node("n1")), cert_store(&cluster.node("n2")));
    let port = Port::of_node(&one).await;
    assert_eq!(port.greet(&connector(&two), &named("n1")).await.unwrap(), "node n2");
    assert_eq!(port.greet(&connector(&two), &ExpectedPeer::AnyNode).await.unwrap(), "node n2");
    let refused = port.greet(&connector(&two), &named("n3")).await.unwrap_err();
    assert!(refused.contains("is not the expected node"), "{refused}");
}

#[tokio::test]
async fn certificates_of_another_authority_are_refused() {
    let (ours, theirs) = (Cluster::new(), Cluster::new());
    let our_node = cert_store(&ours.node("n1"));
    let port = Port::of_node(&our_node).await;
    // The other cluster's node does not trust this cluster.
    let stranger = cert_store(&theirs.node("n2"));
    port.greet(&connector(&stranger), &named("n1")).await.unwrap_err();
    // It is configured to trust this cluster, but this cluster does not trust its certificate.
    let pretender = TlsFiles { ca: ours.files("n1").ca, ..theirs.files("n2") };
    port.greet(&connector(&cert_store(&pretender)), &named("n1")).await.unwrap_err();
    // A server of the other cluster with the right name is refused, too.
    theirs.node("n1");
    let fake = Port::of_node(&cert_store(&theirs.files("n1"))).await;
    let refused = fake.greet(&connector(&our_node), &named("n1")).await.unwrap_err();
    assert!(refused.contains("is not the expected node"), "{refused}");
}

#[tokio::test]
async fn administrators_are_refused_on_node_ports() {
    let cluster = Cluster::new();
    let (node, admin) = (cert_store(&cluster.node("n1")), cert_store(&cluster.admin("ana")));
    let port = Port::of_node(&node).await;
    // The certificate is valid, but the port accepts only nodes.
    port.greet(&connector(&admin), &named("n1")).await.unwrap_err();
    // It cannot be used by a server, because it is a client's certificate.
    let fake = Port::of_node(&admin).await;
    fake.greet(&connector(&node), &ExpectedPeer::AnyNode).await.unwrap_err();
}

#[tokio::test]
async fn ports_ask_for_certificates_as_configured() {
    let (cluster, other) = (Cluster::new(), Cluster::new());
    let files = cluster.node("n1");
    let admin = cluster.admin("ana");
    let stranger = other.admin("eve");
    let node = cert_store(&files);
    let open = |clients| Port::open(&node, clients, anyone(), AcceptLimits::default());

    let optional = open(ClientCertificate::Optional).await;
    assert_eq!(optional.greet_client(&files, None).await.unwrap(), "anonymous");
    assert_eq!(optional.greet_client(&files, Some(&admin)).await.unwrap(), "administrator ana of system");
    optional.greet_client(&files, Some(&stranger)).await.unwrap_err();

    let required = open(ClientCertificate::Required).await;
    required.greet_client(&files, None).await.unwrap_err();
    assert_eq!(required.greet_client(&files, Some(&admin)).await.unwrap(), "administrator ana of system");

    let none = open(ClientCertificate::None).await;
    assert_eq!(none.greet_client(&files, Some(&admin)).await.unwrap(), "anonymous");
    let distrustful = TlsFiles { ca: stranger.ca, ..files };
    none.greet_client(&distrustful, None).await.unwrap_err();
}

#[tokio::test]
async fn unfinished_handshake_delays_others_only_briefly() {
    let cluster = Cluster::new();
    let (one, two) = (cert_store(&cluster.node("n1")), cert_store(&cluster.node("n2")));
    let limits = AcceptLimits { handshake_ms_max: 300, handshakes_max: 1 };
    let port = Port::open(&one, ClientCertificate::Required, nodes_only(), limits).await;
    let _silent = TcpStream::connect(port.address).await.unwrap();
    let began = Instant::now();
    assert_eq!(port.greet(&connector(&two), &named("n1")).await.unwrap(), "node n2");
    assert!(began.elapsed() < Duration::from_millis(1_500), "took {:?}", began.elapsed());
}

#[tokio::test]
async fn checking_client_certificates_requires_roots() {
    let cluster = Cluster::new();
    let files = TlsFiles { ca: None, ..cluster.node("n1") };
    let refused = ServerTls::new(cert_store(&files), ClientCertificate::Optional, &[]).unwrap_err();
    assert!(matches!(refused, TlsError::NoRoots));
    ServerTls::new(cert_store(&files), ClientCertificate::None, &[]).unwrap();
}
