//! Tests of changed files, valid and invalid ones.

use std::fs;

use super::*;

#[tokio::test]
async fn new_certificate_is_used_for_the_next_connection() {
    let cluster = Cluster::new();
    let (one, two) = (cert_store(&cluster.node("n1")), cert_store(&cluster.node("n2")));
    let port = Port::of_node(&one).await;
    assert!(!one.reload().await.unwrap(), "nothing changed");
    let before = one.certificate_der();
    cluster.node("n1");
    assert!(one.reload().await.unwrap());
    assert_ne!(one.certificate_der(), before);
    let stream = connector(&two).connect(&port.address.to_string(), &named("n1")).await.unwrap();
    let served = stream.get_ref().1.peer_certificates().unwrap()[0].to_vec();
    assert_eq!(served, one.certificate_der());
}

#[tokio::test(start_paused = true)]
async fn changed_files_are_reloaded() {
    let cluster = Cluster::new();
    let one = cert_store(&cluster.node("n1"));
    let before = one.certificate_der();
    let stop = CancellationToken::new();
    let watching = tokio::spawn(Arc::clone(&one).watch(stop.clone()));
    cluster.node("n1");
    // The files are read on another thread, for which paused time does not wait.
    for _ in 0..200 {
        if one.certificate_der() != before {
            break;
        }
        tokio::time::sleep(tokio::time::Duration::from_millis(RELOAD_EVERY_MS)).await;
    }
    assert_ne!(one.certificate_der(), before);
    stop.cancel();
    watching.await.unwrap();
}

#[tokio::test]
async fn invalid_file_is_not_used_and_reported_once() {
    let cluster = Cluster::new();
    let files = cluster.node("n1");
    let (one, two) = (cert_store(&files), cert_store(&cluster.node("n2")));
    let port = Port::of_node(&one).await;
    let good = fs::read(&files.certificate).unwrap();

    fs::write(&files.certificate, "-----BEGIN NONSENSE-----").unwrap();
    assert!(matches!(one.reload().await, Err(TlsError::BadFile { .. })));
    assert!(!one.reload().await.unwrap(), "an unchanged invalid file was loaded");
    assert_eq!(port.greet(&connector(&two), &named("n1")).await.unwrap(), "node n2");

    // An incomplete replacement: the key belongs to another certificate.
    fs::write(&files.certificate, &good).unwrap();
    fs::copy(cluster.files("n2").key, &files.key).unwrap();
    assert!(matches!(one.reload().await, Err(TlsError::KeyMismatch { .. })));
    assert_eq!(port.greet(&connector(&two), &named("n1")).await.unwrap(), "node n2");

    fs::write(files.ca.as_ref().unwrap(), "").unwrap();
    assert!(matches!(one.reload().await, Err(TlsError::KeyMismatch { .. } | TlsError::BadFile { .. })));
    fs::remove_file(&files.key).unwrap();
    assert!(matches!(one.reload().await, Err(TlsError::Read { .. })));
    assert_eq!(port.greet(&connector(&two), &named("n1")).await.unwrap(), "node n2");
}

#[tokio::test]
async fn too_large_file_is_refused() {
    let cluster = Cluster::new();
    let files = cluster.node("n1");
    fs::write(files.ca.as_ref().unwrap(), vec![b'\n'; (1 << 20) + 1]).unwrap();
    assert!(matches!(CertificateStore::load(files), Err(TlsError::BadFile { .. })));
}

/// Performs a rotation as the operator does, one file at a time. After each step both nodes can still connect to each
/// other.
#[tokio::test]
async fn nodes_stay_connected_during_a_rotation() {
    let cluster = Cluster::new();
    // Each node has its own copy of the bundle, as on separate machines.
    let install = |name: &str| {
        let bundle = cluster.dir.path().join(format!("{name}-roots"));
        fs::copy(cluster.dir.path().join("ca.pem"), &bundle).unwrap();
        bundle
    };
    let files = |name: &str| TlsFiles { ca: Some(install(name)), ..cluster.node(name) };
    let (one, two) = (cert_store(&files("n1")), cert_store(&files("n2")));
    let (port_one, port_two) = (Port::of_node(&one).await, Port::of_node(&two).await);
    let both_ways = async || {
        assert_eq!(port_one.greet(&connector(&two), &named("n1")).await.unwrap(), "node n2");
        assert_eq!(port_two.greet(&connector(&one), &named("n2")).await.unwrap(), "node n1");
    };
    both_ways().await;
    cluster.directory().rotate_start(validity()).unwrap();
    for (name, node) in [("n1", &one), ("n2", &two)] {
        install(name);
        assert!(node.reload().await.unwrap());
        both_ways().await;
    }
    cluster.directory().rotate_switch().unwrap();
    let old = |file: &str| cluster.dir.path().join(file);
    fs::copy(cluster.files("n2").certificate, old("old.pem")).unwrap();
    fs::copy(cluster.files("n2").key, old("old-key.pem")).unwrap();
    for (name, node) in [("n1", &one), ("n2", &two)] {
        cluster.node(name);
        assert!(node.reload().await.unwrap());
        both_ways().await;
    }
    cluster.directory().rotate_finish(true).unwrap();
    for (name, node) in [("n1", &one), ("n2", &two)] {
        install(name);
        assert!(node.reload().await.unwrap());
        both_ways().await;
    }
    // The old root is not trusted anymore, so a certificate that it issued is refused.
    let stale = TlsFiles { certificate: old("old.pem"), key: old("old-key.pem"), ca: Some(install("old")) };
    port_one.greet(&connector(&cert_store(&stale)), &named("n1")).await.unwrap_err();
}
