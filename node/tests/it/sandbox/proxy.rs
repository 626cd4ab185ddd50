//! Package managers and runtimes reach a server with a private CA through the node's proxy.

use std::sync::Arc;

use parking_lot::Mutex;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, KeyUsagePurpose};
use rustls::pki_types::PrivateKeyDer;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

use super::ordinary::Shell;
use crate::cluster::Cluster;
use crate::outbound::peers::Squid;

/// Answers 404 over TLS, and records the requests. Returns its URL and its CA.
async fn origin(requests: Arc<Mutex<String>>) -> (String, String) {
    let mut ca = CertificateParams::default();
    (ca.is_ca, ca.key_usages) =
        (IsCa::Ca(BasicConstraints::Unconstrained), vec![KeyUsagePurpose::KeyCertSign]);
    ca.distinguished_name.push(DnType::CommonName, "Sample CA");
    let ca = CertifiedIssuer::self_signed(ca, KeyPair::generate().unwrap()).unwrap();
    // Through a proxy, npm checks the name `localhost` in place of an IP address.
    let (key, mut leaf) = (
        KeyPair::generate().unwrap(),
        CertificateParams::new(["127.0.0.2", "localhost"].map(str::to_owned)).unwrap(),
    );
    leaf.use_authority_key_identifier_extension = true;
    let chain = vec![leaf.signed_by(&key, &ca).unwrap().der().clone()];
    let config =
        rustls::ServerConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(chain, PrivateKeyDer::Pkcs8(key.serialize_der().into()));
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config.unwrap()));
    let listener = TcpListener::bind("127.0.0.2:0").await.unwrap();
    let url = format!("https://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let Ok(mut stream) = acceptor.accept(stream).await else { continue };
            let mut request = Vec::with_capacity(8_192);
            let _ = stream.read_buf(&mut request).await;
            requests.lock().push_str(&String::from_utf8_lossy(&request));
            let _ = stream
                .write_all(b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
                .await;
            let _ = stream.shutdown().await;
        }
    });
    (url, ca.pem())
}

pub(super) async fn launchers_use_the_nodes_proxy_and_ca(cluster: &mut Cluster) {
    let requests = Arc::new(Mutex::new(String::new()));
    let ((url, ca), squid) = (origin(requests.clone()).await, Squid::start(19_580).await);
    // Beside the node's keys, where no sandbox reads.
    let (ca_file, config) = (cluster.path("pki/company.pem"), cluster.path("node-1.yaml"));
    std::fs::write(&ca_file, ca).unwrap();
    let text = std::fs::read_to_string(&config).unwrap();
    std::fs::write(config, text.replace("memory_mib: 300", "proxy_credentials: [system/trusted]")).unwrap();
    cluster.end(1).await;
    let proxy = squid.url();
    cluster.spawn_in(1, &[("https_proxy", proxy.as_str()), ("SSL_CERT_FILE", ca_file.to_str().unwrap())]);
    cluster.wait_ready(1).await;

    let mut trusted = Shell::add(cluster, "trusted", &[]).await;
    for command in [
        format!("python -c \"import urllib.request as r; r.urlopen('{url}/python')\""),
        format!("node -e \"fetch('{url}/node')\""),
        format!("npm view sample --no-update-notifier --fetch-retries 0 --registry {url}/npm"),
        // pip's default verifier cannot check an IP address through a proxy.
        format!(
            "pip download sample --use-deprecated=legacy-certs --disable-pip-version-check --retries 0 --index-url {url}/pip"
        ),
        format!("uvx --no-config --no-python-downloads --default-index {url}/uvx sample"),
    ] {
        let printed = trusted.run(&command).await;
        let expected = format!("GET /{}", command.split(' ').next().unwrap());
        assert!(requests.lock().contains(&expected), "{command}: {printed}");
    }
    assert!(squid.log().contains("CONNECT"));
    let address = proxy.rsplit_once('@').unwrap().1;
    assert_eq!(
        Shell::add(cluster, "plain", &[]).await.run("echo $HTTPS_PROXY").await,
        format!("http://{address}")
    );
    assert_eq!(
        Shell::add(cluster, "closed", &["--deny-https"]).await.run("echo ${HTTPS_PROXY-none}").await,
        "none"
    );

    let leak = [
        "upstream",
        "add",
        "trusted",
        "--tenant",
        "system",
        "--replace",
        "--command",
        "sh",
        "--arg=-c",
        "--arg=echo $HTTPS_PROXY >&2",
    ];
    let trial = cluster.ctl(1, &leak).await["trial"].to_string();
    assert!(trial.contains("it printed: [redacted])"), "{trial}");
}
